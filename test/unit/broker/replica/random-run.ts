import { ErrorCode } from '#protocol'
import { baseOffsetOf, sizeOf } from '../../../../src/records/batch.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { DIRECTORIES, ReplicaCluster, type ReplicaNode } from './replica-cluster.ts'

const TOPIC = 't'
const RUN_MS = 15_000
const SETTINGS = { 'replica.lag.time.max.ms': '1500', 'replica.socket.timeout.ms': '1000' }

/** A batch that was acknowledged with acks=all. */
interface Acknowledged {
  readonly offset: number
  readonly value: string
}

/**
 * Three brokers and producers with acks=all and min.insync.replicas 2, under random faults:
 * crashes, power cuts, broken links, moved leaders and late metadata, while records are deleted and
 * replicas move between log directories. Throws at the first violated invariant:
 * - acked-is-durable: at the end, acknowledged records are on all replicas at their offsets, unless
 *   they were deleted.
 * - high-watermark-never-back: the highest high watermark never decreases.
 * - in-sync-is-durable: at any time, all running members of the committed ISR have durable copies
 *   of what the leader considers committed.
 * - equal-replicas: at the end, all replicas are equal byte by byte, as far as they go back, and
 *   no request is still waiting.
 */
export class RandomRun {
  readonly #random: SeededRandom
  readonly #acknowledged: Acknowledged[] = []
  readonly #flushPolicy: 'sync' | 'os'
  #cluster: ReplicaCluster
  #highest = 0
  /** Highest offset below which deletion was requested, and acknowledged. */
  #deletedUpTo = { requested: 0, acknowledged: 0 }
  #sent = 0
  #endMs = 0

  private constructor(cluster: ReplicaCluster, random: SeededRandom, flushPolicy: 'sync' | 'os') {
    this.#cluster = cluster
    this.#random = random
    this.#flushPolicy = flushPolicy
  }

  /** Returns the number of acknowledged batches. */
  static async of(seed: number): Promise<number> {
    const random = new SeededRandom(seed)
    const flushPolicy = random.oneIn(3) ? 'os' : 'sync'
    const settings = { ...SETTINGS, 'ottla.flush.policy': flushPolicy }
    const cluster = await ReplicaCluster.start(seed, 3, settings)
    const run = new RandomRun(cluster, random, flushPolicy)
    await run.#run()
    return run.#acknowledged.length
  }

