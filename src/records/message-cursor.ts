import { crc32 } from 'node:zlib'
import { int64At } from './batch.ts'

/**
 * The message formats v0 and v1, which preceded the record batch:
 *
 *      0  int64   offset                  18  int64  timestamp (v1 only)
 *      8  int32   length after byte 12        int32  key length (-1: null), key
 *     12  uint32  CRC-32 from byte 16         int32  value length (-1: null), value
 *     16  int8    magic
 *     17  int8    attributes: codec, in v1 also the timestamp type
 *
 * A compressed message set is the value of a single message, the wrapper. In v0 the inner messages
 * have their final offsets. In v1 their offsets start at 0, and the wrapper has the offset of the
 * last one.
 */
export const MESSAGE_PREFIX_BYTES = 12
export const MESSAGE_HEADER_BYTES: readonly [v0: number, v1: number] = [18, 26]
export const CRC_AT = 12
export const MAGIC_AT = 16
export const ATTRIBUTES_AT = 17
export const TIMESTAMP_AT = 18
export const APPEND_TIME_BIT = 1 << 3

const CODEC_BITS = 0b111
/** Size of the length fields of key and value. */
const LENGTHS_BYTES = 8

/**
 * Iterates over the messages of a set without allocating. The public fields describe the message
 * that `next` moved to, as positions in `bytes`.
 */
export class MessageCursor {
  readonly bytes: Buffer
  index = -1
  magic = 0
  attributes = 0
  /** The message's timestamp, or -1 in format v0, which has none. */
  timestampMs = -1
  /** The reason why `next` returned false before the end. `index` is then the invalid message. */
  defect: string | undefined = undefined
  #start = 0
  #at = 0
  #keyStart = -1
  #keyEnd = -1
  #valueStart = -1
  #valueEnd = -1

  constructor(bytes: Buffer) {
    this.bytes = bytes
  }

  next(): boolean {
    const { bytes } = this
    const start = this.#at
    if (start === bytes.length || this.defect !== undefined) return false
    this.index++
    if (start + ATTRIBUTES_AT >= bytes.length) return this.#broken('a message is incomplete')
    const magic = bytes[start + MAGIC_AT]!
    const end = start + MESSAGE_PREFIX_BYTES + bytes.readInt32BE(start + 8)
    const headerBytes = MESSAGE_HEADER_BYTES[magic]
    if (headerBytes === undefined) return this.#broken('the magic of a message is neither 0 nor 1')
    if (end < start + headerBytes + LENGTHS_BYTES || end > bytes.length) {
      return this.#broken('the length of a message is wrong')
    }
    this.#start = start
    this.magic = magic
    this.attributes = bytes[start + ATTRIBUTES_AT]!
    this.timestampMs = magic === 0 ? -1 : int64At(bytes, start + TIMESTAMP_AT)
    this.#at = start + headerBytes
    this.#keyStart = this.#slice(end)
    this.#keyEnd = this.#at
    this.#valueStart = this.#slice(end)
    this.#valueEnd = this.#at
    if (this.defect !== undefined) return false
    return this.#at === end || this.#broken('the length of a message is wrong')
  }

  get codec(): number {
    return this.attributes & CODEC_BITS
  }

  /** Verifies the checksum, which `next` does not. */
  hasValidCrc(): boolean {
    const checked = this.bytes.subarray(this.#start + MAGIC_AT, this.#at)
    return this.bytes.readUInt32BE(this.#start + CRC_AT) === crc32(checked)
  }

  key(): Buffer | null {
    return this.#keyStart < 0 ? null : this.bytes.subarray(this.#keyStart, this.#keyEnd)
  }

  value(): Buffer | null {
    return this.#valueStart < 0 ? null : this.bytes.subarray(this.#valueStart, this.#valueEnd)
  }

  /** Returns the start of length-prefixed bytes, or -1 for null, and moves past them. */
  #slice(end: number): number {
    const start = this.#at + 4
    const length = start > end ? -2 : this.bytes.readInt32BE(this.#at)
    if (length < -1 || start + length > end) {
      this.#broken('the length of a key or value is wrong')
      return -1
    }
    this.#at = start + Math.max(length, 0)
    return length < 0 ? -1 : start
  }

  #broken(defect: string): false {
    this.defect ??= defect
    return false
  }
}
