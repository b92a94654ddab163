import { isObject } from '../../../base/json/json.ts'
import { didYouMean } from '../../../base/nearest.ts'
import type { Field, Fields, MessageName, MessageType } from '../messages/types.ts'
import { invalid, type StatusError } from '../status.ts'
import { readBase64, readDuration, readFieldMask, readTimestamp, snakeCase } from './json-forms.ts'
import { invalidPayload } from './json-text.ts'

const MAX_SHOWN = 100
const FROM_TEXT: Partial<Record<MessageName, (text: string) => Fields | undefined>> = {
  Duration: readDuration,
  Timestamp: readTimestamp,
  FieldMask: readFieldMask,
}

const fieldsByName = new Map<MessageType, ReadonlyMap<string, Field>>()

/** Finds a field by its name in camel case or in snake case. */
export function fieldNamed(type: MessageType, name: string): Field | undefined {
  const byName = () =>
    new Map(
      type.fields.flatMap((each) => [each.name, snakeCase(each.name)].map((key) => [key, each])),
    )
  return fieldsByName.getOrInsertComputed(type, byName).get(name)
}

/** Reads proto3's JSON into a whole message. `path` is for errors. Throws `StatusError`. */
export function readMessage(type: MessageType, json: Fields, path = ''): Fields {
  const message: Record<string, unknown> = { ...type.defaults }
  let oneofs: string[] | undefined
  for (const key in json) {
    const field = fieldNamed(type, key)
    if (field === undefined) {
      const at = path === '' ? '' : ` at '${path}'`
      const names = type.fields.map(({ name }) => name)
      const end = didYouMean(key.slice(0, MAX_SHOWN), names, '.')
      throw invalidPayload(`Unknown name ${shown(key)}${at}: Cannot find field${end}`)
    }
    const value = json[key]
    if (value === null) continue
    if (field.oneof !== undefined) {
      if (oneofs?.includes(field.oneof)) {
        const oneof = snakeCase(field.oneof)
        throw invalid(
          `Invalid value (oneof), oneof field '${oneof}' is already set. Cannot set '${key}'`,
        )
      }
      oneofs = [field.oneof, ...(oneofs ?? [])]
    }
    message[field.name] = readField(field, value, path)
  }
  return message
}

/** Reads one field. `parent` is the path of its message, for errors. Throws `StatusError`. */
export function readField(field: Field, json: unknown, parent: string): unknown {
  if (!field.isRepeated) return readValue(field, json, parent)
  // Google takes a single value for a list of one.
  const items: readonly unknown[] = Array.isArray(json) ? json : [json]
  return items.map((item, index) => readValue(field, item, parent, index))
}

function readValue(field: Field, json: unknown, parent: string, index?: number): unknown {
  const value =
    field.kind === 'message'
      ? readNested(field.of, json, pathOf(field, parent, index))
      : readPlain(field, json)
  if (value === undefined) throw invalidValue(field, json, pathOf(field, parent, index))
  return value
}

function readNested(type: MessageType, json: unknown, path: string): Fields | undefined {
  if (typeof json === 'string') return FROM_TEXT[type.name]?.(json)
  return isObject(json) ? readMessage(type, json, path) : undefined
}

function readPlain(field: Exclude<Field, { kind: 'message' }>, json: unknown): unknown {
  switch (field.kind) {
    case 'string':
      return readString(json)
    case 'bytes':
      return typeof json === 'string' ? readBase64(json) : undefined
    case 'bool':
      return [false, true].find((value) => json === value || json === String(value))
    case 'int32':
      return readInteger(json, 2 ** 31)
    case 'int64':
      return readInteger(json, 2 ** 63)
    case 'enum': {
      const number = readInteger(json, 2 ** 31)
      if (number !== undefined) return field.of[number] ?? number
      return field.of.find((name) => typeof json === 'string' && name === json.toUpperCase())
    }
    case 'map':
      return isObject(json) ? readMap(json) : undefined
    case 'unserved':
      return json instanceof Object ? Object.keys(json).length > 0 : undefined
  }
}

/** Returns a string unless it has half of a surrogate pair, which UTF-8 cannot encode. */
function readString(json: unknown): string | undefined {
  return typeof json === 'string' && !/\p{Surrogate}/u.test(json) ? json : undefined
}

function readInteger(json: unknown, limit: number): number | undefined {
  const isDigits = typeof json === 'string' && /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(json)
  const value = isDigits ? Number(json) : json
  const isInteger = typeof value === 'number' && Number.isInteger(value)
  return isInteger && value >= -limit && value < limit ? value : undefined
}

function readMap(json: Fields): Map<string, string> | undefined {
  const map = new Map<string, string>()
  for (const key in json) {
    if (json[key] === null) continue
    const value = readString(json[key])
    if (value === undefined || readString(key) === undefined) return undefined
    map.set(key, value)
  }
  return map
}

function pathOf({ name }: Field, parent: string, index: number | undefined): string {
  return `${parent}${parent === '' ? '' : '.'}${snakeCase(name)}${index === undefined ? '' : `[${index}]`}`
}

function invalidValue(field: Field, json: unknown, path: string): StatusError {
  const kind = field.kind === 'map' ? 'a map of strings' : `TYPE_${field.kind.toUpperCase()}`
  const type = field.kind === 'message' ? field.of.name : kind
  const reason = field.kind === 'bytes' ? 'Base64 decoding failed for ' : ''
  return invalid(`Invalid value at '${path}' (${type}), ${reason}${shown(json)}`)
}

function shown(json: unknown): string {
  if (json instanceof Object) return Array.isArray(json) ? 'a list' : 'an object'
  return JSON.stringify(typeof json === 'string' ? json.slice(0, MAX_SHOWN) : json)
}
