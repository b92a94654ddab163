import { KIB } from '../../config/keys/row.ts'
import type { TimeBudget } from '../../env/time-budget.ts'
import { baseTimestampOf, isLogAppendTime, maxTimestampOf } from '../../records/batch.ts'
import { buildBatch, type RecordToBuild, recordBytes } from '../../records/build.ts'
import { CodecError, DEFAULT_DECOMPRESSION_LIMITS } from '../../records/codecs/codec.ts'
import { recordsOf } from '../../records/decompress.ts'
import { MAX_OBJECT_BYTES, TooLarge } from './format.ts'

/** A batch ends before the record that would take it above this size. */
const BATCH_BYTES = 128 * KIB

/** Packs records into batches with the offsets 0, 1, 2… Rejects with `TooLarge`. */
export async function packBatches(
  what: string,
  records: Iterable<RecordToBuild>,
  budget: TimeBudget,
): Promise<Buffer[]> {
  const batches: Buffer[] = []
  let open: RecordToBuild[] = []
  let openBytes = 0
  let totalBytes = 0
  let baseOffset = 0
  const close = () => {
    const batch = buildBatch({ records: open, timestampMs: 0, baseOffset })
    totalBytes += batch.length
    if (totalBytes > MAX_OBJECT_BYTES) throw new TooLarge(what)
    batches.push(batch)
    baseOffset += open.length
    open = []
    openBytes = 0
  }
  for (const record of records) {
    const sizeBytes = recordBytes(record, 0, 0)
    if (open.length > 0 && openBytes + sizeBytes > BATCH_BYTES) close()
    open.push(record)
    openBytes += sizeBytes
    if (budget.isOver()) await budget.pause()
  }
  if (open.length > 0) close()
  return batches
}

export interface KeyedRecord extends RecordToBuild {
  readonly key: Buffer
}

/** Yields the records of a batch that have a key, as views of it. Throws `CodecError`. */
export function* keyedRecords(bytes: Buffer, at = 0): Generator<KeyedRecord, undefined> {
  const appendTimeMs = isLogAppendTime(bytes, at) ? maxTimestampOf(bytes, at) : undefined
  const baseTimestampMs = baseTimestampOf(bytes, at)
  const cursor = recordsOf(bytes, at, DEFAULT_DECOMPRESSION_LIMITS)
  while (cursor.next()) {
    const key = cursor.key()
    if (key === null) continue
    const timestampMs = appendTimeMs ?? baseTimestampMs + cursor.timestampDelta
    yield { key, value: cursor.value(), headers: cursor.headers(), timestampMs }
  }
  if (cursor.defect !== undefined) throw new CodecError(cursor.defect)
}
