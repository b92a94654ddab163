import { get } from 'node:http'
import { CompressionTypes } from 'kafkajs'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { commitOffsets, committedOffsets } from '../../../../src/client/committed-offsets.ts'
import { deleteTopics } from '../../../../src/client/topics.ts'
import { startGateway } from '../gateway.ts'
import { instanceAt, kafkaOf, produce, refusal, typeOf } from './proxy.ts'

// Without a running registry.
const properties = { 'auto.create.topics.enable': false, 'ottla.group.leave.on.disconnect': false }
const gateway = await startGateway({ properties })
afterAll(() => gateway.close())
const { url, call, client } = gateway
const { kafka, send, read } = kafkaOf(gateway.broker.brokers)

const PATIENCE = { interval: 5, timeout: 20_000 }
const numbers = (count: number) => Array.from({ length: count }, (_, at) => at)
const sendNumbers = (topic: string, values: readonly number[]) =>
  produce(url, topic, 'json', { records: values.map((value) => ({ value })) })
const committed = async (group: string) =>
  (await committedOffsets(client, group)).map(({ offset }) => offset)

async function subscribed(count: number, settings: object = {}) {
  const topic = await gateway.topic()
  if (count > 0) await sendNumbers(topic, numbers(count))
  const instance = await instanceAt(url, settings)
  await instance.subscribe(topic)
  return { topic, ...instance }
}

it('describes brokers, topics and partitions', async () => {
  const topic = await gateway.topic(2, { 'retention.ms': 5_000_000 })
  await produce(url, `${topic}/partitions/1`, 'json', { records: [{ value: 1 }] })
  const { brokers } = (await call('GET', '/brokers')).json as { brokers: number[] }
  const replicas = [{ broker: brokers[0], leader: true, in_sync: true }]
  const second = { partition: 1, leader: brokers[0], replicas }
  expect((await call('GET', '/topics')).json).toContain(topic)
  expect((await call('GET', `/topics/${topic}`)).json).toMatchObject({
    name: topic,
    configs: { 'retention.ms': '5000000' },
    partitions: [{ partition: 0 }, second],
  })
  expect((await call('GET', `/topics/${topic}/partitions/1`)).json).toEqual(second)
  const offsets = await call('GET', `/topics/${topic}/partitions/1/offsets`)
  expect(offsets.json).toEqual({ beginning_offset: 0, end_offset: 1 })
  expect(offsets.headers.get('content-type')).toBe('application/vnd.kafka.v2+json')
  expect(refusal(await call('GET', `/topics/${'x'.repeat(40_000)}`))).toMatch(/^414/)
  expect(refusal(await call('GET', '/topics/none/partitions'))).toMatch(/^40401/)
  expect(refusal(await call('GET', `/topics/${topic}/partitions/2`))).toMatch(/^40402/)
})

