import type { GroupConfig } from '../../config/group-config.ts'
import type { TopicConfig } from '../../config/topic-config.ts'
import { baseOffsetOf, recordTimestampOf } from '../../records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../records/codecs/codec.ts'
import { recordsOrDefect } from '../../records/decompress.ts'
import type { RecordCursor } from '../../records/record-cursor.ts'
import type { Inspected } from './delivery.ts'

const DELIVER_AT = 'ottla-deliver-at'
/** A delay may use up this fraction of `retention.ms`, which leaves time to deliver the record. */
const SHARE_OF_RETENTION = 0.9

/** Returns how long after its timestamp a record may be delayed; 0 if the header is ignored. */
export function maxDelayMs(config: TopicConfig): number {
  const allowedMs = config['ottla.delivery.max.delay.ms']
  const retentionMs = config['retention.ms']
  if (retentionMs < 0 || !config['cleanup.policy'].includes('delete')) return allowedMs
  return Math.min(allowedMs, Math.floor(retentionMs * SHARE_OF_RETENTION))
}

/** Returns the pause after a failed delivery, which doubles with each. */
export function backoffMs(config: GroupConfig, deliveryCount: number): number {
  const firstMs = config['ottla.share.retry.backoff.ms']
  if (firstMs === 0) return 0
  const maxMs = Math.max(firstMs, config['ottla.share.retry.backoff.max.ms'])
  return Math.min(maxMs, firstMs * 2 ** (deliveryCount - 1))
}

/** Yields the readable records of the batch at `start`, from an offset on. */
export function* inspectRecords(
  chunk: Buffer,
  start: number,
  from: number,
  { nowMs, maxDelayMs }: { readonly nowMs: number; readonly maxDelayMs: number },
): Generator<Inspected> {
  const baseOffset = baseOffsetOf(chunk, start)
  const cursor = recordsOrDefect(chunk, start, DEFAULT_DECOMPRESSION_LIMITS)
  while (cursor.next()) {
    const offset = baseOffset + cursor.offsetDelta
    if (offset < from) continue
    const timestampMs = recordTimestampOf(chunk, start, cursor.timestampDelta)
    const atMs = maxDelayMs === 0 ? 0 : Math.min(deliverAtMs(cursor), timestampMs + maxDelayMs)
    yield { offset, key: cursor.key(), notBeforeMs: atMs > nowMs ? atMs : 0 }
  }
}

/** Returns the time in the `ottla-deliver-at` header, or 0 if it is missing or not a number. */
function deliverAtMs(cursor: RecordCursor): number {
  if (cursor.headerCount === 0) return 0
  const value = cursor.headers().findLast(({ key }) => key === DELIVER_AT)?.value
  const text = value?.toString('latin1', 0, 32).trim() ?? ''
  return /^\d+(\.\d+)?$/.test(text) ? Math.ceil(Number(text)) : 0
}
