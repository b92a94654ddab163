/** The errors that an `AvroReader` throws. Each of its users has a class and words of its own. */
export interface AvroRefusals {
  readonly errorClass: new (message: string) => Error
  readonly earlyEnd: string
  /** The message for a negative length. The default is `earlyEnd`. */
  readonly negativeLength?: string
}

/** The ten bytes of the longest varint hold this many bits. */
const MAX_VARINT_BITS = 70

/** Reads the numbers and the runs of bytes of which Avro's binary encoding consists. */
export class AvroReader<Bytes extends Uint8Array = Buffer> {
  readonly bytes: Bytes
  at = 0
  readonly #refusals: AvroRefusals

  constructor(bytes: Bytes, refusals: AvroRefusals) {
    this.bytes = bytes
    this.#refusals = refusals
  }

  get rest(): number {
    return this.bytes.length - this.at
  }

  /** Skips bytes, and returns the position at which they begin. */
  skip(length: number): number {
    const { at } = this
    if (length < 0 || at + length > this.bytes.length) {
      const { errorClass, earlyEnd, negativeLength = earlyEnd } = this.#refusals
      throw new errorClass(length < 0 ? negativeLength : earlyEnd)
    }
    this.at = at + length
    return at
  }

  /**
   * Reads a zigzag varint, and refuses one of more than `bits` bits. The result is exact up to
   * 2^52, which is beyond any length or index.
   */
  number(bits: 32 | 64 | typeof MAX_VARINT_BITS): number {
    const first = this.bytes[this.skip(1)]!
    // Most numbers have one byte, and need no floating-point arithmetic.
    if (first < 128) return (first >> 1) ^ -(first & 1)
    let value = first & 127
    for (let left = bits - 7, factor = 128, byte = first; byte >= 128; left -= 7, factor *= 128) {
      byte = this.bytes[this.skip(1)]!
      if (left <= 7 && byte >> left !== 0) {
        const limit = bits === MAX_VARINT_BITS ? '10 bytes' : `${bits} bits`
        throw new this.#refusals.errorClass(`a number has more than ${limit}`)
      }
      value += (byte & 127) * factor
    }
    return (first & 1) === 0 ? value / 2 : -(value + 1) / 2
  }

  /** Reads a long exactly, and drops the bits that overflow. Up to seven bytes give a `number`. */
  long(): number | bigint {
    const start = this.at
    const value = this.number(MAX_VARINT_BITS)
    if (this.at - start <= 7) return value
    let bits = 0n
    for (let at = this.at - 1; at >= start; at--)
      bits = (bits << 7n) | BigInt(this.bytes[at]! & 127)
    return BigInt.asIntN(64, (bits >> 1n) ^ -(bits & 1n))
  }
}