describe('between the proxy and kafkajs', () => {
  const avro = {
    type: 'record',
    name: 'Order',
    fields: [
      { name: 'id', type: 'long' },
      { name: 'note', type: ['null', 'string'] },
      { name: 'price', type: { type: 'bytes', logicalType: 'decimal', precision: 4, scale: 2 } },
    ],
  }
  const proto = `syntax = "proto3"; import "google/protobuf/timestamp.proto";
    message Order { int64 order_id = 1; int32 count = 2; google.protobuf.Timestamp at = 3; }`
  const hex = (text: string) => Buffer.from(text).toString('hex')

  it.each([
    ['binary', undefined, '"AP8="', '00ff'],
    [
      'json',
      undefined,
      '{"id":9223372036854775807,"p":1.10}',
      hex('{"id":9223372036854775807,"p":1.10}'),
    ],
    [
      'avro',
      JSON.stringify(avro),
      '{"id":9223372036854775807,"note":{"string":"a"},"price":"1"}',
      'feffffffffffffffff010202610231',
    ],
    ['jsonschema', '{"type":"object","required":["id"]}', '{"id":1.10}', hex('{"id":1.10}')],
    ['protobuf', proto, '{"orderId":"7","count":0,"at":"1970-01-01T00:00:01Z"}', '0008071a020801'],
  ])('%s keeps its bytes both ways', async (format, schema, json, data) => {
    const topic = await gateway.topic()
    const records = `[{"value":${json},"headers":[{"key":"h","value":"/w=="}]},{"value":null}]`
    const body = `{"records":${records},"value_schema":${JSON.stringify(schema ?? null)}}`
    const answer = await produce(url, topic, format, body)
    const { value_schema_id: id, offsets } = answer.json as Record<string, unknown>
    const stored = { partition: 0, error_code: null, error: null }
    expect(offsets, answer.text).toEqual([0, 1].map((offset) => ({ offset, ...stored })))
    const prefix = schema === undefined ? '' : `00${Number(id).toString(16).padStart(8, '0')}`
    const [first, second] = await read(topic, 2)
    expect(first?.value?.toString('hex')).toBe(prefix + data)
    expect([first?.key, first?.headers, second?.value]).toEqual([null, { h: Buffer.of(255) }, null])

    const other = await gateway.topic()
    await send(other, [{ key: 'k', value: Buffer.from(prefix + data, 'hex') }, { value: null }])
    const instance = await instanceAt(url, { format })
    await instance.subscribe(other)
    const polled = await instance.call('GET', '/records', { headers: { accept: typeOf(format) } })
    const key = format === 'binary' ? '"aw=="' : '"k"'
    const record = (fields: string, offset: number) =>
      `{"topic":"${other}",${fields},"partition":0,"offset":${offset}}`
    expect(polled.text).toBe(
      `[${record(`"key":${key},"value":${json}`, 0)},${record('"key":null,"value":null', 1)}]`,
    )
    expect(polled.headers.get('content-type')).toBe(typeOf(format))
  })

  it('only committed records are read, also compressed ones and without an instance', async () => {
    const topic = await gateway.topic()
    const producer = kafka.producer({ transactionalId: topic })
    await producer.connect()
    for (const end of ['abort', 'commit', 'abort', 'abort', 'commit'] as const) {
      const transaction = await producer.transaction()
      const messages = [{ value: `"${end}"`, headers: { h: ['a', 'b'] } }]
      await transaction.send({ topic, messages, compression: CompressionTypes.GZIP })
      await transaction[end]()
    }
    await producer.disconnect()
    const path = `/topics/${topic}/partitions/0/records?timeout=10000&max_bytes=1&offset=`
    const headers = ['YQ==', 'Yg=='].map((value) => ({ key: 'h', value }))
    expect((await call('GET', `${path}0`, { headers: { accept: typeOf('json') } })).json).toEqual([
      { topic, key: null, value: 'commit', partition: 0, offset: 2, headers },
    ])
    const all = () => call('GET', `/topics/${topic}/partitions/0/records?offset=0`)
    await expect
      .poll(async () => (await all()).json, PATIENCE)
      .toMatchObject([{ offset: 2 }, { offset: 8 }])
    expect(refusal(await call('GET', `${path}99`))).toMatch(
      /^40002 .* has no offset 99: it begins at 0/,
    )
    expect(refusal(await call('GET', path))).toMatch(/^400 the query needs an offset/)
  })
})

