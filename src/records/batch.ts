import { crc32c } from './crc32c.ts'

/**
 * Functions that read and change record batches (magic 2) in place. All take a buffer and the
 * position of the batch in it, and none allocates.
 *
 *      0  int64   base offset             35  int64  max timestamp
 *      8  int32   length after byte 12    43  int64  producer id (-1: none)
 *     12  int32   partition leader epoch  51  int16  producer epoch
 *     16  int8    magic                   53  int32  base sequence
 *     17  uint32  CRC-32C from byte 21    57  int32  record count
 *     21  int16   attributes              61         records, compressed together by any codec
 *     23  int32   last offset delta
 *     27  int64   base timestamp
 *
 * The checksum does not cover base offset and leader epoch, so the leader can set them without
 * computing a new one.
 */
export const HEADER_BYTES = 61
/** Base offset and length: the bytes needed to determine the size of a batch. */
export const LENGTH_PREFIX_BYTES = 12
export const MAGIC = 2
export const NO_PRODUCER_ID = -1
export const NO_TIMESTAMP = -1

export const LENGTH = 8
export const LEADER_EPOCH = 12
export const MAGIC_BYTE = 16
export const CRC = 17
export const CHECKSUMMED = 21
const ATTRIBUTES = 21
export const LAST_OFFSET_DELTA = 23
const BASE_TIMESTAMP = 27
const MAX_TIMESTAMP = 35
const PRODUCER_ID = 43
const PRODUCER_EPOCH = 51
const BASE_SEQUENCE = 53
const RECORD_COUNT = 57

const CODEC_BITS = 0b111
const LOG_APPEND_TIME_BIT = 1 << 3
const TRANSACTIONAL_BIT = 1 << 4
const CONTROL_BIT = 1 << 5
const DELETE_HORIZON_BIT = 1 << 6

/** Attributes that a client may set: codec, timestamp type, transactional, control. */
export const KNOWN_CLIENT_BITS = 0b111111

const TWO_TO_32 = 4294967296

// Indexed reads are several times faster than Buffer's own methods. The caller must ensure that the
// header is complete. The `produce-…` loads of bench/scenarios.ts measure this path.

function int16At(bytes: Buffer, position: number): number {
  return ((bytes[position]! << 24) | (bytes[position + 1]! << 16)) >> 16
}

export function int32At(bytes: Buffer, position: number): number {
  return (
    (bytes[position]! << 24) |
    (bytes[position + 1]! << 16) |
    (bytes[position + 2]! << 8) |
    bytes[position + 3]!
  )
}

/** Reads an int64, exactly up to 2^53. Larger values are only suitable for comparisons. */
export function int64At(bytes: Buffer, position: number): number {
  return int32At(bytes, position) * TWO_TO_32 + (int32At(bytes, position + 4) >>> 0)
}

export function putInt64(bytes: Buffer, position: number, value: number): void {
  const low = value >>> 0
  bytes.writeInt32BE((value - low) / TWO_TO_32, position)
  bytes.writeUInt32BE(low, position + 4)
}

export function baseOffsetOf(bytes: Buffer, position: number): number {
  return int64At(bytes, position)
}

/**
 * Size of the whole batch, including the length prefix. Can be any number if the bytes are damaged.
 */
export function sizeOf(bytes: Buffer, position: number): number {
  return int32At(bytes, position + LENGTH) + LENGTH_PREFIX_BYTES
}

export function leaderEpochOf(bytes: Buffer, position: number): number {
  return int32At(bytes, position + LEADER_EPOCH)
}

export function magicOf(bytes: Buffer, position: number): number {
  return bytes[position + MAGIC_BYTE]!
}

/** Reports whether a client's records begin with a whole header, whose fields may then be read. */
export function hasHeader(records: Buffer): boolean {
  return records.length >= HEADER_BYTES && magicOf(records, 0) === MAGIC
}

export function attributesOf(bytes: Buffer, position: number): number {
  return int16At(bytes, position + ATTRIBUTES)
}

export function codecOf(bytes: Buffer, position: number): number {
  return attributesOf(bytes, position) & CODEC_BITS
}

