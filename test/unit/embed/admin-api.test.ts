import { Kafka, logLevel } from 'kafkajs'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { adminApi } from '../../../src/embed/admin/admin-api.ts'
import { AdminBrokers } from '../../../src/embed/admin/admin-brokers.ts'
import { type EmbeddedBroker, startBroker } from '../../../src/embed/index.ts'
import { nodeHttp } from '../../../src/env/node/http/http.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { openHttpPort } from '../../../src/http/http-port.ts'

let broker: EmbeddedBroker
let url: string
let unexpected: unknown[]

beforeEach(async () => {
  broker = await startBroker({ topics: ['orders'] })
  unexpected = []
  const brokers = new AdminBrokers(broker, startBroker)
  const logger = { ...quietLogger, error: (fields: object) => unexpected.push(fields) }
  const http = await openHttpPort(
    { http: nodeHttp, logger },
    adminApi(
      async () => brokers,
      () => [],
    ),
    { host: '127.0.0.1', port: 0, allowed: { origins: [], hosts: [] } },
  )
  url = http.url
  onTestFinished(async () => {
    await http.close()
    await brokers.close()
    await broker.close()
    expect(unexpected).toEqual([])
  })
})

async function exchange(method: string, path: string, body?: unknown) {
  const response = await fetch(`${url}${path}`, {
    method,
    ...(body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) }),
  })
  const text = await response.text()
  const isJson = response.headers.get('content-type') === 'application/json'
  return { status: response.status, body: isJson ? JSON.parse(text) : text }
}

async function send(bootstrapServers: string, topic: string, value: string): Promise<void> {
  const kafka = new Kafka({ brokers: [bootstrapServers], logLevel: logLevel.NOTHING })
  const producer = kafka.producer({ retry: { retries: 10, initialRetryTime: 10 } })
  await producer.connect()
  await producer.send({ topic, messages: [{ key: 'k', value, headers: { h: 'x' } }] })
  await producer.disconnect()
}

