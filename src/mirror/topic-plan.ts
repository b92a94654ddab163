import {
  type DescribeConfigsResponseResourceResult as ConfigEntry,
  type Entries,
  ErrorCode,
  errorName,
  type MetadataResponse,
  type MirrorProblem,
  type SourceTopic,
} from '#protocol'
import { inChunks } from '../base/in-chunks.ts'
import type { MirrorImage, TopicImage } from '../broker/metadata/image.ts'
import { ConfigSource, ResourceType } from '../client/configs.ts'
import type { KafkaClient } from '../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../client/offsets.ts'
import { type TopicKey, topicKeyRows } from '../config/keys.ts'
import { SCHEMAS_TOPIC } from '../config/own-topics.ts'
import { parseValue } from '../config/value.ts'
import type { Cluster } from './cluster.ts'
import { GONE_FROM_SOURCE, lacksPermission, problemOf, RECREATED } from './problems.ts'
import { Selection } from './selection.ts'
import { sourceMetadata } from './source.ts'

type Listed = MetadataResponse['topics'][number]

/** How the topics here differ from those of the source. */
export interface TopicPlan {
  /** The names of all topics that are copied, or are to be. */
  readonly names: string[]
  /** The topics that are new, or whose partitions, epochs or configs have changed. */
  readonly outdated: SourceTopic[]
  /** The local ids of the topics that were deleted and created again at the source. */
  readonly recreatedIds: string[]
  readonly problems: MirrorProblem[]
}

/**
 * These configs decide which records a topic keeps or accepts. So they are copied even if they are
 * only the source's broker defaults, where this cluster's defaults differ.
 */
const ESSENTIAL: readonly TopicKey[] = [
  'cleanup.policy',
  'retention.ms',
  'retention.bytes',
  'delete.retention.ms',
  'min.compaction.lag.ms',
  'message.timestamp.type',
  'max.message.bytes',
]

const TOPICS_PER_REQUEST = 200

/** Compares both clusters' topics, and changes nothing. Rejects if the source cannot be asked. */
export async function planTopics(
  cluster: Cluster,
  source: KafkaClient,
  mirror: MirrorImage,
): Promise<TopicPlan> {
  const plan: TopicPlan = { names: [], outdated: [], recreatedIds: [], problems: [] }
  const selection = new Selection(mirror)
  const copied = cluster.topicsOf(mirror.name).filter((one) => one.mirrored.state !== 'stopping')
  const known = new Set([
    ...copied.map(({ name }) => name),
    ...mirror.topics.filter((name) => selection.has(name)),
  ])
  const { topics: all } = await sourceMetadata(source, mirror.sourceClusterId, undefined)
  const listed = all.filter(({ name }) => name && (known.has(name) || selection.has(name)))
  for (const { name } of listed) known.delete(name ?? '')
  // Only a request by name tells a missing topic from a missing permission.
  if (known.size > 0) {
    const { topics } = await sourceMetadata(source, mirror.sourceClusterId, [...known])
    for (const topic of topics) listed.push(topic)
  }
  for (const some of inChunks(listed, TOPICS_PER_REQUEST)) {
    const configs = await configsOf(source, some)
    for (const topic of some) {
      await new TopicCheck(cluster, mirror, plan, topic).run(configs.get(topic.name ?? ''))
    }
  }
  return plan
}

async function configsOf(source: KafkaClient, topics: readonly Listed[]) {
  const resources = topics.map(({ name }) => ({
    resourceType: ResourceType.topic,
    resourceName: name ?? '',
    configurationKeys: null,
  }))
  const { results } = await source.withRetries(() => source.send('DescribeConfigs', { resources }))
  return new Map(results.map((result) => [result.resourceName, result]))
}

interface Described {
  readonly errorCode: number
  readonly configs: readonly ConfigEntry[]
}

/** Adds one topic of the source to a plan. */
class TopicCheck {
  readonly #cluster: Cluster
  readonly #mirror: MirrorImage
  readonly #plan: TopicPlan
  readonly #listed: Listed
  readonly #name: string
  readonly #here: TopicImage | undefined

  constructor(cluster: Cluster, mirror: MirrorImage, plan: TopicPlan, listed: Listed) {
    this.#cluster = cluster
    this.#mirror = mirror
    this.#plan = plan
    this.#listed = listed
    this.#name = listed.name ?? ''
    this.#here = cluster.image.topicsByName.get(this.#name)
  }

