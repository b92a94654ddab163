/** PostgreSQL rounds numbers to their column without a word. These functions refuse instead. */
import { unscaledFromText } from '../../../data/decimals.ts'
import { shortestFloat } from '../../../data/java-numbers.ts'
import { DataError } from '../../../errors.ts'
import { shown } from '../names.ts'

/** Checks that a text fits a column, and returns it for the server. Throws `DataError`. */
export type Fit = (text: string) => string

const INTEGER = /^(?:0|-?[1-9]\d*)$/
/** Matches NaN and infinity, also as Debezium writes them with decimal.handling.mode=string. */
const NOT_FINITE = /^(?:nan|(?:[-+]|positive_|negative_)?inf(?:inity)?)$/i
const NUMBER = /^[-+]?(\d*)(?:\.(\d*))?(?:e[-+]?\d+)?$/i
const MAX_PRECISION_OF_JAVASCRIPT = 100

export function fitInteger(text: string): string {
  if (INTEGER.test(text)) return text
  const integer = unscaledFromText(text, 0)
  if (integer === undefined) throw new DataError(`${shown(text)} is not a whole number`)
  return String(integer)
}

export function numericFit(modifier: number): Fit {
  if (modifier < 0) return anyNumber
  return decimalFit((modifier - 4) >> 16, scaleOf(modifier))
}

function anyNumber(text: string): string {
  const number = NUMBER.test(text) ? text : notFinite(text)
  if (number !== undefined) return number
  throw new DataError(`${shown(text)} is not a number`)
}

function notFinite(text: string): string | undefined {
  if (!NOT_FINITE.test(text)) return undefined
  return text.replace(/^positive_/i, '').replace(/^negative_/i, '-')
}

/** Returns the scale of a numeric, which is signed and in the lowest 11 bits of its modifier. */
export function scaleOf(modifier: number): number {
  return (((modifier - 4) & 0x7ff) ^ 0x400) - 0x400
}

export function decimalFit(precision: number, scale: number): Fit {
  const fraction = scale > 0 ? `(?:\\.\\d{1,${scale}})?` : ''
  const isUsual = scale >= 0 && precision > scale
  const usual = isUsual ? new RegExp(`^-?\\d{1,${precision - scale}}${fraction}$`) : undefined
  const limit = 10n ** BigInt(precision)
  return (text) => {
    if (usual?.test(text)) return text
    if (NOT_FINITE.test(text)) return anyNumber(text)
    const unscaled = unscaledFromText(text, scale)
    if (unscaled !== undefined && -limit < unscaled && unscaled < limit) return text
    if (unscaled !== undefined) throw new DataError(`${shown(text)} is too large`)
    digitsOf(text)
    throw new DataError(`${shown(text)} would be rounded`)
  }
}

/** Returns the check for floats: a number fits if it is read back with the same digits. */
export function floatFit(bits: 32 | 64): Fit {
  const safeLength = bits === 32 ? 6 : 15
  return (text) => {
    if (NOT_FINITE.test(text)) return anyNumber(text)
    const digits = digitsOf(text)
    // The server refuses what is out of range.
    if (digits.length <= safeLength) return text
    const stored = bits === 32 ? Math.fround(Number(text)) : Number(text)
    if (Number.isFinite(stored)) {
      const shortest = bits === 32 ? shortestFloat(stored) : stored
      const precision = Math.min(digits.length, MAX_PRECISION_OF_JAVASCRIPT)
      if (digitsOf(String(shortest)) === digits) return text
      if (digitsOf(stored.toPrecision(precision)) === digits) return text
    }
    throw new DataError(`${shown(text)} would be rounded`)
  }
}

/** Returns the significant digits of a number. */
function digitsOf(text: string): string {
  const [, whole = '', fraction = ''] = NUMBER.exec(text) ?? []
  const digits = whole + fraction
  if (digits === '') throw new DataError(`${shown(text)} is not a number`)
  let end = digits.length
  while (digits[end - 1] === '0') end--
  return digits.slice(0, end).replace(/^0+/, '')
}
