import { errorText } from '../../../base/error-text.ts'
import { Producer } from '../../../client/producer.ts'
import { pause } from '../../../env/pause.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { acksOf, codecOf } from '../producer-words.ts'
import { connectionOptions, type KafkaTool } from './kafka-tool.ts'

const MIB = 1024 * 1024
const REPORT_MS = 5_000

export const command: KafkaTool = {
  options: {
    ...connectionOptions,
    'command-config': {
      argument: 'FILE',
      aliases: ['producer.config'],
      doc: 'producer properties',
    },
    'command-property': {
      argument: 'KEY=VALUE…',
      takesMany: true,
      aliases: ['producer-props'],
      doc: 'producer properties: bootstrap.servers, acks, compression.type, batch.size',
    },
    topic: { argument: 'NAME', doc: 'the topic' },
    'num-records': { argument: 'N', doc: 'number of records' },
    'record-size': { argument: 'BYTES', doc: 'size of the records, which contain random letters' },
    'payload-file': { argument: 'FILE', doc: 'send the records in this file instead' },
    'payload-delimiter': {
      argument: 'TEXT',
      doc: 'the text between records in that file (default: \\n)',
    },
    'payload-monotonic': { doc: 'send ascending numbers, starting with 0, instead' },
    throughput: { argument: 'N', doc: 'records per second, -1 for no limit (default: -1)' },
    'reporting-interval': { argument: 'MS', doc: 'time between two reports (default: 5000)' },
    'print-metrics': { doc: 'accepted, without effect' },
  },
  takesLastValue: true,
  className: 'org.apache.kafka.tools.ProducerPerformance',
  failure: { prefix: '', to: 'error' },
  async run(options, context) {
    const topic = options.required('topic')
    const count = options.requiredNumber('num-records', 1)
    const properties = context.properties(
      options.one('command-config'),
      options.all('command-property'),
    )
    const payload = payloads(options, context)
    const batchBytes = Number(properties.get('batch.size') ?? 0)
    const producerOptions = {
      acks: acksOf(properties.get('acks')),
      codec: codecOf(properties.get('compression.type')),
      ...(batchBytes > 0 ? { batchBytes } : {}),
    }
    const perSecond = Number(options.one('throughput') ?? -1)
    const client = await context.connect(options.one('bootstrap-server'), properties)
    const producer = new Producer(client, producerOptions)
    const { clock } = context.world
    const stats = new ProduceStats(context, options.number('reporting-interval', 1) ?? REPORT_MS)
    for (let index = 0; index < count; index++) {
      const dueMs = perSecond > 0 ? stats.startMs + (index * 1_000) / perSecond : 0
      const earlyMs = dueMs - clock.monotonicMs()
      if (earlyMs > 1) await pause(clock, earlyMs)
      const value = payload(index)
      const sentMs = clock.monotonicMs()
      const { delivery } = await producer.send({ topic, key: null, value })
      delivery.then(
        () => stats.delivered(clock.monotonicMs() - sentMs, value.length),
        (error: unknown) => {
          context.complain(`a record was not sent: ${errorText(error)}`)
        },
      )
    }
    await producer.flush()
    stats.end()
  },
}

function payloads(
  options: ParsedOptions,
  { terminal, world }: ToolContext,
): (index: number) => Buffer {
  if (options.has('payload-monotonic')) return (index) => Buffer.from(String(index))
  const file = options.one('payload-file')
  if (file !== undefined) {
    const delimiter = (options.one('payload-delimiter') ?? '\\n').replace('\\n', '\n')
    const lines = terminal.readFile(file).toString('latin1').split(delimiter)
    const values = lines.filter((line) => line !== '').map((line) => Buffer.from(line, 'latin1'))
    if (values.length === 0) throw new UsageError(`${file} is empty`)
    return () => values[world.random.below(values.length)] ?? Buffer.alloc(0)
  }
  const bytes = options.number('record-size', 1)
  if (bytes === undefined) {
    throw new UsageError('one of --record-size, --payload-file and --payload-monotonic is required')
  }
  const value = world.random.bytes(bytes).map((byte) => 65 + (byte % 26))
  return () => Buffer.from(value.buffer, value.byteOffset, value.length)
}

class ProduceStats {
  readonly startMs: number
  readonly #context: ToolContext
  readonly #intervalMs: number
  readonly #latencies: number[] = []
  #bytes = 0
  #windowStartMs: number
  #windowFirst = 0
  #windowBytes = 0

  constructor(context: ToolContext, intervalMs: number) {
    this.#context = context
    this.#intervalMs = intervalMs
    this.startMs = context.world.clock.monotonicMs()
    this.#windowStartMs = this.startMs
  }

  delivered(latencyMs: number, bytes: number): void {
    this.#latencies.push(latencyMs)
    this.#bytes += bytes
    this.#windowBytes += bytes
    const nowMs = this.#context.world.clock.monotonicMs()
    const elapsedMs = nowMs - this.#windowStartMs
    if (elapsedMs < this.#intervalMs) return
    const latencies = this.#latencies.slice(this.#windowFirst)
    const rates = ratesOf(latencies.length, this.#windowBytes, elapsedMs, 1)
    const { mean, max } = summary(latencies)
    this.#context.print(
      `${rates}, ${mean.toFixed(1)} ms avg latency, ${max.toFixed(1)} ms max latency.`,
    )
    this.#windowStartMs = nowMs
    this.#windowFirst = this.#latencies.length
    this.#windowBytes = 0
  }

  end(): void {
    const elapsedMs = this.#context.world.clock.monotonicMs() - this.startMs
    const sorted = Float64Array.from(this.#latencies).sort()
    const { mean, max } = summary(this.#latencies)
    const at = (share: number) => Math.round(sorted[Math.floor(share * sorted.length)] ?? 0)
    const percentiles = `${at(0.5)} ms 50th, ${at(0.95)} ms 95th, ${at(0.99)} ms 99th, ${at(0.999)} ms 99.9th`
    const rates = ratesOf(sorted.length, this.#bytes, elapsedMs, 6)
    this.#context.print(
      `${rates}, ${mean.toFixed(2)} ms avg latency, ${max.toFixed(2)} ms max latency, ${percentiles}.`,
    )
  }
}

function ratesOf(count: number, bytes: number, elapsedMs: number, digits: number): string {
  const perSecond = ((1_000 * count) / elapsedMs).toFixed(digits)
  const mibPerSecond = ((1_000 * bytes) / elapsedMs / MIB).toFixed(2)
  return `${count} records sent, ${perSecond} records/sec (${mibPerSecond} MB/sec)`
}

function summary(latencies: readonly number[]): { readonly mean: number; readonly max: number } {
  let sum = 0
  let max = 0
  for (const latency of latencies) {
    sum += latency
    max = Math.max(max, latency)
  }
  return { mean: latencies.length === 0 ? 0 : sum / latencies.length, max }
}
