// The rows of `npm run bench:kafka` with thousands of idle partitions or of clients.
import { until } from '../compat-tests/servers/until.ts'
import type { KafkaClient } from '../src/client/kafka-client.ts'
import { type Cluster, type Contender, startContender } from './contenders.ts'
import { AUTHORIZER, createHiddenTopic, createTopics, patientClient, topicNames } from './crowd.ts'
import { franzGo } from './kafka-rows.ts'
import { median, pause, processorMs } from './measuring.ts'
import type { Client, OrderClients, Sent } from './order-clients.ts'
import { longestWaits } from './outages.ts'

/** Figures by their title, which names the unit. Less is better in each. */
export type CrowdFigures = Readonly<Record<string, number>>

interface Means {
  readonly clients: OrderClients
  /** The length of one measurement of round trips, or of a node at rest. */
  readonly seconds: number
  /** The share of the full numbers of partitions and clients. */
  readonly scale: number
}

interface Subject extends Means {
  readonly cluster: Cluster
  readonly client: KafkaClient
}

export interface CrowdRow {
  readonly name: string
  readonly nodes: number
  readonly settings?: Contender['settings']
  readonly measure: (subject: Subject) => Promise<CrowdFigures>
}

const TOPIC = 'busy'
const IDLE = 'idle-'
const IDLE_TOPIC_PARTITIONS = 30
const RECORD_BYTES = 300
/** A burst is repeated, and only its last runs count, since the first ones warm the broker. */
const [BURSTS, COUNTED_BURSTS] = [6, 3]

export const crowdRows: readonly CrowdRow[] = [
  ...[3_000, 30_000].map((count) => ({
    name: `crowd-idle-${count}`,
    nodes: 3,
    settings: { 'min.insync.replicas': '2' },
    measure: (subject: Subject) => besideIdle(subject, count * subject.scale),
  })),
  ...[1_000, 5_000].map((count) => ({
    name: `crowd-return-${count}`,
    nodes: 1,
    measure: (subject: Subject) => comeback(subject, Math.round(count * subject.scale)),
  })),
  { name: 'crowd-metadata', nodes: 1, settings: AUTHORIZER, measure: metadataBurst },
  {
    name: 'crowd-outages',
    nodes: 3,
    settings: { 'min.insync.replicas': '2' },
    measure: ({ cluster, client, scale }) => longestWaits(cluster, client, 5_000 * scale),
  },
]

export async function measureCrowd(row: CrowdRow, contender: Contender, means: Means) {
  // The other rows check retention each second. These have the default of both brokers.
  const settings = {
    'log.retention.check.interval.ms': '300000',
    ...row.settings,
    ...contender.settings,
  }
  const cluster = await startContender({ ...contender, settings }, row.nodes)
  const client = await patientClient(cluster.address)
  try {
    await until('all nodes serve', async () => (await client.nodes()).length === row.nodes)
    await createTopics(client, [TOPIC], 1)
    return await row.measure({ cluster, client, ...means })
  } finally {
    client.close()
    await cluster.stop()
  }
}

const printed = (count: number) => count.toLocaleString('en')

function send({ clients, cluster, seconds }: Subject, load: Client, maxRecords = 0): Promise<Sent> {
  return clients.send(load, { address: cluster.address, topic: TOPIC, seconds, maxRecords })
}

/** Creates about so many partitions, and returns their number. */
async function createIdle({ client }: Subject, count: number): Promise<number> {
  const names = topicNames(IDLE, Math.ceil(count / IDLE_TOPIC_PARTITIONS))
  await createTopics(client, names, IDLE_TOPIC_PARTITIONS)
  return names.length * IDLE_TOPIC_PARTITIONS
}

/** Resolves to the result of `work`, and to the cores that all nodes have used meanwhile. */
async function withCores<Result>({ cluster }: Subject, work: () => Promise<Result>) {
  const usedMs = () => cluster.nodes.reduce((sum, { pid }) => sum + processorMs(pid), 0)
  const [beforeMs, startMs] = [usedMs(), performance.now()]
  const result = await work()
  return { result, cores: (usedMs() - beforeMs) / (performance.now() - startMs) }
}

async function roundTrips(subject: Subject, assigned = '') {
  const load = franzGo('round-trips', { recordBytes: RECORD_BYTES, assigned })
  const { result, cores } = await withCores(subject, () => send(subject, load))
  return { ms: result.p50Ms, cpuMs: (1_000 * cores * result.seconds) / result.records }
}

async function besideIdle(subject: Subject, wanted: number): Promise<CrowdFigures> {
  // The first two runs warm the brokers.
  for (let run = 0; run < 2; run++) await roundTrips(subject)
  const alone = await roundTrips(subject)
  const idle = `${printed(await createIdle(subject, wanted))} idle partitions`
  const beside = await roundTrips(subject)
  const atRest = await withCores(subject, () => pause(1_000 * subject.seconds))
  const assigned = await roundTrips(subject, IDLE)
  return {
    [`round trip before ${idle} exist, ms`]: alone.ms,
    [`round trip before ${idle} exist, CPU ms`]: alone.cpuMs,
    [`round trip beside ${idle}, ms`]: beside.ms,
    [`round trip beside ${idle}, CPU ms`]: beside.cpuMs,
    [`round trip beside ${idle}, as a multiple of that before`]: beside.ms / alone.ms,
    [`round trip of a consumer of ${idle}, ms`]: assigned.ms,
    [`round trip of a consumer of ${idle}, CPU ms`]: assigned.cpuMs,
    [`a node at rest with ${idle}, % of a core`]:
      (100 * atRest.cores) / subject.cluster.nodes.length,
  }
}

/** Resolves to the medians of the bursts that count. */
async function bursts(burst: () => Promise<Sent>) {
  const all: Sent[] = []
  while (all.length < BURSTS) all.push(await burst())
  const medianOf = (figure: 'seconds' | 'p99Ms') =>
    median(all.slice(-COUNTED_BURSTS).map((each) => each[figure]))
  return { seconds: medianOf('seconds'), p99Ms: medianOf('p99Ms') }
}

async function comeback(subject: Subject, clients: number): Promise<CrowdFigures> {
  const load = franzGo('comeback', { clients, recordBytes: RECORD_BYTES })
  const { seconds } = await bursts(() => send(subject, load))
  return { [`${printed(clients)} consumers return to a busy topic, s`]: seconds }
}

async function metadataBurst(subject: Subject): Promise<CrowdFigures> {
  const idle = await createIdle(subject, 6_000 * subject.scale)
  await createHiddenTopic(subject.client)
  const clients = Math.round(500 * subject.scale)
  const load = franzGo('metadata', { clients, recordBytes: RECORD_BYTES })
  const { seconds, p99Ms } = await bursts(() => send(subject, load, idle + 1))
  return {
    [`${printed(clients)} clients ask for ${printed(idle)} partitions, with an authorizer, s`]:
      seconds,
    "a bystander's p99 in that burst, ms": p99Ms,
  }
}
