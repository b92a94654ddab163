import { fromJsonString, toBinary } from '@bufbuild/protobuf'
import {
  type ExactJson,
  type ExactObject,
  exactText,
  excerpt,
  isExactObject,
  isList,
  JsonNumber,
  member,
  parseExactJson,
} from '../../../base/json/exact-json.ts'
import { parseWhole } from './decimal.ts'
import {
  type Enum,
  type Field,
  MAX_DEPTH,
  type Message,
  mapOf,
  quoteForError,
} from './proto-file.ts'
import type { Symbols } from './proto-symbols.ts'
import {
  decodeMessage,
  encodeMessage,
  enumValueOf,
  hasType,
  holds,
  membersOf,
  type Value,
  type Values,
} from './proto-wire.ts'
import { AS_JSON, AS_STRING, WRAPPER } from './protobuf-json-types.ts'

const DECIMAL = /^([-+]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:[eE]([-+]?\d+))?$/
const MAX_INTEGER_DIGITS = 20
const BASE64 = /^[\w+/-]*={0,2}$/

/**
 * Reads a message in the JSON mapping of proto3, or as `jsonOf` writes it. Since CSV has only
 * strings, these may stand for numbers and booleans, and an empty one for a field that is not set.
 * Throws an `Error` that names the field and the cause.
 */
export function valuesOfJson(type: Message, text: string, symbols: Symbols): Values {
  return new JsonReader(symbols).message(type, parseExactJson(text), '', 0)
}

class JsonReader {
  readonly #symbols: Symbols

  constructor(symbols: Symbols) {
    this.#symbols = symbols
  }

  message(type: Message, json: ExactJson, path: string, depth: number): Values {
    if (depth > MAX_DEPTH) throw refusal(path, `is nested more than ${MAX_DEPTH} levels deep`)
    const wellKnown = this.#wellKnown(type, json, path, depth)
    if (wellKnown !== undefined) return wellKnown
    if (!isExactObject(json)) throw mismatch(path, json, `an object for ${type.fullName}`)
    const values: Values = new Map()
    /** The key that has set a field of each oneof. */
    let cases: Map<object, string> | undefined
    for (const key of Object.keys(json)) {
      const value = json[key] ?? null
      const at = inside(path, key)
      const field = this.#fieldNamed(type, key)
      if (field === undefined) throw refusal(at, `is not in the message ${type.fullName}`)
      if (isAbsent(field, value)) continue
      const isAgain = values.has(field)
      const other = isAgain
        ? this.#keyOf(type, json, field)
        : field.oneof && cases?.get(field.oneof)
      if (other !== undefined) {
        const why = isAgain ? 'is the same field' : `is in the oneof ${field.oneof?.name} too`
        throw refusal(at, `cannot be set beside ${quoteForError(other)}, which ${why}`)
      }
      if (field.oneof !== undefined) cases = (cases ?? new Map()).set(field.oneof, key)
      values.set(field, this.#field(field, value, at, depth))
    }
    const missing = membersOf(type).required.find((field) => !values.has(field))
    if (missing !== undefined) throw refusal(inside(path, missing.name), 'is required')
    return values
  }

  /** Returns the first key that sets a field. */
  #keyOf(type: Message, json: ExactObject, field: Field): string | undefined {
    return Object.keys(json).find(
      (key) => this.#fieldNamed(type, key) === field && !isAbsent(field, json[key] ?? null),
    )
  }

