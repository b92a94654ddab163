import { DAY_MS } from '../../../config/keys/row.ts'
import {
  checkDeadline,
  durationIn,
  labelsOf,
  MIN_DEADLINE_SECONDS,
  mapOf,
  outOfRange,
  retentionOf,
  shortenText,
} from '../checks.ts'
import { timeOf } from '../messages/time.ts'
import { type Message, messageOf } from '../messages/types.ts'
import { parseName } from '../names.ts'
import { invalid, notServed } from '../status.ts'
import type { PushSettings, StoredSubscription, SubscriptionSettings } from '../stored.ts'
import { DEFAULT_RETENTION_MS } from '../topics/retention.ts'

const EXACTLY_ONCE_DEADLINE_SECONDS = 60
const DEFAULT_TTL_MS = 31 * DAY_MS
/** The longest Duration of Protobuf. */
const MAX_TTL_MS = 315_576_000_000_000
const MAX_FILTER_BYTES = 256
const MIN_ATTEMPTS = 5
const MAX_ATTEMPTS = 100
const DEFAULT_MIN_BACKOFF_MS = 10_000
const MAX_BACKOFF_MS = 600_000
const MAX_PUSH_CHARACTERS = 4_096
export const VERSION_ATTRIBUTE = 'x-goog-version'
const VERSIONS = ['v1', 'v1beta1', 'v1beta2']

/** Fields of unsupported features are listed too, since an update may clear them. */
export const MUTABLE_FIELDS = [
  'labels',
  'ackDeadlineSeconds',
  'retainAckedMessages',
  'messageRetentionDuration',
  'expirationPolicy',
  'enableExactlyOnceDelivery',
  'pushConfig',
  'deadLetterPolicy',
  'retryPolicy',
  'bigqueryConfig',
  'bigtableConfig',
  'cloudStorageConfig',
  'messageTransforms',
] as const

/** Checks what needs no other resource, and fills in the defaults. Throws `StatusError`. */
export function settingsOf(given: Message<'Subscription'>): SubscriptionSettings {
  if (given.bigqueryConfig) throw notServed('BigQuery subscriptions (bigquery_config)')
  if (given.bigtableConfig) throw notServed('Bigtable subscriptions (bigtable_config)')
  if (given.cloudStorageConfig)
    throw notServed('Cloud Storage subscriptions (cloud_storage_config)')
  if (given.messageTransforms) throw notServed('transforms (message_transforms)')
  if (given.tags.size > 0) throw notServed('the tags of Resource Manager (tags)')
  const filterBytes = Buffer.byteLength(given.filter)
  if (filterBytes > MAX_FILTER_BYTES) {
    throw outOfRange('the size of the filter', filterBytes, 0, MAX_FILTER_BYTES)
  }
  const push = given.pushConfig && pushOf(given.pushConfig)
  if (push !== undefined && given.enableExactlyOnceDelivery) {
    throw invalid(
      'Exactly-once delivery is only for pull subscriptions, which have no push_config.',
    )
  }
  const { messageRetentionDuration: retention } = given
  return {
    labels: labelsOf(given.labels),
    ackDeadlineSeconds: deadlineOf(given),
    retainAcked: given.retainAckedMessages,
    retentionMs: retention === undefined ? DEFAULT_RETENTION_MS : retentionOf(retention),
    isOrdered: given.enableMessageOrdering,
    isExactlyOnce: given.enableExactlyOnceDelivery,
    filter: given.filter,
    ttlMs: ttlOf(given.expirationPolicy),
    push,
    deadLetter: given.deadLetterPolicy && deadLetterOf(given.deadLetterPolicy),
    retry: given.retryPolicy && retryOf(given.retryPolicy),
  }
}

/** Refuses a retention above the ttl. Call it only if the request names a retention. */
export function checkRetention({ retentionMs, ttlMs = retentionMs }: SubscriptionSettings): void {
  if (retentionMs <= ttlMs) return
  throw invalid('The message_retention_duration cannot be greater than expiration_policy.ttl.')
}

function deadlineOf(given: Message<'Subscription'>): number {
  const seconds = given.ackDeadlineSeconds
  if (seconds !== 0) return checkDeadline('ack_deadline_seconds', seconds)
  return given.enableExactlyOnceDelivery ? EXACTLY_ONCE_DEADLINE_SECONDS : MIN_DEADLINE_SECONDS
}

function ttlOf(policy: Message<'ExpirationPolicy'> | undefined): number | undefined {
  if (policy === undefined) return DEFAULT_TTL_MS
  return policy.ttl && durationIn('expiration_policy.ttl', policy.ttl, DAY_MS, MAX_TTL_MS)
}

