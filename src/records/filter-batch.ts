import {
  baseTimestampOf,
  codecOf,
  HEADER_BYTES,
  isLogAppendTime,
  sizeOf,
  stampCrc,
  stampDeleteHorizon,
  stampEmpty,
  stampMaxTimestamp,
  stampNoDeleteHorizon,
  stampPacking,
  stampRecordCount,
} from './batch.ts'
import { putVarint, varintBytes } from './build.ts'
import { codecById } from './codecs/codecs.ts'
import type { RecordCursor } from './record-cursor.ts'

/** Maximum size of a record length. */
const VARINT_BYTES = 5
/** Maximum size of a timestamp delta. */
const VARLONG_BYTES = 10

/**
 * The records of a batch to keep, as positions in its uncompressed records. Reused for all batches.
 */
export class KeptRecords {
  count = 0
  bytes = 0
  maxTimestampDelta = Number.NEGATIVE_INFINITY
  readonly #starts: number[] = []
  readonly #ends: number[] = []
  readonly #deltas: number[] = []

  clear(): void {
    this.count = 0
    this.bytes = 0
    this.maxTimestampDelta = Number.NEGATIVE_INFINITY
  }

  /** Keeps the current record of the cursor. */
  add(cursor: RecordCursor): void {
    this.#starts[this.count] = cursor.start
    this.#ends[this.count] = cursor.end
    this.#deltas[this.count] = cursor.timestampDelta
    this.count++
    this.bytes += cursor.end - cursor.start
    if (cursor.timestampDelta > this.maxTimestampDelta) {
      this.maxTimestampDelta = cursor.timestampDelta
    }
  }

  /** Returns the kept records, unchanged. */
  copy(source: Buffer): Buffer {
    const target = Buffer.allocUnsafe(this.bytes)
    let filled = 0
    for (let record = 0; record < this.count; record++) {
      const start = this.#starts[record]!
      // Adjacent records share a copy, since the call costs more than their bytes.
      while (record + 1 < this.count && this.#starts[record + 1] === this.#ends[record]) record++
      filled += source.copy(target, filled, start, this.#ends[record]!)
    }
    return target
  }

  /** Returns the kept records with `shiftMs` subtracted from their timestamp deltas. */
  copyShifted(source: Buffer, shiftMs: number): Buffer {
    const room = this.bytes + this.count * (VARINT_BYTES + VARLONG_BYTES)
    const target = Buffer.allocUnsafe(room)
    let filled = 0
    for (let record = 0; record < this.count; record++) {
      const attributesAt = behindVarint(source, this.#starts[record]!)
      const restAt = behindVarint(source, attributesAt + 1)
      const end = this.#ends[record]!
      const delta = this.#deltas[record]! - shiftMs
      filled = putVarint(target, filled, 1 + varintBytes(delta) + end - restAt)
      target[filled++] = source[attributesAt]!
      filled = putVarint(target, filled, delta)
      filled += source.copy(target, filled, restAt, end)
    }
    return target.subarray(0, filled)
  }
}

function behindVarint(bytes: Buffer, start: number): number {
  let at = start
  while (bytes[at]! > 127) at++
  return at + 1
}

/**
 * Returns the batch at `position` with only the kept records. Offsets, producer and sequence do not
 * change. `source` has the uncompressed records, `horizonMs` is the new delete horizon or undefined
 * to keep the old one, and `level` is the compression level.
 */
export function filteredBatch(
  bytes: Buffer,
  position: number,
  source: Buffer,
  kept: KeptRecords,
  horizonMs: number | undefined,
  level: number,
): Buffer {
  const baseTimestampMs = baseTimestampOf(bytes, position)
  const plain =
    horizonMs === undefined
      ? kept.copy(source)
      : kept.copyShifted(source, horizonMs - baseTimestampMs)
  const codecId = codecOf(bytes, position)
  const records = codecById(codecId)?.compress(plain, level) ?? plain
  const batch = Buffer.allocUnsafe(HEADER_BYTES + records.length)
  bytes.copy(batch, 0, position, position + HEADER_BYTES)
  records.copy(batch, HEADER_BYTES)
  stampPacking(batch, batch.length, codecId)
  stampRecordCount(batch, kept.count)
  if (!isLogAppendTime(batch, 0)) {
    stampMaxTimestamp(batch, baseTimestampMs + kept.maxTimestampDelta)
  }
  if (horizonMs !== undefined) stampDeleteHorizon(batch, horizonMs)
  stampCrc(batch)
  return batch
}

export function withoutHorizon(bytes: Buffer, position: number): Buffer {
  const batch = Buffer.from(bytes.subarray(position, position + sizeOf(bytes, position)))
  stampNoDeleteHorizon(batch)
  stampCrc(batch)
  return batch
}

/** Returns the header alone, which preserves the offsets and the last sequence of the producer. */
export function stripRecords(bytes: Buffer, position: number): Buffer {
  const batch = Buffer.from(bytes.subarray(position, position + HEADER_BYTES))
  stampEmpty(batch)
  stampCrc(batch)
  return batch
}
