import type { Shard } from '@aws-sdk/client-kinesis'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import type { KafkaClient } from '../../../../src/client/kafka-client.ts'
import { createPartitions, describeTopics } from '../../../../src/client/topics.ts'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import {
  equalRanges,
  numberOf,
  widthOf,
} from '../../../../src/gateways/kinesis/streams/hash-keys.ts'
import { applyResharding, Plan } from '../../../../src/gateways/kinesis/streams/plan.ts'
import {
  newStream,
  openShardsOf,
  partitionCountOf,
} from '../../../../src/gateways/kinesis/streams/stream.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { Api, shardId, textOf } from './api.ts'

let broker: EmbeddedBroker
let client: KafkaClient
let api: Api

beforeAll(async () => {
  broker = await startBroker({ kinesis: true })
  client = await clusterClient(broker.bootstrapServers)
  api = new Api(broker.kinesisUrl)
})
afterEach(() => broker.clock.reset())
afterAll(() => {
  client.close()
  return broker.close()
})

const idsOf = (shards: readonly Shard[]) => shards.map(({ ShardId }) => Number(ShardId?.slice(8)))
const partitionsOf = async (topic: string) =>
  (await describeTopics(client, [topic]))[0]?.partitions.length

it('a split ends the parent, whose last page names the children', async () => {
  const stream = await api.stream()
  await api.put(stream, [['a', 'before']])
  const iterator = await api.iterator(stream)
  await api.split(stream, (await api.shards(stream))[0]!)
  expect(
    await api.put(stream, [
      ['a', 'low'],
      ['b', 'high'],
    ]),
  ).toMatchObject([{ ShardId: shardId(1) }, { ShardId: shardId(2) }])
  const [parent, ...children] = await api.shards(stream)
  const page = await api.page(iterator)
  expect([page.Records.map(textOf), page.NextShardIterator]).toEqual([['before'], undefined])
  expect(page.ChildShards).toEqual(
    children.map(({ ShardId, HashKeyRange }) => ({
      ShardId,
      HashKeyRange,
      ParentShards: [shardId(0)],
    })),
  )
  expect([await api.texts(stream, 1), await api.texts(stream, 2)]).toEqual([['low'], ['high']])
  const numbers = [
    parent?.SequenceNumberRange?.StartingSequenceNumber,
    page.Records[0]?.SequenceNumber,
    parent?.SequenceNumberRange?.EndingSequenceNumber,
    ...children.map((child) => child.SequenceNumberRange?.StartingSequenceNumber),
  ]
  expect([...new Set(numbers)].sort()).toEqual(numbers)
  expect(
    await api.page(await api.iterator(stream, 0, { ShardIteratorType: 'LATEST' })),
  ).toMatchObject({
    Records: [],
    ChildShards: page.ChildShards,
  })
})

it('refuses what the service refuses', async () => {
  const StreamName = await api.stream(4)
  const split = (shard: number, NewStartingHashKey: string) =>
    api.refusal('SplitShard', { StreamName, ShardToSplit: shardId(shard), NewStartingHashKey })
  expect(await split(0, '1')).toMatch(/^InvalidArgument.*not both greater than one plus/)
  expect(await split(4, '2')).toMatch(/^ResourceNotFound.*Could not find shard/)
  await expect(api.merge(StreamName, 0, 2)).rejects.toThrow('not an adjacent pair')
  await expect(api.merge(StreamName, 1, 0)).rejects.toThrow('not an adjacent pair')
  await expect(api.scale(StreamName, 9)).rejects.toThrow('over double')
  await expect(api.scale(StreamName, 1)).rejects.toThrow('below half')
  const twice = await Promise.all([split(0, '2'), split(0, '2')])
  expect(twice.sort()).toEqual([expect.stringContaining('already been merged or split'), 'none'])
})

it('a resharding that fails leaves the stream as it was', async () => {
  const stream = 'indexed'
  await broker.createTopics([{ name: stream, configs: { 'ottla.key.index': true } }])
  await expect(api.scale(stream, 2)).rejects.toThrow(/^InvalidArgument/)
  expect(await api.put(stream, [['k', '']])).toMatchObject([{ ShardId: shardId(0) }])
})

it('a resharding waits for a put that is on its way', async () => {
  const stream = await api.stream()
  const action = { delayMs: 150 }
  const fault = broker.faults.add({ api: 'Produce', topic: stream, times: 1, action })
  const put = api.put(stream, [['b', 'slow']])
  await expect.poll(() => fault.fired, { interval: 5 }).toBe(1)
  await api.scale(stream, 2)
  expect(await put).toMatchObject([{ ShardId: shardId(0) }])
  expect(await api.texts(stream, 0)).toEqual(['slow'])
})

it('a read that a resharding overtakes gets no record of a child', async () => {
  const stream = await api.stream()
  const iterator = await api.iterator(stream)
  const fault = broker.faults.add({ api: 'Fetch', topic: stream, times: 1, action: { hang: true } })
  const page = api.page(iterator)
  await expect.poll(() => fault.fired, { interval: 5 }).toBe(1)
  await api.scale(stream, 2)
  await api.put(stream, [['a', 'of the child']])
  broker.faults.clear()
  expect(await page).toMatchObject({ Records: [], ChildShards: [{}, {}] })
})

