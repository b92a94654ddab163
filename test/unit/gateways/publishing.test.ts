import { once } from 'node:events'
import { connect } from 'node:net'
import { gzipSync } from 'node:zlib'
import { Kafka, type KafkaMessage, logLevel, Partitioners } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { BodyRoom } from '../../../src/http/body-room.ts'
import { withoutSecurity } from '../../../src/http/listener-security.ts'
import { RequestBodies } from '../../../src/http/request-bodies.ts'
import { connected } from '../../connected.ts'
import { ManualClock } from '../manual-clock.ts'
import { eventOf, MODES, messageOf } from './cloud-events.ts'
import { startGateway, type TestGateway } from './gateway.ts'
import { expectDescribed } from './openapi.ts'

const MAX_BYTES = 400_000
const JSON_TYPE = 'application/json'
const LINES = 'application/x-ndjson'
const FORM = 'application/x-www-form-urlencoded'

let gateway: TestGateway
beforeAll(async () => {
  const properties = { 'ottla.http.max.body.bytes': MAX_BYTES }
  gateway = await startGateway({ schemaRegistry: true, properties })
})
afterAll(() => gateway.close())

async function post(topic: string, body: unknown, type?: string, query = '', more = {}) {
  const headers = { ...(type === undefined ? {} : { 'content-type': type }), ...more }
  const path = `/v1/topics/${topic}/records`
  const answer = await gateway.call('POST', path + query, { body, headers })
  expectDescribed('POST', path, answer)
  return answer
}

async function values(topic: string) {
  return (await gateway.broker.records(topic)).map(({ value }) => value?.toString('latin1') ?? null)
}

const utf16 = (text: string) => Buffer.from(text, 'utf16le')
const E_ACUTE = '"\xc3\xa9"'

describe('the payload', () => {
  it.each<[string, string | undefined, string | Buffer, (string | null)[], string?]>([
    [
      'a document',
      JSON_TYPE,
      '{ "n": 12345678901234567890.0 }\n',
      ['{ "n": 12345678901234567890.0 }'],
    ],
    [
      'an array',
      JSON_TYPE,
      '[{"a": [1]},\n "x", null, 1e3,]',
      ['{"a": [1]}', '"x"', 'null', '1e3'],
    ],
    ['an empty array', JSON_TYPE, '[]', []],
    ['lines', LINES, '[1]\r\n\r\n[2]\r\n', ['[1]', '[2]']],
    ['lines called JSON', JSON_TYPE, '{"a":1}\n{"a":2}', ['{"a":1}', '{"a":2}']],
    ['lines that curl -d has joined', FORM, '{"a":1}{"a":2}', ['{"a":1}', '{"a":2}']],
    ['an array without a type', undefined, ' [1,2]', ['1', '2']],
    ['a word from curl -d', FORM, 'a=b c', ['a=b c']],
    ['text', 'text/plain', '[1,\n2', ['[1,\n2']],
    ['bytes', 'application/octet-stream', Buffer.of(0xff, 0xfe, 0), ['\xff\xfe\0']],
    ['no bytes', 'text/plain', '', ['']],
    ['a tombstone', FORM, '', [null], '?key=a&tombstones'],
    ['an array as one value', JSON_TYPE, '[1,2]', ['[1,2]'], '?format=jsonl'],
    ['anything as bytes', JSON_TYPE, '{', ['{'], '?format=binary'],
    ['a byte order mark', FORM, '\ufeff["é"]', [E_ACUTE]],
    ['UTF-16', FORM, utf16('\ufeff["é"]'), [E_ACUTE]],
    ['UTF-16 by its name', `${JSON_TYPE}; charset=utf-16be`, utf16('["é"]').swap16(), [E_ACUTE]],
    [
      'long UTF-16',
      JSON_TYPE,
      utf16(`\ufeff"${'😀'.repeat(20_000)}"`),
      [`"${'\xf0\x9f\x98\x80'.repeat(20_000)}"`],
    ],
    ['a charset', `${JSON_TYPE}; charset=ISO-8859-1`, Buffer.from('"é"', 'latin1'), [E_ACUTE]],
  ])('is stored from %s', async (_, type, body, expected, query) => {
    const topic = await gateway.topic()
    expect((await post(topic, body, type, query)).json).toEqual({
      topic,
      stored: expected.length,
      records: expected.map((_, offset) => ({ partition: 0, offset })),
    })
    expect(await values(topic)).toEqual(expected)
  })

  it('may be large and compressed', async () => {
    const topic = await gateway.topic()
    const lines = Array.from({ length: 3_000 }, (_, index) => `[${index},"${'x'.repeat(99)}"]`)
    await post(topic, gzipSync(lines.join('\n')), LINES, '', { 'content-encoding': 'gzip' })
    await post(topic, gzipSync('[]'), LINES, '', { 'content-encoding': 'gzip' })
    expect(await values(topic)).toEqual([...lines, '[]'])
  })
})

