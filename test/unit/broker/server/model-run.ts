import { NODE_CLIENT_ID } from '../../../../src/broker/peer/peer.ts'
import type { SeededRandom } from '../../../sim/seeded-random.ts'
import { World } from '../../../sim/world.ts'
import {
  commit,
  control,
  fetch,
  heartbeat,
  ModelClient,
  produce,
  type Role,
} from './model-client.ts'
import { ModelNode, type ModelSettings, THROTTLED } from './model-node.ts'

const KIB = 1024
const MIB = 1024 * KIB
/** What a connection may hold beyond the limit: requests that wait, and one read. */
const CONNECTION_BYTES = 128 * KIB
/** What the largest requests of a follower and of a voter hold. */
const NODE_BYTES = 7 * 80 * KIB + 6 * 100 * KIB
/** The sockets have no delay, so this is long for a request that is read at any load. */
const PROMPT_MS = 50
/** Longer than any wait of the handlers, and shorter than the deadline of a frame. */
const STALL_MS = 2_000
const URGENT: readonly Role[] = ['member', 'follower', 'voter']

/** The broken promises of a run, each with its first example. */
export type Findings = Partial<Record<'lost' | 'stalled' | 'not read' | 'too much memory', string>>

/** One run of the model: clients, faults and budgets that are drawn from a seed. */
export class ModelRun {
  readonly #world: World
  readonly #random: SeededRandom
  readonly #settings: ModelSettings
  readonly #node: ModelNode
  readonly #largestBytes: number
  readonly #clients: ModelClient[] = []
  readonly #findings: Findings = {}
  #isFollowerAway = false
  #isOver = false
  #isStopped = false

