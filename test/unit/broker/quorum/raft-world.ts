import { LeaderState } from '../../../../src/broker/quorum/leader-state.ts'
import type { SnapshotId } from '../../../../src/broker/quorum/log-shape.ts'
import { LogShape } from '../../../../src/broker/quorum/log-shape.ts'
import { Raft } from '../../../../src/broker/quorum/raft.ts'
import type { DurableVote, RaftAction } from '../../../../src/broker/quorum/raft-actions.ts'
import type {
  BatchShape,
  FetchRequest,
  RaftRequest,
  RaftResponse,
} from '../../../../src/broker/quorum/raft-messages.ts'
import { type Voter, VoterHistory, VoterSet } from '../../../../src/broker/quorum/voter-set.ts'
import type { Random } from '../../../../src/env/env.ts'

/** A record. In this simulation each batch contains one. */
interface Entry {
  readonly epoch: number
  readonly payload: string
  readonly voters?: VoterSet
}

interface Snapshot {
  readonly id: SnapshotId
  readonly entries: readonly Entry[]
}

/** The state that survives a crash. */
interface Disk {
  readonly directoryId: string
  vote: DurableVote | undefined
  snapshot: Snapshot | undefined
  /** Entries after the snapshot. Those up to `durable` survive. */
  entries: Entry[]
  durable: number
}

/** Deliberate faults, which the simulation must detect. */
export type Mutant =
  | 'votes are not persisted'
  | 'flushes are not durable'
  | 'votes are given to shorter logs'
  | 'divergence is not detected'
  | 'every candidate gets a vote'
  | 'a minority commits'

export interface Trouble {
  /** One in this many messages is lost, and one is duplicated; 0 for none. */
  readonly lossOneIn: number
  readonly crashOneIn: number
  readonly cutOneIn: number
  readonly voterChangeOneIn: number
  readonly maxDelayMs: number
}

export interface RaftWorldOptions {
  readonly random: Random
  readonly nodes: number
  readonly trouble: Trouble
  readonly mutant?: Mutant | undefined
}

const TIMES = {
  electionTimeoutMs: 100,
  fetchTimeoutMs: 200,
  electionBackoffMaxMs: 100,
  retryBackoffMs: 10,
}
const WAIT_MS = 50
const REQUEST_TIMEOUT_MS = 150
const FLUSH_MAX_MS = 8
const DIRECTORY = 'd'

interface ParkedFetch {
  readonly token: number
  readonly request: FetchRequest
}

/** The driver of one node. Carries out actions in order, each with its own delay. */
class Node {
  readonly id: number
  readonly world: RaftWorld
  disk: Disk
  raft!: Raft
  alive = false
  life = 0
  highWatermark = 0
  entries: Entry[] = []
  snapshot: Snapshot | undefined
  #queue: RaftAction[] = []
  #busy = false
  #flushing = false
  /**
   * Number of truncations. A sync that began before one says nothing about records written after
   * it.
   */
  #cuts = 0
  #parked: ParkedFetch[] = []
  #responses = new Map<number, (response: RaftResponse) => void>()
  #lastToken = 0
  #timerAtMs = Number.POSITIVE_INFINITY

  constructor(world: RaftWorld, id: number) {
    this.world = world
    this.id = id
    this.disk = emptyDisk(`${DIRECTORY}${id}`)
  }

  get base(): number {
    return this.snapshot?.id.endOffset ?? 0
  }

  get endOffset(): number {
    return this.base + this.entries.length
  }

  entryAt(offset: number): Entry | undefined {
    return offset < this.base ? this.snapshot?.entries[offset] : this.entries[offset - this.base]
  }

