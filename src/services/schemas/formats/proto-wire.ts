import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import {
  byNumber,
  camelCase,
  type Enum,
  type EnumValue,
  type Field,
  MAX_DEPTH,
  type Message,
  SCALARS,
} from './proto-file.ts'
import type { Symbols } from './proto-symbols.ts'

// Encodes and decodes Protobuf's binary format. The decoders of protobufjs and protobuf-es spend
// time on every field of a type, even on absent ones. This one spends it only on the bytes.

/** Integers and enums are `bigint`, and strings are bytes. */
export type Scalar = bigint | number | boolean | Uint8Array
export type Value = Scalar | Values
/** The fields of a message that are set. One that is not repeated has one value. */
export type Values = Map<Field, Value[]>

export interface Members {
  readonly byNumber: ReadonlyMap<number, Field>
  /** The fields by their names, and also by their names in JSON. */
  readonly byName: ReadonlyMap<string, Field>
  readonly required: readonly Field[]
}

const WIRE_TYPES: ReadonlyMap<string, WireType> = new Map(
  Object.entries({
    double: WireType.Bit64,
    fixed64: WireType.Bit64,
    sfixed64: WireType.Bit64,
    float: WireType.Bit32,
    fixed32: WireType.Bit32,
    sfixed32: WireType.Bit32,
    string: WireType.LengthDelimited,
    bytes: WireType.LengthDelimited,
  }),
)

/** A writer whose buffer has grown beyond this size is not used again. */
const MAX_KEPT_BYTES = 1024 * 1024

let idleWriter: BinaryWriter | undefined
const members = new WeakMap<Message, Members>()
const enumValues = new WeakMap<Enum, ReadonlyMap<string | number, EnumValue>>()

/** Indexes a message's fields. Those of undefined types are left out, like unknown ones. */
export function membersOf(message: Message): Members {
  const known = members.get(message)
  if (known !== undefined) return known
  const fields = message.fields.filter(hasType)
  const made = {
    byNumber: new Map(fields.map((each) => [each.number, each])),
    byName: new Map([
      ...fields.map((each) => [each.jsonName ?? camelCase(each.name), each] as const),
      ...fields.map((each) => [each.name, each] as const),
    ]),
    required: fields.filter(({ isRequired }) => isRequired),
  }
  members.set(message, made)
  return made
}

/** Finds the value of an enum by its name, or the first value with a number. */
export function enumValueOf(type: Enum, key: string | number): EnumValue | undefined {
  const known =
    enumValues.get(type) ??
    new Map<string | number, EnumValue>(
      type.values
        .toReversed()
        .flatMap((each) => [[each.name, each] as const, [each.number, each] as const]),
    )
  enumValues.set(type, known)
  return known.get(key)
}

export function hasType({ type, typeName }: Field): boolean {
  return type !== undefined || SCALARS.has(typeName)
}

export function isPackable(field: Field): boolean {
  return field.type?.kind !== 'message' && wireTypeOf(field) !== WireType.LengthDelimited
}

/** Reports whether an integer is within the range of the field's type. */
export function holds(field: Field, value: bigint | number): boolean {
  const name = scalarOf(field)
  const count = name.endsWith('64') ? 2 ** 64 : 2 ** 32
  const isUnsigned = name.startsWith('u') || name.startsWith('f')
  return isUnsigned ? value >= 0 && value < count : value >= -count / 2 && value < count / 2
}

/** Returns the fields to write, by number. */
export function fieldsToWrite(values: Values): (readonly [Field, readonly Value[]])[] {
  const set: (readonly [Field, readonly Value[]])[] = []
  let isSorted = true
  let last = -Infinity
  for (const entry of values) {
    const [field, list] = entry
    if (!isWritten(field, list[0])) continue
    isSorted &&= last < field.number
    last = field.number
    set.push(entry)
  }
  return isSorted ? set : set.sort(([left], [right]) => byNumber(left, right))
}

/** A zero is left out if its field has no presence. */
function isWritten(field: Field, first: Value | undefined): boolean {
  return first !== undefined && (field.hasPresence !== false || !isZero(first))
}

export function encodeMessage(values: Values): Uint8Array {
  const writer = idleWriter ?? new BinaryWriter()
  // A writer that has thrown is dropped, since it holds a part of a message.
  idleWriter = undefined
  writeFields(writer, values)
  const bytes = writer.finish()
  if (bytes.length <= MAX_KEPT_BYTES) idleWriter = writer
  return bytes
}

/** Decodes a message, or throws if the bytes are none. Calls `onUnknown` for each skipped field. */
export function decodeMessage(
  type: Message,
  bytes: Uint8Array,
  symbols: Symbols,
  onUnknown?: () => void,
): Values {
  const values: Values = new Map()
  new Decoder(bytes, symbols, onUnknown).message(type, values, bytes.length, 0)
  return values
}

class Decoder {
  readonly #reader: BinaryReader
  readonly #symbols: Symbols
  readonly #onUnknown: (() => void) | undefined
  /** The field that is set, for each oneof of a message. */
  #cases: Map<Values, Map<object, Field>> | undefined

  constructor(bytes: Uint8Array, symbols: Symbols, onUnknown?: () => void) {
    this.#reader = new BinaryReader(bytes)
    this.#symbols = symbols
    this.#onUnknown = onUnknown
  }