export function isLogAppendTime(bytes: Buffer, position: number): boolean {
  return (attributesOf(bytes, position) & LOG_APPEND_TIME_BIT) !== 0
}

export function isTransactional(bytes: Buffer, position: number): boolean {
  return (attributesOf(bytes, position) & TRANSACTIONAL_BIT) !== 0
}

export function isControl(bytes: Buffer, position: number): boolean {
  return (attributesOf(bytes, position) & CONTROL_BIT) !== 0
}

/**
 * Time after which the tombstones or markers of the batch may be removed (KIP-534), or -1 if it is
 * not set yet. It is stored as the base timestamp, so the records' timestamp deltas are relative to
 * it.
 */
export function deleteHorizonOf(bytes: Buffer, position: number): number {
  const isSet = (attributesOf(bytes, position) & DELETE_HORIZON_BIT) !== 0
  return isSet ? baseTimestampOf(bytes, position) : NO_TIMESTAMP
}

export function lastOffsetDeltaOf(bytes: Buffer, position: number): number {
  return int32At(bytes, position + LAST_OFFSET_DELTA)
}

/** Offset of the last record, even if compaction has removed that record. */
export function lastOffsetOf(bytes: Buffer, position: number): number {
  return int64At(bytes, position) + int32At(bytes, position + LAST_OFFSET_DELTA)
}

export function baseTimestampOf(bytes: Buffer, position: number): number {
  return int64At(bytes, position + BASE_TIMESTAMP)
}

export function maxTimestampOf(bytes: Buffer, position: number): number {
  return int64At(bytes, position + MAX_TIMESTAMP)
}

/**
 * Returns the timestamp of a record. With LogAppendTime, all records of a batch have the same one.
 */
export function recordTimestampOf(bytes: Buffer, position: number, timestampDelta: number): number {
  return isLogAppendTime(bytes, position)
    ? maxTimestampOf(bytes, position)
    : baseTimestampOf(bytes, position) + timestampDelta
}

export function producerIdOf(bytes: Buffer, position: number): number {
  return int64At(bytes, position + PRODUCER_ID)
}

export function producerEpochOf(bytes: Buffer, position: number): number {
  return int16At(bytes, position + PRODUCER_EPOCH)
}

/**
 * Sequence of the first record; -1 in batches without sequences (markers, offsets committed in a
 * transaction).
 */
export function baseSequenceOf(bytes: Buffer, position: number): number {
  return int32At(bytes, position + BASE_SEQUENCE)
}

/** Returns the sequence of the last record. Sequences wrap to 0 after 2147483647. */
export function lastSequenceOf(bytes: Buffer, position: number): number {
  const base = int32At(bytes, position + BASE_SEQUENCE)
  return (base + int32At(bytes, position + LAST_OFFSET_DELTA)) % 2147483648
}

export function recordCountOf(bytes: Buffer, position: number): number {
  return int32At(bytes, position + RECORD_COUNT)
}

export function crcOf(bytes: Buffer, position: number): number {
  return int32At(bytes, position + CRC) >>> 0
}

export function hasValidCrc(bytes: Buffer, position: number): boolean {
  const end = position + sizeOf(bytes, position)
  return crcOf(bytes, position) === crc32c(bytes, position + CHECKSUMMED, end)
}

// The functions below write to the batch at the start of `bytes`.

export function stampOffset(bytes: Buffer, baseOffset: number, leaderEpoch: number): void {
  putInt64(bytes, 0, baseOffset)
  bytes.writeInt32BE(leaderEpoch, LEADER_EPOCH)
}

/** Makes `timestampMs` the timestamp of every record in the batch. `stampCrc` must follow. */
export function stampLogAppendTime(bytes: Buffer, timestampMs: number): void {
  bytes.writeInt16BE(attributesOf(bytes, 0) | LOG_APPEND_TIME_BIT, ATTRIBUTES)
  putInt64(bytes, MAX_TIMESTAMP, timestampMs)
}

export function stampMaxTimestamp(bytes: Buffer, timestampMs: number): void {
  putInt64(bytes, MAX_TIMESTAMP, timestampMs)
}

