import { fromBinary, toJsonString } from '@bufbuild/protobuf'
import type { DecodedForm } from './format.ts'
import { byNumber, camelCase, type Field, type Message, mapOf } from './proto-file.ts'
import { shortestFloat, textOf } from './proto-literals.ts'
import {
  encodeMessage,
  enumValueOf,
  fieldsToWrite,
  membersOf,
  type Scalar,
  type Value,
  type Values,
} from './proto-wire.ts'
import { AS_JSON, AS_STRING, WRAPPER } from './protobuf-json-types.ts'

/** The limit on a record's JSON, in characters. Two bytes of a record can stand for a long name. */
const MAX_JSON = 64 * 2 ** 20

/**
 * Writes a message as JSON. Integers of 64 bits are strings, bytes are base64, and enums are names.
 * `standard` is the JSON mapping of proto3, in which only `Any` is a message like any other. The
 * other forms have the names that the file gives the fields, and no special well-known types.
 */
export function jsonOf(type: Message, values: Values, form: DecodedForm = 'plain'): string {
  const writer = new JsonWriter(form)
  writer.message(type, values)
  return writer.text
}

/**
 * Whether a consumer reads a value for a field that the bytes lack: an empty list or map, or the
 * zero of a field without presence. Optional fields, those of a oneof and messages are absent then.
 */
export function isAlwaysThere({ label, hasPresence }: Field): boolean {
  return label === 'repeated' || hasPresence === false
}

class JsonWriter {
  text = ''
  readonly #form: DecodedForm

  constructor(form: DecodedForm) {
    this.#form = form
  }

  message(type: Message, values: Values): void {
    const { fullName, fields } = type
    const isStandard = this.#form === 'standard'
    const wellKnown = isStandard && (AS_STRING.get(fullName)?.[0] ?? AS_JSON.get(fullName))
    const wrapped = isStandard && WRAPPER.test(fullName) && fields[0]
    if (wellKnown)
      this.#write(toJsonString(wellKnown, fromBinary(wellKnown, encodeMessage(values))))
    else if (wrapped) this.#value(wrapped, values.get(wrapped)?.[0])
    // An empty `Struct` stays `{}`, since `{"fields":{}}` would be read back as one with a member.
    else if (this.#form === 'sparse' || AS_JSON.has(fullName)) this.#fields(fieldsToWrite(values))
    else {
      const all = new Map(fieldsToWrite(values))
      for (const field of membersOf(type).byNumber.values()) {
        if (isAlwaysThere(field) && !all.has(field)) all.set(field, [])
      }
      this.#fields([...all].sort(([left], [right]) => byNumber(left, right)))
    }
  }

  #fields(fields: readonly (readonly [Field, readonly Value[]])[]): void {
    this.#items('{}', fields, ([field, list]) => {
      const name =
        this.#form === 'standard' ? (field.jsonName ?? camelCase(field.name)) : field.name
      this.#write(`${JSON.stringify(field.fullName ? `[${field.fullName}]` : name)}:`)
      const map = mapOf(field)
      if (map !== undefined) this.#map(map.key, map.value, list)
      else if (field.label !== 'repeated') this.#value(field, list[0])
      else this.#items('[]', list, (each) => this.#value(field, each))
    })
  }

  #map(keyField: Field, valueField: Field, entries: readonly Value[]): void {
    const byKey = new Map<string, Value | undefined>()
    for (const entry of entries) {
      if (!(entry instanceof Map)) continue
      const key = entry.get(keyField)?.[0] ?? zeroOf(keyField)
      byKey.set(key instanceof Uint8Array ? textOf(key) : String(key), entry.get(valueField)?.[0])
    }
    this.#items('{}', [...byKey], ([key, value]) => {
      this.#write(`${JSON.stringify(key)}:`)
      this.#value(valueField, value)
    })
  }

  #value(field: Field, value: Value = zeroOf(field)): void {
    const { type } = field
    if (!(value instanceof Map)) this.#write(scalarJson(field, value))
    else if (type?.kind === 'message') this.message(type, value)
  }

  #items<Item>(brackets: string, items: readonly Item[], write: (item: Item) => void): void {
    this.#write(brackets.charAt(0))
    for (const [index, item] of items.entries()) {
      if (index > 0) this.#write(',')
      write(item)
    }
    this.#write(brackets.charAt(1))
  }

  #write(text: string): void {
    this.text += text
    if (this.text.length > MAX_JSON) {
      throw new RangeError(`the record takes more than ${MAX_JSON} characters as JSON`)
    }
  }
}

export function scalarJson({ type, typeName }: Field, value: Scalar): string {
  if (value instanceof Uint8Array) {
    return JSON.stringify(textOf(value, typeName === 'bytes' ? 'base64' : 'utf8'))
  }
  if (typeof value === 'number') {
    if (!Number.isFinite(value)) return `"${value}"`
    return Object.is(value, -0) ? '-0' : String(typeName === 'float' ? shortestFloat(value) : value)
  }
  if (type?.kind !== 'enum') return typeName.endsWith('64') ? `"${value}"` : String(value)
  return JSON.stringify(enumValueOf(type, Number(value))?.name ?? Number(value))
}

/** Returns a field's zero value, as for a key or a value that a map's entry leaves out. */
export function zeroOf({ type, typeName }: Field): Value {
  if (type !== undefined)
    return type.kind === 'enum' ? BigInt(type.values[0]?.number ?? 0) : new Map()
  if (typeName === 'string' || typeName === 'bytes') return new Uint8Array()
  return typeName === 'bool' ? false : 0n
}
