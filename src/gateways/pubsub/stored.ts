import type { Principal } from '../../security/principal.ts'

// The values in the topic of the store, as docs/formats/pubsub-format.md describes them. Times
// follow the clock of `env`.

export type Labels = Readonly<Record<string, string>>

/** Identifies a topic in Pub/Sub and in Kafka. A topic that is created again has another id. */
export interface TopicIdentity {
  /** `projects/P/topics/T` */
  readonly name: string
  readonly kafkaTopic: string
  readonly topicId: string
}

/** The `topicId` of settings that are stored before their Kafka topic is created. */
export const NO_TOPIC_ID = ''

export interface TopicSettings {
  readonly labels: Labels
  readonly retentionMs?: number | undefined
  readonly storagePolicy?:
    | { readonly regions: readonly string[]; readonly enforceInTransit: boolean }
    | undefined
  readonly schema?: SchemaBinding | undefined
}

export interface SchemaBinding {
  readonly name: string
  /** The id of the schema, so that a later one with the same name does not take its place. */
  readonly id: string
  readonly encoding: 'JSON' | 'BINARY'
  /** The oldest allowed revision, or empty for no bound. */
  readonly firstRevisionId: string
  readonly lastRevisionId: string
}

/** A topic with its settings. One created through Kafka is stored only once it is updated. */
export interface StoredTopic extends TopicIdentity, TopicSettings {
  /** Whether the gateway has created the Kafka topic. */
  readonly isOwn: boolean
}

/** A topic that was deleted, and whose Kafka topic stays for the messages of its subscriptions. */
export interface DeletedTopic {
  /** The id of the Kafka topic. */
  readonly name: string
  readonly topic: TopicIdentity
}

export interface PushSettings {
  readonly endpoint: string
  /** The attribute `x-goog-version`. */
  readonly version: string
  readonly oidcToken?:
    | { readonly serviceAccountEmail: string; readonly audience: string }
    | undefined
  /** The wrapper that was asked for. If it is absent, `pubsub` applies. */
  readonly wrapper?: 'pubsub' | 'none' | undefined
  readonly writeMetadata: boolean
}

export interface SubscriptionSettings {
  readonly labels: Labels
  readonly ackDeadlineSeconds: number
  readonly retainAcked: boolean
  readonly retentionMs: number
  readonly isOrdered: boolean
  readonly isExactlyOnce: boolean
  /** The filter expression, or empty for none. */
  readonly filter: string
  /** How long the subscription may be unused. It is absent if it never expires. */
  readonly ttlMs?: number | undefined
  readonly push?: PushSettings | undefined
  /** `topic` is `projects/P/topics/T`. */
  readonly deadLetter?: { readonly topic: string; readonly maxAttempts: number } | undefined
  readonly retry?: { readonly minBackoffMs: number; readonly maxBackoffMs: number } | undefined
}

/** The user with whose rights messages are pushed and dead letters are written. */
export interface Owner {
  readonly principal: Principal
  readonly remoteAddress: string
}

/** Identifies a subscription's share group, and where it began. Each seek makes a new one. */
export interface Backlog {
  readonly id: string
  /** The first offset in each partition. */
  readonly firstOffsets: readonly number[]
  /** The time of the last seek to a snapshot, from which its messages are retained anew. */
  readonly restoredMs?: number | undefined
}

export interface StoredSubscription extends SubscriptionSettings {
  /** `projects/P/subscriptions/S` */
  readonly name: string
  /** A random id, which tells the subscription from an earlier one of the same name. */
  readonly id: string
  readonly topic: TopicIdentity
  readonly createdMs: number
  readonly isDetached: boolean
  /** A subscription that is declared in a node's configuration has no owner. */
  readonly owner?: Owner | undefined
  /** The users besides the owner who have chosen the push endpoint or the dead letter topic. */
  readonly editors?: readonly Owner[] | undefined
  /** The approximate time of the subscription's last use. */
  readonly activeMs: number
  readonly backlog: Backlog
}

export interface StoredSnapshot {
  /** `projects/P/snapshots/S` */
  readonly name: string
  readonly topic: TopicIdentity
  readonly labels: Labels
  readonly expireMs: number
  /** What was acknowledged in each partition, in the form of `Progress`. */
  readonly progress: readonly (readonly number[])[]
}

export type SchemaType = 'AVRO' | 'PROTOCOL_BUFFER'

export interface StoredSchema {
  /** `projects/P/schemas/S` */
  readonly name: string
  readonly id: string
  readonly type: SchemaType
  /** The ids of the revisions, with the oldest first. */
  readonly revisionIds: readonly string[]
}

export interface StoredRevision {
  /** `projects/P/schemas/S@REVISION` */
  readonly name: string
  readonly definition: string
  readonly createdMs: number
}
