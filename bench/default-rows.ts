import type { Settings } from '../compat-tests/servers/server.ts'
import type { Client } from './order-clients.ts'

/** A load of `npm run bench:kafka`. All have acks=all and idempotence. */
export interface Row {
  /** For `--rows`, and the name of the topic. */
  readonly name: string
  readonly title: string
  readonly client: Client
  readonly nodes: number
  readonly partitions: number
  readonly topicConfig: Settings
  /** The row to whose rate this one's is related. The two share their rounds. */
  readonly relativeTo?: string
}

const librdkafka = (properties: Settings = {}): Client => ({ load: 'librdkafka', properties })
const smallBatches = librdkafka({ 'batch.size': '16384' })

function row(name: string, title: string, client: Client, rest: Partial<Row> = {}): Row {
  return { name, title, client, nodes: 1, partitions: 12, topicConfig: {}, ...rest }
}

export const defaultRows: readonly Row[] = [
  row('16k-12', 'batches of 16 KB, 12 partitions', smallBatches),
  row('16k-200', 'batches of 16 KB, 200 partitions', smallBatches, {
    partitions: 200,
    relativeTo: '16k-12',
  }),
  row('16k-1000', 'batches of 16 KB, 1,000 partitions', smallBatches, {
    partitions: 1000,
    relativeTo: '16k-12',
  }),
  row(
    'round-trips',
    'round trips of one record (Java)',
    { load: 'round-trips' },
    { partitions: 1 },
  ),
  row('compacted', 'lz4 into a compacted topic', librdkafka({ 'compression.codec': 'lz4' }), {
    topicConfig: { 'cleanup.policy': 'compact' },
  }),
  row('recompressed', 'topic with `compression.type=zstd`', librdkafka(), {
    topicConfig: { 'compression.type': 'zstd' },
  }),
  row('uncompressed', 'default batches, uncompressed', librdkafka()),
  ...['gzip', 'snappy', 'lz4', 'zstd'].map((codec) =>
    row(codec, `default batches, ${codec}`, librdkafka({ 'compression.codec': codec })),
  ),
  row('java-producer', 'Java producer', { load: 'produce' }),
  row('java-group', 'Java producer and consumer group', { load: 'group' }),
  // Not with librdkafka, whose threads spin while they wait for three brokers, and take a core.
  row(
    'three-nodes',
    'three nodes, Java producer',
    { load: 'produce' },
    {
      nodes: 3,
      topicConfig: { 'min.insync.replicas': '2' },
    },
  ),
]

/** Returns the rows with these names, in the order of the table. */
export function rowsNamed(names: readonly string[]): Row[] {
  const known = defaultRows.map(({ name }) => name)
  const unknown = names.find((name) => !known.includes(name))
  if (unknown !== undefined) throw new Error(`no row ${unknown}; there are ${known.join(', ')}`)
  return defaultRows.filter(({ name }) => names.includes(name))
}
