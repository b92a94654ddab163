import { WireType } from '@bufbuild/protobuf/wire'
import {
  MismatchError,
  mismatchAt,
  requireUtf8,
  type SchemaMismatch,
  type StepCounter,
} from './mismatch.ts'
import { type Field, MAX_DEPTH, MAX_FIELD_NUMBER, type Message } from './proto-file.ts'
import type { Symbols } from './proto-symbols.ts'
import { enumValueOf, fits, hasType, membersOf, wireTypeOf } from './proto-wire.ts'

type UnknownFields = 'pass' | 'refuse'

/**
 * Checks a message in the binary format. Unknown fields pass by default, since programs pass on the
 * fields of newer versions. A known field fails if a reader would skip it.
 */
export function protobufMismatch(
  type: Message,
  bytes: Uint8Array,
  symbols: Symbols,
  counter: StepCounter,
  unknownFields: UnknownFields = 'pass',
): SchemaMismatch | undefined {
  const check = new ProtobufCheck(bytes, symbols, counter, unknownFields)
  try {
    check.message(type, bytes.length, 0)
    return undefined
  } catch (error) {
    if (error instanceof MismatchError) return mismatchAt(check.path, error.message)
    throw error
  }
}

class ProtobufCheck {
  readonly path: string[] = []
  readonly #bytes: Uint8Array
  readonly #symbols: Symbols
  readonly #counter: StepCounter
  readonly #unknownFields: UnknownFields
  #at = 0
  /** The low 32 bits of the last varint. */
  #low = 0

  constructor(
    bytes: Uint8Array,
    symbols: Symbols,
    counter: StepCounter,
    unknownFields: UnknownFields,
  ) {
    this.#bytes = bytes
    this.#symbols = symbols
    this.#counter = counter
    this.#unknownFields = unknownFields
  }

  /** Reads up to `end`, or to the end tag of this group. An unknown group has no type. */
  message(type: Message | undefined, end: number, depth: number, group?: number): void {
    if (depth > MAX_DEPTH)
      throw new MismatchError(`messages are nested more than ${MAX_DEPTH} deep`)
    const members = type && membersOf(type)
    const missing = members?.required.length ? new Set(members.required) : undefined
    this.#counter.steps += 1 + (missing?.size ?? 0)
    let isOpen = group !== undefined
    while (this.#at < end) {
      this.#counter.steps++
      const number = Math.floor(this.#varint(end) / 8)
      const wireType = this.#low & 7
      if (number === 0 || number > MAX_FIELD_NUMBER || wireType > WireType.Bit32) {
        throw new MismatchError('there are bytes that are no field')
      }
      if (wireType === WireType.EndGroup) {
        if (number !== group) throw new MismatchError('a group ends that has not begun')
        isOpen = false
        break
      }
      const field =
        members?.byNumber.get(number) ?? (type && this.#symbols.extensionOf(type, number))
      if (field === undefined && type !== undefined && this.#unknownFields === 'refuse') {
        throw new MismatchError(`there is a field that ${type.name} does not have`)
      }
      if (field === undefined || !hasType(field)) this.#skipValue(wireType, number, end, depth)
      else {
        this.path.push(field.name)
        this.#field(field, wireType, end, depth, type?.file?.syntax === 'proto3')
        this.path.pop()
        missing?.delete(field)
      }
    }
    if (isOpen) throw new MismatchError('the data ends too early')
    for (const { name } of missing ?? []) {
      this.path.push(name)
      throw new MismatchError('it is required, and missing')
    }
  }

  #field(field: Field, wireType: WireType, end: number, depth: number, isProto3: boolean): void {
    const { type, typeName, number } = field
    if (!fits(field, wireType)) throw new MismatchError(`it is not written as the type ${typeName}`)
    const own = wireTypeOf(field)
    if (type?.kind === 'message') {
      if (field.isDelimited) this.message(type, end, depth + 1, number)
      else this.message(type, this.#endOfValue(end), depth + 1)
    } else if (own === WireType.LengthDelimited) {
      const last = this.#endOfValue(end)
      // Readers of proto2 take any bytes for a string, and an edition may say the same.
      if (typeName === 'string' && isProto3) requireUtf8(this.#bytes, this.#at, last)
      this.#at = last
    } else if (wireType === own) this.#scalar(field, own, end)
    else for (const last = this.#endOfValue(end); this.#at < last;) this.#scalar(field, own, last)
  }

  #scalar({ type, number }: Field, wireType: WireType, end: number): void {
    this.#counter.steps++
    this.#skipValue(wireType, number, end, 0)
    if (type?.kind === 'enum' && type.isClosed && enumValueOf(type, this.#low) === undefined) {
      throw new MismatchError(`it is none of the values of ${type.name}`)
    }
  }

  #skipValue(wireType: WireType, number: number, end: number, depth: number): void {
    if (wireType === WireType.Varint) this.#varint(end)
    else if (wireType === WireType.LengthDelimited) this.#at = this.#endOfValue(end)
    else if (wireType === WireType.StartGroup) this.message(undefined, end, depth + 1, number)
    else this.#at += wireType === WireType.Bit64 ? 8 : 4
    if (this.#at > end) throw new MismatchError('the data ends too early')
  }

  #endOfValue(end: number): number {
    const last = this.#varint(end) + this.#at
    if (last > end) throw new MismatchError('the data ends too early')
    return last
  }

  /** Reads a varint, exactly up to 2^53, which is beyond any tag or length. */
  #varint(end: number): number {
    let value = 0
    this.#low = 0
    for (let shift = 0, factor = 1; shift < 70; shift += 7, factor *= 128) {
      if (this.#at >= end) throw new MismatchError('the data ends too early')
      const byte = this.#bytes[this.#at++]!
      value += (byte & 127) * factor
      if (shift < 32) this.#low |= (byte & 127) << shift
      if (byte < 128) return value
    }
    throw new MismatchError('a number has more than 10 bytes')
  }
}
