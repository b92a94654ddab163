import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { connectAsync } from 'mqtt'
import { afterAll, beforeAll, describe, expect, inject, it, onTestFinished } from 'vitest'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker, startCluster } from '../../../../src/embed/index.ts'
import { startStandalone } from '../../../../src/launch/service-host.ts'
import type { AlertData, ClientData } from '../../../../src/services/console/data.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { visitorOf } from './visitor.ts'

const ALL = {
  console: true,
  schemaRegistry: true,
  http: true,
  connect: true,
  kinesis: true,
  pubsub: true,
  mqtt: true,
}
const WRITES = { 'ottla.console.write': true }
const LISTS = ['webhooks', 'kinesis', 'pubsub', 'mqtt/clients', 'mqtt/devices']
const SECRET = `whsec_${btoa('x'.repeat(30))}`
const PATIENT = { timeout: 60_000 }

let broker: EmbeddedBroker
let visitor: ReturnType<typeof visitorOf>
let origin: string
const received: string[] = []
const receiver = createServer(({ url, headers }, response) => {
  received.push(`${url} ${headers.authorization}`)
  response.writeHead(url === '/broken' ? 500 : 200).end()
})

beforeAll(async () => {
  await once(receiver.listen(0, '127.0.0.1'), 'listening')
  origin = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`
  broker = await startBroker({
    ...ALL,
    topics: ['orders', 'hooked', 'private'],
    properties: {
      ...WRITES,
      'ottla.mqtt.topic': 'orders',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': true,
    },
  })
  visitor = visitorOf(`${broker.consoleUrl}`)
})

afterAll(async () => {
  await broker.close()
  receiver.close()
})

async function call(method: string, url: string, body?: object, more = {}) {
  const headers = { 'content-type': 'application/json', ...more }
  const response = await fetch(url, { method, headers, body: body ? JSON.stringify(body) : null })
  const text = await response.text()
  expect(response.ok, text).toBe(true)
  return JSON.parse(text || '{}')
}

const kinesis = (operation: string, body: object) =>
  call('POST', `${broker.kinesisUrl}`, body, {
    'content-type': 'application/x-amz-json-1.1',
    'x-amz-target': `Kinesis_20131202.${operation}`,
  })
const subscribe = (name: string, topic: string) =>
  call('PUT', `${broker.pubsubUrl}/v1/projects/default/subscriptions/${name}`, {
    topic: `projects/default/topics/${topic}`,
  })
const names = (rows: readonly ClientData[]) =>
  rows.map(({ through, name }) => `${through}: ${name}`)
const sentences = (alerts: readonly AlertData[]) =>
  alerts.map(({ subject, text }) => `${subject} ${text}`)

async function mqttClient(url: string | undefined, clientId: string, clean = true) {
  const client = await connectAsync(`${url}`, { clientId, clean, reconnectPeriod: 0 })
  onTestFinished(() => client.endAsync(true))
  await client.subscribeAsync('rooms/#', { qos: 1 })
  return client
}

async function produce(address: string, topic: string, partitions: readonly number[]) {
  const kafka = new Kafka({
    clientId: 'checkout',
    brokers: address.split(','),
    logLevel: logLevel.NOTHING,
  })
  const producer = kafka.producer({
    idempotent: true,
    createPartitioner: Partitioners.DefaultPartitioner,
  })
  await producer.connect()
  await producer.send({
    topic,
    messages: partitions.map((partition) => ({ partition, value: '1' })),
  })
  await producer.disconnect()
}

describe('the services in the console', () => {
  it('creates no topic by looking', async () => {
    const before = await visitor.get('topics')
    for (const list of LISTS)
      expect(await visitor.get(list)).toMatchObject({ total: list === 'kinesis' ? 3 : 0 })
    expect(await visitor.get('alerts')).toEqual([])
    expect(await visitor.get('topics/orders/clients')).toEqual({
      writers: [],
      readers: [],
      gaps: [],
      isWatched: true,
    })
    expect(await visitor.get('topics')).toEqual(before)
  })

  it('shows the address of its own broker', async () => {
    expect((await visitor.get('cluster')).brokers[0].address).toBe(broker.bootstrapServers)
  })

  it('names who writes and who reads a topic, through each protocol', async () => {
    await visitor.get('topics/orders/clients')
    await subscribe('mailer', 'orders')
    await visitor.post('webhooks', { name: 'crm', topic: 'orders', url: origin })
    const StreamARN = (await kinesis('DescribeStream', { StreamName: 'orders' })).StreamDescription
      .StreamARN
    await kinesis('RegisterStreamConsumer', { StreamARN, ConsumerName: 'audit' })
    await kinesis('PutRecord', { StreamARN, PartitionKey: 'a', Data: 'MQ==' })
    await call('POST', `${broker.httpUrl}/v1/topics/orders/records`, { value: 1 })
    await call('POST', `${broker.pubsubUrl}/v1/projects/default/topics/orders:publish`, {
      messages: [{ data: 'MQ==' }],
    })
    await (await mqttClient(broker.mqttUrl, 'lamp')).publishAsync('rooms/1', '1', { qos: 1 })
    await produce(broker.bootstrapServers, 'orders', [0])
    const { writers } = await visitor.get('topics/orders/clients')
    expect(names(writers)).toEqual([
      'HTTP: HTTP gateway',
      'Kafka: checkout',
      'Kinesis: Kinesis gateway',
      'MQTT: MQTT gateway',
      'MQTT: lamp',
      'Pub/Sub: Pub/Sub gateway',
    ])
    await expect
      .poll(async () => names((await visitor.get('topics/orders/clients')).readers), PATIENT)
      .toEqual([
        'Kinesis: audit',
        'MQTT: MQTT gateway',
        'MQTT: lamp',
        'Pub/Sub: projects/default/subscriptions/mailer',
        'Webhook: crm',
      ])
    expect(await visitor.get('topics/hooked/clients')).toMatchObject({ writers: [], readers: [] })
    await expect
      .poll(() => visitor.get('pubsub'), PATIENT)
      .toMatchObject({ rows: [{ topic: 'orders', backlog: 5 }] })
  })

  it('hides streams and subscriptions from the moment that it adds an ACL, until it removes it', async () => {
    await subscribe('private', 'private')
    const totals = () =>
      Promise.all(
        ['kinesis', 'pubsub'].map(async (list) => (await visitor.get(`${list}?search=PRIV`)).total),
      )
    const acl = {
      principal: 'User:ann',
      host: '*',
      isAllowed: true,
      operation: 'read',
      resourceType: 'topic',
      resourceName: 'priv',
      isPrefix: true,
    }
    expect(await visitor.post('acls', acl)).toEqual({})
    expect(await totals()).toEqual([0, 0])
    expect(await visitor.post('acls', { ...acl, principal: 'ann' })).toMatch(/^400 .*User:ann/)
    const literal = { ...acl, resourceName: 'pub*', isPrefix: false }
    expect(await visitor.post('acls', literal)).toMatch(/^400 .*did you mean the prefix pub\?/)
    expect(await visitor.delete('acls', literal)).toBe('404 there is no such ACL')
    expect(await visitor.delete('acls', { ...acl, operation: 'any' })).toMatch(
      /^400 operation must be one of all, read/,
    )
    expect(await visitor.delete('acls', { ...acl, isPrefix: false })).toBe(
      '404 there is no such ACL',
    )
    expect((await visitor.get('acls')).acls).toEqual([acl])
    expect(await visitor.delete('acls', acl)).toEqual({})
    expect(await totals()).toEqual([1, 1])
  })

  it('pages devices, without their keys', async () => {
    const url = `${broker.mqttUrl}`.replace('mqtt:', 'http:')
    await Promise.all(
      Array.from({ length: 101 }, (_, at) => call('PUT', `${url}/devices/d${100 + at}`, {})),
    )
    expect((await visitor.get('mqtt/devices')).rows).toHaveLength(100)
    expect(await visitor.get('mqtt/devices?start=100')).toEqual({
      total: 101,
      rows: [
        {
          deviceId: 'd200',
          state: 'disconnected',
          changedMs: null,
          waitingCommands: 0,
          owner: 'User:ANONYMOUS',
        },
      ],
    })
  })

  it('shows no secret of a webhook, keeps them in an edit, and tells of its failures', async () => {
    const secrets = {
      url: `${origin}/token-1`,
      secret: SECRET,
      headers: { authorization: 'token-2' },
    }
    expect(await visitor.post('webhooks', { name: 'hook', topic: 'hooked', ...secrets })).toEqual(
      {},
    )
    expect(await visitor.post('webhooks/hook', { maxAttempts: 1 })).toEqual({})
    const views = await Promise.all(
      ['webhooks/hook', 'webhooks', 'topics/hooked/clients'].map(visitor.get),
    )
    expect(views[0]).toMatchObject({ origin, maxAttempts: 1, headerNames: ['authorization'] })
    expect(JSON.stringify(views)).not.toMatch(/token-|whsec_/)
    await visitor.post('topics/hooked/records', { value: 'a' })
    await expect.poll(() => received, PATIENT).toContain('/token-1 token-2')
    expect(
      await visitor.post('webhooks', { name: 'keys', topic: '_ottla_devices', url: origin }),
    ).toMatch(/^403 /)
    await visitor.post('webhooks/hook', { url: `${origin}/broken`, headers: {} })
    await visitor.post('topics/hooked/records', { value: 'b' })
    await expect
      .poll(async () => sentences(await visitor.get('alerts')), PATIENT)
      .toEqual([
        expect.stringMatching(/^The webhook hook has failed: it cannot deliver: .*\d{3}/),
        'The webhook hook warns: it has given up 1 record, now in dlq.webhooks.hook',
      ])
  })

  it('shows no secret of a connector, and keeps them in an edit', async () => {
    const open = {
      name: 'db',
      'connector.class': 'io.debezium.connector.jdbc.JdbcSinkConnector',
      topics: 'private',
      'connection.username': 'app',
    }
    const secrets = {
      'connection.url': `jdbc:postgresql://${new URL(origin).host}/db?password=token-1`,
      'connection.password': 'token-2',
      _comment: 'token-3',
    }
    const config = { ...open, ...secrets, 'batch.size': '7' }
    await call('POST', `${broker.connectUrl}/connectors`, {
      name: 'db',
      config,
      initial_state: 'STOPPED',
    })
    const { 'batch.size': _, ...shown } = await visitor.get('connectors/db/config')
    expect(shown).toEqual({
      ...open,
      ...Object.fromEntries(Object.keys(secrets).map((key) => [key, '[hidden]'])),
    })
    const edit = (changes: object) =>
      visitor.post('connectors/db/config', { config: JSON.stringify({ ...shown, ...changes }) })
    expect(await edit({ 'insert.mode': 'token-2' })).toMatch(/^400 .*\n.*\[hidden\]/)
    expect(await edit({ 'table.name.format': '[hidden]' })).toMatch(
      /^400 table.name.format needs its whole value/,
    )
    expect(await edit({ topics: 'hooked' })).toEqual({})
    expect(await call('GET', `${broker.connectUrl}/connectors/db/config`)).toEqual({
      ...open,
      ...secrets,
      topics: 'hooked',
    })
    const remote = visitorOf(`${broker.consoleUrl}`, { via: 'proxy' })
    expect(await remote.get('connectors/db/config')).toMatch(/^403 /)
    expect(await remote.delete('connectors/db')).toMatch(/^403 /)
  })

  it('changes schemas by the rules of the registry', async () => {
    const register = (schema: string) => visitor.post('schemas', { name: 'a/b', schema })
    expect(await register('"int"')).toMatchObject({ isNew: true })
    expect(await register('"string"')).toMatch(/^409 /)
    expect(await visitor.post('schemas/a%2Fb', {})).toMatch(/^422 /)
    await visitor.post('schemas/a%2Fb', { compatibility: 'NONE' })
    await register('"string"')
    expect(await visitor.delete('schemas/a%2Fb', { version: null })).toMatch(/^422 /)
    await visitor.delete('schemas/a%2Fb', { version: 1 })
    expect(await visitor.get('schemas/a%2Fb')).toMatchObject({
      compatibility: 'NONE',
      versions: [{ version: 2 }],
    })
    await visitor.delete('schemas/a%2Fb')
    expect(await visitor.get('schemas')).toEqual([])
  })

  it('shows what Kafka tells without a node, and says what the rest needs', async () => {
    const client = await clusterClient(broker.bootstrapServers)
    onTestFinished(() => client.close())
    const alone = await startStandalone('console', {
      host: '127.0.0.1',
      port: 0,
      client: client.settings,
      settings: [],
      failed: (error) => expect.fail(String(error)),
    })
    onTestFinished(alone.close)
    const { get } = visitorOf(`${alone.urls.console}`)
    await produce(broker.bootstrapServers, 'private', [0])
    expect(await get('topics/private/clients')).toMatchObject({
      isWatched: false,
      gaps: [],
      writers: [{ name: expect.stringMatching(/^Producer \d+$/) }],
    })
    for (const list of LISTS) expect(await get(list)).toMatch(/^409 .*--with console,/)
    expect(await get('connectors/db/config')).toMatch(/^403 /)
  })

  it('reports a disk that is full', async () => {
    const full = await startBroker({
      console: true,
      storage: { dir: mkdtempSync(join(inject('sharedFolder'), 'full-')) },
      properties: { 'ottla.log.reserve.bytes': 2 ** 50 },
    })
    onTestFinished(() => full.close())
    const alertsOf = async ({ get }: typeof visitor) => sentences((await get('overview')).alerts)
    await expect
      .poll(() => alertsOf(visitorOf(`${full.consoleUrl}`)), PATIENT)
      .toEqual([expect.stringMatching(/full-\w+ of broker \d is full, and refuses producers$/)])
    await expect.poll(() => alertsOf(visitor), PATIENT).toEqual([])
  })

  it('shows the clients of other nodes, and a node that is gone', async () => {
    const cluster = await startCluster({
      console: true,
      mqtt: true,
      topics: [{ name: 'orders', partitions: 3 }],
    })
    onTestFinished(() => cluster.close())
    const [here, there] = [cluster.nodes[0]!, cluster.nodes[1]!]
    const { get } = visitorOf(`${here.consoleUrl}`)
    await cluster.moveLeader('orders', 0, there)
    await get('topics/orders/clients')
    await produce(cluster.bootstrapServers, 'orders', [0])
    // Followers fetch too, and are no readers.
    expect(await get('topics/orders/clients')).toMatchObject({
      writers: [{ name: 'checkout' }],
      readers: [],
      gaps: [],
    })
    await mqttClient(there.mqttUrl, 'clean')
    await mqttClient(there.mqttUrl, 'kept', false)
    await expect
      .poll(async () => (await get('mqtt/clients')).rows, PATIENT)
      .toMatchObject([
        { clientId: 'clean', node: there.id, filters: null },
        { clientId: 'kept', node: there.id, filters: { rows: ['rooms/#'] } },
      ])
    await there.stop()
    await expect
      .poll(async () => sentences((await get('overview')).alerts), PATIENT)
      .toEqual(
        expect.arrayContaining([
          `Broker ${there.id} is not available`,
          'The topic orders has 3 partitions with a replica that is not in sync',
        ]),
      )
  })
})
