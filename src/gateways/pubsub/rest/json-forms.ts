// The values that proto3's JSON writes as strings. Each reader returns undefined for a bad text.
import { dateAt, parseDate } from '../../../env/node/date-at.ts'
import { MAX_SECONDS, MIN_SECONDS, type Time } from '../messages/time.ts'
import type { Message } from '../messages/types.ts'

const DURATION = /^(-)?(\d{1,12})(?:\.(\d{1,9}))?s$/
const TIMESTAMP = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/i
const MAX_DURATION_SECONDS = 315_576_000_000
const NOT_BASE64 = /[^\w+/-]/

export function readDuration(text: string): Time | undefined {
  const [, minus, whole, fraction = ''] = DURATION.exec(text) ?? []
  if (whole === undefined || Number(whole) > MAX_DURATION_SECONDS) return undefined
  const signed = (digits: string) => (minus === undefined ? Number(digits) : 0 - Number(digits))
  return { seconds: signed(whole), nanos: signed(fraction.padEnd(9, '0')) }
}

export function durationText({ seconds = 0, nanos = 0 }: Partial<Time>): string {
  const sign = seconds < 0 || nanos < 0 ? '-' : ''
  return `${sign}${Math.abs(seconds)}${fractionOf(Math.abs(nanos))}s`
}

export function readTimestamp(text: string): Time | undefined {
  const [, local, fraction = '', zone] = TIMESTAMP.exec(text.toUpperCase()) ?? []
  const ms = local === undefined ? Number.NaN : parseDate(`${local}${zone}`)
  if (Number.isNaN(ms)) return undefined
  return { seconds: ms / 1_000, nanos: Number(fraction.padEnd(9, '0')) }
}

/** Formats a Timestamp. It is clamped to the years 1 to 9999, which clients can read. */
export function timestampText({ seconds = 0, nanos = 0 }: Partial<Time>): string {
  const within = Math.min(Math.max(seconds, MIN_SECONDS), MAX_SECONDS)
  const text = dateAt(within * 1_000).toISOString()
  return `${text.slice(0, 19)}${fractionOf(nanos)}Z`
}

/** Formats nanoseconds as a fraction with 0, 3, 6 or 9 digits. */
function fractionOf(nanos: number): string {
  const digits = String(nanos).padStart(9, '0')
  return nanos === 0 ? '' : `.${digits.replace(/(000){1,2}$/, '')}`
}

export function readFieldMask(text: string): Message<'FieldMask'> {
  const paths = text.split(',').map((path) => snakeCase(path.trim()))
  return { paths: paths.filter((path) => path !== '') }
}

export function snakeCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
}

/** Decodes Base64 in either alphabet, with or without padding, and refuses other characters. */
export function readBase64(text: string): Buffer | undefined {
  const padding = text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0
  const digits = text.slice(0, text.length - padding)
  const isWhole = padding === 0 ? digits.length % 4 !== 1 : text.length % 4 === 0
  if (isWhole && !NOT_BASE64.test(digits)) return Buffer.from(digits, 'base64')
  // White space is allowed, because the command `base64` breaks its lines.
  return /\s/.test(text) ? readBase64(text.replace(/\s+/g, '')) : undefined
}
