/** Dates and times by ISO 8601: the calendar is Gregorian in all years, and year 0 is 1 BC. */
import { DataError } from '../errors.ts'

/** How many digits of a second a unit has: milliseconds, microseconds or nanoseconds. */
export type Digits = 3 | 6 | 9

export interface CivilDate {
  readonly year: number
  readonly month: number
  readonly day: number
}

const DAYS_OF_400_YEARS = 146_097
/** The days from 1 March of year 0 to 1970. Counting from March puts the leap day last. */
const DAYS_TO_1970 = 719_468
/** This limit exceeds any int64 of milliseconds, and keeps the arithmetic here exact. */
const MAX_DAYS = 2 ** 44
const UNITS_OF_DAY = { 3: 86_400_000n, 6: 86_400_000_000n, 9: 86_400_000_000_000n }
const INSTANT =
  /^([-+]?\d{4,9})-(\d\d)-(\d\d)T(\d\d):(\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)?(?:Z|([-+])(\d\d)(?::?(\d\d))?(?::(\d\d))?)$/

export function civilDate(daysSince1970: number): CivilDate {
  if (Math.abs(daysSince1970) > MAX_DAYS) throw new DataError('a date is out of range')
  const days = daysSince1970 + DAYS_TO_1970
  let year = Math.floor((days * 400) / DAYS_OF_400_YEARS) + 1
  while (firstOfMarch(year) > days) year--
  const dayOfYear = days - firstOfMarch(year)
  const months = Math.floor((5 * dayOfYear + 2) / 153)
  const day = dayOfYear - Math.floor((153 * months + 2) / 5) + 1
  return months < 10 ? { year, month: months + 3, day } : { year: year + 1, month: months - 9, day }
}

export function daysSince1970({ year, month, day }: CivilDate): number {
  const dayOfYear = Math.floor((153 * ((month + 9) % 12) + 2) / 5) + day - 1
  return firstOfMarch(month <= 2 ? year - 1 : year) + dayOfYear - DAYS_TO_1970
}

function firstOfMarch(year: number): number {
  return year * 365 + Math.floor(year / 4) - Math.floor(year / 100) + Math.floor(year / 400)
}

/** Splits units since 1970 into days, and units since midnight. */
export function dayAndTime(units: number | bigint, digits: Digits): [days: number, time: number] {
  if (typeof units === 'number') {
    const perDay = 86_400 * 10 ** digits
    const time = ((units % perDay) + perDay) % perDay
    return [Math.round((units - time) / perDay), time]
  }
  const perDay = UNITS_OF_DAY[digits]
  const time = ((units % perDay) + perDay) % perDay
  return [Number((units - time) / perDay), Number(time)]
}

/** Formats days since 1970 as `2024-12-31`. A year below 0 or above 9999 has a sign. */
export function dateText(days: number): string {
  const { year, month, day } = civilDate(days)
  const sign = year < 0 ? '-' : year > 9999 ? '+' : ''
  return `${sign}${padded(Math.abs(year), 4)}-${padded(month, 2)}-${padded(day, 2)}`
}

/** Formats units since midnight as `23:59:59.999`. */
export function timeText(units: number, digits: Digits): string {
  const fraction = units % 10 ** digits
  const seconds = (units - fraction) / 10 ** digits
  const hours = padded(Math.floor(seconds / 3600), 2)
  const minutes = padded(Math.floor(seconds / 60) % 60, 2)
  return `${hours}:${minutes}:${padded(seconds % 60, 2)}.${padded(fraction, digits)}`
}

/** Formats units since 1970 as `2024-12-31T23:59:59.999`, without a zone. */
export function timestampText(units: number | bigint, digits: Digits): string {
  const [days, time] = dayAndTime(units, digits)
  return `${dateText(days)}T${timeText(time, digits)}`
}

/** Parses a timestamp with an offset to nanoseconds since 1970, or returns undefined. */
export function instantNanos(text: string): bigint | undefined {
  const match = INSTANT.exec(text)
  if (match === null) return undefined
  const part = (index: number) => Number(match[index] ?? 0)
  const date = { year: part(1), month: part(2), day: part(3) }
  const days = daysSince1970(date)
  if (civilDate(days).month !== date.month || part(4) > 24 || part(5) > 59 || part(6) > 60) {
    return undefined
  }
  const offset = (part(9) * 3600 + part(10) * 60 + part(11)) * (match[8] === '-' ? -1 : 1)
  const seconds = part(4) * 3600 + part(5) * 60 + part(6) - offset
  const nanos = BigInt(seconds) * 1_000_000_000n + BigInt((match[7] ?? '').padEnd(9, '0'))
  return BigInt(days) * UNITS_OF_DAY[9] + nanos
}

function padded(number: number, length: number): string {
  return String(number).padStart(length, '0')
}
