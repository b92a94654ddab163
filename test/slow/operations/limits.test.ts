import { tmpdir } from 'node:os'
import { Kafka, logLevel } from 'kafkajs'
import { connectAsync } from 'mqtt'
import { expect, it, onTestFinished } from 'vitest'
import { subscriptionsAt } from '../../../src/embed/contract/subscriptions.ts'
import { connected } from '../../connected.ts'
import { OttlaProcess } from '../../unit/cli/process.ts'

it('the metrics and the log name the limits of a broker and of its services', async () => {
  const settings = [
    ...['metrics', 'mqtt', 'pubsub', 'http', 'sql'].map((name) => `ottla.${name}.port=0`),
    ...['ottla.groups.max=2', 'ottla.pubsub.max.topics=1'],
  ].map((setting) => `--set=${setting}`)
  const node = new OttlaProcess(['serve', '--memory', '--port=0', ...settings], tmpdir())
  onTestFinished(() => void node.process.kill('SIGKILL'))
  const ready = JSON.parse((await node.prints(/^\{.*"msg":"ready"\}$/m))[0])

  const kafka = new Kafka({
    brokers: ready.addresses,
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
  })
  const admin = await connected(kafka.admin())
  const topic = 'orders'
  const configEntries = [
    { name: 'ottla.key.index', value: 'true' },
    { name: 'ottla.key.index.max.keys', value: '3' },
  ]
  await admin.createTopics({ topics: [{ topic, configEntries }], timeout: 30_000 })
  await admin.setOffsets({ groupId: 'billing', topic, partitions: [{ partition: 0, offset: '0' }] })
  const producer = await connected(kafka.producer({ idempotent: true }))
  await producer.send({ topic, messages: ['a', 'b', 'a'].map((key) => ({ key, value: key })) })
  await fetch(`${ready.pubsub}/v1/projects/shop/topics/parcels`, { method: 'PUT' })
  await (await connectAsync(ready.mqtt, { clientId: 'meter', clean: false })).endAsync()
  await fetch(`${ready.sql}/queries/copy`, {
    method: 'PUT',
    body: 'CREATE TABLE orders (id INT); INSERT INTO copies SELECT id FROM orders',
  })
  await subscriptionsAt(ready.http).create({
    name: 'hook',
    topic,
    url: ready.metrics,
    concurrency: 3,
  })

  await node.prints(/the limit of ottla.groups.max is reached/)
  await node.prints(/the limit of ottla.pubsub.max.topics is reached/)
  const page = await (await fetch(ready.metrics)).text()
  expect(page.match(/^# TYPE ottla_limit_used /gm)).toHaveLength(1)
  const used = [...page.matchAll(/^ottla_limit_used\{key="(.*)"\} ([1-9]\d*)$/gm)]
  expect(Object.fromEntries(used.map(([, key, value]) => [key, Number(value)]))).toMatchObject({
    'ottla.groups.max': 2,
    'ottla.sql.max.queries': 1,
    'ottla.webhooks.max.subscriptions': 1,
    'ottla.webhooks.max.concurrency': 3,
    'ottla.offsets.memory.max.bytes': 400,
    'ottla.key.index.max.keys': 2,
    'ottla.producer.ids.max': expect.any(Number),
    'ottla.pubsub.max.topics': 1,
    'ottla.mqtt.sessions.max.bytes': expect.any(Number),
    'ottla.partitions.per.broker.max': expect.any(Number),
    '--max-old-space-size': expect.any(Number),
  })
})
