/**
 * npx tsx bench/beside-compaction.ts [--rounds 3 --gigabytes 3] Measures the 99th percentile of a
 * producer's latency before and during the compaction of another topic.
 */
import { parseArgs } from 'node:util'
import { buildBatch } from '../src/records/build.ts'
import { BrokerClient } from '../test/broker-client.ts'
import { median } from './measuring.ts'
import { generate, startOttla } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    gigabytes: { type: 'string', default: '3' },
  },
})
const BATCHES = 4_000
const RECORDS_PER_BATCH = 500
const valueBytes = (Number(options.gigabytes) * 1e9) / BATCHES / RECORDS_PER_BATCH
const settings = {
  'ottla.flush.policy': 'os',
  'log.segment.bytes': '67108864',
  'log.cleaner.backoff.ms': '100',
}
/** Short, so that compaction is still running when the measurement ends. */
const WARM_UP_SECONDS = 1
const shape = { records: 10, recordBytes: 100, acks: 1, connections: 4, rate: 500, seconds: 4 }

interface Round {
  readonly aloneP99Us: number
  readonly besideP99Us: number
  /** True if compaction was still running when the second measurement ended. */
  readonly wasBusy: boolean
}

async function measure(): Promise<Round> {
  const server = await startOttla({ settings })
  try {
    const { host, port, pid } = server
    const load = { host, port, pid, topic: 'others', partitions: 1 }
    await generate({ ...load, kind: 'create-topic' })
    const client = await BrokerClient.connect(port)
    await fill(client)
    const alone = await generate({ ...load, ...shape, kind: 'open' }, WARM_UP_SECONDS)
    const before = await sizeBytes(client)
    await configure(client, 'min.cleanable.dirty.ratio', '0')
    const beside = await generate({ ...load, ...shape, kind: 'open' }, WARM_UP_SECONDS)
    const afterwards = await sizeBytes(client)
    client.close()
    return {
      aloneP99Us: alone.p99Us!,
      besideP99Us: beside.p99Us!,
      wasBusy: afterwards > before / 10,
    }
  } finally {
    await server.stop()
  }
}

/** Writes every key four hundred times, so that compaction has much to read and little to keep. */
async function fill(client: BrokerClient): Promise<void> {
  const configs = [
    { name: 'cleanup.policy', value: 'compact' },
    { name: 'min.cleanable.dirty.ratio', value: '1' },
  ]
  const topic = { name: 'compacted', numPartitions: 1, replicationFactor: 1, assignments: [] }
  await client.send('CreateTopics', 7, { topics: [{ ...topic, configs }], timeoutMs: 30_000 })
  const value = Buffer.alloc(valueBytes, 'x')
  for (let batch = 0; batch < BATCHES; batch++) {
    const records = Array.from({ length: RECORDS_PER_BATCH }, (_, index) => ({
      key: Buffer.from(`key-${(batch % 10) * RECORDS_PER_BATCH + index}`),
      value,
    }))
    const partitionData = [{ index: 0, records: buildBatch({ records, timestampMs: Date.now() }) }]
    const topicData = [{ name: 'compacted', partitionData }]
    const request = { transactionalId: null, acks: 1, timeoutMs: 30_000, topicData }
    const { responses } = await client.send('Produce', 9, request)
    const errorCode = responses[0]?.partitionResponses[0]?.errorCode
    if (errorCode !== 0) throw new Error(`produce answered error ${errorCode}`)
  }
}

async function configure(client: BrokerClient, name: string, value: string): Promise<void> {
  const configs = [{ name, configOperation: 0, value }]
  const resources = [{ resourceType: 2, resourceName: 'compacted', configs }]
  await client.send('IncrementalAlterConfigs', 1, { resources, validateOnly: false })
}

async function sizeBytes(client: BrokerClient): Promise<number> {
  const topics = [{ topic: 'compacted', partitions: [0] }]
  const { results } = await client.send('DescribeLogDirs', 4, { topics })
  return results[0]?.topics[0]?.partitions[0]?.partitionSize ?? 0
}

const ratios: number[] = []
for (let round = 0; round < Number(options.rounds); round++) {
  const measured = await measure()
  ratios.push(measured.besideP99Us / measured.aloneP99Us)
  process.stdout.write(`${JSON.stringify({ name: 'beside-compaction', round, ...measured })}\n`)
}
process.stdout.write(
  `p99 beside compaction: ${median(ratios).toFixed(2)} times that before it (aim: 2)\n`,
)
