import { ErrorCode } from '#protocol'
import { hasCode } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { RecordToPublish } from '../../client/publisher.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import { startingPoints } from '../../client/starting-points.ts'
import { createTopic } from '../../client/topics.ts'
import { MIB } from '../../config/keys/row.ts'
import { findTopic } from '../state/topics.ts'
import type { Message } from './attempt.ts'
import { isUnknownTopic } from './cluster-answers.ts'
import type { WebhookContext } from './context.ts'
import { distance, groupOf, type Subscription, type TopicOffsets } from './subscription.ts'

/** A record whose delivery has been given up. */
export interface DeadLetter extends Message {
  readonly reason: string
  /** True if the dead letter has only the record's position, since its content is too large. */
  readonly isOmitted: boolean
}

/** A larger record is not sent, since its JSON would be built in one turn of the event loop. */
export const MAX_RECORD_BYTES = 16 * MIB

/** The dead letter topics of share groups have the same replication factor (KIP-1191). */
const REPLICATION_FACTOR = 3
const LETTERS_WERE_REMOVED = 'dead letters were removed before a redrive'
const HEADER = '__dlq.errors.'
const OWN_HEADERS = ['topic', 'partition', 'offset', 'group', 'delivery.count', 'message']
  .concat('timestamp', 'omitted')
  .map((name) => HEADER + name)

/** Creates the dead letter topic unless it exists. */
export async function createDeadLetterTopic(client: KafkaClient, name: string): Promise<void> {
  const { brokers, topics } = await client.withRetries(() => client.metadata([name]))
  if (topics[0]?.errorCode === ErrorCode.NONE) return
  const replicationFactor = Math.min(REPLICATION_FACTOR, brokers.length)
  const configs = new Map([
    ['cleanup.policy', 'delete'],
    ['max.message.bytes', String(MAX_RECORD_BYTES + MIB)],
  ])
  try {
    await createTopic(client, { name, partitionCount: 1, replicationFactor, configs })
  } catch (error) {
    if (!hasCode(error, ErrorCode.TOPIC_ALREADY_EXISTS)) throw error
  }
}

/** Resolves to the offsets of dead letters not yet redriven, or to undefined without a topic. */
export async function waitingLetters(
  client: KafkaClient,
  topic: string,
  redriven?: TopicOffsets,
): Promise<{ readonly from: TopicOffsets; readonly until: readonly number[] } | undefined> {
  const found = await client.withRetries(() => findTopic(client, topic))
  if (found === undefined) return undefined
  const { topicId } = found
  const partitions = found.leaders.map((_, partition) => ({ topic, partition }))
  const starts = await startingPoints(client, partitions, 'earliest')
  const ends = await startingPoints(client, partitions, 'latest')
  const known = redriven?.topicId === topicId ? redriven.offsets : []
  const offsets = starts.map(({ partition, offset }) => Math.max(offset, known[partition] ?? 0))
  return { from: { topicId, offsets }, until: ends.map(({ offset }) => offset) }
}

/** Reports, once, the dead letters that have left their topic before a redrive. */
export function reportRemovedLetters(
  { store, env }: WebhookContext,
  name: string,
  starts: TopicOffsets,
): void {
  const subscription = store.get(name)
  if (subscription?.deadLetters.topicId !== starts.topicId) return
  const count = distance(subscription.deadLetters.offsets, starts.offsets)
  if (count === 0) return
  const topic = subscription.deadLetterTopic
  env.logger.warn({ subscription: name, topic, count }, LETTERS_WERE_REMOVED)
  const reason = `${LETTERS_WERE_REMOVED}: ${count} from ${topic}`
  store.reportLoss(subscription, reason, env.clock.now())
  store.report(subscription, 'removed letters', (now) => {
    const { topicId, offsets: before } = now.deadLetters
    const offsets = starts.offsets.map((start, at) => Math.max(start, before[at] ?? 0))
    return topicId === starts.topicId ? { ...now, deadLetters: { topicId, offsets } } : now
  })
}

/** Stores a dead letter on all in-sync replicas. After a rejection, another call may succeed. */
export async function writeDeadLetter(
  context: WebhookContext,
  subscription: Subscription,
  letter: DeadLetter,
  isAbandoned: () => boolean,
): Promise<void> {
  const { env, client, publisher } = context
  const topic = subscription.deadLetterTopic
  try {
    const record = recordOf(subscription, letter, env.clock.now())
    const [published] = await publisher.publish(topic, [record], { mayCreate: () => false })
    if (published instanceof Error) throw published
  } catch (error) {
    if (isAbandoned()) throw error
    if (isUnknownTopic(error)) await createDeadLetterTopic(client, topic)
    const isTooLarge = hasCode(error, ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE)
    if (!isTooLarge || letter.isOmitted) throw error
    await writeDeadLetter(context, subscription, { ...letter, isOmitted: true }, isAbandoned)
  }
}

function recordOf(
  subscription: Subscription,
  { record, attempt, reason, isOmitted }: DeadLetter,
  timestampMs: number,
): RecordToPublish {
  const own = Object.entries({
    topic: record.topic,
    partition: record.partition,
    offset: record.offset,
    group: groupOf(subscription),
    'delivery.count': attempt,
    message: reason,
    timestamp: record.timestampMs,
    ...(isOmitted ? { omitted: true } : {}),
  }).map(([name, value]) => ({ key: HEADER + name, value: Buffer.from(String(value)) }))
  if (isOmitted) return { key: null, value: null, headers: own, timestampMs }
  const { key, value } = record
  return { key, value, headers: [...otherHeaders(record), ...own], timestampMs }
}

/** Returns undefined for a record that is not a dead letter of this subscription. */
export function readDeadLetter(
  subscription: Subscription,
  stored: ReceivedRecord,
): DeadLetter | undefined {
  const header = (name: string) =>
    stored.headers.findLast(({ key }) => key === HEADER + name)?.value?.toString()
  const number = (name: string) => Number(/^-?\d{1,16}$/.exec(header(name) ?? '')?.[0] ?? 0)
  if (header('group') !== groupOf(subscription)) return undefined
  const record = {
    ...stored,
    topic: subscription.topic,
    partition: Math.abs(number('partition')),
    offset: Math.abs(number('offset')),
    timestampMs: number('timestamp'),
    headers: otherHeaders(stored),
  }
  const attempt = Math.abs(number('delivery.count'))
  return {
    record,
    attempt,
    reason: header('message') ?? '',
    isOmitted: header('omitted') === 'true',
  }
}

function otherHeaders({ headers }: ReceivedRecord): ReceivedRecord['headers'] {
  return headers.filter(({ key }) => !OWN_HEADERS.includes(key))
}
