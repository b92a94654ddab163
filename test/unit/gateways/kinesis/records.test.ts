import { decode, encode, Tagged } from 'cborg'
import { CompressionTypes, Kafka, logLevel, Partitioners } from 'kafkajs'
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { SequenceNumbers } from '../../../../src/gateways/kinesis/records/sequence-numbers.ts'
import { newStream } from '../../../../src/gateways/kinesis/streams/stream.ts'
import { Api, arnOf, base64, isInRange, MIB, shardId, sized, textOf } from './api.ts'

let broker: EmbeddedBroker
let api: Api

beforeAll(async () => {
  broker = await startBroker({ kinesis: true })
  api = new Api(broker.kinesisUrl)
})
afterEach(() => broker.clock.reset())
afterAll(() => broker.close())

const numbered = (count: number) =>
  Array.from({ length: count }, (_, index): [string, string] => [`key ${index}`, `${index}`])

describe('putting', () => {
  it('chooses the shard by MD5, and answers what readers get', async () => {
    const stream = await api.stream(5)
    const entries = await api.put(stream, numbered(500))
    const all = await api.readAll(stream)
    expect(all).toHaveLength(500)
    for (const record of all) {
      const { shard, SequenceNumber, PartitionKey = '' } = record
      expect(isInRange(PartitionKey, shard)).toBe(true)
      expect(entries[Number(textOf(record))]).toEqual({ ShardId: shard.ShardId, SequenceNumber })
      // What KCL's validator checks.
      const number = BigInt(SequenceNumber)
      expect([number >> 184n, shardId(Number((number >> 4n) & 0xffffffffn))]).toEqual([
        2n,
        shard.ShardId,
      ])
    }
  })

  it('stores the key and the data as they are, and an explicit hash key in a header', async () => {
    const StreamName = await api.stream(2)
    const record = { StreamName, PartitionKey: 'schlüssel', Data: '/wA=' }
    const ExplicitHashKey = String(2n ** 127n)
    expect(await api.call('PutRecord', { ExplicitHashKey, ...record })).toEqual({
      ShardId: shardId(1),
      SequenceNumber: expect.any(String),
    })
    expect(await broker.records(StreamName)).toMatchObject([
      {
        partition: 1,
        key: Buffer.from('schlüssel'),
        value: Buffer.from([255, 0]),
        headers: [{ key: 'kinesis.explicit-hash-key', value: Buffer.from(ExplicitHashKey) }],
      },
    ])
  })

  it.each([
    [{ ExplicitHashKey: String(2n ** 128n) }, /^InvalidArgument.*Invalid ExplicitHashKey/],
    [{ SequenceNumberForOrdering: '1' }, /^InvalidArgument.*ExclusiveMinimumSequenceNumber 1 /],
    [{ PartitionKey: undefined }, /^Validation.*null at 'partitionKey'/],
    [{ PartitionKey: 'k'.repeat(257) }, /^Validation.*less than or equal to 256$/],
    [{ DryRun: true }, /^DryRunOperationException/],
  ])('stores nothing with %j', async (input, refusal) => {
    const StreamName = await api.stream()
    const record = { StreamName, PartitionKey: 'k', Data: '', ...input }
    expect(await api.refusal('PutRecord', record)).toMatch(refusal)
    expect(await broker.records(StreamName)).toEqual([])
  })

  it('says how a topic of Kafka can take a whole MiB, which it then does at once', async () => {
    await broker.createTopics(['plain'])
    const record = { StreamName: 'plain', ...sized(MIB) }
    expect(await api.refusal('PutRecord', record)).toMatch(/^InvalidArg.*UpdateMaxRecordSize/)
    await api.call('UpdateMaxRecordSize', { StreamARN: arnOf('plain'), MaxRecordSizeInKiB: 1_024 })
    expect(await api.refusal('PutRecord', record)).toBe('none')
    expect(await api.refusal('PutRecord', { ...record, ...sized(MIB + 1) })).toMatch(/^Validation/)
  })

  it('reports the failure of each record', async () => {
    const stream = await api.stream(2)
    const action = { error: 'INVALID_REQUIRED_ACKS' } as const
    broker.faults.add({ api: 'Produce', topic: stream, times: 1, action })
    const Records = [{ PartitionKey: 'k', Data: '' }]
    expect(await api.call('PutRecords', { StreamName: stream, Records })).toMatchObject({
      FailedRecordCount: 1,
      Records: [{ ErrorCode: 'InternalFailure', ErrorMessage: expect.any(String) }],
    })
  })

  it('spreads records without keys with the strategy AUTO', async () => {
    const StreamName = 'auto'
    await api.call('CreateStream', { StreamName, RecordDistributionStrategy: 'AUTO' })
    await api.call('PutRecords', { StreamName, Records: Array(4).fill({ Data: '' }) })
    const all = await api.readAll(StreamName)
    expect(all.map(({ shard, PartitionKey }) => [shard.ShardId, PartitionKey])).toEqual(
      [0, 1, 2, 3].map((id) => [shardId(id), undefined]),
    )
  })
})

