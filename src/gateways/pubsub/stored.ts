import type { Principal } from '../../security/principal.ts'

// The values in the topic of the store, as docs/formats/pubsub-format.md describes them. Times
// follow the clock of `env`.

export type Labels = Readonly<Record<string, string>>

/** A topic as it is in Kafka. One that is deleted and created again has another id. */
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
  /** Empty for no bound. */
  readonly firstRevisionId: string
  readonly lastRevisionId: string
}

/** A topic that came from Kafka has no stored value until it is updated. */
export interface StoredTopic extends TopicIdentity, TopicSettings {
  /** Whether the gateway has created it. */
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
  /** Absent if neither was asked for, which means `pubsub`. */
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
  /** Empty for none. */
  readonly filter: string
  /** Absent if it never expires. */
  readonly ttlMs?: number | undefined
  readonly push?: PushSettings | undefined
  /** `topic` is `projects/P/topics/T`. */
  readonly deadLetter?: { readonly topic: string; readonly maxAttempts: number } | undefined
  readonly retry?: { readonly minBackoffMs: number; readonly maxBackoffMs: number } | undefined
}

/** With whose rights messages are pushed and dead letters are written. */
export interface Owner {
  readonly principal: Principal
  readonly remoteAddress: string
}

/** Where the share group of a subscription began. Each seek makes a new one. */
export interface Backlog {
  readonly id: string
  /** By partition. */
  readonly firstOffsets: readonly number[]
  /** When it was last sought to a snapshot, whose messages are then retained anew. */
  readonly restoredMs?: number | undefined
}

export interface StoredSubscription extends SubscriptionSettings {
  /** `projects/P/subscriptions/S` */
  readonly name: string
  /** Random. One that is deleted and created again has another. */
  readonly id: string
  readonly topic: TopicIdentity
  readonly createdMs: number
  readonly isDetached: boolean
  /** Absent for one in the configuration of a node. */
  readonly owner?: Owner | undefined
  /** The others who have chosen its push endpoint or its dead letter topic. */
  readonly editors?: readonly Owner[] | undefined
  /** When it was last used, roughly. */
  readonly activeMs: number
  readonly backlog: Backlog
}

export interface StoredSnapshot {
  /** `projects/P/snapshots/S` */
  readonly name: string
  readonly topic: TopicIdentity
  readonly labels: Labels
  readonly expireMs: number
  /** What was acknowledged, by partition. */
  readonly progress: readonly (readonly number[])[]
}

export type SchemaType = 'AVRO' | 'PROTOCOL_BUFFER'

export interface StoredSchema {
  /** `projects/P/schemas/S` */
  readonly name: string
  readonly id: string
  readonly type: SchemaType
  /** Oldest first. */
  readonly revisionIds: readonly string[]
}

export interface StoredRevision {
  /** `projects/P/schemas/S@REVISION` */
  readonly name: string
  readonly definition: string
  readonly createdMs: number
}
