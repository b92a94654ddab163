import { type MetadataRecord, randomUuid } from '#protocol'
import { BrokenInvariant } from '../../../base/assert.ts'
import { countWithNoun } from '../../../base/plural.ts'
import { internalTopicConfigs } from '../../../broker/controller/internal-topic-settings.ts'
import type { TopicImage } from '../../../broker/metadata/image.ts'
import { MetadataDelta } from '../../../broker/metadata/metadata-delta.ts'
import {
  ConfigResourceType,
  emptyImage,
  type MetadataImage,
} from '../../../broker/metadata/metadata-image.ts'
import { BrokerConfig } from '../../../config/broker-config.ts'
import { isInternalTopic } from '../../../config/internal-topics.ts'
import { hasStateConfigs, SCHEMAS_TOPIC, stateConfigs } from '../../../config/own-topics.ts'
import type { Random } from '../../../env/env.ts'
import { featureRecords, PRODUCER_ID_JUMP } from '../../new-directory.ts'
import type { IntactBatches } from './intact-batches.ts'
import type { StoredTopic } from './stored-topics.ts'

/** More than the lost records can have added to a leader epoch that clients and the bucket know. */
const LEADER_EPOCH_JUMP = 10_000
const FOR_EVER = String(Number.MAX_SAFE_INTEGER)

export interface SingleNode {
  readonly nodeId: number
  readonly directoryIds: readonly string[]
  readonly topics: ReadonlyMap<string, StoredTopic>
}

/** The metadata that the intact batches give, with stand-ins for what is lost. */
export class RebuiltMetadata {
  /** What `fillIn` has decided for each topic, in words for the operator. */
  readonly decisions: string[] = []
  readonly #delta = new MetadataDelta(emptyImage(''))
  /** The ids of all topics whose creation or deletion is intact. */
  readonly #knownIds = new Set<string>()
  /** The configs that were set after the last loss, by topic. They cannot be out of date. */
  readonly #newerConfigs = new Map<string, Map<string, string>>()

  constructor({ batches, newerFrom }: IntactBatches) {
    const ids = new Map<string, string>()
    for (const [at, batch] of batches.entries()) {
      for (const [index, record] of batch.records().entries()) {
        if (record.type === 'TopicRecord') {
          // The deletion of a former topic with this name may be lost.
          const topicId = ids.get(record.name)
          if (topicId !== undefined)
            this.#replayIfPossible({ type: 'RemoveTopicRecord', topicId }, 0)
          ids.set(record.name, record.topicId)
        }
        this.#remember(record, at >= newerFrom)
        this.#replayIfPossible(record, batch.baseOffset + index)
      }
    }
  }

  image(): MetadataImage {
    return this.#delta.finish(0).image
  }