  start(): void {
    const { disk, world } = this
    this.alive = true
    this.life++
    this.#queue = []
    this.#busy = false
    this.#flushing = false
    this.#parked = []
    this.#responses.clear()
    this.#timerAtMs = Number.POSITIVE_INFINITY
    this.snapshot = disk.snapshot
    this.entries = disk.entries.slice(0, disk.durable)
    disk.entries = [...this.entries]
    const log = new LogShape()
    const voters = new VoterHistory(world.configured)
    if (this.snapshot !== undefined) {
      log.replaced(this.snapshot.id)
      const set = this.snapshot.entries.findLast((entry) => entry.voters)?.voters
      if (set !== undefined) voters.add(this.base - 1, set)
    }
    for (const { epoch, voters: set } of this.entries) {
      if (set !== undefined) voters.add(log.endOffset, set)
      log.appended(epoch, 1)
    }
    log.durableOffset = log.endOffset
    this.highWatermark = this.base
    this.raft = new Raft({
      self: { id: this.id, directoryId: disk.directoryId },
      endpoint: endpointOf(this.id),
      times: () => TIMES,
      random: world.options.random,
      log,
      voters,
      bootstrap: [1, 2, 3].map(endpointOf),
      durable: disk.vote,
    })
    this.act(this.raft.start(world.nowMs))
  }

  crash(): void {
    const { disk, world } = this
    this.alive = false
    this.life++
    // Some of the records that were not synced may be on disk all the same.
    const written = this.snapshot === disk.snapshot ? disk.entries.length : disk.durable
    disk.durable += world.options.random.below(Math.max(0, written - disk.durable) + 1)
    if (world.options.mutant === 'flushes are not durable') {
      disk.durable = Math.min(disk.durable, world.options.random.below(disk.durable + 1))
    }
  }

