import { request } from 'node:https'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { listTopics } from '../../../src/client/topics.ts'
import { alterScramUser } from '../../../src/client/users.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { basic, startGuardedGateway, type TestGateway } from './gateway.ts'
import { expectDescribed, operations } from './openapi.ts'

let gateway: TestGateway
beforeAll(async () => {
  const properties = { 'connection.failed.authentication.delay.ms': 0 }
  gateway = await startGuardedGateway({ properties })
})
afterAll(() => gateway.close())

async function post(topic: string, authorization?: string, body = '{}', query = '') {
  const path = `/v1/topics/${topic}/records${query}`
  const headers = authorization === undefined ? {} : { authorization }
  const answer = await gateway.call('POST', path, { body, headers })
  expectDescribed('POST', path, answer)
  return answer
}

it('each route needs a login, unless the OpenAPI file says that it does not', async () => {
  for (const { method, path, security } of operations) {
    const { status } = await gateway.call(method, path.replace(/\{\w+\}/g, '0'), {
      headers: { authorization: 'none' },
    })
    expect([method, path, status]).toEqual([method, path, security?.length === 0 ? 200 : 401])
  }
})

describe('publishing with users', () => {
  it('needs a password', async () => {
    const topic = await gateway.topic()
    expect((await post(topic)).headers.get('www-authenticate')).toBe('Basic realm="ottla"')
    expect((await post(topic, basic('admin'))).status).toBe(200)
    expect((await post(topic, basic('admin', 'wrong'))).status).toBe(401)
  })

  it('ends at once for a user who is deleted', async () => {
    const topic = await gateway.topic()
    const mechanism = 'SCRAM-SHA-256'
    await gateway.allow('cat', 'WRITE', 'TOPIC', topic)
    await alterScramUser(gateway.client, 'cat', { set: [{ mechanism, password: 'cat-secret' }] })
    expect((await post(topic, basic('cat'))).status).toBe(200)
    await alterScramUser(gateway.client, 'cat', { remove: [mechanism] })
    expect((await post(topic, basic('cat'))).status).toBe(401)
  })

  it('needs WRITE, and does not tell others whether a topic exists', async () => {
    const topic = await gateway.topic()
    await gateway.allow('ann', 'WRITE', 'TOPIC', topic)
    await gateway.allow('bob', 'READ', 'TOPIC', topic)
    expect((await post(topic, basic('ann'))).status).toBe(200)
    for (const name of [topic, 'nothing']) {
      const message = `you may not write to the topic ${name}`
      expect((await post(name, basic('bob'))).json).toEqual({ error_code: 40301, message })
    }
    expect((await post(topic, basic('ann'), '{}', '?schema=any')).status).toBe(403)
    expect((await post(topic, basic('ann'))).json).toMatchObject({ records: [{ offset: 1 }] })
    expect(await gateway.broker.records(topic)).toHaveLength(2)
  })

  it('creates a topic only for a user who may', async () => {
    await gateway.allow('ann', 'WRITE', 'TOPIC', 'new')
    expect((await post('new', basic('ann'))).json).toMatchObject({ error_code: 40401 })
    expect((await listTopics(gateway.client)).map(({ name }) => name)).not.toContain('new')
    await gateway.allow('ann', 'CREATE', 'TOPIC', 'new')
    expect((await post('new', basic('ann'))).status).toBe(200)
  })

  it('applies the default quota to each user, and not to the gateway', async () => {
    const topic = await gateway.topic()
    for (const user of ['ann', 'bob']) await gateway.allow(user, 'WRITE', 'TOPIC', topic)
    await gateway.limit(null, 'producer_byte_rate', 100)
    onTestFinished(() => gateway.limit(null, 'producer_byte_rate', undefined))
    expect((await post(topic, basic('ann'), 'x'.repeat(100_000))).status).toBe(200)
    const refused = await post(topic, basic('ann'))
    expect(refused.status).toBe(429)
    expect(Number(refused.headers.get('retry-after'))).toBeGreaterThan(900)
    gateway.broker.recorder.clear()
    expect((await post(topic, basic('bob'))).json).toMatchObject({ records: [{ offset: 1 }] })
    expect(gateway.broker.recorder.requests.filter(({ api }) => api === 'Produce')).toMatchObject([
      { response: { throttleTimeMs: 0 } },
    ])
  })
})

it('the gateway has the TLS of its listener, and creates no topic if the broker does not', {
  tags: 'system',
}, async () => {
  const properties = { 'auto.create.topics.enable': false }
  const broker = await startBroker({ http: true, tls: true, topics: ['orders'], properties })
  onTestFinished(() => broker.close())
  const statusOf = (topic: string) =>
    new Promise((resolve, reject) => {
      const options = { method: 'POST', ca: broker.ca, agent: false }
      request(`${broker.httpUrl}/v1/topics/${topic}/records`, options, (response) =>
        resolve(response.resume().statusCode),
      )
        .on('error', reject)
        .end('{}')
    })
  expect([await statusOf('orders'), await statusOf('other')]).toEqual([200, 404])
})
