import { randomUUID } from 'node:crypto'
import { CompressionTypes, type Message, Partitioners, type ProducerConfig } from 'kafkajs'
import { pino } from 'pino'
import { describe, expect, it, onTestFinished } from 'vitest'
import { Check, checkLines } from '../../../../src/embed/check/check.ts'
import type { EmbeddedKafka } from '../../../../src/embed/contract/contract.ts'
import { startCluster } from '../../../../src/embed/index.ts'
import { RunningKafka } from '../../../../src/embed/running/running-kafka.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { connected } from '../../../connected.ts'
import { HOST } from '../../../host.ts'
import { RawClient, requestFrame } from '../../../raw-client.ts'
import { nextWarning } from '../next-warning.ts'
import { adviceOf, Consumer, checked, faultsOf, kafkajs } from './scene.ts'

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

  it('is advice within one request and across tests, and a fault within a test', async () => {
    const broker = await checked()
    await send(broker, [...to(0, 'filler'), ...to(1, 'filler')])
    await send(broker, to(0))
    await broker.records('orders')
    await send(broker, to(1))
    expect(await broker.findings()).toContainEqual(
      expect.objectContaining({ kind: 'split-key', severity: 'advice', count: 2 }),
    )
    expect(await faultsOf(broker)).toEqual([])
    await send(broker, to(2))
    expect(await faultsOf(broker)).toEqual(['split-key app orders'])
  })

  it('says when it remembers no more keys', { tags: 'system' }, async () => {
    const broker = await checked()
    const records = Array.from({ length: 100_001 }, (_, key) => ({
      key: Buffer.from(`${key}`),
      value: null,
    }))
    const partitionData = [{ index: 0, records: buildBatch({ records, timestampMs: 0 }) }]
    const request = { acks: -1, timeoutMs: 5_000, topicData: [{ name: 'orders', partitionData }] }
    await (await Consumer.of(broker)).send('Produce', 7, request)
    const warning = nextWarning()
    expect(await faultsOf(broker)).toEqual([])
    expect(String(await warning)).toContain('its limit of 100,000 keys')
  })
})

it('acks=0 is a fault, and weaker settings are advice', { tags: 'system' }, async () => {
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
    { kind: 'unsafe-idempotence', severity: 'advice', clientId: 'safe' },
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
  async (drop, idempotent, advice, count) => {
    const broker = await checked()
    const producer = await connected(producerOf(broker, 'app', { idempotent }))
    const ping = () => producer.send({ topic: 'orders', messages: [{ key: 'k', value: 'ping' }] })
    await ping()
    await ping()
    broker.faults.add({ api: 'Produce', times: 1, action: { drop } })
    await ping()
    expect(await broker.records('orders')).toHaveLength(count)
    expect(await adviceOf(broker, 'duplicates')).toEqual(advice)
  },
)

it('advises a client of its duplicates once, however many topics it writes', async () => {
  const broker = await checked({ topics: ['orders', 'refunds'] })
  for (const topic of ['orders', 'refunds']) {
    broker.faults.add({ api: 'Produce', times: 1, action: { drop: 'after' } })
    await send(broker, [{ value: 'x' }], { topic })
  }
  const found = (await broker.findings()).filter(({ kind }) => kind === 'duplicates')
  expect(found).toMatchObject([{ count: 2, remedy: expect.stringMatching(/only if no two sends/) }])
})

it.each([
  [
    'kafka-go',
    0,
    8,
    'shop',
    'Let consumers skip duplicates, since kafka-go has no idempotent producer.',
  ],
  ['kafka-go', 0, 1, 'shop@host (github.com/segmentio/kafka-go)', 'has no idempotent producer.'],
  ['platformatic-kafka', 3, 1, 'shop', 'idempotent: idempotent: true.'],
  ['confluent-kafka-python', 3, 1, 'shop', 'enable.idempotence=true.'],
  ['unheard-of', 3, 1, 'shop', 'or make the producer idempotent.'],
])('gives %s a remedy in its own terms', async (name, version, ofMetadata, clientId, remedy) => {
  const broker = await checked()
  const first = await Consumer.of(broker, clientId)
  await first.send('ApiVersions', version, { clientSoftwareName: name, clientSoftwareVersion: '1' })
  await first.send('Metadata', ofMetadata, { topics: [] })
  const records = buildBatch({ records: [{ key: null, value: null }], timestampMs: 0 })
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
  const second = await Consumer.of(broker, clientId)
  await second.send('Produce', 7, { acks: -1, timeoutMs: 5_000, topicData })
  expect(await broker.findings()).toMatchObject([{ remedy: expect.stringContaining(remedy) }])
})

it('a producer for each record is advice, which tells one test from several', async () => {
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
    { severity: 'advice', clientId: 'tests', what: expect.stringContaining('another test') },
    {
      severity: 'advice',
      clientId: 'producer-0',
      what: expect.stringContaining('10 producers in a row'),
    },
  ])
})