function deadLetterOf({ deadLetterTopic, maxDeliveryAttempts }: Message<'DeadLetterPolicy'>) {
  if (deadLetterTopic === '' && maxDeliveryAttempts === 0) return undefined
  const maxAttempts = maxDeliveryAttempts || MIN_ATTEMPTS
  if (maxAttempts < MIN_ATTEMPTS || maxAttempts > MAX_ATTEMPTS) {
    throw outOfRange('max_delivery_attempts', maxAttempts, MIN_ATTEMPTS, MAX_ATTEMPTS)
  }
  return { topic: parseName('topics', deadLetterTopic).name, maxAttempts }
}

function retryOf({ minimumBackoff: min, maximumBackoff: max }: Message<'RetryPolicy'>) {
  const maxBackoffMs = max ? durationIn('maximum_backoff', max, 0, MAX_BACKOFF_MS) : MAX_BACKOFF_MS
  const minBackoffMs = min
    ? durationIn('minimum_backoff', min, 0, MAX_BACKOFF_MS)
    : Math.min(DEFAULT_MIN_BACKOFF_MS, maxBackoffMs)
  if (minBackoffMs <= maxBackoffMs) return { minBackoffMs, maxBackoffMs }
  throw invalid('The minimum_backoff of the retry_policy is greater than its maximum_backoff.')
}

function pushOf(config: Message<'PushConfig'>): PushSettings | undefined {
  const { pushEndpoint: endpoint, attributes, oidcToken, noWrapper, pubsubWrapper } = config
  if (endpoint === '') return undefined
  const texts = [endpoint, oidcToken?.audience ?? '', oidcToken?.serviceAccountEmail ?? '']
  if (texts.some(({ length }) => length > MAX_PUSH_CHARACTERS)) {
    throw invalid(`The texts of a push_config have at most ${MAX_PUSH_CHARACTERS} characters.`)
  }
  // The error omits the endpoint, which may hold a secret that must not reach a log.
  if (!/^https?:\/\//i.test(endpoint) || !URL.canParse(endpoint)) {
    throw invalid('Invalid push endpoint given. It must be an HTTP or HTTPS URL.')
  }
  for (const [key, value] of attributes) {
    if (key === VERSION_ATTRIBUTE && VERSIONS.includes(value)) continue
    throw invalid(
      `The attribute ${shortenText(key)} of the push_config is not valid. The only one is ` +
        `${VERSION_ATTRIBUTE}, with one of ${VERSIONS.join(', ')}.`,
    )
  }
  return {
    endpoint,
    version: attributes.get(VERSION_ATTRIBUTE) ?? 'v1',
    oidcToken,
    wrapper: noWrapper ? 'none' : pubsubWrapper && 'pubsub',
    writeMetadata: noWrapper?.writeMetadata ?? false,
  }
}

export function subscriptionMessageOf(stored: StoredSubscription): Message<'Subscription'> {
  const { push, deadLetter, retry, ttlMs } = stored
  return messageOf('Subscription', {
    name: stored.name,
    topic: stored.topic.name,
    labels: mapOf(stored.labels),
    ackDeadlineSeconds: stored.ackDeadlineSeconds,
    retainAckedMessages: stored.retainAcked,
    messageRetentionDuration: timeOf(stored.retentionMs),
    enableMessageOrdering: stored.isOrdered,
    enableExactlyOnceDelivery: stored.isExactlyOnce,
    filter: stored.filter,
    detached: stored.isDetached,
    state: 'ACTIVE',
    expirationPolicy: { ttl: ttlMs === undefined ? undefined : timeOf(ttlMs) },
    pushConfig: messageOf(
      'PushConfig',
      push && {
        pushEndpoint: push.endpoint,
        attributes: new Map([[VERSION_ATTRIBUTE, push.version]]),
        oidcToken: push.oidcToken,
        pubsubWrapper: push.wrapper === 'pubsub' ? {} : undefined,
        noWrapper: push.wrapper === 'none' ? { writeMetadata: push.writeMetadata } : undefined,
      },
    ),
    deadLetterPolicy: deadLetter && {
      deadLetterTopic: deadLetter.topic,
      maxDeliveryAttempts: deadLetter.maxAttempts,
    },
    retryPolicy: retry && {
      minimumBackoff: timeOf(retry.minBackoffMs),
      maximumBackoff: timeOf(retry.maxBackoffMs),
    },
  })
}