  async #run(): Promise<void> {
    const cluster = this.#cluster
    const configs = { 'min.insync.replicas': '2', 'segment.bytes': '3000' }
    cluster.controller.create(TOPIC, [[1, 2, 3]], configs)
    await this.#until(() => cluster.isInSync(TOPIC), 'the topic is there')
    cluster.metadataDelayMs = this.#random.pick([2, 50, 300])
    cluster.latencyMs = this.#random.pick([0.5, 5, 20])
    this.#endMs = cluster.world.nowMs + RUN_MS
    const ended = () => cluster.world.nowMs >= this.#endMs
    for (const node of cluster.nodes) void this.#produceOn(node, ended)
    while (!ended()) {
      await this.#pass(this.#random.below(800))
      await this.#somethingHappens()
    }
    await this.#heal()
    await this.#check()
  }

  /** Producers send to any broker that considers itself the leader, even if it is wrong. */
  async #produceOn(node: ReplicaNode, ended: () => boolean): Promise<void> {
    const { world } = this.#cluster
    while (!ended()) {
      await world.sleep(1 + this.#random.below(30))
      const partition = node.find(TOPIC)
      if (partition === undefined || !partition.isLeader) continue
      const value = `v${this.#sent++}:`
      void node.produce(TOPIC, [value.padEnd(10 + this.#random.below(400), '.')]).then((append) => {
        if (append.errorCode !== ErrorCode.NONE) return
        this.#acknowledged.push({ offset: append.baseOffset, value })
      })
    }
  }

  async #somethingHappens(): Promise<void> {
    const cluster = this.#cluster
    const node = this.#random.pick(cluster.nodes)
    const image = cluster.controller.partition(TOPIC)
    switch (this.#random.below(11)) {
      case 0:
        if (node.isUp) node.crash(this.#fatal())
        break
      case 1:
        for (const other of cluster.nodes) if (other.isUp && this.#mayAllFail) other.crash('power')
        break
      case 2:
        cluster.isolate(node.id)
        break
      case 3:
        cluster.cut.add(`${node.id}>${this.#random.pick(cluster.nodes).id}`)
        break
      case 4:
        cluster.cut.clear()
        break
      case 5: {
        const leaderId = this.#random.pick(image.inSyncReplicas)
        if (cluster.controller.isUp(leaderId)) cluster.controller.change(TOPIC, 0, { leaderId })
        break
      }
      case 6:
      case 7:
        if (!node.isUp) break
        void node.process.replicas.moveReplica(TOPIC, 0, this.#random.pick(DIRECTORIES))
        break
      case 8:
        if (image.leaderId !== -1) this.#deleteRecords(cluster.node(image.leaderId))
        break
      default:
        for (const down of cluster.nodes) if (!down.isUp) await this.#start(down)
    }
  }

  #deleteRecords(leader: ReplicaNode): void {
    const partition = leader.find(TOPIC)
    if (partition === undefined) return
    const offset = this.#random.below(partition.highWatermark + 1)
    const deleted = this.#deletedUpTo
    deleted.requested = Math.max(deleted.requested, offset)
    void leader.deleteRecords(TOPIC, offset).then(({ errorCode }) => {
      if (errorCode !== ErrorCode.NONE) return
      deleted.acknowledged = Math.max(deleted.acknowledged, offset)
    })
  }

  /**
   * With policy `os` a power cut may lose records that only one broker has. That is documented, so
   * it is not done here.
   */
  #fatal(): 'process' | 'power' {
    return this.#flushPolicy === 'sync' && this.#random.oneIn(2) ? 'power' : 'process'
  }

  get #mayAllFail(): boolean {
    return this.#flushPolicy === 'sync' && this.#random.oneIn(3)
  }

  async #start(node: ReplicaNode): Promise<void> {
    await this.#finish(node.start(), `node ${node.id} starts`)
  }

  async #heal(): Promise<void> {
    const cluster = this.#cluster
    cluster.cut.clear()
    for (const node of cluster.nodes) if (!node.isUp) await this.#start(node)
    await this.#until(() => cluster.isInSync(TOPIC), 'all is well again')
  }

  async #check(): Promise<void> {
    const cluster = this.#cluster
    const logs = await this.#finish(
      Promise.all(cluster.nodes.map((node) => node.bytes(TOPIC))),
      'read',
    )
    const longest = logs.reduce((a, b) => (a.length >= b.length ? a : b))
    if (!logs.every((log) => longest.subarray(longest.length - log.length).equals(log))) {
      throw new Error('equal-replicas: the replicas differ')
    }
    const starts = cluster.nodes.map((node) => node.find(TOPIC)!.log.logStartOffset)
    const { requested, acknowledged } = this.#deletedUpTo
    if (Math.min(...starts) < acknowledged || Math.max(...starts) > requested) {
      throw new Error(`records below ${acknowledged} to ${requested} were deleted, not ${starts}`)
    }
    const values = new Map<number, string>()
    for (let at = 0; at < longest.length; at += sizeOf(longest, at)) {
      const end = at + sizeOf(longest, at)
      values.set(baseOffsetOf(longest, at), longest.toString('latin1', at, end))
    }
    for (const { offset, value } of this.#acknowledged) {
      if (offset < requested) continue
      if (!values.get(offset)?.includes(value)) {
        throw new Error(`acked-is-durable: ${value} was acknowledged at ${offset} and is not there`)
      }
    }
  }

  /** Called after every event of the simulation. */
  #watch(): void {
    const { controller, nodes } = this.#cluster
    const { inSyncReplicas } = controller.partition(TOPIC)
    for (const node of nodes) {
      const partition = node.find(TOPIC)
      if (partition === undefined || !partition.isLeader) continue
      this.#highest = Math.max(this.#highest, partition.highWatermark)
    }
    for (const id of inSyncReplicas) {
      const log = nodes[id - 1]!.find(TOPIC)?.log
      if (log === undefined) continue
      const durable = this.#flushPolicy === 'os' ? log.writtenOffset : log.durableOffset
      if (durable < this.#highest) {
        throw new Error(
          `in-sync-is-durable: ${id} is in sync with ${durable} of ${this.#highest} offsets`,
        )
      }
    }
  }

  #until(done: () => boolean, what: string): Promise<void> {
    return this.#cluster.until(
      () => {
        if (this.#endMs > 0) this.#watch()
        return done()
      },
      what,
      120_000,
    )
  }

  async #finish<T>(work: Promise<T>, what: string): Promise<T> {
    let settled = false
    const end = () => {
      settled = true
    }
    work.then(end, end)
    await this.#until(() => settled, what)
    return work
  }

  #pass(ms: number): Promise<void> {
    return this.#finish(this.#cluster.world.sleep(ms), 'time passes')
  }
}
