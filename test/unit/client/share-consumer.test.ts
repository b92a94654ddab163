import { expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import {
  Acknowledge,
  type AcquiredRecord,
  acquiredRecordsFrom,
} from '../../../src/client/acquired-records.ts'
import { alterConfigs, ResourceType } from '../../../src/client/configs.ts'
import { electLeaders } from '../../../src/client/elections.ts'
import { describeShareGroups } from '../../../src/client/group-descriptions.ts'
import { GroupMember } from '../../../src/client/group-member.ts'
import type { KafkaClient } from '../../../src/client/kafka-client.ts'
import { Leaders } from '../../../src/client/leaders.ts'
import { reassignPartitions } from '../../../src/client/reassignments.ts'
import { createTopic, deleteTopics } from '../../../src/client/topics.ts'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { ControllableClock } from '../../../src/env/controllable/clock.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { buildBatch } from '../../../src/records/build.ts'
import { HOST } from '../../host.ts'
import { ShareConsumer, type ShareConsumerOptions } from '../../share-consumer.ts'
import { clientOf, numbers, produce, take, valuesOf } from './with-client.ts'

const properties = {
  'group.share.record.lock.duration.ms': 15_000,
  'group.share.min.heartbeat.interval.ms': 50,
  'group.share.heartbeat.interval.ms': 50,
  'share.coordinator.state.topic.num.partitions': 1,
}

function startAtEarliest(client: KafkaClient): Promise<void> {
  return alterConfigs(client, { type: ResourceType.group, name: 'workers' }, [
    { name: 'share.auto.offset.reset', operation: 'set', value: 'earliest' },
  ])
}

async function setUp(values: readonly string[], partitions = 1) {
  const broker = await startBroker({ topics: [{ name: 'jobs', partitions }], properties })
  const client = await clientOf(broker)
  await startAtEarliest(client)
  await produce(client, 'jobs', values, partitions)
  return { broker, client }
}

function consumerOf(client: KafkaClient, options: Partial<ShareConsumerOptions> = {}) {
  const defaults = { groupId: 'workers', topics: ['jobs'], maxWaitMs: 50 }
  const consumer = new ShareConsumer(client, { ...defaults, ...options })
  onTestFinished(() => consumer.close())
  return consumer
}

function deliveries(records: readonly AcquiredRecord[]): string[] {
  return records.map(({ value, deliveryCount }) => `${value}:${deliveryCount}`)
}

function acceptAll(consumer: ShareConsumer, records: readonly AcquiredRecord[]) {
  return Promise.all(records.map((record) => consumer.acknowledge(record)))
}

async function membersOf(client: KafkaClient) {
  const [group] = await describeShareGroups(client, ['workers'])
  if (group === undefined || !('members' in group)) throw new Error('there is no such group')
  return group.members
}

it('delivers a released record again, but no accepted or rejected one', async () => {
  const { broker, client } = await setUp(['a', 'b', 'c'])
  const consumer = consumerOf(client)
  const [a, b, c] = await take(consumer, 3)
  expect(b).toMatchObject({ topic: 'jobs', partition: 0, offset: 1, deliveryCount: 1 })
  await Promise.all([
    consumer.acknowledge(c!, 'reject'),
    consumer.acknowledge(a!, 'accept'),
    consumer.acknowledge(b!, 'release'),
  ])
  const sent = broker.recorder.requests.filter(({ api }) => api === 'ShareAcknowledge')
  expect(sent).toMatchObject([
    {
      request: {
        topics: [
          {
            partitions: [
              { acknowledgementBatches: [1, 2, 3].map((type) => ({ acknowledgeTypes: [type] })) },
            ],
          },
        ],
      },
    },
  ])
  await expect(consumer.acknowledge(a!)).rejects.toThrow('acknowledged already')
  await produce(client, 'jobs', ['d'])
  expect(deliveries(await take(consumer, 2))).toEqual(['b:2', 'd:1'])
})

it.for([1, 2])(
  'two consumers share the records of %i partitions',
  async (partitions, { signal }) => {
    const { client } = await setUp([], partitions)
    const consumers = [0, 1].map(() => consumerOf(client, { maxRecords: 10 }))
    for (const consumer of consumers) await consumer.next(0)
    await expect.poll(() => membersOf(client)).toHaveLength(2)
    await produce(client, 'jobs', numbers(100), partitions)
    const seen: AcquiredRecord[][] = [[], []]
    while (seen.flat().length < 100) {
      signal.throwIfAborted()
      for (const [index, consumer] of consumers.entries()) {
        const records = await consumer.next(20)
        expect(records.length).toBeLessThanOrEqual(10)
        await acceptAll(consumer, records)
        seen[index]?.push(...records)
      }
    }
    expect(deliveries(seen.flat()).sort()).toEqual(
      numbers(100)
        .map((each) => `${each}:1`)
        .sort(),
    )
    expect(seen.map(({ length }) => length)).not.toContain(0)
  },
)

it('a record whose lock has expired goes to another consumer, and fails alone', async () => {
  const { broker, client } = await setUp(['old'])
  const slow = consumerOf(client)
  const [old] = await take(slow, 1)
  await broker.clock.advance('10s')
  await produce(client, 'jobs', ['new'])
  const [fresh] = await take(slow, 1)
  await broker.clock.advance('6s')
  expect(deliveries(await take(consumerOf(client), 1))).toEqual(['old:2'])
  expect(
    await Promise.allSettled([slow.acknowledge(old!), slow.acknowledge(fresh!)]),
  ).toMatchObject([{ reason: { code: ErrorCode.INVALID_RECORD_STATE } }, { status: 'fulfilled' }])
})

it('does not return records whose lock has expired while nobody asked for them', async () => {
  const { broker } = await setUp(['a', 'b'], 2)
  const clock = new ControllableClock(new NodeClock())
  const consumer = consumerOf(await clientOf(broker, { clock }))
  // One response contains both partitions; this is the first.
  await acceptAll(consumer, await take(consumer, 1))
  await broker.clock.advance('16s')
  await clock.advance(16_000)
  expect(await take(consumer, 1)).toMatchObject([{ deliveryCount: 2 }])
})

it('close sends the last acknowledgements, releases the rest, and leaves the group', async () => {
  const { client } = await setUp(['a', 'b'])
  const consumer = consumerOf(client)
  const [a, b] = await take(consumer, 2)
  const acknowledged = consumer.acknowledge(a!)
  await consumer.close()
  await acknowledged
  await expect(consumer.acknowledge(b!)).rejects.toThrow('the consumer is closed')
  expect(await membersOf(client)).toEqual([])
  expect(deliveries(await take(consumerOf(client), 1))).toEqual(['b:2'])
})

it('opens a new session after its connection was lost', async () => {
  const { broker, client } = await setUp(['a'])
  const consumer = consumerOf(client)
  const records = await take(consumer, 1)
  broker.faults.add({ api: 'ShareAcknowledge', times: 1, action: { drop: 'before' } })
  await expect(acceptAll(consumer, records)).rejects.toThrow('may be delivered again')
  const fault = broker.faults.add({ api: 'ShareFetch', times: 1, action: { drop: 'before' } })
  const again = await take(consumer, 1)
  expect([deliveries(again), fault.fired]).toEqual([['a:2'], 1])
  await acceptAll(consumer, again)
})

it('opens a new session after the broker has forgotten it', async () => {
  const { client } = await setUp(['a'])
  const consumer = consumerOf(client)
  const records = await take(consumer, 1)
  const [member] = await membersOf(client)
  const session = { groupId: 'workers', memberId: member!.memberId, shareSessionEpoch: -1 }
  await client.send('ShareAcknowledge', { ...session, topics: [] })
  expect(deliveries(await take(consumer, 1))).toEqual(['a:2'])
  await expect(acceptAll(consumer, records)).rejects.toMatchObject({
    code: ErrorCode.SHARE_SESSION_NOT_FOUND,
  })
})

it('joins again after the coordinator has removed it', async () => {
  const { broker, client } = await setUp(['a'])
  await take(consumerOf(client), 1)
  const fault = broker.faults.add({ api: 'ShareGroupHeartbeat', action: { drop: 'before' } })
  await expect.poll(() => fault.fired).toBeGreaterThan(0)
  await broker.clock.advance('50s')
  expect(await membersOf(client)).toEqual([])
  fault.remove()
  await expect.poll(() => membersOf(client)).toHaveLength(1)
})

it('follows topics that are created and deleted', async () => {
  const { client } = await setUp(['a'])
  const consumer = consumerOf(client, { topics: ['jobs', 'later'] })
  await acceptAll(consumer, await take(consumer, 1))
  const next = take(consumer, 1)
  await deleteTopics(client, ['jobs'])
  await createTopic(client, { name: 'later' })
  await produce(client, 'later', ['b'])
  expect(await next).toMatchObject([{ topic: 'later', value: Buffer.from('b') }])
})

it('fails if the group is of another type', async () => {
  const { client } = await setUp(['a'])
  const member = new GroupMember(client, 'workers')
  onTestFinished(() => member.close())
  await member.join(['jobs'])
  await expect(consumerOf(client).next(30_000)).rejects.toMatchObject({
    code: ErrorCode.GROUP_ID_NOT_FOUND,
  })
})

it('acknowledges offsets without a record as gaps, and rejects unreadable records', () => {
  const batchAt = (offset: number, values: readonly string[]) => {
    const records = values.map((value) => ({ key: null, value: Buffer.from(value) }))
    const batch = buildBatch({ records, timestampMs: 0 })
    batch.writeBigInt64BE(BigInt(offset))
    return batch
  }
  const unreadable = batchAt(6, ['x', 'y'])
  // The attributes now say gzip.
  unreadable.writeInt16BE(1, 21)
  const reported: number[] = []
  const { records, missing } = acquiredRecordsFrom(
    'jobs',
    {
      partitionIndex: 0,
      records: [batchAt(0, ['a', 'b', 'c', 'd']), batchAt(5, ['f']), unreadable],
      acquiredRecords: [
        { firstOffset: 1, lastOffset: 1, deliveryCount: 2 },
        { firstOffset: 3, lastOffset: 7, deliveryCount: 1 },
      ],
    },
    ({ offset }) => reported.push(offset),
  )
  expect(deliveries(records)).toEqual(['b:2', 'd:1', 'f:1'])
  expect(missing).toEqual([
    { firstOffset: 4, lastOffset: 4, type: Acknowledge.gap, deliveryCount: 1 },
    { firstOffset: 6, lastOffset: 7, type: Acknowledge.reject, deliveryCount: 1 },
  ])
  expect(reported).toEqual([6])
})

it('repeats only unacknowledged records after a leader has moved and was killed', async () => {
  const cluster = await startCluster({
    host: HOST,
    topics: [{ name: 'jobs', partitions: 3 }],
    properties,
  })
  const client = await clientOf(cluster)
  await startAtEarliest(client)
  const consumer = consumerOf(client)
  const round = async (name: string) => {
    const values = numbers(30).map((each) => `${name}${each}`)
    await produce(client, 'jobs', values, 3)
    const records = await take(consumer, values.length)
    expect(valuesOf(records).sort()).toEqual(values.sort())
    return records
  }
  await acceptAll(consumer, await round('a'))

  const { id } = await client.nodeAt((await client.coordinator('workers')).endpoint)
  const leaders = await Leaders.of(client, ['jobs'])
  const moved = leaders.partitions.find((each) => leaders.of(each) !== id)!
  const others = cluster.nodes.map((node) => node.id).filter((each) => each !== id)
  await reassignPartitions(client, [{ ...moved, replicas: [id, ...others] }])
  await electLeaders(client, 'preferred', [moved])
  await expect.poll(async () => (await Leaders.of(client, ['jobs'])).of(moved)).toBe(id)
  const held = await round('b')
  const lost = held.filter(({ partition }) => partition === moved.partition)
  await acceptAll(
    consumer,
    held.filter((record) => !lost.includes(record)),
  )

  await cluster.nodes.find((node) => node.id === id)!.kill()
  await expect(acceptAll(consumer, lost)).rejects.toThrow('may be delivered again')
  const again = await take(consumer, lost.length)
  expect(valuesOf(again)).toEqual(valuesOf(lost))
  await acceptAll(consumer, again)
  await acceptAll(consumer, await round('c'))
})
