import { text } from 'node:stream/consumers'
import { Kafka, logLevel } from 'kafkajs'
import { expect, it, onTestFinished } from 'vitest'
import type { Broker } from '../../../src/broker/broker.ts'
import { RequestTimes } from '../../../src/broker/metrics/request-times.ts'
import { scrape } from '../../../src/broker/metrics/scrape.ts'
import { commitOffsets } from '../../../src/client/committed-offsets.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { watchProcess } from '../../../src/env/node/process/process-figures.ts'
import { CatchUp } from '../../../src/launch/catch-up.ts'
import { clusterClient } from '../../cluster-client.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { freePort, startNode } from '../../start-node.ts'
import { tool } from '../../unit/cli/tools/tool-run.ts'
import { type LogLine, recordingLogger } from '../../unit/recording-logger.ts'

const IDS = [0, 1, 2]

/** Three nodes that keep their disks and logs over a restart. */
async function threeNodes() {
  const places = await Promise.all(
    IDS.map(async () => ({
      ofClients: `${HOST}:${await freePort()}`,
      ofController: `${HOST}:${await freePort()}`,
      disk: new MemoryDisk(),
      lines: [] as LogLine[],
    })),
  )
  const start = (id: number) => {
    const { ofClients, ofController, disk, lines } = places[id]!
    const settings = {
      'node.id': String(id),
      listeners: `PLAINTEXT://${ofClients},CONTROLLER://${ofController}`,
      'controller.quorum.voters': places.map((each, at) => `${at}@${each.ofController}`).join(),
      'offsets.topic.num.partitions': '1',
      'offsets.topic.replication.factor': '3',
      'ottla.metrics.port': '0',
    }
    return startNode(settings, { disk, logger: recordingLogger(lines) })
  }
  const nodes = await Promise.all(IDS.map(start))
  const kafka = new Kafka({
    brokers: places.map(({ ofClients }) => ofClients),
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
    retry: { retries: 100, initialRetryTime: 20, maxRetryTime: 200 },
  })
  const admin = await connected(kafka.admin())
  await expect.poll(async () => (await admin.describeCluster()).brokers.length).toBe(3)
  return { nodes, start, kafka, admin, logs: places.map(({ lines }) => lines) }
}

