import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { alterConfigs, ResourceType } from '../../../src/client/configs.ts'
import type { KafkaClient } from '../../../src/client/kafka-client.ts'
import { LeaseConsumer } from '../../../src/client/lease-consumer.ts'
import { Leases } from '../../../src/client/leases.ts'
import { Producer } from '../../../src/client/producer.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { clusterClient } from '../../cluster-client.ts'
import { ShareConsumer } from '../../share-consumer.ts'
import { numbers, take, valuesOf } from './with-client.ts'

let broker: Awaited<ReturnType<typeof startBroker>>
let client: KafkaClient
let count = 0

beforeAll(async () => {
  broker = await startBroker({ properties: { 'share.coordinator.state.topic.num.partitions': 1 } })
  client = await clusterClient(broker.bootstrapServers, { timeoutMs: 30_000 })
})

afterAll(async () => {
  client.close()
  await broker.close()
})

/** Creates a topic, which a group of the same name reads. */
async function queue(configs: Record<string, string> = {}) {
  const topic = `jobs-${count++}`
  await broker.createTopics([{ name: topic, partitions: 1, configs }])
  const producer = new Producer(client)
  return {
    topic,
    async send(...records) {
      const deliveries = []
      for (const each of records.flat()) {
        const {
          value,
          key = null,
          at,
          partition,
        } = typeof each === 'string' ? { value: each } : each
        const headers =
          at === undefined ? [] : [{ key: 'ottla-deliver-at', value: Buffer.from(`${at}`) }]
        const bytes = { key: key && Buffer.from(key), value: Buffer.from(value) }
        const record = { topic, partition, headers, timestampMs: broker.clock.now(), ...bytes }
        deliveries.push((await producer.send(record)).delivery)
      }
      await Promise.all(deliveries)
    },
    leaser(options = {}) {
      const all = { groupId: topic, topic, startAt: 'earliest' as const, ...options }
      const consumer = new LeaseConsumer(client, all)
      onTestFinished(() => consumer.close())
      return consumer
    },
    async member(configs: Record<string, string> = {}) {
      const changes = Object.entries({ 'share.auto.offset.reset': 'earliest', ...configs }).map(
        ([name, value]) => ({ name, value, operation: 'set' as const }),
      )
      await alterConfigs(client, { type: ResourceType.group, name: topic }, changes)
      const consumer = new ShareConsumer(client, { groupId: topic, topics: [topic], maxWaitMs: 10 })
      onTestFinished(() => consumer.close())
      return consumer
    },
  }
}

const ACCEPT = { type: 'accept' } as const
const HOUR_MS = 3_600_000

it('a group that starts at the end misses nothing after it is ready', async () => {
  const { send, leaser } = await queue()
  await send('old')
  const consumer = leaser({ startAt: 'latest' })
  await consumer.ready()
  await send('new')
  expect(valuesOf(await consumer.next(10))).toEqual(['new'])
})

it('waits for a topic, and reads it from its start', async () => {
  const errors = []
  const options = { groupId: 'early', topic: 'late', startAt: 'latest' as const }
  const consumer = new LeaseConsumer(client, { onError: (e) => errors.push(e.message), ...options })
  onTestFinished(() => consumer.close())
  await consumer.ready()
  expect(errors).toContain('there is no topic late')
  const { delivery } = await new Producer(client).send({
    topic: 'late',
    key: null,
    value: Buffer.from('a'),
  })
  await delivery
  expect(valuesOf(await consumer.next(10))).toEqual(['a'])
})

it('attempts are not limited, a returned record costs none, and a stale id does nothing', async () => {
  const { send, leaser } = await queue()
  await send('a')
  const consumer = leaser()
  let [record] = await consumer.next(1)
  for (let attempt = 1; attempt < 30; attempt++) {
    const stale = record!
    expect(await consumer.settle(stale, { type: 'release' })).toBe(true)
    ;[record] = await consumer.next(1)
    expect(await consumer.settle(stale, ACCEPT)).toBe(false)
  }
  await consumer.close()
  expect(await leaser().next(1)).toMatchObject([{ deliveryCount: 30 }])
})

it('the id of a returned lease does not settle the next one', async () => {
  const { send, leaser } = await queue()
  await send('a')
  const consumer = leaser()
  const [returned] = await consumer.next(1)
  await consumer.settle(returned!, { type: 'return' })
  const [record] = await consumer.next(1)
  expect(record).toMatchObject({ deliveryCount: 1 })
  expect(await consumer.settle(returned!, { type: 'return' })).toBe(false)
  expect(await consumer.settle(record!, ACCEPT)).toBe(true)
})

it('settlements share requests while their leader is slow', async () => {
  const { send, leaser } = await queue()
  await send(numbers(200))
  const consumer = leaser()
  const records = await consumer.next(200)
  const slow = broker.faults.add({ api: 'OttlaControl', action: { hang: true } })
  onTestFinished(() => broker.faults.clear())
  const timers = vi.spyOn(client.world.clock, 'after')
  onTestFinished(() => timers.mockRestore())
  const settled = []
  for (const record of records) {
    settled.push(consumer.settle(record, ACCEPT))
    await new Promise(setImmediate)
  }
  // Eight at a time, and one more after each pause of 20 ms.
  await expect.poll(() => slow.fired).toBeGreaterThan(8)
  const pauses = timers.mock.calls.filter(([delayMs]) => delayMs === 20).length
  expect(slow.fired).toBeLessThan(20 + pauses)
  broker.faults.clear()
  expect(await Promise.all(settled)).not.toContain(false)
})

