import { ErrorCode, KafkaError } from '#protocol'
import type { OwnTopic } from '../../coordinator/internal-topics.ts'
import type { TopicImage } from '../../metadata/image.ts'
import { MAX_SUBTOPOLOGIES, MAX_TASKS } from '../limits.ts'
import { metadataHashOf } from '../metadata-hash.ts'
import type { Subtopology, Topology } from './streams-records.ts'

/** A problem of a streams group or a member, which is sent with each response (KIP-1071). */
export interface StreamsStatus {
  readonly statusCode: number
  readonly statusDetail: string
}

export const StatusCode = {
  staleTopology: 0,
  missingSourceTopics: 1,
  incorrectlyPartitionedTopics: 2,
  missingInternalTopics: 3,
  shutdownApplication: 4,
  assignmentDelayed: 5,
} as const

/** The result of checking a topology against the existing topics. */
export interface TopicPlan {
  /** The reason why the group cannot run, if any. */
  readonly problem: StreamsStatus | undefined
  /** The internal topics, for repartitioning and changelogs, that do not exist yet. */
  readonly missing: readonly OwnTopic[]
  /** Number of tasks by subtopology; empty while there is a problem. */
  readonly taskCounts: ReadonlyMap<string, number>
  /** Hash of the topology's topics, to detect changes. */
  readonly metadataHash: number
}

type Topics = ReadonlyMap<string, TopicImage>

/** Thrown if the existing topics do not fit the topology. */
class TopicMismatch extends Error {
  readonly statusCode: number

  constructor(statusCode: number, message: string) {
    super(message)
    this.statusCode = statusCode
  }
}

/**
 * Checks a topology against the topics. Throws STREAMS_INVALID_TOPOLOGY if no topics could satisfy
 * it, or if it exceeds a limit.
 */
export function planTopics(topology: Topology, topicsByName: Topics): TopicPlan {
  if (topology.subtopologies.length > MAX_SUBTOPOLOGIES) {
    throw new KafkaError(ErrorCode.STREAMS_INVALID_TOPOLOGY, 'too many subtopologies')
  }
  const metadataHash = metadataHashOf(topology.subtopologies.flatMap(topicsOf), topicsByName)
  const none = { missing: [], taskCounts: new Map<string, number>(), metadataHash }
  try {
    requireSourceTopics(topology, topicsByName)
    const counts = new PartitionCounts(topology, topicsByName)
    const taskCounts = counts.tasks()
    const total = [...taskCounts.values()].reduce((sum, count) => sum + count, 0)
    if (total > MAX_TASKS) {
      throw new KafkaError(ErrorCode.STREAMS_INVALID_TOPOLOGY, `${total} tasks are too many`)
    }
    const missing = missingTopics(topology, counts, topicsByName)
    if (missing.length === 0) return { ...none, problem: undefined, taskCounts }
    const statusDetail = `Internal topics are missing: ${listed(missing.map(({ name }) => name))}`
    const problem = { statusCode: StatusCode.missingInternalTopics, statusDetail }
    return { ...none, problem, missing }
  } catch (error) {
    if (!(error instanceof TopicMismatch)) throw error
    const problem = { statusCode: error.statusCode, statusDetail: error.message }
    return { ...none, problem }
  }
}

/** Returns all topics that a subtopology uses. */
export function topicsOf(subtopology: Subtopology): string[] {
  const { repartitionSinkTopics, stateChangelogTopics } = subtopology
  const changelogs = stateChangelogTopics.map(({ name }) => name)
  return [...sourcesOf(subtopology), ...repartitionSinkTopics, ...changelogs]
}

/** Returns the topics that the tasks of a subtopology read. */
export function sourcesOf({ sourceTopics, repartitionSourceTopics }: Subtopology): string[] {
  return [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)]
}

function requireSourceTopics({ subtopologies }: Topology, topicsByName: Topics): void {
  const names = subtopologies.flatMap(({ sourceTopics }) => sourceTopics)
  const missing = names.filter((name) => !topicsByName.has(name))
  if (missing.length === 0) return
  throw new TopicMismatch(
    StatusCode.missingSourceTopics,
    `Source topics ${listed(missing)} are missing.`,
  )
}

/** Determines how many partitions the topics of a topology have, or will have. */
class PartitionCounts {
  readonly #subtopologies: readonly Subtopology[]
  readonly #topicsByName: Topics
  /** Partition counts of the internal topics. */
  readonly #decided = new Map<string, number>()
  /** Repartition topics whose partition count is set by the application. */
  readonly #fixed = new Set<string>()

  constructor({ subtopologies }: Topology, topicsByName: Topics) {
    this.#subtopologies = subtopologies
    this.#topicsByName = topicsByName
    for (const { name, partitions } of subtopologies.flatMap(
      ({ repartitionSourceTopics }) => repartitionSourceTopics,
    )) {
      if (partitions === 0) continue
      this.#decided.set(name, partitions)
      this.#fixed.add(name)
    }
    this.#followSources()
    for (const subtopology of subtopologies) {
      for (const names of copartitioned(subtopology)) this.#align(names)
    }
    for (const subtopology of subtopologies) {
      const count = this.#widest(subtopology)
      for (const { name } of subtopology.stateChangelogTopics) this.#decided.set(name, count)
    }
  }

  decided(name: string): number {
    return this.#decided.get(name) ?? 0
  }

