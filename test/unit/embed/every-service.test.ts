// One broker with all services, and a client on each, so that `npm test` notices a broken one.
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, inject, it } from 'vitest'
import { type EmbeddedBroker, startBroker } from '../../../src/embed/index.ts'
import { SERVICES } from '../../../src/launch/table.ts'
import { HOST } from '../../host.ts'
import { filesBelow } from '../../live-folder.ts'
import { THROUGH_GATEWAYS, throughGateways } from '../../through-gateways.ts'

const lake = mkdtempSync(join(inject('sharedFolder'), 'lake-'))
let broker: EmbeddedBroker

beforeAll(async () => {
  broker = await startBroker({
    ...Object.fromEntries(SERVICES.map(({ option }) => [option, true])),
    host: HOST,
    topics: ['payments'],
    kinesis: { streams: ['orders'] },
    pubsub: { project: 'shop', subscriptions: [{ name: 'billing', topic: 'orders' }] },
    properties: { 'ottla.connect.allowed.folders': lake },
  })
  await broker.produce('payments', [{ value: { cents: 250 } }])
})
afterAll(() => broker.close())

async function call(method: string, url: string, content?: object) {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(url, {
    method,
    headers,
    body: content ? JSON.stringify(content) : null,
  })
  const text = await response.text()
  expect(response.ok, text).toBe(true)
  return text
}

let gateways: Promise<void> | undefined
/** The SDKs of four gateways, and kafkajs, pass records to each other. */
const withSdks = () =>
  (gateways ??= throughGateways(broker.env).then((received) =>
    expect(received).toEqual(THROUGH_GATEWAYS),
  ))

const CLIENTS: Record<string, () => Promise<void>> = {
  async registry() {
    await call('POST', `${broker.schemaRegistryUrl}/subjects/a/versions`, { schema: '"int"' })
    expect(await call('GET', `${broker.schemaRegistryUrl}/schemas/ids/1/schema`)).toBe('"int"')
  },
  async console() {
    expect(await call('GET', `${broker.consoleUrl}/api/topics`)).toContain('payments')
  },
  async http() {
    expect(await call('GET', `${broker.httpUrl}/topics/payments`)).toContain('"partitions"')
  },
  async sql() {
    const sql = 'select sum(cents) as total from payments'
    expect(await call('POST', `${broker.sqlUrl}/sql`, { sql })).toContain('250')
  },
  async connect() {
    await call('PUT', `${broker.connectUrl}/connectors/lake/config`, {
      'connector.class': 'S3SinkConnector',
      'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
      'value.converter': 'StringConverter',
      'store.url': `file:${lake}`,
      'flush.size': '1',
      topics: 'payments',
    })
    await expect
      .poll(() => filesBelow(lake).filter((name) => name.endsWith('.json')))
      .toHaveLength(1)
  },
  kinesis: withSdks,
  pubsub: withSdks,
  mqtt: withSdks,
  eventhubs: withSdks,
}

it.each(SERVICES.map(({ name }) => name))('%s serves a client', (name) => CLIENTS[name]!())
