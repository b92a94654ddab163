import { once } from 'node:events'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { deleteTopics } from '../../../../src/client/topics.ts'
import { connected } from '../../../connected.ts'
import { httpRequest } from '../../../raw-http.ts'
import { startGateway, type TestGateway } from '../gateway.ts'
import { expectDescribed } from '../openapi.ts'
import { numbers, openSocket, openStream, type RecordEvent, soon } from './clients.ts'

let gateway: TestGateway

beforeAll(async () => {
  const properties = {
    'offsets.topic.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
  }
  gateway = await startGateway({ properties })
})

afterAll(() => gateway.close())

const post = (topic: string, body: unknown[], query = '') =>
  gateway.call('POST', `/v1/topics/${topic}/records?${query}`, { body })
const valuesOf = (records: readonly RecordEvent[]) => records.map(({ value }) => value)

describe('a WebSocket', () => {
  it('publishes in order, with a result for each message, for kafkajs to read', async () => {
    const topic = await gateway.topic()
    const { socket, send, messages } = await openSocket(gateway.url)
    const record = '{"key":"k","value":{"big":12345678901234567890},"headers":{"a":"b\\nc"}}'
    socket.send(`{"type":"publish","topic":"${topic}","ref":0,"record":${record}}`)
    send({ type: 'publish', topic, ref: 1, record: { item: 'tea' } })
    send({ type: 'publish', topic, ref: 2, record: { value: 'x', partition: 9 } })
    send({ type: 'publish', topic, ref: 3, record: { keyBase64: '/w==' } })
    await soon(() => messages).toMatchObject([
      { type: 'published', ref: 0, topic, partition: 0, offset: 0 },
      { type: 'error', ref: 1, error_code: 422 },
      { type: 'error', ref: 2, error_code: 40402 },
      { type: 'published', ref: 3, offset: 1 },
    ])
    const kafka = new Kafka({ brokers: gateway.broker.brokers, logLevel: logLevel.NOTHING })
    const consumer = await connected(kafka.consumer({ groupId: topic, maxWaitTimeInMs: 10 }))
    await consumer.subscribe({ topic, fromBeginning: true })
    const read: unknown[] = []
    await consumer.run({ eachMessage: async ({ message }) => void read.push(message) })
    await soon(() => read).toMatchObject([
      { value: Buffer.from('{"big":12345678901234567890}'), headers: { a: Buffer.from('b\nc') } },
      { key: Buffer.from([0xff]), value: null },
    ])
  })

  it('stores more than it has in flight, also if it closes without waiting', async () => {
    const topic = await gateway.topic()
    const { socket, send } = await openSocket(gateway.url)
    for (const value of numbers(3_000)) send({ type: 'publish', topic, record: { value } })
    socket.close()
    const stored = await gateway.broker.waitForRecords(topic, { count: 3_000 })
    expect(stored.map((record) => record.json())).toEqual(numbers(3_000))
  })

  it('sends no more records than it has credit for, and resumes', async () => {
    const topic = await gateway.topic()
    await post(topic, [0, 1, 2])
    const { ask, send, records, messages } = await openSocket(gateway.url)
    const subscribed = await ask({ type: 'subscribe', topic, from: 'start', credit: 2 })
    expect(subscribed).toMatchObject({ type: 'subscribed', subscription: topic, partitions: 1 })
    await ask({ type: 'subscribe', topic, subscription: 'all', from: 'start' })
    await post(topic, [3, 4, 5])
    const of = (name: string) =>
      messages.filter((each) => each.subscription === name && each.record)
    await soon(() => [of(topic).length, of('all').length]).toEqual([2, 6])
    send({ type: 'credit', subscription: topic, credit: 2 })
    await soon(() => of(topic).map(({ record }) => record!.value)).toEqual([0, 1, 2, 3])
    for (const subscription of [topic, 'all']) await ask({ type: 'unsubscribe', subscription })
    const lastEventId = of(topic).at(-1)!.id
    messages.length = 0
    await ask({ type: 'subscribe', topic, lastEventId, credit: 0 })
    await post(topic, [6, 7, 8])
    for (const _ of numbers(4)) send({ type: 'credit', credit: 1 })
    await soon(() => valuesOf(records())).toEqual([4, 5, 6, 7])
  })

  it('answers bad messages with their cause, and stays open', async () => {
    const topic = await gateway.topic()
    const { socket, messages, ask } = await openSocket(gateway.url)
    await ask({ type: 'subscribe', topic })
    const cases: [message: string | Buffer | object, code: number, cause: string][] = [
      ['{"type":', 400, 'not JSON'],
      ['[]', 400, 'not a JSON object'],
      [Buffer.from([0xff]), 400, 'UTF-8'],
      [{ type: 'sing' }, 400, '"type" is one of'],
      [{ type: 'publish', topic }, 400, '"record" is missing'],
      [{ type: 'publish', ref: {} }, 400, '"ref" is'],
      [{ type: 'subscribe', topic }, 409, 'another name'],
      [{ type: 'subscribe', topic: 'missing' }, 40401, 'no topic missing'],
      [{ type: 'subscribe', topic, form: 'start' }, 400, 'no field "form"'],
      [{ type: 'credit', credit: -1 }, 400, '"credit" is a whole number'],
      [{ type: 'credit', subscription: 'other', credit: 1 }, 404, 'no subscription "other"'],
      [{ type: 'ack', leases: [] }, 400, 'with a group'],
    ]
    for (const [message] of cases) {
      socket.send(
        typeof message === 'string' || Buffer.isBuffer(message) ? message : JSON.stringify(message),
      )
    }
    await soon(() => messages.slice(1)).toEqual(
      cases.map(([, code, cause]) => ({
        type: 'error',
        error_code: code,
        message: expect.stringContaining(cause),
      })),
    )
    socket.ping()
    await once(socket, 'pong')
  })

  it('is closed for a message beyond the limit, and when the gateway closes', async () => {
    const own = await startGateway()
    onTestFinished(own.close)
    const [large, idle] = [await openSocket(own.url), await openSocket(own.url)]
    large.socket.send('x'.repeat(2 * 1024 * 1024 + 1))
    expect((await once(large.socket, 'close'))[0]).toBe(1009)
    const [[code]] = await Promise.all([once(idle.socket, 'close'), own.close()])
    expect(code).toBe(1001)
  })

  it('has the guards of the port, and only its own path', async () => {
    const open = (query: string, options: object) => openSocket(gateway.url, query, options)
    await expect(open('', { origin: 'https://other.example' })).rejects.toThrow('403')
    await expect(open('', { headers: { host: 'other.example' } })).rejects.toThrow('421')
    await expect(open('/other', {})).rejects.toThrow('404')
    const answer = await gateway.call('GET', '/v1/websocket')
    expect(answer.status).toBe(426)
    expectDescribed('GET', '/v1/websocket', answer)
  })

  it.each(['h2c', 'websocket'])('does not take a POST that offers %s', async (upgrade) => {
    const topic = await gateway.topic()
    const headers = { connection: 'Upgrade', upgrade, 'content-type': 'application/json' }
    const url = `${gateway.url}/v1/topics/${topic}/records`
    const { status } = await httpRequest(url, { method: 'POST', headers }, '{"a":1}')
    expect([status, (await gateway.broker.records(topic))[0]?.text()]).toEqual([200, '{"a":1}'])
  })
})

