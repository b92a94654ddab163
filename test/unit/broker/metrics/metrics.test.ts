import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { Kafka, logLevel } from 'kafkajs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { Broker } from '../../../../src/broker/broker.ts'
import { partitionFamilies } from '../../../../src/broker/metrics/cluster-families.ts'
import { exposition } from '../../../../src/broker/metrics/exposition.ts'
import { groupFamilies } from '../../../../src/broker/metrics/group-families.ts'
import {
  directoryFamilies,
  transactionFamilies,
} from '../../../../src/broker/metrics/log-families.ts'
import { ACKS_LEADER } from '../../../../src/broker/replica/partition.ts'
import { AppendRequest } from '../../../../src/broker/replica/produce/append-request.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { nodeHttp } from '../../../../src/env/node/http/http.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../../src/env/node/random.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { MetricsPort } from '../../../../src/launch/metrics-port.ts'
import { buildMarker } from '../../../../src/records/transaction-marker.ts'
import { BrokerClient } from '../../../broker-client.ts'
import { connected } from '../../../connected.ts'
import { noHttp } from '../../../no-http.ts'
import { groupWorld } from '../group/group-world.ts'
import { GatedDisk } from '../replica/gated-disk.ts'
import { batchOf, World } from '../replica/world.ts'

/** A broker with its metrics port, and a client. */
async function measured(settings: Record<string, string> = {}) {
  const metrics = new MetricsPort(0, new NodeClock(), () => ({
    idleShare: 0.75,
    cpuSeconds: 1.5,
    residentBytes: 2 ** 26,
    startSeconds: 1_000,
    diskReadBytes: 512,
    diskWrittenBytes: 1_024,
    openFiles: 30,
    maxOpenFiles: 1_024,
  }))
  const keys = {
    listeners: 'PLAINTEXT://127.0.0.1:0',
    'ottla.storage': 'memory',
    'offsets.topic.num.partitions': '1',
    ...settings,
  }
  const logger = quietLogger
  const broker = await Broker.start({
    env: {
      clock: new NodeClock(),
      random: new NodeRandom(),
      disk: new MemoryDisk(),
      http: noHttp,
      network: new NodeNetwork({ logger }),
      logger,
    },
    apis: metrics.timed(),
    config: new BrokerConfig(
      Object.entries(keys).map(([key, value]) => ({ key, value, source: 'test' })),
    ),
    dataDirs: ['/memory'],
  })
  const url = await metrics.open(
    { http: nodeHttp, logger },
    { host: '127.0.0.1', allowed: { origins: [], hosts: [] } },
    () => broker.whyNotReady(),
  )
  metrics.serve(broker)
  onTestFinished(async () => {
    await metrics.close()
    await broker.stop()
  })
  const kafka = new Kafka({
    brokers: [`127.0.0.1:${broker.listeners[0]?.port}`],
    logLevel: logLevel.NOTHING,
    retry: { retries: 50, initialRetryTime: 20, maxRetryTime: 200 },
  })
  return { url, kafka, port: broker.listeners[0]?.port ?? 0, context: broker.context }
}

/** A consumer of kafkajs waits for its last fetch when it disconnects, by default for 5 s. */
const BILLING = { groupId: 'billing', maxWaitTimeInMs: 50 }

