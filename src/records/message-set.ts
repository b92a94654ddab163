import { ErrorCode } from '#protocol'
import { HEADER_BYTES, NO_TIMESTAMP, stampCrc, writeHeader } from './batch.ts'
import { putRecord, recordBytes } from './build.ts'
import { CodecError, type DecompressionLimits, decompressedLimit } from './codecs/codec.ts'
import { decompress, recompress } from './decompress.ts'
import { APPEND_TIME_BIT, MessageCursor } from './message-cursor.ts'
import type { BatchDefect } from './validate.ts'

export interface MessageSetRules {
  /** Limit on the size of the resulting batch. */
  readonly maxBatchBytes: number
  readonly limits: DecompressionLimits
  /** Compression level, if the records are recompressed with gzip. */
  readonly gzipLevel: number
}

/**
 * Limit on the decompressed size of a wrapper, in multiples of the largest batch. Old producers
 * applied their batch size before compression, so valid requests stay far below it. The limit
 * matters because the records must also be recompressed.
 */
const MAX_DECOMPRESSED_BATCHES = 16
const LZ4 = 3

/**
 * Converts a message set of magic 0 or 1 to a batch of magic 2 with the same codec. Offsets are
 * renumbered, since some old clients set wrong ones inside wrappers. Messages of v0 get the
 * timestamp -1.
 */
export function batchOfMessages(set: Buffer, rules: MessageSetRules): Buffer | BatchDefect {
  try {
    return convert(set, rules)
  } catch (error) {
    if (!(error instanceof CodecError)) throw error
    return invalid(error.message)
  }
}

function convert(set: Buffer, rules: MessageSetRules): Buffer | BatchDefect {
  if (set.length === 0) return invalid('there is no message')
  const first = new MessageCursor(set)
  if (!first.next()) return corrupt(first)
  const { codec } = first
  if (codec === 0) return plainBatch(set, undefined, rules.maxBatchBytes)
  if (set.length > rules.maxBatchBytes) return tooLarge
  if (!first.hasValidCrc()) return wrongCrc
  const wrapped = unwrap(first, rules)
  if (!(wrapped instanceof Buffer)) return wrapped
  if (first.next()) return invalid('a compressed message must be alone', 1)
  if (first.defect !== undefined) return corrupt(first)
  const plain = plainBatch(wrapped, first.magic, Number.POSITIVE_INFINITY)
  return plain instanceof Buffer ? recompress(plain, codec, rules.gzipLevel, rules.limits) : plain
}

function unwrap(wrapper: MessageCursor, rules: MessageSetRules): Buffer | BatchDefect {
  if (wrapper.codec > LZ4) {
    const message = 'this codec is for batches of magic 2'
    return { errorCode: ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, message }
  }
  if (hasAppendTime(wrapper)) return appendTime
  const packed = wrapper.value()
  if (packed === null) return invalid('a compressed message has no value', 0)
  const bound = decompressedLimit(packed.length, rules.limits)
  const maxBytes = Math.min(bound, MAX_DECOMPRESSED_BATCHES * rules.maxBatchBytes)
  return decompress(packed, wrapper.codec, maxBytes)
}

/**
 * Builds an uncompressed batch. Iterates over the set twice, to validate and measure and then to
 * copy, because objects for all messages could take many times the memory of the set. `magic` is
 * that of the wrapper, or undefined.
 */
function plainBatch(
  set: Buffer,
  magic: number | undefined,
  maxBytes: number,
): Buffer | BatchDefect {
  const found = measure(set, magic, maxBytes)
  if ('errorCode' in found) return found
  const { baseTimestampMs, maxTimestampMs, recordCount, sizeBytes } = found
  const batch = Buffer.allocUnsafe(sizeBytes)
  writeHeader(batch, {
    ...{ sizeBytes, codec: 0, logAppendTime: false, transactional: false, control: false },
    ...{ baseOffset: 0, leaderEpoch: -1, lastOffsetDelta: recordCount - 1, recordCount },
    ...{ baseTimestampMs, maxTimestampMs, producerId: -1, producerEpoch: -1, baseSequence: -1 },
  })
  const messages = new MessageCursor(set)
  let at = HEADER_BYTES
  while (messages.next()) {
    const delta = messages.timestampMs - baseTimestampMs
    at = putRecord(batch, at, recordOf(messages), delta, messages.index)
  }
  stampCrc(batch)
  return batch
}

