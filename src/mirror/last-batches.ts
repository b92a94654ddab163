// A source that is restored from a copy of its disks can reuse both offsets and leader epochs, so
// no fetch shows the divergence. Each new connection therefore compares the copies' last batches.
import { ErrorCode } from '#protocol'
import { pushAll } from '../base/push-all.ts'
import type { BrokerConnection } from '../client/broker-connection.ts'
import { hasBatches } from '../client/cleaned-tails.ts'
import { byTopic, partitionKey } from '../client/topic-partition.ts'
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

type Verdict = readonly [tracked: TrackedCopy, otherFrom: number | undefined]

/**
 * Resolves to the offset from which the source has other records than a copy, or to undefined for
 * it if nothing shows that. It leaves out the copies for which the response had no room.
 */
export async function compareLastBatches(
  connection: BrokerConnection,
  copies: readonly TrackedCopy[],
  maxBytes: number,
): Promise<Verdict[]> {
  const verdicts: Verdict[] = []
  const asked = []
  let bytes = 0
  for (const tracked of copies) {
    if (bytes >= maxBytes) break
    const own = await tracked.copy.lastHeader()
    if (own === undefined) verdicts.push([tracked, undefined])
    else asked.push({ topic: tracked.topic, partition: tracked.partition, tracked, own })
    bytes += own ? sizeOf(own, 0) : 0
  }
  if (asked.length === 0) return verdicts
  const topics = byTopic(asked).map(([topic, some]) => ({
    topic,
    partitions: some.map(({ partition, own }) => ({
      partition,
      fetchOffset: lastOffsetOf(own, 0),
      partitionMaxBytes: sizeOf(own, 0),
    })),
  }))
  const request = { maxWaitMs: 500, minBytes: 1, maxBytes, topics, forgottenTopicsData: [] }
  const { responses, throttleTimeMs } = await connection.request('Fetch', request)
  const answers = new Map(
    responses.flatMap(({ topic, partitions }) =>
      partitions.map((one) => [partitionKey({ topic, partition: one.partitionIndex }), one]),
    ),
  )
  // A broker returns the first batch that it finds, whatever its size (KIP-74).
  const hadRoom = throttleTimeMs === 0 && ![...answers.values()].some(hasBatches)
  const answered = asked.flatMap(({ tracked, own }): Verdict[] => {
    const answer = answers.get(partitionKey(tracked))
    const theirs = answer?.records?.[0]
    if (theirs !== undefined && theirs.length >= HEADER_BYTES)
      return [[tracked, isOther(own, theirs) ? baseOffsetOf(own, 0) : undefined]]
    const isRefused = answer !== undefined && answer.errorCode !== ErrorCode.NONE
    return hadRoom || isRefused ? [[tracked, undefined]] : []
  })
  pushAll(verdicts, answered)
  return verdicts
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
