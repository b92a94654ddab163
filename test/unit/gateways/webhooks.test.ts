import { Kafka, logLevel, type Message, Partitioners, type Producer } from 'kafkajs'
import { Webhook } from 'standardwebhooks'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { listGroups } from '../../../src/client/groups.ts'
import { deleteRecords } from '../../../src/client/records-deletion.ts'
import { createPartitions, deleteTopics, listTopics } from '../../../src/client/topics.ts'
import {
  type NewSubscription,
  type Subscriptions,
  subscriptionsAt,
} from '../../../src/embed/contract/subscriptions.ts'
import { type Answer, type Received, type Receiver, startReceiver } from '../../receiver.ts'
import { tool } from '../cli/tools/tool-run.ts'
import { type LogLine, recordingLogger } from '../recording-logger.ts'
import { eventOf, MODES, messageOf } from './cloud-events.ts'
import { startGateway, type TestGateway } from './gateway.ts'

const SECRET = `whsec_${Buffer.alloc(24, 7).toString('base64')}`
const HOUR_MS = 3_600_000

const lines: LogLine[] = []
let gateway: TestGateway
let receiver: Receiver
let subscriptions: Subscriptions
let producer: Producer

beforeAll(async () => {
  const properties = { 'ottla.webhooks.max.subscriptions': 2, 'ottla.webhooks.max.concurrency': 50 }
  gateway = await startGateway({ logger: recordingLogger(lines), properties })
  receiver = await startReceiver()
  subscriptions = subscriptionsAt(gateway.url)
  const kafka = new Kafka({ brokers: gateway.broker.brokers, logLevel: logLevel.NOTHING })
  producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
})

afterEach(async () => {
  gateway.broker.clock.resume()
  for (const { name } of await subscriptions.list()) await subscriptions.delete(name)
  expect(JSON.stringify(lines)).not.toContain('whsec_')
  expect(lines.splice(0).filter(({ level }) => level === 'error')).toEqual([])
})

afterAll(async () => {
  await producer.disconnect()
  await gateway.close()
  await receiver.close()
})

const soon = <Value>(read: () => Value) => expect.poll(read, { interval: 10 })

/** Subscribes a new hook, by default to a new topic. */
async function subscribe(answer?: Answer, settings: Partial<NewSubscription> = {}) {
  const topic = settings.topic ?? (await gateway.topic())
  const hook = receiver.hook(answer)
  const name = settings.name ?? `of-${topic}`
  const created = await subscriptions.create({ name, topic, url: hook.url, ...settings })
  return {
    ...{ name, topic, hook, created },
    send: (...messages: (string | Message)[]) => send(topic, ...messages),
    state: () => subscriptions.describe(name),
  }
}

function send(topic: string, ...given: (string | Message)[]) {
  const messages = given.map((each) => (typeof each === 'string' ? { value: each } : each))
  return producer.send({ topic, messages })
}

function verified(secret: string, { body, headers }: Received): unknown {
  return new Webhook(secret).verify(body, headers as Record<string, string>)
}

const kindsOf = ({ notices }) => notices.map(({ kind }) => kind)
const numbers = (count: number) => Array.from({ length: count }, (_, index) => index)
const attemptsOf = (requests: Received[]) => requests.map(({ headers }) => headers['ottla-attempt'])

describe('a gateway without subscriptions', () => {
  it('creates no topic and no group', async () => {
    expect(await subscriptions.list()).toEqual([])
    const topics = (await listTopics(gateway.client)).map(({ name }) => name)
    expect([topics, await listGroups(gateway.client)]).toEqual([['__consumer_offsets'], []])
  })
})