  constructor(seed: number) {
    this.#world = new World(seed)
    const { random } = this.#world
    this.#random = random
    this.#largestBytes = random.pick([2 * KIB, 40 * KIB, 600 * KIB, MIB])
    this.#settings = {
      limitBytes: random.pick([64 * KIB, 256 * KIB, MIB, 4 * MIB]),
      quotaBytesPerSecond: this.#largestBytes / random.pick([2, 8]),
      hasSasl: random.oneIn(2),
    }
    this.#node = new ModelNode(this.#world, this.#settings)
    this.#node.onRead = () => this.#checkMemory()
  }

  async run(): Promise<Findings> {
    const world = this.#world
    const { server } = this.#node
    await server.start()
    const work = this.#load().then(() => {
      this.#isOver = true
    })
    const others = [this.#follow(), this.#vote(), this.#beMember(), this.#watchProgress()]
    const all = Promise.all([work, ...others]).then(async () => {
      for (const { socket } of this.#clients) socket.end()
      const holdsMemory = () => server.memory.usedBytes > 0 && !this.#isStopped
      while (server.connectionCount > 0 || holdsMemory()) await world.sleep(100)
    })
    await world.finish(all, 900_000, 'the end of all clients').catch((error: Error) => {
      this.#findings.stalled ??= error.message
    })
    for (const client of this.#clients) this.#checkRequests(client)
    if (this.#node.repeated.length > 0) this.#findings.lost ??= 'a request has started twice'
    return this.#findings
  }

  #load(): Promise<unknown> {
    const random = this.#random
    const some = (count: number, act: () => Promise<void>) =>
      Array.from({ length: count }, () => this.#world.sleep(random.below(1_000)).then(act))
    return Promise.all([
      ...some(random.between(2, 24), () => this.#produce()),
      ...some(random.below(4), () => this.#consume()),
      ...some(random.oneIn(4) ? 1 : 0, () => this.#neverRead()),
      ...some(random.oneIn(4) ? 3 : 0, () => this.#fallSilent()),
      ...some(random.oneIn(3) ? 1 : 0, async () => {
        this.#node.diskStallsUntilMs = this.#world.nowMs + random.pick([500, 3_000, 45_000])
      }),
      ...some(random.oneIn(8) ? 1 : 0, () => {
        this.#isStopped = true
        return this.#node.server.stop(1_000)
      }),
    ])
  }

  async #connect(role: Role, clientId: string = role): Promise<ModelClient> {
    const client = new ModelClient(this.#world, this.#node.connect(), role, clientId)
    this.#clients.push(client)
    if (this.#settings.hasSasl) await client.logIn(this.#random.pick([20, 20, 12 * KIB]))
    return client
  }

  async #produce(): Promise<void> {
    const random = this.#random
    const client = await this.#connect('producer', random.oneIn(5) ? THROTTLED : 'producer')
    const acks = random.pick([0, 1, -1, -1])
    const options = { pieces: random.pick([1, 1, 2, 7]), isAnswered: acks !== 0 }
    for (let left = random.between(1, 8); left > 0; left--) {
      const bytes = random.pick([100, random.below(this.#largestBytes), this.#largestBytes])
      if (random.oneIn(12)) await client.send(fetch({ maxWaitMs: 300, maxBytes: 0 }))
      await client.send(produce(acks, bytes), options)
      await client.answered(4)
    }
    if (random.oneIn(2)) await client.answered()
    client.socket.end()
    await client.closing()
  }

  async #consume(): Promise<void> {
    const random = this.#random
    const client = await this.#connect('consumer')
    for (let left = random.between(1, 6); left > 0; left--) {
      client.socket.pause()
      await client.send(fetch({ maxWaitMs: random.pick([0, 300]), maxBytes: 200 * KIB }, KIB))
      await client.send(heartbeat)
      await this.#world.sleep(random.pick([0, 0, 2_000]))
      client.socket.resume()
      await client.answered()
    }
    client.socket.end()
  }

  async #neverRead(): Promise<void> {
    const client = await this.#connect('deaf')
    client.socket.pause()
    for (let left = 4; left > 0; left--) {
      await client.send(fetch({ maxWaitMs: 0, maxBytes: 200 * KIB }))
    }
    await client.closing()
  }

  async #fallSilent(): Promise<void> {
    const client = await this.#connect('silent')
    const frame = produce(1, this.#largestBytes)(0, client.clientId)
    client.socket.write([frame.subarray(0, this.#random.between(1, frame.length - 1))])
    await client.closing()
  }

  /** A follower that loses its connection from time to time, and comes back on a new one. */
  async #follow(): Promise<void> {
    const random = this.#random
    const { server } = this.#node
    const fields = { replicaId: 1, maxWaitMs: 100, maxBytes: 0 }
    const isNeeded = () =>
      !this.#isOver || server.connectionCount > 0 || server.memory.usedBytes > 0
    while (isNeeded() && !this.#isStopped) {
      const client = await this.#connect('follower', `${NODE_CLIENT_ID}1`)
      await client.send(fetch(fields, random.pick([0, 80 * KIB])), { pieces: random.pick([1, 3]) })
      await client.answered()
      while (!this.#isOver && !random.oneIn(8)) {
        await client.send(fetch(fields))
        await client.answered()
      }
      client.socket.end()
      this.#isFollowerAway = true
      await this.#world.sleep(random.pick([1, 2_500]))
      this.#isFollowerAway = false
    }
  }

  /** A voter whose requests overlap. */
  async #vote(): Promise<void> {
    while (!this.#isOver) {
      const client = await this.#connect('voter', `${NODE_CLIENT_ID}2`)
      for (let left = 4; left > 0; left--) {
        await client.send(control(this.#random.pick([50, 50, 50, 100 * KIB])))
        await this.#world.sleep(300)
      }
      await client.answered()
      client.socket.end()
    }
  }

  async #beMember(): Promise<void> {
    const random = this.#random
    while (!this.#isOver) {
      const client = await this.#connect('member')
      for (let left = random.between(1, 6); left > 0 && !this.#isOver; left--) {
        const request = random.oneIn(2) ? heartbeat : commit(random.pick([10, 20 * KIB]))
        await client.send(request, { pieces: random.pick([1, 2]) })
        for (let step = 0; step < 3; step++) await this.#world.sleep(100)
        await Promise.race([client.answered(), this.#untilOver()])
      }
      client.socket.end()
    }
  }

  async #untilOver(): Promise<void> {
    while (!this.#isOver) await this.#world.sleep(1_000)
  }

  /** While nothing else is to blame, the bytes of producers move or a request of theirs starts. */
  async #watchProgress(): Promise<void> {
    const world = this.#world
    const { startedMs } = this.#node
    let progress = 0
    let sinceMs = 0
    while (!this.#isOver) {
      await world.sleep(100)
      const open = this.#clients.filter(({ isClosed }) => !isClosed)
      const producers = open.filter(({ role }) => role === 'producer')
      const started = ({ sentMs }: ModelClient) =>
        [...sentMs.keys()].filter((serial) => startedMs.has(serial)).length
      const now = producers.reduce((sum, one) => sum + one.socket.writeProgress + started(one), 0)
      const isExcused =
        this.#isFollowerAway ||
        world.nowMs < this.#node.diskStallsUntilMs ||
        open.some(({ role }) => role === 'silent') ||
        producers.every((one) => one.clientId === THROTTLED || started(one) === one.sentMs.size)
      if (isExcused || now !== progress) sinceMs = world.nowMs
      progress = now
      if (world.nowMs - sinceMs > STALL_MS) this.#findings.stalled ??= `from ${sinceMs} ms on`
    }
  }

  #checkMemory(): void {
    const { memory, connectionCount } = this.#node.server
    const frameBytes = this.#largestBytes + KIB
    const mostBytes =
      memory.limitBytes + frameBytes + connectionCount * CONNECTION_BYTES + NODE_BYTES
    if (memory.usedBytes <= mostBytes) return
    this.#findings['too much memory'] ??= `${memory.usedBytes} bytes, of ${memory.limitBytes}`
  }

  #checkRequests({ role, sentMs, loginMs }: ModelClient): void {
    const { startedMs, log } = this.#node
    const sent = [...sentMs.keys()]
    const started = [...startedMs.keys()].filter((serial) => sentMs.has(serial))
    const isLogged = log.some(({ level }) => level !== 'debug')
    const mayLose = (role === 'deaf' || this.#isStopped) && isLogged
    if (started.some((serial, index) => serial !== sent[index])) {
      this.#findings.lost ??= `the requests of a ${role} have started out of order`
    } else if (
      started.length < sent.length &&
      !mayLose &&
      (role === 'producer' || !this.#isStopped)
    ) {
      this.#findings.lost ??= `${sent.length - started.length} requests of a ${role}`
    }
    if (loginMs > PROMPT_MS) this.#findings['not read'] ??= `a login took ${loginMs} ms`
    if (!URGENT.includes(role)) return
    for (const serial of started) {
      const waitedMs = startedMs.get(serial)! - sentMs.get(serial)!
      if (waitedMs > PROMPT_MS) this.#findings['not read'] ??= `a ${role} waited ${waitedMs} ms`
    }
  }
}
