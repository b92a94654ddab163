import type { Settings } from '../compat-tests/servers/server.ts'
import type { Client, JavaLoad } from './order-clients.ts'

/** A load of `npm run bench:kafka`. All have acks=all and idempotence. */
export interface Row {
  /** For `--rows`. */
  readonly name: string
  readonly title: string
  readonly client: Client
  readonly nodes: number
  readonly partitions: number
  readonly topicConfig: Settings
  /** Makes its turns so many times as long. */
  readonly timeFactor?: number
  /** A further consumer reads another topic, which is not in the page cache. */
  readonly hasColdConsumer?: boolean
  /** The client sets the rate, so that only latency and processor time are compared. */
  readonly isPaced?: boolean
}

const librdkafka = (properties: Settings = {}): Client => ({
  library: 'librdkafka',
  load: 'follow',
  properties,
})
const java = (load: JavaLoad): Client => ({ library: 'java', load })
const smallBatches = librdkafka({ 'batch.size': '16384' })

function row(name: string, title: string, client: Client, rest: Partial<Row> = {}): Row {
  return { name, title, client, nodes: 1, partitions: 12, topicConfig: {}, ...rest }
}

// Not with librdkafka, whose threads spin while they wait for three brokers, and take a core.
const cluster: Partial<Row> = { nodes: 3, topicConfig: { 'min.insync.replicas': '2' } }
const busiestNode = row('16k-12', '16 KB, 12 partitions', smallBatches)
const busiestCluster = row('three-nodes', 'three nodes', java('kilobytes'), cluster)

/** Returns the load that warms the brokers of a row fastest, by its many requests. */
export const busiestRowLike = ({ nodes }: Row) => (nodes === 1 ? busiestNode : busiestCluster)

export const defaultRows: readonly Row[] = [
  busiestNode,
  row('16k-200', '16 KB, 200 partitions', smallBatches, { partitions: 200 }),
  row('1000', '1,000 partitions', librdkafka(), { partitions: 1000, timeFactor: 2 }),
  row('round-trips', 'round trips', java('round-trips'), { partitions: 1 }),
  row('none', 'large batches', librdkafka()),
  ...['snappy', 'gzip', 'lz4', 'zstd'].map((codec) =>
    row(codec, `large batches, ${codec}`, librdkafka({ 'compression.codec': codec })),
  ),
  row('cold', '16 KB, beside a cold consumer', smallBatches, { hasColdConsumer: true }),
  busiestCluster,
  row('paced', 'three nodes, 5,000 a second', java('paced'), { ...cluster, isPaced: true }),
]

export const allRows: readonly Row[] = [
  ...defaultRows,
  row('recompressed', 'topic with `compression.type=zstd`', librdkafka(), {
    topicConfig: { 'compression.type': 'zstd' },
  }),
  row('java-group', 'Java producer and consumer group', java('group')),
  row('three-nodes-group', 'the same on three nodes', java('group'), cluster),
]

/** Returns the rows with these names, in the order of the table. */
export function rowsNamed(names: readonly string[]): Row[] {
  const known = allRows.map(({ name }) => name)
  const unknown = names.find((name) => !known.includes(name))
  if (unknown !== undefined) throw new Error(`no row ${unknown}; there are ${known.join(', ')}`)
  return allRows.filter(({ name }) => names.includes(name))
}
