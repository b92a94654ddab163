import { nounFor } from '../../../base/plural.ts'
import { sizeText } from '../../../base/size-text.ts'

const integers = new Intl.NumberFormat('en')

/** Formats a number as `1,234`, or as a dash if it is not known. */
export function count(value: number | null | undefined): string {
  return value === undefined || value === null ? '–' : integers.format(value)
}

/** Formats a count with its noun, as `1,234 topics` or `1 topic`. */
export function formatCount(value: number, noun: string): string {
  return `${count(value)} ${nounFor(value, noun)}`
}

/** Formats bytes as `1.23 MB`, or as a dash if they are not known. */
export function size(bytes: number | undefined): string {
  return bytes === undefined ? '–' : sizeText(bytes)
}

/** The end of what a Date with four digits for the year can express. */
const LATEST_MS = Date.UTC(9999, 11, 31)

/** The browser's time zone, such as `Europe/Vienna`. */
export const zone = Intl.DateTimeFormat().resolvedOptions().timeZone

/** Formats a time as `2026-12-24 18:00:00.000`, in the browser's time zone. */
export function time(ms: number): string {
  if (ms < 0) return 'no time'
  // Such a value comes from a producer that sends microseconds or nanoseconds.
  if (ms > LATEST_MS) return String(ms)
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000)
  return local.toISOString().replace('T', ' ').replace('Z', '')
}

const offsets = new Intl.DateTimeFormat('en', { timeZoneName: 'shortOffset' })

/** Names the offset that the browser's time zone has at a time, as `UTC+1` or `UTC`. */
export function offsetAt(ms: number): string {
  const parts = offsets.formatToParts(ms)
  const name = parts.find(({ type }) => type === 'timeZoneName')?.value ?? ''
  return name.replace(/^GMT(\+0$)?/, 'UTC')
}

/** Formats a time that stands alone, as `2026-12-24 18:00:00 UTC+1`. */
export function zonedTime(ms: number, precision: 'seconds' | 'ms' = 'seconds'): string {
  if (ms < 0 || ms > LATEST_MS) return time(ms)
  return `${precision === 'ms' ? time(ms) : time(ms).slice(0, 19)} ${offsetAt(ms)}`
}

/** Formats a time as `2026-12-24T18:00:00`, for a field that takes a time. */
export function localTime(ms: number): string {
  return time(ms).slice(0, 19).replace(' ', 'T')
}

const amounts = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 })

/** Formats a number compactly, as `0.25` or `1.23K`. */
export function amount(value: number): string {
  return amounts.format(value)
}

/** Formats seconds as `4.2 s`, `3 min 20 s` or `2 d 5 h`. */
export function duration(seconds: number | undefined): string {
  if (seconds === undefined) return '–'
  if (seconds < 59.5) return `${Number(seconds.toFixed(seconds < 10 ? 1 : 0))} s`
  const whole = Math.round(seconds)
  const parts = [
    [Math.floor(whole / 86_400), 'd'],
    [Math.floor(whole / 3_600) % 24, 'h'],
    [Math.floor(whole / 60) % 60, 'min'],
    [whole % 60, 's'],
  ] as const
  const first = parts.findIndex(([value]) => value > 0)
  const shown = parts.slice(first, first + 2).filter(([value]) => value > 0)
  return shown.map(([value, unit]) => `${count(value)} ${unit}`).join(' ')
}

export function sumOf<Each>(all: readonly Each[], of: (each: Each) => number | undefined): number {
  return all.reduce((sum, each) => sum + (of(each) ?? 0), 0)
}
