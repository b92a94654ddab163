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
const EXPONENT = /[eE]/
const LONE_SURROGATE = /\p{Cs}/u
/** The most that `toExponential` writes. */
const MAX_DIGITS = 100

/** Whether it is a string that UTF-8 can hold. */
export function isUnicode(json: ExactJson): json is string {
  return typeof json === 'string' && !LONE_SURROGATE.test(json)
}

export function inferredType(json: ExactJson, depth = 0): ColumnType {
  if (json === null) return NULL
  if (typeof json === 'string') return isUnicode(json) ? STRING : MIXED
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
  if (type.kind === 'string') return isUnicode(json)
  if (typeof json !== 'object') return typeof json === type.kind
  if (json instanceof JsonNumber) {
    const own = numberType(json.text)
    if (type.kind === 'integer') return own.kind === 'integer' && own.bits <= type.bits
    const isDouble = type.kind === 'float' && type.bits === 64
    return own === type || (isDouble && (own === DOUBLE || own === SAFE_INTEGER))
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
  if (FRACTION.test(text)) return fitsDouble(text) ? DOUBLE : MIXED
  if (text.length < 16 || Number.isSafeInteger(Number(text))) return SAFE_INTEGER
  if (text.replace('-', '').length > MAX_PRECISION) return MIXED
  return BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? LONG : HUGE
}

/** Whether a double gives these digits back, if it is printed with as many. */
function fitsDouble(text: string): boolean {
  if (text.length <= 16 && !EXPONENT.test(text)) return true
  const number = Number(text)
  if (String(number) === text) return true
  const digits = digitsIn(text)
  if (!Number.isFinite(number) || digits.length > MAX_DIGITS) return false
  if (digitsIn(number.toExponential()).padEnd(digits.length, '0') === digits) return true
  // It is printed with one digit more, since languages round a half in different ways.
  const error = BigInt(`${digits}0`) - BigInt(digitsIn(number.toExponential(digits.length)))
  return error >= -5n && error <= 5n
}

/** The significant ones. */
function digitsIn(text: string): string {
  const [mantissa = ''] = text.split(EXPONENT)
  return mantissa.replace('.', '').replace(/^[-0]+/, '')
}