describe('reading', () => {
  it('starts at each kind of position', async () => {
    const stream = await api.stream()
    broker.clock.freeze()
    const [, second] = await api.put(stream, numbered(2))
    await broker.clock.advance('10s')
    await api.put(stream, [['k', 'late']])
    const from = (ShardIteratorType: string, more = {}) =>
      api.texts(stream, 0, { ShardIteratorType, ...more })
    const number = { StartingSequenceNumber: second?.SequenceNumber }
    expect(await from('AT_SEQUENCE_NUMBER', number)).toEqual(['1', 'late'])
    expect(await from('AFTER_SEQUENCE_NUMBER', number)).toEqual(['late'])
    const [shard] = await api.shards(stream)
    expect(await from('AFTER_SEQUENCE_NUMBER', shard?.SequenceNumberRange)).toEqual([
      '0',
      '1',
      'late',
    ])
    const now = broker.clock.now() / 1_000
    expect(
      await api.read(stream, 0, { ShardIteratorType: 'AT_TIMESTAMP', Timestamp: now - 9.999 }),
    ).toMatchObject([{ Data: base64('late'), ApproximateArrivalTimestamp: now }])
    await broker.clock.advance('1s')
    const positions = [
      { ShardIteratorType: 'LATEST' },
      { ShardIteratorType: 'AT_TIMESTAMP', Timestamp: now + 1 },
    ]
    const iterators = await Promise.all(positions.map((each) => api.iterator(stream, 0, each)))
    await api.put(stream, [['k', 'new']])
    for (const each of iterators)
      expect((await api.page(each)).Records.map(textOf)).toEqual(['new'])
  })

  it('refuses wrong positions', async () => {
    const stream = await api.stream(2)
    const [, other] = await api.shards(stream)
    const at = { ShardIteratorType: 'AT_SEQUENCE_NUMBER' }
    for (const [position, message] of [
      [at, 'AT_SEQUENCE_NUMBER and no StartingSequenceNumber.'],
      [{ StartingSequenceNumber: '1' }, 'TRIM_HORIZON and also a StartingSequenceNumber.'],
      [{ StartingSequenceNumber: '1', ...at }, 'is invalid.'],
      [{ ...other?.SequenceNumberRange, ...at }, `It encodes ${shardId(1)}`],
      [{ ShardIteratorType: 'AT_TIMESTAMP' }, 'has no timestamp parameter'],
      [{ ShardIteratorType: 'AT_TIMESTAMP', Timestamp: 1e10 }, 'cannot be greater'],
      [{ ShardId: shardId(2) }, 'does not exist'],
      [{ ShardId: 'a' }, 'Could not find shard a'],
    ] as const) {
      await expect(api.iterator(stream, 0, position)).rejects.toThrow(message)
    }
    const iterator = await api.iterator(stream)
    for (const wrong of [
      'a',
      iterator.slice(4),
      `${iterator.slice(0, 20)}AAAA${iterator.slice(24)}`,
    ]) {
      await expect(api.page(wrong)).rejects.toThrow(
        'InvalidArgumentException: Invalid ShardIterator.',
      )
    }
  })

  it('keeps to the limit, says how far it is behind, and has five minutes', async () => {
    const stream = await api.stream()
    broker.clock.freeze()
    await api.put(stream, numbered(3))
    await broker.clock.advance('1m')
    const first = await api.page(await api.iterator(stream), 2)
    expect([first.Records.map(textOf), first.MillisBehindLatest]).toEqual([['0', '1'], 60_000])
    await broker.clock.advance('5m')
    const second = await api.page(first.NextShardIterator, 2)
    expect([second.Records.map(textOf), second.MillisBehindLatest]).toEqual([['2'], 0])
    await broker.clock.advance(1)
    await expect(api.page(first.NextShardIterator)).rejects.toThrow(/^ExpiredIteratorException/)
  })

  it('gives a new iterator each time, and takes one in quotes', async () => {
    const stream = await api.stream()
    broker.clock.freeze()
    const iterator = await api.iterator(stream)
    expect((await api.page(iterator)).NextShardIterator).not.toBe(iterator)
    expect(await api.page(`"${iterator}"`)).toMatchObject({ Records: [] })
  })

  it('fills a page from several fetches', async () => {
    const stream = await api.stream()
    for (let put = 0; put < 4; put++) await api.put(stream, Array(5).fill(['k', 'x'.repeat(9_000)]))
    expect((await api.page(await api.iterator(stream), 18)).Records).toHaveLength(18)
  })

  it('gets no record that is older than the retention period', async () => {
    const stream = await api.stream()
    await api.put(stream, [['k', 'old']])
    await broker.clock.advance('23h')
    await api.put(stream, [['k', 'young']])
    expect(await api.texts(stream)).toEqual(['old', 'young'])
    await broker.clock.advance('2h')
    expect(await api.texts(stream)).toEqual(['young'])
    await broker.clock.advance('2d')
    expect(await api.texts(stream)).toEqual([])
    await api.put(stream, [['k', 'new']])
    expect(await api.texts(stream)).toEqual(['new'])
  })

  it('gives each record of Kafka a valid key and data', async () => {
    await broker.createTopics(['odd'])
    const long = 'k'.repeat(300)
    await broker.produce('odd', [
      { key: null, value: null, headers: { a: ['1', Buffer.from([255])] } },
      { key: '', value: 'a', timestamp: 1_000 },
      { key: Buffer.from([255, 254]), value: 'b' },
      { key: '"\n\\€\ufffd', value: 'c' },
      { key: `${long}1`, value: 'd' },
      { key: `${long}2`, value: 'e' },
    ])
    const records = await api.read('odd')
    expect(records.map(textOf)).toEqual(['', 'a', 'b', 'c', 'd', 'e'])
    const keys = records.map(({ PartitionKey }) => PartitionKey)
    expect(keys.slice(0, 4)).toEqual(['none', 'none', '//4=', '"\n\\€\ufffd'])
    expect([keys[4]?.length, keys[4] === keys[5]]).toEqual([256, false])
  })

  it('gets only committed records, also across the end of a shard', async () => {
    const stream = await api.stream()
    const kafka = new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING })
    const producer = kafka.producer({
      transactionalId: stream,
      createPartitioner: Partitioners.DefaultPartitioner,
    })
    await producer.connect()
    onTestFinished(() => producer.disconnect())
    const begin = async (value: string) => {
      const transaction = await producer.transaction()
      const messages = [{ value, partition: 0 }]
      await transaction.send({ topic: stream, compression: CompressionTypes.GZIP, messages })
      return transaction
    }
    await (await begin('aborted')).abort()
    const open = await begin('committed')
    await api.split(stream, (await api.shards(stream))[0]!)
    const iterator = await api.iterator(stream)
    expect(await api.page(iterator)).toMatchObject({
      Records: [],
      NextShardIterator: expect.any(String),
    })
    await open.commit()
    await expect
      .poll(() => api.page(iterator))
      .toMatchObject({ Records: [{ Data: base64('committed') }], ChildShards: [{}, {}] })
  })
})

