import { parseArgs } from 'node:util'
import { freePort } from '../compat-tests/servers/readiness.ts'
import { commitOffsets } from '../src/client/committed-offsets.ts'
import { buildBatch } from '../src/records/build.ts'
import { BrokerClient } from '../test/broker-client.ts'
import { clusterClient } from '../test/cluster-client.ts'
import { processorMs } from './measuring.ts'
import { startOttla } from './processes.ts'

// Measures the processor time of a scrape while all groups have caught up, while all are behind at
// new offsets, and while they stand still. The difference is the cost of the lag in seconds.
//
//   --groups N  --partitions N   each group has an offset in each partition
//   --behind SECONDS             over which the groups are spread

const { values } = parseArgs({
  options: {
    groups: { type: 'string', default: '100' },
    partitions: { type: 'string', default: '1000' },
    behind: { type: 'string', default: '5' },
  },
})
const range = (length: number) => Array.from({ length }, (_, index) => index)
const [groups, partitions] = [range(Number(values.groups)), range(Number(values.partitions))]
const TOPIC = 'orders'
const ROUNDS = 3
const END = groups.length + ROUNDS

const metricsPort = await freePort()
const server = await startOttla({ settings: { 'ottla.metrics.port': String(metricsPort) } })
const client = await clusterClient(`127.0.0.1:${server.port}`, { timeoutMs: 60_000 })
try {
  await fill()
  const totalMs = { 'caught up': 0, moving: 0, 'standing still': 0 }
  await commit(() => END)
  await scrapeMs()
  for (const round of range(ROUNDS)) {
    await commit(() => END)
    totalMs['caught up'] += await scrapeMs()
    await commit((group) => group + round)
    totalMs.moving += await scrapeMs()
    totalMs['standing still'] += await scrapeMs()
  }
  for (const [name, ms] of Object.entries(totalMs)) {
    const ratio = (ms / totalMs['caught up']).toFixed(2)
    console.log(`${name}: ${Math.round(ms / ROUNDS)} ms, ${ratio} times that of caught up`)
  }
} finally {
  client.close()
  await server.stop()
}

async function fill(): Promise<void> {
  const admin = await BrokerClient.connect(server.port)
  const topic = { name: TOPIC, numPartitions: partitions.length, replicationFactor: 1 }
  const topics = [{ ...topic, assignments: [], configs: [] }]
  await admin.send('CreateTopics', 7, { topics, timeoutMs: 60_000, validateOnly: false })
  const stepMs = (Number(values.behind) * 1_000) / END
  const startMs = Date.now() - END * stepMs
  for (const offset of range(END)) {
    const timestampMs = Math.round(startMs + offset * stepMs)
    const records = buildBatch({ records: [{ key: null, value: Buffer.alloc(100) }], timestampMs })
    const topicData = [
      { name: TOPIC, partitionData: partitions.map((index) => ({ index, records })) },
    ]
    await admin.send('Produce', 9, { transactionalId: null, acks: 1, timeoutMs: 60_000, topicData })
  }
  admin.close()
}

async function commit(offsetOf: (group: number) => number): Promise<void> {
  for (const group of groups) {
    const positions = partitions.map((partition) => ({
      topic: TOPIC,
      partition,
      offset: offsetOf(group),
    }))
    await commitOffsets(client, { groupId: `group-${group}` }, positions)
  }
}

async function scrapeMs(): Promise<number> {
  const startMs = processorMs(server.pid)
  const text = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text()
  const lags = text.match(/^ottla_consumergroup_lag_seconds/gm)?.length
  if (lags !== groups.length) throw new Error(`${lags} of ${groups.length} groups have a lag`)
  return processorMs(server.pid) - startMs
}
