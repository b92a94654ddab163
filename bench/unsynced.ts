/**
 * npm run bench:kafka -- --unsynced [--rounds 3 --minutes 13 --megabytes 300
 *   --clients c,java,latency,durable --record-bytes 1024,100]
 *
 * Compares Ottla with Apache Kafka when neither syncs: flush policy `os`, acks=1 and large batches,
 * from librdkafka's performance program and Kafka's own performance tools. Requires Java with
 * Maven, a C compiler, and librdkafka's headers and example. Prints every run as a JSON line, then
 * a table of the ratios Ottla / Kafka (median of the rounds). The exit code is 1 if Kafka is faster
 * in any row, or if a load failed.
 */
import { parseArgs } from 'node:util'
import { type Comparison, comparison, printBehind, printTable, takeTurns } from './comparison.ts'
import { consumeInJava, produceInJava } from './java-client.ts'
import { consumeInC, produceInC } from './librdkafka.ts'
import { median, printLine, warmPageCache } from './measuring.ts'
import { generate, startOttla } from './processes.ts'
import { fill, intoFreshTopic, type Rival, startRivals } from './rivals.ts'
import { createTopic } from './topics.ts'

const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    /** No round starts that would probably end later. */
    minutes: { type: 'string', default: '13' },
    megabytes: { type: 'string', default: '300' },
    clients: { type: 'string', default: 'c,java,latency,durable' },
    'record-bytes': { type: 'string', default: '1024,100' },
  },
})
const rounds = Number(options.rounds)
const minutes = Number(options.minutes)
const megabytes = Number(options.megabytes)
const clients = options.clients.split(',')

interface Shape {
  readonly recordBytes: number
  readonly partitions: number
  /** Number of records per run. */
  readonly count: number
  /** Topic that the consumers read. */
  readonly filledTopic: string
  readonly label: string
}

const shapes: readonly Shape[] = options['record-bytes'].split(',').flatMap((size) =>
  [1, 12].map((partitions) => {
    const recordBytes = Number(size)
    const bytes = recordBytes % 1024 === 0 ? `${recordBytes / 1024} KiB` : `${recordBytes} B`
    return {
      recordBytes,
      partitions,
      count: Math.floor((megabytes * 1e6) / recordBytes),
      filledTopic: `read-${recordBytes}-${partitions}`,
      label: `${bytes}, ${partitions} partition${partitions === 1 ? '' : 's'}`,
    }
  }),
)

function withC({ recordBytes, partitions, count, filledTopic, label }: Shape): Comparison[] {
  const settings = {
    'linger.ms': '5',
    'queue.buffering.max.messages': '500000',
    'batch.num.messages': '10000',
  }
  const facts = { aim: 1, bytes: count * recordBytes }
  return [
    comparison({
      ...facts,
      name: `C client, ${label}: produce`,
      run: (broker) =>
        intoFreshTopic(broker, partitions, megabytes, (topic) =>
          produceInC(broker.address, { topic, recordBytes, count, acks: 1, settings }),
        ),
    }),
    comparison({
      ...facts,
      name: `C client, ${label}: consume`,
      run: ({ address }) => consumeInC(address, { topic: filledTopic, partitions, count }),
    }),
  ]
}

function withJava({ recordBytes, partitions, count, filledTopic, label }: Shape): Comparison[] {
  const facts = { aim: 1, bytes: count * recordBytes }
  return [
    comparison({
      ...facts,
      name: `Java client, ${label}: produce`,
      run: (broker) =>
        intoFreshTopic(broker, partitions, megabytes, (topic) =>
          produceInJava(broker.address, topic, recordBytes, count),
        ),
    }),
    comparison({
      ...facts,
      name: `Java client, ${label}: consume`,
      run: ({ address }) => consumeInJava(address, filledTopic, count),
    }),
  ]
}

const latencyShape = { records: 10, recordBytes: 1024, acks: 1 }

