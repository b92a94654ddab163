import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { describeConfigs, ResourceType } from '../../../src/client/configs.ts'
import type { KafkaClient } from '../../../src/client/kafka-client.ts'
import { Publisher, UnknownOutcome } from '../../../src/client/publisher.ts'
import { deleteRecords } from '../../../src/client/records-deletion.ts'
import { deleteTopics, describeTopics } from '../../../src/client/topics.ts'
import { DAY_MS } from '../../../src/config/keys/row.ts'
import { OWN_TOPICS, QUERY_STATE_PREFIX, stateConfigs } from '../../../src/config/own-topics.ts'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { ControllableClock } from '../../../src/env/controllable/clock.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { Writer } from '../../../src/services/connect/runtime/writer.ts'
import { IndexedTopic } from '../../../src/services/state/indexed-topic.ts'
import { ensureStateTopic } from '../../../src/services/state/topics.ts'
import { clusterClient } from '../../cluster-client.ts'
import { HOST } from '../../host.ts'
import { eventually, oneBroker, Side } from '../mirror/side.ts'
import { BOUNDED, printed, rowsIn, send, started } from './sql/continuous/with-query.ts'
import { STORES } from './state-stores.ts'

const TOPICS = [...STORES.keys()]
/** A topic without a row in `state-stores.ts` fails each test of these. */
const WITH_STATE = TOPICS.filter((topic) => STORES.get(topic) !== null)
/** These need all their records in one order, and refuse a topic that was spread. */
const OF_ONE_PARTITION = [
  OWN_TOPICS.connectOffsets.name,
  OWN_TOPICS.mqtt.name,
  `${QUERY_STATE_PREFIX}totals`,
]
const open = (topic: string, { client }: Side) => STORES.get(topic)!(client)

async function settingsOf(client: KafkaClient, name: string) {
  const [entries] = await describeConfigs(client, [{ type: ResourceType.topic, name }])
  return Object.fromEntries(entries!.map((entry) => [entry.name, entry.value]))
}

const wantedFor = (name: string) => Object.fromEntries(stateConfigs(name))

async function inSync(client: KafkaClient, names: string[]) {
  return (await describeTopics(client, names)).map(({ partitions }) => partitions[0]!.isr.length)
}

/** Deletes the records before an offset, or all, as an operator can who changes the policy for it. */
async function moveStart(side: Side, topic: string, offset = -1) {
  await side.must(`config set -t ${topic} cleanup.policy=compact,delete`)
  const [deleted] = await deleteRecords(side.client, [{ topic, partition: 0, offset }])
  expect(deleted!.lowWatermark).toBeGreaterThan(0)
  await side.must(`config set -t ${topic} cleanup.policy=compact`)
}

/** A broker, and the clients of two nodes. */
async function twoNodes() {
  const broker = await startBroker({ host: HOST })
  onTestFinished(() => broker.close())
  const [one, other] = [
    await Side.at(broker.bootstrapServers),
    await Side.at(broker.bootstrapServers),
  ]
  const count = async (topic: string) =>
    (await broker.records(topic, { isolationLevel: 'read_committed' })).length
  return { broker, one, other, count }
}

