/** Reads the text of a session with DateStyle ISO, TimeZone UTC and IntervalStyle iso_8601. */
import type { Value } from '../../../data/schema.ts'
import { dateText, daysSince1970 } from '../../../data/times.ts'
import type { Settings } from '../settings.ts'
import {
  type ColumnType,
  columnType,
  KEPT_BY_ADAPTIVE,
  lossy,
  namedType,
  UnconvertibleValue,
} from './column-type.ts'

const DEBEZIUM = 'io.debezium.time.'
const CONNECT = 'org.apache.kafka.connect.data.'
const [INT64_MIN, INT64_MAX] = [-(2n ** 63n), 2n ** 63n - 1n]
const EPOCH = '1970-01-01 00:00:00'

/** What Debezium has for infinity and for its negative. */
const INFINITE = {
  days: [2_146_033_979, -2_147_472_691],
  isoDate: ['+5877611-06-21Z', '-5877611-06-22Z'],
  milliseconds: [9_223_372_036_825_200_000n, -9_223_372_036_832_400_000n],
  finer: [INT64_MAX, INT64_MIN],
  isoTimestamp: ['+292278994-08-16T23:00:00Z', '-292275055-05-16T23:00:00Z'],
  text: ['infinity', '-infinity'],
} as const

function orInfinite(values: readonly [Value, Value], read: ColumnType['read']): ColumnType['read'] {
  return (text) => (text.endsWith('y') ? values[text.length === 8 ? 0 : 1] : read(text))
}

function numberAt(text: string, start: number, length: number): number {
  let value = 0
  for (let at = start; at < start + length; at++) value = value * 10 + text.charCodeAt(at) - 48
  return value
}

/** Returns the year as ISO 8601 counts it, where 1 BC is the year 0. */
function yearOf(text: string, digits: number): number {
  const year = numberAt(text, 0, digits)
  return text.endsWith('C') ? 1 - year : year
}

function daysOf(text: string): number {
  const digits = text.indexOf('-')
  const [month, day] = [numberAt(text, digits + 1, 2), numberAt(text, digits + 4, 2)]
  return daysSince1970({ year: yearOf(text, digits), month, day })
}

function isoDateOf(text: string): string {
  return text[4] === '-' && !text.endsWith('C') ? text.slice(0, 10) : dateText(daysOf(text))
}

/** Returns the HH:MM:SS at `start` in seconds. */
function secondsAt(text: string, start: number): number {
  const minutes = 60 * numberAt(text, start, 2) + numberAt(text, start + 3, 2)
  return 60 * minutes + numberAt(text, start + 6, 2)
}

/** Returns the index of the time in a timestamp, whose date has at least ten characters. */
function startOfTime(text: string): number {
  const start = text.indexOf(' ') + 1
  if (start > 10) return start
  throw new UnconvertibleValue('a timestamp that is not in the style ISO')
}

/** Returns where the time at `start` ends, with its fraction. */
function endOfTime(text: string, start: number): number {
  if (text[start + 8] !== '.') return start + 8
  let end = start + 9
  while (text.charCodeAt(end) >= 48 && text.charCodeAt(end) <= 57) end++
  return end
}

/** Returns the first `digits` decimals of the time at `start`, as an integer. */
function fractionAt(text: string, start: number, digits: number): number {
  const length = Math.min(Math.max(endOfTime(text, start) - start - 9, 0), digits)
  return numberAt(text, start + 9, length) * 10 ** (digits - length)
}

function int64(value: bigint): bigint {
  if (value >= INT64_MIN && value <= INT64_MAX) return value
  throw new UnconvertibleValue('a time beyond 64 bits, which needs a handling mode with strings')
}

/** Returns the decimals of a second that the mode keeps. */
function digitsOf(timeMode: string, precision: number): 3 | 6 | 9 {
  if (timeMode === 'nanoseconds') return 9
  if (timeMode === 'connect') return 3
  return timeMode !== 'microseconds' && precision >= 0 && precision <= 3 ? 3 : 6
}

function nameOf(kind: string, digits: 3 | 6 | 9, timeMode: string): string {
  if (timeMode === 'connect') return CONNECT + kind
  return DEBEZIUM + { 3: '', 6: 'Micro', 9: 'Nano' }[digits] + kind
}

function cutIn(timeMode: string, type: ColumnType): ColumnType {
  const loss = `microseconds, ${KEPT_BY_ADAPTIVE}`
  return timeMode === 'connect' ? lossy(type, loss, (text) => /\.\d{4}/.test(text)) : type
}

export function date({ timeMode }: Settings): ColumnType {
  if (timeMode === 'isostring') {
    const read = orInfinite(INFINITE.isoDate, (text) => `${isoDateOf(text)}Z`)
    return columnType(namedType('string', `${DEBEZIUM}IsoDate`), read, EPOCH)
  }
  const schema = namedType('int32', nameOf('Date', 3, timeMode))
  return columnType(schema, orInfinite(INFINITE.days, daysOf), EPOCH)
}