describe('the admin API', () => {
  it('starts no broker with a setting that names a path, however it is written', async () => {
    const add = (properties: object) => exchange('POST', '/v1/test/brokers', { properties })
    for (const properties of [
      { 'ottla.check.json': 'absent/report' },
      { ' ottla.check.json ': 'absent/report' },
      { 'ottla.check.json=absent/report': '' },
      { 'log.dirs': ['absent'] },
      { 'listener.name.a.b.ssl.keystore.location': 'absent' },
      { 'listener.name.a.oauthbearer.sasl.oauthbearer.jwks.endpoint.url': 'fi\tle:///absent' },
      { 'ottla.remote.storage.url': '" FILE:absent"' },
      { 'ottla.webhooks.subscriptions': 'name:topic' },
      { 'ottla.pubsub.subscriptions': 'absent' },
    ]) {
      const error = expect.stringContaining('names a path')
      expect(await add(properties)).toEqual({ status: 400, body: { error } })
    }
    expect((await add({ 'ottla.connect.allowed.variables': 'HOME' })).status).toBe(400)
    expect((await add({ 'config.providers': 'file' })).body.error).toMatch(
      'only in a properties file',
    )
    expect((await exchange('POST', '/v1/test/brokers', { init: 'absent' })).status).toBe(400)
    const inline = {
      'ottla.webhooks.subscriptions': '[]',
      'ottla.pubsub.subscriptions': 'name:topic',
      'sasl.oauthbearer.jwks.endpoint.url': `${url}/keys`,
    }
    expect((await add(inline)).status).toBe(201)
  })

  it('stores records, with a schema too, and resets the clock', { tags: 'system' }, async () => {
    const path = '/v1/test/topics/orders/records'
    const valueSchema = { schema: { type: 'map', values: 'int' } }
    const records = [{ key: 'k', value: { n: 1 } }]
    const stored = await exchange('POST', path, { records, valueSchema })
    expect(stored.body).toEqual([{ partition: 0, offset: 0 }])
    expect((await exchange('GET', path)).body).toMatchObject([{ key: 'k', valueJson: { n: 1 } }])
    expect((await exchange('POST', path, { records: [{ n: 1 }] })).status).toBe(400)
    expect((await exchange('POST', path, { records: [{ partition: 1 }] })).status).toBe(404)
    await broker.clock.advance('1d')
    await exchange('POST', '/v1/test/reset', { clock: true })
    expect(broker.clock.now() - Date.now()).toBeLessThan(60_000)
  })

  it('returns records, waits for them, and reports what is missing', async () => {
    const waiting = exchange('POST', '/v1/test/topics/orders/records/wait', { timeoutMs: 30_000 })
    await send(broker.bootstrapServers, 'orders', '{"n":1}')
    expect((await waiting).body).toEqual([
      {
        topic: 'orders',
        partition: 0,
        offset: 0,
        timestamp: expect.any(Number),
        key: 'k',
        value: '{"n":1}',
        keyBase64: 'aw==',
        valueBase64: 'eyJuIjoxfQ==',
        headers: [{ key: 'h', value: 'x' }],
      },
    ])
    expect((await exchange('GET', '/v1/test/topics/orders/records?limit=0')).body).toEqual([])
    const tooMany = { count: 2, timeoutMs: 1 }
    const late = await exchange('POST', '/v1/test/topics/orders/records/wait', tooMany)
    expect([late.status, late.body.error]).toEqual([409, expect.stringMatching(/1 of 2 records/)])
    expect((await exchange('GET', '/v1/test/topics/nowhere/records')).status).toBe(404)
  })

  it('keeps snapshots, from which other brokers can start', async () => {
    await send(broker.bootstrapServers, 'orders', 'seed')
    expect((await exchange('POST', '/v1/test/snapshots', { name: 'seeded' })).status).toBe(200)
    const { body: kept } = await exchange('GET', '/v1/test/snapshots')
    expect(kept).toEqual([{ name: 'seeded', bytes: expect.any(Number) }])
    const { body: fork } = await exchange('POST', '/v1/test/brokers', { snapshot: 'seeded' })
    const records = () => exchange('GET', `/v1/test/brokers/${fork.id}/topics/orders/records`)
    await send(fork.bootstrapServers, 'orders', 'more')
    expect((await records()).body).toHaveLength(2)
    const restore = `/v1/test/brokers/${fork.id}/snapshots/seeded/restore`
    expect((await exchange('POST', restore)).status).toBe(200)
    expect((await records()).body).toHaveLength(1)
    expect((await exchange('DELETE', '/v1/test/snapshots/seeded')).status).toBe(200)
    expect((await exchange('POST', restore)).status).toBe(400)
  })

  it('moves the clock: a retention of seven days passes', async () => {
    const topics = [{ name: 'short', configs: { 'retention.ms': 604_800_000 } }]
    expect((await exchange('POST', '/v1/test/topics', { topics })).status).toBe(200)
    await send(broker.bootstrapServers, 'short', 'old')
    const before = (await exchange('GET', '/v1/test/clock')).body.nowMs
    const { body } = await exchange('POST', '/v1/test/clock/advance', { duration: '8d' })
    expect(body.nowMs - before).toBeGreaterThanOrEqual(8 * 86_400_000)
    expect((await exchange('GET', '/v1/test/topics/short/records')).body).toEqual([])
  })

  it('resets the broker', async () => {
    await send(broker.bootstrapServers, 'orders', 'a')
    expect((await exchange('POST', '/v1/test/reset')).status).toBe(200)
    expect((await exchange('GET', '/v1/test/topics/orders/records')).status).toBe(404)
  })

  it('injects faults, and returns what fired and what was requested', async () => {
    const rule = { api: 'Produce', clientId: '/^kafka/', nth: 1, action: { drop: 'after' } }
    expect((await exchange('POST', '/v1/test/faults', rule)).status).toBe(200)
    await send(broker.bootstrapServers, 'orders', 'a')
    expect((await exchange('GET', '/v1/test/topics/orders/records')).body).toHaveLength(2)
    expect((await exchange('GET', '/v1/test/faults')).body).toMatchObject([
      { rule: 0, api: 'Produce', partitions: ['orders-0'], action: { drop: 'after' } },
    ])
    expect((await exchange('GET', '/v1/test/recorder')).body).toMatch(/"api":"Produce"/)
    await exchange('DELETE', '/v1/test/faults')
    await exchange('DELETE', '/v1/test/recorder')
    expect((await exchange('GET', '/v1/test/faults')).body).toEqual([])
    expect((await exchange('GET', '/v1/test/recorder')).body).toBe('')
  })

  it('waits for groups', async () => {
    const late = await exchange('POST', '/v1/test/groups/app/wait', {
      state: 'Stable',
      timeoutMs: 1,
    })
    expect([late.status, late.body.error]).toEqual([409, expect.stringMatching(/no such group/)])
    const behind = { topic: 'orders', timeoutMs: 1 }
    expect((await exchange('POST', '/v1/test/groups/app/caught-up', behind)).status).toBe(200)
    await send(broker.bootstrapServers, 'orders', 'a')
    expect((await exchange('POST', '/v1/test/groups/app/caught-up', behind)).status).toBe(409)
  })

  it('starts additional, independent brokers', async () => {
    const ids: string[] = []
    for (const value of ['one', 'two']) {
      const made = await exchange('POST', '/v1/test/brokers', { topics: ['orders'] })
      expect(made.status).toBe(201)
      ids.push(made.body.id)
      await send(made.body.bootstrapServers, 'orders', value)
    }
    for (const [index, value] of ['one', 'two'].entries()) {
      const path = `/v1/test/brokers/${ids[index]}/topics/orders/records`
      const { body } = await exchange('GET', path)
      expect(body.map((record: { value: string }) => record.value)).toEqual([value])
    }
    expect((await exchange('GET', '/v1/test/brokers')).body).toHaveLength(2)
    expect((await exchange('DELETE', `/v1/test/brokers/${ids[0]}`)).status).toBe(200)
    expect((await exchange('GET', `/v1/test/brokers/${ids[0]}/clock`)).status).toBe(404)
    expect((await exchange('GET', '/v1/test/brokers')).body).toMatchObject([{ id: ids[1] }])
  })

  it.each([
    ['GET', '/', undefined, 404],
    ['GET', '/v1/test/reset', undefined, 405],
    ['PUT', '/v1/test/brokers', undefined, 405],
    ['POST', '/v1/test/clock/advance', {}, 400],
    ['POST', '/v1/test/clock/advance', { duration: 'soon' }, 400],
    ['POST', '/v1/test/clock/advance', 'no json', 400],
    ['POST', '/v1/test/clock/advance', '[]', 400],
    ['POST', '/v1/test/faults', { api: 'Prodcue', action: { delayMs: 1 } }, 400],
    ['POST', '/v1/test/faults', {}, 400],
    ['POST', '/v1/test/topics', { topics: [{}] }, 400],
    ['POST', '/v1/test/groups/app/wait', { state: 'Happy' }, 400],
    ['GET', '/v1/test/topics/orders/records?limit=x', undefined, 400],
    ['GET', '/v1/test/topics/%/records', undefined, 400],
    ['POST', '/v1/test/brokers', { properties: { 'no.such.key': 1 } }, 409],
    ['POST', '/v1/test/reset', 'x'.repeat(1024 * 1024 + 1), 413],
  ])('%s %s %j: %i', async (method, path, body, status) => {
    const refused = await exchange(method, path, body)
    expect(refused.status).toBe(status)
    if (status < 410) expect(refused.body.error).toMatch(/./)
  })
})
