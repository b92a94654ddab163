import { afterEach, describe, expect, it } from 'vitest'
import { decodeControlRequest, ErrorCode, encodeControlRequest } from '#protocol'
import { QuorumAdministration } from '../../../../src/broker/quorum/quorum-administration.ts'
import type { Disk, Env } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../../src/env/node/random.ts'
import { PauseAwareClock } from '../../../../src/env/pause-aware-clock.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { HOST } from '../../../host.ts'
import { noHttp } from '../../../no-http.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import { CLUSTER, feature, QuorumNode, type QuorumNodeOptions } from './quorum-node.ts'

const IDS = [1, 2, 3]
const SOON = { timeout: 30_000, interval: 10 }
const clock = new PauseAwareClock(new NodeClock())
const running = new Set<QuorumNode>()
afterEach(async () => {
  await Promise.all([...running].map(stop))
})

function realEnv(disk: Disk): Env {
  return {
    clock,
    random: new NodeRandom(),
    disk,
    http: noHttp,
    network: new NodeNetwork({ logger: quietLogger }),
    logger: quietLogger,
  }
}

async function stop(node: QuorumNode): Promise<void> {
  running.delete(node)
  await node.stop()
}

/** A disk on which `replaceWhole` waits while it is held. */
class HeldDisk extends MemoryDisk {
  #held: Promise<void> | undefined
  release: () => void = () => undefined

  hold(): void {
    this.#held = new Promise((resolve) => {
      this.release = resolve
    })
  }

  override async replaceWhole(path: string, content: Buffer): Promise<void> {
    await this.#held
    await super.replaceWhole(path, content)
  }
}

/** Three voters over real sockets, each with its own disk. */
class Trio {
  readonly disks = new Map<number, Disk>(IDS.map((id) => [id, new MemoryDisk()]))
  readonly ports = new Map<number, number>()
  readonly nodes = new Map<number, QuorumNode>()

  async open(id: number, change: Partial<QuorumNodeOptions> = {}): Promise<QuorumNode> {
    const disk = this.disks.get(id) ?? new MemoryDisk()
    this.disks.set(id, disk)
    const node = new QuorumNode({
      id,
      env: realEnv(disk),
      host: HOST,
      port: this.ports.get(id) ?? 0,
      voters: () => new Map(IDS.map((voter) => [voter, this.ports.get(voter) ?? 0])),
      ...change,
    })
    await node.listen()
    this.ports.set(id, node.port)
    this.nodes.set(id, node)
    running.add(node)
    return node
  }

  async start(): Promise<this> {
    const nodes = []
    for (const id of IDS) nodes.push(await this.open(id))
    await Promise.all(nodes.map((node) => node.start()))
    return this
  }

  get leaders(): QuorumNode[] {
    return [...this.nodes.values()].filter((node) => running.has(node) && node.leads)
  }

  async leader(): Promise<QuorumNode> {
    await expect.poll(() => this.leaders.length, SOON).toBe(1)
    return this.leaders[0]!
  }

  async everybodyHas(...names: string[]): Promise<void> {
    for (const node of running) await expect.poll(() => node.features, SOON).toEqual(names)
  }
}

/** Returns the error that `act` throws, or an empty string. Rejections are ignored. */
function outcomeOf(act: () => Promise<unknown>): string {
  try {
    act().catch(() => undefined)
    return ''
  } catch (error) {
    return String(error)
  }
}

function administrationOf({ metadataLog }: QuorumNode): QuorumAdministration {
  return new QuorumAdministration(metadataLog, clock)
}

/** Starts three nodes. Returns them with their leader and its disk. */
async function onDisks(): Promise<{ trio: Trio; first: QuorumNode; disk: SimulatedDisk }> {
  const trio = new Trio()
  const disks = IDS.map((id) => new SimulatedDisk({ seed: id }))
  for (const [index, id] of IDS.entries()) trio.disks.set(id, disks[index]!)
  await trio.start()
  const first = await trio.leader()
  return { trio, first, disk: disks[first.id - 1]! }
}

