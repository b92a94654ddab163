import { equal } from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { fileSink } from '../connect-api/worker.ts'
import { Command } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { until } from '../servers/until.ts'
import { useGateways } from './gateways.ts'

export type Shop = Awaited<ReturnType<typeof startShop>>

export const ORDERS = 600
export const MARKUP = '<img src=x onerror="throw 1">'

const PASSWORD = 'secret'
const QUERY = `CREATE TABLE orders (id INT, total INT);
INSERT INTO large SELECT id, total FROM orders WHERE total > 480;`
const SETTINGS = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:admin',
  'group.initial.rebalance.delay.ms=0',
]

/** A broker with users, a console that writes, and something to see on each of its pages. */
export async function startShop() {
  const broker = new Command(process.execPath, [
    ...[
      ottlaMain,
      'serve',
      '--memory',
      '--host=127.0.0.1',
      '--port=0',
      '--with=registry,console,sql,connect,http,mqtt,kinesis,pubsub',
      '--write',
    ],
    ...['admin', 'ann'].map((user) => `--user=${user}:${PASSWORD}`),
    ...['orders:3', 'payments', 'jobs', 'dlq.jobs', `audit.${'long-name.'.repeat(8)}log`].map(
      (topic) => `--topic=${topic}`,
    ),
    ...SETTINGS.map((setting) => `--set=${setting}`),
  ])
  const ready = await until('the broker is ready', () => /^.*"ready"\}$/m.exec(broker.printed)?.[0])
  const { addresses, schemaRegistry, console: url, sql, connect } = JSON.parse(ready)
  const sasl = { mechanism: 'plain', username: 'admin', password: PASSWORD } as const
  const kafka = new Kafka({ brokers: addresses, sasl, logLevel: logLevel.NOTHING })
  const admin = kafka.admin()
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await Promise.all([admin.connect(), producer.connect()])
  await producer.send({
    topic: 'orders',
    messages: Array.from({ length: ORDERS }, (_, id) => order(id)),
  })
  await producer.send({
    topic: 'jobs',
    messages: ['resize', MARKUP].map((value) => ({
      value,
      timestamp: String(Date.now() - 7_200_000),
    })),
  })
  await producer.send({ topic: 'dlq.jobs', messages: [0, 1, 99].map(deadLetter) })
  const configEntries = [{ name: 'ottla.key.index', value: 'true' }]
  await admin.createTopics({ topics: [{ topic: 'accounts', configEntries }] })
  await producer.send({
    topic: 'accounts',
    messages: Array.from({ length: 120 }, (_, amount) => ({
      key: amount % 2 === 0 ? 'alice' : 'bob',
      value: JSON.stringify({ type: 'deposited', amount }),
    })),
  })
  const partitions = [0, 1, 2].map((partition) => ({ partition, offset: '150' }))
  await admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions })
  await admin.createAcls({ acl: [3, 4].map(mayUseOrders) })
  const fields = [
    { name: 'id', type: 'long' },
    { name: 'total', type: 'int' },
  ]
  await register(schemaRegistry, fields)
  await register(schemaRegistry, [
    fields[0],
    { name: 'total', type: 'long' },
    { name: 'note', type: 'string', default: '' },
  ])
  const headers = { authorization: `Basic ${btoa(`admin:${PASSWORD}`)}` }
  equal(
    (await fetch(`${sql}/queries/big-orders`, { method: 'PUT', headers, body: QUERY })).status,
    201,
  )
  const folder = mkdtempSync(join(tmpdir(), 'ottla-shop-'))
  // The jobs are not JSON, so their sink fails.
  for (const [topics, converter] of Object.entries({ orders: 'String', jobs: 'Json' })) {
    const own = { topics, 'flush.size': 200, 'key.converter': 'String' }
    const body = JSON.stringify({ ...fileSink(folder), ...own, 'value.converter': converter })
    const path = `${connect}/connectors/${topics}-to-lake/config`
    equal((await fetch(path, { method: 'PUT', headers, body })).status, 201)
  }
  const gateways = await useGateways(JSON.parse(ready), 'admin', PASSWORD)
  const login = [
    'security.protocol=SASL_PLAINTEXT',
    'sasl.username=admin',
    `sasl.password=${PASSWORD}`,
  ]
  return {
    url: String(url),
    broker,
    folder,
    gateways,
    kafka,
    admin,
    producer,
    as: (username: string) => ({ httpCredentials: { username, password: PASSWORD } }),
    /** The arguments of `ottla` for a command to this broker. */
    ottla: (...words: string[]) => [
      ottlaMain,
      ...words,
      '-b',
      addresses[0],
      ...login.flatMap((each) => ['-X', each]),
    ],
    async close() {
      await Promise.all([admin.disconnect(), producer.disconnect(), gateways.close()])
      broker.child.kill('SIGTERM')
      equal((await broker.finish()).code, 0)
      rmSync(folder, { recursive: true })
    },
  }
}

/** They came over the last hour, at a rate that swings. */
function order(id: number) {
  const ageMs = (ORDERS - id + 25 * Math.sin((ORDERS - id) / 30)) * 5_500
  const items = [{ sku: `A-${id % 7}`, count: 1 + (id % 4) }]
  const value = {
    id,
    customer: { name: `customer-${id % 50}`, country: ['AT', 'DE', 'FR'][id % 3] },
    total: (id * 37) % 500,
    items,
  }
  const timestamp = String(Math.round(Date.now() - ageMs))
  return {
    key: value.customer.name,
    value: JSON.stringify(value),
    partition: id % 3,
    timestamp,
    headers: { source: 'shop' },
  }
}

/** As a share group writes it by default: without the record. */
function deadLetter(offset: number) {
  const group = offset === 0 ? 'ottla-webhook-to-crm-0a1b2c3d' : 'workers'
  const about = { topic: 'jobs', partition: 0, offset, group, 'delivery.count': 5 }
  const headers = Object.entries(about).map(([name, value]) => [
    `__dlq.errors.${name}`,
    String(value),
  ])
  return { value: null, headers: Object.fromEntries(headers) }
}

/** With Kafka's codes for a topic, a prefix, and permission. */
function mayUseOrders(operation: number) {
  const resource = { resourceType: 2, resourceName: 'order', resourcePatternType: 4 }
  return { ...resource, principal: 'User:ann', host: '*', operation, permissionType: 3 }
}

async function register(registry: string, fields: readonly unknown[]): Promise<void> {
  const body = JSON.stringify({
    schema: JSON.stringify({ type: 'record', name: 'Payment', fields }),
  })
  const headers = { authorization: `Basic ${btoa(`admin:${PASSWORD}`)}` }
  const url = `${registry}/subjects/payments-value/versions`
  equal((await fetch(url, { method: 'POST', headers, body })).status, 200)
}
