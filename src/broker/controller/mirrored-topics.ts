import {
  ErrorCode,
  KafkaError,
  type MetadataRecord,
  type MirrorProblem,
  type SourceTopic,
} from '#protocol'
import { pushAll } from '../../base/push-all.ts'
import { AlterOperation } from '../../config/alter.ts'
import { topicKeyRows } from '../../config/keys.ts'
import type { MirroredTopicImage, MirrorImage, TopicImage } from '../metadata/image.ts'
import { ConfigResourceType, type MetadataImage } from '../metadata/metadata-image.ts'
import { applyRecords } from '../metadata/metadata-store.ts'
import { decideAlterConfigs } from './alter-configs.ts'
import { decideCreatePartitions } from './create-partitions.ts'
import { decideCreateTopics, type TopicRules } from './create-topics.ts'
import { type Decision, type Outcome, outcomeOf } from './decision.ts'
import { MAX_SOURCE_EPOCH } from './limits.ts'
import { cappedReplicas } from './replica-placement.ts'

export type Copied = TopicImage & { readonly mirrored: MirroredTopicImage }

/** How far a leader epoch is raised, so that not every election at the source needs one here. */
const EPOCH_STEP = 10

/** Returns the topic if this mirror copies it. */
export function copiedIn(
  image: MetadataImage,
  mirror: MirrorImage,
  topicId: string,
): Copied | undefined {
  const topic = image.topicsById.get(topicId)
  if (topic?.mirrored?.mirrorName !== mirror.name) return undefined
  return { ...topic, mirrored: topic.mirrored }
}

export function mirroredTopicRecord(
  { topicId, mirrored }: Pick<Copied, 'topicId' | 'mirrored'>,
  changes: Partial<MirroredTopicImage> = {},
): MetadataRecord {
  return { type: 'MirroredTopicRecord', topicId, ...mirrored, ...changes }
}

/**
 * Keeps the leader epoch above the source's, which the copied batches carry: Java consumers read
 * nothing from a leader whose epoch is below one that they have seen.
 */
export function raisedAbove(topic: TopicImage, index: number, epoch: number): MetadataRecord[] {
  const own = topic.partitions[index]?.leaderEpoch
  const isNeeded = own !== undefined && own <= epoch && epoch <= MAX_SOURCE_EPOCH
  return isNeeded ? [startingEpoch(topic, index, epoch)] : []
}

/** Returns the record that starts an epoch above `epoch`, with the same leader. */
export function startingEpoch(
  { topicId }: TopicImage,
  partitionIndex: number,
  epoch: number,
): MetadataRecord {
  return { type: 'PartitionChangeRecord', topicId, partitionIndex, leaderEpoch: epoch + EPOCH_STEP }
}

/** Creates copies of the topics, or makes them follow the source. Each can fail separately. */
export function decideFollow(
  image: MetadataImage,
  rules: TopicRules,
  mirror: MirrorImage,
  topics: readonly SourceTopic[],
): Decision<readonly MirrorProblem[]> {
  const records: MetadataRecord[] = []
  const problems: MirrorProblem[] = []
  const stopped = new Set(mirror.stoppedTopics)
  let current = image
  for (const source of topics) {
    if (stopped.has(source.name)) continue
    const draft = new CopyDraft(current, rules, mirror, source)
    const { error } = outcomeOf(() => draft.follow())
    if (error === undefined) {
      current = draft.image
      pushAll(records, draft.records)
    } else problems.push({ topic: source.name, message: error.message })
  }
  return { records, response: problems }
}

/** The changes of one topic, each decided on the image that the earlier ones give. */
class CopyDraft {
  image: MetadataImage
  readonly records: MetadataRecord[] = []
  readonly #rules: TopicRules
  readonly #mirror: MirrorImage
  readonly #source: SourceTopic

  constructor(image: MetadataImage, rules: TopicRules, mirror: MirrorImage, source: SourceTopic) {
    this.image = image
    this.#rules = rules
    this.#mirror = mirror
    this.#source = source
  }

  follow(): void {
    const { name, sourceTopicId, leaderEpochs } = this.#source
    const existing = this.image.topicsByName.get(name)
    if (existing === undefined) this.#create()
    else if (existing.mirrored === undefined) this.#adopt(existing)
    const { mirrored } = this.#topic
    if (mirrored?.mirrorName !== this.#mirror.name) {
      throw refusal(`the mirror ${mirrored?.mirrorName} already copies it`)
    }
    if (mirrored.state !== 'copying' || mirrored.sourceTopicId !== sourceTopicId) return
    this.#extend()
    const topic = this.#topic
    this.#add(leaderEpochs.flatMap((epoch, index) => raisedAbove(topic, index, epoch)))
    this.#configure(mirrored)
  }