describe('three nodes over real sockets', () => {
  it('elect one leader, whose commits reach all nodes', async () => {
    const trio = await new Trio().start()
    const leader = await trio.leader()
    for (const node of running) {
      await expect.poll(() => node.metadataLog.leaderId, SOON).toBe(leader.id)
      expect(node.metadataLog.leaderEndpoint?.port).toBe(leader.port)
    }
    await leader.metadataLog.append(feature('one')).committed
    await trio.everybodyHas('one')
    const follower = [...running].find((node) => node !== leader)!
    expect(() => follower.metadataLog.append(feature('two'))).toThrow(/not the active controller/)
  })

  it('have applied a change when appliedEverywhere resolves, which does not wait for stopped nodes', async () => {
    const trio = await new Trio().start()
    const leader = await trio.leader()
    for (let number = 0; number < 50; number++) {
      const name = `f${number}`
      await leader.metadataLog.append(feature(name)).committed
      await leader.metadataLog.appliedEverywhere()
      for (const node of running) expect(node.features).toContain(name)
    }
    await stop([...running].find((node) => node !== leader)!)
    await leader.metadataLog.append(feature('last')).committed
    await leader.metadataLog.appliedEverywhere()
    for (const node of running) expect(node.features).toContain('last')
  })

  it('refuse requests for the controller while they start', async () => {
    const node = await new Trio().open(1)
    const voter = {
      key: { id: 2, directoryId: Buffer.alloc(16) },
      endpoint: { name: 'CONTROLLER', host: HOST, port: 1 },
    }
    const join = decodeControlRequest(encodeControlRequest({ joinQuorum: { voter } }, CLUSTER, 2))
    const joined = administrationOf(node).receive(join)
    await expect(joined).rejects.toMatchObject({ code: ErrorCode.NOT_CONTROLLER })
    expect(() => node.metadataLog.requireLeadership()).toThrow(/not the active controller/)
  })

  it('know whether enough of them run to elect a leader', async () => {
    const trio = await new Trio().start()
    const last = await trio.leader()
    const [second, third] = [...running].filter((node) => node !== last)
    await stop(second!)
    expect(await last.metadataLog.mayHaveLeader()).toBe(true)
    await stop(third!)
    expect(await last.metadataLog.mayHaveLeader()).toBe(false)
  })

  it('doubt a leader that was suspended, before it learns of another one', async () => {
    const trio = new Trio()
    const aheadMs = new Map<number, number>()
    const nodes = await Promise.all(
      IDS.map((id) => {
        const env = realEnv(new MemoryDisk())
        const monotonicMs = () => clock.monotonicMs() + (aheadMs.get(id) ?? 0)
        const after = (delayMs: number, run: () => void) => clock.after(delayMs, run)
        const endOfTick = (run: () => void) => clock.endOfTick(run)
        const own = {
          now: () => clock.now(),
          monotonicMs,
          after,
          endOfTick,
          scheduler: clock.scheduler,
        }
        return trio.open(id, { env: { ...env, clock: own } })
      }),
    )
    await Promise.all(nodes.map((node) => node.start()))
    const { id, metadataLog } = await trio.leader()
    expect(() => metadataLog.requireLeadership()).not.toThrow()
    aheadMs.set(id, 10_000)
    expect(() => metadataLog.requireLeadership()).toThrow('not the active controller')
  })

  it('continue when the leader stops, which later returns as a follower and catches up', async () => {
    const trio = await new Trio().start()
    const first = await trio.leader()
    await first.metadataLog.append(feature('one')).committed
    await stop(first)
    const second = await trio.leader()
    expect(second.metadataLog.leaderEpoch).toBeGreaterThan(first.metadataLog.leaderEpoch)
    await second.metadataLog.append(feature('two')).committed
    await (await trio.open(first.id)).start()
    await trio.everybodyHas('one', 'two')
    expect(trio.leaders).toEqual([second])
  })

  it('elect another leader if the disk of the first is full, and it catches up once there is space', async () => {
    const { trio, first, disk } = await onDisks()
    disk.capacityBytes = disk.usedBytes()
    const outcome = first.metadataLog.append(feature('one')).committed.catch(String)
    await expect.poll(() => first.leads, SOON).toBe(false)
    const second = await trio.leader()
    await second.metadataLog.append(feature('three')).committed
    disk.capacityBytes = Number.MAX_SAFE_INTEGER
    await trio.everybodyHas('three')
    expect(await outcome).toMatch(/not the active controller/)
  })

  it('a truncation waits until there is disk space to record it', async () => {
    const { trio, first, disk } = await onDisks()
    const full = { operation: 'write', code: 'ENOSPC' } as const
    const heal = disk.inject({ ...full, path: /\.log$/ })
    disk.inject({ ...full, path: /own-offsets-checkpoint/, times: 1 })
    first.metadataLog.append(feature('one')).committed.catch(() => undefined)
    await expect
      .poll(() => outcomeOf(() => first.metadataLog.append(feature('two')).committed), SOON)
      .toMatch(/not the active controller/)
    await expect.poll(() => first.leads, SOON).toBe(false)
    await (await trio.leader()).metadataLog.append(feature('three')).committed
    heal()
    await expect.poll(() => [first.features, first.failures], SOON).toEqual([['three'], []])
  })

  it('a leader with a full disk can stop', async () => {
    const { trio, first, disk } = await onDisks()
    disk.capacityBytes = disk.usedBytes()
    const outcome = first.metadataLog.append(feature('one')).committed.catch(String)
    await stop(first)
    expect(await outcome).toMatch(/not the active controller/)
    await (await trio.leader()).metadataLog.append(feature('two')).committed
  })

  it('elect another leader if the first has no disk space for a change of voters', async () => {
    const { trio, first, disk } = await onDisks()
    const { raft } = first.metadataLog
    await expect
      .poll(() => raft.voters.voters.every(({ directoryId }) => directoryId !== ''), SOON)
      .toBe(true)
    await expect.poll(() => raft.highWatermark, SOON).toBe(raft.log.endOffset)
    disk.capacityBytes = disk.usedBytes()
    await expect(first.metadataLog.changeVoters(raft.voters)).rejects.toThrow(/not the active/)
    await expect.poll(() => first.leads, SOON).toBe(false)
    const second = await trio.leader()
    await second.metadataLog.append(feature('three')).committed
    disk.capacityBytes = Number.MAX_SAFE_INTEGER
    await trio.everybodyHas('three')
    expect(first.failures).toEqual([])
  })

  it('elect another leader if the first has no disk space for the first record of its epoch', async () => {
    const trio = new Trio()
    const disks = IDS.map((id) => new SimulatedDisk({ seed: id }))
    for (const [index, id] of IDS.entries()) trio.disks.set(id, disks[index]!)
    const fullIds: number[] = []
    const nodes = []
    for (const [index, id] of IDS.entries()) {
      const warn = (_fields: object, message: string) => {
        if (message.includes('lack of disk space')) fullIds.push(id)
      }
      const env = { ...realEnv(disks[index]!), logger: { ...quietLogger, warn } }
      nodes.push(await trio.open(id, { env }))
    }
    await Promise.all(nodes.map((node) => node.start()))
    const first = await trio.leader()
    await expect
      .poll(
        () => first.metadataLog.raft.voters.voters.every((voter) => voter.directoryId !== ''),
        SOON,
      )
      .toBe(true)
    for (const { metadataLog } of nodes) {
      const { raft } = metadataLog
      await expect.poll(() => raft.highWatermark, SOON).toBe(first.metadataLog.raft.log.endOffset)
    }
    const fault = { operation: 'write', path: /\.log$/, code: 'ENOSPC' } as const
    const makeRoom = disks.map((disk) => disk.inject(fault))
    await stop(first)
    await expect.poll(() => fullIds.length, SOON).toBeGreaterThan(0)
    for (const node of nodes) if (node.id !== fullIds[0]) makeRoom[node.id - 1]!()
    await (await trio.open(first.id)).start()
    const second = await trio.leader()
    expect(second.id).not.toBe(fullIds[0])
    await second.metadataLog.append(feature('two')).committed
    for (const { failures } of nodes) expect(failures).toEqual([])
  })

  it('followers stop at a record that they cannot read, without storing it, and continue without its leader', async () => {
    const trio = await new Trio().start()
    const leader = await trio.leader()
    const followers = [...running].filter((node) => node !== leader)
    const ofLaterVersion = Buffer.from([99])
    leader.metadataLog.append(feature('new'), [ofLaterVersion]).committed.catch(() => undefined)
    for (const { failures } of followers) {
      await expect.poll(() => failures, SOON).toMatchObject([{ name: 'MetadataLogError' }])
    }
    await Promise.all([...running].map(stop))
    const again = await Promise.all(followers.map(({ id }) => trio.open(id)))
    await Promise.all(again.map((node) => node.start()))
    await (await trio.leader()).metadataLog.append(feature('one')).committed
    await trio.everybodyHas('one')
  })

  it('commit nothing while only one of them is running', async () => {
    const trio = await new Trio().start()
    const leader = await trio.leader()
    for (const node of [...running]) if (node !== leader) await stop(node)
    const outcome = leader.metadataLog.append(feature('lost')).committed.catch(String)
    await expect.poll(() => leader.metadataLog.leaderId, SOON).toBe(-1)
    expect(await outcome).toMatch(/not the active controller/)
    expect(leader.features).toEqual([])
  })

  it('a follower that was down for a long time loads a snapshot', async () => {
    const trio = new Trio()
    const settings = { 'metadata.log.max.record.bytes.between.snapshots': '2000' }
    const nodes = []
    for (const id of IDS) nodes.push(await trio.open(id, { settings }))
    await Promise.all(nodes.map((node) => node.start()))
    const leader = await trio.leader()
    const away = [...running].find((node) => node !== leader)!
    await stop(away)
    const names = Array.from({ length: 150 }, (_, index) => `f${String(index).padStart(3, '0')}`)
    for (const name of names) await leader.metadataLog.append(feature(name)).committed
    await expect.poll(() => leader.metadataLog.raft.log.startOffset, SOON).toBeGreaterThan(0)
    const back = await trio.open(away.id, { settings })
    await back.start()
    await expect.poll(() => back.features, SOON).toEqual(names)
    expect(back.metadataLog.raft.log.startOffset).toBeGreaterThan(0)
    await stop(back)
    const again = await trio.open(away.id, { settings })
    await again.start()
    await expect.poll(() => again.features, SOON).toEqual(names)
  })

  it('a follower without disk space for a snapshot waits until there is some', async () => {
    const trio = new Trio()
    const settings = { 'metadata.log.max.record.bytes.between.snapshots': '2000' }
    const disks = IDS.map((id) => new SimulatedDisk({ seed: id }))
    const nodes = []
    for (const [index, id] of IDS.entries()) {
      trio.disks.set(id, disks[index]!)
      nodes.push(await trio.open(id, { settings }))
    }
    await Promise.all(nodes.map((node) => node.start()))
    const leader = await trio.leader()
    const away = [...running].find((node) => node !== leader)!
    await stop(away)
    const names = Array.from({ length: 150 }, (_, index) => `f${String(index).padStart(3, '0')}`)
    for (const name of names) await leader.metadataLog.append(feature(name)).committed
    await expect.poll(() => leader.metadataLog.raft.log.startOffset, SOON).toBeGreaterThan(0)
    const disk = disks[away.id - 1]!
    disk.capacityBytes = disk.usedBytes() + 1_000
    const warnings: string[] = []
    const warn = (_fields: object, message: string) => warnings.push(message)
    const env = { ...realEnv(disk), logger: { ...quietLogger, warn } }
    const back = await trio.open(away.id, { settings, env })
    const started = back.start()
    await expect.poll(() => warnings, SOON).toContain('a snapshot could not be fetched')
    disk.capacityBytes = Number.MAX_SAFE_INTEGER
    await started
    await expect.poll(() => back.features, SOON).toEqual(names)
    expect(back.failures).toEqual([])
  })

  it('a vote is sent only when it is on disk, even if a snapshot transfer fails at the same time', async () => {
    const disk = new HeldDisk()
    const trio = new Trio()
    trio.disks.set(1, disk)
    const warnings: string[] = []
    const warn = (_fields: object, message: string) => warnings.push(message)
    const env = { ...realEnv(disk), logger: { ...quietLogger, warn } }
    // The leader has a snapshot for the follower, but the transfer fails.
    const leader = await trio.open(2)
    let breakTransfer: (() => void) | undefined
    leader.metadataLog.receive = ({ request }) => {
      const endpoint = { name: 'CONTROLLER', host: HOST, port: leader.port }
      const known = { errorCode: 0, leader: { leaderEpoch: 5, leaderId: 2, endpoint } }
      if (request === 'quorumFetch') {
        return { quorumFetch: { ...known, snapshotId: { endOffset: 10, epoch: 4 } } }
      }
      if (request !== 'fetchSnapshot') return { errorCode: ErrorCode.BROKER_NOT_AVAILABLE }
      return new Promise((resolve) => {
        breakTransfer = () => resolve({ errorCode: ErrorCode.BROKER_NOT_AVAILABLE })
      })
    }
    const follower = await trio.open(1, { env })
    await follower.start()
    await expect.poll(() => breakTransfer, SOON).toBeDefined()
    disk.hold()
    const vote = { candidateEpoch: 6, candidate: { nodeId: 3 }, voter: { nodeId: 1 } }
    const request = decodeControlRequest(encodeControlRequest({ vote }, CLUSTER, 3))
    let hasVoted = false
    const voted = Promise.resolve(follower.metadataLog.receive(request)).then((response) => {
      hasVoted = true
      return response
    })
    breakTransfer?.()
    await expect.poll(() => warnings, SOON).toContain('a snapshot could not be fetched')
    for (let turn = 0; turn < 3; turn++) {
      await new Promise<void>((resolve) => clock.endOfTick(resolve))
    }
    expect(hasVoted).toBe(false)
    disk.release()
    expect(await voted).toMatchObject({ vote: { errorCode: 0, voteGranted: true } })
  })

  it('an observer follows without a vote, and can become a voter once it has caught up', async () => {
    const trio = await new Trio().start()
    const leader = await trio.leader()
    await leader.metadataLog.append(feature('one')).committed
    const observer = await trio.open(4)
    await observer.start()
    await trio.everybodyHas('one')
    expect(observer.metadataLog.raft.isVoter).toBe(false)
    const { raft } = leader.metadataLog
    await expect
      .poll(() => raft.voters.voters.every(({ directoryId }) => directoryId !== ''), SOON)
      .toBe(true)
    await expect.poll(() => raft.highWatermark, SOON).toBe(raft.log.endOffset)
    const administration = administrationOf(leader)
    const { self } = observer.metadataLog.raft
    const described = () => administration.describe()
    await expect
      .poll(() => described().observers, SOON)
      .toMatchObject([{ ...self, logEndOffset: raft.log.endOffset }])
    expect(described().voters.map(({ id }) => id)).toEqual(IDS)
    expect(described().observers[0]?.lastFetchMs).toBeGreaterThan(Date.now() - 60_000)

    const endpoint = { name: 'CONTROLLER', host: HOST, port: observer.port }
    const elsewhere = { ...self, endpoint: { ...endpoint, port: leader.port } }
    await expect(administration.addVoter(elsewhere, 5_000)).rejects.toThrow(/is not at/)
    const unknown = { ...self, id: 9, endpoint }
    await expect(administration.addVoter(unknown, 5_000)).rejects.toThrow(/does not follow/)
    await expect(administrationOf(observer).addVoter(unknown, 5_000)).rejects.toThrow(/not lead/)
    await administration.addVoter({ ...self, endpoint }, 30_000)
    await expect.poll(() => observer.metadataLog.raft.isVoter, SOON).toBe(true)
    await expect(administration.addVoter({ ...self, endpoint }, 5_000)).rejects.toThrow(/already/)
    await expect(administration.removeVoter({ ...self, id: 9 }, 5_000)).rejects.toThrow(/no vote/)
    await administration.removeVoter(raft.self, 30_000)
    const next = await trio.leader()
    expect(next).not.toBe(leader)
    await next.metadataLog.append(feature('two')).committed
    await trio.everybodyHas('one', 'two')
  })

  it('a node with an empty disk follows without a vote', async () => {
    const trio = await new Trio().start()
    const leader = await trio.leader()
    const { raft } = leader.metadataLog
    const isPinned = () => raft.voters.voters.every(({ directoryId }) => directoryId !== '')
    await expect.poll(isPinned, SOON).toBe(true)
    await expect.poll(() => raft.highWatermark, SOON).toBe(raft.log.endOffset)
    const wiped = [...running].find((node) => node !== leader)!
    await stop(wiped)
    trio.disks.set(wiped.id, new MemoryDisk())
    const fresh = await trio.open(wiped.id, { disk: 'another' })
    await fresh.start()
    await expect.poll(() => fresh.metadataLog.raft.isVoter, SOON).toBe(false)
    await leader.metadataLog.append(feature('one')).committed
    await trio.everybodyHas('one')

    // A controller that asks for a vote gets it in place of the vote of its previous disk
    // (KIP-1186), however recently that was heard from. Until then, the next node that fails could
    // leave the quorum without a majority.
    const refusals = new Set<string>()
    const send = () =>
      fresh.metadataLog.joinVoters().catch((error) => void refusals.add(String(error)))
    await expect.poll(send, SOON).toBe('joined')
    expect([...refusals].join()).not.toMatch(/already/)
    await expect.poll(() => fresh.metadataLog.raft.isVoter, SOON).toBe(true)
    expect(raft.voters.voters.map(({ id }) => id)).toEqual(IDS)
  })

  it('a node of another cluster is ignored, and says why it does not start', async () => {
    const trio = await new Trio().start()
    const leader = await trio.leader()
    const epoch = leader.metadataLog.leaderEpoch
    const lines: LogLine[] = []
    const env = { ...realEnv(new MemoryDisk()), logger: recordingLogger(lines) }
    const stranger = await trio.open(5, { env, clusterId: 'AAAAAAAAAAAAAAAAAAAAAQ' })
    const started = stranger.start().catch(String)
    await leader.metadataLog.append(feature('one')).committed
    await expect
      .poll(() => lines.find(({ message }) => message === 'waiting for a controller'), SOON)
      .toMatchObject({ fields: { reason: expect.stringContaining('belongs to another one') } })
    expect(stranger.metadataLog.leaderId).toBe(-1)
    await stop(stranger)
    expect(await started).toMatch(/not the active controller/)
    expect(leader.metadataLog.leaderEpoch).toBe(epoch)
  })
})