describe('producing', () => {
  it('registers schemas with the rules of the registry, and takes their ids', async () => {
    const topic = await gateway.topic()
    const avro = (body: object) => produce(url, topic, 'avro', { records: [{ value: 1 }], ...body })
    const { value_schema_id: id } = (await avro({ value_schema: '"long"' })).json as Record<
      string,
      number
    >
    expect((await avro({ value_schema_id: id })).json).toMatchObject({ value_schema_id: id })
    const refused = async (body: object) => refusal(await avro(body))
    expect(await refused({ value_schema: '"int"' })).toMatch(/^42207 .* incompatible/)
    expect(await refused({ value_schema: '{"type":' })).toMatch(/^42205 Invalid schema/)
    expect(await refused({ value_schema_id: 999 })).toBe('42207 no schema has the id 999')
    expect(await refused({})).toMatch(/^42202/)
    expect(await refused({ records: [{ key: 1 }] })).toMatch(/^42201/)
    const records = [{ value: 1 }, {}, { value: '2' }]
    expect(await refused({ value_schema_id: id, records })).toMatch(
      /^42203 records\[2\].value does not fit/,
    )
    const { json } = await call('GET', `/topics/${topic}/partitions/0/offsets`)
    expect(json).toMatchObject({ end_offset: 2 })
  })

  it.each([
    ['json', '{"records":[', /^400 this is not valid JSON/],
    ['json', '{}\n{}', /^400 .* in line 2, a second value/],
    ['json', Buffer.from('{"records":[{"value":"ä"}]}', 'latin1'), /^400 this is not valid UTF-8/],
    ['json', Buffer.from('\ufeff{"records":[{}]}\r\n', 'utf16le'), /^40401/],
    ['json', '[]', /^422 the body must be an object/],
    ['json', { records: [] }, /^422 records must be a list of at least one/],
    ['json', { records: [{ valeu: 1 }] }, /^422 records\[0\] has no field "valeu".* value/],
    ['json', { records: [{ partition: -1 }] }, /^422 records\[0\].partition must be a whole/],
    ['json', { records: Array(50_001).fill(0) }, /^413 records has more than 50000/],
    ['binary', { records: [{ value: 'no base64' }] }, /^422 records\[0\].value .* Base64/],
    ['json', `{"records":[{"value":"${'\\n'.repeat(6_000_000)}"}]}`, /^413 .* escapes/],
    ['xml', { records: [{}] }, /^415 .* binary, json, avro/],
    ['json', { records: [{}] }, /^40401/],
  ])('refuses a bad request in %s (%#)', async (format, body, expected) => {
    expect(refusal(await produce(url, 'none', format, body))).toMatch(expected)
  })

  it('says which records were stored', async () => {
    const topic = await gateway.topic(1, { 'max.message.bytes': 1_000 })
    const records = [{ value: 1 }, { value: 'x'.repeat(2_000) }, { value: 3, partition: 5 }, {}]
    expect((await produce(url, topic, 'json', { records })).json).toMatchObject({
      offsets: [
        { offset: 0 },
        { offset: null, error_code: 50002 },
        { error_code: 40402 },
        { offset: 1 },
      ],
    })
    const elsewhere = await produce(url, `${topic}/partitions/5`, 'json', { records: [{}] })
    expect(refusal(elsewhere)).toMatch(/^40402/)
  })
})