describe('bad input', () => {
  const GZIP = { 'content-encoding': 'gzip' }
  it.each<[string | Buffer, string, string, number, string, object?]>([
    ['{"a":1}\r\n{"a":}', LINES, '', 400, 'line 2 is not JSON: a value is expected (column 6)'],
    ['{"a":1\n{"a":2}', LINES, '', 400, 'line 1 is not JSON: in line 2, a comma or }'],
    ["[1,\n{'a':1}]", FORM, '', 400, 'element 2 (line 2) is not JSON: a name in double quotes'],
    ['// exported\n[1]', FORM, '', 400, 'line 1 is not JSON: it has a comment'],
    ['[1,2', JSON_TYPE, '', 400, 'is it cut off?'],
    ['[1]\n[2]', JSON_TYPE, '', 400, 'use format=jsonl'],
    ['12 34', JSON_TYPE, '', 400, 'line 1 is not JSON'],
    [' \n', JSON_TYPE, '', 400, 'the body is empty'],
    ['', FORM, '', 400, 'the body is empty'],
    ['['.repeat(20_000), JSON_TYPE, '', 400, 'more than 10000 deep'],
    [
      Buffer.from('1\n2\n3\n4\n5\n"\xe9"\n7', 'latin1'),
      LINES,
      '',
      400,
      'line 6 is not valid UTF-8',
    ],
    [gzipSync('1'), JSON_TYPE, '', 400, 'Content-Encoding: gzip'],
    ['1', JSON_TYPE, '', 400, 'not valid gzip', GZIP],
    [gzipSync(' '.repeat(MAX_BYTES + 1)), JSON_TYPE, '', 413, 'also when unpacked', GZIP],
    ['1', JSON_TYPE, '', 415, 'only gzip', { 'content-encoding': 'br' }],
    ['1', 'multipart/form-data; boundary=a', '', 415, '--data-binary'],
    [' '.repeat(MAX_BYTES + 1), JSON_TYPE, '', 413, `at most ${MAX_BYTES} bytes`],
    ['1\n'.repeat(100_001), LINES, '', 413, 'at most 100000 records'],
    ['1\n'.repeat(2_000), LINES, `?key=${'k'.repeat(1_000)}`, 413, 'the key and the headers'],
    ['1', JSON_TYPE, '?keyfield=id', 400, 'did you mean key-field?'],
    ['1', JSON_TYPE, '?key=a&key=b', 400, 'key is given twice'],
    ['1', JSON_TYPE, '?partition=-1', 400, 'partition must be a number'],
    ['1', JSON_TYPE, '?partition=1', 404, 'has no such partition'],
    ['{}', JSON_TYPE, `?key-field=${'a.'.repeat(10)}a`, 400, 'at most 10 levels'],
    ['{}', JSON_TYPE, `?key-field=${'a'.repeat(256)}`, 400, 'at most 255 characters'],
    ['[1,\r"ab', JSON_TYPE, '', 400, 'element 2 (line 2) is not JSON: a string has no end'],
    ['1', JSON_TYPE, '?key=J%FCrgen', 400, 'key is not valid UTF-8'],
    ['1', JSON_TYPE, '?header=a', 400, 'NAME=VALUE'],
    [
      '[{"id":1},{"no":2}]',
      JSON_TYPE,
      '?key-field=id',
      422,
      'element 2 (line 1) has no field "id"',
    ],
    ['{"value":1}\n{"id":1}', LINES, '?format=records', 422, 'line 2 has the unknown field "id"'],
    ['{}', JSON_TYPE, '?schema=nothing', 404, 'there is no schema under the subject nothing'],
    ['{"id":"1"}', 'application/cloudevents+json', '', 422, 'needs the string "specversion"'],
    ['1', JSON_TYPE, '', 422, 'needs the header ce-id', { 'ce-specversion': '1.0' }],
  ])('%# stores nothing, and gets its cause', async (body, type, query, status, cause, more) => {
    const topic = await gateway.topic()
    const answer = await post(topic, body, type, query, more)
    expect([answer.status, answer.json]).toMatchObject([
      status,
      { message: expect.stringContaining(cause) },
    ])
    expect(await values(topic)).toEqual([])
  })

  it('is not the name of a topic', async () => {
    for (const name of ['a%20b', 'a'.repeat(40_000)]) {
      expect((await post(name, '1', JSON_TYPE)).text).toContain('the name of a topic has')
    }
    expect((await post('__consumer_offsets', '1', JSON_TYPE)).status).toBe(403)
  })

  it('in some records is an error that says which are stored', async () => {
    const topic = await gateway.topic(1, { 'cleanup.policy': 'compact' })
    const answer = await post(
      topic,
      [{ id: 1 }, { id: null }, { id: 3 }],
      JSON_TYPE,
      '?key-field=id',
    )
    const message =
      'Compacted topic cannot accept message without key (a record of a compacted topic must have a key)'
    expect([answer.status, answer.json]).toEqual([
      422,
      {
        error_code: 422,
        message: `1 of 3 records failed; element 2 (line 1): ${message}`,
        topic,
        stored: 2,
        records: [
          { partition: 0, offset: 0 },
          { error_code: 422, message },
          { partition: 0, offset: 1 },
        ],
      },
    ])
  })
})

