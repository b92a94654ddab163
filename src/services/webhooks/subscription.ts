import type { ReceivedRecord } from '../../client/received-records.ts'
import { MAX_EDITORS, type StoredUser } from '../owners.ts'
import {
  count,
  flag,
  is,
  listOf,
  matching,
  objectOf,
  oneOf,
  orAbsent,
  orNull,
  text,
} from './checks.ts'
import { SETTINGS, type Settings, secret, subscriptionName, topicName } from './settings.ts'
import { invalid } from './subscription-error.ts'

/** All that is stored of a subscription: docs/formats/subscription-format.md. */
export interface Subscription extends Settings {
  readonly name: string
  /** Tells it from an earlier one of this name. */
  readonly id: string
  readonly topic: string
  /** Of the topic that it has seen last; empty before the first. */
  readonly topicId: string
  readonly createdAt: number
  /** See `Ownership`. */
  readonly owner: StoredUser | null
  readonly editors: readonly StoredUser[]
  /** `disabled` is `paused`, at the wish of the receiver. */
  readonly state: 'active' | 'paused' | 'disabled'
  readonly secret: string
  readonly previousSecret: { readonly secret: string; readonly until: number } | null
  readonly lastFailure: Failure | null
  /** Why records cannot be read, or dead letters not be stored. */
  readonly problem: string | null
  /** Where the dead letters begin that have not been redriven. */
  readonly deadLetters: TopicOffsets
  readonly redrive: Redrive | null
}

export interface Failure {
  readonly time: number
  readonly reason: string
  /** Null if it could not be read. */
  readonly record: {
    readonly partition: number
    readonly offset: number
    readonly attempt: number
  } | null
}

export interface TopicOffsets {
  readonly topicId: string
  /** By partition. */
  readonly offsets: readonly number[]
}

export interface Redrive {
  readonly id: string
  readonly startedAt: number
  /** The end offsets of the dead letter topic at that time. */
  readonly until: readonly number[]
  readonly total: number
  readonly failed: number
}

const VERSION = 1
const MAX_PARTITIONS = 1_000_000

const id = matching(/^[\da-f]{16}$/, '16 hexadecimal digits')
const offsets = listOf(count, MAX_PARTITIONS)
const failedRecord = objectOf({ partition: count, offset: count, attempt: count })
const principal = objectOf({ type: text, name: text, hasPassword: orAbsent(flag, undefined) })
const user = objectOf({ principal, address: text })

const stored = objectOf<Subscription>({
  name: subscriptionName,
  id,
  topic: topicName,
  topicId: orAbsent(text, ''),
  ...SETTINGS,
  cloudEvents: orAbsent(flag, false),
  headers: orAbsent(SETTINGS.headers, {}),
  createdAt: count,
  owner: orAbsent(orNull(user), null),
  editors: orAbsent(listOf(user, MAX_EDITORS), []),
  state: oneOf('active', 'paused', 'disabled'),
  secret,
  previousSecret: orNull(objectOf({ secret, until: count })),
  lastFailure: orNull(objectOf({ time: count, reason: text, record: orNull(failedRecord) })),
  problem: orNull(text),
  deadLetters: objectOf({ topicId: text, offsets }),
  redrive: orNull(objectOf({ id, startedAt: count, until: offsets, total: count, failed: count })),
})

const versioned = objectOf({ version: is(String(VERSION), (value) => value === VERSION) })

export function writeSubscription(subscription: Subscription): string {
  return JSON.stringify({ version: VERSION, ...subscription })
}

/** Checks it as if a user had sent it, since Kafka clients may write to the topic. */
export function readSubscription(json: string): Subscription {
  const parsed = parseJson(json, 'the value')
  versioned(parsed, 'the value')
  return stored(parsed, 'the value')
}

/** Throws `SubscriptionError`, without the excerpt that the error of `JSON.parse` may have. */
export function parseJson(json: string, name: string): unknown {
  try {
    return JSON.parse(json)
  } catch (error) {
    const [place = ''] = / at position \d+/.exec(String(error)) ?? []
    throw invalid(`${name} is not valid JSON${place}`)
  }
}

export const GROUP_PREFIX = 'ottla-webhook-'

/** The share group that has the state of its records. */
export function groupOf({ name, id }: Pick<Subscription, 'name' | 'id'>): string {
  return `${GROUP_PREFIX}${name}-${id}`
}

/** The same for all attempts. The timestamp differs when a topic is created again. */
export function webhookIdOf({ id }: Subscription, record: ReceivedRecord): string {
  return `msg_${id}_${record.partition}_${record.offset}_${record.timestampMs.toString(36)}`
}

/** Counts the offsets between two lists of them, by partition. */
export function distance(from: readonly number[], until: readonly number[]): number {
  return until.reduce((sum, end, partition) => sum + Math.max(0, end - (from[partition] ?? 0)), 0)
}

export function lettersToRedrive({ deadLetters, redrive }: Subscription): number {
  return distance(deadLetters.offsets, redrive?.until ?? [])
}