  async run(described: Described | undefined): Promise<void> {
    const here = this.#here
    if (this.#isLeftToAnother()) return
    const problem = this.#problem(described) ?? (await this.#problemOfExisting())
    if (here?.mirrored?.mirrorName === this.#mirror.name || problem === undefined) {
      this.#plan.names.push(this.#name)
    }
    if (problem !== undefined) {
      this.#plan.problems.push({ topic: this.#name, message: problem })
      return
    }
    const topic = this.#asAtSource(described?.configs ?? [])
    if (!isUpToDate(here, topic)) this.#plan.outdated.push(topic)
  }

  /** True for the schemas topic if another mirror of the same source copies it, or has done so. */
  #isLeftToAnother(): boolean {
    const { name, sourceClusterId } = this.#mirror
    if (this.#name !== SCHEMAS_TOPIC || this.#here === undefined) return false
    return [...this.#cluster.image.mirrors.values()].some(
      (other) =>
        other.name !== name &&
        other.sourceClusterId === sourceClusterId &&
        (this.#here?.mirrored?.mirrorName === other.name ||
          other.stoppedTopics.includes(SCHEMAS_TOPIC)),
    )
  }

  #problem(described: Described | undefined): string | undefined {
    const { errorCode, topicId, partitions } = this.#listed
    const mirrored = this.#here?.mirrored
    if (mirrored !== undefined && mirrored.mirrorName !== this.#mirror.name) {
      return `the mirror ${mirrored.mirrorName} already copies it`
    }
    if (mirrored?.state === 'failed') return mirrored.failure
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
      return mirrored === undefined ? 'the source has no such topic' : GONE_FROM_SOURCE
    }
    if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return lacksPermission('Read')
    if (errorCode !== ErrorCode.NONE) return `the source answers ${errorName(errorCode)}`
    if (this.#here !== undefined && mirrored !== undefined && mirrored.sourceTopicId !== topicId) {
      this.#plan.recreatedIds.push(this.#here.topicId)
      return RECREATED
    }
    if (partitions.length === 0) return 'it has no partitions at the source'
    const code = described?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    if (code === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return lacksPermission('DescribeConfigs')
    return code === ErrorCode.NONE ? undefined : `its configs cannot be read: ${errorName(code)}`
  }

  /** Checks a local topic. An empty one, as early consumers create, can become the copy. */
  async #problemOfExisting(): Promise<string | undefined> {
    const here = this.#here
    if (here === undefined || here.mirrored !== undefined) return undefined
    const advice = 'leave it out with --exclude, or delete it, which loses its records'
    if (here.partitions.length > this.#listed.partitions.length) {
      return `it already exists here, with more partitions than at the source: ${advice}`
    }
    const questions = here.partitions.map((_, partition) => {
      return { topic: this.#name, partition, time: OffsetTime.latest }
    })
    try {
      const ends = await listOffsets(this.#cluster.client, questions)
      if (ends.every(({ offset }) => offset === 0)) return undefined
      return `it already exists here, and is not empty: ${advice}`
    } catch (error) {
      return `it already exists here, and cannot be read: ${problemOf(error)}`
    }
  }

  #asAtSource(entries: readonly ConfigEntry[]): SourceTopic {
    const { topicId, partitions } = this.#listed
    const inOrder = partitions.toSorted((one, other) => one.partitionIndex - other.partitionIndex)
    return {
      name: this.#name,
      sourceTopicId: topicId,
      replicationFactor: partitions.reduce(
        (least, { replicaNodes }) => Math.min(least, replicaNodes.length),
        Number.MAX_SAFE_INTEGER,
      ),
      leaderEpochs: inOrder.map(({ leaderEpoch }) => Math.max(leaderEpoch, 0)),
      configs: this.#configsToCopy(entries),
      emptyTopicId: this.#here?.topicId,
    }
  }

  #configsToCopy(entries: readonly ConfigEntry[]): Entries {
    const defaults = this.#cluster.host.config.topicConfig()
    return entries.flatMap(({ name, value, configSource }): Entries => {
      if (value === null) return []
      if (configSource === ConfigSource.dynamicTopic) return [[name, value]]
      const key = ESSENTIAL.find((each) => each === name)
      const row = topicKeyRows.get(name)
      if (key === undefined || row === undefined) return []
      const parsed = parseValue(row, value)
      return 'value' in parsed && String(parsed.value) === String(defaults[key])
        ? []
        : [[name, value]]
    })
  }
}

function isUpToDate(here: TopicImage | undefined, { leaderEpochs, configs }: SourceTopic): boolean {
  if (here?.mirrored === undefined) return false
  const { state, sourceConfigs } = here.mirrored
  if (state !== 'copying') return true
  return (
    leaderEpochs.every((epoch, index) => (here.partitions[index]?.leaderEpoch ?? -1) > epoch) &&
    configs.length === sourceConfigs.size &&
    configs.every(([key, value]) => sourceConfigs.get(key) === value)
  )
}
