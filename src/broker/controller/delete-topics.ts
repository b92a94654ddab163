import { ErrorCode, KafkaError, type MetadataRecord, Phrase, phrased, ZERO_UUID } from '#protocol'
import type { TopicImage } from '../metadata/image.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import { type ChargePartitions, type Decision, outcomeOf, repeatedIn } from './decision.ts'
import { requireFewChanges } from './limits.ts'

/** A topic, identified by name or by id. The other field is null or `ZERO_UUID`. */
export interface TopicToDelete {
  readonly name: string | null
  readonly topicId: string
}

export interface DeletedTopic {
  /** Name and id if the topic was deleted, otherwise the fields of the request. */
  readonly name: string | null
  readonly topicId: string
  readonly error: KafkaError | undefined
}

export interface DeletionOptions {
  readonly deletionEnabled: boolean
  readonly charge?: ChargePartitions | undefined
}

/** Deletes topics. Returns one result per requested topic, in order. */
export function decideDeleteTopics(
  image: MetadataImage,
  topics: readonly TopicToDelete[],
  { deletionEnabled, charge }: DeletionOptions,
): Decision<readonly DeletedTopic[]> {
  requireFewChanges(topics.length, 'topics')
  const found = topics.map((target) => outcomeOf(() => find(image, target)))
  const repeated = repeatedIn(found.flatMap(({ value }) => value?.topicId ?? []))
  const records: MetadataRecord[] = []
  const response = topics.map((target, index): DeletedTopic => {
    const { value: topic, error: unknown } = found[index]!
    if (topic === undefined) return { ...target, error: unknown }
    const { name, topicId } = topic
    const error =
      refuse(topic, repeated.has(topicId), deletionEnabled) ??
      outcomeOf(() => charge?.(topic.partitions.length)).error
    if (error !== undefined) return { ...target, error }
    records.push({ type: 'RemoveTopicRecord', topicId })
    return { name, topicId, error: undefined }
  })
  return { records, response }
}

function find(image: MetadataImage, { name, topicId }: TopicToDelete): TopicImage {
  if ((name === null) === (topicId === ZERO_UUID)) {
    throw new KafkaError(ErrorCode.INVALID_REQUEST, 'a topic needs either a name or an id')
  }
  if (name === null) {
    const topic = image.topicsById.get(topicId)
    if (topic === undefined) {
      throw new KafkaError(ErrorCode.UNKNOWN_TOPIC_ID, 'there is no topic with this id')
    }
    return topic
  }
  const topic = image.topicsByName.get(name)
  if (topic === undefined) {
    throw new KafkaError(
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      phrased(Phrase.unknownTopic, 'there is no such topic'),
    )
  }
  return topic
}

function refuse(
  topic: TopicImage,
  isDuplicate: boolean,
  deletionEnabled: boolean,
): KafkaError | undefined {
  if (!deletionEnabled) {
    return new KafkaError(
      ErrorCode.TOPIC_DELETION_DISABLED,
      phrased(Phrase.deletionDisabled, 'topics cannot be deleted here (delete.topic.enable)'),
    )
  }
  if (isDuplicate) {
    return new KafkaError(ErrorCode.INVALID_REQUEST, 'the topic appears twice in the request')
  }
  if (topic.internal) {
    return new KafkaError(
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      'internal topics belong to the broker itself',
    )
  }
  return undefined
}
