import { crc32c } from '../../src/records/crc32c.ts'

/** The fields of a record batch, which may be invalid. */
export interface BatchFields {
  readonly baseOffset?: number
  /** Replaces the correct length. */
  readonly batchLength?: number
  readonly magic?: number
  /** Replaces the correct checksum. */
  readonly crc?: number
  readonly attributes?: number
  readonly lastOffsetDelta?: number
  readonly timestampMs?: number
  readonly producerId?: number
  readonly producerEpoch?: number
  readonly baseSequence?: number
  readonly recordCount?: number
  /** Bytes after the header, used as they are. */
  readonly payload?: Buffer
}

export interface RecordFields {
  readonly key?: Buffer | null
  readonly value?: Buffer | null
  readonly offsetDelta?: number
  /** Replaces the correct length. */
  readonly length?: number
}

/**
 * Builds a batch from the format specification alone, independently of the broker's own code except
 * for the CRC.
 */
export function batchOf(records: readonly RecordFields[], fields: BatchFields = {}): Buffer {
  const payload = fields.payload ?? Buffer.concat(records.map(recordOf))
  const batch = Buffer.alloc(61 + payload.length)
  const timestamp = BigInt(fields.timestampMs ?? Date.now())
  batch.writeBigInt64BE(BigInt(fields.baseOffset ?? 0), 0)
  batch.writeInt32BE(fields.batchLength ?? batch.length - 12, 8)
  batch.writeInt32BE(-1, 12)
  batch.writeInt8(fields.magic ?? 2, 16)
  batch.writeInt16BE(fields.attributes ?? 0, 21)
  batch.writeInt32BE(fields.lastOffsetDelta ?? records.length - 1, 23)
  batch.writeBigInt64BE(timestamp, 27)
  batch.writeBigInt64BE(timestamp, 35)
  batch.writeBigInt64BE(BigInt(fields.producerId ?? -1), 43)
  batch.writeInt16BE(fields.producerEpoch ?? -1, 51)
  batch.writeInt32BE(fields.baseSequence ?? -1, 53)
  batch.writeInt32BE(fields.recordCount ?? records.length, 57)
  payload.copy(batch, 61)
  batch.writeUInt32BE(fields.crc ?? crc32c(batch, 21, batch.length), 17)
  return batch
}

export function recordOf(record: RecordFields, index: number): Buffer {
  const body = Buffer.concat([
    Buffer.from([0]),
    zigzag(0),
    zigzag(record.offsetDelta ?? index),
    bytesOf(record.key ?? null),
    bytesOf(record.value ?? null),
    zigzag(0),
  ])
  return Buffer.concat([zigzag(record.length ?? body.length), body])
}

export function zigzag(value: number): Buffer {
  let rest = ((value << 1) ^ (value >> 31)) >>> 0
  const bytes: number[] = []
  while (rest > 127) {
    bytes.push((rest & 127) | 128)
    rest >>>= 7
  }
  bytes.push(rest)
  return Buffer.from(bytes)
}

function bytesOf(bytes: Buffer | null): Buffer {
  return bytes === null ? zigzag(-1) : Buffer.concat([zigzag(bytes.length), bytes])
}

export const oneRecord: readonly RecordFields[] = [
  { key: Buffer.from('key'), value: Buffer.from('value') },
]