describe('the headers of a user', () => {
  it('are sent, never shown, and follow to no other URL', async () => {
    const headers = { Authorization: 'Bearer t0ken', 'User-Agent': 'shop' }
    const { name, hook, created, send, state } = await subscribe(undefined, { headers })
    await subscriptions.change(name, { url: hook.url, concurrency: 2 })
    await send('1')
    const [request] = await hook.received(1)
    expect(request!.headers).toMatchObject({ authorization: 'Bearer t0ken', 'user-agent': 'shop' })
    await soon(state).toMatchObject({ lag: 0, headerNames: ['authorization', 'user-agent'] })
    expect(JSON.stringify([created, await subscriptions.list(), lines])).not.toContain('t0ken')
    const other = receiver.hook()
    await expect(subscriptions.change(name, { url: other.url })).rejects.toThrow('given again')
    await subscriptions.change(name, { url: other.url, headers: {} })
    await send('2')
    expect((await other.received(1))[0]!.headers).not.toHaveProperty('authorization')
  })

  it.each([
    ['printable', { a: 't0ken\r\nb: 1' }],
    ['printable', { a: 1 }],
    ['names', { 'a: t0ken': '' }],
    ['reserved', { Host: 't0ken' }],
    ['reserved', { 'Content-Length': '0' }],
    ['reserved', { 'webhook-id': 't0ken' }],
    ['twice', { a: 't0ken', A: 't0ken' }],
    ['8192 bytes', { a: 't0ken'.repeat(2_000) }],
    ['at most 20', Object.fromEntries(numbers(21).map((n) => [n, 't0ken']))],
    ['object', ['t0ken']],
  ])('are refused without being quoted: %s', async (reason, headers) => {
    const body = { name: 'no', topic: 'no', url: receiver.hook().url, headers }
    const { status, text } = await gateway.call('POST', '/v1/subscriptions', { body })
    expect([status, text]).toEqual([422, expect.stringContaining(reason)])
    expect(text).not.toContain('t0ken')
  })
})

describe('a stored CloudEvent', () => {
  const event = {
    specversion: '1.0',
    id: 'e-1',
    time: '2024-05-01T12:00:00.000Z',
    source: '/shop',
    type: 'paid',
    tenant: 'a',
    datacontenttype: 'application/json',
    data: { id: 42 },
  }

  it.each(MODES)('arrives as one in %s mode, if wanted', async (mode) => {
    const { topic, hook, created, send } = await subscribe(undefined, {
      cloudEvents: true,
      concurrency: 1,
    })
    const plain = await subscribe(undefined, { topic, name: 'plain' })
    await gateway.call('POST', `/v1/topics/${topic}/records`, messageOf(event, mode, 'ce-'))
    const { headers, body } = messageOf(event, mode, 'ce_')
    await send({ headers, value: body }, 'no event')
    const [ofHttp, ofKafka, other] = await hook.received(3)
    for (const request of [ofHttp!, ofKafka!]) {
      verified(created.secret, request)
      const got = eventOf(request.headers, String(request.body), 'ce-')
      const { id, time, source, type, tenant, data } = event
      expect(got).toMatchObject({ id, time, source, type, tenant, data })
    }
    expect(other!.event()).toMatchObject({ value: 'no event' })
    for (const request of await plain.hook.received(3))
      expect(request.event()).toMatchObject({ topic })
  })

  it('has its attributes encoded, also in a redrive', async () => {
    const { name, hook, send, state } = await subscribe(() => 500, {
      cloudEvents: true,
      maxAttempts: 1,
    })
    const headers = {
      ...messageOf(event, 'binary', 'ce_').headers,
      ce_subject: '€😀 "%\r\n',
      'ce_a\nb': '',
    }
    await send({ headers, value: null })
    await soon(state).toMatchObject({ deadLetters: 1 })
    await subscriptions.redrive(name)
    for (const request of await hook.received(2)) {
      expect(request.headers['ce-subject']).toBe('%E2%82%AC%F0%9F%98%80%20%22%25%0D%0A')
    }
  })
})

