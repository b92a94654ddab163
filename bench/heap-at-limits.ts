/**
 * node bench/heap-at-limits.ts [NAME…]
 * Fills a part of each default limit through requests, and scales the growth of the heap to the
 * whole limit. Fails if one limit takes more than Node's default heap has room for.
 */

import { equal } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { connectAsync } from 'mqtt'
import { freePort } from '../compat-tests/servers/readiness.ts'
import { buildBatch } from '../src/records/build.ts'
import { BrokerClient } from '../test/broker-client.ts'
import { pause } from './measuring.ts'
import { startOttla } from './processes.ts'

const MIB = 2 ** 20
/** Node's heap has 2 GiB on a machine with 4 GiB. A fifth must be left for the node's work. */
const MAX_MIB = 0.8 * 2_048
const PARTITIONS = 20

interface Filling {
  readonly key: string
  readonly count: number
  /** The share of the limit that `count` steps take, if the metrics do not tell it. */
  readonly share?: number
  step(client: BrokerClient, index: number, mqttUrl: string): Promise<unknown>
}

const range = (length: number) => Array.from({ length }, (_, index) => index)
const join = (groupId: string) => ({
  groupId,
  memberId: '',
  sessionTimeoutMs: 1_800_000,
  rebalanceTimeoutMs: 1_800_000,
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: Buffer.alloc(30) }],
})

function commit(client: BrokerClient, groupId: string, partitionCount: number) {
  const partitions = range(partitionCount).map((partitionIndex) => ({
    partitionIndex,
    committedOffset: 1,
    committedMetadata: '',
  }))
  return client.send('OffsetCommit', 5, { groupId, topics: [{ name: 'orders', partitions }] })
}

function create(client: BrokerClient, name: string, numPartitions: number) {
  const topics = [{ name, numPartitions, replicationFactor: 1, assignments: [], configs: [] }]
  return client.send('CreateTopics', 5, { topics, timeoutMs: 120_000, validateOnly: false })
}

const FILLINGS: Readonly<Record<string, Filling>> = {
  transactions: {
    key: 'ottla.transactional.ids.max',
    count: 100_000,
    step: (client, index) =>
      client.send('InitProducerId', 1, {
        transactionalId: `flink-payments-1-large_payments-0-${index}`,
        transactionTimeoutMs: 60_000,
      }),
  },
  producers: {
    key: 'ottla.producer.ids.max',
    count: 100_000 / PARTITIONS,
    share: 0.1,
    async step(client, producerId) {
      const producer = { producerId, producerEpoch: 0, baseSequence: 0, timestampMs: Date.now() }
      const records = buildBatch({ records: [{ key: null, value: null }], ...producer })
      const partitionData = range(PARTITIONS).map((index) => ({ index, records }))
      const topicData = [{ name: 'orders', partitionData }]
      const { responses } = await client.send('Produce', 7, {
        acks: -1,
        timeoutMs: 60_000,
        topicData,
      })
      equal(responses[0]?.partitionResponses[0]?.errorCode, 0)
    },
  },
  // Each group has had a member, and keeps one offset.
  groups: {
    key: 'ottla.groups.max',
    count: 25_000,
    async step(client) {
      const groupId = `anonymous.${randomUUID()}`
      const { memberId } = await client.send('JoinGroup', 3, join(groupId))
      await client.send('LeaveGroup', 1, { groupId, memberId })
      await commit(client, groupId, 1)
    },
  },
  'consumer-groups': {
    key: 'ottla.groups.max',
    count: 25_000,
    async step(client) {
      const member = { groupId: `anonymous.${randomUUID()}`, memberId: randomUUID() }
      const joining = { subscribedTopicNames: ['orders'], topicPartitions: [], ...member }
      const first = { memberEpoch: 0, rebalanceTimeoutMs: 60_000, ...joining }
      equal((await client.send('ConsumerGroupHeartbeat', 1, first)).errorCode, 0)
      await client.send('ConsumerGroupHeartbeat', 1, { memberEpoch: -1, ...member })
      await commit(client, member.groupId, 1)
    },
  },
  offsets: {
    key: 'ottla.offsets.memory.max.bytes',
    count: 7_000,
    step: (client) => commit(client, randomUUID(), PARTITIONS),
  },
  // The metric counts the members of a single host twice.
  members: {
    key: 'ottla.group.memory.max.bytes',
    count: 13_107,
    share: 0.1,
    step: async (client) =>
      equal((await client.send('JoinGroup', 3, join(randomUUID()))).errorCode, 0),
  },
  shares: {
    key: 'share group states',
    count: 2_500,
    async step(client) {
      const member = { groupId: randomUUID(), memberId: randomUUID() }
      const first = { memberEpoch: 0, subscribedTopicNames: ['orders'], ...member }
      await client.send('ShareGroupHeartbeat', 1, first)
      await client.send('ShareGroupHeartbeat', 1, { memberEpoch: -1, ...member })
    },
  },
  partitions: {
    key: 'ottla.partitions.per.broker.max',
    count: 50,
    step: (client, index) => create(client, `topic-${index}`, 100),
  },
  sessions: {
    key: 'ottla.mqtt.sessions.max.bytes',
    count: 15_000,
    async step(_, index, mqttUrl) {
      const device = await connectAsync(mqttUrl, { clientId: randomUUID(), clean: false })
      await device.subscribeAsync(`devices/${index}/commands`, { qos: 1 })
      await device.endAsync()
    },
  },
  retained: {
    key: 'ottla.mqtt.retained.max.bytes',
    count: 200,
    async step(_, index, mqttUrl) {
      const device = await connectAsync(mqttUrl)
      const publish = (sensor: number) =>
        device.publishAsync(`devices/${index}/${sensor}`, '21.5', { qos: 1, retain: true })
      await Promise.all(range(100).map(publish))
      await device.endAsync()
    },
  },
}

