import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { CompressionTypes, Kafka, logLevel, Partitioners, type Producer } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { deleteRecords } from '../../../../src/client/records-deletion.ts'
import { createPartitions, deleteTopics } from '../../../../src/client/topics.ts'
import { Cursor } from '../../../../src/gateways/http/events/cursor.ts'
import { connected } from '../../../connected.ts'
import { startGateway, type TestGateway } from '../gateway.ts'
import { expectDescribed, validatorAt } from '../openapi.ts'
import { numbers, openStream, soon } from './clients.ts'

let gateway: TestGateway
let kafka: Kafka
let producer: Producer
const createPartitioner = Partitioners.DefaultPartitioner

beforeAll(async () => {
  gateway = await startGateway({ properties: { 'transaction.state.log.num.partitions': 1 } })
  kafka = new Kafka({
    brokers: gateway.broker.brokers,
    logLevel: logLevel.NOTHING,
    retry: { initialRetryTime: 10, retries: 12 },
  })
  producer = kafka.producer({ createPartitioner })
  await producer.connect()
})

afterAll(async () => {
  await producer.disconnect()
  await gateway.close()
})

const urlOf = (topic: string, query = '') => `${gateway.url}/v1/topics/${topic}/events?${query}`
const follow = (topic: string, query?: string, headers?: Record<string, string>) =>
  openStream(urlOf(topic, query), headers)
const resume = (topic: string, id: string) => follow(topic, '', { 'last-event-id': id })
const send = (topic: string, values: readonly number[], partitions = 1) =>
  producer.send({
    topic,
    messages: values.map((value) => ({ value: `${value}`, partition: value % partitions })),
  })
const sorted = (values: unknown[]) => values.map(Number).sort((a, b) => a - b)

