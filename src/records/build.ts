import { HEADER_BYTES, NO_PRODUCER_ID, NO_TIMESTAMP, stampCrc, writeHeader } from './batch.ts'

export interface RecordToBuild {
  readonly key: Buffer | null
  readonly value: Buffer | null
  /** The record's timestamp. It defaults to the `timestampMs` of the batch. */
  readonly timestampMs?: number
  readonly headers?: readonly { readonly key: string; readonly value: Buffer | null }[]
}

export interface BatchToBuild {
  readonly records: readonly RecordToBuild[]
  readonly timestampMs: number
  /** Control batches are written by brokers and hidden from applications. */
  readonly control?: boolean
  readonly transactional?: boolean
  readonly producerId?: number
  readonly producerEpoch?: number
  readonly baseSequence?: number
  readonly baseOffset?: number
  readonly leaderEpoch?: number
}

/**
 * Builds an uncompressed batch, for records that the broker itself writes. `recompressed` can
 * compress it.
 */
export function buildBatch(batch: BatchToBuild): Buffer {
  const { records, timestampMs } = batch
  const baseTimestampMs = records[0]?.timestampMs ?? timestampMs
  let sizeBytes = HEADER_BYTES
  let maxTimestampMs = NO_TIMESTAMP
  for (let index = 0; index < records.length; index++) {
    const record = records[index]!
    const recordTimestampMs = record.timestampMs ?? timestampMs
    maxTimestampMs = Math.max(maxTimestampMs, recordTimestampMs)
    sizeBytes += recordBytes(record, recordTimestampMs - baseTimestampMs, index)
  }
  const bytes = Buffer.allocUnsafe(sizeBytes)
  writeHeader(bytes, {
    sizeBytes,
    codec: 0,
    logAppendTime: false,
    transactional: batch.transactional ?? false,
    control: batch.control ?? false,
    baseOffset: batch.baseOffset ?? 0,
    leaderEpoch: batch.leaderEpoch ?? -1,
    lastOffsetDelta: records.length - 1,
    baseTimestampMs,
    maxTimestampMs,
    producerId: batch.producerId ?? NO_PRODUCER_ID,
    producerEpoch: batch.producerEpoch ?? -1,
    baseSequence: batch.baseSequence ?? -1,
    recordCount: records.length,
  })
  let at = HEADER_BYTES
  for (let index = 0; index < records.length; index++) {
    const record = records[index]!
    const timestampDelta = (record.timestampMs ?? timestampMs) - baseTimestampMs
    at = putRecord(bytes, at, record, timestampDelta, index)
  }
  stampCrc(bytes)
  return bytes
}

/** The most offsets that one batch can span. */
const MAX_BATCH_OFFSETS = 2 ** 31 - 1

/** Builds a batch without records that ends before `endOffset`, as compaction leaves them. */
export function buildEmptyBatch(offset: number, endOffset: number, leaderEpoch = -1): Buffer {
  const baseOffset = Math.max(offset, endOffset - MAX_BATCH_OFFSETS)
  const bytes = Buffer.allocUnsafe(HEADER_BYTES)
  writeHeader(bytes, {
    sizeBytes: HEADER_BYTES,
    codec: 0,
    logAppendTime: false,
    transactional: false,
    control: false,
    baseOffset,
    leaderEpoch,
    lastOffsetDelta: endOffset - 1 - baseOffset,
    baseTimestampMs: NO_TIMESTAMP,
    maxTimestampMs: NO_TIMESTAMP,
    producerId: NO_PRODUCER_ID,
    producerEpoch: -1,
    baseSequence: -1,
    recordCount: 0,
  })
  stampCrc(bytes)
  return bytes
}

export function recordBytes(
  record: RecordToBuild,
  timestampDelta: number,
  offsetDelta: number,
): number {
  const body = bodyBytes(record, timestampDelta, offsetDelta)
  return varintBytes(body) + body
}

function bodyBytes(record: RecordToBuild, timestampDelta: number, offsetDelta: number): number {
  const headers = record.headers ?? []
  let bytes = 1 + varintBytes(timestampDelta) + varintBytes(offsetDelta)
  bytes += sliceBytes(record.key) + sliceBytes(record.value) + varintBytes(headers.length)
  for (const { key, value } of headers) {
    const keyBytes = Buffer.byteLength(key)
    bytes += varintBytes(keyBytes) + keyBytes + sliceBytes(value)
  }
  return bytes
}

/** Writes a record and returns the position after it. */
export function putRecord(
  bytes: Buffer,
  start: number,
  record: RecordToBuild,
  timestampDelta: number,
  offsetDelta: number,
): number {
  const headers = record.headers ?? []
  let at = putVarint(bytes, start, bodyBytes(record, timestampDelta, offsetDelta))
  bytes[at++] = 0
  at = putVarint(bytes, at, timestampDelta)
  at = putVarint(bytes, at, offsetDelta)
  at = putSlice(bytes, at, record.key)
  at = putSlice(bytes, at, record.value)
  at = putVarint(bytes, at, headers.length)
  for (const { key, value } of headers) {
    at = putVarint(bytes, at, Buffer.byteLength(key))
    at += bytes.write(key, at, 'utf8')
    at = putSlice(bytes, at, value)
  }
  return at
}

function sliceBytes(slice: Buffer | null): number {
  return slice === null ? 1 : varintBytes(slice.length) + slice.length
}

function putSlice(bytes: Buffer, at: number, slice: Buffer | null): number {
  if (slice === null) return putVarint(bytes, at, -1)
  const start = putVarint(bytes, at, slice.length)
  return start + slice.copy(bytes, start)
}

/** Zigzag encoding, which keeps small numbers of either sign short. */
function zigzag(value: number): number {
  return value >= 0 ? value * 2 : value * -2 - 1
}

export function varintBytes(value: number): number {
  let rest = zigzag(value)
  let count = 1
  while (rest > 127) {
    rest = Math.floor(rest / 128)
    count++
  }
  return count
}

export function putVarint(bytes: Buffer, start: number, value: number): number {
  let rest = zigzag(value)
  let at = start
  while (rest > 127) {
    bytes[at++] = (rest % 128) | 128
    rest = Math.floor(rest / 128)
  }
  bytes[at++] = rest
  return at
}