async function heapBytes(pid: number): Promise<number> {
  const file = `${tmpdir()}/ottla-heap-${pid}`
  writeFileSync(file, '')
  process.kill(pid, 'SIGUSR2')
  while (readFileSync(file).length === 0) await pause(50)
  const bytes = Number(readFileSync(file, 'utf8'))
  rmSync(file)
  return bytes
}

function servicesOf(brokerPid: number): number {
  return Number(execFileSync('pgrep', ['-P', `${brokerPid}`, '-f', 'services-main']))
}

async function mebibytesAtLimit({ key, count, share, step }: Filling): Promise<number> {
  const [metricsPort, mqttPort, isMqtt] = [await freePort(), await freePort(), key.includes('mqtt')]
  const settings = {
    'group.initial.rebalance.delay.ms': '0',
    'ottla.metrics.port': `${metricsPort}`,
    ...(isMqtt ? { 'ottla.mqtt.port': `${mqttPort}` } : {}),
  }
  const broker = await startOttla({
    settings,
    preload: 'heap-probe.cjs',
    nodeOptions: ['--expose-gc'],
  })
  const fill = (connections: number, steps: number) =>
    Promise.all(
      range(connections).map(async (first) => {
        const client = await BrokerClient.connect(broker.port)
        for (const keyType of [0, 1]) await client.send('FindCoordinator', 2, { key, keyType })
        for (let index = first; index < steps; index += connections) {
          await step(client, index + connections, `mqtt://${broker.host}:${mqttPort}`)
        }
        client.close()
      }),
    )
  const usedShare = async () => {
    const text = await (await fetch(`http://${broker.host}:${metricsPort}/metrics`)).text()
    const figure = (name: string) =>
      Number.parseFloat(text.split(`${name}{key="${key}"} `)[1] ?? '')
    return figure('ottla_limit_used') / figure('ottla_limit_max')
  }
  try {
    const pid = isMqtt ? servicesOf(broker.pid) : broker.pid
    await create(await BrokerClient.connect(broker.port), 'orders', PARTITIONS)
    // A first step loads the code, and creates the internal topics.
    await fill(1, 1)
    const [shareBefore, bytesBefore] = [await usedShare(), await heapBytes(pid)]
    await fill(200, count)
    const bytes = (await heapBytes(pid)) - bytesBefore
    return Math.round(bytes / (share ?? (await usedShare()) - shareBefore) / MIB)
  } finally {
    await broker.stop()
  }
}

const names = process.argv.slice(2)
console.log(`Node's heap on this machine: ${getHeapStatistics().heap_size_limit / MIB} MiB`)
for (const [name, filling] of Object.entries(FILLINGS)) {
  if (names.length > 0 && !names.includes(name)) continue
  const mebibytes = await mebibytesAtLimit(filling)
  console.log(`${name}: ${mebibytes} MiB at the limit of ${filling.key}`)
  if (!(mebibytes <= MAX_MIB)) process.exitCode = 1
}
