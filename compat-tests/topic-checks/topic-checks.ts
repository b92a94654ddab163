// Stock producers meet topics that validate schemas, and topics that hold them for a consumer.
import assert from 'node:assert/strict'
import { Kafka, logLevel } from 'kafkajs'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { ottlaMain, startOttla } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { testSettings } from '../servers/server.ts'
import { until } from '../servers/until.ts'
import { type Client, java, kafkajs, librdkafka } from './clients.ts'

const COUNT = 200
const NUMBERS = Array.from({ length: COUNT }, (_, index) => index).join()
const CONTENT = {
  'confluent.value.schema.validation': 'true',
  'ottla.schema.validation': 'content',
}

print({ client: 'schema validation and back-pressure', version: `Java ${kafkaVersion}` })
const [registryPort, metricsPort] = [await freePort(), await freePort()]
const registry = `http://127.0.0.1:${registryPort}`
const server = await startOttla({
  ...testSettings,
  'transaction.state.log.num.partitions': '2',
  'ottla.schema.registry.port': `${registryPort}`,
  'ottla.metrics.port': `${metricsPort}`,
})
const kafka = new Kafka({
  brokers: [server.address],
  logLevel: logLevel.NOTHING,
  connectionTimeout: 30_000,
})
const admin = kafka.admin()
const clients: Client[] = []
try {
  await admin.connect()
  // Producers pass while the coordinators first load.
  await admin.fetchOffsets({ groupId: 'any' })
  await until('groups are served', () =>
    admin.listGroups().then(
      () => true,
      () => false,
    ),
  )
  const [jvm, c, js] = [
    java(server.address),
    librdkafka(server.address, registry),
    await kafkajs(kafka),
  ]
  clients.push(jvm, c, js)
  await Promise.all([
    checkHolding(jvm).then(() => checkJava(jvm)),
    checkHolding(c).then(() => checkSerializers(c)),
    checkHolding(js).then(() => checkKafkajs(js)),
  ])
} finally {
  await Promise.all([admin.disconnect(), ...clients.map((client) => client.close())])
  await server.dispose()
}

async function created(topic: string, configs: Record<string, string>): Promise<string> {
  const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value }))
  await admin.createTopics({ topics: [{ topic, numPartitions: 1, configEntries }] })
  return topic
}

function limited(topic: string, policy: string): Promise<string> {
  const limit = { 'ottla.backlog.max.bytes': '20000', 'ottla.backlog.policy': policy }
  return created(topic, { 'ottla.backlog.groups': topic, ...limit })
}

async function endOf(topic: string): Promise<number> {
  return Number((await admin.fetchTopicOffsets(topic))[0]?.high)
}

async function metric(name: string, topic: string): Promise<number> {
  const text = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text()
  return Number(new RegExp(`^${name}\\{topic="${topic}".* (\\d+)$`, 'm').exec(text)?.[1] ?? 0)
}

async function checkHolding(client: Client): Promise<void> {
  for (const [policy, state] of [
    ['refuse', 'refused'],
    ['throttle', 'throttled'],
  ] as const) {
    await check('produce', `${client.name} is ${state}, and goes on by itself`, async () => {
      const topic = await limited(`${client.name}-${policy}`, policy)
      await client.take('send', topic, COUNT)
      await until('the limit is reached', async () => (await endOf(topic)) >= 20)
      await until(
        'it is held',
        async () => (await metric('ottla_backlog_held_batches_total', topic)) > 0,
      )
      const words = ['topic', 'describe', topic, '-o', 'json', '-b', server.address]
      const { stdout } = await run(process.execPath, [ottlaMain, ...words])
      const [{ backlogs, partitions }] = JSON.parse(stdout.toString())
      assert.deepEqual([backlogs[0].group, backlogs[0].producers], [topic, state])
      assert.ok(partitions[0].endOffset < (policy === 'refuse' ? 50 : COUNT), stdout.toString())
      assert.equal(await client.take('read', topic, COUNT), NUMBERS)
      assert.equal(await endOf(topic), COUNT)
    })
  }
}

/** Returns a topic that checks content, and the id of its schema, which has one string. */
async function withSchema(name: string): Promise<[topic: string, id: number]> {
  const topic = await created(name, CONTENT)
  const schema = JSON.stringify({
    type: 'record',
    name: 'Order',
    fields: [{ name: 'sku', type: 'string' }],
  })
  const response = await fetch(`${registry}/subjects/${topic}-value/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schema }),
  })
  return [topic, ((await response.json()) as { id: number }).id]
}

async function checkJava(client: Client): Promise<void> {
  await check(
    'transactions',
    'Java commits a transaction that is larger than the limit',
    async () => {
      const topic = await limited('large-transaction', 'refuse')
      assert.equal(await client.take('transact', topic, COUNT), 'committed')
      await until('it holds', async () => (await metric('ottla_backlog_holding', topic)) === 1)
      assert.equal(await client.take('read', topic, COUNT), NUMBERS)
      await until('it lets go', async () => (await metric('ottla_backlog_holding', topic)) === 0)
    },
  )
  await check('produce', 'Java learns which record and field do not fit, and goes on', async () => {
    const answers = await client.take('schemas', ...(await withSchema('java-schemas')))
    const [first, innocent = '', guilty = '', last] = answers.split('|')
    assert.deepEqual([first, last], ['offset 0', 'offset 1'])
    assert.match(innocent, /part of a batch/)
    assert.match(
      guilty,
      /InvalidRecordException: the value does not fit .*field sku: the data ends/,
    )
  })
}

async function checkSerializers(client: Client): Promise<void> {
  for (const [inHeader, place] of ['before the data', 'in headers'].entries()) {
    await check(
      'produce',
      `the serializers of confluent-kafka pass, with ids ${place}`,
      async () => {
        const strategy = 'io.confluent.kafka.serializers.subject.TopicRecordNameStrategy'
        const configs = { ...CONTENT, 'confluent.value.subject.name.strategy': strategy }
        const topic = await created(`serializers-${inHeader}`, configs)
        const expected = Array(3).fill('stored,INVALID_RECORD,stored').join()
        assert.equal(await client.take('schemas', topic, inHeader), expected)
        assert.equal(await endOf(topic), 6)
        assert.equal(await metric('ottla_schema_invalid_batches_total', topic), 3)
      },
    )
  }
}

async function checkKafkajs(client: Client): Promise<void> {
  await check('produce', 'kafkajs is refused a record that does not fit, and goes on', async () => {
    const [topic, id] = await withSchema('kafkajs-schemas')
    assert.equal(await client.take('schemas', topic, id), 'stored,INVALID_RECORD,stored')
    assert.equal(await endOf(topic), 2)
  })
}
