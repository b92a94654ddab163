import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { KafkaClient } from '../../../../src/client/kafka-client.ts'
import { deleteTopics } from '../../../../src/client/topics.ts'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import { withUnknownCommit } from '../unknown-commit.ts'
import { Api, arnOf, base64, shardId } from './api.ts'

let broker: EmbeddedBroker
let client: KafkaClient
let api: Api

beforeAll(async () => {
  broker = await startBroker({ kinesis: { streams: [{ name: 'declared', shards: 2 }] } })
  client = await clusterClient(broker.bootstrapServers)
  api = new Api(broker.kinesisUrl)
})
afterAll(() => {
  client.close()
  return broker.close()
})

const NAME_PATTERN = 'Member must satisfy regular expression pattern: [a-zA-Z0-9_.-]+'

describe('requests', () => {
  it.each([
    [{ StreamName: true }, 'class java.lang.Boolean can not be converted to an String'],
    [{ StreamName: [] }, 'Start of list found where not expected'],
    [{ Records: {} }, 'Start of structure or map found where not expected.'],
    [{ Records: 'a' }, 'Expected list or null'],
    [{ Records: [23] }, 'Expected null'],
    [{ Records: [{ Data: 'abc' }] }, 'a multiple of 4 bytes but found: 3'],
    [{ Records: [{ Data: 'ab-_' }] }, "Invalid Base64 character: '-'"],
    [{ Records: [{ Data: 'a b ' }] }, "Invalid Base64 character: ' '"],
    [{ Records: [{ Data: 'YR==' }] }, 'Invalid last non-pad Base64 character'],
  ])('%j cannot be deserialized', async (input, message) => {
    const refusal = await api.refusal('PutRecords', input)
    expect(refusal).toMatch(/^SerializationException: /)
    expect(refusal).toContain(message)
  })

  it('names all constraints that are not met', async () => {
    const input = { StreamName: 'a b', Records: [{ Data: '' }, { PartitionKey: '' }] }
    expect(await api.refusal('PutRecords', input)).toBe(
      [
        "ValidationException: 3 validation errors detected: Value '' at 'records.2.member.partitionKey' failed to satisfy constraint: Member must have length greater than or equal to 1",
        "Value null at 'records.2.member.data' failed to satisfy constraint: Member must not be null",
        `Value 'a b' at 'streamName' failed to satisfy constraint: ${NAME_PATTERN}`,
      ].join('; '),
    )
  })

  it.each([
    ['ListStreams', '{', 'json', 400, 'SerializationException'],
    ['ListStreams', '[]', 'json', 400, 'SerializationException'],
    ['ListStreams', '{', 'cbor', 400, 'SerializationException'],
    ['ListStreams', '{}', 'xml', 404, 'UnknownOperationException'],
    ['constructor', '{}', 'json', 400, 'UnknownOperationException'],
    ['PutRecord', ' '.repeat(17 << 20), 'json', 413, 'ValidationException'],
  ])('%s with a wrong body is refused (%#)', async (operation, body, type, status, error) => {
    const response = await api.post(operation, body, type)
    expect([response.status, response.headers.get('x-amzn-errortype')]).toEqual([status, error])
    expect(response.headers.get('x-amzn-requestid')).toMatch(/^[\da-f-]{36}$/)
    expect(await response.text()).toContain(error)
  })

  it('an answer without members has no body', async () => {
    const response = await api.post('CreateStream', '{"StreamName":"silent","ShardCount":1}')
    expect([response.status, await response.text()]).toEqual([200, ''])
  })

  it('the guide says of each operation of the SDK whether it is served', async () => {
    const root = new URL('../../../../', import.meta.url)
    const commands = new URL('node_modules/@aws-sdk/client-kinesis/dist-es/commands', root)
    const actual: Record<string, string> = {}
    for (const file of readdirSync(commands).filter((each) => each !== 'index.js')) {
      const name = file.replace('Command.js', '')
      const refusal = await api.refusal(name)
      const isRefused = refusal.startsWith(
        `UnknownOperationException: Ottla does not serve ${name}:`,
      )
      actual[name] = isRefused ? 'refused' : refusal.startsWith('Unknown') ? 'unknown' : 'served'
    }
    const guide = readFileSync(new URL('docs/guides/kinesis.md', root), 'utf8')
    const listed = [...guide.matchAll(/^\| (.+?) \| (served|refused) \|/gm)].flatMap(
      ([, names = '', verdict]) => names.split(', ').map((name) => [name, verdict]),
    )
    expect(Object.fromEntries(listed)).toEqual(actual)
  })
})

