import type {
  CopyStatus,
  MirrorDescription,
  MirroredTopicDescription,
  MirrorProblem,
  MirrorStatus,
} from '#protocol'
import type { MirrorImage } from '../broker/metadata/image.ts'
import type { Notice } from '../services/notices/notice.ts'
import type { Cluster, MirroredTopic } from './cluster.ts'
import { NEVER_SYNCED } from './coordinator.ts'
import { gapTexts, missedIn } from './gaps.ts'
import { mirrorNotices } from './notices.ts'

/** Describes a mirror from the metadata and the brokers' statuses. The result has no secrets. */
export function describeMirror(
  cluster: Cluster,
  mirror: MirrorImage,
  statuses: readonly MirrorStatus[],
  unanswered: readonly MirrorProblem[],
): MirrorDescription & { readonly notices: readonly Notice[] } {
  const { name, sourceClusterId, patterns, excludedPatterns, isStopped } = mirror
  const copies = statuses.flatMap((status) => status.copies)
  const byTopic = Map.groupBy(copies, ({ topic }) => topic)
  const mirrored = cluster.topicsOf(name)
  const running = mirrored.map((topic) => describeTopic(topic, byTopic.get(topic.name) ?? []))
  const sync = statuses.find((status) => status.sync !== null)?.sync ?? NEVER_SYNCED
  const problems = distinct([
    ...statuses.flatMap((status) => status.sync?.problems ?? []),
    ...mirrored.flatMap((topic) => problemsOf(topic)),
    ...copies.flatMap(({ topic, problem }) =>
      problem === null ? [] : { topic, message: problem },
    ),
    ...unanswered,
  ])
  const behind = running.filter(({ state }) => state !== 'stopping')
  const whenRunning = problems.length > 0 ? 'failing' : 'copying'
  const whenStopped = mirrored.length > 0 ? 'stopping' : 'stopped'
  const description: MirrorDescription = {
    name,
    state: isStopped ? whenStopped : whenRunning,
    source: mirror.properties.get('bootstrap.servers') ?? '',
    sourceClusterId,
    patterns,
    excludedPatterns,
    ...(isStopped ? UNKNOWN_LAG : lagOf(behind)),
    ...sync,
    problems,
    notes: [...gapTexts(mirrored), ...sync.notes],
    topics: [...running, ...stoppedTopics(cluster, mirror)].sort((one, other) =>
      one.topic < other.topic ? -1 : 1,
    ),
  }
  return { ...description, notices: mirrorNotices(description) }
}

type Lag = Pick<CopyStatus, 'lagRecords' | 'lagMs'>

const UNKNOWN_LAG: Lag = { lagRecords: null, lagMs: null }

function lagOf(parts: readonly Lag[]): Lag {
  let records: number | null = 0
  let ms = 0
  for (const { lagRecords, lagMs } of parts) {
    if (lagMs === null) return UNKNOWN_LAG
    records = records === null || lagRecords === null ? null : records + lagRecords
    ms = Math.max(ms, lagMs)
  }
  return { lagRecords: records, lagMs: ms }
}

function describeTopic(
  { name, mirrored, partitions }: MirroredTopic,
  copies: readonly CopyStatus[],
): MirroredTopicDescription {
  // During an election, two brokers may report the same partition.
  const own = [...new Map(copies.map((copy) => [copy.partition, copy])).values()]
  return {
    topic: name,
    state: mirrored.state,
    partitionCount: partitions.length,
    ...(own.length === partitions.length ? lagOf(own) : UNKNOWN_LAG),
    missedRecords: missedIn({ mirrored }),
    skippedConfigs: mirrored.skippedConfigs,
    partitions: own.sort((one, other) => one.partition - other.partition),
  }
}

function stoppedTopics({ image }: Cluster, mirror: MirrorImage): MirroredTopicDescription[] {
  return mirror.stoppedTopics.flatMap((topic) => {
    const { mirrored, partitions = [] } = image.topicsByName.get(topic) ?? {}
    if (mirrored?.mirrorName === mirror.name) return []
    const nothing = { ...UNKNOWN_LAG, missedRecords: 0, skippedConfigs: [], partitions: [] }
    return { topic, state: 'stopped', partitionCount: partitions.length, ...nothing }
  })
}

function problemsOf(topic: MirroredTopic): MirrorProblem[] {
  const { name, mirrored, partitions } = topic
  if (mirrored.state === 'failed') {
    return [{ topic: name, message: mirrored.failure }]
  }
  const isOffline = partitions.some(({ leaderId }) => leaderId < 0)
  return isOffline ? [{ topic: name, message: 'a partition has no leader here' }] : []
}

function distinct(problems: readonly MirrorProblem[]): MirrorProblem[] {
  return [...new Map(problems.map((one) => [`${one.topic} ${one.message}`, one])).values()]
}