  propose(payload: string): void {
    if (!this.alive || !this.raft.isActive || this.#queue.length > 0) return
    this.#append({ epoch: this.raft.epoch, payload })
    this.raft.appended(1)
    this.#progress()
  }

  takeSnapshot(): void {
    const { raft } = this
    if (!this.alive || raft.highWatermark <= this.base || this.#queue.length > 0) return
    if (raft.highWatermark > this.base + this.disk.durable) return
    const endOffset = raft.highWatermark
    const all = Array.from({ length: endOffset }, (_, at) => this.entryAt(at)!)
    const id = { endOffset, epoch: raft.log.epochAt(endOffset - 1) }
    const cut = endOffset - this.base
    this.snapshot = { id, entries: all }
    this.entries = this.entries.slice(cut)
    this.disk.snapshot = this.snapshot
    this.disk.entries = this.disk.entries.slice(cut)
    this.disk.durable -= cut
    raft.log.snapshot = id
    raft.log.trimmed(id)
  }

  changeVoters(change: (voters: VoterSet) => VoterSet): void {
    if (!this.alive || !this.raft.isActive || this.#queue.length > 0) return
    try {
      this.act(this.raft.changeVoters(change(this.raft.voters), this.world.nowMs).actions)
    } catch (error) {
      if (!(error instanceof Error) || error.name !== 'KafkaError') throw error
    }
  }

  receive(request: RaftRequest, respond: (response: RaftResponse) => void): void {
    const token = ++this.#lastToken
    this.#responses.set(token, respond)
    this.act(this.raft.request(this.world.mutated(request), token, this.world.nowMs))
  }

  act(actions: readonly RaftAction[]): void {
    for (const action of actions) {
      if (action.type === 'changed') this.world.roleChanged(this)
      this.#queue.push(action)
    }
    this.#work()
    this.#schedule()
  }

  #work(): void {
    while (!this.#busy && this.alive) {
      const action = this.#queue.shift()
      if (action === undefined) break
      this.#do(action)
    }
    if (this.alive) this.#progress()
  }

  #do(action: RaftAction): void {
    const { world } = this
    switch (action.type) {
      case 'persist':
        this.#slowly(() => {
          if (world.options.mutant !== 'votes are not persisted') {
            world.persisted(this, action.state)
            this.disk.vote = action.state
          }
        })
        break
      case 'send':
        world.send(this, action.to.endpoint.port, action.request)
        break
      case 'respond':
        this.#respond(action.token, action.response)
        break
      case 'serve':
        this.#parked.push({ token: action.token, request: action.request })
        world.later(WAIT_MS, this, () => this.#serve(true))
        break
      case 'appendControl': {
        const { records, epoch } = action
        if (records.leaderChange !== undefined) {
          this.#append({ epoch, payload: `leader ${this.id} of ${epoch}` })
        }
        if (records.voters !== undefined) {
          const names = records.voters.voters.map(({ id, directoryId }) => `${id}/${directoryId}`)
          const payload = `voters ${names} of ${epoch} at ${this.endOffset}`
          this.#append({ epoch, payload, voters: records.voters })
        }
        break
      }
      case 'append':
        for (const { bytes } of action.batches) this.#append(JSON.parse(String(bytes), revive))
        break
      case 'truncate':
        this.#slowly(() => {
          this.#cuts++
          const keep = action.endOffset - this.base
          this.entries.length = Math.min(this.entries.length, keep)
          this.disk.entries.length = Math.min(this.disk.entries.length, keep)
          this.disk.durable = Math.min(this.disk.durable, keep)
        })
        break
      case 'fetchSnapshot':
        world.fetchSnapshot(this, action.from.endpoint.port, action.id)
        break
      case 'commit':
        this.highWatermark = action.highWatermark
        world.committed(this)
        break
      case 'changed':
        for (const { token } of this.#parked.splice(0)) this.#responses.delete(token)
        break
      case 'fatal':
        throw new Error(`node ${this.id}: ${action.reason}`)
    }
  }

  install(snapshot: Snapshot): void {
    this.#slowly(() => {
      this.snapshot = snapshot
      this.entries = []
      this.disk.snapshot = snapshot
      this.disk.entries = []
      this.disk.durable = 0
      const set = snapshot.entries.findLast((entry) => entry.voters)?.voters
      this.highWatermark = Math.max(this.highWatermark, snapshot.id.endOffset)
      this.act(this.raft.snapshotLoaded(snapshot.id, set, this.world.nowMs))
    })
  }

  #append(entry: Entry): void {
    this.entries.push(entry)
    this.disk.entries.push(entry)
  }

  #slowly(run: () => void): void {
    this.#busy = true
    this.world.later(this.world.random(FLUSH_MAX_MS), this, () => {
      this.#busy = false
      run()
      this.#work()
    })
  }

  /** Syncs new records, and answers fetches for which there is news. */
  #progress(): void {
    this.#serve(false)
    const durable = this.base + this.disk.durable
    const isIdle = !this.#busy && this.#queue.length === 0
    if (isIdle && durable > this.raft.log.durableOffset) {
      this.act(this.raft.flushed(durable, this.world.nowMs))
      return
    }
    if (this.#flushing || this.disk.durable === this.disk.entries.length) return
    this.#flushing = true
    const { snapshot } = this
    const cuts = this.#cuts
    const upTo = this.disk.entries.length
    this.world.later(this.world.random(FLUSH_MAX_MS), this, () => {
      this.#flushing = false
      if (snapshot === this.snapshot && cuts === this.#cuts) {
        this.disk.durable = Math.max(this.disk.durable, Math.min(upTo, this.disk.entries.length))
      }
      this.#progress()
    })
  }

  #serve(late: boolean): void {
    this.#parked = this.#parked.filter(({ token, request }) => {
      const { offset } = request
      const isNews = this.endOffset > offset || this.raft.highWatermark > request.highWatermark
      if (offset < this.base) {
        this.#responses.delete(token)
        return false
      }
      if (!isNews && !late) return true
      const batches: BatchShape[] = this.entries.slice(offset - this.base).map((entry, index) => ({
        baseOffset: offset + index,
        endOffset: offset + index + 1,
        epoch: entry.epoch,
        voters: entry.voters && { offset: offset + index, set: entry.voters.voters },
        bytes: Buffer.from(JSON.stringify(entry)),
      }))
      this.#respond(token, { ...this.raft.emptyFetch(0), batches })
      return false
    })
  }

  #respond(token: number, response: RaftResponse): void {
    this.#responses.get(token)?.(response)
    this.#responses.delete(token)
  }

  #schedule(): void {
    const atMs = this.raft.deadlineMs
    if (atMs >= this.#timerAtMs && this.#timerAtMs > this.world.nowMs) return
    if (atMs === Number.POSITIVE_INFINITY) return
    this.#timerAtMs = atMs
    this.world.later(Math.max(1, atMs - this.world.nowMs), this, () => {
      this.#timerAtMs = Number.POSITIVE_INFINITY
      this.act(this.raft.tick(this.world.nowMs))
    })
  }
}