describe('large bodies', () => {
  it('have a limit for each client and for all, until they are done', async () => {
    const room = BodyRoom.of(BrokerConfig.of({}).memory, new ManualClock())
    const bodies = new RequestBodies(room, 100_000, 400_000)
    const user = (await withoutSecurity('').logIn({} as never))!
    const read = (remoteAddress: string, bytes: number, until?: Promise<void>) => {
      const request = { remoteAddress, header: () => undefined, body: [Buffer.alloc(bytes)] }
      return bodies.with(request as never, user, async (body) => (await until) ?? body.length)
    }
    let finish = () => {}
    const finished = new Promise<void>((resolve) => {
      finish = resolve
    })
    const held = ['a', 'a', 'b'].map((client) => read(client, 100_000, finished))
    await expect(read('a', 100_000)).rejects.toMatchObject({ status: 503 })
    held.push(read('b', 100_000, finished))
    await expect(read('c', 100_000)).rejects.toMatchObject({ status: 503 })
    expect(await read('a', 1_000)).toBe(1_000)
    finish()
    await Promise.all(held)
    expect(await read('a', 100_000)).toBe(100_000)
  })
})

describe('a record', () => {
  async function consumed(topic: string, count: number): Promise<KafkaMessage[]> {
    const kafka = new Kafka({ brokers: gateway.broker.brokers, logLevel: logLevel.NOTHING })
    const consumer = await connected(kafka.consumer({ groupId: topic, maxWaitTimeInMs: 10 }))
    const messages: KafkaMessage[] = []
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({ eachMessage: async ({ message }) => void messages.push(message) })
    await expect.poll(() => messages, { interval: 5 }).toHaveLength(count)
    return messages
  }

  it('reaches kafkajs with its key, headers and timestamp', async () => {
    const topic = await gateway.topic()
    const body =
      '{"key":"k","value":{"n":9007199254740993},"headers":{"a":"1"},"timestamp":1000}\n{}'
    await post(topic, body, LINES, '?format=records&key=other&header=b%3D%0A%22')
    const b = Buffer.from('\n"')
    expect(await consumed(topic, 2)).toMatchObject([
      {
        key: Buffer.from('k'),
        value: Buffer.from('{"n":9007199254740993}'),
        headers: { a: Buffer.from('1'), b },
        timestamp: '1000',
      },
      { key: Buffer.from('other'), value: null, headers: { b } },
    ])
  })

  it('is refused as a copy from a partition in which its key does not belong', async () => {
    const topic = await gateway.topic(50)
    const body = '{"value":"first"}\n{"key":"ann","value":"copy","partition":0,"offset":0}'
    const answer = await post(topic, body, LINES, '?format=records')
    expect([answer.status, JSON.stringify(answer.json)]).toEqual([
      422,
      expect.stringContaining('a producer puts its key into partition'),
    ])
    expect(await values(topic)).toEqual([])
    await post(topic, body, LINES, '?format=records&repartition')
    expect(await values(topic)).toHaveLength(2)
  })

  it('goes to the partition that kafkajs chooses for its key', async () => {
    const topic = await gateway.topic(7)
    const keys = ['a', 'ü', '42', 'customer-17', 'x y']
    await post(
      topic,
      keys.map((id) => ({ customer: { id } })),
      JSON_TYPE,
      '?key-field=customer.id',
    )
    const kafka = new Kafka({ brokers: gateway.broker.brokers, logLevel: logLevel.NOTHING })
    const createPartitioner = Partitioners.DefaultPartitioner
    const producer = await connected(kafka.producer({ createPartitioner }))
    await producer.send({ topic, messages: keys.map((key) => ({ key, value: '' })) })
    const places = (await gateway.broker.records(topic)).map(
      (each) => `${each.key}@${each.partition}`,
    )
    expect([places.length, new Set(places).size]).toEqual([10, 5])
  })

  it('may come in chunks', async () => {
    const topic = await gateway.topic()
    const { hostname, port } = new URL(gateway.url)
    const socket = connect(Number(port), hostname)
    const head = `POST /v1/topics/${topic}/records?key=J%C3%BCrgen HTTP/1.1\r\nHost: localhost\r\n`
    socket.write(`${head}Transfer-Encoding: chunked\r\n\r\n2\r\n[1\r\n1\r\n]\r\n0\r\n\r\n`)
    const [response] = await once(socket, 'data')
    socket.destroy()
    expect(String(response)).toMatch(/\r\ncontent-length: \d+\r\n/)
    expect(await gateway.broker.records(topic)).toMatchObject([{ key: Buffer.from('Jürgen') }])
  })

  it('creates its topic, and has the time of the broker', async () => {
    gateway.broker.clock.freeze()
    await post('made-on-demand', '1', JSON_TYPE)
    const timestamp = gateway.broker.clock.now()
    gateway.broker.clock.resume()
    expect(await gateway.broker.records('made-on-demand')).toMatchObject([{ timestamp }])
  })

  it('is encoded by the registry, if all fit', async () => {
    const topic = await gateway.topic()
    const register = async (subject: string, schema: unknown) => {
      const url = `${gateway.broker.schemaRegistryUrl}/subjects/${subject}/versions`
      const body = JSON.stringify({ schema: JSON.stringify(schema) })
      const answer = await (await fetch(url, { method: 'POST', body })).json()
      expect(answer).toMatchObject({ id: expect.any(Number) })
      return (answer as { id: number }).id
    }
    const ofKey = await register('ids', 'int')
    const fields = [{ name: 'id', type: 'int' }]
    const ofValue = await register('orders', { type: 'record', name: 'Order', fields })
    const query = '?schema=orders&key-schema=ids&key-field=id'
    expect((await post(topic, '{"id":1}\n{"id":"a"}', LINES, '?schema=orders')).json).toMatchObject(
      {
        error_code: 422,
        message: expect.stringContaining('the value in line 2 does not fit orders'),
      },
    )
    await post(topic, '{"id":3}', FORM, query)
    expect(await gateway.broker.records(topic)).toMatchObject([
      { key: Buffer.of(0, 0, 0, 0, ofKey, 6), value: Buffer.of(0, 0, 0, 0, ofValue, 6) },
    ])
  })
})

