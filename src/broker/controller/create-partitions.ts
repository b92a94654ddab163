import { ErrorCode, KafkaError, type MetadataRecord, Phrase, phrased } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Random } from '../../env/env.ts'
import type { TopicImage } from '../metadata/image.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import {
  type ChargePartitions,
  type Decision,
  type Outcome,
  outcomeOf,
  repeatedIn,
} from './decision.ts'
import { MAX_CHANGES_PER_REQUEST, requireFewChanges } from './limits.ts'
import { newPartitionRecord } from './partition-records.ts'
import { checkAssignments, checkRoom, minInServiceOf, placeReplicas } from './replica-placement.ts'

export interface MorePartitions {
  readonly name: string
  /** The new total number of partitions. */
  readonly partitionCount: number
  /** The replicas of each added partition. If null, the controller places them. */
  readonly assignments: readonly (readonly number[])[] | null
}

export interface PartitionCreationOptions {
  readonly random: Random
  readonly validateOnly: boolean
  readonly charge?: ChargePartitions | undefined
  /** True if the source of a mirrored topic has got more partitions. */
  readonly followsSource?: boolean
}

/** Adds partitions to topics. Returns one outcome, with the topic id, per distinct name. */
export function decideCreatePartitions(
  image: MetadataImage,
  config: BrokerConfig,
  topics: readonly MorePartitions[],
  { random, validateOnly, charge, followsSource }: PartitionCreationOptions,
): Decision<ReadonlyMap<string, Outcome<string>>> {
  requireFewChanges(topics.length, 'topics')
  const outcomes = new Map<string, Outcome<string>>()
  const records: MetadataRecord[] = []
  const placed = new Map<number, number>()
  const repeated = repeatedIn(topics.map(({ name }) => name))
  for (const requested of topics) {
    if (outcomes.has(requested.name)) continue
    const outcome = outcomeOf(() => {
      if (repeated.has(requested.name)) {
        throw new KafkaError(ErrorCode.INVALID_REQUEST, 'the topic appears twice in the request')
      }
      const topic = existingTopic(image, requested.name)
      if (topic.mirrored !== undefined && followsSource !== true) {
        const reason = `the topic has the partitions of its source until the mirror ${topic.mirrored.mirrorName} is stopped`
        throw new KafkaError(ErrorCode.POLICY_VIOLATION, reason)
      }
      const assignments = assignmentsOf(image, config, random, topic, requested)
      if (config.topicConfig(topic.configs)['ottla.key.index'] && followsSource !== true) {
        const reason =
          'a topic with ottla.key.index=true gets no more partitions: most keys would move to ' +
          'another one and lose their history; copy the records to a new topic'
        throw new KafkaError(ErrorCode.INVALID_PARTITIONS, reason)
      }
      if (records.length + assignments.length > MAX_CHANGES_PER_REQUEST) {
        throw new KafkaError(
          ErrorCode.POLICY_VIOLATION,
          `one request creates at most ${MAX_CHANGES_PER_REQUEST} partitions`,
        )
      }
      checkRoom(image, assignments, placed, config)
      charge?.(assignments.length)
      return { topic, assignments }
    })
    if (outcome.error !== undefined) {
      outcomes.set(requested.name, outcome)
      continue
    }
    const { topic, assignments } = outcome.value
    outcomes.set(requested.name, { value: topic.topicId })
    const leaderEpoch = firstEpoch(topic)
    const factor = replicationFactorOf(topic)
    for (const [index, replicas] of assignments.entries()) {
      const partitionIndex = topic.partitions.length + index
      const { topicId } = topic
      records.push(
        newPartitionRecord(image, topicId, partitionIndex, replicas, leaderEpoch, factor),
      )
    }
  }
  return { records: validateOnly ? [] : records, response: outcomes }
}

function assignmentsOf(
  image: MetadataImage,
  config: BrokerConfig,
  random: Random,
  topic: TopicImage,
  { partitionCount, assignments }: MorePartitions,
): readonly (readonly number[])[] {
  const before = topic.partitions.length
  const replicationFactor = replicationFactorOf(topic)
  if (partitionCount <= before) {
    const phrase = partitionCount === before ? Phrase.samePartitions : Phrase.fewerPartitions
    const advice = `the topic already has ${before} partitions, and the new number must be higher`
    throw new KafkaError(ErrorCode.INVALID_PARTITIONS, phrased(phrase(partitionCount), advice))
  }
  const added = partitionCount - before
  if (added > MAX_CHANGES_PER_REQUEST) {
    throw new KafkaError(
      ErrorCode.INVALID_PARTITIONS,
      `at most ${MAX_CHANGES_PER_REQUEST} partitions are added at once`,
    )
  }
  if (assignments === null) {
    const firstBroker = random.below(Math.max(image.brokers.size, 1))
    const minInService = minInServiceOf(image, config, topic.configs)
    return placeReplicas(image, added, replicationFactor, firstBroker, minInService)
  }
  if (assignments.length !== added) {
    throw new KafkaError(
      ErrorCode.INVALID_REPLICA_ASSIGNMENT,
      `${added} partitions are added, but ${assignments.length} are assigned`,
    )
  }
  checkAssignments(image, assignments, replicationFactor, before)
  return assignments
}

function existingTopic(image: MetadataImage, name: string): TopicImage {
  const topic = image.topicsByName.get(name)
  if (topic === undefined) {
    throw new KafkaError(
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      phrased(Phrase.unknownTopic, 'there is no such topic'),
    )
  }
  if (topic.internal) {
    // The number of partitions determines to which of them a group or transaction belongs.
    throw new KafkaError(
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      'the number of partitions of an internal topic cannot change',
    )
  }
  return topic
}

/** Returns the replication factor that the topic has once its reassignments are complete. */
function replicationFactorOf({ partitions }: TopicImage): number {
  const [first] = partitions
  return first === undefined ? 1 : first.replicas.length - first.removingReplicas.length
}

/**
 * Returns the leader epoch of new partitions. Like those of the first partitions, it
 * must be above the epochs of a deleted topic with the same name, see `FormerEpochs`.
 */
function firstEpoch({ partitions }: TopicImage): number {
  const first = partitions[0]?.leaderEpoch ?? 0
  return partitions.reduce((lowest, { leaderEpoch }) => Math.min(lowest, leaderEpoch), first)
}
