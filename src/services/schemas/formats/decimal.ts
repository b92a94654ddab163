import { MAX_NUMBER_LENGTH } from '../../../base/json/exact-json.ts'

/** `digits` × 10^`exponent`. The digits end in no zero, so equal numbers have equal fields. */
export interface Decimal {
  readonly digits: bigint
  readonly exponent: number
}

const DECIMAL = /^([-+]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:[eE]([-+]?\d+))?$/
/** Exponents are clamped to this value, which keeps their sums exact. */
const MAX_EXPONENT = 1e15
/** Divisibility is tested with at most this many zeros: no divisor has as many factors 2 or 5. */
const ENOUGH_ZEROS = 4 * MAX_NUMBER_LENGTH
/** A `number` holds every integer with this many digits. */
const EXACT_DIGITS = 15
export const ZERO: Decimal = { digits: 0n, exponent: 0 }

/** Parses a JSON number, or one like `+1`, `007`, `.5` and `5.`. Undefined for other texts. */
export function parseDecimal(text: string): Decimal | undefined {
  const match = text.length > MAX_NUMBER_LENGTH ? null : DECIMAL.exec(text)
  if (match === null) return undefined
  const [, sign = '', whole = '', fraction = '', power = '0'] = match
  const all = whole + fraction
  let end = all.length
  while (all[end - 1] === '0') end--
  if (end === 0) return ZERO
  const exponent = Math.max(-MAX_EXPONENT, Math.min(MAX_EXPONENT, Number(power)))
  return { digits: BigInt(sign + all.slice(0, end)), exponent: exponent + whole.length - end }
}

/** Reports whether `parseDecimal` accepts the text. */
export function isDecimal(text: string): boolean {
  return text.length <= MAX_NUMBER_LENGTH && DECIMAL.test(text)
}

/**
 * Parses an integer of at most `maxDigits`, which are at least 15, also from forms like `1.0` and
 * `1e3`. Only a short run of digits gives a `number`.
 */
export function parseWhole(text: string, maxDigits: number): number | bigint | undefined {
  const start = text.startsWith('-') ? 1 : 0
  const end = Math.min(text.length, start + EXACT_DIGITS)
  let value = 0
  let at = start
  for (; at < end; at++) {
    const digit = text.charCodeAt(at) - 0x30
    if (digit < 0 || digit > 9) break
    value = 10 * value + digit
  }
  if (at === start || at < text.length) return wholeOf(parseDecimal(text), maxDigits)
  return start === 0 ? value : 0 - value
}

/** Like `parseDecimal`, but throws `RangeError` if the argument is not a number. */
export function decimalOf(number: string | number | bigint): Decimal {
  const decimal = parseDecimal(String(number))
  if (decimal === undefined) throw new RangeError(`${number} is not a number`)
  return decimal
}

/** Formats a decimal as a JSON number, with an exponent unless that is 0. */
export function decimalText({ digits, exponent }: Decimal): string {
  return exponent === 0 ? String(digits) : `${digits}e${exponent}`
}

/** Formats a decimal for a message, without an exponent where that is short. */
export function shortText(decimal: Decimal): string {
  if (isInteger(decimal) && decimal.exponent <= 20) return String(scaleDecimal(decimal, 0))
  const usual = String(Number(decimalText(decimal)))
  const again = parseDecimal(usual)
  return again && compareDecimals(again, decimal) === 0 ? usual : decimalText(decimal)
}

/** The number of digits before the point; below 0.1 it is negative. */
export function magnitude({ digits, exponent }: Decimal): number {
  return String(digits < 0n ? -digits : digits).length + exponent
}

export function isInteger({ exponent }: Decimal): boolean {
  return exponent >= 0
}

/** Converts a decimal to a bigint. Undefined unless it is an integer of at most `maxDigits`. */
export function wholeOf(decimal: Decimal | undefined, maxDigits: number): bigint | undefined {
  const isWhole = decimal && isInteger(decimal) && magnitude(decimal) <= maxDigits
  return isWhole ? scaleDecimal(decimal, 0) : undefined
}

export function compareDecimals(left: Decimal, right: Decimal): number {
  const sign = signOf(left.digits)
  if (sign !== signOf(right.digits)) return sign - signOf(right.digits)
  const longer = magnitude(left) - magnitude(right)
  if (longer !== 0) return sign * longer
  const exponent = Math.min(left.exponent, right.exponent)
  return signOf(scaleDecimal(left, -exponent) - scaleDecimal(right, -exponent))
}

export function isMultiple(value: Decimal, divisor: Decimal): boolean {
  if (value.digits === 0n) return true
  const zeros = Math.min(value.exponent - divisor.exponent, ENOUGH_ZEROS)
  return zeros >= 0 && (value.digits * 10n ** BigInt(zeros)) % divisor.digits === 0n
}

/** The number times 10^`scale`, rounded towards zero. The caller limits the exponent. */
export function scaleDecimal({ digits, exponent }: Decimal, scale: number): bigint {
  const zeros = exponent + scale
  return zeros >= 0 ? digits * 10n ** BigInt(zeros) : digits / 10n ** BigInt(-zeros)
}

function signOf(number: bigint): number {
  return Number(number > 0n) - Number(number < 0n)
}
