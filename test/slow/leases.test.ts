import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import type { KafkaClient } from '../../src/client/kafka-client.ts'
import { LeaseConsumer, type LeasedRecord } from '../../src/client/lease-consumer.ts'
import { type EmbeddedCluster, startCluster } from '../../src/embed/index.ts'
import { clusterClient } from '../cluster-client.ts'
import { connected } from '../connected.ts'
import { HOST } from '../host.ts'
import { clientOf, numbers, valuesOf } from '../unit/client/with-client.ts'

const HOUR_MS = 3_600_000
/** The locks of a group, and the records that may wait besides. */
const WINDOW = 12_000

const properties = {
  'share.coordinator.state.topic.num.partitions': 1,
  'auto.leader.rebalance.enable': false,
  'offsets.topic.num.partitions': 1,
  'group.share.min.heartbeat.interval.ms': 200,
  'group.share.heartbeat.interval.ms': 200,
}

let cluster: EmbeddedCluster
let client: KafkaClient

beforeAll(async () => {
  cluster = await startCluster({ host: HOST, properties })
  client = await clusterClient(cluster.bootstrapServers, { timeoutMs: 30_000 })
})

afterAll(async () => {
  client.close()
  await cluster.close()
})

function leaser(topic: string, options = {}): LeaseConsumer {
  const all = { groupId: topic, topic, startAt: 'earliest' as const, ...options }
  const consumer = new LeaseConsumer(client, all)
  onTestFinished(() => consumer.close())
  return consumer
}

/** Settles records until `count` settlements are stored, and returns those records. */
async function settle(consumer: LeaseConsumer, count: number, how = (_) => ({ type: 'accept' })) {
  const settled: LeasedRecord[] = []
  while (settled.length < count) {
    const records = await consumer.next(Math.min(2_000, count - settled.length))
    // The consumer is closed after a timeout, and this loop would then block the event loop.
    expect(records.length, `records after the first ${settled.length}`).toBeGreaterThan(0)
    const outcomes = await Promise.all(records.map((each) => consumer.settle(each, how(each))))
    settled.push(...records.filter((_, at) => outcomes[at]))
  }
  return settled
}

it('more scattered pauses than the limit outlast a crash and a move of the leader', async () => {
  await cluster.createTopics([{ name: 'pauses', partitions: 1 }])
  const count = 2 * WINDOW + 1_000
  await cluster.produce('pauses', numbers(count))
  const dueMs = cluster.clock.now() + HOUR_MS
  const consumer = leaser('pauses', { isOrderedByKey: true, leaseMs: 60_000 })
  await settle(consumer, 2 * WINDOW - 1, ({ offset }) =>
    offset % 2 === 0 ? { type: 'release', notBeforeMs: dueMs + offset } : { type: 'accept' },
  )

  const leader = await cluster.leaderOf('pauses')
  await leader.kill()
  await leader.start()
  await cluster.moveLeader('pauses', 0, leader)
  const first = consumer.next(1).then((records) => ({ records, atMs: cluster.clock.now() }))
  const newcomer = leaser('pauses')
  await newcomer.ready()
  await cluster.clock.advance(2 * HOUR_MS)
  const { records, atMs } = await first
  expect(atMs).toBeGreaterThanOrEqual(dueMs)
  await consumer.settle(records[0]!, { type: 'return' })

  const rest = await settle(consumer, WINDOW + 1_001)
  const expected = numbers(count).flatMap((value, offset) => {
    if (offset >= 2 * WINDOW - 1) return [`${value}:1`]
    return offset % 2 === 0 ? [`${value}:2`] : []
  })
  expect(rest.map((each) => `${each.value}:${each.deliveryCount}`)).toEqual(expected)
})

it('more delayed records than the limit all arrive, none early, from another leader', async () => {
  const configs = { 'ottla.delivery.max.delay.ms': 2 * HOUR_MS }
  await cluster.createTopics([{ name: 'delays', partitions: 1, configs }])
  const timestamp = cluster.clock.now()
  const headers = { 'ottla-deliver-at': `${timestamp + HOUR_MS}` }
  const delayed = numbers(WINDOW + 1_000).map((value) => ({ value, timestamp, headers }))
  const isLast = (at: number) => at === WINDOW - 1
  const records = delayed.map((each, at) => (isLast(at) ? { value: 'now', timestamp } : each))
  await cluster.produce('delays', records)
  const consumer = leaser('delays', { leaseMs: 60_000 })
  expect(valuesOf(await consumer.next(100))).toEqual(['now'])
  await cluster.moveLeader('delays')
  expect(valuesOf(await settle(consumer, 1))).toEqual(['now'])
  await cluster.clock.advance(HOUR_MS)
  const values = valuesOf(await settle(consumer, delayed.length - 1))
  expect(values).toEqual(numbers(delayed.length).filter((_, at) => !isLast(at)))
})

it('added partitions, and a topic that is created again, are read from their start', async () => {
  const kafka = new Kafka({ brokers: cluster.brokers, logLevel: logLevel.NOTHING })
  const admin = await connected(kafka.admin())
  await cluster.createTopics([{ name: 'changing', partitions: 2 }])
  const consumer = leaser('changing', { startAt: 'latest' })
  await consumer.ready()

  await admin.createPartitions({ topicPartitions: [{ topic: 'changing', count: 4 }] })
  await cluster.leaderOf('changing', 3)
  await cluster.produce('changing', [{ value: 'added', partition: 3 }])
  const [added] = await consumer.next(10)
  expect(added).toMatchObject({ partition: 3, offset: 0 })

  await admin.deleteTopics({ topics: ['changing'] })
  await cluster.createTopics([{ name: 'changing', partitions: 1 }])
  await cluster.produce('changing', ['again'])
  expect(valuesOf(await settle(consumer, 1))).toEqual(['again'])
  expect(await consumer.settle(added!, { type: 'accept' })).toBe(false)
})

it('a settlement is stored when the coordinator has died while the clock stands still', async () => {
  // A cluster of its own, whose clock and nodes it need not restore.
  const own = await startCluster({ host: HOST, properties, topics: ['frozen'] })
  const ownClient = await clientOf(own)
  const options = { groupId: 'frozen', topic: 'frozen', startAt: 'earliest' as const }
  const first = new LeaseConsumer(ownClient, options)
  await own.produce('frozen', ['a'])
  await first.ready()
  await first.close()
  const coordinator = await own.leaderOf('__share_group_state')
  await own.moveLeader('frozen', 0, own.nodes.find(({ id }) => id !== coordinator.id)!)
  const consumer = new LeaseConsumer(ownClient, { leaseMs: 60_000, ...options })
  onTestFinished(() => consumer.close())
  const [record] = await consumer.next(1)
  own.clock.freeze()
  await coordinator.kill()
  expect(await consumer.settle(record!, { type: 'accept' })).toBe(true)
})
