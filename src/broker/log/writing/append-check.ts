import { ErrorCode } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { MAX_RECORD_BYTES, NO_LIMIT } from '../../../config/keys/row.ts'
import { validatesSchemas } from '../../../config/schema-validation.ts'
import type { TopicConfig } from '../../../config/topic-config.ts'
import {
  baseTimestampOf,
  codecOf,
  HEADER_BYTES,
  isLogAppendTime,
  maxTimestampOf,
  NO_TIMESTAMP,
  recordCountOf,
  stampCrc,
  stampLogAppendTime,
  stampMaxTimestamp,
} from '../../../records/batch.ts'
import {
  CodecError,
  DecompressionLimitError,
  type DecompressionLimits,
} from '../../../records/codecs/codec.ts'
import { codecByName } from '../../../records/codecs/codecs.ts'
import { lz4 } from '../../../records/codecs/lz4.ts'
import { snappy } from '../../../records/codecs/snappy.ts'
import { compressedAs, decompressWithin, recordsOf } from '../../../records/decompress.ts'
import { RecordCursor } from '../../../records/record-cursor.ts'
import { walkUsualRecords } from '../../../records/usual-records.ts'
import {
  type BatchDefect,
  clientDefectOf,
  damageOf,
  MAX_RECORD_ERRORS,
  type Walk,
  walkRecords,
} from '../../../records/validate.ts'
import { noteFindings } from './plain-records.ts'

const tooLarge: BatchDefect = {
  errorCode: ErrorCode.MESSAGE_TOO_LARGE,
  message: 'the batch is larger than max.message.bytes',
}
const largerThanSegment: BatchDefect = {
  errorCode: ErrorCode.RECORD_LIST_TOO_LARGE,
  message: 'the batch is larger than segment.bytes',
}
const LIMIT_HINT = ' (ottla.decompression.max.bytes, ottla.decompression.max.ratio)'

// A check takes a millisecond or two up to these sizes: `LARGE` of the batch, `QUICKLY` of its
// decompressed records. `FAST` is for LZ4 and snappy.
const LARGE_FROM_BYTES = 32 * 1024
const FAST_LARGE_FROM_BYTES = 512 * 1024
const QUICKLY_CONVERTED_BYTES = 256 * 1024
const QUICKLY_CHECKED_BYTES = 1024 * 1024
const FAST_QUICKLY_CHECKED_BYTES = 4 * 1024 * 1024

/** What a batch is checked against: the topic's config, and the time of arrival. */
export interface AppendRules {
  config: TopicConfig
  nowMs: number
  /** As in `Clock`. A record with the real date is not from the future. */
  fakedBackMs?: number | undefined
  limits: DecompressionLimits
  readonly validatesCompressed: boolean
}

/**
 * The defect of a batch, or the batch as it is to be stored: the same memory, unless the topic
 * requires another compression type.
 */
export type Admission = Buffer | BatchDefect

/** Validates a batch from a client. */
export function admit(batch: Buffer, rules: AppendRules): Admission {
  try {
    return headerDefectOf(batch, rules.config) ?? admitRecords(batch, rules)
  } catch (error) {
    return defectOf(error)
  }
}

/** Returns an earlier result of `admit`, with `nowMs` as its LogAppendTime if it has one. */
export function admitAgain(admitted: Admission, nowMs: number): Admission {
  if (!Buffer.isBuffer(admitted) || !isLogAppendTime(admitted, 0)) return admitted
  // The append time is stamped again, so that the times of a log do not go backwards.
  stampLogAppendTime(admitted, nowMs)
  stampCrc(admitted)
  return admitted
}

/** Reports whether a codec may be needed to admit the batch. */
export function mayNeedCodec(batch: Buffer, config: TopicConfig): boolean {
  if (batch.length < HEADER_BYTES) return false
  return codecOf(batch, 0) !== 0 || codecWantedFor(batch, config) !== 0
}

/**
 * Reports whether the size of the batch shows that its check takes much longer than passing it to
 * another thread. `mayNeedCodec` must be true.
 */
export function isLarge(batch: Buffer, rules: AppendRules): boolean {
  const { config } = rules
  if (batch.length < LARGE_FROM_BYTES || oversizeOf(batch, config) !== undefined) return false
  if (isConverted(batch, config)) return true
  if (!rules.validatesCompressed && !needsRecords(config)) return false
  return !hasFastCodec(batch) || batch.length >= FAST_LARGE_FROM_BYTES
}

function hasFastCodec(batch: Buffer): boolean {
  const codec = codecOf(batch, 0)
  return codec === lz4.id || codec === snappy.id
}

