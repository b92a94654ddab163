import {
  type CopiedPartitionId,
  ErrorCode,
  KafkaError,
  type MetadataRecord,
  type MirrorChange,
  type MirrorProblem,
  randomUuid,
} from '#protocol'
import type { MirrorImage } from '../metadata/image.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import { decideCreateAcls } from './acls.ts'
import type { TopicRules } from './create-topics.ts'
import type { Decision } from './decision.ts'
import {
  type Copied,
  copiedIn,
  decideFollow,
  mirroredTopicRecord,
  raisedAbove,
  startingEpoch,
} from './mirrored-topics.ts'
import { MIRRORING_PRODUCER_IDS } from './producer-ids.ts'

type Change<Type extends MirrorChange['type']> = Extract<MirrorChange, { readonly type: Type }>

/** The number of ranges of producer ids, of which a cluster with a mirror picks one at random. */
const PRODUCER_ID_RANGES = 65_536

/**
 * Decides on a change that a node asks for. One that is outdated, since the topic has been deleted
 * or is in another state by now, changes nothing.
 */
export function decideMirrorChange(
  image: MetadataImage,
  rules: TopicRules,
  name: string,
  change: MirrorChange,
): Decision<readonly MirrorProblem[]> {
  if (change.type === 'define') return { records: define(image, rules, name, change), response: [] }
  const mirror = image.mirrors.get(name)
  if (mirror === undefined) {
    throw new KafkaError(ErrorCode.RESOURCE_NOT_FOUND, `there is no mirror ${name}`)
  }
  if (change.type === 'follow') {
    return decideFollow(image, rules, mirror, mirror.isStopped ? [] : change.topics)
  }
  if (change.type === 'acls' && !mirror.isStopped) return decideAcls(image, rules, change)
  return { records: recordsOf(image, mirror, change), response: [] }
}

function recordsOf(
  image: MetadataImage,
  mirror: MirrorImage,
  change: MirrorChange,
): MetadataRecord[] {
  const copied = (topicId: string) => copiedIn(image, mirror, topicId)
  switch (change.type) {
    case 'raise':
      return change.partitions.flatMap(({ topicId, partition, sourceEpoch }) => {
        const topic = copied(topicId)
        return topic?.mirrored.state === 'copying' ? raisedAbove(topic, partition, sourceEpoch) : []
      })
    case 'miss':
      return [...Map.groupBy(change.partitions, ({ topicId }) => topicId)].flatMap(([id, own]) => {
        const topic = copied(id)
        return topic?.mirrored.state === 'copying' ? miss(topic, own) : []
      })
    case 'accept':
      return change.topicIds
        .flatMap((id) => copied(id) ?? [])
        .map((topic) => {
          const gaps = topic.mirrored.gaps.map((gap) => ({ ...gap, missedCount: 0 }))
          return mirroredTopicRecord(topic, { gaps })
        })
    case 'confirm':
      return [...Map.groupBy(change.partitions, ({ topicId }) => topicId)].flatMap(([id, own]) => {
        const topic = copied(id)
        return topic?.mirrored.state === change.state ? confirm(topic, own) : []
      })
    case 'release':
      return copied(change.topicId)?.mirrored.state === 'checking'
        ? [{ type: 'RemoveMirroredTopicRecord', topicId: change.topicId }]
        : []
    case 'fail': {
      const topic = copied(change.topicId)
      if (topic?.mirrored.state !== 'copying') return []
      return [mirroredTopicRecord(topic, { state: 'failed', failure: change.reason })]
    }
    case 'stop':
      return stop(
        mirror,
        [...new Set(change.topicIds)].flatMap((topicId) => copied(topicId) ?? []),
      )
    case 'encrypt':
      return JSON.stringify([...mirror.properties]) === JSON.stringify(change.expected)
        ? [{ type: 'MirrorRecord', ...mirror, properties: new Map(change.properties) }]
        : []
    case 'end': {
      const kept = [...mirror.properties].filter(([key]) => key === 'bootstrap.servers')
      return [{ type: 'MirrorRecord', ...mirror, isStopped: true, properties: new Map(kept) }]
    }
    case 'delete':
      return remove(image, mirror)
    default:
      return []
  }
}

