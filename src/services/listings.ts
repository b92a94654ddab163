// What services tell the console. Its page shares this file, so it imports only types. No row has
// a secret, and of a URL it has only the origin, since the rest may be one.
import type { Notice } from './notices/notice.ts'

export interface Listing<Row> {
  /** The number of rows that fit the search. `rows` is one page of them. */
  readonly total: number
  readonly rows: readonly Row[]
}

export interface WebhookRow {
  readonly name: string
  readonly topic: string
  readonly origin: string
  readonly state: 'active' | 'paused' | 'disabled'
  readonly filter: string
  readonly concurrency: number
  readonly orderedByKey: boolean
  readonly payload: 'json' | 'raw'
  readonly maxAttempts: number | 'unlimited'
  readonly headerNames: readonly string[]
  readonly deadLetterTopic: string
  readonly group: string
  /** The basis of an edit. It changes with each setting, also with those that are not shown. */
  readonly revision: string
  readonly owner: string | null
  /** The lag, lost records and dead letters are null if the cluster does not answer in time. */
  readonly lag: number | null
  readonly lostRecords: number | null
  readonly deadLetters: number | null
  readonly lastFailure: { readonly time: number; readonly reason: string } | null
  /** When a record that has failed is tried next. */
  readonly nextAttemptAt: number | null
  readonly problem: string | null
  readonly notices: readonly Notice[]
  readonly redrive: {
    readonly total: number
    readonly done: number
    readonly failed: number
  } | null
}

/** The outcome of registering a schema in a subject. */
export interface Registered {
  /** The version that has the schema. */
  readonly version: number
  readonly latest: number
  /** False if that version was there before. */
  readonly isNew: boolean
}

export interface MqttClientRow {
  readonly clientId: string
  /** The client's user name, which is empty without a login. */
  readonly user: string
  /** The id of the node that the client is connected to, or null if it is not connected. */
  readonly node: number | null
  readonly isPersistent: boolean
  /** The client's first topic filters. Null if only the node that it is connected to knows them. */
  readonly filters: Listing<string> | null
}

export interface DeviceRow {
  readonly deviceId: string
  readonly state: 'connected' | 'disconnected' | 'disabled'
  /** When the device last connected or disconnected. */
  readonly changedMs: number | null
  readonly waitingCommands: number
  readonly owner: string
}

export interface StreamRow {
  readonly name: string
  readonly isOnDemand: boolean
  readonly openShards: number
  readonly closedShards: number
  /** The consumers that are registered for enhanced fan-out. */
  readonly consumers: readonly string[]
}

export interface PubSubRow {
  /** The subscription's full name, such as `projects/P/subscriptions/S`. */
  readonly name: string
  /** The Kafka topic. */
  readonly topic: string
  readonly group: string
  /** The origin of the push endpoint, or null if the subscription's messages are pulled. */
  readonly pushOrigin: string | null
  readonly filter: string
  readonly isDetached: boolean
  /** Messages that are not acknowledged. Null if the cluster does not tell in time. */
  readonly backlog: number | null
  readonly problem: string | null
}