/** Sets the producer id. `stampCrc` must follow. */
export function stampProducerId(bytes: Buffer, producerId: number): void {
  putInt64(bytes, PRODUCER_ID, producerId)
}

/** The records' timestamp deltas must be relative to `horizonMs`. `stampCrc` must follow. */
export function stampDeleteHorizon(bytes: Buffer, horizonMs: number): void {
  bytes.writeInt16BE(attributesOf(bytes, 0) | DELETE_HORIZON_BIT, ATTRIBUTES)
  putInt64(bytes, BASE_TIMESTAMP, horizonMs)
}

/** Clears the delete horizon flag, but keeps the base timestamp. `stampCrc` must follow. */
export function stampNoDeleteHorizon(bytes: Buffer): void {
  bytes.writeInt16BE(attributesOf(bytes, 0) & ~DELETE_HORIZON_BIT, ATTRIBUTES)
}

/**
 * Sets the record count after records were removed; the offsets do not change. `stampCrc` must
 * follow.
 */
export function stampRecordCount(bytes: Buffer, count: number): void {
  bytes.writeInt32BE(count, RECORD_COUNT)
}

/** Lets the batch end earlier, after its last records were removed. `stampCrc` must follow. */
export function stampLastOffsetDelta(bytes: Buffer, delta: number): void {
  bytes.writeInt32BE(delta, LAST_OFFSET_DELTA)
}

/** Turns the batch into a header without records. `stampCrc` must follow. */
export function stampEmpty(bytes: Buffer): void {
  stampNoDeleteHorizon(bytes)
  putInt64(bytes, BASE_TIMESTAMP, NO_TIMESTAMP)
  stampPacking(bytes, HEADER_BYTES, 0)
  stampRecordCount(bytes, 0)
}

/** Sets size and codec after the records were recompressed. `stampCrc` must follow. */
export function stampPacking(bytes: Buffer, sizeBytes: number, codec: number): void {
  bytes.writeInt32BE(sizeBytes - LENGTH_PREFIX_BYTES, LENGTH)
  const attributes = (attributesOf(bytes, 0) & ~CODEC_BITS) | codec
  bytes.writeInt16BE(attributes, ATTRIBUTES)
}

export function stampCrc(bytes: Buffer): void {
  const end = sizeOf(bytes, 0)
  bytes.writeUInt32BE(crc32c(bytes, CHECKSUMMED, end), CRC)
}

export interface BatchHeader {
  readonly sizeBytes: number
  readonly codec: number
  readonly logAppendTime: boolean
  readonly transactional: boolean
  readonly control: boolean
  readonly baseOffset: number
  readonly leaderEpoch: number
  readonly lastOffsetDelta: number
  readonly baseTimestampMs: number
  readonly maxTimestampMs: number
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly recordCount: number
}

/** Writes all fields except the checksum, which `stampCrc` sets once the records are written. */
export function writeHeader(bytes: Buffer, header: BatchHeader): void {
  putInt64(bytes, 0, header.baseOffset)
  bytes.writeInt32BE(header.sizeBytes - LENGTH_PREFIX_BYTES, LENGTH)
  bytes.writeInt32BE(header.leaderEpoch, LEADER_EPOCH)
  bytes.writeInt8(MAGIC, MAGIC_BYTE)
  const attributes =
    header.codec |
    (header.logAppendTime ? LOG_APPEND_TIME_BIT : 0) |
    (header.transactional ? TRANSACTIONAL_BIT : 0) |
    (header.control ? CONTROL_BIT : 0)
  bytes.writeInt16BE(attributes, ATTRIBUTES)
  bytes.writeInt32BE(header.lastOffsetDelta, LAST_OFFSET_DELTA)
  putInt64(bytes, BASE_TIMESTAMP, header.baseTimestampMs)
  putInt64(bytes, MAX_TIMESTAMP, header.maxTimestampMs)
  putInt64(bytes, PRODUCER_ID, header.producerId)
  bytes.writeInt16BE(header.producerEpoch, PRODUCER_EPOCH)
  bytes.writeInt32BE(header.baseSequence, BASE_SEQUENCE)
  bytes.writeInt32BE(header.recordCount, RECORD_COUNT)
}
