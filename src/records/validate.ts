import { ErrorCode, Phrase, phrased } from '#protocol'
import {
  attributesOf,
  baseOffsetOf,
  baseSequenceOf,
  codecOf,
  HEADER_BYTES,
  hasHeader,
  hasValidCrc,
  isControl,
  isLogAppendTime,
  isTransactional,
  KNOWN_CLIENT_BITS,
  lastOffsetDeltaOf,
  MAGIC,
  magicOf,
  NO_PRODUCER_ID,
  producerEpochOf,
  producerIdOf,
  recordCountOf,
  sizeOf,
} from './batch.ts'
import { expectedOffsetAt } from './expected-offset-header.ts'
import { MAGIC_AT } from './message-cursor.ts'
import { MIN_RECORD_BYTES, type RecordCursor } from './record-cursor.ts'

/** A defect of a batch, as reported to clients. */
export interface BatchDefect {
  readonly errorCode: ErrorCode
  readonly message: string
  /**
   * Indexes of the invalid records in the batch; undefined if the defect concerns the batch as a
   * whole.
   */
  readonly batchIndexes?: readonly number[]
}

/**
 * Limit on the number of invalid records listed, so that a response cannot be much larger than its
 * request.
 */
export const MAX_RECORD_ERRORS = 10_000

const MAX_SAFE_PRODUCER_ID = Number.MAX_SAFE_INTEGER
const HIGHEST_CODEC = 4

function defect(errorCode: ErrorCode, message: string): BatchDefect {
  return { errorCode, message }
}

const tooShort = defect(ErrorCode.CORRUPT_MESSAGE, 'the batch is shorter than its header')
const noBatch = defect(ErrorCode.INVALID_RECORD, 'there is no batch')
const wrongMagic = defect(ErrorCode.INVALID_RECORD, 'the magic of the batch is not 2')
const wrongLength = defect(ErrorCode.CORRUPT_MESSAGE, 'the length of the batch is wrong')
const secondBatch = defect(ErrorCode.INVALID_RECORD, 'there is more than one batch')
const wrongCrc = defect(ErrorCode.CORRUPT_MESSAGE, 'the checksum of the batch is wrong')

/**
 * Returns the defect of a batch that was corrupted in transport or on disk, if any. `batch` must
 * contain exactly one batch, whose records are not parsed.
 */
export function damageOf(batch: Buffer): BatchDefect | undefined {
  if (batch.length === 0) return noBatch
  if (!hasHeader(batch)) return magicDefectOf(batch) ?? tooShort
  const size = sizeOf(batch, 0)
  if (size < HEADER_BYTES || size > batch.length) return wrongLength
  if (size < batch.length) return secondBatch
  return hasValidCrc(batch, 0) ? undefined : wrongCrc
}

/** Detects a magic other than 2, even in old message sets that are shorter than a batch header. */
export function magicDefectOf(records: Buffer): BatchDefect | undefined {
  return records.length > MAGIC_AT && magicOf(records, 0) !== MAGIC ? wrongMagic : undefined
}

const baseOffsetNotZero = defect(ErrorCode.INVALID_RECORD, 'the base offset must be 0')
const unknownBits = defect(ErrorCode.INVALID_RECORD, 'unknown attributes are set')
const controlBatch = defect(ErrorCode.INVALID_RECORD, 'clients must not write control batches')
const unknownCodec = defect(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, 'the codec is unknown')
const appendTimeBit = defect(
  ErrorCode.INVALID_TIMESTAMP,
  'producers must not set the timestamp type to LogAppendTime',
)
const wrongCount = defect(
  ErrorCode.INVALID_RECORD,
  'the record count and the last offset delta do not match',
)
const countTooLarge = defect(ErrorCode.INVALID_RECORD, 'more records than the batch has room for')
const wrongProducer = defect(
  ErrorCode.INVALID_RECORD,
  'the producer id, producer epoch and base sequence are inconsistent',
)

