import { HttpError } from '../../http/http-error.ts'
import {
  compareDecimals,
  type Decimal,
  decimalText,
  parseDecimal,
} from '../schemas/formats/decimal.ts'
import { composed, trimmed } from './text-match.ts'

// Compares the text of a field with the value of a filter, as somebody has typed or pasted it.

/** A number as JSON writes it. A text with another form, such as `007`, equals only itself. */
const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$/
/** Digits with a comma, or in groups. Countries differ on whether `1,000` is one or a thousand. */
const SEPARATED = /^[-+]?(?:\d*,\d[\d,.]*|\d{1,3}(?:[.'’_ ]\d{3})+(?:[.,]\d+)?)$/
/** An amount with a currency or a percent sign, or a negative one as accountants write it. */
const ADORNED = /^(?:-?\p{Sc} ?-?[\d.,]+|-?[\d.,]+ ?[\p{Sc}%]|\([\d.,]+\)|[\d.,]+-)$/u
const DATE = /^\d{4}-\d\d/
/** A number that may be a year, a day or a time since 1970. A shorter one is no date. */
const MAY_BE_TIME = /^\d{4}/
const LEADING_ZERO = /^[-+]?0\d/
const BOOLEAN = /^(true|false)$/i

/** Returns a test of whether a text equals the value. The test throws `HttpError`. */
export function equalityTo(field: string, value: string): (text: string) => boolean {
  const { wanted, digits, number, isAmbiguous } = readingOf(value)
  const word = BOOLEAN.test(wanted) ? wanted.toLowerCase() : wanted
  const orderOf =
    number === undefined || LEADING_ZERO.test(digits) ? undefined : orderToNumber(number)
  return (text) => {
    if (text === value || text === word || composed(text) === wanted) return true
    if (isAmbiguous && NUMBER.test(text)) {
      throw noNumber(field, value, ', or use "contains" for a text')
    }
    return orderOf?.(text) === 0 && NUMBER.test(text)
  }
}

/**
 * Returns a text that JSON without escapes must contain if a member of it equals the value. Numbers,
 * booleans, objects and letters with accents have several spellings, and so no such text.
 */
export function clueTo(value: string): string | undefined {
  const { wanted, number, isAmbiguous } = readingOf(value)
  const isPlain = /^[\w .:@/-]+$/.test(wanted) && !BOOLEAN.test(wanted)
  return isPlain && number === undefined && !isAmbiguous ? wanted : undefined
}

/**
 * Returns a function that gives the order of a text and the value: exact for two numbers, and NaN
 * if only the value is one. Both throw `HttpError` before a number would be compared as a text.
 */
export function orderTo(field: string, value: string): (text: string) => number {
  const { wanted, digits, number, isAmbiguous } = readingOf(value)
  if (isAmbiguous) throw noNumber(field, value)
  if (number !== undefined) return orderToNumber(number)
  if (wanted.trim() === '') throw new HttpError(400, `${field} needs a value to be compared with`)
  const isDate = DATE.test(digits)
  const hasDigits = /\d/.test(digits)
  return (text) => {
    if (hasDigits && NUMBER.test(text)) {
      if (isDate && !MAY_BE_TIME.test(text)) return Number.NaN
      throw noNumber(field, value)
    }
    const own = composed(text)
    if (text === value || own === wanted) return 0
    return own < wanted ? -1 : 1
  }
}

function orderToNumber(number: Decimal): (text: string) => number {
  const rounded = Number(decimalText(number))
  return (text) => {
    // Rounding keeps the order, so only numbers that round alike need the slow, exact comparison.
    const difference = NUMBER.test(text) ? Number(text) - rounded : 0
    if (difference < 0 || difference > 0) return difference
    const own = parseDecimal(text)
    return own === undefined ? Number.NaN : compareDecimals(own, number)
  }
}

function readingOf(value: string) {
  const wanted = composed(trimmed(value))
  // Documents have the minus sign and other spaces, and Asian keyboards digits of full width.
  const digits = wanted.replace(/[\s\u2212\uff01-\uff5e]/g, (each) =>
    each === '\u2212' ? '-' : each.normalize('NFKC'),
  )
  const number = parseDecimal(digits)
  const isAmbiguous = number === undefined && (SEPARATED.test(digits) || ADORNED.test(digits))
  return { wanted, digits, number, isAmbiguous }
}

function noNumber(field: string, value: string, otherwise = ''): HttpError {
  const how = 'write a number like -1234.5, with a decimal point and without separators or units'
  return new HttpError(400, `${field} cannot be compared with "${value}": ${how}${otherwise}`)
}
