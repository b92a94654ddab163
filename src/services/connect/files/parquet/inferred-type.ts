/** The types of JSON without a schema. */
import { type ExactJson, isList, JsonNumber } from '../../../../base/json/exact-json.ts'
import {
  type ColumnType,
  listOf,
  MAX_DEPTH,
  MAX_PRECISION,
  MIXED,
  merged,
  NULL,
  STRING,
  structOf,
} from './column-type.ts'

const BOOLEAN: ColumnType = { kind: 'boolean' }
const SAFE_INTEGER: ColumnType = { kind: 'integer', bits: 53 }
const LONG: ColumnType = { kind: 'integer', bits: 64 }
const HUGE: ColumnType = { kind: 'decimal', precision: MAX_PRECISION, scale: 0 }
const DOUBLE: ColumnType = { kind: 'float', bits: 64 }
const FRACTION = /[.eE]/

export function inferredType(json: ExactJson, depth = 0): ColumnType {
  if (json === null) return NULL
  if (typeof json === 'string') return STRING
  if (typeof json === 'boolean') return BOOLEAN
  if (json instanceof JsonNumber) return numberType(json.text)
  if (depth >= MAX_DEPTH) return MIXED
  if (isList(json)) {
    let items = NULL
    for (const item of json) {
      if (!holds(items, item)) items = merged(items, inferredType(item, depth + 1), () => MIXED)
    }
    return listOf(items)
  }
  const entries = Object.entries(json)
  return structOf(new Map(entries.map(([name, each]) => [name, inferredType(each, depth + 1)])))
}

/** Quickly tests that a value changes no type. False means only that `merged` must decide. */
export function holds(type: ColumnType, json: ExactJson): boolean {
  if (json === null || type.kind === 'mixed') return true
  if (typeof json !== 'object') return typeof json === type.kind
  if (json instanceof JsonNumber) {
    const own = numberType(json.text)
    return own === type || (own === SAFE_INTEGER && (type === LONG || type === DOUBLE))
  }
  if (isList(json)) return type.kind === 'list' && json.every((item) => holds(type.items, item))
  if (type.kind !== 'struct') return false
  for (const name of Object.keys(json)) {
    const field = type.fields.get(name)
    if (field === undefined || !holds(field, json[name] ?? null)) return false
  }
  return true
}

function numberType(text: string): ColumnType {
  if (FRACTION.test(text)) return Number.isFinite(Number(text)) ? DOUBLE : MIXED
  if (text.length < 16 || Number.isSafeInteger(Number(text))) return SAFE_INTEGER
  if (text.replace('-', '').length > MAX_PRECISION) return MIXED
  return BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? LONG : HUGE
}
