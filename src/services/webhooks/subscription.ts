import { createHash } from 'node:crypto'
import type { ReceivedRecord } from '../../client/received-records.ts'
import { MAX_EDITORS, type StoredUser } from '../owners.ts'
import {
  count,
  flag,
  is,
  listOf,
  objectOf,
  oneOf,
  orAbsent,
  orNull,
  patternCheck,
  text,
} from './checks.ts'
import { SETTINGS, type Settings, secret, subscriptionName, topicName } from './settings.ts'
import { invalid } from './subscription-error.ts'

/** All that is stored of a subscription: docs/formats/subscription-format.md. */
export interface Subscription extends Settings {
  readonly name: string
  /** A random id, which tells the subscription from an earlier one of the same name. */
  readonly id: string
  readonly topic: string
  /** The id that the topic had when it was last seen, or empty if it never was. */
  readonly topicId: string
  readonly createdAt: number
  /** The user with whose rights records are delivered, or null for a declared subscription. */
  readonly owner: StoredUser | null
  readonly editors: readonly StoredUser[]
  /** `disabled` is like `paused`, but was caused by the receiver's status 410. */
  readonly state: 'active' | 'paused' | 'disabled'
  readonly secret: string
  readonly previousSecret: { readonly secret: string; readonly until: number } | null
  readonly lastFailure: Failure | null
  /** Whether the last request has failed. */
  readonly isFailing: boolean
  /** The last loss that the share group does not count, until a user accepts it. */
  readonly loss: string | null
  /** How many of the share group's lost records a user has accepted. */
  readonly acceptedLostRecords: number
  /** Why records cannot be read, or dead letters not be stored. */
  readonly problem: string | null
  /** Where the dead letters begin that have not been redriven. */
  readonly deadLetters: TopicOffsets
  readonly redrive: Redrive | null
}

export interface Failure {
  readonly time: number
  readonly reason: string
  /** The record that has failed, or null if the failure concerns no single record. */
  readonly record: {
    readonly partition: number
    readonly offset: number
    readonly attempt: number
  } | null
}

export interface TopicOffsets {
  readonly topicId: string
  /** One offset for each partition. */
  readonly offsets: readonly number[]
}

export interface Redrive {
  readonly id: string
  readonly startedAt: number
  /** The end offsets of the dead letter topic when the redrive started. */
  readonly until: readonly number[]
  readonly total: number
  readonly failed: number
}

const VERSION = 1
const MAX_PARTITIONS = 1_000_000

const id = patternCheck(/^[\da-f]{16}$/, '16 hexadecimal digits')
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
  isFailing: orAbsent(flag, false),
  loss: orAbsent(orNull(text), null),
  acceptedLostRecords: orAbsent(count, 0),
  problem: orNull(text),
  deadLetters: objectOf({ topicId: text, offsets }),
  redrive: orNull(objectOf({ id, startedAt: count, until: offsets, total: count, failed: count })),
})

const versioned = objectOf({ version: is(String(VERSION), (value) => value === VERSION) })

export function writeSubscription(subscription: Subscription): string {
  return JSON.stringify({ version: VERSION, ...subscription })
}

/** Parses a stored subscription, with all checks, since Kafka clients may write to the topic. */
export function readSubscription(json: string): Subscription {
  const parsed = parseJson(json, 'the value')
  versioned(parsed, 'the value')
  return stored(parsed, 'the value')
}

/** Parses JSON. Its `SubscriptionError` omits the excerpt of the text, which may hold a secret. */
export function parseJson(json: string, name: string): unknown {
  try {
    return JSON.parse(json)
  } catch (error) {
    const [place = ''] = / at position \d+/.exec(String(error)) ?? []
    throw invalid(`${name} is not valid JSON${place}`)
  }
}

/**
 * Returns a digest of all that a user can change. The secret is a part of it, so that it does not
 * help to guess a URL or a header.
 */
export function revisionOf(subscription: Subscription): string {
  const settings = Object.entries(subscription).filter(([name]) => Object.hasOwn(SETTINGS, name))
  const parts = [
    subscription.id,
    subscription.secret,
    settings.sort(([a], [b]) => (a < b ? -1 : 1)),
  ]
  return createHash('sha256').update(JSON.stringify(parts)).digest('base64url')
}

export const GROUP_PREFIX = 'ottla-webhook-'

/** Returns the id of the share group that has the state of the subscription's records. */
export function groupOf({ name, id }: Pick<Subscription, 'name' | 'id'>): string {
  return `${GROUP_PREFIX}${name}-${id}`
}

/** Returns an id that is the same for all attempts, but differs in a topic that is made anew. */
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

/** Returns the pause after a failed attempt, or undefined if that was the last. */
export function retryDelayAfter(
  { maxAttempts, retryDelaysMs }: Subscription,
  attempt: number,
): number | undefined {
  if (maxAttempts !== 'unlimited' && attempt >= maxAttempts) return undefined
  return retryDelaysMs[Math.min(attempt, retryDelaysMs.length) - 1] ?? 0
}