it('lists shards by each filter, in pages, until they expire', async () => {
  const StreamName = await api.stream(2)
  broker.clock.freeze()
  const start = broker.clock.now() / 1_000
  await broker.clock.advance('1h')
  await api.merge(StreamName, 0, 1)
  await broker.clock.advance('2h')
  await api.scale(StreamName, 2)
  const listed = async (Type: string, more = {}) =>
    idsOf(await api.shards(StreamName, { Type, ...more }))
  const Timestamp = start + 7_200
  expect((await api.shards(StreamName))[2]).toMatchObject({
    ParentShardId: shardId(0),
    AdjacentParentShardId: shardId(1),
  })
  expect(await listed('FROM_TRIM_HORIZON')).toEqual([0, 1, 2, 3, 4])
  expect(await listed('AT_TRIM_HORIZON')).toEqual([0, 1])
  expect(await listed('AT_LATEST')).toEqual([3, 4])
  expect(await listed('AT_TIMESTAMP', { Timestamp })).toEqual([2])
  expect(await listed('FROM_TIMESTAMP', { Timestamp })).toEqual([2, 3, 4])
  expect(await listed('AFTER_SHARD_ID', { ShardId: shardId(3) })).toEqual([4])
  await expect(listed('AT_TIMESTAMP')).rejects.toThrow(/^InvalidArgument/)
  const ShardFilter = { Type: 'AT_TRIM_HORIZON' }
  const { NextToken } = await api.call('ListShards', { StreamName, ShardFilter, MaxResults: 1 })
  expect(await api.call('ListShards', { NextToken })).toEqual({
    Shards: [expect.objectContaining({ ShardId: shardId(1) })],
  })
  expect(await api.refusal('ListShards', { NextToken, StreamName })).toMatch(/^InvalidArgument/)
  await broker.clock.advance('23h')
  expect(await listed('FROM_TRIM_HORIZON')).toEqual([2, 3, 4])
  expect(await listed('AT_TRIM_HORIZON')).toEqual([2])
  await expect(api.iterator(StreamName, 0)).rejects.toThrow(/^ResourceNotFound/)
})

describe('what Kafka writes', () => {
  it('to a partition that a merge has left is in a descendant of its last shard', async () => {
    const stream = await api.stream(3)
    await broker.produce(stream, [{ value: 'first', partition: 2 }])
    await api.merge(stream, 1, 2)
    expect(idsOf(await api.openShards(stream))).toEqual([0, 3])
    await broker.produce(stream, [{ value: 'second', partition: 2 }])
    expect(
      (await api.readAll(stream)).map((each) => [textOf(each), each.shard.ParentShardId]),
    ).toEqual([
      ['first', undefined],
      ['second', shardId(3)],
    ])
    expect(await partitionsOf(stream)).toBe(3)
  })

  it('to added partitions reaches a reader that only follows its shard', async () => {
    await broker.createTopics(['growing'])
    const iterator = await api.iterator('growing')
    await createPartitions(client, [{ name: 'growing', partitionCount: 3 }])
    await broker.produce(
      'growing',
      [1, 2].map((partition) => ({ value: `in ${partition}`, partition })),
    )
    expect((await api.page(iterator)).ChildShards).toHaveLength(2)
    expect((await api.readAll('growing')).map(textOf).sort()).toEqual(['in 1', 'in 2'])
    expect(await api.openShards('growing')).toHaveLength(3)
  })
})

it('each count of shards gives equal ranges without gaps, and a partition for each', () => {
  const topic = { name: 't', topicId: 't', leaders: [0], retentionMs: Infinity, maxRecordKiB: 1 }
  let stream = newStream(topic, 0)
  let most = 1
  for (const count of [2, 3, 6, 3, 5, 7, 7, 14, 9, 18, 35, 70, 36, 18, 9, 5, 3, 2, 1, 2]) {
    const plan = new Plan(stream)
    plan.scaleTo(count)
    const before = openShardsOf(stream).length
    const children = plan.children()
    if (count === 2 * before || 2 * count === before) expect(children).toHaveLength(count)
    stream = applyResharding(stream, children, new Map(), { nowMs: 0, horizonMs: 0 })
    most = Math.max(most, count)
    const open = openShardsOf(stream)
    const starts = open.map(({ firstHash }) => numberOf(firstHash))
    expect([...starts, 2n ** 128n]).toEqual([
      0n,
      ...open.map(({ lastHash }) => numberOf(lastHash) + 1n),
    ])
    expect(open.map((each) => Number(widthOf(each)))).toEqual(
      equalRanges(count).map((each) => Number(widthOf(each))),
    )
    const partitions = [...open, ...stream.spare].map(({ partition }) => partition)
    expect(partitions.sort((left, right) => left - right)).toEqual([...Array(most).keys()])
    expect(partitionCountOf(stream)).toBe(most)
  }
})

it('added partitions halve the widest shards', () => {
  const topic = { name: 't', topicId: 't', leaders: [0], retentionMs: Infinity, maxRecordKiB: 1 }
  const stream = newStream(topic, 0)
  const plan = new Plan(stream)
  plan.serve([1, 2, 3, 4, 5])
  const open = openShardsOf(
    applyResharding(stream, plan.children(), new Map(), { nowMs: 0, horizonMs: 0 }),
  )
  expect(open.map((each) => 2n ** 128n / widthOf(each))).toEqual([8n, 8n, 8n, 8n, 4n, 4n])
  expect(open.map(({ partition }) => partition).sort()).toEqual([0, 1, 2, 3, 4, 5])
})