  /** Returns the number of tasks by subtopology: the partition count of its largest source. */
  tasks(): ReadonlyMap<string, number> {
    return new Map(
      this.#subtopologies.map((subtopology) => [
        subtopology.subtopologyId,
        this.#widest(subtopology),
      ]),
    )
  }

  #countOf(name: string): number | undefined {
    return this.#topicsByName.get(name)?.partitions.length ?? this.#decided.get(name)
  }

  #widest(subtopology: Subtopology): number {
    return highest(sourcesOf(subtopology).map((name) => this.#countOf(name) ?? 0))
  }

  /**
   * Gives each repartition topic as many partitions as the largest source of the
   * subtopology that writes to it. That source may be another repartition topic.
   */
  #followSources(): void {
    const repartitioned = new Set(
      this.#subtopologies.flatMap(({ repartitionSourceTopics }) =>
        repartitionSourceTopics.map(({ name }) => name),
      ),
    )
    const undecided = () => [...repartitioned].filter((name) => !this.#decided.has(name))
    for (let left = undecided(); left.length > 0;) {
      for (const subtopology of this.#subtopologies) {
        const counts = sourcesOf(subtopology).flatMap(
          (name) =>
            (repartitioned.has(name)
              ? this.#decided.get(name)
              : this.#topicsByName.get(name)?.partitions.length) ?? [],
        )
        if (counts.length === 0) continue
        for (const name of subtopology.repartitionSinkTopics) {
          if (!this.#decided.has(name)) this.#decided.set(name, highest(counts))
        }
      }
      const next = undecided()
      if (next.length === left.length) {
        throw new KafkaError(
          ErrorCode.STREAMS_INVALID_TOPOLOGY,
          `the number of partitions of ${listed(next)} cannot be determined: no subtopology writes to them, or the topology has a loop`,
        )
      }
      left = next
    }
  }

  /** Gives internal topics the partition count of the topics that they are joined with. */
  #align(names: readonly string[]): void {
    const own = names.filter((name) => this.#decided.has(name))
    const others = names.filter((name) => !this.#decided.has(name))
    const fixed = own.filter((name) => this.#fixed.has(name))
    const leading = others.length > 0 ? others : fixed
    const counts = (leading.length > 0 ? leading : own).map((name) => this.#countOf(name) ?? 0)
    const count = highest(counts)
    const isUneven = leading.length > 0 && counts.some((each) => each !== count)
    if (isUneven || fixed.some((name) => this.#decided.get(name) !== count)) {
      const all = names.map((name) => `${name}=${this.#countOf(name)}`).sort()
      throw new TopicMismatch(
        StatusCode.incorrectlyPartitionedTopics,
        `Following topics do not have the same number of partitions: [{${all.join(', ')}}]`,
      )
    }
    for (const name of own) this.#decided.set(name, count)
  }
}

/** Returns the maximum. `Math.max(...counts)` would fail on a client's long lists. */
function highest(counts: readonly number[]): number {
  return counts.reduce((most, count) => Math.max(most, count), 0)
}

/** Returns the groups of topics that must have the same number of partitions. */
function copartitioned(subtopology: Subtopology): string[][] {
  const { sourceTopics, repartitionSourceTopics, copartitionGroups } = subtopology
  return copartitionGroups
    .map((group) => [
      ...group.sourceTopics.map((index) => sourceTopics[index]),
      ...group.repartitionSourceTopics.map((index) => repartitionSourceTopics[index]?.name),
    ])
    .filter((names) => names.length > 0)
    .map((names) =>
      names.map((name) => {
        if (name !== undefined) return name
        const reason = 'a copartition group names a topic that its subtopology does not read'
        throw new KafkaError(ErrorCode.STREAMS_INVALID_TOPOLOGY, reason)
      }),
    )
}

/**
 * Returns the internal topics that do not exist. Throws if an existing one has the wrong number of
 * partitions.
 */
function missingTopics(
  { subtopologies }: Topology,
  counts: PartitionCounts,
  topicsByName: Topics,
): OwnTopic[] {
  const missing = new Map<string, OwnTopic>()
  for (const { name, replicationFactor, topicConfigs } of subtopologies.flatMap(
    ({ repartitionSourceTopics, stateChangelogTopics }) => [
      ...repartitionSourceTopics,
      ...stateChangelogTopics,
    ],
  )) {
    const partitionCount = counts.decided(name)
    const found = topicsByName.get(name)?.partitions.length
    if (found === undefined) {
      missing.set(name, {
        name,
        partitionCount,
        replicationFactor: replicationFactor === 0 ? -1 : replicationFactor,
        configs: topicConfigs.map(({ key, value }) => ({ name: key, value })),
      })
    } else if (found !== partitionCount) {
      throw new TopicMismatch(
        StatusCode.incorrectlyPartitionedTopics,
        `Existing topic ${name} has different number of partitions: expected ${partitionCount}, found ${found}`,
      )
    }
  }
  return [...missing.values()]
}

const MAX_LISTED_TOPICS = 3

function listed(names: readonly string[]): string {
  const different = [...new Set(names)].sort()
  const rest = different.length - MAX_LISTED_TOPICS
  const shown = different.slice(0, MAX_LISTED_TOPICS).join(', ')
  return rest > 0 ? `${shown} and ${rest} additional topics` : shown
}