describe('a CloudEvent', () => {
  const event = {
    specversion: '1.0',
    id: 'e-1',
    type: 'order.placed',
    source: '/shops/1',
    city: 'Köln',
    subject: '100% tea',
    time: '2024-05-01T12:00:00.000Z',
    partitionkey: 'customer-7',
    trace: 'abc',
    data: { total: 12 },
  }

  async function eventsIn(topic: string) {
    return (await gateway.broker.records(topic)).map((record) => {
      const headers = Object.fromEntries(record.headers.map(({ key, value }) => [key, `${value}`]))
      return eventOf(headers, record.text(), 'ce_')
    })
  }

  it.each(MODES)('is stored in the Kafka binding from %s mode', async (mode) => {
    const topic = await gateway.topic()
    const { headers, body } = messageOf(event, mode, 'ce-')
    await post(topic, body, undefined, '', headers)
    expect(await eventsIn(topic)).toMatchObject([event])
  })

  it('is one record of a batch', async () => {
    const topic = await gateway.topic()
    await post(topic, [event, { ...event, id: 'e-2' }], 'application/cloudevents-batch+json')
    expect(await eventsIn(topic)).toMatchObject(
      ['e-1', 'e-2'].map((id) => ({ id, partitionkey: 'customer-7', data: { total: 12 } })),
    )
  })

  it('has its headers decoded, and its data in one record', async () => {
    const topic = await gateway.topic()
    const headers = {
      ...messageOf(event, 'binary', 'ce-').headers,
      'ce-subject': 'K%C3%B6ln%20%22x%22',
    }
    await post(topic, '[1,2]', undefined, '', headers)
    expect(await eventsIn(topic)).toMatchObject([{ subject: 'Köln "x"', data: [1, 2] }])
  })
})