describe('records that are removed', () => {
  const trim = (topic: string, offset: number) =>
    deleteRecords(gateway.client, [{ topic, partition: 0, offset }])

  it('are lost unless they are delivered, also by a request in progress', async () => {
    const answers: ((status: number) => void)[] = []
    const { topic, hook, send, state } = await subscribe(
      () => new Promise((resolve) => answers.push(resolve)),
      { retryDelaysMs: [HOUR_MS] },
    )
    await send('1', '2', '3', '4')
    await hook.received(4)
    for (const status of [500, 200]) answers.shift()!(status)
    await soon(state).toMatchObject({ lag: 3, lostRecords: 0 })
    await trim(topic, 4)
    await soon(state).toMatchObject({ lag: 2, lostRecords: 1 })
    for (const status of [500, 200]) answers.shift()!(status)
    await soon(state).toMatchObject({ lag: 0, lostRecords: 2 })
  })

  it('are told of once if they are dead letters', async () => {
    const { name, send, state, created } = await subscribe(() => 500, { maxAttempts: 1 })
    const told = () =>
      lines.flatMap(({ fields }) => (fields.subscription ? (fields.count ?? []) : []))
    await send('1', '2', '3')
    await soon(state).toMatchObject({ lag: 0, deadLetters: 3 })
    await subscriptions.pause(name)
    await trim(created.deadLetterTopic, 2)
    await soon(state).toMatchObject({
      deadLetters: 1,
      lastFailure: { reason: expect.stringContaining('removed before a redrive: 2 from dlq.') },
    })
    await trim(created.deadLetterTopic, 3)
    await subscriptions.redrive(name)
    expect(told()).toEqual([2, 1])
  })

  it('are told of during a pause, also with their whole topic', async () => {
    const [trimmed, deleted] = [await subscribe(), await subscribe()]
    for (const { name } of [trimmed, deleted]) await subscriptions.pause(name)
    await trimmed.send('1', '2', '3')
    await trim(trimmed.topic, 2)
    await deleteTopics(gateway.client, [deleted.topic])
    await gateway.broker.createTopics([deleted.topic])
    await soon(() => lines.filter(({ fields }) => fields.lostRecords)).toMatchObject([
      { level: 'warn', fields: { groupId: trimmed.created.group, lostRecords: 2 } },
    ])
    expect(await trimmed.state()).toMatchObject({ lag: 1, lostRecords: 2 })
    await soon(deleted.state).toMatchObject({
      lastFailure: { reason: expect.stringContaining('the topic was deleted') },
    })
    const kindsAfterResume = async () => kindsOf(await subscriptions.resume(trimmed.name))
    expect([await kindsAfterResume(), await kindsAfterResume()]).toEqual([['lost-records'], []])
    expect(kindsOf(await subscriptions.resume(deleted.name))).toEqual(['lost-records'])
    await subscriptions.resume(deleted.name)
    expect(kindsOf(await deleted.state())).toEqual([])
  })
})