describe('a stream', () => {
  it('is created once, with equal shards, and deleted', async () => {
    const StreamName = await api.stream(3)
    expect(
      (await api.shards(StreamName)).map((shard) => shard.HashKeyRange?.EndingHashKey),
    ).toEqual([
      '113427455640312821154458202477256070484',
      '226854911280625642308916404954512140969',
      '340282366920938463463374607431768211455',
    ])
    expect(await api.summary(StreamName)).toMatchObject({
      StreamARN: arnOf(StreamName),
      StreamStatus: 'ACTIVE',
      StreamModeDetails: { StreamMode: 'PROVISIONED' },
      RetentionPeriodHours: 24,
      OpenShardCount: 3,
      MaxRecordSizeInKiB: 1_024,
    })
    const named = `Stream ${StreamName} under account 000000000000`
    expect(await api.refusal('CreateStream', { StreamName, ShardCount: 1 })).toBe(
      `ResourceInUseException: ${named} already exists.`,
    )
    await api.call('DeleteStream', { StreamARN: arnOf(StreamName).replace('us-east', 'eu-west') })
    for (const operation of ['DescribeStream', 'DeleteStream', 'PutRecord']) {
      expect(await api.refusal(operation, { StreamName, PartitionKey: 'k', Data: '' })).toBe(
        `ResourceNotFoundException: ${named} not found.`,
      )
    }
  })

  it.each([
    [{ ShardCount: 0 }, /^Validation.*greater than or equal to 1$/],
    [{ ShardCount: 10_001 }, /^LimitExceeded.*Limit: 10000/],
    [{ StreamModeDetails: { StreamMode: 'PROVISIONED' } }, /^InvalidArgument.*ShardCount/],
    [{ ShardCount: 1, StreamModeDetails: { StreamMode: 'ON_DEMAND' } }, /^InvalidArg.*ShardCount/],
    [{ ShardCount: 1, RecordDistributionStrategy: 'AUTO' }, /^InvalidArgument.*ON_DEMAND/],
    [{ StreamName: '..' }, /^InvalidArgument.*Kafka refuses the name/],
    [{ StreamName: '_ottla_kinesis' }, /^InvalidArgument.*reserved/],
    [{ Tags: { 'a*': '' } }, /^InvalidArgument.*invalid characters/],
  ])('is not created with %j', async (input, refusal) => {
    expect(await api.refusal('CreateStream', { StreamName: 'no', ...input })).toMatch(refusal)
    expect(await api.refusal('DescribeStream', { StreamName: 'no' })).toMatch(/^ResourceNotFound/)
  })

  it('cannot have a name that collides with that of a topic', async () => {
    await api.call('CreateStream', { StreamName: 'a.b', ShardCount: 1 })
    expect(await api.refusal('CreateStream', { StreamName: 'a_b', ShardCount: 1 })).toMatch(
      /^InvalidArgumentException: .*a\.b/,
    )
  })

  it('is named by its name, its ARN, or both', async () => {
    const both = { StreamName: 'declared', StreamARN: arnOf('declared') }
    expect(await api.refusal('ListShards', both)).toBe('none')
    for (const input of [{}, { ...both, StreamName: 'other' }]) {
      expect(await api.refusal('DescribeStream', input)).toMatch(/^InvalidArgument/)
    }
  })

  it('on demand has four shards, which users cannot change', async () => {
    const StreamName = 'on-demand'
    await api.call('CreateStream', { StreamName })
    expect(await api.summary(StreamName)).toMatchObject({ OpenShardCount: 4 })
    expect(await api.call('DescribeLimits')).toMatchObject({ OnDemandStreamCount: 1 })
    await expect(api.merge(StreamName, 0, 1)).rejects.toThrow(/^Validation.*On-Demand/)
    const StreamModeDetails = { StreamMode: 'PROVISIONED' }
    await api.call('UpdateStreamMode', { StreamARN: arnOf(StreamName), StreamModeDetails })
    await api.merge(StreamName, 0, 1)
    expect(await api.summary(StreamName)).toMatchObject({ OpenShardCount: 3, StreamModeDetails })
  })

  it('changes its retention only in the direction that the operation names', async () => {
    const StreamName = await api.stream()
    const change = (way: string, RetentionPeriodHours: number) =>
      api.refusal(`${way}StreamRetentionPeriod`, { StreamName, RetentionPeriodHours })
    expect(await change('Increase', 48)).toBe('none')
    expect(await change('Increase', 25)).toContain('can not be shorter than existing')
    expect(await change('Decrease', 49)).toContain('can not be longer than existing')
    expect(await change('Decrease', 23)).toContain('is too short')
    expect(await change('Increase', 8_761)).toContain('is too long')
    expect(await change('Decrease', 30)).toBe('none')
    expect(await api.summary(StreamName)).toMatchObject({ RetentionPeriodHours: 30 })
  })

  it('keeps the setting for enhanced monitoring', async () => {
    const StreamName = await api.stream()
    await api.call('EnableEnhancedMonitoring', { StreamName, ShardLevelMetrics: ['ALL'] })
    const input = { StreamName, ShardLevelMetrics: ['IncomingBytes'] }
    const output = await api.call('DisableEnhancedMonitoring', input)
    expect(output['CurrentShardLevelMetrics']).toHaveLength(7)
    expect(output['DesiredShardLevelMetrics']).toHaveLength(6)
    expect((await api.summary(StreamName))['EnhancedMonitoring']).toEqual([
      { ShardLevelMetrics: output['DesiredShardLevelMetrics'] },
    ])
  })

  it('has the same tags for both families of operations', async () => {
    const StreamName = await api.stream(1, { Tags: { c: '3' } })
    const ResourceARN = arnOf(StreamName)
    await api.call('AddTagsToStream', { StreamName, Tags: { a: '1', 'team:ü': 'x y' } })
    await api.call('TagResource', { ResourceARN, Tags: JSON.parse('{"b":"","__proto__":"p"}') })
    await api.call('UntagResource', { ResourceARN, TagKeys: ['team:ü', 'absent'] })
    await api.call('RemoveTagsFromStream', { StreamName, TagKeys: ['c'] })
    const Tags = [
      { Key: '__proto__', Value: 'p' },
      { Key: 'a', Value: '1' },
      { Key: 'b', Value: '' },
    ]
    expect(await api.call('ListTagsForResource', { ResourceARN })).toEqual({ Tags })
    const page = { StreamName, ExclusiveStartTagKey: '__proto__', Limit: 1 }
    expect(await api.call('ListTagsForStream', page)).toEqual({
      Tags: [Tags[1]],
      HasMoreTags: true,
    })
    const many = Object.fromEntries(Array.from({ length: 48 }, (_, index) => [`k${index}`, '']))
    expect(await api.refusal('AddTagsToStream', { StreamName, Tags: many })).toContain('50 tags')
  })

  it('is described a few shards at a time', async () => {
    const StreamName = await api.stream(3)
    const input = { StreamName, ExclusiveStartShardId: shardId(0), Limit: 1 }
    expect(await api.call('DescribeStream', input)).toMatchObject({
      StreamDescription: { Shards: [{ ShardId: shardId(1) }], HasMoreShards: true },
    })
  })

  it('begins anew if Kafka deletes its topic and creates it again', async () => {
    const StreamName = await api.stream(1, { Tags: { a: 'b' } })
    const iterator = await api.iterator(StreamName)
    const [old] = await api.put(StreamName, [['b', 'old']])
    await deleteTopics(client, [StreamName])
    await broker.createTopics([{ name: StreamName, partitions: 2 }])
    expect(await api.put(StreamName, [['b', 'new']])).toMatchObject([{ ShardId: shardId(1) }])
    expect(await api.call('ListTagsForStream', { StreamName })).toMatchObject({ Tags: [] })
    await expect(api.page(iterator)).rejects.toThrow(/^ResourceNotFound.*does not exist$/)
    const position = {
      ShardIteratorType: 'AT_SEQUENCE_NUMBER',
      StartingSequenceNumber: old?.SequenceNumber,
    }
    await expect(api.iterator(StreamName, 0, position)).rejects.toThrow('not come from this stream')
  })

  it.each(['_ottla_kinesis', '__transaction_state'])('%s is none', async (StreamName) => {
    const input = { StreamName, PartitionKey: 'k', Data: base64('x') }
    expect(await api.refusal('PutRecord', input)).toMatch(/^ResourceNotFound/)
    expect(await api.refusal('DeleteStream', input)).toMatch(/^ResourceNotFound/)
  })
})

