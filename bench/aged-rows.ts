// The rows of `npm run bench:kafka` that give a cluster a history, and then measure a pause.
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { until } from '../compat-tests/servers/until.ts'
import { throwIfError } from '../src/client/broker-error.ts'
import { topicsToCommit } from '../src/client/committed-offsets.ts'
import { alterConfigs, ResourceType } from '../src/client/configs.ts'
import type { KafkaClient } from '../src/client/kafka-client.ts'
import { isRetriable } from '../src/client/kafka-client.ts'
import { buildBatch } from '../src/records/build.ts'
import { clusterClient } from '../test/cluster-client.ts'
import { type Cluster, type Contender, startContender } from './contenders.ts'
import { pause } from './measuring.ts'
import { countRecords, createTopic } from './topics.ts'

/** Seconds, by what has taken them. */
export type Durations = Readonly<Record<string, number>>

type Commit = () => Promise<void>

interface Subject {
  readonly cluster: Cluster
  readonly client: KafkaClient
  /** The share of the full history that is written. */
  readonly scale: number
}

export interface AgedRow {
  readonly name: string
  readonly nodes: number
  readonly settings?: Contender['settings']
  readonly measure: (subject: Subject) => Promise<Durations>
}

const TOPIC = 'aged'
const LIMIT_MS = 600_000
const GROUPS = Array.from({ length: 20 }, (_, index) => `group-${index}`)
const COMMITTED_PARTITIONS = 50
/** A consumer commits every 5 s by default. */
const COMMITS_PER_HOUR = 720
const COMMIT_PAUSE_MS = 100
/** History comes far faster than in real life, so the cleaner gets time for one more round. */
const SETTLE_MS = 20_000
const BATCH_RECORDS = 500
const WRITERS = 4

export const agedRows: readonly AgedRow[] = [
  { name: 'aged-restart', nodes: 1, measure: (subject) => commitPauses(subject, 'restart', 24) },
  { name: 'aged-failover', nodes: 3, measure: (subject) => commitPauses(subject, 'failover', 8) },
  { name: 'aged-crash', nodes: 1, measure: startAfterCrash },
  { name: 'aged-replica', nodes: 3, measure: rebuildReplica },
  { name: 'aged-keys', nodes: 1, settings: { 'log.cleaner.backoff.ms': '100' }, measure: compact },
]

export async function measureAged(row: AgedRow, contender: Contender, scale: number) {
  const settings = { ...row.settings, ...contender.settings }
  const cluster = await startContender({ ...contender, settings }, row.nodes)
  const client = await clusterClient(cluster.address)
  try {
    await until('all nodes serve', async () => (await client.nodes()).length === row.nodes)
    return await row.measure({ cluster, client, scale })
  } finally {
    client.close()
    await cluster.stop()
  }
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await work()
  return (performance.now() - startMs) / 1_000
}

/** Repeats a request at a fixed interval, since a backoff would add to the pause. */
async function repeated(request: () => Promise<unknown>): Promise<void> {
  for (const endMs = performance.now() + LIMIT_MS; ; await pause(COMMIT_PAUSE_MS)) {
    try {
      return void (await request())
    } catch (error) {
      if (!(error instanceof Error && isRetriable(error)) || performance.now() > endMs) throw error
    }
  }
}

async function commitPauses(subject: Subject, what: string, hours: number): Promise<Durations> {
  const { cluster, client, scale } = subject
  createTopic(cluster, TOPIC, COMMITTED_PARTITIONS)
  await countRecords(cluster, TOPIC)
  const commits = GROUPS.map((groupId) => committer(client.fork(), groupId))
  const age = (count: number) =>
    Promise.all(
      commits.map(async (commit) => {
        for (let done = 0; done < count; done++) await commit()
      }),
    )
  await age(1)
  const whenNew = await longestPause(subject, commits)
  await age(hours * COMMITS_PER_HOUR * scale)
  await pause(SETTLE_MS)
  const whenAged = await longestPause(subject, commits)
  return { [`${what}, new`]: whenNew, [`${what} after ${hours} hours of commits`]: whenAged }
}

function committer(client: KafkaClient, groupId: string): Commit {
  let offset = 0
  return () => {
    offset++
    const positionOf = (_: unknown, partition: number) => ({ topic: TOPIC, partition, offset })
    const topics = topicsToCommit(Array.from({ length: COMMITTED_PARTITIONS }, positionOf))
    const request = { groupId, memberId: '', topics }
    return repeated(async () => {
      const response = await client.sendToCoordinator(groupId, 'OffsetCommit', request)
      for (const each of response.topics[0]!.partitions) throwIfError(each)
    })
  }
}

/** Restarts each node in turn, so that the controller and every group's coordinator are among them. */
async function longestPause(subject: Subject, commits: readonly Commit[]): Promise<number> {
  const pauses: number[] = []
  for (const node of subject.cluster.nodes) pauses.push(await pauseBy(node, subject, commits))
  return Math.max(...pauses)
}

