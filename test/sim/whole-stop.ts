import { ErrorCode } from '#protocol'
import { keyedRecords } from '../../src/broker/backup/batches.ts'
import { decodeContent } from '../../src/broker/backup/format.ts'
import { groupRecordCodec } from '../../src/broker/group/group-records.ts'
import { TimeBudget } from '../../src/env/time-budget.ts'
import { buildBatch } from '../../src/records/build.ts'
import { contentsOf } from './bucket-contents.ts'
import { Client, OUTSIDE, type Partition } from './client.ts'
import { SimClock } from './clock.ts'
import { SimCluster } from './cluster.ts'
import { SimInternet } from './network.ts'
import { SimulatedBucket } from './object-store.ts'
import { NORMAL_PACE } from './paced-disk.ts'
import { TIERED_SETTINGS } from './tiering.ts'
import { World } from './world.ts'

const TOPIC = 'orders'
const PARTITIONS = [0, 1, 2].map((index) => ({ topic: TOPIC, index }))
const GROUP = 'billing'
const LIMIT_MS = 60_000

/** Three nodes with a bucket, which all stop cleanly while clients write. */
export class WholeStop {
  readonly world: World
  readonly internet: SimInternet
  readonly bucket: SimulatedBucket
  readonly cluster: SimCluster
  /** The offset after the last acknowledged record of each partition. */
  readonly acknowledged = PARTITIONS.map(() => 0)
  /** The last offset that the group has committed. */
  committed = 0
  readonly #acks: number
  #isWriting = true
  #place = { clusterId: '', topicId: '' }

  constructor(seed: number, acks = -1) {
    this.#acks = acks
    const world = new World(seed)
    this.world = world
    this.internet = new SimInternet(world)
    this.bucket = new SimulatedBucket(new SimClock(world, 'bucket'), world.random.fork())
    const settings = {
      ...TIERED_SETTINGS,
      'log.retention.ms': '-1',
      'min.insync.replicas': world.random.pick(['1', '2', '2']),
    }
    this.cluster = new SimCluster(world, this.internet, settings, (clock) =>
      this.bucket.connect(clock),
    )
  }

  async start(): Promise<this> {
    const { world, cluster } = this
    for (const node of cluster.brokers) node.start()
    await world.runUntil(() => cluster.isWhole, LIMIT_MS, 'the start')
    const configs = [{ name: 'remote.storage.enable', value: 'true' }]
    const creation = this.#client('admin').createTopic(TOPIC, PARTITIONS.length, configs)
    const { topicId } = await world.finish(creation, LIMIT_MS, 'the topic')
    this.#place = { clusterId: cluster.brokers[0]!.image!.clusterId, topicId }
    await world.finish(world.sleep(1_000), LIMIT_MS, 'the manifests')
    for (const partition of PARTITIONS) void this.#write(partition)
    void this.#commit()
    await world.runUntil(
      () => Math.min(this.committed, ...this.acknowledged) > 3,
      LIMIT_MS,
      'the first records',
    )
    return this
  }

  /** Stops the nodes at about the same time, on machines that may be slow and stall. */
  async stop(): Promise<void> {
    const { world, cluster, internet, bucket } = this
    const { random } = world
    internet.traits = { maxDelayMs: random.pick([1, 2, 20]), resetOneIn: 0 }
    bucket.maxDelayMs = random.pick([0, 10, 100])
    const spreadMs = random.pick([1, 10, 50, 300, 2_000])
    const stall = async () => {
      await world.sleep(random.below(spreadMs + 50))
      await cluster.suspend(
        [random.pick(cluster.brokers)],
        random.pick([20, 200, 1_500, 6_000]),
        random.oneIn(2),
      )
    }
    if (random.oneIn(2)) void stall()
    const stops = cluster.brokers.map(async (node) => {
      node.pace = { syncMaxMs: random.pick([3, 30, 300]), otherMaxMs: random.pick([0.3, 5]) }
      await new Promise<void>((resolve) =>
        new SimClock(world, node.name).after(random.below(spreadMs), resolve),
      )
      await node.stop()
    })
    await world.finish(Promise.all(stops), LIMIT_MS, 'the stop')
    await world.finish(world.sleep(100), LIMIT_MS, 'the last responses')
  }

  /** Starts the nodes from their disks, and lets the new leaders take over the manifests. */
  async startAgain(): Promise<void> {
    const { world, cluster } = this
    this.#isWriting = false
    for (const node of cluster.brokers) {
      node.pace = NORMAL_PACE
      node.start()
    }
    await world.runUntil(() => cluster.isWhole, LIMIT_MS, 'the second start')
    await world.finish(world.sleep(3_000), LIMIT_MS, 'the takeover')
  }

  /** The partitions of which the bucket lacks acknowledged records. */
  get incomplete(): string[] {
    return PARTITIONS.flatMap(({ index }) => {
      const [first] = contentsOf(this.bucket, { ...this.#place, partition: index }).stored
      const isWhole = first?.baseOffset === 0 && first.endOffset >= this.acknowledged[index]!
      return isWhole ? [] : `${TOPIC}-${index}`
    })
  }

  /** Resolves to the offset of the group in the backup. */
  async backedUp(): Promise<number> {
    const key = this.bucket.keys().find((each) => each.includes('/logs/'))
    if (key === undefined) return 0
    const budget = new TimeBudget(new SimClock(this.world, 'client'))
    const { batches } = await decodeContent(key, this.bucket.get(key)!.body, budget)
    const records = batches.flatMap((batch) => [...keyedRecords(batch)])
    const found = records
      .map((it) => groupRecordCodec.decode(it))
      .find((it) => it?.type === 'offset')
    return found?.committed?.offset ?? 0
  }

  linesWith(text: string): string[] {
    const lines = this.cluster.brokers.flatMap(({ logger }) => logger.lines)
    return lines.filter((line) => line.includes(text))
  }

  async #write(partition: Partition): Promise<void> {
    const client = this.#client(`producer ${partition.index}`)
    while (this.#isWriting) {
      const batch = buildBatch({
        records: [{ key: null, value: Buffer.from('x') }],
        timestampMs: 0,
      })
      const response = await client.produce(partition, this.#acks, batch).catch(() => undefined)
      if (response?.errorCode === ErrorCode.NONE)
        this.acknowledged[partition.index] = response.baseOffset + 1
      await this.world.sleep(this.world.random.below(20))
    }
  }

  async #commit(): Promise<void> {
    const client = this.#client('consumer')
    await client.findCoordinator(GROUP)
    for (let offset = 1; this.#isWriting; offset++) {
      const errorCode = await client
        .commit({ group: GROUP, ...OUTSIDE }, PARTITIONS[0]!, offset)
        .catch(() => undefined)
      if (errorCode === ErrorCode.NONE) this.committed = offset
      await this.world.sleep(this.world.random.below(20))
    }
  }

  #client(name: string): Client {
    return new Client({
      network: this.internet.networkOf('client'),
      clock: new SimClock(this.world, 'client'),
      addressOf: (wanted) => this.cluster.addressOf(wanted),
      name,
      timeoutMs: 30_000,
      generation: 'new',
      isStale: false,
      seesUncommitted: false,
    })
  }
}
