// Values as the texts that DuckDB casts to their types.

/** DuckDB's timestamps end 290,000 years from 1970. */
const MAX_DAYS = 106_000_000
const SECONDS_PER_DAY = 86_400n

/** Returns bytes as the text of a BLOB, as in `'\xFF'::BLOB`. */
export function blobText(bytes: Uint8Array): string {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')
  return text.replace(/[^ -[\]-~]/g, (byte) => {
    return `\\x${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`
  })
}

/** The inverse of `blobText`. */
export function blobBytes(text: string): Buffer {
  const byteOf = (_: string, hex: string) => String.fromCharCode(Number.parseInt(hex, 16))
  return Buffer.from(text.replace(/\\x([\dA-F]{2})/g, byteOf), 'latin1')
}

/** Formats days since 1970. A date beyond DuckDB's range becomes an infinite one. */
export function dateText(days: number): string {
  if (Math.abs(days) > MAX_DAYS) return days < 0 ? '-infinity' : 'infinity'
  // This counts in years that begin in March, so that a leap day is last, and in eras of 400 years.
  const shifted = days + 719_468
  const era = Math.floor(shifted / 146_097)
  const inEra = shifted - era * 146_097
  const leapDays = whole(inEra, 1_460) - whole(inEra, 36_524) + whole(inEra, 146_096)
  const years = whole(inEra - leapDays, 365)
  const inYear = inEra - (365 * years + whole(years, 4) - whole(years, 100))
  const months = whole(5 * inYear + 2, 153)
  const day = inYear - whole(153 * months + 2, 5) + 1
  const year = era * 400 + years + (months < 10 ? 0 : 1)
  const sign = year < 0 ? '-' : ''
  return `${sign}${padded(Math.abs(year), 4)}-${padded(((months + 2) % 12) + 1, 2)}-${padded(day, 2)}`
}

/** Formats a time of day, given in units of 10^-digits seconds since midnight. */
export function timeText(units: bigint, digits: number): string {
  const perSecond = 10n ** BigInt(digits)
  if (units < 0n || units >= SECONDS_PER_DAY * perSecond) throw new RangeError('no time of day')
  const seconds = Number(units / perSecond)
  const parts = [whole(seconds, 3_600), whole(seconds, 60) % 60, seconds % 60]
  return `${parts.map((part) => padded(part, 2)).join(':')}.${padded(units % perSecond, digits)}`
}

/** Formats a timestamp, given in units of 10^-digits seconds since 1970. */
export function timestampText(units: bigint, digits: number, zone: 'Z' | ''): string {
  const perDay = SECONDS_PER_DAY * 10n ** BigInt(digits)
  const inDay = ((units % perDay) + perDay) % perDay
  const date = dateText(Number((units - inDay) / perDay))
  return date.endsWith('infinity') ? date : `${date}T${timeText(inDay, digits)}${zone}`
}

function whole(number: number, divisor: number): number {
  return Math.floor(number / divisor)
}

function padded(number: number | bigint, digits: number): string {
  return String(number).padStart(digits, '0')
}
