import { CompressionTypes, type Message, Partitioners, type ProducerConfig } from 'kafkajs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { Check, checkLines } from '../../../../src/embed/check/check.ts'
import type { EmbeddedKafka } from '../../../../src/embed/contract.ts'
import { startCluster } from '../../../../src/embed/index.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { connected } from '../../../connected.ts'
import { HOST } from '../../../host.ts'
import { RawClient, requestFrame } from '../../../raw-client.ts'
import { Consumer, checked, faultsOf, kafkajs } from './scene.ts'

const producerOf = (kafka: EmbeddedKafka, clientId = 'app', config: ProducerConfig = {}) =>
  kafkajs(kafka, clientId).producer({
    createPartitioner: Partitioners.DefaultPartitioner,
    ...config,
  })

/** Sends the messages with a producer of their own. */
async function send(
  kafka: EmbeddedKafka,
  messages: Message[],
  { clientId = 'app', topic = 'orders', ...more } = {},
) {
  const producer = producerOf(kafka, clientId)
  await producer.connect()
  await producer.send({ topic, messages, ...more })
  await producer.disconnect()
}

describe('split-key', () => {
  const keyed = Array.from({ length: 20 }, (_, index) => ({ key: `user-${index}`, value: 'x' }))
  const to = (partition: number, key: string | null = 'k') => [
    { key, partition, value: `v${partition}` },
  ]

  it('finds two partitioners, in compressed batches and across the nodes of a cluster', async () => {
    const topics = [{ name: 'orders', partitions: 3 }]
    const cluster = await startCluster({ host: HOST, check: true, topics })
    onTestFinished(() => cluster.close())
    expect(await faultsOf(cluster)).toEqual(['no-client'])
    await send(cluster, keyed)
    await send(cluster, keyed, { clientId: 'same' })
    expect(await faultsOf(cluster)).toEqual([])
    const old = await connected(
      producerOf(cluster, 'old', { createPartitioner: Partitioners.LegacyPartitioner }),
    )
    await old.send({ topic: 'orders', messages: keyed, compression: CompressionTypes.GZIP })
    const [finding] = await cluster.findings()
    expect(finding).toMatchObject({ kind: 'split-key', clientId: 'old', topic: 'orders' })
    expect(finding?.what).toMatch(/key "user-\d+" to partition \d, which "app" had sent to/)
    expect(finding?.remedy).toContain('Partitioners.DefaultPartitioner')
  })

  it('spares null keys, a broadcast, a topic that is created again, and one that grew', async () => {
    const broker = await checked()
    const admin = await connected(kafkajs(broker).admin())
    await send(broker, [...to(0, null), ...to(1, null), ...to(0)])
    await send(
      broker,
      [0, 1, 2].map((partition) => ({ key: 'all', value: 'stop', partition })),
    )
    await admin.deleteTopics({ topics: ['orders'] })
    await broker.createTopics([{ name: 'orders', partitions: 3 }])
    await send(broker, to(1))
    await admin.createPartitions({ topicPartitions: [{ topic: 'orders', count: 4 }] })
    await send(broker, [...to(3), ...to(1)])
    expect(await faultsOf(broker)).toEqual([])
  })

  it('says when it remembers no more keys', async () => {
    const broker = await checked()
    const records = Array.from({ length: 100_001 }, (_, key) => ({
      key: Buffer.from(`${key}`),
      value: null,
    }))
    const partitionData = [{ index: 0, records: buildBatch({ records, timestampMs: 0 }) }]
    const request = { acks: -1, timeoutMs: 5_000, topicData: [{ name: 'orders', partitionData }] }
    await (await Consumer.of(broker)).send('Produce', 7, request)
    const warning = new Promise((resolve) => process.once('warning', resolve))
    expect(await faultsOf(broker)).toEqual([])
    expect(String(await warning)).toContain('its limit of 100,000 keys')
  })
})

