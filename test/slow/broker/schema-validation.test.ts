import { randomBytes } from 'node:crypto'
import { crc32 } from 'node:zlib'
import { CompressionTypes, Kafka, logLevel, Partitioners } from 'kafkajs'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { type EmbeddedBroker, startBroker, startCluster } from '../../../src/embed/index.ts'
import { DEFAULT_DECOMPRESSION_LIMITS as limits } from '../../../src/records/codecs/codec.ts'
import { codecWork, recompress } from '../../../src/records/decompress.ts'
import { withSchemaId } from '../../../src/services/schemas/wire-format.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { batchOf, WireProducer } from '../../unit/checked-topics.ts'
import { type LogLine, recordingLogger } from '../../unit/recording-logger.ts'

const { NONE, INVALID_RECORD, KAFKA_STORAGE_ERROR } = ErrorCode
const VALUES = { 'confluent.value.schema.validation': 'true' }
const CONTENT = { ...VALUES, 'ottla.schema.validation': 'content' }
const lines: LogLine[] = []
let broker: EmbeddedBroker

beforeAll(async () => {
  broker = await startBroker({ host: HOST, schemaRegistry: true, logger: recordingLogger(lines) })
})
afterAll(() => broker.close())

const avro = (name: string, type: unknown = 'string') => ({
  schema: JSON.stringify({
    type: 'record',
    name,
    namespace: 'shop',
    fields: [{ name: 'sku', type }],
  }),
})
const json = (schema: object) => ({ schemaType: 'JSON', schema: JSON.stringify(schema) })
const hex = (id: number, text = '0261') =>
  withSchemaId(id, Buffer.from(text.replaceAll(' ', ''), 'hex'))
const text = (id: number, value: string) => withSchemaId(id, Buffer.from(value))

async function ask(method: string, path: string, body?: object, url = broker.schemaRegistryUrl) {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(`${url}${path}`, { method, headers, body: JSON.stringify(body) })
  expect(response.status, await response.clone().text()).toBe(200)
  return (await response.json()) as { id: number; guid: string }
}

async function register(subject: string, schema: object, url?: string): Promise<number> {
  return (await ask('POST', `/subjects/${subject}/versions`, schema, url)).id
}

/** A busy machine may take too long to read the schemas, and then producers send again. */
async function settled(
  ...[producer, ...given]: [WireProducer, ...Parameters<WireProducer['send']>]
) {
  let answer = await producer.send(...given)
  const isSettled = async () => {
    if (answer.errorCode === KAFKA_STORAGE_ERROR) answer = await producer.send(...given)
    return answer.errorCode !== KAFKA_STORAGE_ERROR
  }
  await expect.poll(isSettled).toBe(true)
  return answer
}

async function topicWith(name: string, settings: Record<string, string>) {
  const producer = await WireProducer.of(broker)
  await producer.createTopic(name, settings)
  const errors = async (records: Parameters<typeof batchOf>[0] | Buffer) => {
    const answer = await settled(
      producer,
      name,
      Buffer.isBuffer(records) ? records : batchOf(records),
    )
    expect(answer.errorCode).toBe(answer.recordErrors.length > 0 ? INVALID_RECORD : NONE)
    return answer.recordErrors.map((each) => `${each.batchIndex}: ${each.batchIndexErrorMessage}`)
  }
  return { producer, errors }
}

it('takes the schemas of its subject from the moment they are registered until they are deleted', async () => {
  const { producer, errors } = await topicWith('ids', VALUES)
  expect(await errors([hex(1)])).toEqual([
    expect.stringMatching(/no registry has stored a schema in the topic _schemas/),
  ])
  const [id, other] = [
    await register('ids-value', avro('A')),
    await register('other-value', avro('B')),
  ]
  expect(await errors([hex(id), null, hex(id, 'ffff')])).toEqual([])
  expect(
    await errors([hex(id), Buffer.from('text'), hex(other), hex(999), Buffer.alloc(0)]),
  ).toEqual([
    expect.stringMatching(/^1: the value has no schema id/),
    `2: the value names the schema ${other}, which is not registered under the subject ids-value`,
    '3: the value names the schema 999, which is not registered',
    expect.stringMatching(/^4: the value has no schema id/),
  ])
  const idempotent = () => batchOf([hex(id)], { producerId: 5, producerEpoch: 0, baseSequence: 0 })
  expect(await settled(producer, 'ids', idempotent())).toMatchObject({
    errorCode: NONE,
    baseOffset: 3,
  })

  await ask('DELETE', '/subjects/ids-value')
  expect(await settled(producer, 'ids', batchOf([null, hex(id)]))).toMatchObject({
    errorCode: INVALID_RECORD,
    errorMessage: `record 1 of the 2 in the batch (from 0): the value names the schema ${id}, which is deleted from the subject ids-value`,
  })
  expect(await producer.send('ids', idempotent())).toMatchObject({ errorCode: NONE, baseOffset: 3 })
  expect(await broker.records('ids')).toHaveLength(4)
  await expect(broker.produce('ids', ['text'])).rejects.toThrow(/no schema id/)
})