  /** Reads up to `end`, or up to the end tag of the group with this number. */
  message(type: Message, values: Values, end: number, depth: number, group?: number): void {
    if (depth > MAX_DEPTH) throw new RangeError(`messages are nested more than ${MAX_DEPTH} deep`)
    const reader = this.#reader
    const { byNumber } = membersOf(type)
    while (reader.pos < end) {
      const [number, wireType] = reader.tag()
      if (wireType === WireType.EndGroup) {
        if (number === group) return
        throw new RangeError(`${type.fullName} has the end of a group that has not begun`)
      }
      const field = byNumber.get(number) ?? this.#symbols.extensionOf(type, number)
      if (field !== undefined && hasType(field) && fits(field, wireType)) {
        this.#field(field, this.#listOf(field, values), wireType, end, depth)
      } else {
        reader.skip(wireType, number, MAX_DEPTH)
        this.#onUnknown?.()
      }
    }
    if (reader.pos > end || group !== undefined) throw new RangeError(`${type.fullName} is cut off`)
  }

  #listOf(field: Field, values: Values): Value[] {
    if (field.oneof !== undefined) {
      this.#cases ??= new Map()
      const cases = this.#cases.get(values) ?? new Map<object, Field>()
      const other = cases.get(field.oneof)
      if (other !== undefined && other !== field) values.delete(other)
      this.#cases.set(values, cases.set(field.oneof, field))
    }
    const list = values.get(field) ?? []
    values.set(field, list)
    return list
  }

  #field(field: Field, list: Value[], wireType: WireType, end: number, depth: number): void {
    const reader = this.#reader
    const index = field.label === 'repeated' ? list.length : 0
    if (field.type?.kind === 'message') {
      // A message that comes twice is merged.
      const before = list[index]
      const values: Values = before instanceof Map ? before : new Map()
      list[index] = values
      if (field.isDelimited) this.message(field.type, values, end, depth + 1, field.number)
      else this.message(field.type, values, this.#endOfValue(field, end), depth + 1)
    } else if (wireType === wireTypeOf(field)) list[index] = readScalar(reader, field)
    else {
      const last = this.#endOfValue(field, end)
      while (reader.pos < last) list.push(readScalar(reader, field))
      if (reader.pos > last) throw new RangeError(`the field ${field.name} is cut off`)
    }
  }

  #endOfValue({ name }: Field, limit: number): number {
    const end = this.#reader.uint32() + this.#reader.pos
    if (end > limit) throw new RangeError(`the field ${name} is cut off`)
    return end
  }
}

export function fits(field: Field, wireType: WireType): boolean {
  if (wireType === wireTypeOf(field)) return true
  return wireType === WireType.LengthDelimited && field.label === 'repeated' && isPackable(field)
}

export function wireTypeOf(field: Field): WireType {
  if (field.type?.kind !== 'message') return WIRE_TYPES.get(scalarOf(field)) ?? WireType.Varint
  return field.isDelimited ? WireType.StartGroup : WireType.LengthDelimited
}

function scalarOf({ type, typeName }: Field): string {
  return type === undefined && SCALARS.has(typeName) ? typeName : 'int32'
}

function isZero(value: Value): boolean {
  if (value instanceof Uint8Array) return value.length === 0
  return value === false || value === 0n || Object.is(value, 0)
}

function readScalar(reader: BinaryReader, field: Field): Scalar {
  const name = scalarOf(field)
  switch (name) {
    case 'string':
    case 'bytes':
      return reader.bytes()
    case 'bool':
    case 'float':
    case 'double':
      return reader[name]()
    case 'int64':
    case 'uint64':
    case 'sint64':
    case 'fixed64':
    case 'sfixed64':
    case 'uint32':
    case 'sint32':
    case 'fixed32':
    case 'sfixed32':
      return BigInt(reader[name]())
    default:
      return BigInt(reader.int32())
  }
}

function writeFields(writer: BinaryWriter, values: Values): void {
  for (const [field, list] of fieldsToWrite(values)) {
    if (field.isPacked) writer.tag(field.number, WireType.LengthDelimited).fork()
    for (const value of list) {
      if (!field.isPacked) writer.tag(field.number, wireTypeOf(field))
      if (!(value instanceof Map)) writeScalar(writer, field, value)
      else if (field.isDelimited) {
        writeFields(writer, value)
        writer.tag(field.number, WireType.EndGroup)
      } else {
        writeFields(writer.fork(), value)
        writer.join()
      }
    }
    if (field.isPacked) writer.join()
  }
}

function writeScalar(writer: BinaryWriter, field: Field, value: Scalar): BinaryWriter {
  const name = scalarOf(field)
  if (value instanceof Uint8Array) return writer.bytes(value)
  if (typeof value === 'boolean') return writer.bool(value)
  if (typeof value === 'number') {
    return name === 'float' ? writer.float(Math.fround(value)) : writer.double(value)
  }
  switch (name) {
    case 'int64':
    case 'uint64':
    case 'sint64':
    case 'fixed64':
    case 'sfixed64':
      return writer[name](value)
    case 'uint32':
    case 'sint32':
    case 'fixed32':
    case 'sfixed32':
      return writer[name](Number(value))
    default:
      return writer.int32(Number(value))
  }
}