describe('a webhook', () => {
  it('has a notice while it fails, and another until its dead letters are delivered', async () => {
    const statuses = [500]
    const { name, send, state } = await subscribe(() => statuses.pop() ?? 200, { maxAttempts: 1 })
    const kinds = () => state().then(kindsOf)
    await send('1')
    await soon(kinds).toEqual(['failed', 'dead-letters'])
    await send('2')
    await soon(kinds).toEqual(['dead-letters'])
    await subscriptions.redrive(name)
    await soon(kinds).toEqual([])
  })

  it('gets the records of a new partition', async () => {
    const { topic, hook, send } = await subscribe()
    await send('1')
    await hook.received(1)
    await createPartitions(gateway.client, [{ name: topic, partitionCount: 2 }])
    await gateway.broker.produce(topic, [{ partition: 1, value: '2' }])
    await soon(hook.values).toEqual([1, 2])
  })

  it('says so when too many records wait', async () => {
    const topic = await gateway.topic(1, { 'ottla.delivery.max.delay.ms': HOUR_MS })
    const { send, state } = await subscribe(undefined, { topic })
    const headers = { 'ottla-deliver-at': `${gateway.broker.clock.now() + HOUR_MS}` }
    await send(...numbers(12_001).map(() => ({ value: '', headers })))
    await soon(state).toMatchObject({ problem: expect.stringContaining('too many records') })
  })

  it('gets what is written after its creation, signed with a secret that is shown once', async () => {
    const topic = await gateway.topic()
    await send(topic, 'before')
    const { hook, created, state } = await subscribe(undefined, { topic })
    await send(topic, { key: 'k', value: '{"id":9007199254740993}', headers: { type: 'paid' } })
    const [request] = await hook.received(1)
    expect(verified(created.secret, request!)).toMatchObject({
      ...{ topic, partition: 0, offset: 1, key: 'k', headers: { type: 'paid' } },
    })
    expect(request!.body.toString()).toContain('"value":{"id":9007199254740993}')
    expect(() => verified(SECRET, request!)).toThrow()
    await soon(state).toMatchObject({ state: 'active', lag: 0, deadLetters: 0, lastFailure: null })
    expect(JSON.stringify([await state(), await subscriptions.list()])).not.toContain('whsec_')
    expect(hook.requests).toHaveLength(1)
  })

  it('can start earlier, filter, and get raw values, but nothing aborted', async () => {
    const topic = await gateway.topic()
    const bytes = Buffer.from([0xff, 0, 1])
    const kafka = new Kafka({ brokers: gateway.broker.brokers, logLevel: logLevel.NOTHING })
    const other = kafka.producer({
      transactionalId: 'aborting',
      createPartitioner: Partitioners.DefaultPartitioner,
    })
    await other.connect()
    const transaction = await other.transaction()
    await transaction.send({ topic, messages: [{ key: 'yes', value: 'aborted' }] })
    await transaction.abort()
    await other.disconnect()
    await send(
      topic,
      { key: 'no', value: 'other' },
      { key: 'yes', value: bytes, headers: { 'content-type': 'image/png' } },
      { key: 'yes', value: null, headers: { 'content-type': 'text/plain\r\nx-injected: 1' } },
    )
    const settings = {
      from: 'start',
      filter: 'key = "yes"',
      payload: 'raw',
      concurrency: 1,
    } as const
    const { hook, state } = await subscribe(undefined, { topic, ...settings })
    await soon(state).toMatchObject({ lag: 0 })
    expect(hook.requests.map(({ body, headers }) => [body, headers['content-type']])).toEqual([
      [bytes, 'image/png'],
      [Buffer.alloc(0), 'application/octet-stream'],
    ])
    expect(hook.requests[0]?.headers).toMatchObject({ 'ottla-topic': topic, 'ottla-offset': '3' })
  })

  it('is retried by the clock of a test, and then becomes a dead letter with the reason', async () => {
    const { clock } = gateway.broker
    const { hook, created, topic, send, state } = await subscribe(
      (_, response) => void response.writeHead(500).end('private words'),
      { retryDelaysMs: [60_000, HOUR_MS], secret: SECRET },
    )
    clock.freeze()
    await send({ key: 'k', value: 'v', headers: { own: 'header' } })
    await hook.received(1)
    await clock.advance(60_000)
    await hook.received(2)
    await clock.advance(HOUR_MS * 0.8)
    await soon(state).toMatchObject({ lag: 1, lastFailure: { attempt: 2, offset: 0 } })
    expect(hook.requests).toHaveLength(2)
    await clock.advance(HOUR_MS * 0.2)
    const [letter] = await gateway.broker.waitForRecords(created.deadLetterTopic)
    expect([letter?.key?.toString(), letter?.text()]).toEqual(['k', 'v'])
    expect(
      Object.fromEntries(letter!.headers.map(({ key, value }) => [key, `${value}`])),
    ).toMatchObject({
      own: 'header',
      '__dlq.errors.topic': topic,
      '__dlq.errors.partition': '0',
      '__dlq.errors.offset': '0',
      '__dlq.errors.group': created.group,
      '__dlq.errors.delivery.count': '3',
      '__dlq.errors.message': 'the receiver answered with status 500',
    })
    expect(attemptsOf(hook.requests)).toEqual(['1', '2', '3'])
    expect(new Set(hook.requests.map(({ headers }) => headers['webhook-id'])).size).toBe(1)
    for (const request of hook.requests) verified(SECRET, request)
    await soon(state).toMatchObject({ lag: 0, deadLetters: 1 })
  })

  it('gets its dead letters again from a redrive, as they were', async () => {
    const settings = { maxAttempts: 1, concurrency: 1 }
    const { name, hook, topic, send, state } = await subscribe(() => 400, settings)
    await send(...numbers(6).map((value) => ({ key: 'k', value: `${value}`, headers: { a: 'b' } })))
    await hook.received(6)
    await soon(state).toMatchObject({ lag: 0, deadLetters: 6 })
    hook.answer = (request) => (request.event().value === 5 ? 404 : 200)
    expect((await subscriptions.redrive(name)).redrive?.total).toBe(6)
    await hook.received(12)
    await soon(state).toMatchObject({ deadLetters: 1, redrive: { total: 6, done: 6, failed: 1 } })
    const sent = hook.requests.map(({ headers, body }) => `${headers['webhook-id']} ${body}`)
    expect(sent.slice(6)).toEqual(sent.slice(0, 6))
    hook.answer = () => 200
    await subscriptions.redrive(name)
    await soon(state).toMatchObject({ deadLetters: 0, redrive: { total: 1, done: 1, failed: 0 } })
    expect(attemptsOf(hook.requests.slice(12))).toEqual(['3'])
    expect(await gateway.broker.records(topic)).toHaveLength(6)
  })

  it('keeps the order of a key while one of its records waits, and lets others pass', async () => {
    let isBroken = true
    const { hook, send, state } = await subscribe(
      (request) => (isBroken && request.event().value === 'a1' ? 500 : 200),
      { orderedByKey: true, retryDelaysMs: [HOUR_MS], maxAttempts: 'unlimited' },
    )
    await send(...['a1', 'a2', 'b1', 'b2', 'a3', 'b3'].map((value) => ({ key: value[0]!, value })))
    await hook.received(4)
    await soon(state).toMatchObject({ lag: 3 })
    expect(hook.values().sort()).toEqual(['a1', 'b1', 'b2', 'b3'])
    isBroken = false
    await gateway.broker.clock.advance(HOUR_MS)
    await hook.received(7)
    expect(hook.values().slice(4)).toEqual(['a1', 'a2', 'a3'])
  })

  it('has no more requests at a time than its concurrency, and holds up no other', async () => {
    const open: ((status: number) => void)[] = []
    const slow = await subscribe(() => new Promise((resolve) => open.push(resolve)), {
      concurrency: 3,
      timeoutMs: 60_000,
    })
    const fast = await subscribe(undefined, { name: 'fast', topic: slow.topic })
    await slow.send(...numbers(30).map(String))
    await Promise.all([fast.hook.received(30), slow.hook.received(3)])
    expect(slow.hook.requests).toHaveLength(3)
    slow.hook.answer = () => 200
    for (const resolve of open) resolve(200)
    await slow.hook.received(30)
    expect(new Set(slow.hook.values()).size).toBe(30)
    expect(new Set(slow.hook.requests.map(({ remotePort }) => remotePort)).size).toBe(3)
  })

  it('fails at a timeout by the clock of the machine, and at a redirect', async () => {
    const { name, hook, send, state } = await subscribe(() => undefined, { timeoutMs: 20 })
    gateway.broker.clock.freeze()
    await send('1')
    const reason = async () => (await state()).lastFailure?.reason
    await soon(reason).toBe('the request failed: no answer within 20 ms')
    hook.answer = () => 302
    await subscriptions.change(name, { timeoutMs: 30_000 })
    await send('2')
    await soon(reason).toMatch(/302, and redirects are not followed/)
  })

  it('has fewer requests at a time while its receiver is overloaded', async () => {
    const open: ((status: number) => void)[] = []
    const { hook, send, state } = await subscribe(() => new Promise((done) => open.push(done)), {
      concurrency: 8,
    })
    await send(...numbers(30).map(String))
    await hook.received(8)
    for (const resolve of open.splice(0)) resolve(502)
    await hook.received(9)
    await soon(state).toMatchObject({ lastFailure: { reason: expect.stringContaining('502') } })
    expect(open).toHaveLength(1)
    hook.answer = () => 200
    open[0]?.(200)
    await hook.received(30)
  })

  it('waits as long as Retry-After says, with all of its records', async () => {
    const { hook, send, state } = await subscribe(
      (_, response) => void response.writeHead(429, { 'retry-after': '600' }).end(),
      { concurrency: 1, retryDelaysMs: [0] },
    )
    await send('1', '2')
    await soon(state).toMatchObject({ lastFailure: { attempt: 1 } })
    await gateway.broker.clock.advance('9m')
    expect(await state()).toMatchObject({ lag: 2 })
    expect(hook.requests).toHaveLength(1)
    hook.answer = () => 200
    await gateway.broker.clock.advance('1m')
    await soon(state).toMatchObject({ lag: 0, deadLetters: 0 })
  })

  it('is disabled by 410, and loses nothing while it is disabled or paused', async () => {
    const { name, hook, send, state } = await subscribe(() => 410, { concurrency: 1 })
    await send('1', '2')
    await soon(state).toMatchObject({ state: 'disabled', lag: 2 })
    hook.answer = () => 200
    await subscriptions.resume(name)
    await soon(state).toMatchObject({ state: 'active', lag: 0 })
    await subscriptions.pause(name)
    await send('3')
    expect(await state()).toMatchObject({ state: 'paused', lag: 1 })
    const moved = receiver.hook()
    await subscriptions.change(name, { url: moved.url })
    await subscriptions.resume(name)
    await moved.received(1)
    expect([hook.values(), moved.values()]).toEqual([[1, 1, 2], [3]])
    expect(attemptsOf(hook.requests)).toEqual(['1', '1', '1'])
  })

  it('has two signatures for a day after a rotation', async () => {
    const { name, hook, send } = await subscribe(undefined, { secret: SECRET })
    const { secret } = await subscriptions.rotate(name)
    await send('1')
    const [first] = await hook.received(1)
    expect(verified(secret, first!)).toEqual(verified(SECRET, first!))
    await gateway.broker.clock.advance('1d')
    await send('2')
    const [, second] = await hook.received(2)
    verified(secret, second!)
    expect(() => verified(SECRET, second!)).toThrow()
  })

  it('says that its topic is deleted, and reads all of the next one of that name', async () => {
    const { hook, topic, send, state } = await subscribe()
    await send('1')
    await hook.received(1)
    await deleteTopics(gateway.client, [topic])
    expect((await state()).problem).toBe(`there is no topic ${topic}`)
    await gateway.broker.createTopics([{ name: topic, partitions: 2 }])
    await gateway.call('POST', `/v1/topics/${topic}/records?partition=1`, { body: [2] })
    await hook.received(2)
    expect(hook.requests[1]?.event()).toMatchObject({ partition: 1, offset: 0, value: 2 })
    await soon(state).toMatchObject({ problem: null })
  })

  it('keeps a record whose dead letter is refused, and says so', async () => {
    const deadLetterTopic = await gateway.topic(1, { 'cleanup.policy': 'compact' })
    const { name, send, state } = await subscribe(() => 500, { maxAttempts: 1, deadLetterTopic })
    await send('x'.repeat(2_000))
    await soon(state).toMatchObject({ lag: 1, problem: expect.stringMatching(/dead letters/) })
    const small = await gateway.topic(1, { 'max.message.bytes': 1_000 })
    await subscriptions.change(name, { deadLetterTopic: small })
    const [letter] = await gateway.broker.waitForRecords(small)
    expect([letter?.value, letter?.headers.at(-1)?.key]).toEqual([null, '__dlq.errors.omitted'])
  })

  it('starts afresh when it is created again, and leaves no group behind', async () => {
    const first = await subscribe(() => 500)
    await first.send('old')
    await first.hook.received(1)
    await subscriptions.delete(first.name)
    await soon(() => listGroups(gateway.client)).toEqual([])
    const second = await subscribe(undefined, { name: first.name, topic: first.topic })
    await second.send('new')
    await soon(second.state).toMatchObject({ lag: 0, lastFailure: null })
    expect(second.hook.values()).toEqual(['new'])
  })
})

