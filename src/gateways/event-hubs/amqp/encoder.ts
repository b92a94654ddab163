import { DESCRIPTORS, type DescriptorName, NUMBER_TYPES, type Typed, type Value } from './values.ts'

const EMPTY = Buffer.alloc(0)
const FIRST_BYTES = 512
export const LIST = 0xd0
export const MAP = 0xd1
const ARRAY = 0xf0
const SIGNED_CODES = { long: 0x81, timestamp: 0x83 } as const

/** Writes values one after another. Throws `RangeError` for a number beyond its type. */
export class Encoder {
  length = 0
  #bytes: Buffer = EMPTY
  /** The length of the last output. The next buffer starts at this size, so it rarely grows. */
  #lastLength = 0

  /** Returns what was written, and begins again. */
  take(): Buffer {
    const written = this.#bytes.subarray(0, this.length)
    this.#bytes = EMPTY
    this.#lastLength = this.length
    this.length = 0
    return written
  }

  value(value: Value): this {
    if (value === null) return this.byte(0x40)
    if (typeof value === 'boolean') return this.byte(value ? 0x41 : 0x42)
    if (typeof value === 'string') return this.#text(0xa1, value)
    if (Buffer.isBuffer(value)) return this.#sized(0xa0, value.length).raw(value)
    return Array.isArray(value) ? this.#compound(LIST, value) : this.#typed(value)
  }

  descriptor(name: DescriptorName): this {
    return this.byte(0x00).byte(0x53).byte(DESCRIPTORS[name])
  }

  /** Begins a list or a map. Returns the position of its size field, which `end` fills in. */
  begin(code: number, count: number): number {
    return this.byte(code).uint32(0).uint32(count).length - 8
  }

  end(place: number): this {
    return this.setUint32(place, this.length - place - 4)
  }

  byte(value: number): this {
    const at = this.#reserve(1)
    this.#bytes[at] = value
    return this
  }

  uint32(value: number): this {
    return this.setUint32(this.#reserve(4), value)
  }

  /** Writes a safe integer without the cost of a bigint. */
  int64(type: 'long' | 'timestamp', value: number): this {
    const high = Math.floor(value / 2 ** 32) >>> 0
    return this.byte(SIGNED_CODES[type])
      .uint32(high)
      .uint32(value >>> 0)
  }

  setUint32(at: number, value: number): this {
    this.#bytes.writeUInt32BE(value, at)
    return this
  }

  raw(bytes: Buffer): this {
    const at = this.#reserve(bytes.length)
    this.#bytes.set(bytes, at)
    return this
  }

  #typed(typed: Typed): this {
    switch (typed.type) {
      case 'symbol':
        return this.#text(0xa3, typed.value)
      case 'uuid':
        return this.byte(0x98).raw(typed.value)
      case 'map':
        return this.#compound(MAP, typed.value)
      case 'encoded':
        return this.raw(typed.value)
      case 'described':
        return this.byte(0x00).value(typed.descriptor).value(typed.value)
      case 'ulong': {
        // The SDK for Python reads descriptors only in this form.
        if (typed.value >= 0n && typed.value < 256n)
          return this.byte(0x53).byte(Number(typed.value))
        const at = this.byte(0x80).#reserve(8)
        this.#bytes.writeBigUInt64BE(typed.value, at)
        return this
      }
      case 'long':
      case 'timestamp': {
        const at = this.byte(SIGNED_CODES[typed.type]).#reserve(8)
        this.#bytes.writeBigInt64BE(typed.value, at)
        return this
      }
      case 'uint':
        return typed.value === 0 ? this.byte(0x43) : this.byte(0x70).uint32(typed.value)
      default: {
        const { code, bytes, format } = NUMBER_TYPES[typed.type]
        const at = this.byte(code).#reserve(bytes)
        this.#bytes[`write${format}`](typed.value, at)
        return this
      }
    }
  }

  #compound(code: number, elements: readonly Value[]): this {
    const place = this.begin(code, elements.length)
    for (const element of elements) this.value(element)
    return this.end(place)
  }

  #text(code: number, text: string): this {
    const length = Buffer.byteLength(text)
    const at = this.#sized(code, length).#reserve(length)
    this.#bytes.write(text, at)
    return this
  }

  #sized(shortCode: number, size: number): this {
    return size < 256 ? this.byte(shortCode).byte(size) : this.byte(shortCode + 0x10).uint32(size)
  }

  /** Makes room for `count` bytes, and returns their position. This may replace `#bytes`. */
  #reserve(count: number): number {
    const at = this.length
    this.length += count
    if (this.length > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(
        Math.max(this.length, this.#lastLength, 2 * at) + FIRST_BYTES,
      )
      if (at > 0) this.#bytes.copy(larger, 0, 0, at)
      this.#bytes = larger
    }
    return at
  }
}

export function encode(...values: readonly Value[]): Buffer {
  const encoder = new Encoder()
  for (const value of values) encoder.value(value)
  return encoder.take()
}

/** Encodes an AMQP array. The SDKs for .NET and Go refuse a list where Azure sends an array. */
export function arrayOf(type: 'string' | 'symbol', texts: readonly string[]): Typed {
  const encoder = new Encoder()
  const place = encoder.begin(ARRAY, texts.length)
  encoder.byte(type === 'string' ? 0xb1 : 0xb3)
  for (const text of texts) encoder.uint32(Buffer.byteLength(text)).raw(Buffer.from(text))
  return { type: 'encoded', value: encoder.end(place).take() }
}