/** Returns the values of a metric on all the nodes. */
async function valuesOf(nodes: readonly Broker[], name: string): Promise<number[]> {
  const pages = nodes.map(async (node) =>
    text(await scrape(node, new RequestTimes(node.context.clock), watchProcess())),
  )
  const lines = (await Promise.all(pages)).join('').split('\n')
  const samples = lines.filter((line) => line.split(/[{ ]/)[0] === name)
  return samples.map((line) => Number(line.split(' ').at(-1)))
}

const sum = (values: readonly number[]) => values.reduce((all, value) => all + value, 0)

it('a rolling restart logs events, and their partitions only at the level debug', async () => {
  const { nodes, start, admin, logs } = await threeNodes()
  const topics = [{ topic: 't', numPartitions: 200, replicationFactor: 3 }]
  await admin.createTopics({ topics, timeout: 30_000, waitForLeaders: false })
  await expect
    .poll(() => nodes.map(({ context }) => [...context.replicas.partitions()].length))
    .toEqual([200, 200, 200])
  for (const lines of logs) lines.length = 0
  const partitionsOf = (lines: readonly LogLine[], message: string) =>
    sum(
      lines
        .filter((line) => line.message === message)
        .map(({ fields }) => Number(fields['partitions'])),
    )

  for (const id of IDS) {
    await nodes[id]!.stop()
    nodes[id] = await start(id)
    const catchUp = new CatchUp(nodes[id].context)
    await expect.poll(() => catchUp.whyNot()).toEqual([])
    await expect
      .poll(() => partitionsOf(logs[id]!, 'this broker has caught up'))
      .toBeGreaterThanOrEqual(200)
    expect(partitionsOf(logs[id]!, 'leadership handed over')).toBeGreaterThanOrEqual(66)
  }

  const all = logs.flat()
  const shown = all.filter(({ level }) => level !== 'debug' && level !== 'trace')
  const brokersOf = (message: string) =>
    shown.filter((line) => line.message === message).map(({ fields }) => fields['brokerId'])
  expect(new Set(brokersOf('broker is shutting down'))).toEqual(new Set(IDS))
  expect(new Set(brokersOf('broker in service'))).toEqual(new Set(IDS))
  expect(shown.filter(({ fields }) => 'partition' in fields)).toEqual([])
  expect(shown.length).toBeLessThan(150)
  const proposals = all.filter(({ message }) => message === 'ISR change proposed')
  expect(proposals.length).toBeGreaterThanOrEqual(600)
})

it('the lag of a group covers partitions of which its coordinator has no replica', async () => {
  const { nodes, kafka, admin } = await threeNodes()
  const replicaAssignment = IDS.map((id) => ({ partition: id, replicas: [id] }))
  const topics = IDS.map((id) => ({ topic: `t${id}`, replicaAssignment }))
  await admin.createTopics({ topics, timeout: 30_000 })
  const producer = await connected(kafka.producer())
  const client = await clusterClient(`${HOST}:${nodes[0]?.listeners[0]?.port}`, {
    timeoutMs: 30_000,
  })
  onTestFinished(() => client.close())
  const timestamp = String(Date.now() - 3_600_000)
  for (const id of IDS) {
    await producer.send({ topic: `t${id}`, messages: [{ partition: id, value: 'v', timestamp }] })
    const positions = IDS.map((partition) => ({ topic: `t${id}`, partition, offset: 0 }))
    await commitOffsets(client, { groupId: 'g' }, positions)
  }
  await expect.poll(() => valuesOf(nodes, 'kafka_consumergroup_lag_sum')).toEqual([1, 1, 1])
  const hours = async () =>
    (await valuesOf(nodes, 'ottla_consumergroup_lag_seconds')).map((lag) => Math.floor(lag / 3_600))
  await expect.poll(hours).toEqual([1, 1, 1])
})

it('a group without offsets keeps its lag when its coordinator moves', async () => {
  const { nodes, kafka, admin } = await threeNodes()
  const coordinatorOf = () => nodes[0]!.context.groups.coordinatorOf('g')
  await expect.poll(coordinatorOf).not.toBe(-1)
  const coordinatorId = await coordinatorOf()
  const others = IDS.filter((id) => id !== coordinatorId)
  const replicaAssignment = others.map((id, partition) => ({ partition, replicas: [id] }))
  await admin.createTopics({ topics: [{ topic: 't', replicaAssignment }], timeout: 30_000 })
  const producer = await connected(kafka.producer())
  const write = (timeMs: number) => {
    const messages = [0, 1].map((partition) => ({ partition, value: 'v', timestamp: `${timeMs}` }))
    return producer.send({ topic: 't', messages })
  }
  await write(Date.now() - 3_600_000)
  const consumer = await connected(kafka.consumer({ groupId: 'g', maxWaitTimeInMs: 50 }))
  await consumer.subscribe({ topic: 't' })
  await consumer.run({ autoCommit: false, eachBatch: () => Promise.resolve() })
  await expect.poll(() => valuesOf(nodes, 'ottla_consumergroup_lag_records')).toEqual([0])
  await write(Date.now())
  await expect.poll(() => valuesOf(nodes, 'ottla_consumergroup_lag_records')).toEqual([2])
  await nodes[coordinatorId]!.stop()
  const rest = others.map((id) => nodes[id]!)
  await expect.poll(() => valuesOf(rest, 'ottla_consumergroup_lag_records')).toEqual([2])
})

it('a stopped broker is not counted, and its offline partitions are still reported', async () => {
  const { nodes, admin } = await threeNodes()
  const replicaAssignment = [{ partition: 0, replicas: [2] }]
  await admin.createTopics({ topics: [{ topic: 't', replicaAssignment }], timeout: 30_000 })
  await nodes.pop()?.stop()
  await expect.poll(() => valuesOf(nodes, 'kafka_brokers')).toEqual([2])
  expect(await valuesOf(nodes, 'kafka_broker_info')).toEqual([1, 1])
  expect(await valuesOf(nodes, 'kafka_controller_kafkacontroller_fencedbrokercount')).toEqual([1])
  expect(await valuesOf(nodes, 'kafka_topic_partition_replicas')).toEqual([1])
  expect(await valuesOf(nodes, 'kafka_topic_partition_leader_is_preferred')).toEqual([0])
  expect(await valuesOf(nodes, 'kafka_topic_partition_leader')).toEqual([])
})

it('the replicas of a node that stops and returns show in the metrics of Kafka', async () => {
  const { nodes, start, admin } = await threeNodes()
  const replicaAssignment = [
    { partition: 0, replicas: [0, 1, 2] },
    { partition: 1, replicas: [2, 1, 0] },
  ]
  await admin.createTopics({ topics: [{ topic: 't', replicaAssignment }], timeout: 30_000 })
  const figures = async () => ({
    running: await valuesOf(nodes, 'kafka_server_kafkaserver_brokerstate'),
    short: sum(await valuesOf(nodes, 'kafka_cluster_partition_underreplicated')),
    shrinks: sum(await valuesOf(nodes, 'kafka_server_replicamanager_isrshrinks_total')),
    expands: sum(await valuesOf(nodes, 'kafka_server_replicamanager_isrexpands_total')),
    moved: await valuesOf(nodes, 'kafka_controller_kafkacontroller_preferredreplicaimbalancecount'),
  })
  const whole = { running: [3, 3, 3], short: 0 }
  await expect.poll(figures).toEqual({ ...whole, shrinks: 0, expands: 0, moved: [0] })
  await nodes.pop()?.stop()
  await expect
    .poll(figures)
    .toEqual({ running: [3, 3], short: 2, shrinks: 2, expands: 0, moved: [1] })
  nodes.push(await start(2))
  await expect.poll(figures).toMatchObject({ ...whole, shrinks: 2, expands: 2 })
})

it('a replica that a reassignment adds has a lag, and is not under-replicated', async () => {
  const { nodes, kafka, admin } = await threeNodes()
  const configEntries = [{ name: 'follower.replication.throttled.replicas', value: '*' }]
  const replicaAssignment = [{ partition: 0, replicas: [0] }]
  await admin.createTopics({ topics: [{ topic: 't', replicaAssignment, configEntries }] })
  const producer = await connected(kafka.producer())
  for (let count = 0; count < 5; count++) {
    await producer.send({ topic: 't', messages: [{ value: Buffer.alloc(900_000) }] })
  }
  const throttle = (value: string) =>
    tool([
      ...['kafka-configs', '--bootstrap-server', `${HOST}:${nodes[1]?.listeners[0]?.port}`],
      ...[
        '--alter',
        '--broker',
        '1',
        '--add-config',
        `follower.replication.throttled.rate=${value}`,
      ],
    ])
  await throttle('1')
  const partitionAssignment = [{ partition: 0, replicas: [0, 1] }]
  await admin.alterPartitionReassignments({ topics: [{ topic: 't', partitionAssignment }] })
  const lags = () => valuesOf(nodes, 'kafka_server_fetcherlagmetrics_consumerlag')
  await expect.poll(lags).toEqual([4])
  expect(await valuesOf(nodes, 'kafka_server_replicafetchermanager_maxlag')).toEqual([0, 4, 0])
  expect(await valuesOf(nodes, 'kafka_topic_partition_under_replicated_partition')).toEqual([1])
  expect(await valuesOf(nodes, 'kafka_cluster_partition_underreplicated')).toEqual([0])
  await throttle('1000000000')
  await expect.poll(lags).toEqual([0])
})

it('the quorum counts its traffic and its records', async () => {
  const { nodes, admin } = await threeNodes()
  await admin.createTopics({ topics: [{ topic: 't' }], timeout: 30_000 })
  for (const name of [
    ...['append_records_rate', 'fetch_records_rate', 'commit_latency_avg'].map(
      (each) => `raftmetrics_${each}`,
    ),
    ...['request', 'response', 'incoming_byte', 'outgoing_byte'].map(
      (each) => `raftchannelmetrics_${each}_total`,
    ),
  ]) {
    expect(sum(await valuesOf(nodes, `kafka_server_${name}`)), name).toBeGreaterThan(0)
  }
})

it('a group that hangs on an old backlog lags, whichever nodes lead its partitions', async () => {
  const { nodes, kafka, admin } = await threeNodes()
  const replicaAssignment = IDS.map((partition) => ({
    partition,
    replicas: IDS.map((id) => (id + partition) % 3),
  }))
  await admin.createTopics({ topics: [{ topic: 't', replicaAssignment }], timeout: 30_000 })
  const messages = IDS.map((partition) => ({ partition, value: 'v', timestamp: '1000' }))
  await (await connected(kafka.producer())).send({ topic: 't', messages })
  const consumer = await connected(kafka.consumer({ groupId: 'g' }))
  await consumer.subscribe({ topic: 't', fromBeginning: true })
  await consumer.run({ autoCommit: false, eachMessage: async () => {} })
  await expect.poll(() => valuesOf(nodes, 'ottla_consumergroup_lag_records')).toEqual([3])
})