/** Returns the defect of an intact batch whose header has a value that clients must not send. */
export function clientDefectOf(batch: Buffer): BatchDefect | undefined {
  if (baseOffsetOf(batch, 0) !== 0) return baseOffsetNotZero
  if ((attributesOf(batch, 0) & ~KNOWN_CLIENT_BITS) !== 0) return unknownBits
  if (isControl(batch, 0)) return controlBatch
  const codec = codecOf(batch, 0)
  if (codec > HIGHEST_CODEC) return unknownCodec
  if (isLogAppendTime(batch, 0)) return appendTimeBit
  const count = recordCountOf(batch, 0)
  if (count <= 0 || lastOffsetDeltaOf(batch, 0) !== count - 1) return wrongCount
  // The count is checked before any loop over the records, since the client can choose it freely.
  if (codec === 0 && count > (batch.length - HEADER_BYTES) / MIN_RECORD_BYTES) {
    return countTooLarge
  }
  return hasSoundProducer(batch) ? undefined : wrongProducer
}

function hasSoundProducer(batch: Buffer): boolean {
  const producerId = producerIdOf(batch, 0)
  if (producerId === NO_PRODUCER_ID) return !isTransactional(batch, 0)
  if (producerId < 0 || producerId > MAX_SAFE_PRODUCER_ID) return false
  return producerEpochOf(batch, 0) >= 0 && baseSequenceOf(batch, 0) >= 0
}

export interface Walk {
  readonly defect: BatchDefect | undefined
  readonly maxTimestampDelta: number
  readonly minTimestampDelta: number
  /** Whether a record has the header of a conditional append. */
  readonly isConditional: boolean
}

/** This object is reused for every result, so that the hot path allocates nothing. */
const lastWalk: { -readonly [K in keyof Walk]: Walk[K] } = {
  defect: undefined,
  maxTimestampDelta: 0,
  minTimestampDelta: 0,
  isConditional: false,
}

/**
 * Validates all records: their fields must be well-formed and their offsets consecutive from 0.
 * With `keysRequired` (compacted topics), each needs a key, and the defect lists all records
 * without one: librdkafka and the Java client report to the senders of the other records that
 * theirs were not at fault. Stops at any other defect, such as a record larger than
 * `maxRecordBytes`. The result is reused by the next call.
 */
export function walkRecords(
  cursor: RecordCursor,
  keysRequired: boolean,
  maxRecordBytes = Number.POSITIVE_INFINITY,
): Walk {
  let maxTimestampDelta = Number.NEGATIVE_INFINITY
  let minTimestampDelta = Number.POSITIVE_INFINITY
  lastWalk.defect = undefined
  lastWalk.isConditional = false
  let keyless: number[] | undefined
  while (cursor.next()) {
    if (cursor.offsetDelta !== cursor.index) {
      lastWalk.defect = recordDefect(cursor, 'the offset of the record is wrong')
      return lastWalk
    }
    if (cursor.end - cursor.start > maxRecordBytes) {
      lastWalk.defect = recordDefect(
        cursor,
        'the record is larger than max.decompressed.message.bytes',
      )
      return lastWalk
    }
    if (keysRequired && cursor.keyStart < 0) {
      keyless ??= []
      if (keyless.length < MAX_RECORD_ERRORS) keyless.push(cursor.index)
    }
    if (cursor.headerCount > 0 && expectedOffsetAt(cursor) !== undefined) {
      lastWalk.isConditional = true
    }
    const delta = cursor.timestampDelta
    if (delta > maxTimestampDelta) maxTimestampDelta = delta
    if (delta < minTimestampDelta) minTimestampDelta = delta
  }
  if (cursor.defect !== undefined) lastWalk.defect = recordDefect(cursor, cursor.defect)
  else if (keyless !== undefined)
    lastWalk.defect = recordsDefect(
      keyless,
      phrased(Phrase.keyless, 'a record of a compacted topic must have a key'),
    )
  lastWalk.maxTimestampDelta = maxTimestampDelta
  lastWalk.minTimestampDelta = minTimestampDelta
  return lastWalk
}

function recordDefect(cursor: RecordCursor, message: string): BatchDefect {
  return recordsDefect([Math.max(0, cursor.index)], message)
}

function recordsDefect(batchIndexes: readonly number[], message: string): BatchDefect {
  return { errorCode: ErrorCode.INVALID_RECORD, message, batchIndexes }
}
