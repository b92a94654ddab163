import { isUtf8 } from 'node:buffer'
import { MAX_HASHED_LENGTH, MAX_LONG_NAMES, TOO_MANY_LONG_NAMES } from '../../../base/long-names.ts'
import { invalid } from '../status.ts'
import {
  type Field,
  type Message,
  type MessageName,
  type MessageType,
  NO_ENTRIES,
  NO_ITEMS,
  typeOf,
} from './types.ts'
import { DELIMITED, FIXED_32, FIXED_64, VARINT, wireTypeOf } from './wire-types.ts'

/**
 * The most fields in one request, at all levels, since an empty message takes two bytes on the wire
 * and a hundred in memory. The largest valid request (1,000 messages with 100 attributes) has
 * 304,000.
 */
export const MAX_FIELDS = 400_000

/** Reads Protobuf's binary format. Bytes are views of the input. Throws `StatusError`. */
export function decode<Name extends MessageName>(name: Name, bytes: Buffer): Message<Name> {
  // The cast is safe, because the reader and the type follow the same definition.
  return new Reader(bytes).message(typeOf(name), bytes.length) as Message<Name>
}

type Mutable = Record<string, unknown>

class Reader {
  readonly #bytes: Buffer
  #at = 0
  #fields = 0
  #longNames = 0
  /** The upper 32 bits of the last varint. */
  #high = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  message(type: MessageType, end: number, message: Mutable = { ...type.defaults }): Mutable {
    while (this.#at < end) {
      const tag = this.#tag()
      const wireType = tag & 7
      const field = type.byNumber[tag >>> 3]
      if (field !== undefined && wireType === wireTypeOf(field)) {
        if (field.oneof !== undefined) clearOthers(type, field, message)
        this.#field(field, message, end)
      } else if (field?.isRepeated && wireType === DELIMITED) {
        const last = this.#endOfValue(end)
        while (this.#at < last) {
          this.#count()
          this.#field(field, message, last)
        }
        if (this.#at > last) throw malformed('a list is cut off')
      } else this.#skip(wireType, end)
    }
    if (this.#at > end) throw malformed(`a ${type.name} is cut off`)
    return message
  }

  #field(field: Field, message: Mutable, end: number): void {
    const before = message[field.name]
    const value = this.#value(field, field.isRepeated ? undefined : before, end)
    if (!field.isRepeated) message[field.name] = value
    else if (before !== NO_ITEMS && Array.isArray(before)) before.push(value)
    else message[field.name] = [value]
  }

  #value(field: Field, before: unknown, end: number): unknown {
    switch (field.kind) {
      case 'string':
        return this.#string(end)
      case 'bytes': {
        const last = this.#endOfValue(end)
        const bytes = this.#bytes.subarray(this.#at, last)
        this.#at = last
        return bytes
      }
      case 'message':
        // A message field that occurs twice is merged into its earlier value, `before`.
        return this.message(field.of, this.#endOfValue(end), before as Mutable | undefined)
      case 'map':
        return this.#entry(before instanceof Map && before !== NO_ENTRIES ? before : new Map(), end)
      case 'unserved': {
        const last = this.#endOfValue(end)
        const hasContent = last > this.#at
        this.#at = last
        return before === true || hasContent
      }
      case 'bool':
        return (this.#varint() | this.#high) !== 0
      case 'int32':
        return this.#varint() | 0
      case 'int64':
        return this.#varint() + this.#high * 2 ** 32
      case 'enum': {
        const number = this.#varint() | 0
        return field.of[number] ?? number
      }
    }
  }

  #entry(map: Map<string, string>, limit: number): Map<string, string> {
    const end = this.#endOfValue(limit)
    let key = ''
    let value = ''
    while (this.#at < end) {
      const tag = this.#tag()
      if (tag === ((1 << 3) | DELIMITED)) key = this.#string(end)
      else if (tag === ((2 << 3) | DELIMITED)) value = this.#string(end)
      else this.#skip(tag & 7, end)
    }
    if (this.#at > end) throw malformed('an entry of a map is cut off')
    if (key.length > MAX_HASHED_LENGTH && ++this.#longNames > MAX_LONG_NAMES) {
      throw invalid(`The request has ${TOO_MANY_LONG_NAMES}.`)
    }
    return map.set(key, value)
  }

  #string(limit: number): string {
    const end = this.#endOfValue(limit)
    const text = this.#bytes.toString('utf8', this.#at, end)
    if (text.includes('\ufffd') && !isUtf8(this.#bytes.subarray(this.#at, end))) {
      throw malformed('a string is not UTF-8')
    }
    this.#at = end
    return text
  }

  #tag(): number {
    this.#count()
    const tag = this.#varint()
    if (tag < 8 || this.#high !== 0) throw malformed('a field has an invalid number')
    return tag
  }

  #count(): void {
    if (++this.#fields > MAX_FIELDS) throw invalid(`A request has at most ${MAX_FIELDS} fields.`)
  }

  #skip(wireType: number, end: number): void {
    if (wireType === VARINT) this.#varint()
    else if (wireType === DELIMITED) this.#at = this.#endOfValue(end)
    else if (wireType === FIXED_64) this.#at += 8
    else if (wireType === FIXED_32) this.#at += 4
    else throw malformed(`a field has the wire type ${wireType}`)
  }

  #endOfValue(limit: number): number {
    const end = this.#varint() + this.#at
    if (end > limit || this.#high !== 0) throw malformed('a field is cut off')
    return end
  }

  /** Reads a varint. Returns its lower 32 bits as unsigned, and leaves the rest in `#high`. */
  #varint(): number {
    let low = 0
    let high = 0
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = this.#bytes[this.#at++]
      if (byte === undefined) break
      const bits = byte & 0x7f
      if (shift < 32) low |= bits << shift
      if (shift >= 28) high |= shift === 28 ? bits >>> 4 : bits << (shift - 32)
      if (byte < 0x80) {
        this.#high = high
        return low >>> 0
      }
    }
    throw malformed('a number is cut off or too long')
  }
}

function clearOthers({ fields, defaults }: MessageType, field: Field, message: Mutable): void {
  for (const { name, oneof } of fields) {
    if (oneof === field.oneof && name !== field.name) message[name] = defaults[name]
  }
}

function malformed(reason: string): Error {
  return invalid(`The request is not valid Protobuf: ${reason}.`)
}
