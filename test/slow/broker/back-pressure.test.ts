import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { commitOffsets } from '../../../src/client/committed-offsets.ts'
import {
  type EmbeddedBroker,
  type EmbeddedKafka,
  type StartOptions,
  startBroker,
  startCluster,
} from '../../../src/embed/index.ts'
import { clusterClient } from '../../cluster-client.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { startReceiver } from '../../receiver.ts'
import { batchOf, WireProducer } from '../../unit/checked-topics.ts'
import { tool } from '../../unit/cli/tools/tool-run.ts'

const { NONE, KAFKA_STORAGE_ERROR: HELD } = ErrorCode
const VALUE = 'x'.repeat(1_000)
const kilobyte = () => batchOf([{ key: Buffer.from('k'), value: Buffer.from(VALUE) }])
const BATCH_BYTES = kilobyte().length
const LIMIT = {
  'ottla.backlog.groups': 'g',
  'ottla.backlog.max.bytes': 2_500,
  'ottla.backlog.policy': 'refuse',
}

async function started(configs: object = {}, options: StartOptions = {}) {
  const topics = [{ name: 't', configs: { ...LIMIT, ...configs } }]
  const broker = await startBroker({ host: HOST, topics, ...options })
  onTestFinished(() => broker.close())
  return { broker, producer: await WireProducer.of(broker) }
}

async function commit({ bootstrapServers }: EmbeddedKafka, offset: number): Promise<void> {
  const client = await clusterClient(bootstrapServers, { timeoutMs: 30_000 })
  onTestFinished(() => client.close())
  await commitOffsets(client, { groupId: 'g' }, [{ topic: 't', partition: 0, offset }])
}

async function described({ bootstrapServers }: EmbeddedKafka, ...words: string[]) {
  return (await tool(['topic', 'describe', 't', '-b', bootstrapServers, ...words])).stdout
}

async function backlogOf(kafka: EmbeddedKafka) {
  return JSON.parse(await described(kafka, '-o', 'json'))[0].backlogs[0]
}

const untilCode = (producer: WireProducer, code: number) =>
  expect.poll(() => producer.code('t', kilobyte())).toBe(code)

// The last test needs a hold that is 5 s old, so that begins before the others.
let full: EmbeddedBroker
beforeAll(async () => {
  full = await startBroker({ host: HOST, topics: [{ name: 't', configs: LIMIT }] })
  await full.produce('t', [VALUE, VALUE, VALUE])
  await described(full)
})
afterAll(() => full.close())

it('holds at every leader, wherever the coordinator is, and after a failover', async () => {
  const cluster = await startCluster({ host: HOST, topics: [{ name: 't', configs: LIMIT }] })
  onTestFinished(() => cluster.close())
  await commit(cluster, 0)
  for (let count = 0; count < 3; count++) await cluster.produce('t', [{ key: 'k', value: VALUE }])
  const held = { group: 'g', offset: 0, backlogBytes: 3 * BATCH_BYTES, producers: 'refused' }
  for (const node of cluster.nodes) {
    await cluster.moveLeader('t', 0, node)
    await expect.poll(() => backlogOf(cluster)).toMatchObject(held)
  }
  expect(await described(cluster)).toMatch(
    /MAX BYTES +PRODUCERS +HELD SECONDS\n +0 +g +0 +\d+ +2500 +refused/,
  )

  await (await cluster.leaderOf('t')).kill()
  const leader = await cluster.leaderOf('t')
  const producer = await WireProducer.of(leader)
  await untilCode(producer, HELD)
  await commit(
    { ...cluster, bootstrapServers: leader.bootstrapServers },
    (await cluster.records('t')).length,
  )
  await untilCode(producer, NONE)
})

it('holds and lets go while the clock stands still, also the library itself', async () => {
  const { broker, producer } = await started()
  broker.clock.freeze()
  await untilCode(producer, HELD)
  await expect(broker.produce('t', [VALUE])).rejects.toThrow(/ottla.backlog.max.bytes/)
  await commit(broker, 1_000)
  await broker.produce('t', [VALUE])
  expect(await producer.code('t', kilobyte())).toBe(NONE)
  expect(await backlogOf(broker)).toMatchObject({
    backlogBytes: 0,
    producers: 'free',
    heldSeconds: null,
  })
})

it('holds for a webhook until it has delivered', async () => {
  const receiver = await startReceiver()
  onTestFinished(() => receiver.close())
  const hook = receiver.hook()
  const { broker, producer } = await started({}, { http: true })
  const { group } = await broker.subscriptions.create({ name: 'hook', topic: 't', url: hook.url })
  await producer.configure('t', 'ottla.backlog.groups', group)
  let open = () => {}
  const opened = new Promise<number>((resolve) => {
    open = () => resolve(200)
  })
  hook.answer = () => opened
  await untilCode(producer, HELD)
  expect(await backlogOf(broker)).toMatchObject({ group, offset: 0, producers: 'refused' })
  open()
  await untilCode(producer, NONE)
})

it('counts what is only in the bucket', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-bucket-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const tiered = { 'remote.storage.enable': true, 'local.retention.ms': 1 }
  const { broker, producer } = await started(tiered, {
    properties: { 'ottla.remote.storage.url': `file:${folder}` },
  })
  await untilCode(producer, HELD)
  const count = (await broker.records('t')).length
  await broker.clock.advance('2h')
  await expect.poll(() => readdirSync(folder, { recursive: true }).join()).toContain('.index')
  const localStart = async () => {
    await broker.clock.advance('10m')
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, timestamp: -4 }] }]
    const response = await producer.client.send('ListOffsets', 8, { replicaId: -1, topics })
    return response.topics[0]?.partitions[0]?.offset
  }
  await expect.poll(localStart).toBe(count)
  await commit(broker, 1)
  await expect
    .poll(() => backlogOf(broker))
    .toMatchObject({ backlogBytes: (count - 1) * BATCH_BYTES })
  await commit(broker, 0)
  await expect.poll(() => backlogOf(broker)).toMatchObject({ producers: 'refused' })
})

it('lets go when compaction has made the backlog small', async () => {
  const { broker, producer } = await started({
    'cleanup.policy': 'compact',
    'segment.bytes': 1_200,
  })
  await untilCode(producer, HELD)
  const compacted = async () => {
    await broker.clock.advance('1m')
    return backlogOf(broker)
  }
  await expect.poll(compacted).toMatchObject({ offset: null, producers: 'free' })
  expect(await broker.records('t')).toHaveLength(2)
})

it('gives a first record to a group that starts at the end of a full log', async () => {
  const producer = await WireProducer.of(full)
  expect(await producer.code('t', kilobyte())).toBe(HELD)
  const kafka = new Kafka({ brokers: full.brokers, logLevel: logLevel.NOTHING })
  const consumer = await connected(kafka.consumer({ groupId: 'g', maxWaitTimeInMs: 50 }))
  await consumer.subscribe({ topics: ['t'], fromBeginning: false })
  const offsets: number[] = []
  await consumer.run({
    eachMessage: async ({ message }) => void offsets.push(Number(message.offset)),
  })
  await expect
    .poll(() => producer.code('t', kilobyte()).then(() => offsets.length))
    .toBeGreaterThan(1)
  expect(offsets[0]).toBeGreaterThanOrEqual(3)
})