/**
 * Like `admit`, but returns undefined and leaves the batch unchanged if the batch or its
 * decompressed records are large. `mayNeedCodec` must be true.
 */
export function admitIfQuick(batch: Buffer, rules: AppendRules): Admission | undefined {
  if (isLarge(batch, rules)) return undefined
  const { config, limits } = rules
  const checkedBytes = hasFastCodec(batch) ? FAST_QUICKLY_CHECKED_BYTES : QUICKLY_CHECKED_BYTES
  const maxBytes = isConverted(batch, config) ? QUICKLY_CONVERTED_BYTES : checkedBytes
  if (limits.maxBytes <= maxBytes) return admit(batch, rules)
  try {
    const quick = { ...rules, limits: { ...limits, maxBytes } }
    return headerDefectOf(batch, config) ?? admitRecords(batch, quick)
  } catch (error) {
    return error instanceof DecompressionLimitError ? undefined : defectOf(error)
  }
}

function headerDefectOf(batch: Buffer, config: TopicConfig): BatchDefect | undefined {
  return oversizeOf(batch, config) ?? damageOf(batch) ?? clientDefectOf(batch)
}

/** Turns a codec's error into the defect of a batch. Rethrows any other error. */
function defectOf(error: unknown): BatchDefect {
  if (!(error instanceof CodecError)) throw error
  const hint = error instanceof DecompressionLimitError ? LIMIT_HINT : ''
  return { errorCode: ErrorCode.INVALID_RECORD, message: error.message + hint }
}

function codecWantedFor(batch: Buffer, config: TopicConfig): number {
  const wanted = config['compression.type']
  return wanted === 'producer' ? codecOf(batch, 0) : (codecByName(wanted)?.id ?? 0)
}

function isConverted(batch: Buffer, config: TopicConfig): boolean {
  return codecWantedFor(batch, config) !== codecOf(batch, 0)
}

function oversizeOf(batch: Buffer, config: TopicConfig): BatchDefect | undefined {
  if (batch.length > config['max.message.bytes']) return tooLarge
  return batch.length > config['segment.bytes'] ? largerThanSegment : undefined
}

/**
 * Checks the records, and decompresses them for that. A batch that keeps its codec keeps the bytes
 * of its producer.
 */
function admitRecords(batch: Buffer, rules: AppendRules): Buffer | BatchDefect {
  const { config, limits, validatesCompressed } = rules
  const codec = codecOf(batch, 0)
  const codecWanted = codecWantedFor(batch, config)
  if (codec === 0) return admitPlain(batch, undefined, codecWanted, rules)
  if (!validatesCompressed && codec === codecWanted && !needsRecords(config)) {
    return admitTimestamps(batch, baseTimestampOf(batch, 0), maxTimestampOf(batch, 0), rules)
  }
  const decompressed = decompressWithin(
    limits,
    batch.subarray(HEADER_BYTES),
    codec,
    validatesCompressed,
  )
  const admitted = admitPlain(batch, decompressed, codecWanted, rules)
  if (!Buffer.isBuffer(admitted) || !keepsRecords(config)) bigBuffers.release(decompressed)
  return admitted
}

/**
 * Checks the uncompressed records of a batch, which are in `decompressed` if it is compressed. Only
 * the batch's `Findings` may keep a reference to that buffer.
 */
function admitPlain(
  batch: Buffer,
  decompressed: Buffer | undefined,
  codecWanted: number,
  rules: AppendRules,
): Buffer | BatchDefect {
  const { config } = rules
  const base = baseTimestampOf(batch, 0)
  const count = recordCountOf(batch, 0)
  const keysRequired = requiresKeys(config)
  const walk =
    decompressed === undefined
      ? walkPlain(batch, HEADER_BYTES, count, keysRequired, batch.length)
      : walkPlain(decompressed, 0, count, keysRequired, config['max.decompressed.message.bytes'])
  if (walk.defect !== undefined) return walk.defect
  const earliestMs = base + walk.minTimestampDelta
  const latestMs = base + walk.maxTimestampDelta
  const admitted = admitTimestamps(batch, earliestMs, latestMs, rules)
  if (!Buffer.isBuffer(admitted)) return admitted
  const stored = withCodec(codecWanted, admitted, decompressed, config)
  const records = decompressed !== undefined && keepsRecords(config) ? decompressed : undefined
  const { isConditional } = walk
  if (Buffer.isBuffer(stored) && (records !== undefined || isConditional)) {
    noteFindings(stored, { records, isConditional })
  }
  return stored
}