function emptyDisk(directoryId: string): Disk {
  return { directoryId, vote: undefined, snapshot: undefined, entries: [], durable: 0 }
}

function endpointOf(id: number) {
  return { name: 'CONTROLLER', host: 'node', port: id }
}

export function voterOf(id: number, directoryId = ''): Voter {
  return { id, directoryId, endpoint: endpointOf(id) }
}

function revive(key: string, value: unknown): unknown {
  if (key !== 'voters' || typeof value !== 'object' || value === null) return value
  return Array.isArray(value) ? value : new VoterSet(Object(value).voters)
}

interface Event {
  readonly atMs: number
  readonly order: number
  readonly run: () => void
}

/**
 * Simulates nodes that consist of `Raft` and a driver, with a clock, a network that loses and
 * duplicates messages, and disks that lose unsynced data. Checks the invariants after every event.
 */
export class RaftWorld {
  readonly options: RaftWorldOptions
  readonly configured: VoterSet
  readonly nodes = new Map<number, Node>()
  nowMs = 0
  events = 0
  elections = 0
  #queue: Event[] = []
  #order = 0
  #proposals = 0
  #cut: ReadonlySet<string> = new Set()
  #healed = false
  /** The first committed entry at each offset. */
  readonly committedEntries: Entry[] = []
  readonly #leaders = new Map<number, string>()
  readonly #votes = new Map<string, string>()

  constructor(options: RaftWorldOptions) {
    this.options = options
    const ids = Array.from({ length: options.nodes }, (_, index) => index + 1)
    this.configured = new VoterSet(ids.map((id) => voterOf(id)))
    for (const id of ids) this.nodes.set(id, new Node(this, id))
    for (const node of this.nodes.values()) node.start()
  }

  random(limit: number): number {
    return this.options.random.below(Math.max(1, limit))
  }

  oneIn(count: number): boolean {
    return count > 0 && !this.#healed && this.random(count) === 0
  }

