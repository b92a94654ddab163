import { inMemory } from '#protocol'
import type { RequestContext } from '../../broker/api/request-context.ts'
import {
  baseOffsetOf,
  HEADER_BYTES,
  lastOffsetOf,
  recordCountOf,
  sizeOf,
} from '../../records/batch.ts'
import { visibleBatches } from '../check/batches.ts'
import type { ChaosLog } from './chaos-log.ts'
import type { Member, Position } from './group-state.ts'
import type { Reading } from './reading.ts'

/** The first version of Fetch whose records are in batches. */
export const FIRST_VERSION_WITH_BATCHES = 4

/**
 * Counts the records that a member is sent now, and notes in its position where they end. Returns
 * whether its group has not been sent all of them before.
 */
export function countDelivery(
  log: ChaosLog,
  context: RequestContext,
  member: Member,
  reading: Reading,
): boolean {
  const { topic, name, fetched } = reading
  const position = member.group.at(name)
  const { fetchOffset } = fetched.target
  const bytes = Buffer.concat(fetched.records.map(inMemory))
  const hasBatches = context.apiVersion >= FIRST_VERSION_WITH_BATCHES
  const batches = hasBatches
    ? visibleBatches(bytes, fetched.abortedTransactions ?? []).map((at) => ({
        from: baseOffsetOf(bytes, at),
        to: lastOffsetOf(bytes, at) + 1,
        count: recordCountOf(bytes, at),
      }))
    : [{ from: fetchOffset, to: fetched.highWatermark, count: Infinity }]
  const end = hasBatches ? endOf(bytes, fetchOffset) : fetched.highWatermark
  const between = (low: number, high: number) =>
    batches.reduce((sum, { from, to, count }) => {
      const offsets = Math.min(to, high) - Math.max(from, low, fetchOffset)
      return sum + Math.min(Math.max(offsets, 0), count)
    }, 0)
  const { sentEnd, repeatsFrom, repeatsUpTo } = position
  const records = between(sentEnd, end)
  const repeated = between(repeatsFrom, Math.min(repeatsUpTo, sentEnd))
  position.sentEnd = Math.max(sentEnd, end)
  if (repeated > 0) position.repeatsFrom = Math.min(repeatsUpTo, sentEnd, end)
  position.uncommittedRepeats += repeated
  if (records + repeated > 0) log.countDelivery(member.groupId, topic, records, repeated)
  // Markers and aborted records are no reason for a rebalance.
  if (records > 0) position.recordsEnd = batches.at(-1)!.to
  return records > 0
}

/**
 * Takes the records below a committed offset from those that were sent again, and returns their
 * number. A gap in the offsets above it, as from a marker, leaves a record to a later commit.
 */
export function takeCommittedRepeats(position: Position, offset: number): number {
  const { uncommittedRepeats, repeatsFrom, recordsEnd } = position
  const above = Math.max(Math.min(repeatsFrom, recordsEnd) - offset, 0)
  position.uncommittedRepeats = Math.min(uncommittedRepeats, above)
  return uncommittedRepeats - position.uncommittedRepeats
}

/** Returns the offset after the last whole batch. */
function endOf(bytes: Buffer, fetchOffset: number): number {
  let end = fetchOffset
  for (let at = 0; at + HEADER_BYTES <= bytes.length; at += sizeOf(bytes, at)) {
    if (sizeOf(bytes, at) < HEADER_BYTES || at + sizeOf(bytes, at) > bytes.length) break
    end = lastOffsetOf(bytes, at) + 1
  }
  return end
}