function withCodec(
  codec: number,
  batch: Buffer,
  decompressed: Buffer | undefined,
  config: TopicConfig,
): Admission {
  if (codecOf(batch, 0) === codec) return batch
  const plain = decompressed ?? batch.subarray(HEADER_BYTES)
  const stored = compressedAs(codec, plain, batch, levelOf(config['compression.type'], config))
  // The size is checked again, since the new codec may compress less well.
  return oversizeOf(stored, config) ?? stored
}

function requiresKeys(config: TopicConfig): boolean {
  return config['cleanup.policy'].includes('compact')
}

/** Reports whether the topic has rules for the records that are applied after `admit`. */
function keepsRecords(config: TopicConfig): boolean {
  return config['ottla.key.index'] || validatesSchemas(config)
}

/** Reports whether the topic has a rule that the header of a batch cannot answer. */
function needsRecords(config: TopicConfig): boolean {
  return (
    keepsRecords(config) ||
    requiresKeys(config) ||
    // The header has the largest timestamp of the records, not the smallest.
    config['message.timestamp.before.max.ms'] < NO_LIMIT ||
    config['max.decompressed.message.bytes'] < MAX_RECORD_BYTES
  )
}

const cursor = new RecordCursor(Buffer.alloc(0), 0, 0, 0)
const nothing = Buffer.alloc(0)

/** Checks the uncompressed records from `start` to the end of `bytes`. */
function walkPlain(
  bytes: Buffer,
  start: number,
  count: number,
  keysRequired: boolean,
  maxRecordBytes: number,
): Walk {
  const usual =
    bytes.length <= maxRecordBytes ? walkUsualRecords(bytes, start, count, keysRequired) : undefined
  if (usual !== undefined) return usual
  cursor.reset(bytes, start, bytes.length, count)
  const walk = walkRecords(cursor, keysRequired, maxRecordBytes)
  // The cursor is reused, and must not keep the memory of the batch alive.
  cursor.reset(nothing, 0, 0, 0)
  return walk
}

export function levelOf(codec: string, config: TopicConfig): number {
  if (codec === 'gzip') return config['compression.gzip.level']
  if (codec === 'lz4') return config['compression.lz4.level']
  return config['compression.zstd.level']
}

/**
 * Checks or sets the timestamps of a batch whose records lie between `earliestMs` and `latestMs`.
 */
function admitTimestamps(
  batch: Buffer,
  earliestMs: number,
  latestMs: number,
  rules: AppendRules,
): Buffer | BatchDefect {
  const { config, nowMs, fakedBackMs = 0 } = rules
  if (config['message.timestamp.type'] === 'LogAppendTime') {
    stampLogAppendTime(batch, nowMs)
    stampCrc(batch)
    return batch
  }
  const earliestAllowedMs = nowMs - config['message.timestamp.before.max.ms']
  const latestAllowedMs = nowMs + fakedBackMs + config['message.timestamp.after.max.ms']
  if (earliestMs < earliestAllowedMs || latestMs > latestAllowedMs) {
    const batchIndexes = recordsOutside(batch, earliestAllowedMs, latestAllowedMs, rules)
    // Records without a timestamp look too early, but are allowed.
    if (batchIndexes.length > 0 || latestMs > latestAllowedMs) {
      const message = `the timestamp lies outside of [${earliestAllowedMs}, ${latestAllowedMs}]`
      return { errorCode: ErrorCode.INVALID_TIMESTAMP, message, batchIndexes }
    }
  }
  // The header's largest timestamp is corrected: the time index and retention rely on it, and some
  // producers set it wrongly.
  if (latestMs !== maxTimestampOf(batch, 0) && Number.isSafeInteger(latestMs)) {
    stampMaxTimestamp(batch, latestMs)
    stampCrc(batch)
  }
  return batch
}

/** Returns the indexes of the records whose timestamp is not allowed. */
function recordsOutside(
  batch: Buffer,
  earliestAllowedMs: number,
  latestAllowedMs: number,
  rules: AppendRules,
): number[] {
  const base = baseTimestampOf(batch, 0)
  const records = recordsOf(batch, 0, rules.limits)
  const batchIndexes: number[] = []
  while (batchIndexes.length < MAX_RECORD_ERRORS && records.next()) {
    const timestampMs = base + records.timestampDelta
    const isAllowed = timestampMs >= earliestAllowedMs && timestampMs <= latestAllowedMs
    if (!isAllowed && timestampMs !== NO_TIMESTAMP) batchIndexes.push(records.index)
  }
  return batchIndexes
}
