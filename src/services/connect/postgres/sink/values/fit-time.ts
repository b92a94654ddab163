/**
 * Takes dates and times in ISO 8601 alone, since PostgreSQL would also read `today` and `1/2/3`.
 * Refuses what it would round or leave out.
 */
import { instantNanos } from '../../../data/times.ts'
import { DataError } from '../../../errors.ts'
import { shown } from '../names.ts'
import type { Fit } from './fit-number.ts'

const TIME = String.raw`\d\d:\d\d(?::\d\d(?:\.\d{1,30})?)?`
const ZONE = String.raw`Z|[-+]\d\d(?::?\d\d){0,2}`
const TIMESTAMP = new RegExp(
  String.raw`^([-+]?\d{4,9})(-\d\d-\d\d)(?:[T ](${TIME}))? ?(${ZONE})?( BC)?$`,
  'i',
)
const TIME_OF_DAY = new RegExp(`^${TIME} ?(${ZONE})?$`, 'i')
const USUAL_DATE = /^[1-9]\d{3}-\d\d-\d\d$/
/** Matches infinity, and the dates beyond PostgreSQL's range that Debezium writes for it. */
const INFINITY = /^(?:[-+]?infinity$|[-+]5877611-06-2|\+292278994-08-16|-292275055-05-16)/i
const NOT_ZERO = /[1-9]/
const MAX_DIGITS = 6
const ALL_DIGITS = 0xffff
/**
 * For each field that an interval type may end with, from second to year: its bit in the type's
 * modifier, and a pattern for text that has smaller fields.
 */
const INTERVAL_FIELDS = [
  [12, undefined],
  [11, /[1-9]0*(\.0*)?S|:\d\d:0*(\.0*)?[1-9]|sec/i],
  [10, /T[^T\n\r]*[1-9]0*(\.0*)?[MS]|:0*(\.0*)?[1-9]|sec|min/i],
  [3, /T[^T\n\r]*[1-9]|:0*(\.0*)?[1-9]|[1-9]0*:|sec|min|hour/i],
  [1, /T[^T\n\r]*[1-9]|:0*(\.0*)?[1-9]|[1-9]0*(?::|[DW]| day)|sec|min|hour|week/i],
  [2, /T[^T\n\r]*[1-9]|:0*(\.0*)?[1-9]|[1-9]0*(?::|[MDW]| day)|sec|min|hour|week|mon/i],
] as const

export function fitDate(text: string): string {
  if (USUAL_DATE.test(text)) return text
  if (INFINITY.test(text)) return infinityOf(text)
  const { date, time, zone, era } = partsOf(text)
  if (NOT_ZERO.test(time + zone)) throw new DataError(`${shown(text)} would lose its time`)
  return date + era
}

/** Returns the check for timestamps. Text without a zone is in UTC. */
export function timestampFit(modifier: number): Fit {
  const digits = modifier < 0 ? MAX_DIGITS : modifier
  const fraction = digits > 0 ? String.raw`(?:\.\d{1,${digits}}0{0,9})?` : ''
  const usual = new RegExp(String.raw`^[1-9]\d{3}-\d\d-\d\d[T ]\d\d:\d\d:\d\d${fraction}Z?$`)
  const checkFraction = fractionFit(digits)
  return (text) => {
    if (usual.test(text)) return text
    if (INFINITY.test(text)) return infinityOf(text)
    const { date, time, zone, era } = partsOf(checkFraction(text))
    return `${date} ${time || '00:00'}${zone}${era}`
  }
}

/** Parses a result of `timestampFit`. Text without an offset counts as UTC. */
export function readTimestamp(text: string): { nanos: bigint; hasOffset: boolean } {
  const { date, time, zone, era } = partsOf(text)
  const year = Number.parseInt(date, 10)
  const isoDate = era ? `-${String(year - 1).padStart(4, '0')}${date.slice(-6)}` : date
  const nanos = instantNanos(`${isoDate}T${time.slice(0, 18)}${zone.toUpperCase() || 'Z'}`)
  if (nanos === undefined) throw new DataError(`${shown(text)} is out of range`)
  return { nanos, hasOffset: zone !== '' }
}

export function timeFit(modifier: number, hasZone: boolean): Fit {
  const checkFraction = fractionFit(modifier < 0 ? MAX_DIGITS : modifier)
  return (text) => {
    const match = TIME_OF_DAY.exec(text)
    if (match === null) throw new DataError(`${shown(text)} is not a time like 23:59:59`)
    if (!hasZone && NOT_ZERO.test(match[1] ?? '')) {
      throw new DataError(`${shown(text)} would lose its zone`)
    }
    return checkFraction(text)
  }
}

export function intervalFit(modifier: number): Fit {
  const digits = modifier & ALL_DIGITS
  const checkFraction = fractionFit(digits === ALL_DIGITS ? MAX_DIGITS : digits)
  const smaller = INTERVAL_FIELDS.find(([bit]) => (modifier >> (16 + bit)) & 1)?.[1]
  return (text) => {
    if (text.length > 200) throw new DataError(`${shown(text)} is not an interval`)
    if (smaller?.test(text)) throw new DataError(`${shown(text)} would lose its smaller fields`)
    return checkFraction(text)
  }
}

function infinityOf(text: string): string {
  return text.startsWith('-') ? '-infinity' : 'infinity'
}

function fractionFit(digits: number): Fit {
  const finer = new RegExp(String.raw`\.\d{${digits}}0*[1-9]`)
  return (text) => {
    if (!finer.test(text)) return text
    throw new DataError(`${shown(text)} would be rounded to ${digits} digits of a second`)
  }
}

/** Splits a timestamp into parts for PostgreSQL. In ISO 8601 the year 0 is 1 BC. */
function partsOf(text: string) {
  const [, year, monthAndDay, time = '', zone = '', era] = TIMESTAMP.exec(text) ?? []
  const number = Number(year)
  if (year === undefined || (era !== undefined && number < 1)) {
    throw new DataError(`${shown(text)} is not in ISO 8601, like 2024-12-31T23:59:59Z`)
  }
  const date = String(number < 1 ? 1 - number : number).padStart(4, '0') + monthAndDay
  return { date, time, zone, era: number < 1 || era !== undefined ? ' BC' : '' }
}
