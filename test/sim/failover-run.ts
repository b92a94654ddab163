import { expect } from 'vitest'
import { ErrorCode } from '#protocol'
import { OFFSETS_TOPIC } from '../../src/config/internal-topics.ts'
import { buildBatch } from '../../src/records/build.ts'
import { partitionOfKey } from '../../src/records/key-partition.ts'
import type { Settings, SimBroker } from './broker.ts'
import { type Client, OUTSIDE, type Partition } from './client.ts'
import { SimClock } from './clock.ts'
import { SimCluster } from './cluster.ts'
import { SimInternet } from './network.ts'
import { TransactionClient } from './transaction-client.ts'
import { World } from './world.ts'

export const TOPIC = 'orders'
/** Each node leads one and follows the others. */
export const PARTITIONS = [0, 1, 2].map((index) => ({ topic: TOPIC, index }))
export const OF_COORDINATORS = [0, 1, 2].map((index) => ({ topic: OFFSETS_TOPIC, index }))
/** By their partition of the offsets. */
export const GROUPS = ['c', 'a', 'b']
export const SEEDS = [1, 2, 3]
export const LIMIT_MS = 3_000

/** Three nodes. The run fails if a replaced leader would still serve. */
export class Run {
  readonly world: World
  readonly cluster: SimCluster
  readonly nodes: SimBroker[]
  readonly internet: SimInternet
  /** Ids of the brokers that were fenced at any time after the start. */
  readonly fenced = new Set<number>()
  /** A node that is not watched, since its clock may stand still. */
  asleep: SimBroker | undefined
  readonly #acknowledged: { partition: Partition; value: string }[] = []
  #batches = 0

  constructor(seed: number, settingsOf: (id: number) => Settings = () => ({})) {
    this.world = new World(seed)
    this.internet = new SimInternet(this.world)
    this.cluster = new SimCluster(this.world, this.internet, (id) => ({
      'offsets.topic.num.partitions': '3',
      'log.retention.ms': '-1',
      ...settingsOf(id),
    }))
    this.nodes = [...this.cluster.brokers]
  }

  async start(): Promise<this> {
    for (const node of this.nodes) node.start()
    await this.whole()
    const client = this.clientOf(this.controller)
    await this.finish(client.createTopic(TOPIC, 3, [{ name: 'ottla.key.index', value: 'true' }]))
    await this.finish(client.findCoordinator('a'))
    await this.pass(1_000)
    await this.work()
    await this.pass(this.world.random.below(1_000))
    this.#watch()
    return this
  }

  /** A leader that is in service learns of a planned election a moment after the controller. */
  #watch(lateBefore = new Set<string>()): void {
    const late = new Set<string>()
    for (const [id, node] of this.nodes.entries()) {
      if (node === this.asleep) continue
      for (const { brokerId, fenced } of node.image?.brokers.values() ?? []) {
        if (fenced) this.fenced.add(brokerId)
      }
      for (const partition of [...PARTITIONS, ...OF_COORDINATORS]) {
        const serves = node.replicaOf(partition)?.refusal(-1) === ErrorCode.NONE
        if (!serves || this.cluster.leaderOf(partition) === node) continue
        const key = `${id} ${partition.topic} ${partition.index}`
        const isFenced = this.nodes.some(({ image }) => image?.brokers.get(id)?.fenced)
        if (isFenced || lateBefore.has(key)) {
          this.world.fail(`${node.name} serves after it was replaced`)
        }
        late.add(key)
      }
    }
    this.world.schedule(10, 'watch', () => this.#watch(late))
  }

  get controller(): SimBroker {
    return this.nodes.find(({ isController }) => isController)!
  }

  get broker(): SimBroker {
    return this.nodes.find(({ isController }) => !isController)!
  }

  ledBy(node: SimBroker, partitions = PARTITIONS): Partition {
    return partitions.find((partition) => this.cluster.leaderOf(partition) === node)!
  }

  clientOf(node: SimBroker): TransactionClient {
    return new TransactionClient({
      network: this.internet.networkOf('client'),
      clock: new SimClock(this.world, 'client'),
      addressOf: () => node.address,
      name: 'client',
      timeoutMs: 30_000,
      generation: 'new',
      isStale: false,
      seesUncommitted: false,
    })
  }

  /** Writes to all partitions with acks=all, and commits at all coordinators. Returns the time. */
  async work(): Promise<number> {
    const startMs = this.world.nowMs
    const retried = async (partition: Partition, send: (client: Client) => Promise<number>) => {
      for (;;) {
        const client = this.clientOf(this.cluster.leaderOf(partition) ?? this.broker)
        const answer = await Promise.race([send(client).catch(() => -1), this.world.sleep(150)])
        if (answer === ErrorCode.NONE) return
        await this.world.sleep(20)
      }
    }
    const writes = PARTITIONS.map((partition) =>
      retried(partition, async (client) => {
        const value = `<${this.#batches++}>`
        const { errorCode } = await client.produce(partition, -1, batch(partition, value))
        if (errorCode === ErrorCode.NONE) this.#acknowledged.push({ partition, value })
        return errorCode
      }),
    )
    const commits = GROUPS.map((group, index) =>
      retried(OF_COORDINATORS[index]!, (client) =>
        client.commit({ group, ...OUTSIDE }, PARTITIONS[0]!, 1),
      ),
    )
    await this.finish(Promise.all([...writes, ...commits]))
    return this.world.nowMs - startMs
  }

  finish<T>(work: Promise<T>): Promise<T> {
    return this.world.finish(work, 60_000, 'the work')
  }

  pass(ms: number): Promise<void> {
    return this.finish(this.world.sleep(ms))
  }

  /** Waits until all replicas are in sync. Each must then have all that was acknowledged. */
  async whole(): Promise<void> {
    await this.world.runUntil(() => this.cluster.isWhole, 60_000, 'all in sync')
    for (const { partition, value } of this.#acknowledged) {
      const found = this.cluster.logsOf(partition).filter((log) => log.includes(value))
      expect(found.length, `replicas with ${value}`).toBe(3)
    }
  }

  /** Changes the metadata through a node. */
  configure(node: SimBroker, change = 1): Promise<number> {
    return this.clientOf(node).configure('topic', TOPIC, { 'retention.ms': `${1e13 + change}` })
  }

  get epoch(): number {
    return this.controller.context!.quorum.describe().leaderEpoch
  }
}

export function keyIn({ index }: Partition): string {
  return [...'abcdefgh'].find((key) => partitionOfKey(Buffer.from(key), 0, 1, 3) === index)!
}

export function batch(partition: Partition, value = ''): Buffer {
  return buildBatch({
    records: [{ key: Buffer.from(keyIn(partition)), value: Buffer.from(value) }],
    timestampMs: 0,
  })
}