it('checks values if only the depth is set, unless that is switched off', async () => {
  const { producer, errors } = await topicWith('depth', { 'ottla.schema.validation': 'content' })
  const id = await register('depth-value', avro('Deep'))
  const records = [{ key: Buffer.from('any'), value: hex(id) }, hex(id, '04')]
  expect(await errors(records)).toEqual([expect.stringMatching(/^1: .*field sku/)])
  await producer.configure('depth', 'confluent.value.schema.validation', 'false')
  expect(await errors(records)).toEqual([])
})

it('finds schemas of keys, in contexts, behind aliases and in headers', async () => {
  const { errors } = await topicWith('keys', {
    'confluent.key.schema.validation': 'true',
    'ottla.schema.validation': 'content',
  })
  const inContext = await register(':.team:keys-key', avro('K', 'boolean'))
  expect(await errors([{ key: hex(inContext, '01'), value: Buffer.from('anything') }])).toEqual([])
  await register('shared', avro('S'))
  const { id, guid } = await ask('GET', '/subjects/shared/versions/1')
  await ask('PUT', '/config/keys-key', { alias: 'shared' })
  const headers = [
    { key: '__key_schema_id', value: Buffer.from(`01${guid.replaceAll('-', '')}`, 'hex') },
  ]
  const inHeader = (data: string) => ({ key: Buffer.from(data, 'hex'), headers })
  expect(await errors([{ key: hex(id) }, inHeader('0261'), inHeader('04')])).toEqual([
    `2: the key does not fit the schema ${guid}: field sku: the data ends too early`,
  ])
})

it('names subjects after records, and after the message that a Protobuf record has', async () => {
  const strategy = 'confluent.value.subject.name.strategy'
  const byRecord = await topicWith('types', { ...VALUES, [strategy]: 'RecordNameStrategy' })
  const proto = {
    schemaType: 'PROTOBUF',
    schema: 'syntax = "proto3"; package shop; message Paid { message Card {} } message Sent {}',
  }
  const ids = [
    await register('shop.Order', avro('Order')),
    await register('User', json({ title: 'User' })),
  ]
  const id = await register('shop.Sent', proto)
  const misplaced = await register('types-value', avro('Lost'))
  expect(await byRecord.errors([...ids.map((each) => hex(each)), hex(id, '0202')])).toEqual([])
  expect(
    await byRecord.errors([hex(id, '0202'), hex(id, '00'), hex(misplaced), hex(id, '0208')]),
  ).toEqual([
    expect.stringMatching(/^1: .*not registered under the subject for its message shop.Paid$/),
    expect.stringMatching(/^2: .*not registered under the subject shop.Lost$/),
    expect.stringMatching(/^3: .*message indexes name no message/),
  ])
  const name = 'io.confluent.kafka.serializers.subject.TopicRecordNameStrategy'
  const byBoth = await topicWith('both', { ...VALUES, [strategy]: name })
  await register('both-shop.Paid.Card', proto)
  expect(await byBoth.errors([hex(id, '040000'), hex(id, '0202')])).toEqual([
    expect.stringMatching(/^1: /),
  ])
})

it('checks content with references, in large and compressed batches, and logs no data', async () => {
  const { errors } = await topicWith('content', CONTENT)
  await register('age', json({ type: 'integer', minimum: 0 }))
  const references = [{ name: 'age.json', subject: 'age', version: 1 }]
  const id = await register('content-value', {
    ...json({ properties: { age: { $ref: 'age.json' } } }),
    references,
  })
  const values = Array.from({ length: 8_000 }, () =>
    text(id, `{"age":1,"a":"${randomBytes(20).toString('hex')}"}`),
  )
  const zstd = () => recompress(batchOf(values), 4, 1, limits)
  expect(await errors(zstd())).toEqual([])
  const [small, before] = [recompress(batchOf(values.slice(0, 1)), 1, 1, limits), codecWork()]
  expect(await errors(small)).toEqual([])
  expect(codecWork() - before).toBeLessThan(2 * values[0]!.length)

  values[7_999] = text(id, '{"age":"secret"}')
  const mismatch = `the value does not fit the schema ${id}: field age: "secret" is not of the type integer`
  expect([await errors(zstd()), await errors(zstd())]).toEqual([
    [`7999: ${mismatch}`],
    [`7999: ${mismatch}`],
  ])
  const logged = lines.find(
    ({ message, fields }) => /refused/.test(message) && fields['topic'] === 'content',
  )
  expect(logged?.fields).toMatchObject({
    batchIndex: 7_999,
    reason: expect.stringMatching(/violates .*type/),
  })
  expect(JSON.stringify(lines)).not.toContain('secret')
})

it('keeps the order of a producer whose batches wait, with log append times', async () => {
  const { producer, errors } = await topicWith('order', {
    ...CONTENT,
    'message.timestamp.type': 'LogAppendTime',
  })
  const id = await register('order-value', avro('Ordered', 'int'))
  expect(await errors([hex(id, '00')])).toEqual([])
  const sent = Array.from({ length: 50 }, (_, baseSequence) => {
    const value = baseSequence % 2 === 0 ? withSchemaId(id, Buffer.of(baseSequence)) : null
    return producer.send(
      'order',
      batchOf([value], { producerId: 9, producerEpoch: 0, baseSequence }),
    )
  })
  expect((await Promise.all(sent)).map(({ baseOffset }) => baseOffset)).toEqual(
    sent.map((_, at) => at + 1),
  )
})

