import { once } from 'node:events'
import { get } from 'node:https'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { deleteAcls } from '../../../../src/client/acls.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { basic, startGuardedGateway, type TestGateway } from '../gateway.ts'
import { numbers, openSocket, openStream, soon } from './clients.ts'

let gateway: TestGateway

beforeAll(async () => {
  gateway = await startGuardedGateway()
})

afterAll(() => gateway.close())

const login = (user: string, password?: string) =>
  `?authorization=${encodeURIComponent(basic(user, password))}`
const post = (topic: string, body: unknown) =>
  gateway.call('POST', `/v1/topics/${topic}/records`, { body, user: 'admin' })

describe('subscribers', () => {
  it('log in with a header or, as browsers must, in the query', async () => {
    const path = `/v1/topics/${await gateway.topic()}/events`
    await openStream(gateway.url + path, { authorization: basic('admin') })
    await openStream(gateway.url + path + login('admin'))
    await openSocket(gateway.url, login('admin'))
    for (const query of ['', login('admin', 'wrong')]) {
      expect((await gateway.call('GET', path + query)).status).toBe(401)
      await expect(openSocket(gateway.url, query)).rejects.toThrow('401')
    }
  })

  it('need READ on the topic and the group, and are not told what exists', async () => {
    const topic = await gateway.topic()
    const ask = async (method: string, path: string) =>
      (await gateway.call(method, `/v1/topics/${path}`, { user: 'ann' })).json
    for (const name of [topic, 'missing']) {
      const message = `you may not read the topic ${name}`
      expect(await ask('GET', `${name}/events`)).toEqual({ error_code: 40301, message })
    }
    await gateway.allow('ann', 'READ', 'TOPIC', topic)
    const refusal = { error_code: 40301, message: 'you may not read in the group g' }
    expect(await ask('GET', `${topic}/events?group=g`)).toEqual(refusal)
    expect(await ask('POST', `${topic}/groups/g/ack`)).toEqual(refusal)
    const socket = await openSocket(gateway.url, login('ann'))
    expect(await socket.ask({ type: 'subscribe', topic, group: 'g' })).toMatchObject(refusal)
    expect(await socket.ask({ type: 'publish', topic, record: {} })).toMatchObject({
      error_code: 40301,
    })
  })

  it('get no record after their ACL is deleted', async () => {
    const topic = await gateway.topic()
    await gateway.allow('bob', 'READ', 'TOPIC', topic)
    const stream = await openStream(`${gateway.url}/v1/topics/${topic}/events${login('bob')}`)
    const socket = await openSocket(gateway.url, login('bob'))
    await socket.ask({ type: 'subscribe', topic })
    await post(topic, 1)
    await Promise.all([stream.has(1), socket.has(1)])
    const any = { resourceName: null, host: null, resourceType: 1, patternType: 1, operation: 1 }
    await deleteAcls(gateway.client, [{ principal: 'User:bob', permissionType: 1, ...any }])
    await post(topic, 2)
    const failure = { error_code: 40301 }
    await soon(() => stream.noticed('failure')).toMatchObject([failure])
    await soon(() => socket.messages.at(-1)).toMatchObject({ type: 'failure', ...failure })
    expect([stream.records.length, socket.records().length]).toEqual([1, 1])
  })

  it('wait while their quota is used up, and lose nothing', async () => {
    const own = await startGuardedGateway()
    onTestFinished(own.close)
    const topic = await own.topic()
    await own.allow('ann', 'READ', 'TOPIC', topic)
    // Two records exceed the quota for all of its 11 windows.
    await own.limit('ann', 'consumer_byte_rate', 4_000)
    const body = numbers(3).map((n) => ({ n, pad: 'x'.repeat(22_000) }))
    await own.call('POST', `/v1/topics/${topic}/records`, { body, user: 'admin' })
    const as = (user: string) =>
      openStream(`${own.url}/v1/topics/${topic}/events${login(user)}&from=start`)
    const limited = await as('ann')
    await limited.has(1)
    await (await as('admin')).has(3)
    expect(limited.records).toHaveLength(1)
    await own.limit('ann', 'consumer_byte_rate', undefined)
    await soon(limited.values).toEqual(body)
  })

  it('are limited in number, and one user does not get all places', async () => {
    const own = await startGuardedGateway({ properties: { 'ottla.http.max.subscribers': 10 } })
    onTestFinished(own.close)
    const topic = await own.topic()
    await own.allow('ann', 'READ', 'TOPIC', topic)
    const path = `/v1/topics/${topic}/events`
    const streams = await Promise.all(
      numbers(9).map(() => openStream(own.url + path + login('admin'))),
    )
    expect(await own.call('GET', path, { user: 'admin' })).toMatchObject({
      status: 429,
      text: expect.stringContaining('User:admin has 9 of the 10 subscribers'),
    })
    const socket = await openSocket(own.url, login('ann'))
    expect(await socket.ask({ type: 'subscribe', topic })).toMatchObject({ type: 'subscribed' })
    const second = { type: 'subscribe', topic, subscription: 'second' }
    expect(await socket.ask(second)).toMatchObject({ error_code: 503 })
    const refused = await own.call('GET', path, { user: 'ann' })
    expect(refused).toMatchObject({
      status: 503,
      text: expect.stringContaining('ottla.http.max.subscribers'),
    })
    await expect(openSocket(own.url, login('ann'))).rejects.toThrow('503')
    // An EventSource that reconnects would give up after a 503.
    const headers = { accept: 'text/event-stream', 'last-event-id': streams[0]!.notices[0]!.id }
    expect(await own.call('GET', path, { user: 'ann', headers })).toMatchObject({
      status: 200,
      text: expect.stringMatching(/^retry: \d+\nevent: failure\ndata: \{"error_code":503/),
    })
    streams[0]!.source.close()
    await soon(async () => (await socket.ask(second)).type).toBe('subscribed')
    socket.socket.terminate()
    for (const _ of numbers(2)) {
      await soon(() => openSocket(own.url, login('ann')).then(() => true, String)).toBe(true)
    }
  })

  it('are served over TLS, where a write is not taken at once', async () => {
    const broker = await startBroker({ http: true, tls: true, topics: ['t'] })
    onTestFinished(() => broker.close())
    const { httpUrl = '', ca } = broker
    const [response] = await once(get(`${httpUrl}/v1/topics/t/events`, { ca }), 'response')
    let text = ''
    response.on('data', (chunk: Buffer) => {
      text += chunk
    })
    const { ask, send, records } = await openSocket(httpUrl, '', { ca })
    await ask({ type: 'subscribe', topic: 't' })
    const values = numbers(20).map((n) => ({ n, pad: 'x'.repeat(20_000) }))
    for (const value of values) send({ type: 'publish', topic: 't', record: { value } })
    await soon(() => records().map(({ value }) => value)).toEqual(values)
    await soon(() => text.match(/"n":\d+/g)).toEqual(values.map(({ n }) => `"n":${n}`))
    response.destroy()
  })
})