/** Restarts a node, and returns the longest time that a commit has taken meanwhile. */
async function pauseBy(
  node: Cluster['nodes'][number],
  subject: Subject,
  commits: readonly Commit[],
) {
  const { nodes } = subject.cluster
  await inSync(subject)
  await subject.client.send('ElectLeaders', { electionType: 0, topicPartitions: null })
  await pause(1_000)
  await Promise.all(commits.map((commit) => commit()))
  let [longest, isOver] = [0, false]
  const loops = commits.map(async (commit) => {
    for (; !isOver; await pause(COMMIT_PAUSE_MS))
      longest = Math.max(await secondsOf(commit), longest)
  })
  const interrupt = async () => {
    await node.stop()
    await (nodes.length === 1 ? node.start() : pause(2 * COMMIT_PAUSE_MS))
    isOver = true
  }
  await Promise.all([interrupt(), ...loops])
  if (nodes.length > 1) await node.start()
  return longest
}

async function inSync({ client, cluster }: Subject): Promise<void> {
  const areInSync = async () => {
    const { topics } = await client.withRetries(() => client.metadata(undefined))
    const partitions = topics.flatMap((topic) => topic.partitions)
    return partitions.every(({ isrNodes }) => isrNodes.length === cluster.nodes.length)
  }
  await until('all replicas are in sync', areInSync, LIMIT_MS)
}

/** Writes records with different keys to all partitions. Each call uses the same keys. */
async function write({ client }: Subject, count: number, valueBytes: number): Promise<void> {
  const { topics } = await client.withRetries(() => client.metadata([TOPIC]))
  const { topicId, partitions } = topics[0]!
  const value = Buffer.alloc(valueBytes, 'v')
  let batches = 0
  const writer = async (own: KafkaClient) => {
    while (batches * BATCH_RECORDS < count) {
      const first = batches * BATCH_RECORDS
      const { partitionIndex: index, leaderId } = partitions[batches++ % partitions.length]!
      const length = Math.min(BATCH_RECORDS, count - first)
      const records = Array.from({ length }, (_, at) => ({
        key: Buffer.from(`${first + at}`),
        value,
      }))
      const partitionData = [{ index, records: buildBatch({ records, timestampMs: Date.now() }) }]
      const topicData = [{ name: TOPIC, topicId, partitionData }]
      const request = { transactionalId: null, acks: -1, timeoutMs: LIMIT_MS, topicData }
      const { responses } = await own.sendToBroker(leaderId, 'Produce', request)
      throwIfError(responses[0]!.partitionResponses[0]!)
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, () => writer(client.fork(undefined, LIMIT_MS))))
}

async function startAfterCrash(subject: Subject): Promise<Durations> {
  const { cluster, scale } = subject
  const count = Math.round(10_000_000 * scale)
  createTopic(cluster, TOPIC, 1_000)
  await countRecords(cluster, TOPIC)
  await write(subject, count, 1_000)
  await cluster.nodes[0]!.kill()
  const seconds = await secondsOf(async () => {
    await cluster.nodes[0]!.start()
    const found = await countRecords(cluster, TOPIC)
    if (found !== count) throw new Error(`${found} of ${count} records are left`)
  })
  return { 'start after kill -9, with 10 GB in 1,000 partitions': seconds }
}

async function rebuildReplica(subject: Subject): Promise<Durations> {
  const { cluster, client, scale } = subject
  const node = cluster.nodes.at(-1)!
  createTopic(cluster, TOPIC, 12)
  await countRecords(cluster, TOPIC)
  await node.stop()
  await until(
    'the node has left',
    async () => (await client.withRetries(() => client.nodes())).length === 2,
  )
  await write(subject, Math.round(2_000_000 * scale), 1_000)
  const seconds = await secondsOf(() => Promise.all([node.start(), inSync(subject)]))
  return { 'a node starts, and copies 2 GB': seconds }
}

async function compact(subject: Subject): Promise<Durations> {
  const { cluster, client, scale } = subject
  const keys = Math.round(10_000_000 * scale)
  const set = (name: string, value: string) =>
    alterConfigs(client, { type: ResourceType.topic, name: TOPIC }, [
      { name, operation: 'set', value },
    ])
  createTopic(cluster, TOPIC, 1, { 'min.cleanable.dirty.ratio': '0' })
  await countRecords(cluster, TOPIC)
  await write(subject, keys, 50)
  await write(subject, keys, 50)
  // One more record rolls the active segment.
  await set('segment.ms', '1000')
  await pause(2_000)
  await write(subject, 1, 50)
  const file = join(cluster.nodes[0]!.dataDirectory, 'cleaner-offset-checkpoint')
  const isDone = () =>
    existsSync(file) && readFileSync(file, 'utf8').includes(`${TOPIC} 0 ${2 * keys}\n`)
  const seconds = await secondsOf(async () => {
    await set('cleanup.policy', 'compact')
    await until('the topic is compacted', isDone, LIMIT_MS)
  })
  return { 'compaction of ten million keys': seconds }
}
