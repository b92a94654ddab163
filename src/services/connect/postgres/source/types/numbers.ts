import { unscaledBytes } from '../../../data/decimals.ts'
import { decimalSchema, VARIABLE_DECIMAL } from '../../../data/logical-types.ts'
import type { Settings } from '../settings.ts'
import {
  type ColumnType,
  columnType,
  KEPT_BY_STRINGS,
  lossy,
  namedType,
  plain,
  UnconvertibleValue,
} from './column-type.ts'

/** Up to this many characters, an integer is exact as a number, and fits six bytes. */
const SHORT = 14
const SPECIAL = new Map([
  ['NaN', 'NAN'],
  ['Infinity', 'POSITIVE_INFINITY'],
  ['-Infinity', 'NEGATIVE_INFINITY'],
])

export const INT64 = columnType(
  plain('int64'),
  (text) => (text.length <= SHORT ? Number(text) : BigInt(text)),
  '0',
)

const DOUBLE = columnType(plain('float64'), Number, '0')

const DIGITS = `digits, ${KEPT_BY_STRINGS}`

/** Whether the nearest double is written with other digits than this decimal. */
function isRounded(decimal: string): boolean {
  if (decimal.length <= SHORT) return false
  const [kept = ''] = Math.abs(Number(decimal)).toExponential().replace('.', '').split('e')
  const digits = decimal.replace('.', '').replace(/^[-0]+/, '')
  return digits !== '' && digits !== kept.padEnd(digits.length, '0')
}

const VARIABLE_SCALE = columnType(
  { ...VARIABLE_DECIMAL, doc: 'Variable scaled decimal' },
  (text) => {
    const point = text.indexOf('.')
    let end = text.length
    while (point !== -1 && text[end - 1] === '0') end--
    const scale = point === -1 ? 0 : end - point - 1
    return [scale, bytesOf(unscaled(text, scale))]
  },
  '0',
)

/** Returns the precision and scale in a numeric's modifier, or undefined if it has none. */
export function precisionOf(modifier: number): { precision: number; scale: number } | undefined {
  if (modifier < 4) return undefined
  return { precision: (modifier - 4) >>> 16, scale: (((modifier - 4) & 0x7ff) ^ 1024) - 1024 }
}

export function numeric(modifier: number, { decimalMode }: Settings): ColumnType {
  const { precision, scale = 0 } = precisionOf(modifier) ?? {}
  if (decimalMode === 'double') return lossy(DOUBLE, DIGITS, isRounded)
  if (decimalMode === 'string') {
    return columnType(plain('string'), (text) => SPECIAL.get(text) ?? text, padDecimal('0', scale))
  }
  if (precision === undefined) return VARIABLE_SCALE
  const read = (text: string) => bytesOf(unscaled(text, scale))
  return columnType(decimalSchema(scale, precision), read, '0')
}

/** Returns the type for money. `serverScale` is the number of decimals in `lc_monetary`. */
export function money(serverScale: number, { decimalMode, moneyScale }: Settings): ColumnType {
  const decimalOf = (text: string) => {
    const digits = text.replace(/\D/g, '').padStart(serverScale + 1, '0')
    const point = digits.length - serverScale
    const fraction = serverScale === 0 ? '' : `.${digits.slice(point)}`
    return `${/[-(−]/.test(text) ? '-' : ''}${digits.slice(0, point)}${fraction}`
  }
  if (decimalMode === 'string') return columnType(plain('string'), decimalOf, '0')
  if (decimalMode === 'double') {
    const type = { ...DOUBLE, read: (text: string) => Number(decimalOf(text)) }
    return lossy(type, DIGITS, (text) => isRounded(decimalOf(text)))
  }
  const read = (text: string) => {
    const finer = BigInt(unscaled(decimalOf(text), moneyScale + 1))
    return bytesOf(`${(finer + (finer < 0n ? -5n : 5n)) / 10n}`)
  }
  const isCut = (text: string) =>
    moneyScale < serverScale && Number(decimalOf(text).slice(moneyScale - serverScale)) > 0
  return lossy(columnType(decimalSchema(moneyScale), read, '0'), DIGITS, isCut)
}

/** Returns a decimal with at least `scale` digits after its point. */
export function padDecimal(text: string, scale: number): string {
  const [whole, fraction = ''] = text.split('.')
  return scale <= 0 ? text : `${whole}.${fraction.padEnd(scale, '0')}`
}

/** Returns the integer part of a decimal times ten to the power of `scale`. */
function unscaled(text: string, scale: number): string {
  if (text.charCodeAt(text.length - 1) > 0x39) {
    throw new UnconvertibleValue(
      'NaN or infinity, which needs decimal.handling.mode string or double',
    )
  }
  const point = text.indexOf('.')
  const whole = point === -1 ? text : text.slice(0, point)
  if (scale < 0) return whole.slice(0, scale) || '0'
  const fraction = point === -1 ? '' : text.slice(point + 1, point + 1 + scale)
  return whole + fraction.padEnd(scale, '0')
}

/** Returns an integer in as few bytes of two's complement as it needs, the highest first. */
function bytesOf(integer: string): Buffer {
  const value = integer.length > SHORT ? Number.NaN : Number(integer)
  if (!Number.isSafeInteger(value)) return unscaledBytes(BigInt(integer))
  let length = 1
  for (let limit = 128; value >= limit || value < -limit; limit *= 256) length++
  const bytes = Buffer.allocUnsafe(length)
  bytes.writeIntBE(value, 0, length)
  return bytes
}

/** Returns the type for bits. Readers pad a value to its type's length, or begin at its first 1. */
export function bits(length: number): ColumnType {
  const isLost = (text: string) => (length < 0 ? !text.startsWith('1') : text.length < length)
  return lossy(bitsUpTo(length < 0 ? 2 ** 31 - 1 : length), 'the lengths of its values', isLost)
}

function bitsUpTo(length: number): ColumnType {
  if (length === 1) return columnType(plain('boolean'), (text) => text === '1', '0')
  const read = (text: string) => {
    // The lowest byte comes first, and leading zeros are left out.
    const first = text.indexOf('1')
    const bytes = Buffer.alloc(first === -1 ? 0 : Math.ceil((text.length - first) / 8))
    for (let index = 0, end = text.length; index < bytes.length; index++, end -= 8) {
      bytes[index] = Number.parseInt(text.slice(Math.max(end - 8, 0), end), 2)
    }
    return bytes
  }
  return columnType(namedType('bytes', 'io.debezium.data.Bits', { length: `${length}` }), read, '0')
}