it('a lease has its own deadline, and is settled through another connection', async () => {
  const { topic, send, leaser } = await queue()
  await send('short', 'long')
  const first = leaser()
  const [short, long] = await first.next(2)
  first.handOver(short!, 1)
  first.handOver(long!, HOUR_MS)
  await first.close()
  expect(await leaser().next(2)).toMatchObject([{ offset: 0, deliveryCount: 2 }])
  const leases = new Leases(client)
  expect(await leases.settle(topic, topic, long!.leaseId, { type: 'check' })).toBe(true)
  const ids = [short!.leaseId, 'nonsense', '7-1-1-1', '0-1-1-1', long!.leaseId]
  const outcomes = await Promise.all(ids.map((id) => leases.settle(topic, topic, id, ACCEPT)))
  expect(outcomes).toEqual([false, false, false, false, true])
  expect(await leases.settle(topic, 'no-such-topic', long!.leaseId, ACCEPT)).toBe(false)
})

it('moving the clock ends no lease', async () => {
  const { send, leaser } = await queue()
  await send('a')
  const consumer = leaser()
  const [record] = await consumer.next(1)
  await broker.clock.advance(HOUR_MS)
  expect(await consumer.settle(record!, ACCEPT)).toBe(true)
})

it('a key that waits holds back its own records only, however many', async () => {
  const { send, leaser } = await queue()
  await send(numbers(6_000).map((value, at) => ({ value, key: at % 2 === 0 ? 'stuck' : value })))
  const consumer = leaser({ isOrderedByKey: true })
  const [stuck] = await consumer.next(1)
  await consumer.settle(stuck!, { type: 'release', notBeforeMs: broker.clock.now() + HOUR_MS })
  const others = []
  while (others.length < 3_000) {
    const records = await consumer.next(1_000)
    expect(records).not.toEqual([])
    others.push(...valuesOf(records))
    await Promise.all(records.map((record) => consumer.settle(record, ACCEPT)))
  }
  expect(others).toEqual(numbers(6_000).filter((_, at) => at % 2 === 1))
  await broker.clock.advance(HOUR_MS)
  for (const expected of ['0:2', '2:1', '4:1']) {
    const records = await consumer.next(10)
    expect(records.map((each) => `${each.value}:${each.deliveryCount}`)).toEqual([expected])
    await consumer.settle(records[0]!, ACCEPT)
  }
})

it('a share consumer gets a record at the time in its header, and others before', async () => {
  const { send, member } = await queue({ 'ottla.delivery.max.delay.ms': `${2 * HOUR_MS}` })
  const at = broker.clock.now() + HOUR_MS
  const later = numbers(3_000).map((value) => ({ value, at }))
  await send(
    { value: 'too far', at: at + 99 * HOUR_MS },
    later,
    { value: 'odd', at: 'soon' },
    'now',
  )
  const consumer = await member()
  const next = async (count: number) => {
    const records = await take(consumer, count)
    await Promise.all(records.map((record) => consumer.acknowledge(record)))
    expect(records.filter(({ deliveryCount }) => deliveryCount !== 1)).toEqual([])
    return valuesOf(records)
  }
  expect(await next(2)).toEqual(['odd', 'now'])
  await broker.clock.advance(HOUR_MS)
  expect(await next(3_000)).toEqual(numbers(3_000))
  await broker.clock.advance(HOUR_MS)
  expect(await next(1)).toEqual(['too far'])
})

it('the header delays nothing in a topic that does not allow it', async () => {
  const { send, leaser } = await queue()
  await send({ value: 'a', at: broker.clock.now() + HOUR_MS })
  expect(valuesOf(await leaser().next(1))).toEqual(['a'])
})

it('a delay ends before retention would delete the record', async () => {
  const configs = { 'ottla.delivery.max.delay.ms': '99999999', 'retention.ms': `${HOUR_MS}` }
  const { send, leaser } = await queue(configs)
  await send({ value: 'a', at: broker.clock.now() + 2 * HOUR_MS }, 'b')
  const consumer = leaser()
  expect(valuesOf(await consumer.next(2))).toEqual(['b'])
  await broker.clock.advance('55m')
  expect(valuesOf(await consumer.next(2))).toEqual(['a'])
})

it('the pause before a redelivery doubles up to its limit, and outlasts the member', async () => {
  const { send, member } = await queue()
  const backoff = {
    'ottla.share.retry.backoff.ms': `${HOUR_MS}`,
    'ottla.share.retry.backoff.max.ms': `${3 * HOUR_MS}`,
  }
  await send('a')
  let consumer = await member(backoff)
  for (const [attempt, hours] of [1, 2, 3].entries()) {
    const [record] = await take(consumer, 1)
    expect([String(record!.value), record!.deliveryCount]).toEqual(['a', attempt + 1])
    await consumer.acknowledge(record!, 'release')
    // Without a session, the state is read from its topic again.
    await consumer.close()
    await broker.clock.advance(hours * HOUR_MS - 600_000)
    consumer = await member(backoff)
    await send('other')
    const others = await take(consumer, 1)
    expect(valuesOf(others)).toEqual(['other'])
    await consumer.acknowledge(others[0]!)
    await broker.clock.advance(600_000)
  }
  expect(await take(consumer, 1)).toMatchObject([{ deliveryCount: 4 }])
})
