import type { CompiledFile } from '../../schemas/formats/proto-compiler.ts'
import { type Field, type Message, mapOf } from '../../schemas/formats/proto-file.ts'
import { textOf } from '../../schemas/formats/proto-literals.ts'
import {
  decodeMessage,
  membersOf,
  type Value,
  type Values,
} from '../../schemas/formats/proto-wire.ts'
import { readIndexes } from '../../schemas/formats/protobuf-indexes.ts'
import { AS_JSON, WRAPPER } from '../../schemas/formats/protobuf-json-types.ts'
import {
  isAlwaysThere,
  jsonOf,
  scalarJson,
  zeroOf,
} from '../../schemas/formats/protobuf-to-json.ts'
import { type DataType, TypeBudget, type ValueSchema } from './data-type.ts'
import { blobText, timestampText } from './scalar-texts.ts'

const TIMESTAMP = 'google.protobuf.Timestamp'
/** The most characters of a decoded record. Two bytes can stand for a message with many fields. */
const MAX_JSON = 64 * 2 ** 20

const SCALAR_TYPES: Readonly<Record<string, string>> = {
  double: 'DOUBLE',
  float: 'FLOAT',
  int32: 'INTEGER',
  sint32: 'INTEGER',
  sfixed32: 'INTEGER',
  uint32: 'UINTEGER',
  fixed32: 'UINTEGER',
  int64: 'BIGINT',
  sint64: 'BIGINT',
  sfixed64: 'BIGINT',
  uint64: 'UBIGINT',
  fixed64: 'UBIGINT',
  bool: 'BOOLEAN',
  string: 'VARCHAR',
  bytes: 'BLOB',
}

/**
 * Decodes Protobuf with the field names of the file. A field that is not set is null if it has
 * presence, and else has its zero value.
 */
export function protobufValues(compiled: CompiledFile): ValueSchema {
  const types = new Map<Message, DataType>()
  const typeOf = (message: Message) =>
    types.getOrInsertComputed(message, () => messageType(message, new TypeBudget()))
  const [only, another] = compiled.file.messages
  return {
    type: only === undefined || another !== undefined ? undefined : typeOf(only),
    decode(data) {
      const [message, bytes] = readIndexes(compiled, data)
      const json = messageJson(message, decodeMessage(message, bytes, compiled.symbols))
      return { json, type: typeOf(message) }
    },
  }
}

function wrappedOf({ fullName, fields }: Message): Field | undefined {
  return WRAPPER.test(fullName) ? fields[0] : undefined
}

function messageType(message: Message, budget: TypeBudget): DataType {
  if (message.fullName === TIMESTAMP) return 'TIMESTAMPTZ'
  if (AS_JSON.has(message.fullName)) return 'JSON'
  const wrapped = wrappedOf(message)
  if (wrapped !== undefined) return valueType(wrapped, budget)
  const fields = [...membersOf(message).byNumber.values()]
  return budget.nested(message, fields.length, () => ({
    kind: 'struct',
    fields: fields.map((field) => [field.name, fieldType(field, budget)]),
  }))
}

function fieldType(field: Field, budget: TypeBudget): DataType {
  const map = mapOf(field)
  if (map !== undefined) return { kind: 'map', items: valueType(map.value, budget) }
  const items = valueType(field, budget)
  return field.label === 'repeated' ? { kind: 'list', items } : items
}

function valueType({ type, typeName }: Field, budget: TypeBudget): DataType {
  if (type === undefined) return SCALAR_TYPES[typeName] ?? 'JSON'
  return type.kind === 'enum' ? 'VARCHAR' : messageType(type, budget)
}

function messageJson(message: Message, values: Values): string {
  const fields = membersOf(message).byNumber
  if (message.fullName === TIMESTAMP) {
    const [seconds = 0n, nanos = 0n] = [1, 2].map((number) => {
      const field = fields.get(number)
      const value = field && values.get(field)?.[0]
      return typeof value === 'bigint' ? value : 0n
    })
    return `"${timestampText(seconds * 1_000_000n + nanos / 1_000n, 6, 'Z')}"`
  }
  if (AS_JSON.has(message.fullName)) return jsonOf(message, values, 'standard')
  const wrapped = wrappedOf(message)
  if (wrapped !== undefined) return valueJson(wrapped, values.get(wrapped)?.[0])
  const member = (field: Field) =>
    `${JSON.stringify(field.name)}:${fieldJson(field, values.get(field) ?? [])}`
  return `{${joined(fields.values(), member)}}`
}

function fieldJson(field: Field, list: readonly Value[]): string {
  const map = mapOf(field)
  if (map !== undefined) {
    const byKey = new Map<string, Value | undefined>()
    for (const entry of list) {
      if (!(entry instanceof Map)) continue
      const key = entry.get(map.key)?.[0] ?? zeroOf(map.key)
      byKey.set(key instanceof Uint8Array ? textOf(key) : String(key), entry.get(map.value)?.[0])
    }
    return `{${joined(byKey, ([key, item]) => `${JSON.stringify(key)}:${valueJson(map.value, item)}`)}}`
  }
  if (field.label === 'repeated') return `[${joined(list, (item) => valueJson(field, item))}]`
  return list.length === 0 && !isAlwaysThere(field) ? 'null' : valueJson(field, list[0])
}

function valueJson(field: Field, value: Value = zeroOf(field)): string {
  const { type, typeName } = field
  if (value instanceof Map) return type?.kind === 'message' ? messageJson(type, value) : 'null'
  if (value instanceof Uint8Array && typeName === 'bytes') return JSON.stringify(blobText(value))
  return typeof value === 'bigint' && type === undefined ? String(value) : scalarJson(field, value)
}

function joined<Item>(items: Iterable<Item>, json: (item: Item) => string): string {
  let text = ''
  for (const item of items) {
    text += text === '' ? json(item) : `,${json(item)}`
    if (text.length > MAX_JSON) throw new RangeError(`more than ${MAX_JSON} characters as JSON`)
  }
  return text
}