describe('an instance', () => {
  it('commits what it has returned when it is asked for more, and when it is deleted', async () => {
    const instance = await subscribed(5)
    expect(await instance.values('max_bytes=2')).toEqual([0, 1])
    expect(await committed(instance.group)).toEqual([])
    expect(await instance.values('max_bytes=1')).toEqual([2])
    expect(await committed(instance.group)).toEqual([2])
    expect((await instance.call('DELETE')).status).toBe(204)
    expect(refusal(await instance.call('GET', '/records'))).toMatch(/^40403/)
    const next = await instanceAt(url, {}, { group: instance.group })
    await next.subscribe(instance.topic)
    expect(await next.values()).toEqual([3, 4])
  })

  it("commits Confluent's offsets plus 1, and Redpanda's as they are", async () => {
    const { topic, group, ...instance } = await subscribed(5, { 'auto.commit.enable': 'false' })
    await instance.poll()
    const first = { topic, partition: 0, offset: 1, metadata: 'm' }
    await instance.post('/offsets', { offsets: [first] })
    expect((await instance.call('GET', '/offsets')).json).toEqual({
      offsets: [{ ...first, offset: 2 }],
    })
    await instance.post('/offsets', { partitions: [first] })
    expect(await committed(group)).toEqual([1])
    await instance.post('/offsets')
    expect(await committed(group)).toEqual([5])
    await sendNumbers(topic, [5])
    await instance.poll()
    await instance.call('DELETE')
    expect(await committed(group)).toEqual([5])
  })

  it('reads what arrives after it has subscribed, and waits for it', async () => {
    const instance = await subscribed(2, { 'auto.offset.reset': 'latest' })
    await sendNumbers(instance.topic, [2])
    expect(await instance.values()).toEqual([2])
    const waiting = instance.values()
    expect(
      await instance.values('timeout=20').then(() => sendNumbers(instance.topic, [3])),
    ).toMatchObject({ status: 200 })
    expect(await waiting).toEqual([3])
  })

  it('reads a topic that was created again from its beginning', async () => {
    const { topic, values } = await subscribed(2, { 'auto.offset.reset': 'latest' })
    await deleteTopics(client, [topic])
    await gateway.broker.createTopics([topic])
    await sendNumbers(topic, [7, 8, 9])
    expect(await values()).toEqual([7, 8, 9])
  })

  it('counts headers and empty records against max_bytes', async () => {
    const { topic, poll } = await subscribed(0)
    const large = { headers: [{ key: 'h', value: 'AAAA'.repeat(30) }] }
    await produce(url, topic, 'json', { records: [large, large, ...Array(200).fill({})] })
    expect(await poll('max_bytes=100')).toHaveLength(1)
    expect(await poll('max_bytes=100')).toHaveLength(9)
  })

  it('does not wait for fetch.min.bytes while records are left behind', async () => {
    const { topic, values } = await subscribed(1, { 'fetch.min.bytes': 1_000_000 })
    await send(topic, [{ value: 'not JSON' }])
    expect(await values('timeout=60000')).toEqual([0])
    const large = await subscribed(0, { 'fetch.min.bytes': 3_000_000 })
    for (const _ of numbers(2)) await send(large.topic, [{ value: `"${'x'.repeat(600_000)}"` }])
    expect(await large.poll('timeout=60000')).toHaveLength(1)
  })

  it('replaces its subscription', async () => {
    const instance = await subscribed(1)
    const other = await gateway.topic()
    await sendNumbers(other, [7])
    await instance.subscribe(other)
    expect(await instance.values()).toEqual([7])
  })

  it('seeks in the partitions that it has chosen', async () => {
    const topic = await gateway.topic(2)
    const records = numbers(3).map((value) => ({ value, partition: 1, timestamp: 1_000 * value }))
    await produce(url, topic, 'json', { records })
    const instance = await instanceAt(url, { 'auto.offset.reset': 'none' })
    const partitions = [{ topic, partition: 1 }]
    expect(refusal(await instance.call('GET', '/records'))).toMatch(/^40903 .* neither/)
    await instance.post('/assignments', { partitions })
    expect(await instance.assigned()).toEqual(partitions)
    expect(refusal(await instance.call('GET', '/records'))).toMatch(/^40903 .* no committed offset/)
    await instance.post('/positions/beginning', { partitions })
    expect(await instance.values()).toEqual([0, 1, 2])
    await instance.post('/positions', { offsets: [{ ...partitions[0], offset: 2 }] })
    expect(await instance.values()).toEqual([2])
    const timestamps = [{ ...partitions[0], timestamp: '1970-01-01T00:00:01Z' }]
    await instance.post('/positions', { timestamps })
    expect(await instance.values('max_bytes=1')).toEqual([1])
    await instance.post('/positions/end', { partitions })
    expect(await instance.values('timeout=1')).toEqual([])
    const refused = async (path: string, body: object) =>
      refusal(await instance.call('POST', path, { body }))
    expect(await refused('/positions/end', { partitions: [{ topic, partition: 0 }] })).toMatch(
      /^40903/,
    )
    expect(await refused('/assignments', { partitions: [{ topic, partition: 2 }] })).toMatch(
      /^40402/,
    )
    expect(await refused('/subscription', { topics: [topic] })).toMatch(/^40903 .* exclude/)
  })

  it('keeps the offset of an idle partition that it has chosen from expiring', async () => {
    const properties = { 'ottla.http.consumer.instance.timeout.ms': 7 * 86_400_000 }
    const { broker, client, url, close } = await startGateway({ properties })
    onTestFinished(close)
    await broker.produce('rare', [{ value: 1 }])
    const instance = await instanceAt(url)
    await instance.post('/assignments', { partitions: [{ topic: 'rare', partition: 0 }] })
    expect(await instance.values()).toEqual([1])
    await commitOffsets(client, { groupId: 'idle' }, [{ topic: 'rare', partition: 0, offset: 1 }])
    for (let round = 0; round < 2; round++) {
      expect(await instance.values('timeout=1')).toEqual([])
      await broker.clock.advance('5d')
    }
    await expect.poll(() => committedOffsets(client, 'idle'), PATIENCE).toEqual([])
    expect(await committedOffsets(client, instance.group)).toMatchObject([{ offset: 1 }])
  })

  it('stops at a record that is not in its format, and does not commit it', async () => {
    const { topic, group, ...instance } = await subscribed(1)
    await send(topic, [{ value: '{"cut":' }, { value: '2' }])
    expect(await instance.values()).toEqual([0])
    for (const _ of numbers(2)) {
      const cause = `42203 the value at offset 1 of ${topic}-0 is not JSON`
      expect(refusal(await instance.call('GET', '/records'))).toContain(cause)
    }
    expect(await committed(group)).toEqual([1])
    await instance.post('/positions', { offsets: [{ topic, partition: 0, offset: 2 }] })
    expect(await instance.values()).toEqual([2])
  })

  it('keeps the records of a caller that has hung up', async () => {
    const { topic, group, uri, values } = await subscribed(1)
    await values()
    const abandoned = get(`${uri}/records?timeout=60000`).on('error', () => undefined)
    // The poll has begun once it has committed.
    await expect.poll(() => committed(group), PATIENCE).toEqual([1])
    abandoned.destroy()
    await call('GET', '/brokers')
    await sendNumbers(topic, [1])
    expect(await values()).toEqual([1])
  })

  it('shares the partitions with another, without a gap or a repeat', async () => {
    const topic = await gateway.topic(2)
    const records = numbers(4).map((value) => ({ value, partition: value % 2 }))
    await produce(url, topic, 'json', { records })
    const first = await instanceAt(url)
    await first.subscribe(topic)
    const seen = await first.values('max_bytes=1')
    const second = await instanceAt(url, {}, { group: first.group })
    await second.subscribe(topic)
    for (const { assigned } of [second, first])
      await expect.poll(assigned, PATIENCE).toHaveLength(1)
    seen.push(...(await first.values()), ...(await second.values()))
    expect(seen.sort()).toEqual(numbers(4))
  })

  it('gets a topic that is created later, while the leader of its group does not poll', async () => {
    const leader = await subscribed(0)
    const other = await instanceAt(url, {}, { group: leader.group })
    await other.subscribe('later')
    expect(await other.assigned()).toEqual([])
    await gateway.broker.createTopics(['later'])
    await sendNumbers('later', [7])
    expect(await other.values()).toEqual([7])
  })

  it('does not hold up its group if it is deleted while it begins to join', async () => {
    const first = await subscribed(1)
    const { group, topic } = first
    const [gone, next] = [
      await instanceAt(url, {}, { group }),
      await instanceAt(url, {}, { group }),
    ]
    const slow = gateway.broker.faults.add({ api: 'JoinGroup', times: 1, action: { delayMs: 300 } })
    const joining = gone.call('POST', '/subscription', { body: { topics: [topic] } })
    await expect.poll(() => slow.fired, PATIENCE).toBe(1)
    await Promise.all([gone.call('DELETE'), joining])
    // This join takes as long, and so it comes after the other.
    gateway.broker.faults.add({ api: 'JoinGroup', times: 1, action: { delayMs: 300 } })
    await next.subscribe(topic)
    await first.call('DELETE')
    expect(await next.values()).toEqual([0])
  })

  it('refuses bad settings, a name that is taken, and another format', async () => {
    const create = async (body: object) => refusal(await call('POST', '/consumers/g', { body }))
    expect(await create({ format: 'xml' })).toMatch(/^42204 format must be one of/)
    expect(await create({ 'auto.offset.reset': 'first' })).toMatch(/^42204/)
    expect(await create({ 'auto.comit.enable': false })).toMatch(/^42204 .* auto.commit.enable/)
    const instance = await instanceAt(url, { name: 'a/b c' }, { group: 'g' })
    expect(instance.uri).toBe(`${url}/consumers/g/instances/a%2Fb%20c`)
    expect(await create({ name: 'a/b c' })).toMatch(/^40902/)
    const headers = { accept: typeOf('avro') }
    expect(refusal(await instance.call('GET', '/records', { headers }))).toMatch(/^40601/)
    const body = { topic_pattern: '(' }
    expect(refusal(await instance.call('POST', '/subscription', { body }))).toMatch(
      /^422 topic_pattern/,
    )
  })
})