describe.each(WITH_STATE)('%s', (topic) => {
  it('is created with its settings, and read from its log start', async () => {
    const { one, other } = await twoNodes()
    const writer = open(topic, one)
    await writer.add('1')
    expect(await settingsOf(one.client, topic)).toMatchObject(wantedFor(topic))
    const early = open(topic, other)
    expect(await early.names()).toEqual(['1'])
    await writer.add('2')
    const [, end] = await one.range(topic)
    await writer.add('3')
    await moveStart(one, topic, end)
    expect(await open(topic, other).names()).toEqual(['3'])
    await eventually(() => early.names()).toEqual(['3'])
  })

  it('stores nothing of a stale writer', async () => {
    const { broker, one, other, count } = await twoNodes()
    const [stale, faster] = [open(topic, one), open(topic, other)]
    await stale.add('1')
    const held = broker.faults.add({ api: 'Produce', topic, times: 1, action: { hang: true } })
    const late = Promise.allSettled([stale.add('2')])
    await eventually(() => held.fired).toBe(1)
    await faster.add('2')
    broker.faults.clear()
    await late
    expect([await stale.names(), await count(topic)]).toEqual([['1', '2'], 2])
  })

  it('stores a change once if responses are lost', async () => {
    const { broker, one, count } = await twoNodes()
    const store = open(topic, one)
    const [lost] = ['Produce', 'EndTxn'].map((api) =>
      broker.faults.add({ api, times: 1, action: { drop: 'after' } }),
    )
    await store.add('1')
    expect([lost!.fired, await store.names(), await count(topic)]).toEqual([1, ['1'], 1])
  })

  it('loses no record that a copy has spread over three partitions', async () => {
    const { broker, one } = await twoNodes()
    const names = ['1', '2', '3', '4']
    const first = open(topic, one)
    for (const name of names) await first.add(name)
    const records = await broker.records(topic)
    const copy = await twoNodes()
    await copy.one.create(topic, 3)
    await copy.broker.produce(
      topic,
      records.map(({ key, value }) => ({ key, value })),
    )
    expect((await copy.broker.records(topic)).some(({ partition }) => partition > 0)).toBe(true)
    const store = open(topic, copy.other)
    if (OF_ONE_PARTITION.includes(topic)) {
      await expect(store.add('5')).rejects.toThrow('one partition')
    } else {
      await store.add('5')
      expect((await store.names()).toSorted()).toEqual([...names, '5'])
    }
  })

  it('loses a key on a node that was away until its tombstone was removed', async () => {
    const { broker, one } = await twoNodes()
    const clock = new ControllableClock(new NodeClock())
    const login = { 'client.id': 'away' }
    const client = await clusterClient(broker.bootstrapServers, { clock, login })
    const [writer, away] = [open(topic, one), open(topic, new Side('', client))]
    await writer.add('1')
    expect(await away.names()).toEqual(['1'])
    const [{ key } = {}] = await broker.records(topic)
    broker.faults.add({ clientId: 'away', action: { hang: true } })
    // This ends the fetch that may be waiting.
    await writer.add('2')
    await one.must(`config set -t ${topic} min.cleanable.dirty.ratio=0`)
    await broker.produce(topic, [{ key, value: null }])
    await eventually(async () => {
      await broker.clock.advance('8d')
      await broker.produce(topic, [{ key: 'rolls', value: null, timestamp: broker.clock.now() }])
      return (await broker.records(topic)).map((record) => record.key)
    }).not.toContainEqual(key)
    await clock.advance(DAY_MS)
    broker.faults.clear()
    await eventually(async () => (await away.names()).filter(Number)).toEqual(['2'])
  })

  it('is forgotten when a new topic has its name', async () => {
    const { one, other } = await twoNodes()
    const early = open(topic, one)
    await early.add('1')
    await deleteTopics(one.client, [topic])
    const later = open(topic, other)
    for (const name of ['2', '3']) await later.add(name)
    await eventually(() => early.names()).toEqual(['2', '3'])
  })
})

it('a conditional append whose outcome is unknown is settled by reading', async () => {
  const { client } = await oneBroker()
  /** What happens before each of the next calls ends with an unknown outcome. */
  const steps: ((store: () => Promise<unknown>) => Promise<unknown>)[] = []
  class Unsure extends Publisher {
    override async publish(...call: Parameters<Publisher['publish']>) {
      const step = steps.shift()
      if (step === undefined) return super.publish(...call)
      await step(() => super.publish(...call))
      return [new UnknownOutcome(new Error('no answer'))]
    }
  }
  const options = { client, clock: client.world.clock, logger: quietLogger, apply() {} }
  const topic = new IndexedTopic({
    topic: OWN_TOPICS.devices.name,
    publisher: new Unsure(client),
    ...options,
  })
  onTestFinished(() => topic.close())
  await topic.open()
  const key = Buffer.from('key')
  const change = (expectedOffset: number) => ({ key, expectedOffset, value: Buffer.from('own') })
  const overwrite = () => topic.append({ key, value: Buffer.from('other') })

  steps.push((store) => store())
  expect(await topic.replace(change(-1))).toBe(0)
  steps.push((store) => store().then(overwrite))
  expect(await topic.replace(change(0))).toBe(1)
  steps.push(async () => {})
  await expect(topic.replace(change(2))).rejects.toThrow(UnknownOutcome)
  steps.push(overwrite)
  expect(await topic.replace(change(2), async () => {})).toBe('conflict')
  // It is stored after the reading, and so conflicts with its own second attempt.
  let late = async (): Promise<unknown> => undefined
  steps.push(async (store) => (late = store))
  expect(await topic.replace(change(3), async () => void (await late()))).toBe(4)
})

