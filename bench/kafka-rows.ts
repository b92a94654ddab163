import type { Settings } from '../compat-tests/servers/server.ts'
import type { Client, FranzGo, JavaLoad } from './order-clients.ts'

/** A topic of 12 partitions that is written once, and then only read. */
export interface History {
  readonly topic: string
  /** Its records for each second of a turn. */
  readonly records: number
  readonly writer: Client
}

/** A load of `npm run bench:kafka`. All have acks=all and idempotence. */
export interface Row {
  /** For `--rows`. */
  readonly name: string
  readonly title: string
  readonly client: Client
  readonly nodes: number
  readonly partitions: number
  readonly topicConfig: Settings
  /** The client uses the listener with TLS. */
  readonly usesTls?: boolean
  /** Makes its turns so many times as long. */
  readonly timeFactor?: number
  /** The client reads this, instead of using a new topic. */
  readonly history?: History
  /** A further client works on another topic at full speed. The title is that of its own line. */
  readonly beside?: { readonly load: 'cold' | 'tls' | 'bulk'; readonly title: string }
  /** The load writes little, so its segments neither roll nor expire. */
  readonly keepsRecords?: boolean
  /** The load writes to internal topics, for which the contender `flushed` does not wait. */
  readonly usesCoordinator?: boolean
  /** The client sets the rate, so that only latency and processor time are compared. */
  readonly isPaced?: boolean
  /** Waiting for the disk sets its rate, so the whole table has all three comparisons for it. */
  readonly dependsOnSyncs?: boolean
}

const librdkafka = (properties: Settings = {}): Client => ({
  library: 'librdkafka',
  load: 'follow',
  properties,
})
const java = (load: JavaLoad): Client => ({ library: 'java', load })
const smallBatches = librdkafka({ 'batch.size': '16384' })

export function franzGo(load: FranzGo['load'], flags: FranzGo['flags'] = {}): Client {
  return { library: 'franz-go', load, flags }
}

export const usualHistory: History = {
  topic: 'history',
  records: 60_000,
  writer: franzGo('history', { batchBytes: 16_384 }),
}
const singleSends: History = {
  topic: 'singles',
  records: 24_000,
  writer: franzGo('history', { recordBytes: 300, batchBytes: 512 }),
}

function row(name: string, title: string, client: Client, rest: Partial<Row> = {}): Row {
  return { name, title, client, nodes: 1, partitions: 12, topicConfig: {}, ...rest }
}

// Not with librdkafka, whose threads spin while they wait for three brokers, and take a core.
const cluster: Partial<Row> = { nodes: 3, topicConfig: { 'min.insync.replicas': '2' } }
const synced: Partial<Row> = { dependsOnSyncs: true }
const busiestNode = row('16k-12', '16 KB, 12 partitions', smallBatches, synced)
const busiestCluster = row('three-nodes', 'three nodes', java('kilobytes'), {
  ...cluster,
  ...synced,
})

/** Returns the load that warms the brokers of a row fastest, by its many requests. */
export const busiestRowLike = ({ nodes }: Row) => (nodes === 1 ? busiestNode : busiestCluster)

const live: Partial<Row> = { partitions: 1, isPaced: true, keepsRecords: true }
const coordinated: Partial<Row> = { partitions: 20, keepsRecords: true, usesCoordinator: true }

function liveBeside(load: NonNullable<Row['beside']>['load'], title: string): Row {
  const beside = { load, title }
  return row(`live-${load}`, `live, beside a ${title}`, franzGo('live'), { ...live, beside })
}

export const allRows: readonly Row[] = [
  busiestNode,
  row('16k-200', '16 KB, 200 partitions', smallBatches, { partitions: 200 }),
  row('1000', '1,000 partitions', librdkafka(), { partitions: 1000, timeFactor: 2 }),
  row('round-trips', 'round trips', java('round-trips'), { ...synced, partitions: 1 }),
  row('none', 'large batches', librdkafka()),
  ...['snappy', 'gzip', 'lz4', 'zstd'].map((codec) =>
    row(codec, `large batches, ${codec}`, librdkafka({ 'compression.codec': codec })),
  ),
  row('16k-tls', '16 KB, TLS', smallBatches, { usesTls: true }),
  row('none-tls', 'large batches, TLS', librdkafka(), { usesTls: true }),
  row('replay-tls', 'replay, TLS', franzGo('replay'), { history: usualHistory, usesTls: true }),
  row('cold', '16 KB, beside a cold consumer', smallBatches, {
    beside: { load: 'cold', title: 'that cold consumer' },
  }),
  row('900k', 'records of 900 KB', franzGo('bulk', { recordBytes: 900_000 })),
  row(
    'replay-small',
    'replay of one-record batches',
    franzGo('replay', { clients: 3, recordBytes: 300 }),
    { history: singleSends },
  ),
  row('by-time', 'offsets by time', franzGo('by-time', { clients: 4 }), { history: usualHistory }),
  row('commits', 'commits of 20 groups', franzGo('commits', { clients: 20 }), coordinated),
  row(
    'transactions',
    'transactions of 20 producers',
    franzGo('transactions', { clients: 20 }),
    coordinated,
  ),
  row('fan-out', 'live, with 50 consumers', franzGo('live', { clients: 50 }), live),
  liveBeside('tls', 'replay with TLS'),
  liveBeside('cold', 'replay from the device'),
  liveBeside('bulk', 'bulk load'),
  row('recompressed', 'topic with `compression.type=zstd`', librdkafka(), {
    topicConfig: { 'compression.type': 'zstd' },
  }),
  row('java-group', 'Java producer and consumer group', java('group')),
  busiestCluster,
  row('paced', 'three nodes, 5,000 a second', java('paced'), { ...cluster, isPaced: true }),
  row('three-nodes-group', 'the same on three nodes', java('group'), cluster),
]

/** Returns the rows with these names or client libraries, in the order of the table. */
export function rowsNamed(names: readonly string[]): Row[] {
  const namesOf = ({ name, client }: Row) => [name, client.library]
  const known = [...new Set(allRows.flatMap(namesOf))]
  const unknown = names.find((name) => !known.includes(name))
  if (unknown !== undefined) throw new Error(`no row ${unknown}; there are ${known.join(', ')}`)
  return allRows.filter((row) => namesOf(row).some((name) => names.includes(name)))
}

/** The rows of docs/benchmarks.md. Each tells a user something that the others do not. */
export const defaultRows: readonly Row[] = rowsNamed([
  ...['16k-12', '1000', 'round-trips', 'none', 'zstd'],
  ...['16k-tls', 'none-tls', 'replay-tls'],
  ...['replay-small', 'live-cold', 'three-nodes'],
])
