import type { Start } from '../../client/starting-points.ts'
import { CLUSTER_METADATA_TOPIC, isInternalTopic } from '../../config/internal-topics.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../config/keys/row.ts'
import { OWN_TOPICS } from '../../config/own-topics.ts'
import { parseDate } from '../../env/node/date-at.ts'
import { FilterError, parseFilter } from '../push/filter.ts'
import { refuseHttpUrl } from '../push/http-url.ts'
import {
  between,
  type Check,
  type Checks,
  flag,
  is,
  isBetween,
  listOf,
  oneOf,
  patternCheck,
  someOf,
  text,
} from './checks.ts'
import { type Headers, headers } from './headers.ts'
import { isSecret, SECRET_FORM } from './signature.ts'
import { invalid } from './subscription-error.ts'

/** The topic that stores all subscriptions, with their secrets. */
export const SUBSCRIPTIONS_TOPIC = OWN_TOPICS.webhooks.name

/** The changeable settings of a subscription. Descriptions show all but the values of `headers`. */
export interface Settings {
  readonly url: string
  readonly filter: string
  readonly concurrency: number
  readonly orderedByKey: boolean
  /** The pause after each failed attempt. The last one repeats. */
  readonly retryDelaysMs: readonly number[]
  readonly maxAttempts: number | 'unlimited'
  readonly timeoutMs: number
  readonly deadLetterTopic: string
  readonly payload: 'json' | 'raw'
  /** Whether a record that is a CloudEvent is sent as one, whatever `payload` says. */
  readonly cloudEvents: boolean
  readonly headers: Headers
}

export type Change = Partial<Settings & { readonly secret: string }>

export interface Creation extends Change {
  readonly name: string
  readonly topic: string
  readonly url: string
  readonly from?: Start
}

export interface Rotation {
  readonly secret?: string
  /** How long the old secret still signs. */
  readonly overlapMs?: number
}

export const MAX_CONCURRENCY = 1_000
export const MAX_ATTEMPTS = 10_000
export const MAX_DELAYS = 100
export const MAX_DELAY_MS = 30 * DAY_MS
export const DEFAULT_TIMEOUT_MS = 15_000
export const MAX_TIMEOUT_MS = 5 * MINUTE_MS
export const NAME_PATTERN = /^[A-Za-z0-9][\w.-]{0,99}$/

/** The schedule that Standard Webhooks suggests: ten attempts in three days. */
const RETRY_DELAYS_MS = [
  ...[5_000, 5 * MINUTE_MS, 30 * MINUTE_MS],
  ...[2, 5, 10, 14, 20, 24].map((hours) => hours * HOUR_MS),
]

export function settingsOfNew(creation: Creation): Settings {
  const { name, topic: _topic, from: _from, secret: _secret, ...given } = creation
  const { retryDelaysMs = RETRY_DELAYS_MS } = given
  return {
    filter: '',
    concurrency: 10,
    orderedByKey: false,
    retryDelaysMs,
    maxAttempts: retryDelaysMs.length + 1,
    timeoutMs: DEFAULT_TIMEOUT_MS,
    deadLetterTopic: `dlq.webhooks.${name}`,
    payload: 'json',
    cloudEvents: false,
    headers: {},
    ...given,
  }
}

export const subscriptionName = patternCheck(
  NAME_PATTERN,
  'at most 100 letters, digits, ".", "_" and "-", and begin with a letter or a digit',
)

export const secret = is<string>(SECRET_FORM, isSecret)

const topicText = patternCheck(
  /^(?!\.\.?$)[\w.-]{1,249}$/,
  'the name of a topic: at most 249 letters, digits, ".", "_" and "-"',
)

export const topicName: Check<string> = (value, name) => {
  const topic = topicText(value, name)
  const isOwn = topic === SUBSCRIPTIONS_TOPIC || topic === CLUSTER_METADATA_TOPIC
  if (isOwn || isInternalTopic(topic)) throw invalid(`${name} must not be an internal topic`)
  return topic
}

const url: Check<string> = (value, name) => {
  const given = text(value, name)
  const refusal = refuseHttpUrl(given)
  if (refusal !== undefined) throw invalid(`${name} ${refusal}`)
  return new URL(given).href
}

const filter: Check<string> = (value, name) => {
  const given = text(value, name)
  try {
    parseFilter(given)
    return given
  } catch (error) {
    throw error instanceof FilterError ? invalid(error.message) : error
  }
}

const retryDelays: Check<readonly number[]> = (value, name) => {
  const delays = listOf(between(0, MAX_DELAY_MS), MAX_DELAYS)(value, name)
  if (delays.length === 0) throw invalid(`${name} must not be empty; see maxAttempts`)
  return delays
}

const TIME = /^(\d{4}-\d\d-\d\d)(T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d))?$/

const from: Check<Start> = (value, name) => {
  if (value === 'start' || value === 'earliest') return 'earliest'
  if (value === 'end' || value === 'latest') return 'latest'
  const timeMs = typeof value === 'string' && TIME.test(value) ? parseDate(value) : value
  if (isBetween(timeMs, 0, Number.MAX_SAFE_INTEGER)) return { timeMs: Number(timeMs) }
  throw invalid(
    `${name} must be "start", "end", a time such as 2026-12-24T18:00Z, or ms since 1970`,
  )
}

export const SETTINGS: Checks<Settings> = {
  url,
  filter,
  concurrency: between(1, MAX_CONCURRENCY),
  orderedByKey: flag,
  retryDelaysMs: retryDelays,
  maxAttempts: is(
    `a whole number from 1 to ${MAX_ATTEMPTS}, or "unlimited"`,
    (value) => value === 'unlimited' || isBetween(value, 1, MAX_ATTEMPTS),
  ),
  timeoutMs: between(1, MAX_TIMEOUT_MS),
  deadLetterTopic: topicName,
  payload: oneOf('json', 'raw'),
  cloudEvents: flag,
  headers,
}

const CREATION = { name: subscriptionName, topic: topicName, ...SETTINGS, secret, from }

// These functions take parsed JSON, and throw `SubscriptionError`.

export function readCreation(json: unknown): Creation {
  const given = someOf(CREATION)(json, 'a subscription')
  const { name, topic, url } = given
  if (name !== undefined && topic !== undefined && url !== undefined) {
    return { name, topic, url, ...given }
  }
  const missing = ['name', 'topic', 'url'].filter((field) => !(field in given))
  throw invalid(`a subscription needs ${missing.map((field) => `"${field}"`).join(' and ')}`)
}

export function readChange(json: unknown): Change {
  return someOf({ ...SETTINGS, secret })(json, 'a change')
}

export function readRotation(json: unknown): Rotation {
  return someOf({ secret, overlapMs: between(0, MAX_DELAY_MS) })(json, 'a rotation')
}