it('serves others while a costly batch is checked, and refuses that at its limit', async () => {
  const costly = await topicWith('costly', CONTENT)
  const cheap = await topicWith('cheap', CONTENT)
  const nulls = await register('costly-value', avro('Nulls', { type: 'array', items: 'null' }))
  const id = await register('cheap-value', avro('Cheap'))
  // Starts both workers.
  const many = { key: Buffer.alloc(900), value: hex(nulls, '80800c 00') }
  await Promise.all([costly.errors(Array(100).fill(many)), cheap.errors([hex(id)])])
  let isChecked = false
  const checking = costly.errors(Array(1_000).fill(many)).finally(() => {
    isChecked = true
  })
  for (let count = 0; count < 3; count++) expect(await cheap.errors([hex(id)])).toEqual([])
  expect(isChecked).toBe(false)
  expect((await checking)[0]).toMatch(/checking the batch takes more than the limit of \d+ steps/)
})

it('follows the schemas on a node without their topic, and keeps those it knows while that is away', async () => {
  const cluster = await startCluster({
    host: HOST,
    topics: [
      { name: '_schemas', replicationFactor: 1 },
      { name: 't', configs: VALUES },
    ],
  })
  onTestFinished(() => cluster.close())
  const away = await cluster.leaderOf('_schemas')
  const leader = await cluster.moveLeader(
    't',
    0,
    cluster.nodes.find((node) => node !== away),
  )
  const producer = await WireProducer.of(leader)
  const code = async (id: number) => (await settled(producer, 't', batchOf([hex(id)]))).errorCode
  expect(await code(1)).toBe(INVALID_RECORD)
  await cluster.produce('t', [{ value: { sku: 'tea' } }], { valueSchema: avro('A') })
  expect(await code(1)).toBe(NONE)

  await away.kill()
  expect(await producer.send('t', batchOf([hex(2)]))).toMatchObject({
    errorCode: KAFKA_STORAGE_ERROR,
    errorMessage: expect.stringMatching(/the topic _schemas cannot be read/),
  })
  expect(await code(1)).toBe(NONE)
  await away.start()
  expect(await code(2)).toBe(INVALID_RECORD)
})

it('finds the one bad record among very many, and refuses very many schemas', async () => {
  const { producer, errors } = await topicWith('many', VALUES)
  const id = await register('many-value', avro('Many'))
  const values = Array(50_000).fill(hex(id))
  expect(await errors(values)).toEqual([])
  expect(await errors([...values, Buffer.of(7)])).toEqual([expect.stringMatching(/^50000: /)])
  const ids = batchOf(Array.from({ length: 1_001 }, (_, each) => hex(each)))
  expect((await producer.send('many', ids)).errorMessage).toMatch(/more than 1000 schemas/)
})

it('checks the messages of old producers too', async () => {
  const { producer } = await topicWith('old', VALUES)
  const id = await register('old-value', avro('Old'))
  const codeOf = async (value: Buffer) => {
    const records = Buffer.concat([Buffer.alloc(18), Buffer.alloc(4, 255), Buffer.alloc(4), value])
    records.writeInt32BE(records.length - 12, 8)
    records.writeInt32BE(value.length, 22)
    records.writeUInt32BE(crc32(records.subarray(16)), 12)
    const topicData = [{ name: 'old', partitionData: [{ index: 0, records }] }]
    const { responses } = await producer.client.send('Produce', 1, {
      acks: 1,
      timeoutMs: 30_000,
      topicData,
    })
    return responses[0]?.partitionResponses[0]?.errorCode
  }
  await expect.poll(() => codeOf(hex(id))).toBe(NONE)
  expect(await codeOf(Buffer.from('text'))).toBe(INVALID_RECORD)
})

it('loses nothing of an idempotent kafkajs after it has refused a part of a request', async () => {
  const wire = await WireProducer.of(broker)
  await wire.createTopic('parts', CONTENT, 2)
  const id = await register('parts-value', avro('Part'))
  const kafka = new Kafka({
    brokers: broker.brokers,
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
  })
  const createPartitioner = Partitioners.DefaultPartitioner
  const producer = await connected(kafka.producer({ idempotent: true, createPartitioner }))
  const send = (...data: string[]) => {
    const messages = data.map((each, partition) => ({ partition, value: hex(id, each) }))
    return producer.send({ topic: 'parts', messages, compression: CompressionTypes.GZIP })
  }
  await expect(send('0261', '04')).rejects.toMatchObject({ type: 'INVALID_RECORD' })
  await send('0262', '0263')
  const stored = (await broker.records('parts')).map(({ value }) => Buffer.from(value ?? []))
  expect(stored.sort(Buffer.compare)).toEqual([hex(id, '0262'), hex(id, '0263')])
})