describe('an event stream', () => {
  it('has whatever kafkajs wrote, and users text stays text', async () => {
    const topic = await gateway.topic()
    const stream = await follow(topic)
    const text = 'a\n\nid: 7\revent: failure\r\ndata: \u2028 b'
    const messages = [
      { key: text, value: text, headers: { [text]: text } },
      { key: null, value: null },
      { key: Buffer.from([0xff]), value: Buffer.from([0xfe]) },
      {
        value: '{\n"big": 12345678901234567890}',
        headers: { a: ['1', '2'], b: Buffer.from([0xff]) },
      },
    ]
    await producer.send({ topic, messages, compression: CompressionTypes.GZIP })
    await stream.has(4)
    const headerList = [
      { key: 'a', value: '1' },
      { key: 'a', value: '2' },
      { key: 'b', valueBase64: '/w==' },
    ]
    expect(stream.records.map(({ data }) => data)).toMatchObject([
      { topic, offset: 0, key: text, value: text, valueType: 'text', headers: { [text]: text } },
      { key: null, value: null, valueType: 'null' },
      { keyBase64: '/w==', valueBase64: '/g==', valueType: 'binary' },
      { valueType: 'json', headerList },
    ])
    expect(stream.records[3]!.text).toContain('12345678901234567890')
    const isDescribed = validatorAt('components', 'schemas', 'RecordEvent')!
    expect(stream.records.filter(({ data }) => !isDescribed(data))).toEqual([])
    expect(stream.notices).toMatchObject([{ type: 'subscribed', data: { topic, partitions: 1 } }])
  })

  it('has only the place of a record that is too large, and goes on', async () => {
    const topic = await gateway.topic()
    const messages = [{ value: Buffer.alloc(11 * 1024 * 1024) }, { value: '1' }]
    await producer.send({ topic, messages, compression: CompressionTypes.GZIP })
    const { records, has } = await follow(topic, 'from=start')
    await has(2)
    expect(records.map(({ data }) => data)).toMatchObject([
      { offset: 0, valueType: 'oversized', value: null },
      { offset: 1, value: 1 },
    ])
  })

  it('begins at the start, at the end, or at a time', async () => {
    const topic = await gateway.topic(2)
    const nowMs = Date.now()
    const at = (value: number) => ({ value: `${value}`, timestamp: `${nowMs + value * 1_000}` })
    await producer.send({ topic, messages: numbers(3).map((n) => ({ partition: 0, ...at(n) })) })
    await producer.send({ topic, messages: [{ partition: 1, ...at(-1) }] })
    const inZone = new Date(nowMs + 2_000 + 3_600_000).toISOString().replace('Z', '+01:00')
    const starts = ['start', 'end', `${nowMs + 1_000}`, inZone]
    const streams = await Promise.all(starts.map((from) => follow(topic, `from=${from}`)))
    await send(topic, [9], 2)
    await soon(() => streams.map(({ values }) => sorted(values()))).toEqual([
      [-1, 0, 1, 2, 9],
      [9],
      [1, 2, 9],
      [2, 9],
    ])
  })

  it('resumes after any event, also the first, without gap or repeat', async () => {
    const topic = await gateway.topic(3)
    const first = await follow(topic)
    await send(topic, numbers(9), 3)
    await first.has(9)
    const ids = [first.notices[0]!, ...first.records].map(({ id }) => id)
    const resumed = await Promise.all(
      ids.map((id, at) =>
        at % 2 ? resume(topic, id) : follow(topic, `from=end&lastEventId=${id}`),
      ),
    )
    await send(topic, [9, 10, 11], 3)
    await first.has(12)
    await soon(() => resumed.map(({ values }) => sorted(values()))).toEqual(
      ids.map((_, at) => sorted(first.values().slice(at))),
    )
  })

  it('resumes in partitions that were added, and has a thousand', async () => {
    const topic = await gateway.topic()
    const { notices, source } = await follow(topic)
    source.close()
    await createPartitions(gateway.client, [{ name: topic, partitionCount: 1_000 }])
    const body = numbers(200).map((value) => ({ value, partition: value * 5 }))
    await gateway.call('POST', `/v1/topics/${topic}/records?format=records`, { body })
    const first = await resume(topic, notices[0]!.id)
    await first.has(200)
    const second = await resume(topic, first.records[149]!.id)
    await second.has(50)
    expect(sorted([...first.values().slice(0, 150), ...second.values()])).toEqual(numbers(200))
  })

  it('has committed records only, live and from the log', async () => {
    const topic = await gateway.topic()
    const live = await follow(topic)
    const writer = await connected(kafka.producer({ createPartitioner, transactionalId: topic }))
    for (const [value, end] of [
      [0, 'abort'],
      [1, 'commit'],
      [2, 'abort'],
      [3, 'commit'],
    ] as const) {
      const transaction = await writer.transaction()
      await transaction.send({ topic, messages: [{ value: `${value}` }] })
      await transaction[end]()
    }
    await live.has(2)
    const streams = [
      live,
      await follow(topic, 'from=start'),
      await resume(topic, live.records[0]!.id),
    ]
    await send(topic, [4])
    await soon(() => streams.map(({ values }) => values())).toEqual([
      [1, 3, 4],
      [1, 3, 4],
      [3, 4],
    ])
  })

  it('resumes in a gap of compaction', async () => {
    const own = await startGateway()
    onTestFinished(own.close)
    const configs = {
      'cleanup.policy': 'compact',
      'segment.ms': 1_000,
      'min.cleanable.dirty.ratio': 0,
    }
    const topic = await own.topic(1, configs)
    const url = `${own.url}/v1/topics/${topic}/events`
    const post = (key: string, body: number[]) =>
      own.call('POST', `/v1/topics/${topic}/records?key=${key}`, { body })
    const live = await openStream(url)
    await post('a', numbers(5))
    await live.has(5)
    await own.broker.clock.advance('1m')
    await post('b', [5])
    await soon(async () => {
      await own.broker.clock.advance('1m')
      return (await own.broker.records(topic)).length
    }).toBe(2)
    const resumed = await openStream(url, { 'last-event-id': live.records[1]!.id })
    await soon(resumed.values).toEqual([4, 5])
    expect(resumed.noticed('gap')).toEqual([])
  })

  it('says which records retention has removed', async () => {
    const topic = await gateway.topic()
    const first = await follow(topic)
    await send(topic, numbers(5))
    await first.has(5)
    await deleteRecords(gateway.client, [{ topic, partition: 0, offset: 3 }])
    const resumed = await resume(topic, first.records[0]!.id)
    await soon(resumed.values).toEqual([3, 4])
    expect(resumed.noticed('gap')).toMatchObject([
      { reason: 'removed', partition: 0, from: 1, to: 3 },
    ])
  })

  it('says that a position is beyond the end of the log', async () => {
    const topic = await gateway.topic()
    const { tag } = Cursor.parse((await follow(topic)).notices[0]!.id)
    const resumed = await resume(topic, new Cursor(tag, [50]).id)
    await send(topic, [1])
    await soon(resumed.values).toEqual([1])
    expect(resumed.noticed('gap')).toMatchObject([{ reason: 'truncated', from: 50, to: 0 }])
  })

  it('drops the partitions of an id that the topic does not have', async () => {
    const topic = await gateway.topic()
    const honest = await follow(topic)
    const { tag } = Cursor.parse(honest.notices[0]!.id)
    const forged = [numbers(20_000).fill(0), numbers(2_000)]
    const streams = await Promise.all(forged.map((each) => resume(topic, new Cursor(tag, each).id)))
    await send(topic, [1])
    await Promise.all([honest, ...streams].map(({ has }) => has(1)))
    for (const { records } of streams) expect(records[0]!.id).toBe(honest.records[0]!.id)
    expect(streams.map(({ noticed }) => noticed('gap'))).toMatchObject([
      [],
      [{ reason: 'truncated' }],
    ])
  })

  it('ends when its topic is deleted, and tells a new one of that name from it', async () => {
    const topic = await gateway.topic()
    const first = await follow(topic)
    await send(topic, [0, 1])
    await first.has(2)
    await deleteTopics(gateway.client, [topic])
    await gateway.broker.createTopics([topic])
    await send(topic, [5, 6, 7])
    await soon(() => first.noticed('failure')).toMatchObject([{ error_code: 40401 }])
    first.source.close()
    const resumed = await resume(topic, first.records[1]!.id)
    await soon(resumed.values).toEqual([5, 6, 7])
    expect(resumed.noticed('gap')).toMatchObject([{ reason: 'recreated' }])
  })

  it('selects by key and headers, and has some fields only', async () => {
    const topic = await gateway.topic()
    const filter = encodeURIComponent('headers.city = "Köln" AND NOT key = "b"')
    const queries = ['key=a&key=%C3%A4', `filter=${filter}`, 'key=b&fields=at.x']
    const live = await Promise.all(queries.map((query) => follow(topic, query)))
    const messages = ['a', 'b', 'ä', 'c'].map((key, n) => ({
      key,
      value: JSON.stringify({ n, at: { x: n, y: 0 } }),
      headers: { city: n === 0 ? 'Bonn' : 'Köln' },
    }))
    await producer.send({ topic, messages })
    const later = await Promise.all(queries.map((query) => follow(topic, `from=start&${query}`)))
    for (const streams of [live, later]) {
      await soon(() => streams.map(({ records }) => records.map(({ data }) => data.key))).toEqual([
        ['a', 'ä'],
        ['ä', 'c'],
        ['b'],
      ])
      expect(streams[2]!.values()).toEqual([{ at: { x: 1 } }])
    }
  })

  it('that is not read holds up no other, and gets everything later', async () => {
    const topic = await gateway.topic(2)
    const [response] = (await once(get(urlOf(topic, 'fields=n,pad')), 'response')) as [
      IncomingMessage,
    ]
    onTestFinished(() => void response.destroy())
    const quick = await follow(topic, 'fields=n')
    // More than the buffers of both sockets and the feed hold together.
    const pad = 'x'.repeat(50_000)
    for (const round of numbers(20)) {
      const value = (n: number) => JSON.stringify({ n, pad })
      const messages = numbers(16, round * 16).map((n) => ({ value: value(n), partition: n % 2 }))
      await producer.send({ topic, messages })
    }
    await quick.has(320)
    const seen: number[] = []
    let rest = ''
    let last: Promise<unknown> | undefined
    for await (const chunk of response) {
      const events = (rest + chunk).split('\n\n')
      rest = events.pop()!
      for (const event of events)
        seen.push(...(/"n":(\d+)/.exec(event)?.slice(1).map(Number) ?? []))
      if (seen.length === 320)
        last ??= producer.send({ topic, messages: [{ value: '{"n":320}', partition: 0 }] })
      if (seen.length > 320) break
    }
    await last
    for (const parity of [0, 1]) {
      const isOwn = (n: number) => n % 2 === parity
      expect(seen.filter(isOwn)).toEqual(numbers(321).filter(isOwn))
    }
  })

  it('catches up with a topic that is being written, in a crowd', async () => {
    const topic = await gateway.topic(8)
    await send(topic, numbers(800), 8)
    const opening = Promise.all(numbers(4).map(() => follow(topic, 'from=start')))
    for (const round of numbers(10)) await send(topic, numbers(8, 800 + round * 8), 8)
    for (const { has, values } of await opening) {
      await has(880)
      expect(sorted(values())).toEqual(numbers(880))
    }
  })

  it('shares one reader with all others of its topic', async () => {
    const topic = await gateway.topic()
    const streams = await Promise.all(numbers(30).map(() => follow(topic)))
    gateway.broker.recorder.clear()
    await send(topic, [1])
    await soon(() => streams.flatMap(({ values }) => values()).length).toBe(30)
    const { requests } = gateway.broker.recorder
    expect(requests.filter(({ api }) => api === 'Fetch').length).toBeLessThan(10)
  })

  it.each([
    ['from=yesterday', 400, '"from" is start, end'],
    ['from=2026-13-01', 400, '"from" is start, end'],
    ['from=start&from=end', 400, '"from" is given twice'],
    ['filtr=x', 400, 'filter'],
    ['filter=key', 400, 'the filter ends, where it needs = or !='],
    ['group=g&key=m%FCller', 400, '"key" is not valid UTF-8'],
    ['filter=key="m%FCller"', 400, '"filter" is not valid UTF-8'],
    ['fields=a..b', 400, '"fields" is a list of names'],
    ['lastEventId=7', 400, 'not the id of an event'],
    ['order=key', 400, '"order" needs a group'],
    ['group=', 400, '"group" is a name'],
    ['group=g&from=0', 400, '"from" is start or end in a group'],
    ['group=g&prefetch=0', 400, '"prefetch" is a whole number from 1 to 1000'],
    ['', 404, 'there is no topic missing'],
    ['key=%EF%BF%BD', 404, 'there is no topic missing'],
    ['group=g', 404, 'there is no topic missing'],
  ])('with %s is refused with %i', async (query, status, message) => {
    const path = `/v1/topics/missing/events?${query}`
    const answer = await gateway.call('GET', path)
    expect(answer).toMatchObject({ status, json: { message: expect.stringContaining(message) } })
    expectDescribed('GET', path, answer)
  })
})
