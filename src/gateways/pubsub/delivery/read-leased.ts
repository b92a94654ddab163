import { asBuffer, toNumber } from '#protocol'
import { pushAll } from '../../../base/push-all.ts'
import { acquiredRecordsFrom } from '../../../client/acquired-records.ts'
import { type BrokerError, errorOfLeader } from '../../../client/broker-error.ts'
import type { LeasedPartition } from '../../../client/lease-fetcher.ts'
import type { Lease } from '../../../client/leases.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import type { Filter } from '../../../services/push/filter.ts'
import { attributesOf } from '../records.ts'
import type { StoredSubscription } from '../stored.ts'
import { checkFilter } from './checks.ts'
import type { DeliveryContext } from './context.ts'
import { writeDeadLetters } from './dead-letters.ts'
import type { Leased } from './leased.ts'
import { expiredBeforeMs } from './terms.ts'

export interface LeasedMessages {
  readonly messages: readonly Leased[]
  /** The number of leased records that are not to be delivered. */
  readonly droppedCount: number
  /** Resolves when the leader has dropped those records. */
  readonly dropping: Promise<unknown> | undefined
  readonly failures: readonly { readonly partition: number; readonly error: BrokerError }[]
}

const filters = new WeakMap<StoredSubscription, Filter>()

/** Reads what a leader has leased, and drops what is filtered, has expired or is a dead letter. */
export async function readLeased(
  context: DeliveryContext,
  subscription: StoredSubscription,
  partitions: readonly LeasedPartition[],
): Promise<LeasedMessages> {
  const { store, clock, counts, backlogs } = context
  const oldestMs = expiredBeforeMs(store, subscription, clock.now()) ?? Number.NEGATIVE_INFINITY
  const filter = filterOf(subscription)
  const maxAttempts = subscription.deadLetter?.maxAttempts ?? Number.POSITIVE_INFINITY
  const dropped: Lease[] = []
  const expired: Lease[] = []
  const failures = []
  const exhausted: Leased[] = []
  let messages: Leased[] = []
  for (const leased of partitions) {
    const partition = leased.partitionIndex ?? 0
    const leaseEpoch = leased.leaseEpoch ?? 0
    if (leased.errorCode) {
      failures.push({ partition, error: errorOfLeader(leased.errorCode, leased.errorMessage) })
      continue
    }
    const { records, missing } = recordsIn(context, subscription, leased)
    for (const { firstOffset, lastOffset, deliveryCount } of missing) {
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        dropped.push({ partition, offset, deliveryCount, leaseEpoch })
      }
    }
    for (const record of records) {
      const { offset, deliveryCount } = record
      const message = {
        partition,
        offset,
        deliveryCount,
        leaseEpoch,
        record,
        bytes: sizeOf(record),
      }
      const isFiltered = filter !== undefined && !filter(asAttributes(record))
      if (isFiltered || record.timestampMs < oldestMs) {
        counts[isFiltered ? 'filtered' : 'expired']++
        if (isFiltered) dropped.push(message)
        else expired.push(message)
        continue
      }
      messages.push(message)
      if (deliveryCount > maxAttempts) exhausted.push(message)
    }
  }
  if (exhausted.length > 0) {
    // As in Pub/Sub, a message that cannot be forwarded keeps being delivered to subscribers.
    const forwarded = new Set(await writeDeadLetters(context, subscription, exhausted))
    messages = messages.filter((message) => !forwarded.has(message))
    pushAll(dropped, [...forwarded])
  }
  const droppedCount = dropped.length + expired.length
  const drop = () =>
    Promise.all([
      backlogs.trySettle(subscription, dropped, { type: 'reject' }),
      backlogs.trySettle(subscription, expired, { type: 'reject', isLost: true }),
    ])
  return { messages, droppedCount, dropping: droppedCount === 0 ? undefined : drop(), failures }
}

function recordsIn(
  { env }: DeliveryContext,
  { name, topic }: StoredSubscription,
  leased: LeasedPartition,
) {
  const acquiredRecords = (leased.acquired ?? []).map((range) => ({
    firstOffset: toNumber(range.firstOffset ?? 0),
    lastOffset: toNumber(range.lastOffset ?? 0),
    deliveryCount: range.deliveryCount ?? 0,
  }))
  const records = leased.records ? [asBuffer(leased.records)] : []
  const fetched = { partitionIndex: leased.partitionIndex ?? 0, records, acquiredRecords }
  return acquiredRecordsFrom(topic.kafkaTopic, fetched, (batch) =>
    env.logger.warn({ subscription: name, ...batch }, 'Pub/Sub skips a batch that cannot be read'),
  )
}

function filterOf(subscription: StoredSubscription): Filter | undefined {
  if (subscription.filter === '') return undefined
  return filters.getOrInsertComputed(subscription, () => checkFilter(subscription.filter))
}

/** Converts a record's headers to the attributes that a subscriber would see, for the filter. */
function asAttributes(record: ReceivedRecord): Parameters<Filter>[0] {
  const headers = []
  for (const [key, text] of attributesOf(record)) headers.push({ key, value: Buffer.from(text) })
  return { key: null, headers }
}

function sizeOf({ key, value, headers }: ReceivedRecord): number {
  let bytes = (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0)
  return bytes
}