function define(
  image: MetadataImage,
  { config, random }: TopicRules,
  name: string,
  { mirror, sourceClusterId }: Change<'define'>,
): MetadataRecord[] {
  const { replaces, properties, topics, patterns, excludedPatterns, copiesAcls } = mirror
  const before = image.mirrors.get(name)
  const maxMirrors = config.get('ottla.mirrors.max')
  if (before === undefined && image.mirrors.size >= maxMirrors) {
    const reason = `the cluster may have ${maxMirrors} mirrors (ottla.mirrors.max)`
    throw new KafkaError(ErrorCode.POLICY_VIOLATION, reason)
  }
  const isReplaceable =
    replaces && !before?.isStopped && before?.sourceClusterId === sourceClusterId
  if (before !== undefined && !isReplaceable) {
    throw new KafkaError(ErrorCode.DUPLICATE_RESOURCE, `the mirror ${name} already exists`)
  }
  const records: MetadataRecord[] = [
    {
      type: 'MirrorRecord',
      name,
      sourceClusterId,
      properties: new Map(properties),
      topics,
      patterns,
      excludedPatterns,
      copiesAcls,
      isStopped: false,
      stoppedTopics: before?.stoppedTopics ?? [],
    },
  ]
  if (image.nextProducerId < MIRRORING_PRODUCER_IDS) {
    const nextProducerId = MIRRORING_PRODUCER_IDS * (1 + random.below(PRODUCER_ID_RANGES))
    records.push({ type: 'ProducerIdsRecord', brokerId: -1, brokerEpoch: -1, nextProducerId })
  }
  return records
}

/** Records offsets that could not be copied. Offsets that are reported again are counted once. */
function miss(topic: Copied, ranges: Change<'miss'>['partitions']): MetadataRecord[] {
  const gaps = new Map(topic.mirrored.gaps.map((gap) => [gap.partition, gap]))
  for (const { partition, startOffset, endOffset } of ranges) {
    const before = gaps.get(partition)
    const added = endOffset - Math.max(startOffset, before?.endOffset ?? 0)
    if (added <= 0) continue
    const missedCount = (before?.missedCount ?? 0) + added
    gaps.delete(partition)
    gaps.set(partition, { partition, startOffset, endOffset, missedCount })
  }
  return [mirroredTopicRecord(topic, { gaps: [...gaps.values()] })]
}

function confirm(topic: Copied, partitions: readonly CopiedPartitionId[]): MetadataRecord[] {
  const { topicId, mirrored } = topic
  const all = new Set([...mirrored.confirmedPartitions, ...partitions.map((one) => one.partition)])
  if (all.size < topic.partitions.length)
    return [mirroredTopicRecord(topic, { confirmedPartitions: [...all] })]
  return mirrored.state === 'checking'
    ? [mirroredTopicRecord(topic, { state: 'copying', confirmedPartitions: [] })]
    : [{ type: 'RemoveMirroredTopicRecord', topicId }]
}

/**
 * Stops copying the topics. A new leader epoch fences leaders that still copy, and tells followers
 * what they must truncate.
 */
function stop(mirror: MirrorImage, topics: readonly Copied[]): MetadataRecord[] {
  const running = topics.filter(({ mirrored }) => mirrored.state !== 'stopping')
  if (running.length === 0) return []
  const stoppedTopics = [...new Set([...mirror.stoppedTopics, ...running.map(({ name }) => name)])]
  return [
    { type: 'MirrorRecord', ...mirror, stoppedTopics },
    ...running.flatMap((topic): MetadataRecord[] => {
      const { topicId, partitions, mirrored } = topic
      // Nothing has been copied to a topic that is still being checked, so it is simply released.
      if (mirrored.state === 'checking') return [{ type: 'RemoveMirroredTopicRecord', topicId }]
      return [
        mirroredTopicRecord(topic, { state: 'stopping', confirmedPartitions: [] }),
        ...partitions.map(({ leaderEpoch }, index) => startingEpoch(topic, index, leaderEpoch)),
      ]
    }),
  ]
}

function remove(image: MetadataImage, { name }: MirrorImage): MetadataRecord[] {
  for (const topic of image.topicsById.values()) {
    if (topic.mirrored?.mirrorName !== name) continue
    const reason = `the topic ${topic.name} is still a copy: stop the mirror first`
    throw new KafkaError(ErrorCode.POLICY_VIOLATION, reason)
  }
  return [{ type: 'RemoveMirrorRecord', name }]
}

function decideAcls(
  image: MetadataImage,
  { config, random }: TopicRules,
  { added, removedIds }: Change<'acls'>,
): Decision<readonly MirrorProblem[]> {
  const wanted = added.filter(({ id }) => !image.acls.has(id))
  const maxAcls = config.get('ottla.acls.max')
  // Each ACL keeps the id that it comes with, by which the mirror recognizes it later.
  const { records, response } = decideCreateAcls(image, wanted, {
    maxAcls,
    newId: () => randomUuid(random),
  })
  const removals = removedIds
    .filter((id) => image.acls.has(id))
    .map((id): MetadataRecord => ({ type: 'RemoveAccessControlEntryRecord', id }))
  const reasons = new Set(response.flatMap(({ error }) => error?.message ?? []))
  return {
    records: [...removals, ...records],
    response: [...reasons].map((message) => ({ topic: null, message })),
  }
}