  get #topic(): TopicImage {
    return this.image.topicsByName.get(this.#source.name)!
  }

  #add(records: readonly MetadataRecord[]): void {
    if (records.length === 0) return
    this.image = applyRecords(this.image, records, this.image.offset).image
    pushAll(this.records, records)
  }

  #take({ records, response }: Decision<ReadonlyMap<string, Outcome<unknown>>>): void {
    const error = response.get(this.#source.name)?.error
    if (error !== undefined) throw error
    this.#add(records)
  }

  #create(): void {
    const { name, leaderEpochs, replicationFactor } = this.#source
    const usual = this.#rules.config.get('default.replication.factor')
    const topic = {
      name,
      partitionCount: leaderEpochs.length,
      replicationFactor: Math.max(usual, cappedReplicas(this.image, replicationFactor)),
      assignments: [],
      configs: [],
    }
    const options = { validateOnly: false, internal: false }
    this.#take(decideCreateTopics(this.image, this.#rules, [topic], options))
    this.#link('copying')
  }

  /**
   * Takes over an existing topic. It starts as `checking`, since only its leaders can confirm that
   * it is empty, once they refuse writes.
   */
  #adopt({ topicId, partitions }: TopicImage): void {
    const { emptyTopicId, leaderEpochs } = this.#source
    if (topicId !== emptyTopicId) throw refusal('a topic of this name has just been created here')
    if (partitions.length > leaderEpochs.length) {
      throw refusal('a topic of this name exists here, with more partitions')
    }
    this.#link('checking')
  }

  #link(state: 'checking' | 'copying'): void {
    const mirrored = {
      mirrorName: this.#mirror.name,
      sourceTopicId: this.#source.sourceTopicId,
      state,
      failure: '',
      confirmedPartitions: [],
      sourceConfigs: new Map(),
      skippedConfigs: [],
      gaps: [],
    }
    this.#add([mirroredTopicRecord({ topicId: this.#topic.topicId, mirrored })])
  }

  #extend(): void {
    const { name, leaderEpochs } = this.#source
    const partitionCount = leaderEpochs.length
    if (this.#topic.partitions.length >= partitionCount) return
    const { config, random } = this.#rules
    const more = { name, partitionCount, assignments: null }
    const options = { random, validateOnly: false, followsSource: true }
    this.#take(decideCreatePartitions(this.image, config, [more], options))
  }

  /** Copies the configs that have changed at the source. A config set here lasts until then. */
  #configure(mirrored: MirroredTopicImage): void {
    const before = mirrored.sourceConfigs
    const sourceConfigs = new Map(this.#source.configs)
    const keys = [...new Set([...before.keys(), ...sourceConfigs.keys()])].filter(
      (key) => before.get(key) !== sourceConfigs.get(key),
    )
    if (keys.length === 0) return
    let left = keys.filter(isPortable)
    if (this.#alter(left, sourceConfigs)) left = []
    // The remaining configs are tried one by one, in rounds: one may be valid only after another.
    for (let count = -1; count !== left.length;) {
      count = left.length
      left = left.filter((key) => !this.#alter([key], sourceConfigs))
    }
    const skippedConfigs = [...sourceConfigs.keys()].filter((key) =>
      keys.includes(key)
        ? left.includes(key) || !isPortable(key)
        : mirrored.skippedConfigs.includes(key),
    )
    const { topicId } = this.#topic
    this.#add([mirroredTopicRecord({ topicId, mirrored }, { sourceConfigs, skippedConfigs })])
  }

  /** Sets or deletes configs of the topic. Returns false if this cluster refuses them. */
  #alter(keys: readonly string[], values: ReadonlyMap<string, string>): boolean {
    const alterations = keys.map((name) => {
      const value = values.get(name) ?? null
      return { name, value, operation: value === null ? AlterOperation.delete : AlterOperation.set }
    })
    const resource = { type: ConfigResourceType.TOPIC, name: this.#source.name }
    const resources = [{ resource, alterations, replaceAll: false }]
    const { records, response } = decideAlterConfigs(this.image, this.#rules.config, this.#rules, {
      resources,
      validateOnly: false,
    })
    this.#add(records)
    return response[0]?.error === undefined
  }
}

/** Reports whether a config can be copied. Throttles cannot: they name brokers of the source. */
function isPortable(key: string): boolean {
  const row = topicKeyRows.get(key)
  return row !== undefined && row.effect !== 'none' && !key.endsWith('.throttled.replicas')
}

function refusal(reason: string): KafkaError {
  return new KafkaError(ErrorCode.TOPIC_ALREADY_EXISTS, reason)
}