  #remember(record: MetadataRecord, isNewer: boolean): void {
    if (record.type === 'TopicRecord') this.#newerConfigs.delete(record.name)
    if (record.type === 'TopicRecord' || record.type === 'RemoveTopicRecord')
      this.#knownIds.add(record.topicId)
    if (
      !isNewer ||
      record.type !== 'ConfigRecord' ||
      record.resourceType !== ConfigResourceType.TOPIC
    )
      return
    const configs = this.#newerConfigs.getOrInsertComputed(record.resourceName, () => new Map())
    if (record.value === null) configs.delete(record.key)
    else configs.set(record.key, record.value)
  }

  /** Applies a record, unless it changes something whose creation is lost. */
  #replayIfPossible(record: MetadataRecord, offset: number): void {
    try {
      this.#delta.replay(record, offset)
    } catch (error) {
      if (!(error instanceof BrokenInvariant)) throw error
    }
  }

  #add(record: MetadataRecord): void {
    this.#delta.replay(record, 0)
  }

  /** Makes up for the lost records, which may have been of any kind. */
  fillIn(node: SingleNode, brokerEpoch: number, random: Random): void {
    const { features, nextProducerId, topicsByName, brokerConfigs } = this.image()
    if (features.size === 0) for (const record of featureRecords([])) this.#add(record)
    const broker = { brokerId: node.nodeId, brokerEpoch }
    const registration = {
      incarnationId: randomUuid(random),
      rack: null,
      fenced: true,
      logDirs: node.directoryIds,
    }
    this.#add({ type: 'RegisterBrokerRecord', ...broker, ...registration })
    this.#add({
      type: 'ProducerIdsRecord',
      ...broker,
      nextProducerId: nextProducerId + PRODUCER_ID_JUMP,
    })
    const added = new Set<string>()
    for (const [name, { topicId }] of node.topics) {
      const former = topicsByName.get(name)
      if (topicId === undefined ? former !== undefined : this.#knownIds.has(topicId)) continue
      if (former !== undefined) this.#add({ type: 'RemoveTopicRecord', topicId: former.topicId })
      this.#add({ type: 'TopicRecord', name, topicId: topicId ?? randomUuid(random) })
      if (topicId !== undefined) this.#knownIds.add(topicId)
      added.add(name)
    }
    const defaultPolicy = brokerConfigs.get('')?.get('log.cleanup.policy')
    for (const topic of this.image().topicsById.values()) {
      const { name } = topic
      const [stored, isAdded] = [node.topics.get(name), added.has(name)]
      const count = this.#leadPartitions(topic, stored, node.nodeId)
      const newer = this.#newerConfigs.get(name) ?? new Map<string, string>()
      const configs = new Map([...topic.configs, ...newer])
      const safe = [
        ...(stored?.isTiered ? [['remote.storage.enable', 'true'] as const] : []),
        ...safeConfigs(name, configs, isAdded ? undefined : (defaultPolicy ?? 'delete')),
      ].filter(([key, value]) => !newer.has(key) && configs.get(key) !== value)
      const changes = safe.map(
        ([key, value]) =>
          `${key}=${value}${isAdded ? '' : ` (was ${configs.get(key) ?? 'unset'})`}`,
      )
      const resource = { resourceType: ConfigResourceType.TOPIC, resourceName: name }
      for (const [key, value] of [...newer, ...safe])
        this.#add({ type: 'ConfigRecord', ...resource, key, value })
      const facts = [
        stored === undefined && 'has no folders, so it may have been deleted',
        isAdded && 'is rebuilt from its folders, without the configs that it was created with',
        count > 0 && `gets back ${countWithNoun(count, 'partition')}`,
        changes.length > 0 && `now has ${changes.join(', ')}`,
      ].filter((fact) => fact !== false)
      if (facts.length > 0) this.decisions.push(`${name} ${facts.join('; it ')}`)
    }
  }

  /** Makes the node the leader of all partitions. Returns how many of them had to be added. */
  #leadPartitions(
    { topicId, partitions }: TopicImage,
    stored: StoredTopic | undefined,
    leaderId: number,
  ): number {
    const known = partitions.length
    const count = Math.max(1, known, stored?.partitionCount ?? 0)
    const state = {
      topicId,
      leaderId,
      replicas: [leaderId],
      inSyncReplicas: [leaderId],
      elr: [],
      lastKnownElr: [],
    }
    for (let partitionIndex = 0; partitionIndex < count; partitionIndex++) {
      const last = Math.max(partitions[partitionIndex]?.leaderEpoch ?? 0, stored?.leaderEpoch ?? 0)
      const fields = { partitionIndex, leaderEpoch: last + LEADER_EPOCH_JUMP, ...state }
      if (partitionIndex < known) this.#add({ type: 'PartitionChangeRecord', ...fields })
      else this.#add({ type: 'PartitionRecord', partitionEpoch: 0, ...fields })
    }
    return count - known
  }
}

/**
 * Returns the configs under which a topic loses no record, whatever the lost records had set.
 * `defaultPolicy` is undefined if the configs that the topic was created with are lost.
 */
function safeConfigs(
  name: string,
  configs: ReadonlyMap<string, string>,
  defaultPolicy: string | undefined,
): (readonly [string, string])[] {
  const isOfService = hasStateConfigs(name) || name === SCHEMAS_TOPIC
  if (isOfService || isInternalTopic(name)) {
    const usual = isOfService ? stateConfigs(name) : internalTopicConfigs(name, BrokerConfig.of({}))
    return configs.has('cleanup.policy') ? [] : [...usual]
  }
  const policy = configs.get('cleanup.policy') ?? defaultPolicy
  const safe: [string, string][] = policy === undefined ? [['cleanup.policy', 'delete']] : []
  if (policy !== 'compact') safe.push(['retention.ms', '-1'], ['retention.bytes', '-1'])
  if (policy?.includes('compact')) {
    safe.push(['min.compaction.lag.ms', FOR_EVER])
    if (configs.has('max.compaction.lag.ms')) safe.push(['max.compaction.lag.ms', FOR_EVER])
  }
  return safe
}
