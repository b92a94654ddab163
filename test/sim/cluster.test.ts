import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { buildBatch } from '../../src/records/build.ts'
import { Client } from './client.ts'
import { SimClock } from './clock.ts'
import { SimCluster } from './cluster.ts'
import { SimInternet } from './network.ts'
import { readBatches } from './workload/read-batches.ts'
import { World } from './world.ts'

const TOPIC = 'orders'
const PARTITIONS = [0, 1, 2]
const SEEDS = [1, 2]
const ROUNDS = 8

/** Three brokers, a client, and the records that were acknowledged. */
class Run {
  readonly world: World
  readonly cluster: SimCluster
  readonly client: Client
  readonly #clock: SimClock
  isEnding = false

  constructor(seed: number) {
    const world = new World(seed)
    const internet = new SimInternet(world)
    const cluster = new SimCluster(world, internet, { 'offsets.topic.num.partitions': '1' })
    this.world = world
    this.cluster = cluster
    this.#clock = new SimClock(world, 'client')
    this.client = new Client({
      network: internet.networkOf('client'),
      clock: this.#clock,
      addressOf: (wanted) => cluster.addressOf(wanted),
      name: 'client',
      timeoutMs: 5_000,
      generation: 'new',
      isStale: false,
      seesUncommitted: false,
    })
  }

  becomesWhole(why: string): Promise<void> {
    return this.world.runUntil(() => this.cluster.isWhole, 60_000, why)
  }

  /** Writes until `isEnding`, and returns the acknowledged values by offset. */
  async produce(index: number): Promise<Map<number, string>> {
    const acked = new Map<number, string>()
    for (let number = 0; !this.isEnding; number++) {
      const value = `${index}.${number}`
      const records = [{ key: null, value: Buffer.from(value) }]
      const batch = buildBatch({ records, timestampMs: this.#clock.now() })
      const response = await this.client
        .produce({ topic: TOPIC, index }, -1, batch)
        .catch(() => undefined)
      if (response?.errorCode === ErrorCode.NONE) acked.set(response.baseOffset, value)
      await this.world.sleep(20)
    }
    return acked
  }

  /** Reads all values of a partition, by offset. */
  async read(index: number): Promise<Map<number, string>> {
    const values = new Map<number, string>()
    for (let offset = 0; ;) {
      const response = await this.client.fetch({ topic: TOPIC, index, offset }, 100)
      expect(response.errorCode).toBe(ErrorCode.NONE)
      const { records, nextPosition } = readBatches(response.records, offset)
      if (nextPosition === offset) return values
      for (const record of records) values.set(record.offset, record.value)
      offset = nextPosition
    }
  }
}

it.each(SEEDS)(
  'a cluster whose machines lose power loses no acknowledged records, SEED=%i',
  async (seed) => {
    const run = new Run(seed)
    const { world, cluster, client } = run
    const { brokers } = cluster
    for (const broker of brokers) broker.start()
    await run.becomesWhole('the start')
    await world.finish(client.createTopic(TOPIC, PARTITIONS.length), 10_000, 'the topic')
    const producers = Promise.all(PARTITIONS.map((index) => run.produce(index)))
    for (let round = 0; round < ROUNDS; round++) {
      await world.finish(world.sleep(300 + world.random.below(3_000)), 5_000, 'a while')
      // One, two or all three at once.
      const victims = brokers.filter(() => world.random.oneIn(2))
      for (const broker of victims) broker.crash('power')
      await world.finish(world.sleep(world.random.below(6_000)), 10_000, 'the dark')
      for (const broker of victims) broker.start()
      if (world.random.oneIn(2)) await run.becomesWhole('after the dark')
    }
    await run.becomesWhole('at the end')
    run.isEnding = true
    for (const [index, acked] of (
      await world.finish(producers, 30_000, 'the producers')
    ).entries()) {
      const values = await world.finish(run.read(index), 30_000, 'reading')
      expect(acked.size).toBeGreaterThan(50)
      expect([...acked].filter(([offset, value]) => values.get(offset) !== value)).toEqual([])
    }
    expect(brokers.map(({ exits }) => exits)).toEqual([0, 0, 0])
  },
  120_000,
)