describe('all data', () => {
  it('goes with a reset, after which declared streams exist again', async () => {
    await api.put('declared', [['k', 'before']])
    await broker.reset()
    expect(await api.call('ListStreams')).toMatchObject({ StreamNames: ['declared'] })
    expect(await api.shards('declared')).toHaveLength(2)
    expect(await api.readAll('declared')).toEqual([])
  })

  it('is listed in pages, whose tokens expire', async () => {
    await broker.reset()
    await broker.createTopics(['kafka', 'x'.repeat(129)])
    await api.call('CreateStream', { StreamName: 'a', ShardCount: 1 })
    const first = await api.call('ListStreams', { Limit: 2 })
    expect(first).toMatchObject({ StreamNames: ['a', 'declared'], HasMoreStreams: true })
    const next = { NextToken: first['NextToken'] }
    expect(await api.call('ListStreams', next)).toMatchObject({
      StreamNames: ['kafka'],
      HasMoreStreams: false,
    })
    expect(await api.refusal('ListShards', next)).toBe(
      'InvalidArgumentException: Invalid NextToken.',
    )
    onTestFinished(() => broker.clock.reset())
    await broker.clock.advance('301s')
    expect(await api.refusal('ListStreams', next)).toMatch(/^ExpiredNextTokenException/)
  })

  it('comes back with a snapshot', async () => {
    const stream = await api.stream(2)
    await api.put(stream, [['k', 'kept']])
    const [before, snapshot] = [await api.readAll(stream), broker.snapshot()]
    await api.merge(stream, 0, 1)
    await api.put(stream, [['k', 'lost']])
    await broker.restore(snapshot)
    expect(await api.readAll(stream)).toEqual(before)
    expect(await api.put(stream, [['k', 'new']])).toMatchObject([
      { ShardId: before[0]?.shard.ShardId },
    ])
  })
})