  #fieldNamed(type: Message, key: string): Field | undefined {
    if (!key.startsWith('[') || !key.endsWith(']')) return membersOf(type).byName.get(key)
    const extension = this.#symbols.extension(key.slice(1, -1))
    return extension?.extendee === type && hasType(extension) ? extension : undefined
  }

  #field(field: Field, json: ExactJson, path: string, depth: number): Value[] {
    const map = mapOf(field)
    if (map !== undefined) {
      if (!isExactObject(json)) throw mismatch(path, json, 'an object')
      return Object.entries(json).map(([key, value]): Values => {
        const at = inside(path, key)
        return new Map([
          [map.key, [this.#value(map.key, key, at, depth + 1)]],
          [map.value, [this.#value(map.value, value, at, depth + 1)]],
        ])
      })
    }
    if (field.label !== 'repeated') return [this.#value(field, json, path, depth)]
    if (!isList(json)) throw mismatch(path, json, 'an array')
    return json.map((item, index) => this.#value(field, item, `${path}[${index}]`, depth))
  }

  #value(field: Field, json: ExactJson, path: string, depth: number): Value {
    const { type, typeName } = field
    if (type?.kind === 'message') return this.message(type, json, path, depth + 1)
    if (type?.kind === 'enum') return enumOf(field, type, json, path)
    const string = stringOf(json)
    const text = string ?? numberText(json)
    switch (typeName) {
      case 'string':
        if (string === undefined) throw mismatch(path, json, 'a string')
        return utf8Of(string, path)
      case 'bytes':
        if (string === undefined || !BASE64.test(string) || string.length % 4 === 1) {
          throw mismatch(path, json, 'bytes in base64')
        }
        return Buffer.from(string, 'base64')
      case 'bool':
        if (typeof json === 'boolean') return json
        // Spreadsheets write TRUE and FALSE.
        if (!/^(true|false)$/i.test(string ?? '')) throw mismatch(path, json, 'true or false')
        return string?.toLowerCase() === 'true'
      case 'float':
      case 'double': {
        const value = Number(text)
        if (/^(NaN|-?Infinity)$/.test(string ?? '')) return value
        const isInRange = Number.isFinite(typeName === 'float' ? Math.fround(value) : value)
        if (!DECIMAL.test(text ?? '') || !isInRange) throw mismatch(path, json, `a ${typeName}`)
        return value
      }
      default: {
        const value = wholeNumberOf(text)
        if (value !== undefined && holds(field, value)) return BigInt(value)
        throw mismatch(path, json, `a whole number in the range of ${typeName}`)
      }
    }
  }

  /** Reads a well-known type from its special JSON form. Undefined for other types and forms. */
  #wellKnown(type: Message, json: ExactJson, path: string, depth: number): Values | undefined {
    const { fullName, fields } = type
    if (!fullName.startsWith('google.protobuf.')) return undefined
    const [first] = fields
    if (WRAPPER.test(fullName) && !isExactObject(json) && first !== undefined) {
      return new Map([[first, [this.#value(first, json, path, depth)]]])
    }
    if (fullName === 'google.protobuf.Any' && isExactObject(json) && Object.hasOwn(json, '@type')) {
      return this.#any(type, json, path, depth)
    }
    const [ofString, example] = (isExactObject(json) ? undefined : AS_STRING.get(fullName)) ?? []
    const schema = ofString ?? (isSpelledOut(fullName, json) ? undefined : AS_JSON.get(fullName))
    if (schema === undefined) return undefined
    try {
      return decodeMessage(
        type,
        toBinary(schema, fromJsonString(schema, exactText(json))),
        this.#symbols,
      )
    } catch (error) {
      if (!(error instanceof Error)) throw error
      throw example ? mismatch(path, json, example) : refusal(path, `is invalid: ${error.message}`)
    }
  }

  #any({ fields }: Message, json: ExactObject, path: string, depth: number): Values {
    const { '@type': url = null, ...rest } = json
    const text = stringOf(url) ?? ''
    const type = this.#symbols.type(text.slice(text.lastIndexOf('/') + 1))
    if (type?.kind !== 'message') {
      throw mismatch(inside(path, '@type'), url, 'the URL of a message that the schema has')
    }
    const { fullName } = type
    const isInValue = AS_STRING.has(fullName) || AS_JSON.has(fullName) || WRAPPER.test(fullName)
    const held = this.message(type, isInValue ? (rest['value'] ?? null) : rest, path, depth + 1)
    const parts = [utf8Of(text, inside(path, '@type')), encodeMessage(held)]
    return new Map(fields.slice(0, 2).map((field, index) => [field, parts.slice(index, index + 1)]))
  }
}

const KINDS_OF_VALUE = /^(null|number|string|bool|struct|list)_value$/

/** Whether a `Struct`, `Value` or `ListValue` is written as `jsonOf` does, field by field. */
function isSpelledOut(fullName: string, json: ExactJson): boolean {
  if (!isExactObject(json)) return false
  const [key = '', ...more] = Object.keys(json)
  if (more.length > 0) return false
  const inner = member(json, key)
  const areValues = (items: readonly ExactJson[]) =>
    items.length > 0 && items.every((each) => isSpelledOut('google.protobuf.Value', each))
  switch (fullName) {
    case 'google.protobuf.Value':
      return KINDS_OF_VALUE.test(key)
    case 'google.protobuf.Struct':
      return key === 'fields' && isExactObject(inner) && areValues(Object.values(inner))
    case 'google.protobuf.ListValue':
      return key === '' || (key === 'values' && isList(inner) && areValues(inner))
    default:
      return false
  }
}

function isAbsent({ type, typeName, label }: Field, json: ExactJson): boolean {
  const name = label === 'repeated' ? '' : (type?.fullName ?? typeName)
  if (json === null) return !/^google\.protobuf\.(Null)?Value$/.test(name)
  return json === '' && !/^(string|bytes|google\.protobuf\.(String|Bytes|)Value)$/.test(name)
}

function enumOf(field: Field, type: Enum, json: ExactJson, path: string): bigint {
  if (json === null && type.fullName === 'google.protobuf.NullValue') return 0n
  const text = stringOf(json) ?? numberText(json)
  const number = wholeNumberOf(text)
  const known = enumValueOf(type, number === undefined ? (text ?? '') : Number(number))
  if (known !== undefined) return BigInt(known.number)
  if (number !== undefined && !type.isClosed && holds(field, number)) return BigInt(number)
  const names = type.values.slice(0, 10).map(({ name }) => name)
  const list = `${names.join(', ')}${type.values.length > names.length ? ', …' : ''}`
  throw mismatch(path, json, `a value of ${type.fullName} (${list})`)
}

/** Parses an integer exactly, also from forms like `1.0` and `1e3`. */
function wholeNumberOf(text: string | undefined): bigint | number | undefined {
  return parseWhole(text ?? '', MAX_INTEGER_DIGITS)
}

function stringOf(json: ExactJson): string | undefined {
  return typeof json === 'string' ? json : undefined
}

function utf8Of(text: string, path: string): Buffer {
  if (!text.isWellFormed()) throw mismatch(path, text, 'valid Unicode')
  return Buffer.from(text)
}

function numberText(json: ExactJson): string | undefined {
  return json instanceof JsonNumber ? json.text : undefined
}

function inside(path: string, key: string): string {
  return path === '' ? key : `${path}.${key}`
}

function mismatch(path: string, json: ExactJson, expected: string): Error {
  return refusal(path, `must be ${expected}, not ${excerpt(json)}`)
}

function refusal(path: string, cause: string): Error {
  return new Error(`${path === '' ? 'the value' : `the field ${quoteForError(path)}`} ${cause}`)
}