  later(delayMs: number, node: Node, run: () => void): void {
    const { life } = node
    this.#schedule(delayMs, () => {
      if (node.life === life) run()
    })
  }

  #schedule(delayMs: number, run: () => void): void {
    this.#queue.push({ atMs: this.nowMs + delayMs, order: this.#order++, run })
  }

  /** Runs with faults, and then without. Throws if an invariant is violated. */
  run(troubledMs: number, healedMs: number): void {
    const endMs = this.nowMs + troubledMs
    const trouble = () => {
      if (this.nowMs >= endMs) return
      this.#makeTrouble()
      this.#schedule(5, trouble)
    }
    trouble()
    this.#runUntil(endMs)
    this.#heal()
    this.#runUntil(endMs + healedMs)
    this.#checkAgreement()
  }

  #runUntil(endMs: number): void {
    for (;;) {
      let first = 0
      for (let at = 1; at < this.#queue.length; at++) {
        const one = this.#queue[at]!
        const best = this.#queue[first]!
        if (one.atMs < best.atMs || (one.atMs === best.atMs && one.order < best.order)) first = at
      }
      const event = this.#queue[first]
      if (event === undefined || event.atMs > endMs) break
      this.#queue[first] = this.#queue.at(-1)!
      this.#queue.pop()
      this.nowMs = event.atMs
      this.events++
      event.run()
      if (this.events % 50 === 0) this.#checkLogs()
    }
    this.nowMs = endMs
  }

  #makeTrouble(): void {
    const { trouble } = this.options
    for (const node of this.nodes.values()) {
      if (this.random(3) === 0) node.propose(`record ${++this.#proposals}`)
      if (this.random(150) === 0) node.takeSnapshot()
      if (this.oneIn(trouble.voterChangeOneIn)) this.#changeVoters(node)
      if (!node.alive && this.random(20) === 0) node.start()
      else if (node.alive && this.oneIn(trouble.crashOneIn)) node.crash()
    }
    if (this.oneIn(trouble.cutOneIn)) {
      const cut = new Set<string>()
      for (const from of this.nodes.keys()) {
        for (const to of this.nodes.keys()) if (this.random(3) === 0) cut.add(`${from}>${to}`)
      }
      this.#cut = cut
    }
    if (this.random(60) === 0) this.#cut = new Set()
  }

  /** Adds or removes one voter, which may be the leader itself. */
  #changeVoters(leader: Node): void {
    const id = 1 + this.random(this.nodes.size)
    const directoryId = this.nodes.get(id)?.disk.directoryId ?? ''
    leader.changeVoters((voters) => {
      if (voters.byId(id) === undefined) return voters.with(voterOf(id, directoryId))
      return voters.size > 1 ? voters.without(voterOf(id)) : voters
    })
  }

  #heal(): void {
    this.#healed = true
    this.#cut = new Set()
    for (const node of this.nodes.values()) if (!node.alive) node.start()
    const propose = () => {
      for (const node of this.nodes.values()) node.propose(`record ${++this.#proposals}`)
      this.#schedule(50, propose)
    }
    propose()
  }

  mutated(request: RaftRequest): RaftRequest {
    const { mutant } = this.options
    if (request.type === 'vote' && mutant === 'votes are given to shorter logs') {
      return { ...request, lastEpoch: Number.MAX_SAFE_INTEGER }
    }
    if (request.type === 'fetch' && mutant === 'divergence is not detected' && request.offset > 0) {
      const leader = [...this.nodes.values()].find(
        ({ alive, raft }) => alive && raft.leaderState && raft.epoch === request.epoch,
      )
      const log = leader?.raft.log
      const isWithin = log && request.offset <= log.endOffset && request.offset > log.startOffset
      if (isWithin) return { ...request, lastEpoch: log.epochAt(request.offset - 1) }
    }
    return request
  }

  send(from: Node, to: number, request: RaftRequest): void {
    const { life } = from
    let settled = false
    const settle = (run: () => void) => {
      if (settled || from.life !== life) return
      settled = true
      run()
    }
    const copies = this.oneIn(this.options.trouble.lossOneIn) ? 2 : 1
    for (let copy = 0; copy < copies; copy++) {
      this.#carry(from.id, to, () => {
        const node = this.nodes.get(to)
        if (!node?.alive) {
          // The machine refuses the connection. Not with a mutant, since slow elections expose its
          // fault more often.
          const isRefused = this.options.mutant === undefined
          if (isRefused) settle(() => from.act(from.raft.failed(request, this.nowMs, true)))
          return
        }
        node.receive(request, (response) => {
          this.#carry(to, from.id, () =>
            settle(() => {
              const seen =
                response.type === 'vote' && this.options.mutant === 'every candidate gets a vote'
                  ? { ...response, granted: true, error: 0 as const }
                  : response
              from.act(from.raft.response(to, request, seen, this.nowMs))
            }),
          )
        })
      })
    }
    this.#schedule(REQUEST_TIMEOUT_MS, () =>
      settle(() => from.act(from.raft.failed(request, this.nowMs))),
    )
  }

  fetchSnapshot(from: Node, to: number, id: SnapshotId): void {
    const { life } = from
    const back = (snapshot: Snapshot | undefined) => {
      if (from.life !== life) return
      if (snapshot?.id.endOffset === id.endOffset && snapshot.id.epoch === id.epoch) {
        if (from.raft.snapshotArrived(id)) from.install({ ...snapshot, id })
      } else {
        from.raft.snapshotFailed(id, this.nowMs)
        from.act([])
      }
    }
    this.#schedule(1 + this.random(REQUEST_TIMEOUT_MS), () => {
      const node = this.nodes.get(to)
      back(node?.alive && !this.#cut.has(`${to}>${from.id}`) ? node.snapshot : undefined)
    })
  }

  #carry(from: number, to: number, run: () => void): void {
    if (this.oneIn(this.options.trouble.lossOneIn) || this.#cut.has(`${from}>${to}`)) return
    this.#schedule(this.random(this.options.trouble.maxDelayMs), run)
  }

  // Invariants.

  roleChanged(node: Node): void {
    const { raft } = node
    if (raft.role !== 'leader') return
    const name = `${node.id}/${node.life}`
    const other = this.#leaders.get(raft.epoch)
    if (other === name) return
    if (other !== undefined)
      throw new Error(`one-leader-per-epoch: ${other} and ${name} lead epoch ${raft.epoch}`)
    this.#leaders.set(raft.epoch, name)
    this.elections++
    const missing = this.committedEntries.findIndex((entry, offset) => {
      const own = node.entryAt(offset)
      return own?.payload !== entry.payload || own.epoch !== entry.epoch
    })
    if (missing !== -1)
      throw new Error(`leader-completeness: new leader ${name} has not offset ${missing}`)
  }

  persisted({ disk }: Node, vote: DurableVote): void {
    const before = disk.vote
    if (before !== undefined && vote.epoch < before.epoch) {
      throw new Error(`quorum-epochs-rise: epoch ${vote.epoch} after ${before.epoch}`)
    }
    if (vote.voted === undefined) return
    const key = `${disk.directoryId} in ${vote.epoch}`
    const name = `${vote.voted.id}/${vote.voted.directoryId}`
    const other = this.#votes.get(key) ?? name
    if (other !== name) throw new Error(`one-vote-per-epoch: ${key} votes for ${name} and ${other}`)
    this.#votes.set(key, name)
  }

  committed(node: Node): void {
    const { highWatermark, raft } = node
    for (let offset = 0; offset < highWatermark; offset++) {
      const own = node.entryAt(offset)
      const first = this.committedEntries[offset]
      if (own === undefined)
        throw new Error(`committed-never-changes: ${node.id} committed what it has not`)
      if (first === undefined) this.committedEntries.push(own)
      else if (first.payload !== own.payload || first.epoch !== own.epoch) {
        throw new Error(
          `committed-never-changes: offset ${offset} is ${first.payload} and ${own.payload}`,
        )
      }
    }
    if (raft.leaderState === undefined) return
    const { voters } = raft
    const have = voters.voters.filter(({ id }) => {
      const other = this.nodes.get(id)
      const { snapshot, durable } = other?.disk ?? { snapshot: undefined, durable: 0 }
      return (snapshot?.id.endOffset ?? 0) + durable >= highWatermark
    })
    if (have.length < voters.majority) {
      throw new Error(
        `committed-on-a-majority: ${highWatermark} is durable on ${have.length} of ${voters.size}`,
      )
    }
  }

  #checkLogs(): void {
    const nodes = [...this.nodes.values()].filter(({ alive }) => alive)
    for (const one of nodes) {
      for (const other of nodes) {
        if (one.id >= other.id) continue
        let offset = Math.min(one.endOffset, other.endOffset) - 1
        while (offset >= 0 && one.entryAt(offset)?.epoch !== other.entryAt(offset)?.epoch) offset--
        for (; offset >= 0; offset--) {
          if (one.entryAt(offset)?.payload === other.entryAt(offset)?.payload) continue
          throw new Error(`log-matching: ${one.id} and ${other.id} differ at offset ${offset}`)
        }
      }
    }
  }

  #checkAgreement(): void {
    this.#checkLogs()
    const lowest = Math.min(...[...this.nodes.values()].map(({ highWatermark }) => highWatermark))
    const known = this.committedEntries.length
    if (known === 0) throw new Error('nothing was ever committed')
    if (lowest < known - 20)
      throw new Error(`quorum-converges: a node knows ${lowest} of ${known} committed`)
  }
}

/** Makes leaders commit what is durable on a minority. Returns a function that undoes this. */
export function breakMajority(): () => void {
  const honest = LeaderState.prototype.majorityOffset
  LeaderState.prototype.majorityOffset = (ownDurableOffset) => ownDurableOffset
  return () => {
    LeaderState.prototype.majorityOffset = honest
  }
}
