import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { describeConfigs, ResourceType } from '../../../src/client/configs.ts'
import type { KafkaClient } from '../../../src/client/kafka-client.ts'
import { describeTopics } from '../../../src/client/topics.ts'
import {
  OWN_TOPICS,
  QUERY_STATE_PREFIX,
  SCHEMAS_TOPIC,
  stateConfigs,
} from '../../../src/config/own-topics.ts'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { CompactedLog } from '../../../src/services/state/compacted-log.ts'
import { ensureStateTopic } from '../../../src/services/state/topics.ts'
import { HOST } from '../../host.ts'
import { eventually, oneBroker, Side } from '../mirror/side.ts'

const TOPICS = [
  ...Object.values(OWN_TOPICS).map(({ name }) => name),
  `${QUERY_STATE_PREFIX}totals`,
  SCHEMAS_TOPIC,
]

async function settingsOf(client: KafkaClient, name: string) {
  const [entries] = await describeConfigs(client, [{ type: ResourceType.topic, name }])
  return Object.fromEntries(entries!.map((entry) => [entry.name, entry.value]))
}

const wantedFor = (name: string) => Object.fromEntries(stateConfigs(name))

async function inSync(client: KafkaClient, names: string[]) {
  return (await describeTopics(client, names)).map(({ partitions }) => partitions[0]!.isr.length)
}

it('a start gives each topic of a service its settings and replicas, and keeps its records', async () => {
  const properties = { 'default.replication.factor': 3 }
  const topics = [...TOPICS, 'orders'].map((name) => ({ name, replicationFactor: 1 }))
  const dir = mkdtempSync(join(tmpdir(), 'ottla-state-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  const options = { host: HOST, properties, storage: { dir } }
  const before = await startCluster({ ...options, topics })
  for (const name of TOPICS) await before.produce(name, [{ key: 'other', value: 'kept' }])
  await before.close()

  await using cluster = await startCluster({ ...options, schemaRegistry: true })
  const { client } = await Side.at(cluster.bootstrapServers)
  await eventually(() => inSync(client, TOPICS)).toEqual(TOPICS.map(() => 3))
  for (const name of TOPICS) {
    expect(await settingsOf(client, name)).toMatchObject(wantedFor(name))
    expect(await cluster.records(name)).toHaveLength(1)
  }
  expect(await inSync(client, ['orders'])).toEqual([1])
  expect(await settingsOf(client, 'orders')).toMatchObject({ 'cleanup.policy': 'delete' })
})

it('a new one gets as many replicas as other topics while a node is away', async () => {
  const properties = { 'default.replication.factor': 3 }
  await using cluster = await startCluster({ host: HOST, properties })
  await cluster.nodes[2]!.stop()
  const { client } = await Side.at(cluster.nodes[0]!.bootstrapServers)
  await eventually(async () => (await client.metadata([])).brokers.length).toBe(2)
  await ensureStateTopic(client, OWN_TOPICS.webhooks.name)
  const [topic] = await describeTopics(client, [OWN_TOPICS.webhooks.name])
  expect(topic!.partitions[0]!.replicas).toHaveLength(3)
})

it('a single node with the settings of a cluster gets one with one replica', async () => {
  const { client } = await oneBroker({ 'default.replication.factor': '3' })
  await ensureStateTopic(client, OWN_TOPICS.webhooks.name)
  expect(await inSync(client, [OWN_TOPICS.webhooks.name])).toEqual([1])
})

it('settings that a service needs are corrected, and tuned ones stay', async () => {
  const side = await oneBroker()
  const { name } = OWN_TOPICS.devices
  const tuned = { 'segment.bytes': '2000000' }
  await side.create(name, 1, { 'cleanup.policy': 'compact,delete', ...tuned })
  await ensureStateTopic(side.client, name)
  expect(await settingsOf(side.client, name)).toMatchObject({ ...wantedFor(name), ...tuned })
})

it('a setting that cannot be corrected is named', async () => {
  const side = await oneBroker({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  })
  const { client } = side
  await side.create('state')
  await side.must('acl create --allow * -t state --operation describe --operation describe-configs')
  await expect(ensureStateTopic(client, 'state')).rejects.toThrow('needs cleanup.policy=compact')
})

it('the registry corrects a topic into which schemas are loaded while it runs', async () => {
  await using broker = await startBroker({ host: HOST, schemaRegistry: true })
  const side = await Side.at(broker.bootstrapServers)
  await side.must('topic create _schemas')
  await fetch(`${broker.schemaRegistryUrl}/subjects`)
  await eventually(() => settingsOf(side.client, '_schemas')).toMatchObject(wantedFor('_schemas'))
})

it('a compacted log is read from its start, also if that passes a reader', async () => {
  const side = await oneBroker()
  await side.create('state')
  const open = () => {
    const keys = new Set<string>()
    const state = { apply: ({ key }: { key: string }) => keys.add(key), clear: () => keys.clear() }
    const log = new CompactedLog({
      client: side.client,
      topic: 'state',
      transactionalId: 's',
      state,
    })
    return async () => {
      await log.catchUp()
      return [...keys]
    }
  }
  const early = open()
  await side.write('state', ['a=1'])
  expect(await early()).toEqual(['a'])
  await side.write('state', ['b=2'])
  await side.must('topic trim state')
  await side.write('state', ['c=3'])
  expect([await early(), await open()()]).toEqual([['c'], ['c']])
})
