import { ownTopic } from './own-topics.ts'

export const OFFSETS_TOPIC = '__consumer_offsets'
export const TRANSACTIONS_TOPIC = '__transaction_state'
export const SHARE_STATE_TOPIC = '__share_group_state'
/**
 * The log of the metadata quorum. It is not a topic in the cluster's metadata, so clients can
 * neither see nor create it.
 */
export const CLUSTER_METADATA_TOPIC = '__cluster_metadata'
export const CLUSTER_METADATA_FOLDER = `${CLUSTER_METADATA_TOPIC}-0`

const internalTopics: ReadonlySet<string> = new Set([
  OFFSETS_TOPIC,
  TRANSACTIONS_TOPIC,
  SHARE_STATE_TOPIC,
])

/** Reports whether the broker keeps the topic for itself: only coordinators write to it. */
export function isInternalTopic(name: string): boolean {
  return internalTopics.has(name)
}

/**
 * Reports whether clients are told that the topic is internal, so that their clean-ups spare it.
 * The topic with the schemas is not: Kafka lists it too, and MirrorMaker must find it.
 */
export function isListedAsInternal(name: string): boolean {
  return isInternalTopic(name) || ownTopic(name) !== undefined
}