describe('metrics', () => {
  it.each([
    ['true', 23],
    ['false', 0],
  ])(
    'with ottla.metrics.per.partition.enable=%s have %i series of a partition',
    async (value, count) => {
      const { url, kafka } = await measured({ 'ottla.metrics.per.partition.enable': value })
      const admin = await connected(kafka.admin())
      await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 1 }], timeout: 30_000 })
      const consumer = await connected(kafka.consumer(BILLING))
      await consumer.subscribe({ topic: 'orders' })
      await consumer.run({ autoCommit: false, eachBatch: () => Promise.resolve() })
      await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '0' }])
      await consumer.disconnect()
      const lines = (await (await fetch(url)).text()).split('\n')
      expect(lines.filter((line) => line.includes('topic="orders",partition='))).toHaveLength(count)
      expect(lines).toContain(
        'kafka_consumergroup_lag_sum{consumergroup="billing",topic="orders"} 0',
      )
      expect(lines).toContain('kafka_server_replicamanager_underreplicatedpartitions 0')
      expect(lines).toContain('kafka_server_replicamanager_underminisrpartitioncount 0')
    },
  )

  it('describe topics, groups and requests', async () => {
    const { url, kafka } = await measured()
    const admin = await connected(kafka.admin())
    await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 2 }], timeout: 30_000 })
    const producer = kafka.producer()
    await producer.connect()
    await producer.send({
      topic: 'orders',
      messages: ['a', 'b', 'c'].map((value) => ({ partition: 1, value })),
    })
    await producer.disconnect()
    const consumer = await connected(kafka.consumer(BILLING))
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ autoCommit: false, eachBatch: () => Promise.resolve() })
    await consumer.commitOffsets([{ topic: 'orders', partition: 1, offset: '1' }])
    await consumer.disconnect()

    const response = await fetch(url)
    expect(response.headers.get('content-type')).toMatch(/^text\/plain; version=0\.0\.4/)
    const lines = (await response.text()).split('\n')
    expect(lines).toEqual(
      expect.arrayContaining([
        '# TYPE kafka_topic_partition_current_offset gauge',
        'kafka_brokers 1',
        'kafka_topic_partitions{topic="orders"} 2',
        'kafka_topic_partition_current_offset{topic="orders",partition="0"} 0',
        'kafka_topic_partition_current_offset{topic="orders",partition="1"} 3',
        'kafka_topic_partition_under_replicated_partition{topic="orders",partition="1"} 0',
        'kafka_consumergroup_current_offset{consumergroup="billing",topic="orders",partition="1"} 1',
        'kafka_consumergroup_lag{consumergroup="billing",topic="orders",partition="1"} 2',
        'kafka_consumergroup_current_offset_sum{consumergroup="billing",topic="orders"} 1',
        'kafka_consumergroup_lag_sum{consumergroup="billing",topic="orders"} 2',
        'kafka_consumergroup_members{consumergroup="billing"} 0',
        expect.stringMatching(/^kafka_broker_info{id="1",address="127\.0\.0\.1:\d+"} 1$/),
        'kafka_server_raftmetrics_current_state{current_state="leader"} 1',
        'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent 0.75',
        expect.stringMatching(/^kafka_server_socket_server_metrics_connection_count [1-9]/),
        'kafka_network_requestmetrics_requests_total{request="Produce"} 1',
        'ottla_request_duration_seconds_bucket{request="Produce",le="+Inf"} 1',
        'process_resident_memory_bytes 67108864',
        'process_open_fds 30',
        'kafka_server_kafkaserver_linux_disk_write_bytes 1024',
        'kafka_cluster_partition_replicascount{topic="orders",partition="1"} 1',
        'kafka_server_raftmetrics_current_vote 1',
        'ottla_log_directory_full{directory="/memory"} 0',
        expect.stringMatching(/^ottla_consumergroup_lag_seconds{.*"billing".*"orders"} [\d.]+$/),
      ]),
    )
    // One name, one place, as the format asks.
    const headed = lines.filter((line) => line.startsWith('# TYPE'))
    expect(new Set(headed).size).toBe(headed.length)
  })

  it('are exactly those in docs/reference/metrics.md', async () => {
    const { url, kafka } = await measured()
    // Families without samples are omitted, so there must be a partition and a group.
    const admin = await connected(kafka.admin())
    await admin.createTopics({ topics: [{ topic: 'orders' }], timeout: 30_000 })
    const partitions = [{ partition: 0, offset: '0' }]
    await admin.setOffsets({ groupId: 'billing', topic: 'orders', partitions })

    const page = new URL('../../../../docs/reference/metrics.md', import.meta.url)
    // The tests of key indexes, dead letters, certificates and followers check their metrics.
    const row = /(?<=^\| `)(?!ottla_(key_index|share_dead_letters|certificate)|\w+fetcherlag)\w+/gm
    const documented = readFileSync(page, 'utf8').match(row) ?? []
    const exposed = (await (await fetch(url)).text()).match(/(?<=^# TYPE )\w+/gm) ?? []
    expect(exposed).not.toEqual([])
    expect(documented.toSorted()).toEqual(exposed.toSorted())
  })

  it('count the records and bytes that clients write and read', async () => {
    const { url, kafka } = await measured()
    const producer = kafka.producer()
    await producer.connect()
    await producer.send({ topic: 'orders', messages: [{ value: 'a' }, { value: 'b' }] })
    await producer.disconnect()
    const consumer = await connected(kafka.consumer(BILLING))
    await consumer.subscribe({ topic: 'orders', fromBeginning: true })
    await new Promise<void>((resolve) => {
      void consumer.run({ eachBatch: async () => resolve() })
    })
    const text = await (await fetch(url)).text()
    const figure = (name: string) =>
      Number(text.match(new RegExp(`^${name}{topic="orders",partition="0"} (.*)$`, 'm'))?.[1])
    const sizeBytes = figure('kafka_log_log_size')
    expect(sizeBytes).toBeGreaterThan(0)
    expect(figure('kafka_server_brokertopicmetrics_messagesin_total')).toBe(2)
    expect(figure('kafka_server_brokertopicmetrics_totalproducerequests_total')).toBe(1)
    expect(figure('kafka_server_brokertopicmetrics_failedproducerequests_total')).toBe(0)
    expect(figure('kafka_server_brokertopicmetrics_totalfetchrequests_total')).toBeGreaterThan(0)
    expect(figure('kafka_server_brokertopicmetrics_bytesin_total')).toBe(sizeBytes)
    expect(figure('kafka_server_brokertopicmetrics_bytesout_total')).toBe(sizeBytes)
  })

  it('count the answers to consumers that have an error', async () => {
    const { url, kafka, port } = await measured()
    const admin = await connected(kafka.admin())
    await admin.createTopics({ topics: [{ topic: 'orders' }], timeout: 30_000 })
    const client = await BrokerClient.connect(port, '127.0.0.1')
    for (const fetchOffset of [0, 5]) {
      const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1_000 }]
      const topics = [{ topic: 'orders', partitions }]
      await client.send('Fetch', 4, { maxWaitMs: 0, minBytes: 0, topics })
    }
    client.close()
    const text = await (await fetch(url)).text()
    expect(text).toContain('totalfetchrequests_total{topic="orders",partition="0"} 2\n')
    expect(text).toContain('failedfetchrequests_total{topic="orders",partition="0"} 1\n')
    expect(text).toContain('errors_total{request="Fetch",error="OFFSET_OUT_OF_RANGE"} 1\n')
    expect(text).toContain('errors_total{request="Fetch",error="NONE"} 1\n')
    expect(text).toMatch(/_localtimems{request="FetchConsumer",quantile="0.95"} [\d.]+\n/)
    expect(text).not.toContain('FetchFollower')
  })

  it('count each error of a response, also of one that many clients share', async () => {
    const { url, port } = await measured()
    const client = await BrokerClient.connect(port, '127.0.0.1')
    onTestFinished(() => client.close())
    const request = { topics: [{ name: 'a' }, { name: 'b' }], allowAutoTopicCreation: false }
    for (let count = 0; count < 3; count++) await client.send('Metadata', 8, request)
    expect(await (await fetch(url)).text()).toContain(
      'errors_total{request="Metadata",error="UNKNOWN_TOPIC_OR_PARTITION"} 6\n',
    )
  })

  it('count failed logins, also of a client that does not wait for the answer', async () => {
    const { url, port } = await measured({
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'inter.broker.listener.name': 'SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': 'PLAIN',
      'ottla.sasl.users': 'ann:secret',
      'connection.failed.authentication.delay.ms': '500',
    })
    const logIn = async (password: string) => {
      const client = await BrokerClient.connect(port, '127.0.0.1')
      onTestFinished(() => client.close())
      await client.send('SaslHandshake', 1, { mechanism: 'PLAIN' })
      const authBytes = Buffer.from(`\0ann\0${password}`)
      const answer = client.send('SaslAuthenticate', 1, { authBytes }).catch(() => undefined)
      return { client, answer }
    }
    const failures = async () =>
      /failed_authentication_total{listener="SASL_PLAINTEXT"} (\d+)/.exec(
        await (await fetch(url)).text(),
      )?.[1]
    const right = await logIn('secret')
    expect(await right.answer).toMatchObject({ errorCode: 0 })
    right.client.close()
    expect(await failures()).toBe('0')
    await (await logIn('wrong')).answer
    await expect.poll(failures).toBe('1')
    const impatient = await logIn('wrong')
    await failures()
    impatient.client.close()
    await expect.poll(failures).toBe('2')
  })

  it('count the records that are converted for old clients', async () => {
    const { url, kafka, port } = await measured()
    const producer = await connected(kafka.producer())
    await producer.send({ topic: 'orders', messages: [{ value: 'a' }, { value: 'b' }] })
    const client = await BrokerClient.connect(port, '127.0.0.1')
    onTestFinished(() => client.close())
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }]
    const topics = [{ topic: 'orders', partitions }]
    await client.send('Fetch', 4, { maxWaitMs: 0, minBytes: 0, topics })
    const { responses } = await client.send('Fetch', 2, { maxWaitMs: 0, minBytes: 0, topics })
    const partitionData = [{ index: 0, records: Buffer.concat(responses[0].partitions[0].records) }]
    const topicData = [{ name: 'orders', partitionData }]
    await client.send('Produce', 2, { acks: 1, timeoutMs: 30_000, topicData })
    const text = await (await fetch(url)).text()
    expect(text).toContain('fetchmessageconversions_total 2\n')
    expect(text).toContain('producemessageconversions_total 2\n')
  })

  it('count the members of groups of any kind', async () => {
    const { url, context: broker } = await measured()
    await broker.groups.coordinatorOf('queue')
    await broker.groups.shares.heartbeat({
      groupId: 'queue',
      memberId: 'worker',
      memberEpoch: 0,
      rackId: null,
      clientId: 'client',
      clientHost: '/127.0.0.1',
      subscribedTopicNames: ['orders'],
    })
    const lines = (await (await fetch(url)).text()).split('\n')
    expect(lines).toContain('kafka_consumergroup_members{consumergroup="queue"} 1')
  })

  it('warn of partitions with too few replicas in sync, and of failed log directories', async () => {
    const disk = new GatedDisk()
    const world = await World.with(
      { events: 1 },
      { disk, config: { 'ottla.flush.policy': 'sync' } },
    )
    await world.createShorthanded('orders', { 'min.insync.replicas': '2' })
    const broker = { ...world.call(0).broker, controller: (await measured()).context.controller }
    const families = () => [...partitionFamilies(broker), ...directoryFamilies(broker)]
    const report = () => text(exposition(world.clock, families()))
    const before = await report()
    expect(before).toContain('kafka_server_replicamanager_underminisrpartitioncount 1\n')
    expect(before).toContain(
      'kafka_cluster_partition_underminisr{topic="orders",partition="0"} 1\n',
    )
    expect(before).toContain(
      'kafka_cluster_partition_underminisr{topic="events",partition="0"} 0\n',
    )
    expect(before).toContain('kafka_log_logmanager_offlinelogdirectorycount 0\n')

    disk.failSyncs = true
    const appends = new AppendRequest(ACKS_LEADER, 1_000, world.clock)
    appends.append(world.partition('events'), batchOf(['x']))
    await appends.whenSettled()
    expect(await report()).toContain('kafka_log_logmanager_offlinelogdirectorycount 1\n')
  })

  it('count a transaction as late five minutes after the longest timeout, on its leader', async () => {
    const world = await World.with(
      { events: 1 },
      { config: { 'transaction.max.timeout.ms': '60000' } },
    )
    const late = () => [...transactionFamilies(world.call(0).broker)[0]!.samples][0]?.value
    const { log } = world.partition('events')
    const producer = { producerId: 7, producerEpoch: 0 }
    // The producer's own timestamps do not count.
    const fields = { ...producer, baseSequence: 0, transactional: true, timestampMs: 1 }
    log.append(batchOf(['x'], fields), 'client', 0)
    await world.clock.advance(360_000)
    expect(late()).toBe(0)
    await world.clock.advance(1)
    expect(late()).toBe(1)
    world.moveLeader('events', 0, 2)
    expect(late()).toBe(0)
    world.moveLeader('events', 0, 1)
    expect(late()).toBe(1)
    log.append(
      buildMarker({ ...producer, committed: false, coordinatorEpoch: 0 }, 1),
      'coordinator',
      2,
    )
    expect(late()).toBe(0)
  })

  it('count a log that cannot be compacted, until it need not be', async () => {
    const world = await World.with({})
    await world.create('state', 1, { 'cleanup.policy': 'compact' })
    const report = () => text(exposition(world.clock, directoryFamilies(world.call(0).broker)))
    const name = 'kafka_log_logcleanermanager_uncleanable_partitions_count{logDirectory="/data"}'
    const records = [{ key: Buffer.from('k'), value: Buffer.from('v') }]
    await world.append('state', 0, batchOf([], { records }))
    await world.partition('state').log.compaction.seal()
    await world.partition('state').log.flush()
    expect(await report()).toContain(`${name} 0\n`)
    world.disk
      .open('/data/state-0/00000000000000000000.log', 'existing')
      .writeSync(Buffer.of(255), 65)
    for (let attempt = 0; attempt < 2; attempt++) expect(await world.logs.cleanOne()).toBe(false)
    expect(await report()).toContain(`${name} 1\n`)
    world.setConfig('state', 'cleanup.policy', 'delete')
    await world.logs.cleanOne()
    expect(await report()).toContain(`${name} 0\n`)
  })

  it('omit groups while their coordinator is loading', async () => {
    const { context: broker } = await measured()
    const world = await groupWorld()
    world.store.holdingLoads = true
    await world.failOver()
    expect(await groupFamilies({ ...broker, groups: world.groups })).toEqual([])
  })

  it('are on a port that otherwise only offers health checks', async () => {
    const { url } = await measured()
    const send = async (path: string, method = 'GET') =>
      (await fetch(new URL(path, url), { method })).status
    expect(await send('/livez')).toBe(200)
    expect(await send('/v1/status/ready')).toBe(200)
    expect(await send('/v1/test/reset', 'POST')).toBe(404)
    expect(await send('/metrics', 'POST')).toBe(405)
    expect(await send('/')).toBe(404)
  })

  it('are formatted in pieces, with clients served in between', async () => {
    const clock = new NodeClock()
    let nowMs = 0
    vi.spyOn(clock, 'monotonicMs').mockImplementation(() => (nowMs += 10))
    const samples = Array.from({ length: 200 }, (_, value) => ({ value }))
    let others = 0
    setImmediate(() => others++)
    await text(exposition(clock, [{ name: 'n', type: 'gauge', help: 'h', samples }]))
    expect(others).toBe(1)
  })

  it('are produced no faster than they are read', async () => {
    let made = 0
    function* samples() {
      while (made < 1_000_000) yield { value: made++ }
    }
    const family = { name: 'n', type: 'gauge', help: 'h', samples: samples() } as const
    const { value: first } = await exposition(new NodeClock(), [family]).next()
    expect(first).toMatch(/^# HELP n h\n# TYPE n gauge\nn 0\n/)
    expect(made).toBeLessThan(20_000)
  })

  it('answer many scrapes at once, also after clients have left pipelined ones', async () => {
    const { url } = await measured()
    for (let round = 0; round < 4; round++) {
      const socket = connect(Number(new URL(url).port), '127.0.0.1')
      await new Promise((resolve) =>
        socket.write('GET /metrics HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n'.repeat(5), resolve),
      )
      socket.destroy()
    }
    const scrapes = Array.from({ length: 12 }, async () => (await fetch(url)).text())
    for (const page of await Promise.all(scrapes))
      expect(page).toMatch(/_max{key="subscriptions to client metrics"} 1000\n$/)
  })

  it('escape special characters in names of topics', async () => {
    const sample = { value: Number.POSITIVE_INFINITY, labels: { topic: 'a"b\\c\nd' } }
    const family = { name: 'n', type: 'gauge', help: 'h', samples: [sample] } as const
    expect(await text(exposition(new NodeClock(), [family]))).toBe(
      '# HELP n h\n# TYPE n gauge\nn{topic="a\\"b\\\\c\\nd"} +Inf\n',
    )
  })
})
