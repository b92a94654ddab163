import type { ClusterImage, PartitionImage, TopicImage } from '../metadata/image.ts'
import { departsFor } from './departs-for.ts'
import { isLibrdkafka } from './librdkafka.ts'
import type { RequestContext } from './request-context.ts'

const guesses = new WeakMap<ClusterImage, ClusterImage>()

/**
 * Reports whether this client is told the presumed leaders. If no election has taken place, other
 * brokers contradict them. When a leader changes back before librdkafka has moved the partition, it
 * takes the wrong broker for a preferred replica, and writes to it until the next election.
 */
export function presumesLeaders(context: RequestContext): boolean {
  const { broker, caller } = context
  return (
    broker.replicas.isCutOff && !isLibrdkafka(caller) && departsFor(context, 'presumed leaders')
  )
}

/**
 * Returns the context with the metadata that a broker cut off from the cluster should answer with:
 * the probable current state, in which another in-sync replica leads its partitions. Some clients
 * (kafkajs 2.2) request metadata only from brokers they are connected to, and would otherwise keep
 * returning to this one.
 */
export function withPresumedLeaders(context: RequestContext): RequestContext {
  const { broker } = context
  const { current } = broker.metadata
  const guess = guesses.getOrInsertComputed(current, () => without(broker.brokerId, current))
  const metadata = { current: guess, subscribe: () => undefined, sawDeletion: () => false }
  return { ...context, broker: { ...broker, metadata } }
}

function without(brokerId: number, image: ClusterImage): ClusterImage {
  const isSuccessor = (id: number) => id !== brokerId && image.brokers.get(id)?.fenced === false
  const succeed = (partition: PartitionImage): PartitionImage => {
    if (partition.leaderId !== brokerId) return partition
    const successor = partition.inSyncReplicas.find(isSuccessor)
    return successor === undefined ? partition : { ...partition, leaderId: successor }
  }
  const topics = [...image.topicsByName.values()].map(
    (topic): TopicImage => ({ ...topic, partitions: topic.partitions.map(succeed) }),
  )
  return {
    ...image,
    topicsByName: new Map(topics.map((topic) => [topic.name, topic])),
    topicsById: new Map(topics.map((topic) => [topic.topicId, topic])),
  }
}
