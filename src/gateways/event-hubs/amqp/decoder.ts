import { isUtf8 } from 'node:buffer'
import { decodeError } from './amqp-error.ts'
import {
  type DescriptorName,
  descriptorNamed,
  NUMBER_TYPES,
  type NumberType,
  nameOfDescriptor,
  type Value,
} from './values.ts'

const MAX_DEPTH = 100

const NUMBERS = new Map(
  // `Object.keys` forgets the type of the keys.
  (Object.keys(NUMBER_TYPES) as NumberType[]).map((type) => {
    const { code, bytes, format } = NUMBER_TYPES[type]
    return [Number(code), { type, bytes, read: `read${format}` as const }]
  }),
)

/** Reads values one after another. Binaries share the memory of the input. Throws `AmqpError`. */
export class Decoder {
  at = 0
  readonly #bytes: Buffer
  /** How many more elements may be read. Array elements can take no bytes, so size is no limit. */
  #elementsLeft: number

  constructor(bytes: Buffer) {
    this.#bytes = bytes
    this.#elementsLeft = bytes.length
  }

  get isAtEnd(): boolean {
    return this.at === this.#bytes.length
  }

  value(depth = 0): Value {
    return this.#valueOf(this.#byte(), depth)
  }

  /** Reads the descriptor of a described value. The next call of `value` reads the value itself. */
  descriptor(): DescriptorName | undefined {
    if (this.#byte() !== 0x00) return undefined
    const code = this.#byte()
    return code === 0x53 ? descriptorNamed(this.#byte()) : nameOfDescriptor(this.#valueOf(code, 0))
  }

  #valueOf(code: number, depth: number): Value {
    if (depth > MAX_DEPTH) throw decodeError(`A value has more than ${MAX_DEPTH} levels.`)
    switch (code) {
      case 0x00: {
        const descriptor = this.value(depth + 1)
        return { type: 'described', descriptor, value: this.value(depth + 1) }
      }
      case 0x45:
        return []
      case 0xa0:
      case 0xb0:
        return this.#slice(this.#size(code))
      case 0xa1:
      case 0xb1:
        return this.#text(this.#size(code))
      case 0xa3:
      case 0xb3:
        return { type: 'symbol', value: this.#text(this.#size(code)) }
      case 0xc0:
      case 0xd0:
        return this.#elements(code, depth)
      case 0xc1:
      case 0xd1: {
        const value = this.#elements(code, depth)
        if (value.length % 2 !== 0) throw decodeError('A map has a key without a value.')
        return { type: 'map', value }
      }
      case 0xe0:
      case 0xf0: {
        const start = this.at - 1
        const elements = this.#elements(code, depth)
        return { type: 'encoded', value: this.#bytes.subarray(start, this.at), elements }
      }
      default:
        return this.#ofFixedSize(code)
    }
  }

  #ofFixedSize(code: number): Value {
    const bytes = this.#bytes
    switch (code) {
      case 0x40:
        return null
      case 0x41:
      case 0x42:
        return code === 0x41
      case 0x56:
        return this.#byte() !== 0
      case 0x43:
      case 0x52:
        return { type: 'uint', value: code === 0x43 ? 0 : this.#byte() }
      case 0x44:
      case 0x53:
        return { type: 'ulong', value: code === 0x44 ? 0n : BigInt(this.#byte()) }
      case 0x54:
        return { type: 'int', value: bytes.readInt8(this.#skip(1)) }
      case 0x55:
        return { type: 'long', value: BigInt(bytes.readInt8(this.#skip(1))) }
      case 0x80:
        return { type: 'ulong', value: bytes.readBigUInt64BE(this.#skip(8)) }
      case 0x81:
        return { type: 'long', value: bytes.readBigInt64BE(this.#skip(8)) }
      case 0x83:
        return { type: 'timestamp', value: bytes.readBigInt64BE(this.#skip(8)) }
      case 0x98:
        return { type: 'uuid', value: this.#slice(16) }
      case 0x74:
      case 0x84:
      case 0x94: {
        const start = this.#skip(4 << ((code >> 4) - 7)) - 1
        return { type: 'encoded', value: bytes.subarray(start, this.at) }
      }
      default: {
        const row = NUMBERS.get(code)
        if (row === undefined) throw decodeError(`0x${code.toString(16)} is not a type of AMQP.`)
        return { type: row.type, value: bytes[row.read](this.#skip(row.bytes)) }
      }
    }
  }

  /** Reads a list, a map, or an array, whose elements share one code. */
  #elements(code: number, depth: number): Value[] {
    const end = this.#size(code) + this.at
    const count = this.#size(code)
    this.#elementsLeft -= count
    if (this.#elementsLeft < 0) throw decodeError('A value has more elements than bytes.')
    let shared = code >= 0xe0 && this.at < end ? this.#byte() : undefined
    for (; shared === 0x00; shared = this.#byte()) this.value(depth + 1)
    const elements: Value[] = []
    while (elements.length < count) elements.push(this.#valueOf(shared ?? this.#byte(), depth + 1))
    if (this.at !== end) throw decodeError('The size of a value is not that of its elements.')
    return elements
  }

  #size(code: number): number {
    return (code & 0x10) === 0 ? this.#byte() : this.#bytes.readUInt32BE(this.#skip(4))
  }

  #text(length: number): string {
    const start = this.#skip(length)
    const text = this.#bytes.toString('utf8', start, this.at)
    if (!text.includes('\ufffd') || isUtf8(this.#bytes.subarray(start, this.at))) return text
    throw decodeError('A string is not in UTF-8.')
  }

  #slice(length: number): Buffer {
    return this.#bytes.subarray(this.#skip(length), this.at)
  }

  #byte(): number {
    return this.#bytes[this.#skip(1)]!
  }

  /** Skips `length` bytes, and returns the position at which they begin. */
  #skip(length: number): number {
    if (this.at + length > this.#bytes.length) throw decodeError('A value is incomplete.')
    this.at += length
    return this.at - length
  }
}

/** Reads bytes that are exactly one value. */
export function decode(bytes: Buffer): Value {
  const decoder = new Decoder(bytes)
  const value = decoder.value()
  if (!decoder.isAtEnd) throw decodeError('More bytes follow a value.')
  return value
}