describe('a request for a subscription', () => {
  const valid = { name: 'n', topic: 'none', url: 'http://127.0.0.1:1/' }
  const post = (body: unknown) => gateway.call('POST', '/v1/subscriptions', { body })

  it.each([
    [`{"secret":${SECRET}}`, 400, 'the body is not valid JSON'],
    [[], 422, 'must be a JSON object'],
    [{ name: 'n' }, 422, 'needs "topic" and "url"'],
    [{ ...valid, concurency: 1 }, 422, 'did you mean concurrency?'],
    ['{"__proto__":{}}', 422, 'has no field "__proto__"'],
    [{ ...valid, name: '../x' }, 422, 'name must be'],
    [{ ...valid, url: 'file:///etc/hosts' }, 422, 'http:// or https://'],
    [{ ...valid, url: 'http://ann:pw@127.0.0.1/' }, 422, 'must not have a user'],
    [{ ...valid, filter: 'key =' }, 422, 'the filter ends'],
    [{ ...valid, secret: `${SECRET}!` }, 422, '24 to 64 bytes'],
    [{ ...valid, concurrency: '5' }, 422, 'a whole number from 1 to 1000'],
    [{ ...valid, retryDelaysMs: [1, -1] }, 422, 'retryDelaysMs[1] must be'],
    [{ ...valid, maxAttempts: 0 }, 422, 'or "unlimited"'],
    [{ ...valid, from: 'yesterday' }, 422, 'from must be'],
    [{ ...valid, topic: '_ottla_subscriptions' }, 422, 'an internal topic'],
    [{ ...valid, deadLetterTopic: '__consumer_offsets' }, 422, 'an internal topic'],
    [{ ...valid, filter: ' '.repeat(70_000) }, 413, 'at most 65536 bytes'],
    [valid, 404, 'there is no topic none'],
  ])('is refused with the cause: %#', async (body, status, cause) => {
    const answer = await post(body)
    expect(answer).toMatchObject({ status, json: { message: expect.stringContaining(cause) } })
    expect(answer.text).not.toContain(SECRET.slice(6, 12))
  })

  it('says that it is the dead letter topic that cannot be created', async () => {
    await gateway.broker.createTopics(['dlq.webhooks.a.b'])
    const answer = await post({ ...valid, name: 'a_b', topic: await gateway.topic() })
    expect(answer.status).toBe(422)
    expect(answer.text).toMatch(/dlq.webhooks.a_b cannot be created .* in deadLetterTopic/)
  })

  it('has one winner for a name, and is refused at the limits', async () => {
    const topic = await gateway.topic()
    const body = { ...valid, topic, url: receiver.hook().url }
    const answers = await Promise.all([post(body), post(body), post(body)])
    expect(answers.map(({ status }) => status).sort()).toEqual([201, 409, 409])
    await soon(() => listGroups(gateway.client)).toHaveLength(1)
    expect((await post({ ...body, name: 'm', concurrency: 41 })).text).toContain('max.concurrency')
    expect((await post({ ...body, name: 'm', deadLetterTopic: topic })).status).toBe(422)
    expect((await post({ ...body, name: 'm', concurrency: 40 })).status).toBe(201)
    await expect(subscriptions.change('n', { concurrency: 11 })).rejects.toMatchObject({
      status: 409,
    })
    expect((await post({ ...body, name: 'o' })).text).toContain('max.subscriptions')
    await expect(subscriptions.pause('o')).rejects.toThrow('there is no subscription o')
  })
})