describe('after a loss of records', () => {
  const topic = `${QUERY_STATE_PREFIX}test`
  const table = (options: string) =>
    `CREATE TABLE events (n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) ${options};`
  const COPY = 'INSERT INTO out SELECT n FROM events'
  const SESSIONS = `INSERT INTO out SELECT SUM(n) AS n
    FROM SESSION(TABLE events, DESCRIPTOR(ts), INTERVAL '1' DAY) GROUP BY window_start, window_end`

  /** Runs a query, and deletes its state but for the last checkpoint. */
  async function queryAfterLoss(statement: string) {
    const { one: side } = await twoNodes()
    await side.create('events')
    const run = started(side.client, table('') + statement)
    for (const n of [1, 2]) {
      await send(side.client, 'events', [{ n, ts: n }])
      await run.until(({ read }) => read === n)
    }
    await run.stop()
    await moveStart(side, topic, (await side.range(topic))[1]! - 2)
    return { side, goOn: (set = '') => printed(side.client, set + table(BOUNDED) + statement) }
  }

  it('a query goes on from its checkpoint, and fails without one', async () => {
    const { side, goOn } = await queryAfterLoss(COPY)
    await goOn()
    await moveStart(side, topic)
    await expect(goOn()).rejects.toThrow('were deleted, so the query may have lost its checkpoint')
    expect(await rowsIn(side.client, 'out')).toEqual([{ n: 1 }, { n: 2 }])
  })

  it('a query that stores rows fails, unless it is told to go on', async () => {
    const { goOn } = await queryAfterLoss(SESSIONS)
    await expect(goOn()).rejects.toThrow('may have lost stored rows and totals')
    const { status } = await goOn("SET 'ottla.fail-on-data-loss' = 'false';")
    expect(status).toMatchObject({ phase: 'finished', read: 2 })
  })

  it('a connector that has run does not begin again, until it is given offsets', async () => {
    const { one: side } = await twoNodes()
    const { name } = OWN_TOPICS.connectOffsets
    const goOn = () => Writer.takeOver(side.client, 'test', 'none', true)
    await open(name, side).add('1')
    await moveStart(side, name)
    await expect(goOn()).rejects.toThrow('The offsets of test are lost')
    await open(name, side).add('2')
    expect((await goOn()).entries.all('offset')).toHaveLength(1)
  })

  it('a node warns of each topic at its start', async () => {
    const { broker, one: side } = await twoNodes()
    for (const name of TOPICS) {
      await ensureStateTopic(side.client, name)
      await broker.produce(name, [{ key: 'other', value: 'lost' }])
      await moveStart(side, name)
    }
    const warned: string[] = []
    const warn = ({ topic, logStartOffset }: { topic?: string; logStartOffset?: number }) => {
      if (logStartOffset === 1) warned.push(topic!)
    }
    const snapshot = await broker.snapshot()
    const logger = { ...quietLogger, level: 'warn', warn, child: () => logger }
    await using _ = await startBroker({ host: HOST, snapshot, logger, schemaRegistry: true })
    await eventually(() => warned.toSorted()).toEqual(WITH_STATE.toSorted())
  })
})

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
    await eventually(() => settingsOf(client, name)).toMatchObject(wantedFor(name))
    expect(await cluster.records(name)).toHaveLength(1)
  }
  expect(await inSync(client, ['orders'])).toEqual([1])
  expect(await settingsOf(client, 'orders')).toMatchObject({ 'cleanup.policy': 'delete' })
})

it.each([1, 3])(
  'a new one gets three replicas while a node is away, if others get %i',
  async (usual) => {
    const properties = { 'default.replication.factor': usual }
    await using cluster = await startCluster({ host: HOST, properties })
    await cluster.nodes[2]!.stop()
    const { client } = await Side.at(cluster.nodes[0]!.bootstrapServers)
    await eventually(async () => (await client.metadata([])).brokers.length).toBe(2)
    await Promise.all(
      TOPICS.map((name) => STORES.get(name)?.(client).add('1') ?? ensureStateTopic(client, name)),
    )
    await ensureStateTopic(client, 'chosen', 3)
    const topics = await describeTopics(client, [...TOPICS, 'chosen'])
    expect(topics.filter(({ partitions }) => partitions[0]!.replicas.length !== 3)).toEqual([])
  },
)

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