it('sequence numbers are the same whether they are made in a row or one by one', () => {
  const topic = { name: 't', topicId: 't', leaders: [0], retentionMs: 1, maxRecordKiB: 1 }
  const stream = newStream(topic, 1_800_000_000_000)
  const inRow = new SequenceNumbers(stream, 7)
  const offsets = Array.from({ length: 300 }, (_, step) => 2 ** 40 + 101 * Math.abs(step - 100))
  const numbers = offsets.map((offset) => inRow.ofRecord(offset))
  expect(numbers).toEqual(offsets.map((each) => new SequenceNumbers(stream, 7).ofRecord(each)))
  expect(numbers.map((number) => inRow.offsetsOf(number)?.at)).toEqual(offsets)
})

it('CBOR has bytes, and times in milliseconds', async () => {
  const StreamName = await api.stream()
  const call = async (operation: string, body: Uint8Array) => {
    const response = await api.post(operation, body, 'cbor')
    expect(response.headers.get('content-type')).toBe('application/x-amz-cbor-1.1')
    return decode(new Uint8Array(await response.arrayBuffer()), { tags: Tagged.preserve(1) })
  }
  broker.clock.freeze()
  await api.put(StreamName, [['k', 'early']])
  await broker.clock.advance(1)
  const [Data, now] = [new Uint8Array([0, 255]), broker.clock.now()]
  await call('PutRecord', encode({ StreamName, PartitionKey: 'k', Data }))
  // As Java writes it: a map of indefinite length, and a time with the tag 1.
  const members = { StreamName, ShardId: shardId(0), ShardIteratorType: 'AT_TIMESTAMP' }
  const texts = [...Object.entries(members).flat(), 'Timestamp'].map((each) => encode(each))
  const body = Buffer.concat([
    Buffer.of(0xbf),
    ...texts,
    Buffer.of(0xc1),
    encode(now),
    Buffer.of(0xff),
  ])
  const page = await call('GetRecords', encode(await call('GetShardIterator', body)))
  expect(page.Records).toMatchObject([
    { Data, ApproximateArrivalTimestamp: { tag: 1, value: now } },
  ])
  expect(page).not.toHaveProperty('ChildShards')
  expect(await call('DescribeStream', encode({ StreamName: 'no' }))).toMatchObject({
    __type: 'ResourceNotFoundException',
  })
})
