import * as fc from 'fast-check'
import {
  contains,
  type Field,
  type FieldType,
  type Message,
  type Primitive,
  type Struct,
} from '../../../protocol/generator/definitions.ts'
import { isNullable } from '../../../protocol/generator/fields.ts'
import { ZERO_UUID } from '../../../protocol/index.ts'

type Value = unknown

/**
 * Complete messages as a reader returns them at this version: fields that the version lacks have
 * their default.
 */
export function arbitraryMessage(message: Message, version: number): fc.Arbitrary<object> {
  return arbitraryStruct(message.root, message, version)
}

function arbitraryStruct(
  struct: Struct,
  message: Message,
  version: number,
): fc.Arbitrary<Record<string, Value>> {
  const members = struct.fields.map((field): [string, fc.Arbitrary<Value>] => [
    field.name,
    contains(field.versions, version)
      ? arbitraryField(field, message, version)
      : fc.constant(defaultOf(field)),
  ])
  return fc.record(Object.fromEntries(members), { noNullPrototype: true })
}

function arbitraryField(field: Field, message: Message, version: number): fc.Arbitrary<Value> {
  const present = arbitraryValue(field.type, message, version)
  const often = fc.oneof(present, fc.constant(defaultOf(field)))
  const value = contains(field.taggedVersions, version) ? often : present
  return contains(field.nullableVersions, version) ? fc.option(value, { freq: 4 }) : value
}

function arbitraryValue(type: FieldType, message: Message, version: number): fc.Arbitrary<Value> {
  if (type.kind === 'struct') return arbitraryStruct(type.struct, message, version)
  if (type.kind === 'array') {
    return fc.array(arbitraryValue(type.element, message, version), { maxLength: 3 })
  }
  return arbitraryPrimitive(type.primitive, message)
}

function arbitraryPrimitive(primitive: Primitive, message: Message): fc.Arbitrary<Value> {
  const bytes = fc
    .oneof(fc.uint8Array({ maxLength: 20 }), fc.uint8Array({ minLength: 120, maxLength: 140 }))
    .map((array) => Buffer.from(array))
  switch (primitive) {
    case 'bool':
      return fc.boolean()
    case 'int8':
      return fc.integer({ min: -0x80, max: 0x7f })
    case 'int16':
      return fc.integer({ min: -0x8000, max: 0x7fff })
    case 'uint16':
      return fc.nat(0xffff)
    case 'int32':
      return fc.integer({ min: -0x80000000, max: 0x7fffffff })
    case 'uint32':
      return fc.nat(0xffffffff)
    case 'int64':
      return fc.maxSafeInteger()
    case 'float64':
      return fc.double()
    case 'uuid':
      return fc
        .uint8Array({ minLength: 16, maxLength: 16 })
        .map((array) => Buffer.from(array).toString('base64url'))
    case 'string':
      return fc.oneof(
        fc.string({ maxLength: 12 }),
        fc.string({ unit: 'grapheme', maxLength: 50 }),
        fc.integer({ min: 100, max: 140 }).map((length) => 'x'.repeat(length)),
      )
    case 'bytes':
      return bytes
    case 'records':
      return message.role === 'response' ? bytes.map((buffer) => [buffer]) : bytes
  }
}

/** The value of a field that is not on the wire, by the rules of the definitions. */
export function defaultOf(field: Field): Value {
  const { type } = field
  if (field.default === null) return null
  if (type.kind === 'array') return []
  if (type.kind === 'struct') {
    return Object.fromEntries(type.struct.fields.map((member) => [member.name, defaultOf(member)]))
  }
  if (field.default !== undefined) {
    return type.primitive === 'int64' ? Number(field.default) : field.default
  }
  if (type.primitive === 'bool') return false
  if (type.primitive === 'string') return ''
  if (type.primitive === 'uuid') return ZERO_UUID
  return type.primitive === 'records' || isNullable(field) ? null : 0
}
