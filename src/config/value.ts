import { INT_MAX, type KeyRow, type Value } from './keys/row.ts'

export type Parsed = { readonly value: Value } | { readonly reason: string }

const LONG_MAX = 9_223_372_036_854_775_807n
const LONG_MIN = -9_223_372_036_854_775_808n
const INTEGER_RANGES = {
  short: [-32_768, 32_767],
  int: [-INT_MAX - 1, INT_MAX],
  long: [Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER],
} as const

/**
 * Parses a value by the rules of Kafka's ConfigDef: trimmed, booleans in any case, lists separated
 * by commas.
 */
export function parseValue(row: KeyRow, text: string): Parsed {
  const parsed = parseByType(row, text.trim())
  if ('reason' in parsed) return parsed
  const reason = refuse(row, parsed.value) ?? row.check?.(text) ?? row.ownCheck?.(text)
  return reason === undefined ? parsed : { reason }
}

/**
 * Like `parseValue`, but clamps numbers to the bounds, which may have changed since the value was
 * set.
 */
export function parseWithin(row: KeyRow, text: string): Parsed {
  const { min = Number.NEGATIVE_INFINITY, max = Number.POSITIVE_INFINITY, ...boundless } = row
  const parsed = parseValue(boundless, text)
  if ('reason' in parsed || typeof parsed.value !== 'number') return parsed
  return { value: Math.min(max, Math.max(min, parsed.value)) }
}

function parseByType(row: KeyRow, text: string): Parsed {
  switch (row.type) {
    case 'boolean':
      if (/^true$/i.test(text)) return { value: true }
      return /^false$/i.test(text) ? { value: false } : { reason: 'must be true or false' }
    case 'short':
    case 'int':
    case 'long':
      return parseInteger(row.type, text)
    case 'double':
      return /^[+-]?(\d+(?:\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(text)
        ? { value: Number(text) }
        : { reason: 'must be a number' }
    case 'list':
      return { value: splitList(text).map((element) => row.spelledAs?.(element) ?? element) }
    default:
      return { value: row.spelledAs?.(text) ?? text }
  }
}

function parseInteger(type: 'short' | 'int' | 'long', text: string): Parsed {
  if (!/^[+-]?\d+$/.test(text)) return { reason: 'must be a whole number' }
  const [lowest, highest] = INTEGER_RANGES[type]
  const value = Number(text)
  if (value >= lowest && value <= highest) return { value }
  // Many files write Long.MAX_VALUE for "no limit"; any long beyond 2^53 is equivalent.
  if (type === 'long' && Number.isFinite(value) && fitsLong(text))
    return { value: value < 0 ? lowest : highest }
  return { reason: `is out of range for the type ${type}` }
}

function fitsLong(text: string): boolean {
  const exact = BigInt(text.replace('+', ''))
  return exact >= LONG_MIN && exact <= LONG_MAX
}

function refuse(row: KeyRow, value: Value): string | undefined {
  if (typeof value === 'number') return refuseNumber(row, value)
  const valid = row.values
  if (valid === undefined) return undefined
  const given = Array.isArray(value) ? value : [String(value)]
  const isList = row.type === 'list'
  if (isList && given.length === 0 && !row.mayBeEmpty)
    return `must name at least one of ${valid.join(', ')}`
  return given.every((element) => valid.includes(element))
    ? undefined
    : `must ${isList ? 'contain only' : 'be one of'} ${valid.join(', ')}`
}

function refuseNumber({ min, max }: KeyRow, value: number): string | undefined {
  if ((min === undefined || value >= min) && (max === undefined || value <= max)) return undefined
  if (max === undefined) return `must be at least ${min}`
  return min === undefined ? `must be at most ${max}` : `must be between ${min} and ${max}`
}

export function splitList(text: string): readonly string[] {
  return text
    .split(',')
    .map((element) => element.trim())
    .filter((element) => element !== '')
}

/**
 * Returns a valid text as DescribeConfigs shows it. Clients compare it with the value that they
 * want: " 7000 " is 7000.
 */
export function tidyText(row: KeyRow | undefined, text: string): string {
  if (row?.type === 'list') return splitList(text).join(',')
  return row?.type === 'boolean' ? text.trim().toLowerCase() : text.trim()
}

/** Formats a default or computed value as DescribeConfigs shows it. */
export function formatValue(row: KeyRow, value: Value): string | null {
  if (value === null) return null
  if (typeof value === 'number') {
    if (row.type === 'double') return formatDouble(value)
    if (row.type !== 'long') return String(value)
    if (value === Number.MAX_SAFE_INTEGER) return String(LONG_MAX)
    return value === Number.MIN_SAFE_INTEGER ? String(LONG_MIN) : String(value)
  }
  return Array.isArray(value) ? value.join(',') : String(value)
}

/** Formats a double as Java does: always with a fraction, and with an exponent from 10^7. */
function formatDouble(value: number): string {
  const size = Math.abs(value)
  const plain = value === 0 || (size >= 1e-3 && size < 1e7)
  if (plain) return Number.isInteger(value) ? `${value}.0` : String(value)
  const [digits = '', exponent = ''] = value.toExponential().split('e')
  return `${digits.includes('.') ? digits : `${digits}.0`}E${exponent.replace('+', '')}`
}