interface Measured {
  readonly baseTimestampMs: number
  readonly maxTimestampMs: number
  readonly recordCount: number
  readonly sizeBytes: number
}

function measure(set: Buffer, magic: number | undefined, maxBytes: number): Measured | BatchDefect {
  const messages = new MessageCursor(set)
  let baseTimestampMs = NO_TIMESTAMP
  let maxTimestampMs = NO_TIMESTAMP
  let sizeBytes = HEADER_BYTES
  while (messages.next()) {
    const { index, timestampMs } = messages
    const defect = defectOf(messages, magic)
    if (defect !== undefined) return defect
    if (index === 0) baseTimestampMs = timestampMs
    maxTimestampMs = Math.max(maxTimestampMs, timestampMs)
    sizeBytes += recordBytes(recordOf(messages), timestampMs - baseTimestampMs, index)
    // The size is checked in the loop, so that no checksums are computed for the rest of a large
    // set.
    if (sizeBytes > maxBytes) return tooLarge
  }
  if (messages.defect !== undefined) return corrupt(messages)
  if (messages.index < 0) return invalid('a compressed message is empty', 0)
  return { baseTimestampMs, maxTimestampMs, recordCount: messages.index + 1, sizeBytes }
}

function defectOf(messages: MessageCursor, magic: number | undefined): BatchDefect | undefined {
  const { index, timestampMs } = messages
  if (!messages.hasValidCrc()) return { ...wrongCrc, batchIndexes: [index] }
  if (messages.codec !== 0) {
    const inside = 'a compressed message contains another one'
    return invalid(magic === undefined ? 'a compressed message must be alone' : inside, index)
  }
  if (magic !== undefined && messages.magic !== magic) {
    return invalid('a message and its wrapper differ in magic', index)
  }
  if (hasAppendTime(messages)) return { ...appendTime, batchIndexes: [index] }
  if (!Number.isSafeInteger(timestampMs)) {
    const message = `the timestamp ${timestampMs} is out of range`
    return { errorCode: ErrorCode.INVALID_TIMESTAMP, message, batchIndexes: [index] }
  }
  return undefined
}

function recordOf(messages: MessageCursor) {
  return { key: messages.key(), value: messages.value() }
}

function hasAppendTime({ magic, attributes }: MessageCursor): boolean {
  return magic === 1 && (attributes & APPEND_TIME_BIT) !== 0
}

const tooLarge: BatchDefect = {
  errorCode: ErrorCode.MESSAGE_TOO_LARGE,
  message: 'the messages are larger than max.message.bytes',
}
const wrongCrc: BatchDefect = {
  errorCode: ErrorCode.CORRUPT_MESSAGE,
  message: 'the checksum of a message is wrong',
}
const appendTime: BatchDefect = {
  errorCode: ErrorCode.INVALID_TIMESTAMP,
  message: 'producers must not set the timestamp type to LogAppendTime',
}

function corrupt({ defect, index }: MessageCursor): BatchDefect {
  const message = defect ?? 'a message is damaged'
  return { errorCode: ErrorCode.CORRUPT_MESSAGE, message, batchIndexes: [index] }
}

function invalid(message: string, batchIndex?: number): BatchDefect {
  const errorCode = ErrorCode.INVALID_RECORD
  if (batchIndex === undefined) return { errorCode, message }
  return { errorCode, message, batchIndexes: [batchIndex] }
}
