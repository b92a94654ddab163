import { fromBinary, toJsonString } from '@bufbuild/protobuf'
import type { DecodedForm } from './format.ts'
import { JsonOutput } from './json-output.ts'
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

/** One output serves all records, since each is written without a pause. */
const output = new JsonOutput()

/**
 * Writes a message as JSON. Integers of 64 bits are strings, bytes are base64, and enums are names.
 * `standard` is the JSON mapping of proto3, in which only `Any` is a message like any other. The
 * other forms have the names that the file gives the fields, and no special well-known types.
 */
export function jsonOf(type: Message, values: Values, form: DecodedForm = 'plain'): string {
  try {
    new JsonWriter(form).message(type, values)
    return output.end()
  } finally {
    output.clear()
  }
}

/**
 * Whether a consumer reads a value for a field that the bytes lack: an empty list or map, or the
 * zero of a field without presence. Optional fields, those of a oneof and messages are absent then.
 */
export function isAlwaysThere({ label, hasPresence }: Field): boolean {
  return label === 'repeated' || hasPresence === false
}

type FieldValues = readonly [Field, readonly Value[]]

const zeros = new WeakMap<Message, readonly FieldValues[]>()
const labels = new WeakMap<Field, ReturnType<typeof labelsOf>>()

/** Merges the fields that are set with those that are always there. Both are sorted by number. */
function withZeros(type: Message, set: readonly FieldValues[]): FieldValues[] {
  const all: FieldValues[] = []
  let at = 0
  for (const zero of zeros.getOrInsertComputed(type, zerosOf)) {
    while (at < set.length && set[at]![0].number <= zero[0].number) all.push(set[at++]!)
    if (all.at(-1)?.[0] !== zero[0]) all.push(zero)
  }
  while (at < set.length) all.push(set[at++]!)
  return all
}

function zerosOf(type: Message): FieldValues[] {
  const fields = [...membersOf(type).byNumber.values()].filter(isAlwaysThere).sort(byNumber)
  return fields.map((field) => [field, []])
}

/** Returns the JSON that stands before a field's value. */
function labelsOf({ name, fullName, jsonName = camelCase(name) }: Field) {
  const label = (text: string) => `${JSON.stringify(fullName ? `[${fullName}]` : text)}:`
  return { plain: label(name), standard: label(jsonName) }
}

class JsonWriter {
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
    else this.#fields(withZeros(type, fieldsToWrite(values)))
  }

  #fields(fields: readonly FieldValues[]): void {
    this.#items('{}', fields, ([field, list]) => {
      const { plain, standard } = labels.getOrInsertComputed(field, labelsOf)
      this.#write(this.#form === 'standard' ? standard : plain)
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
    if (value instanceof Uint8Array && field.typeName !== 'bytes') {
      output.string(value, 0, value.length)
      this.#checkLength()
    } else if (!(value instanceof Map)) this.#write(scalarJson(field, value))
    else if (type?.kind === 'message') this.message(type, value)
  }

  #items<Item>(brackets: string, items: readonly Item[], write: (item: Item) => void): void {
    this.#write(brackets.charAt(0))
    for (let index = 0; index < items.length; index++) {
      if (index > 0) this.#write(',')
      write(items[index]!)
    }
    this.#write(brackets.charAt(1))
  }

  #write(text: string): void {
    output.write(text)
    this.#checkLength()
  }

  #checkLength(): void {
    if (output.characters > MAX_JSON) {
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
