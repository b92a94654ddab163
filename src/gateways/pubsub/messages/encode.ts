import {
  type Draft,
  type Field,
  type Fields,
  type MessageName,
  type MessageType,
  typeOf,
} from './types.ts'
import { DELIMITED, wireTypeOf } from './wire-types.ts'

/** Up to this length, a loop copies a string faster than a call into Node. */
const SHORT_STRING = 48

/** Writes Protobuf's binary format. */
export function encode<Name extends MessageName>(name: Name, message: Draft<Name>): Buffer {
  return encodeFields(typeOf(name), message)
}

/** Encodes a message of any type, behind `headroom` bytes that the caller fills. */
export function encodeFields(type: MessageType, message: Fields, headroom = 0): Buffer {
  const writer = new Writer()
  writer.message(type, message)
  writer.begin(headroom)
  writer.message(type, message)
  return writer.bytes
}

const UNSIZED = Buffer.alloc(0)

/**
 * Encodes a message in two passes. The first only counts, and notes the lengths that the second has
 * to write ahead of their content.
 */
class Writer {
  bytes = UNSIZED
  #at = 0
  readonly #lengths: number[] = []
  #next = 0

  begin(headroom: number): void {
    this.bytes = Buffer.allocUnsafe(headroom + this.#at)
    this.#at = headroom
  }

  message({ fields, defaults }: MessageType, message: Fields): void {
    for (const field of fields) {
      const value = message[field.name]
      if (value === undefined || value === defaults[field.name]) continue
      if (Array.isArray(value)) for (const item of value) this.#field(field, item)
      else if (value instanceof Map) for (const [key, text] of value) this.#entry(field, key, text)
      else if (field.kind !== 'unserved') this.#field(field, value)
    }
  }

  #field(field: Field, value: unknown): void {
    this.#varint((field.number << 3) | wireTypeOf(field))
    if (field.kind === 'message') {
      const slot = this.#open()
      // The type `Draft` guarantees that this value is a message.
      this.message(field.of, value as Fields)
      this.#close(slot)
    } else if (typeof value === 'string') {
      if (field.kind === 'enum') this.#varint(field.of.indexOf(value))
      else this.#string(value)
    } else if (value instanceof Uint8Array) {
      this.#varint(value.length)
      if (this.bytes !== UNSIZED) this.bytes.set(value, this.#at)
      this.#at += value.length
    } else this.#varint(Number(value))
  }

  #entry({ number }: Field, key: string, value: string): void {
    this.#varint((number << 3) | DELIMITED)
    const slot = this.#open()
    this.#byte((1 << 3) | DELIMITED)
    this.#string(key)
    this.#byte((2 << 3) | DELIMITED)
    this.#string(value)
    this.#close(slot)
  }

  #open(): number {
    if (this.bytes === UNSIZED) return this.#lengths.push(this.#at) - 1
    this.#varint(this.#lengths[this.#next++]!)
    return -1
  }

  #close(slot: number): void {
    if (slot < 0) return
    const length = this.#at - this.#lengths[slot]!
    this.#lengths[slot] = length
    this.#varint(length)
  }

  #string(text: string): void {
    const { bytes } = this
    if (bytes === UNSIZED) this.#lengths.push(Buffer.byteLength(text))
    const length = bytes === UNSIZED ? this.#lengths.at(-1)! : this.#lengths[this.#next++]!
    this.#varint(length)
    const at = this.#at
    this.#at += length
    if (bytes === UNSIZED) return
    if (length > SHORT_STRING || length !== text.length) bytes.write(text, at)
    else for (let index = 0; index < length; index++) bytes[at + index] = text.charCodeAt(index)
  }

  #varint(value: number): void {
    if (value < 0) {
      const bits = BigInt.asUintN(64, BigInt(value))
      for (let shift = 0n; shift < 63n; shift += 7n)
        this.#byte(Number((bits >> shift) & 0x7fn) | 0x80)
      this.#byte(1)
      return
    }
    let rest = value
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.#byte((rest % 0x80) | 0x80)
    this.#byte(rest)
  }

  #byte(value: number): void {
    if (this.bytes !== UNSIZED) this.bytes[this.#at] = value
    this.#at++
  }
}