describe('a group', () => {
  const join = (topic: string, query = '') =>
    openStream(`${gateway.url}/v1/topics/${topic}/events?group=of-${topic}&${query}`)
  const settle = async (topic: string, action: string, body: object) => {
    const path = `/v1/topics/${topic}/groups/of-${topic}/${action}`
    const answer = await gateway.call('POST', path, { body })
    expectDescribed('POST', path, answer)
    return answer.json
  }

  it('shares the records among streams and sockets, each within its prefetch', async () => {
    const topic = await gateway.topic(2)
    const stream = await join(topic, 'prefetch=3')
    const socket = await openSocket(gateway.url)
    await socket.ask({ type: 'subscribe', topic, group: `of-${topic}`, prefetch: 2 })
    await post(topic, numbers(10))
    const ofStream = () => stream.records.map(({ data }) => data)
    await soon(() => [ofStream().length, socket.records().length]).toEqual([3, 2])
    const [lease = '', ...others] = ofStream().map((record) => record.lease)
    expect(await settle(topic, 'ack', { leases: [lease, lease, 'x'] })).toEqual({
      results: [true, false, false].map((applied) => ({ lease: expect.any(String), applied })),
    })
    await settle(topic, 'ack', { leases: others })
    const leases = socket.records().map((record) => record.lease)
    expect(await socket.ask({ type: 'ack', leases })).toMatchObject({
      type: 'settled',
      results: [{ applied: true }, { applied: true }],
    })
    await soon(() => [ofStream().length, socket.records().length]).toEqual([6, 4])
    expect(valuesOf([...ofStream(), ...socket.records()]).sort()).toEqual(numbers(10))
  })

  it('gets a record again that is released or not acknowledged in time, but not a rejected one', async () => {
    const topic = await gateway.topic()
    await post(
      topic,
      ['a', 'b', 'c', 'd'].map((value) => ({ value })),
      'format=records',
    )
    const stream = await join(topic, 'from=start')
    await stream.has(4)
    const [released, rejected, shortened, kept] = stream.records.map(({ data }) => data.lease)
    await settle(topic, 'reject', { leases: [rejected] })
    await settle(topic, 'release', { leases: [released] })
    await settle(topic, 'extend', { leases: [shortened], leaseMs: 100 })
    await soon(() => stream.records.slice(4).map(({ data }) => data)).toMatchObject([
      { value: 'a', deliveryCount: 2 },
      { value: 'c', deliveryCount: 2 },
    ])
    stream.source.close()
    expect(await settle(topic, 'ack', { leases: [shortened, kept] })).toMatchObject({
      results: [{ applied: false }, { applied: true }],
    })
  })

  it('has room again when a lease expires', async () => {
    const topic = await gateway.topic()
    const stream = await join(topic, 'prefetch=1&leaseMs=100')
    await post(topic, [7])
    await stream.has(2)
    expect(stream.records[1]!.data).toMatchObject({ value: 7, deliveryCount: 2 })
  })

  it('in order per key has one record of a key out at a time', async () => {
    const topic = await gateway.topic()
    const stream = await join(topic, 'order=key')
    const body = ['a', 'a', 'b'].map((key, value) => ({ key, value }))
    await post(topic, body, 'format=records')
    await soon(stream.values).toEqual([0, 2])
    await settle(topic, 'ack', { leases: [stream.records[0]!.data.lease] })
    await soon(stream.values).toEqual([0, 2, 1])
  })

  it('acknowledges by itself what it has sent, if asked to, and what its filter leaves out', async () => {
    const topic = await gateway.topic()
    const stream = await join(topic, 'ack=auto&prefetch=2&order=key&key=a')
    const body = numbers(10).map((value) => ({ key: value % 2 ? 'a' : 'b', value }))
    await post(topic, body, 'format=records')
    await soon(stream.values).toEqual([1, 3, 5, 7, 9])
    expect(stream.records[0]!.data).not.toHaveProperty('lease')
    const other = await gateway.call(
      'GET',
      `/v1/topics/${topic}/events?group=of-${topic}&order=key`,
    )
    expect(other).toMatchObject({ status: 409, text: expect.stringContaining('another filter') })
  })

  it('takes another filter when the last subscriber has left', async () => {
    const topic = await gateway.topic()
    const { ask } = await openSocket(gateway.url)
    for (const key of ['a', 'b']) {
      const subscribe = async () =>
        (await ask({ type: 'subscribe', topic, group: topic, key })).type
      await soon(subscribe).toBe('subscribed')
      await ask({ type: 'unsubscribe' })
    }
  })

  it('ends when its topic is deleted', async () => {
    const topic = await gateway.topic()
    const stream = await join(topic)
    await deleteTopics(gateway.client, [topic])
    await soon(() => stream.noticed('failure')).toMatchObject([{ error_code: 40401 }])
  })

  it('is not read for an image on a page of another site', async () => {
    const url = `${gateway.url}/v1/topics/${await gateway.topic()}/events?group=g`
    const headers = { 'sec-fetch-site': 'cross-site' }
    expect((await httpRequest(url, { headers })).status).toBe(403)
  })

  it.each([
    [{}, '"leases" is a list'],
    [{ leases: numbers(1_001).map(String) }, 'at most 1000'],
    [{ leases: [], delayMs: 'soon' }, '"delayMs" is a whole number'],
    [{ leases: [], delay: 5 }, 'no field "delay"'],
  ])('refuses a malformed settlement', async (body, cause) => {
    expect(await settle('any', 'release', body)).toEqual({
      error_code: 400,
      message: expect.stringContaining(cause),
    })
  })
})