/** Measures the latency from a producer to a waiting consumer, at half of Kafka's maximum rate. */
async function latency(kafka: Rival, ottla: Rival): Promise<Comparison> {
  const target = ({ host, port }: Rival) => ({ host, port, pid: 0, topic: 'late', partitions: 1 })
  let peak = 0
  for (const broker of [ottla, kafka]) {
    createTopic(broker, 'late', 1)
    const load = { ...latencyShape, kind: 'closed', connections: 1, depth: 5, seconds: 3 } as const
    peak = (await generate({ ...target(broker), ...load })).requestsPerSecond!
  }
  const rate = Math.floor(peak / 2)
  const run = async (broker: Rival) => {
    const load = { ...latencyShape, kind: 'end-to-end', rate, seconds: 4 } as const
    return (await generate({ ...target(broker), ...load })).p50Us!
  }
  const name = `end to end, 10 x 1 KiB, ${rate} requests/s (half of Kafka's peak): p50`
  return comparison({ name, aim: 0.5, bytes: 0, run }, { unit: ' µs', isTime: true })
}

async function compareAll(): Promise<Comparison[]> {
  const [kafka, ottla] = await startRivals()
  try {
    const consumed = clients.includes('c') || clients.includes('java') ? shapes : []
    for (const { filledTopic: topic, partitions, recordBytes } of consumed) {
      const data = { topic, partitions, recordBytes, megabytes }
      for (const broker of [kafka, ottla]) await fill(broker, data)
    }
    // Warm-up: both brokers compile their code during the first seconds, Kafka for longer than
    // Ottla.
    for (const { run } of consumed.flatMap(withC))
      for (const broker of [kafka, ottla]) await run(broker)
    const compared = [
      ...(clients.includes('latency') ? [await latency(kafka, ottla)] : []),
      ...(clients.includes('c') ? shapes.flatMap(withC) : []),
      ...(clients.includes('java') ? shapes.flatMap(withJava) : []),
    ]
    await takeTurns(compared, [kafka, ottla], { rounds, minutes })
    return compared
  } finally {
    await Promise.all([kafka.stop(), ottla.stop()])
  }
}

/** Measures the cost of syncing before the response, on Ottla only. */
async function durable(round: number): Promise<number> {
  const rates = { sync: 0, os: 0 }
  const order = round % 2 === 0 ? (['sync', 'os'] as const) : (['os', 'sync'] as const)
  for (const policy of order) rates[policy] = await largeBatches(policy, policy === 'sync' ? -1 : 1)
  const ratio = rates.sync / rates.os
  printLine({ name: 'policy sync with acks=all against os with acks=1', ...rates, ratio })
  return ratio
}

async function largeBatches(policy: string, acks: number): Promise<number> {
  const server = await startOttla({ settings: { 'ottla.flush.policy': policy } })
  try {
    const { host, port, pid } = server
    const topic = 'durable'
    await generate({ host, port, pid, topic, partitions: 12, kind: 'create-topic' })
    const settings = { 'linger.ms': '20', 'batch.size': '1000000', 'batch.num.messages': '10000' }
    const count = Math.floor((megabytes * 1e6) / 1024)
    const load = { topic, recordBytes: 1024, count, acks, settings }
    // The first run is the warm-up.
    await produceInC(`${host}:${port}`, load)
    warmPageCache(1.2 * megabytes)
    return await produceInC(`${host}:${port}`, load)
  } finally {
    await server.stop()
  }
}

const compared = await compareAll()
const durableRatios: number[] = []
if (clients.includes('durable')) {
  for (let round = 0; round < rounds; round++) durableRatios.push(await durable(round))
}
printTable(compared)
if (durableRatios.length > 0) {
  const ratio = median(durableRatios).toFixed(2)
  process.stdout.write(
    `\nPolicy sync with acks=all against policy os with acks=1, large batches: ${ratio} (aim: 0.70)\n`,
  )
}
process.exit(printBehind(compared) ? 1 : 0)