it('acks=0 is a fault, and weaker settings are advice', async () => {
  const broker = await checked()
  const admin = await connected(kafkajs(broker, 'admin').admin())
  await admin.createTopics({ topics: [{ topic: 'lone', replicationFactor: 1 }] })
  const safe = await connected(producerOf(broker, 'safe', { idempotent: true }))
  await safe.send({ topic: 'orders', messages: [{ value: 'x' }] })
  for (const acks of [0, 0, 1, -1]) {
    const options = { clientId: `acks${acks}`, acks }
    await send(broker, [{ value: 'x' }], options)
  }
  expect(await broker.findings()).toMatchObject([
    { kind: 'acks-zero', severity: 'fault', clientId: 'acks0', topic: 'orders', count: 2 },
    { kind: 'single-replica', severity: 'advice', clientId: 'admin', topic: 'lone' },
    { kind: 'acks-one', severity: 'advice', clientId: 'acks1' },
    { kind: 'no-idempotence', severity: 'advice', clientId: 'acks-1' },
  ])
})

it.each([
  ['after', false, ['duplicates app orders'], 4],
  ['after', true, [], 3],
  ['before', false, [], 3],
] as const)(
  'a connection lost %s the append, idempotent %s',
  async (drop, idempotent, faults, count) => {
    const broker = await checked()
    const producer = await connected(producerOf(broker, 'app', { idempotent }))
    const ping = () => producer.send({ topic: 'orders', messages: [{ key: 'k', value: 'ping' }] })
    await ping()
    await ping()
    broker.faults.add({ api: 'Produce', times: 1, action: { drop } })
    await ping()
    expect(await broker.records('orders')).toHaveLength(count)
    expect(await faultsOf(broker)).toEqual(faults)
  },
)

it('a producer for each record is a fault within one test, and advice across tests', async () => {
  const broker = await checked()
  for (let test = 0; test < 12; test++) {
    await send(broker, [{ value: 'x' }], { clientId: 'tests' })
    await (await Consumer.of(broker)).fetch(0)
  }
  const workers = await Promise.all(
    Array.from({ length: 12 }, () => connected(producerOf(broker, 'pool'))),
  )
  for (const worker of [...workers, ...workers])
    await worker.send({ topic: 'orders', messages: [{ value: 'x' }] })
  for (let record = 0; record < 10; record++)
    await send(broker, [{ value: 'x' }], { clientId: `producer-${record}` })
  const found = (await broker.findings()).filter(({ kind }) => kind === 'producer-per-record')
  expect(found).toMatchObject([
    { severity: 'fault', clientId: 'producer-0', topic: 'orders' },
    { severity: 'advice', clientId: 'tests' },
  ])
})

it('finds topics made on demand that have only one side, and suggests the near name', async () => {
  const broker = await checked({ http: true })
  const reader = await Consumer.of(broker, 'reader')
  for (const topic of ['paymnets', 'both', 'by-library', 'orders'])
    await send(broker, [{ value: 'x' }], { topic })
  for (const topic of ['payments', 'both', 'by-service']) {
    await reader.send('Metadata', 4, { topics: [{ name: topic }], allowAutoTopicCreation: true })
    await reader.fetch(0, { topic })
  }
  await broker.records('by-library')
  const headers = { 'content-type': 'application/vnd.kafka.json.v2+json' }
  const post = { method: 'POST', headers, body: '{"records":[{"value":1}]}' }
  expect((await fetch(`${broker.httpUrl}/topics/by-service`, post)).status).toBe(200)
  expect(await faultsOf(broker)).toEqual([
    'unread-topic app paymnets',
    'unwritten-topic reader payments',
  ])
  expect((await broker.findings())[0]?.what).toContain('did you mean payments?')
})