it('warns if the topic of a declared stream exists with too few partitions', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'ottla-declared-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  const log: LogLine[] = []
  for (const shards of [2, 2, 1, 3]) {
    const kinesis = { streams: [{ name: 'orders', shards }] }
    await (await startBroker({ kinesis, storage: { dir }, logger: recordingLogger(log) })).close()
  }
  expect(log.filter(({ message }) => message.includes('fewer partitions'))).toMatchObject([
    { level: 'warn', fields: { stream: 'orders', shards: 3, partitions: 2 } },
  ])
})

it.each(['a:0', 'a:b', 'a b', '..', 'a,a', '_ottla_x'])(
  '%s cannot be declared',
  async (streams) => {
    const properties = { 'ottla.kinesis.streams': streams }
    await expect(startBroker({ kinesis: true, properties })).rejects.toThrow(
      'ottla.kinesis.streams',
    )
  },
)

it('a change whose commit was stored, though its response was lost, does not fail', async () => {
  const consumer = { StreamARN: arnOf('declared'), ConsumerName: 'once' }
  await api.call('DescribeStream', { StreamName: 'declared' })
  for (const operation of ['RegisterStreamConsumer', 'DeregisterStreamConsumer']) {
    await withUnknownCommit(broker, 'ottla-kinesis', () => api.call(operation, consumer))
  }
  expect(await api.refusal('DescribeStreamConsumer', consumer)).toMatch(/^ResourceNotFound/)
})

it('a slow DeleteStream spares a stream that was made anew under the name', async () => {
  const StreamName = await api.stream()
  const held = broker.faults.add({ api: 'DeleteTopics', times: 1, action: { hang: true } })
  const slow = api.refusal('DeleteStream', { StreamName })
  await expect.poll(() => held.fired).toBe(1)
  await deleteTopics(client, [StreamName])
  await broker.createTopics([StreamName])
  broker.faults.clear()
  expect(await slow).toMatch(/^ResourceNotFound/)
  expect(await api.summary(StreamName)).toMatchObject({ StreamStatus: 'ACTIVE' })
})

it.each(['DeregisterStreamConsumer', 'DeleteStream'])(
  'after %s, the ARN of a consumer does not name its successor',
  async (operation) => {
    const StreamName = await api.stream()
    const named = { StreamARN: arnOf(StreamName), ConsumerName: 'again' }
    const register = () => api.call<{ Consumer: object }>('RegisterStreamConsumer', named)
    // An ARN has the second of the creation, and all that follows should fit into one second.
    await broker.clock.advance(1_000 - (broker.clock.now() % 1_000))
    const { Consumer: first } = await register()
    await api.call(operation, { EnforceConsumerDeletion: true, ...named })
    if (operation === 'DeleteStream') await api.stream(1, { StreamName })
    await register()
    expect(await api.refusal('DeregisterStreamConsumer', first)).toMatch(/^ResourceNotFound/)
  },
)
