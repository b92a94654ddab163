import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
  UnreadableMetadataRecord,
} from '#protocol'
import {
  baseOffsetOf,
  codecOf,
  HEADER_BYTES,
  hasValidCrc,
  isControl,
  LENGTH_PREFIX_BYTES,
  lastOffsetOf,
  leaderEpochOf,
  MAGIC,
  magicOf,
  recordCountOf,
  sizeOf,
} from '../../records/batch.ts'
import { buildBatch } from '../../records/build.ts'
import { RecordCursor } from '../../records/record-cursor.ts'
import type { ControlRecord } from './control-records.ts'
import { DamagedMetadataLog, MetadataLogError } from './metadata-log-error.ts'

/**
 * Builds one atomic batch of the metadata log: a Kafka record batch in which each value is a framed
 * protobuf record.
 */
export function metadataBatch(
  records: readonly MetadataRecord[],
  timestampMs: number,
  encoded: readonly Buffer[] = records.map(encodeMetadataRecord),
): Buffer {
  return buildBatch({ records: encoded.map((value) => ({ key: null, value })), timestampMs })
}

/** A complete batch with a valid checksum. */
export interface MetadataBatch {
  readonly baseOffset: number
  /** The offset after the batch's last record. */
  readonly endOffset: number
  readonly epoch: number
  readonly bytes: Buffer
  /** The batch's control records, which only a control batch has. */
  readonly control: readonly ControlRecord[]
  /** Decodes the records on demand. Throws `MetadataLogError`. */
  records(): readonly MetadataRecord[]
}

/** Yields the batches in `bytes`. Throws `MetadataLogError` at the first damaged one. */
export function* metadataBatches(bytes: Buffer, where: string): Generator<MetadataBatch> {
  let position = 0
  while (position < bytes.length) {
    const sizeBytes = bytes.length - position < LENGTH_PREFIX_BYTES ? 0 : sizeOf(bytes, position)
    if (
      sizeBytes < HEADER_BYTES ||
      position + sizeBytes > bytes.length ||
      magicOf(bytes, position) !== MAGIC ||
      codecOf(bytes, position) !== 0 ||
      !hasValidCrc(bytes, position)
    ) {
      throw new DamagedMetadataLog(`${where} is damaged: no valid batch at byte ${position}`)
    }
    yield batchOf(bytes.subarray(position, position + sizeBytes), where)
    position += sizeBytes
  }
}

function batchOf(bytes: Buffer, where: string): MetadataBatch {
  const baseOffset = baseOffsetOf(bytes, 0)
  const isControlBatch = isControl(bytes, 0)
  return {
    baseOffset,
    endOffset: lastOffsetOf(bytes, 0) + 1,
    epoch: leaderEpochOf(bytes, 0),
    bytes,
    control: isControlBatch ? controlRecords(bytes, where) : [],
    records: () => (isControlBatch ? [] : recordsOf(bytes, where)),
  }
}

function recordsOf(bytes: Buffer, where: string): MetadataRecord[] {
  const records: MetadataRecord[] = []
  for (const cursor of each(bytes, where)) {
    const place = `${where}, offset ${baseOffsetOf(bytes, 0) + cursor.index}`
    records.push(decodeRecord(cursor.value(), place))
  }
  return records
}

function controlRecords(bytes: Buffer, where: string): ControlRecord[] {
  const records: ControlRecord[] = []
  for (const cursor of each(bytes, where)) {
    const offset = baseOffsetOf(bytes, 0) + cursor.index
    const key = cursor.key()
    const value = cursor.value()
    if (key === null || key.length < 4 || value === null || value.length < 2) {
      throw new MetadataLogError(`${where}, offset ${offset}: a broken control record`)
    }
    records.push({ offset, type: key.readInt16BE(2), value, headers: cursor.headers() })
  }
  return records
}

function* each(bytes: Buffer, where: string): Generator<RecordCursor> {
  const cursor = new RecordCursor(bytes, HEADER_BYTES, bytes.length, recordCountOf(bytes, 0))
  while (cursor.next()) yield cursor
  if (cursor.defect !== undefined) {
    throw new MetadataLogError(`${where}, offset ${baseOffsetOf(bytes, 0)}: ${cursor.defect}`)
  }
}

function decodeRecord(value: Buffer | null, where: string): MetadataRecord {
  try {
    return decodeMetadataRecord(value ?? Buffer.alloc(0))
  } catch (error) {
    if (!(error instanceof UnreadableMetadataRecord)) throw error
    throw new MetadataLogError(`${where}: ${error.message}`, { cause: error })
  }
}