export function time(precision: number, { timeMode }: Settings): ColumnType {
  if (timeMode === 'isostring') {
    const read = (text: string) => `${text.replace(/^24/, '00')}Z`
    const type = columnType(namedType('string', `${DEBEZIUM}IsoTime`), read, '00:00:00')
    const loss = `the hour 24, ${KEPT_BY_ADAPTIVE}`
    return lossy(type, loss, (text) => text.startsWith('24'))
  }
  const digits = timeMode === 'adaptive_time_microseconds' ? 6 : digitsOf(timeMode, precision)
  const schema = namedType(digits === 3 ? 'int32' : 'int64', nameOf('Time', digits, timeMode))
  const read = (text: string) => secondsAt(text, 0) * 10 ** digits + fractionAt(text, 0, digits)
  return cutIn(timeMode, columnType(schema, read, '00:00:00'))
}

export function timestamp(precision: number, { timeMode }: Settings): ColumnType {
  if (timeMode === 'isostring') {
    const read = orInfinite(INFINITE.isoTimestamp, (text) => isoTimestampOf(text, 0))
    return columnType(namedType('string', `${DEBEZIUM}IsoTimestamp`), read, EPOCH)
  }
  const digits = digitsOf(timeMode, precision)
  const perSecond = 10 ** digits
  const read = orInfinite(digits === 3 ? INFINITE.milliseconds : INFINITE.finer, (text) => {
    const start = startOfTime(text)
    const seconds = 86_400 * daysOf(text) + secondsAt(text, start)
    const fraction = fractionAt(text, start, digits)
    if ((Math.abs(seconds) + 1) * perSecond < 2 ** 53) return seconds * perSecond + fraction
    return int64(BigInt(seconds) * BigInt(perSecond) + BigInt(fraction))
  })
  const schema = namedType('int64', nameOf('Timestamp', digits, timeMode))
  return cutIn(timeMode, columnType(schema, read, EPOCH))
}

/** Returns a timestamp in ISO 8601, with at least `digits` digits in its fraction. */
function isoTimestampOf(text: string, digits: number): string {
  const start = startOfTime(text)
  const clock = text.slice(start, endOfTime(text, start))
  const full = digits === 0 ? clock : clock.padEnd(9, '.').padEnd(9 + digits, '0')
  return `${isoDateOf(text)}T${full}Z`
}

export function zonedTimestamp(precision: number): ColumnType {
  const digits = precision < 0 ? 6 : precision
  return {
    schema: namedType('string', `${DEBEZIUM}ZonedTimestamp`),
    read: orInfinite(INFINITE.text, (text) => isoTimestampOf(text, digits)),
    zero: isoTimestampOf(EPOCH, 0),
  }
}

const TIME_IN_UTC = columnType(
  namedType('string', `${DEBEZIUM}ZonedTime`),
  (text) => {
    const end = endOfTime(text, 0)
    const offset = secondsAt(`${text.slice(end + 1)}:00:00`, 0) * (text[end] === '-' ? -1 : 1)
    if (offset === 0) return `${text.slice(0, end)}Z`
    const seconds = (secondsAt(text, 0) - offset + 86_400) % 86_400
    const parts = [seconds / 3600, (seconds / 60) % 60, seconds % 60]
    const clock = parts.map((part) => `${Math.floor(part)}`.padStart(2, '0')).join(':')
    return `${clock}${text.slice(8, end)}Z`
  },
  '00:00:00+00',
)

export const ZONED_TIME = lossy(
  TIME_IN_UTC,
  'its offsets from UTC',
  (text) => !text.endsWith('+00'),
)

const DURATION =
  /^P(?:(-?\d+)Y)?(?:(-?\d+)M)?(?:(-?\d+)D)?(?:T(?:(-?\d+)H)?(?:(-?\d+)M)?(?:(-?[\d.]+)S)?)?$/
/** The seconds of a year, month, day, hour and minute. A month is a twelfth of 365.25 days. */
const SECONDS_OF_PARTS = [31_557_600n, 2_629_800n, 86_400n, 3600n, 60n]

export function interval({ intervalMode }: Settings): ColumnType {
  const partsOf = (text: string) => {
    const parts = DURATION.exec(text)
    if (parts === null) throw new UnconvertibleValue('an interval that is not in ISO 8601')
    return parts.slice(1).map((part) => part ?? '0')
  }
  if (intervalMode === 'string') {
    const read = orInfinite(INFINITE.text, (text) => {
      const [years, months, days, hours, minutes, seconds] = partsOf(text)
      return `P${years}Y${months}M${days}DT${hours}H${minutes}M${seconds}S`
    })
    return columnType(namedType('string', `${DEBEZIUM}Interval`), read, 'PT0S')
  }
  const read = orInfinite(INFINITE.finer, (text) => {
    const parts = partsOf(text)
    const seconds = SECONDS_OF_PARTS.reduce((sum, unit, at) => sum + unit * BigInt(parts[at]!), 0n)
    return int64(seconds * 1_000_000n + BigInt(Math.round(Number(parts[5]) * 1e6)))
  })
  const type = columnType(namedType('int64', `${DEBEZIUM}MicroDuration`), read, 'PT0S')
  const loss = 'its months, which become 30.4375 days unless interval.handling.mode=string'
  return lossy(type, loss, (text) => /^P-?\d+[YM]/.test(text))
}
