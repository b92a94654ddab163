// A source that is restored from a copy of its disks can reuse both offsets and leader epochs, so
// no fetch shows the divergence. A copy's last batch is therefore compared on each new connection.
import { ErrorCode } from '#protocol'
import type { BrokerConnection } from '../client/broker-connection.ts'
import { hasBatches } from '../client/cleaned-tails.ts'
import { answersOfLeader } from '../client/offsets.ts'
import { byTopic, partitionKey, type TopicPartition } from '../client/topic-partition.ts'
import {
  baseOffsetOf,
  baseSequenceOf,
  HEADER_BYTES,
  lastOffsetOf,
  MAGIC,
  magicOf,
  maxTimestampOf,
  producerIdOf,
  recordCountOf,
  sizeOf,
} from '../records/batch.ts'
import type { TrackedCopy } from './tracked-copy.ts'

/** The bytes of one comparison. They count for the source's quota, which all partitions share. */
const MAX_BYTES = 1024 * 1024
/** A batch of up to this size is fetched at once. A larger one with the right time can wait. */
const SMALL_BYTES = 2 * 1024

/** With neither field, nothing shows that the source has other records than the copy. */
export interface Verdict {
  readonly otherFrom?: number
  readonly errorCode?: number
}

interface LastBatch extends TopicPartition {
  readonly tracked: TrackedCopy
  readonly own: Buffer
}

/** Resolves to a verdict for each copy, except those for which the response had no room. */
export async function compareLastBatches(
  connection: BrokerConnection,
  copies: readonly TrackedCopy[],
): Promise<Map<TrackedCopy, Verdict>> {
  const verdicts = new Map<TrackedCopy, Verdict>()
  const all: LastBatch[] = []
  for (const tracked of copies) {
    const own = await tracked.copy.lastHeader()
    if (own === undefined) verdicts.set(tracked, {})
    else all.push({ topic: tracked.topic, partition: tracked.partition, tracked, own })
  }
  if (all.length === 0) return verdicts
  // A look-up by time fetches nothing. It finds the last batch unless an earlier one has a later time.
  const questions = all.map((last) => ({ ...last, time: Math.max(0, maxTimestampOf(last.own, 0)) }))
  const found = await answersOfLeader(connection, questions, 'read_uncommitted')
  const byKey = new Map(found.map((answer) => [partitionKey(answer), answer]))
  const doubtful = questions.filter(({ time, ...last }) => {
    const { offset = -1, timestampMs } = byKey.get(partitionKey(last)) ?? {}
    const isInBatch = baseOffsetOf(last.own, 0) <= offset && offset <= lastOffsetOf(last.own, 0)
    if (!isInBatch || timestampMs !== time || sizeOf(last.own, 0) <= SMALL_BYTES) return true
    last.tracked.unconfirmed ??= last.own
    verdicts.set(last.tracked, {})
    return false
  })
  return new Map([...verdicts, ...(await byFetch(connection, doubtful))])
}

/** Fetches some of the batches that have only been looked up: other records may have their time. */
export async function confirmBatches(
  connection: BrokerConnection,
  copies: readonly TrackedCopy[],
): Promise<Map<TrackedCopy, Verdict>> {
  const batches = copies.flatMap((tracked): LastBatch[] => {
    const { topic, partition, unconfirmed: own } = tracked
    return own && tracked.comparedOn === connection ? [{ topic, partition, tracked, own }] : []
  })
  const verdicts = new Map(await byFetch(connection, batches))
  for (const [tracked, { errorCode }] of verdicts) {
    if (errorCode === undefined) tracked.unconfirmed = undefined
  }
  return verdicts
}

async function byFetch(connection: BrokerConnection, wanted: readonly LastBatch[]) {
  let bytes = 0
  const asked = wanted.filter(({ own }) => {
    bytes += sizeOf(own, 0)
    return bytes - sizeOf(own, 0) < MAX_BYTES
  })
  if (asked.length === 0) return []
  const topics = byTopic(asked).map(([topic, some]) => ({
    topic,
    partitions: some.map(({ partition, own }) => ({
      partition,
      fetchOffset: lastOffsetOf(own, 0),
      partitionMaxBytes: sizeOf(own, 0),
    })),
  }))
  const request = {
    maxWaitMs: 500,
    minBytes: 1,
    maxBytes: MAX_BYTES,
    topics,
    forgottenTopicsData: [],
  }
  const { responses, throttleTimeMs } = await connection.request('Fetch', request)
  const answers = new Map(
    responses.flatMap(({ topic, partitions }) =>
      partitions.map((one) => [partitionKey({ topic, partition: one.partitionIndex }), one]),
    ),
  )
  // A broker returns the first batch that it finds, whatever its size (KIP-74).
  const hadRoom = throttleTimeMs === 0 && ![...answers.values()].some(hasBatches)
  return asked.flatMap(({ tracked, own }): [TrackedCopy, Verdict][] => {
    const { records, errorCode = ErrorCode.NONE } = answers.get(partitionKey(tracked)) ?? {}
    const theirs = records?.[0]
    if (theirs !== undefined && theirs.length >= HEADER_BYTES)
      return [[tracked, isOther(own, theirs) ? { otherFrom: baseOffsetOf(own, 0) } : {}]]
    // The source has deleted that batch, or ends before it, which the next fetch shows.
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return [[tracked, {}]]
    if (errorCode !== ErrorCode.NONE) return [[tracked, { errorCode }]]
    return hadRoom ? [[tracked, {}]] : []
  })
}

/** Compaction removes batches and records on either side, but keeps a batch's range and producer. */
function isOther(own: Buffer, theirs: Buffer): boolean {
  const differ = (field: (batch: Buffer, at: number) => number) =>
    field(own, 0) !== field(theirs, 0)
  const counts = [own, theirs].map((batch) => recordCountOf(batch, 0))
  const isGone = baseOffsetOf(theirs, 0) > lastOffsetOf(own, 0)
  if (isGone || counts.includes(0) || magicOf(theirs, 0) !== MAGIC) return false
  if ([baseOffsetOf, lastOffsetOf, producerIdOf, baseSequenceOf].some(differ)) return true
  const length = lastOffsetOf(own, 0) - baseOffsetOf(own, 0) + 1
  return counts.every((count) => count === length) && differ(maxTimestampOf)
}
