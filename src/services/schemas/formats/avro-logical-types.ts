import { type ExactJson, JsonNumber, MAX_NUMBER_LENGTH } from '../../../base/json/exact-json.ts'
import type { AvroType } from './avro-types.ts'

export interface DecimalType {
  readonly precision: number
  readonly scale: number
}

/** A logical type whose integers people write as a date or a time. */
export interface TimeType {
  readonly name: string
  readonly example: string
  /** Parses a time. Returns undefined if the text is invalid, or more precise than the type. */
  parse(text: string): bigint | undefined
}

const DATE = /^(\d{4})-(\d\d)-(\d\d)$/
const TIME = /^([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d)(?:[.,](\d{1,9}))?)?$/
const TIMESTAMP = /^(.{10})(?:[T ]([\d:.,]{4,18}) ?(Z|UTC|[-+](?:[01]\d|2[0-3])(?::?[0-5]\d)?)?)?$/i

const TIME_TYPES = new Map<string, TimeType>([
  ['int date', { name: 'date', example: '2024-12-31', parse: daysOf }],
  ['int time-millis', timeOfDay('time-millis', 3)],
  ['long time-micros', timeOfDay('time-micros', 6)],
  ...Object.entries({ millis: 3, micros: 6, nanos: 9 }).flatMap(([unit, digits]) =>
    [`timestamp-${unit}`, `local-timestamp-${unit}`].map(
      (name) => [`long ${name}`, timestamp(name, digits)] as const,
    ),
  ),
])

const attributes = new WeakMap<AvroType, ReadonlyMap<string, ExactJson>>()

/** Finds an attribute in a cached map, since this runs for each value and types may have many. */
function attribute(type: AvroType, key: string): ExactJson | undefined {
  if (type.kind === 'union' || type.properties.length === 0) return undefined
  return attributes.getOrInsertComputed(type, () => new Map(type.properties)).get(key)
}

export function logicalTypeOf(type: AvroType): string | undefined {
  const name = attribute(type, 'logicalType')
  return typeof name === 'string' ? name : undefined
}

/** Returns undefined unless the type is a valid decimal. Avro takes an invalid one as bytes. */
export function decimalTypeOf(type: AvroType): DecimalType | undefined {
  const isBinary = type.kind === 'bytes' || type.kind === 'fixed'
  if (!isBinary || logicalTypeOf(type) !== 'decimal') return undefined
  const precision = Math.min(countOf(attribute(type, 'precision')) ?? Infinity, MAX_NUMBER_LENGTH)
  const scale = countOf(attribute(type, 'scale')) ?? 0
  return Number.isInteger(scale) && scale >= 0 && scale <= precision
    ? { precision, scale }
    : undefined
}

export function timeTypeOf(type: AvroType): TimeType | undefined {
  const name = logicalTypeOf(type)
  return name === undefined ? undefined : TIME_TYPES.get(`${type.kind} ${name}`)
}

function countOf(json: ExactJson | undefined): number | undefined {
  if (json instanceof JsonNumber) return Number(json.text)
  return typeof json === 'string' ? Number(json) : undefined
}

function timeOfDay(name: string, digits: number): TimeType {
  return { name, example: `23:59:59.${'9'.repeat(digits)}`, parse: (text) => unitsOf(text, digits) }
}

/** Builds a timestamp type. A text without a zone is in UTC; a local timestamp must have none. */
function timestamp(name: string, digits: number): TimeType {
  const isLocal = name.startsWith('local')
  return {
    name,
    example: `2024-12-31T23:59:59.${'9'.repeat(digits)}${isLocal ? '' : 'Z'}`,
    parse(text) {
      const [, date = '', time = '00:00', zone] = TIMESTAMP.exec(text) ?? []
      const days = daysOf(date)
      const units = unitsOf(time, digits)
      if (days === undefined || units === undefined || (isLocal && zone !== undefined))
        return undefined
      return (days * 86_400n - BigInt(offsetSeconds(zone ?? 'Z'))) * 10n ** BigInt(digits) + units
    },
  }
}

function offsetSeconds(zone: string): number {
  const [, sign, hours = 0, minutes = 0] = /^([-+])(\d\d):?(\d\d)?$/.exec(zone) ?? []
  return (sign === '-' ? -60 : 60) * (Number(hours) * 60 + Number(minutes))
}

/** Returns the days from 1970 to a Gregorian date, or undefined if that date does not exist. */
function daysOf(text: string): bigint | undefined {
  const [year, month = 0, day = 0] = DATE.exec(text)?.slice(1).map(Number) ?? []
  if (year === undefined || month < 1 || month > 12 || day < 1) return undefined
  const days = firstOfMonth(year, month) + day - 1
  return days < firstOfMonth(year, month + 1) ? BigInt(days - firstOfMonth(1970, 1)) : undefined
}

/** Counts days in years that begin in March, so that a leap day is the last of its year. */
function firstOfMonth(year: number, month: number): number {
  const years = month <= 2 ? year - 1 : year
  const leapDays = Math.floor(years / 4) - Math.floor(years / 100) + Math.floor(years / 400)
  return years * 365 + leapDays + Math.floor((153 * ((month + 9) % 12) + 2) / 5)
}

/** Parses a time of day to the time since midnight, in units of 10^-`digits` seconds. */
function unitsOf(text: string, digits: number): bigint | undefined {
  const [, hours, minutes, seconds = 0, fraction = ''] = TIME.exec(text) ?? []
  if (hours === undefined || /[^0]/.test(fraction.slice(digits))) return undefined
  const whole = (Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)
  return BigInt(`${whole}${fraction.slice(0, digits).padEnd(digits, '0')}`)
}