it('finds topics made on demand that have only one side, and suggests the near name', {
  tags: 'system',
}, async () => {
  const broker = await checked({ http: true })
  const reader = await Consumer.of(broker, 'reader')
  for (const topic of ['paymnets', 'both', 'by-library', 'orders', 'receipts', 'order'])
    await send(broker, [{ value: 'x' }], { topic })
  for (const topic of ['payments', 'both', 'by-service', 'receipts-dlt']) {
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
  expect(await adviceOf(broker, 'unread-topic')).toEqual([
    'unread-topic app receipts',
    'unread-topic app order',
  ])
  expect(await adviceOf(broker, 'unwritten-topic')).toEqual(['unwritten-topic reader receipts-dlt'])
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

  it('advises of one that is left open, unless its successor ends it, and keeps it after a reset', async () => {
    const broker = await checked()
    await (await begin(broker, 'committed')).commit()
    await (await begin(broker, 'aborted')).abort()
    await begin(broker, 'restarted')
    await (await begin(broker, 'restarted')).commit()
    await begin(broker, 'forgotten')
    await broker.reset()
    expect(await adviceOf(broker, 'open-transaction')).toEqual([
      'open-transaction forgotten orders',
    ])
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
    // librdkafka reads them only if the program asks for it.
    await read('rdkafka')
    expect(await adviceOf(broker, 'aborted-read')).toEqual(['aborted-read rdkafka orders'])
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
    const [count, severity] = 'like' in options ? [1, 'fault'] : [2, 'advice']
    expect(await broker.findings()).toMatchObject([
      { kind: 'removed-version', clientId: 'old', count, severity },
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
  const warning = nextWarning()
  for (const clientId of ['metrics', 'shop\u001b[2J']) {
    const options = { clientId, acks: 0 }
    await send(broker, [{ value: 'x' }], options)
  }
  await broker.waitForRecords('orders', { count: 2 })
  const findings = await broker.findings()
  expect(String(await warning)).toContain('"no-idempotence" matched nothing')
  expect(checkLines({ findings, notes: [], untested: [] })).toEqual([
    'The check found 1 fault, besides 1 allowed finding.',
    expect.stringMatching(
      /^fault acks-zero: client "shop\\u001b\[2J", topic "orders", at [\d:]{8}\.\d{3}$/,
    ),
    '  It produced with acks=0.',
    '  In production: Records get lost, and the producer is not told.',
    '  Remedy: Wait for all in-sync replicas: acks: -1 in send().',
    '  If it is meant: --check-allow acks-zero:orders (check.allow in the library)',
  ])
})

it('merges findings of random names, and suggests an allowance for the next run', async () => {
  const run = async (allow: string[]) => {
    const broker = await checked({ check: { allow } })
    for (const id of [randomUUID(), randomUUID()]) {
      const [topic, clientId] = [`metrics-${id}`, `agent-${id}`]
      await broker.createTopics([topic])
      await send(broker, [{ value: 'x' }], { topic, clientId, acks: 0 })
      await broker.waitForRecords(topic)
    }
    return broker.findings()
  }
  const startMs = Date.now()
  const findings = await run([])
  expect(findings).toMatchObject([{ kind: 'acks-zero', count: 2, isAllowed: false }])
  expect(Date.parse(findings[0]!.time)).toBeGreaterThanOrEqual(startMs)
  const text = checkLines({ findings, notes: [], untested: [] }).join('\n')
  expect(text).toContain("--check-allow 'acks-zero:metrics-*'")
  expect(await run(['acks-zero:metrics-*'])).toMatchObject([{ count: 2, isAllowed: true }])
})

it('fails for the advice that is asked for unless it is allowed, and logs each fault once', async () => {
  const logged: unknown[] = []
  const stream = { write: (line: string) => logged.push(JSON.parse(line)) }
  const check = { fail: ['acks-one:shop-*'], allow: ['acks-one:shop-metrics'] }
  const broker = await checked({ check, logger: pino({ level: 'warn' }, stream) })
  for (const clientId of ['shop-web', 'shop-web', 'shop-metrics', 'fixture']) {
    await send(broker, [{ value: 'x' }], { clientId, acks: 1 })
  }
  expect(logged).toMatchObject([{ kind: 'acks-one', clientId: 'shop-web' }])
  expect(await broker.findings()).toMatchObject([
    { clientId: 'shop-web', severity: 'fault', isAllowed: false },
    { clientId: 'shop-metrics', isAllowed: true },
    { clientId: 'fixture', severity: 'advice' },
  ])
})

it('says that keys were not tested on one partition, but does not warn of it', async () => {
  const topics = ['a', 'b', 'c', 'd', 'keyless']
  const broker = await checked({ topics, check: { allow: ['no-idempotence'] } })
  for (const topic of topics) {
    await send(broker, [{ key: topic === 'keyless' ? null : 'k', value: 'x' }], { topic })
  }
  const chaosAndCheck = RunningKafka.chaosAndCheckOf(broker)!
  expect(await chaosAndCheck.conclude()).toMatchObject({
    isClean: true,
    lines: [
      expect.stringContaining('no fault'),
      expect.stringMatching(/^not tested: .* "a", "b", "c" and 1 more, .*--topic NAME:3/),
    ],
  })
})

it('serves a request at which the check itself fails, and reports that as advice', async () => {
  const check = new Check({ allow: [], fail: [], clock: new NodeClock() })
  const served = { throttleTimeMs: 0, errorCode: 0 }
  const { Heartbeat } = check.outside({ Heartbeat: { versions: [0, 4], handle: () => served } })
  // A context without a broker stands for any bug.
  expect(Reflect.apply(Heartbeat!.handle, undefined, [{}, {}])).toBe(served)
  const { findings } = await check.report({ hasServiceHadClient: true })
  expect(findings).toMatchObject([{ kind: 'internal-error', severity: 'advice' }])
})