describe('transactions', () => {
  async function begin(kafka: EmbeddedKafka, transactionalId: string, transactionTimeout = 60_000) {
    const config = { transactionalId, transactionTimeout, idempotent: true }
    const transaction = await (
      await connected(producerOf(kafka, transactionalId, config))
    ).transaction()
    await transaction.send({ topic: 'orders', messages: [{ value: 'x', partition: 0 }] })
    return transaction
  }

  it('finds one that is left open, unless its successor ends it, and keeps it after a reset', async () => {
    const broker = await checked()
    await (await begin(broker, 'committed')).commit()
    await (await begin(broker, 'aborted')).abort()
    await begin(broker, 'restarted')
    await (await begin(broker, 'restarted')).commit()
    await begin(broker, 'forgotten')
    await broker.reset()
    expect(await faultsOf(broker)).toEqual(['open-transaction forgotten orders'])
  })

  it('finds one that timed out, but not by the clock of the test', async () => {
    const properties = { 'transaction.abort.timed.out.transaction.cleanup.interval.ms': '20' }
    const broker = await checked({ properties })
    const slow = await begin(broker, 'slow', 100)
    await broker.produce('orders', [{ value: 'behind', partition: 0 }])
    await broker.waitForRecords('orders', { isolationLevel: 'read_committed' })
    const hurried = await begin(broker, 'hurried')
    await broker.clock.advance(120_000)
    for (const each of [slow, hurried]) await expect(each.commit()).rejects.toThrow()
    expect(await faultsOf(broker)).toEqual(['open-transaction slow orders'])
  })

  it('finds consumers that were sent aborted records, before or after the abort', async () => {
    const broker = await checked()
    const read = async (clientId: string, isolationLevel = 0) =>
      (await Consumer.of(broker, clientId)).fetch(0, { isolationLevel })
    const good = await begin(broker, 'writer')
    await read('lucky')
    await good.commit()
    const bad = await begin(broker, 'writer')
    await read('early')
    await bad.abort()
    expect(await faultsOf(broker)).toEqual(['aborted-read early orders'])
    await read('late')
    await read('careful', 1)
    expect(await faultsOf(broker)).toEqual([
      'aborted-read early orders',
      'aborted-read late orders',
    ])
  })
})

it.each([{}, { like: 'kafka-4.4' } as const])(
  'finds versions that Kafka 4 has removed, with %j',
  async (options) => {
    const broker = await checked(options)
    await (await Consumer.of(broker, 'new')).send('ListOffsets', 1, { replicaId: -1, topics: [] })
    const old = await RawClient.connect(broker.port, HOST)
    onTestFinished(() => old.destroy())
    old.send(requestFrame('ListOffsets', 0, 1, { replicaId: -1, topics: [] }, 'old'))
    old.send(
      requestFrame('CreateTopics', 1, 2, { topics: [], timeoutMs: 0, validateOnly: false }, 'old'),
    )
    await old.responses(2)
    const count = 'like' in options ? 1 : 2
    expect(await broker.findings()).toMatchObject([
      { kind: 'removed-version', clientId: 'old', count },
    ])
  },
)

it('counts neither services nor the library as a client', async () => {
  const broker = await checked({ schemaRegistry: true })
  await broker.produce('orders', ['x'])
  expect(await faultsOf(broker)).toEqual(['no-client'])
})

it('allows by kind and name, and notes an allowance that matched nothing', async () => {
  const broker = await checked({ check: { allow: ['acks-zero:metrics', 'no-idempotence'] } })
  const warning = new Promise((resolve) => process.once('warning', resolve))
  for (const clientId of ['metrics', 'shop\u001b[2J']) {
    const options = { clientId, acks: 0 }
    await send(broker, [{ value: 'x' }], options)
  }
  await broker.waitForRecords('orders', { count: 2 })
  const findings = await broker.findings()
  expect(String(await warning)).toContain('"no-idempotence" matched nothing')
  expect(checkLines({ findings, notes: [] })).toEqual([
    'The check found 1 fault, besides 1 allowed finding.',
    'fault acks-zero: client "shop\\u001b[2J", topic "orders"',
    '  It produced with acks=0.',
    '  In production: Records get lost, and the producer is not told.',
    '  Remedy: Wait for all in-sync replicas: acks: -1 in send().',
    '  If it is meant: --check-allow acks-zero:orders (check.allow in the library)',
  ])
})

it('serves a request at which the check itself fails, and reports that as a fault', async () => {
  const check = new Check({ allow: [], clock: new NodeClock() })
  const served = { throttleTimeMs: 0, errorCode: 0 }
  const { Heartbeat } = check.outside({ Heartbeat: { versions: [0, 4], handle: () => served } })
  // A context without a broker stands for any bug.
  expect(Reflect.apply(Heartbeat!.handle, undefined, [{}, {}])).toBe(served)
  const { findings } = await check.report({ hasServiceHadClient: true })
  expect(findings).toMatchObject([{ kind: 'internal-error', severity: 'fault' }])
})