describe('ottla subscription', () => {
  const run = (...args: string[]) =>
    tool(['subscription', ...args], { variables: { OTTLA_HTTP_URL: gateway.url } })

  it('manages a subscription from its creation to its deletion', async () => {
    const topic = await gateway.topic()
    const hook = receiver.hook(() => 500)
    const options = ['--retry-delays', '90s,2h', '--max-attempts', '1', '--ordered-by-key']
    const created = await run('create', 'cli', '-t', topic, '--url', hook.url, ...options)
    await send(topic, '1')
    verified(/whsec_\S+/.exec(created.stdout)?.[0] ?? '', (await hook.received(1))[0]!)
    await soon(async () => (await run('list')).stdout).toMatch(
      /cli +topic-\d+ +failing +0 +1 +http/,
    )
    const { stdout } = await run('describe', 'cli')
    expect(stdout).toMatch(/last failure +\S+Z the receiver answered with status 500 \(partition 0/)
    expect(stdout).toMatch(/retry delays +1m30s, 2h\n/)
    expect(JSON.parse((await run('pause', 'cli', '-o', 'json')).stdout).state).toBe('paused')
    expect((await run('redrive', 'cli')).stdout).toContain('it is paused, and they wait for resume')
    await run('resume', 'cli')
    await soon(() => subscriptions.describe('cli')).toMatchObject({ redrive: { failed: 1 } })
    hook.answer = () => 200
    expect(await run('redrive', 'cli')).toMatchObject({
      code: 0,
      stdout: 'redrove 1 dead letter of cli\n',
    })
    await run('delete', 'cli')
    expect(await run('describe', 'cli')).toMatchObject({
      code: 1,
      stderr: 'ottla: there is no subscription cli\n',
    })
  })

  it.each([
    ['--timeout=1h', /^ottla: --timeout must be from 1 to 300000 ms\n$/],
    ['--retry-delays=1s,999d', /^ottla: --retry-delays must be from 0 to \d+ ms\n$/],
    ['--dead-letter-topic=a b', /^ottla: --dead-letter-topic must be /],
  ])('names the option in the refusal of %s', async (option, message) => {
    const { url } = receiver.hook()
    expect((await run('create', 'no', '-t', 't', '--url', url, option)).stderr).toMatch(message)
  })

  it('takes headers, and shows only their names', async () => {
    const [topic, hook] = [await gateway.topic(), receiver.hook()]
    const create = (...more: string[]) =>
      run('create', 'cli', '-t', topic, '--url', hook.url, ...more)
    const outputs = [
      await create('-H', 't0ken'),
      await create('-H', 'X-Key: t0ken==', '-H', 'b=c', '--cloud-events', '-o', 'json'),
      await run('describe', 'cli'),
    ]
    expect(outputs[0]!.stderr).toContain('--header must be NAME=VALUE')
    expect(outputs[2]!.stdout).toMatch(/CloudEvents, else json\n *headers +x-key, b\n/)
    expect(JSON.stringify(outputs)).not.toContain('t0ken')
    await send(topic, '1')
    expect((await hook.received(1))[0]!.headers).toMatchObject({ 'x-key': 't0ken==', b: 'c' })
  })

  it('says what is missing to reach a gateway', async () => {
    const found = await tool(['subscription', 'list', '-b', gateway.broker.bootstrapServers])
    expect(found.stderr).toContain('on a free port; name it with --gateway')
    const other = await run('list', '--gateway', `127.0.0.1:${receiver.port}`)
    expect(other.stderr).toContain('does not answer as a gateway (status 404)')
  })
})

describe('the data of a broker', () => {
  it('has its subscriptions, which a reset drops and a restore brings back', async () => {
    const { broker } = gateway
    const { name, hook, topic, send, state } = await subscribe(() => 500, {
      retryDelaysMs: [HOUR_MS],
    })
    await send('1')
    await soon(state).toMatchObject({ lastFailure: { attempt: 1 } })
    await subscriptions.pause(name)
    await subscriptions.resume(name)
    const snapshot = broker.snapshot()
    await broker.reset()
    expect(await subscriptions.list()).toEqual([])
    await broker.createTopics([topic])
    const other = await subscribe(undefined, { name: 'other', topic })
    await gateway.call('POST', `/v1/topics/${topic}/records`, { body: [2] })
    await other.hook.received(1)
    hook.answer = () => 200
    await broker.restore(snapshot)
    await broker.clock.advance(HOUR_MS)
    await hook.received(2)
    expect([hook.values(), other.hook.values()]).toEqual([[1, 1], [2]])
    expect((await subscriptions.list()).map((each) => each.name)).toEqual([name])
    // A deletion would wait for the member that the snapshot has in the share group.
    await broker.reset()
  })
})
