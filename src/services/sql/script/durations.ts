import type { TokenReader } from './token-reader.ts'

const DAY_MS = 86_400_000
const MAX_MS = 36_500 * DAY_MS

const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^(ms|millis?|milliseconds?)?$/, 1],
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|min|minutes?)$/, 60_000],
  [/^(h|hours?)$/, 3_600_000],
  [/^(d|days?)$/, DAY_MS],
  [/^weeks?$/, 7 * DAY_MS],
]

/** For the value of an option, such as `10 s` or `1min`. Undefined if it is no duration. */
export function durationMs(text: string): number | undefined {
  const [, count, name = ''] =
    /^\s*(\d+(?:\.\d+)?)\s*(?:([a-z]+)\s*)?$/.exec(text.toLowerCase()) ?? []
  const unitMs = UNITS.find(([pattern]) => pattern.test(name))?.[1]
  if (count === undefined || unitMs === undefined) return undefined
  const ms = Number(count) * unitMs
  return Math.abs(ms - Math.round(ms)) < 1e-6 && ms <= MAX_MS ? Math.round(ms) : undefined
}

/** Reads `INTERVAL '5' SECOND`, and DuckDB's `INTERVAL 5 SECOND` and `INTERVAL '5 seconds'`. */
export function readIntervalMs(reader: TokenReader): number {
  const { at } = reader
  if (!reader.takes('interval')) throw reader.expected("an interval such as INTERVAL '5' SECOND")
  const amount =
    reader.peek()?.kind === 'number'
      ? String(reader.integer('a number'))
      : reader.string('a number')
  const unit = /[a-z]/i.test(amount) ? '' : reader.name('a unit such as SECOND').name
  if (reader.sees('(')) reader.inParentheses(() => reader.integer('a precision'))
  const ms = durationMs(`${amount.replace(/^\s*[-+]/, '')} ${unit}`)
  if (ms === undefined) {
    const units = 'SECOND, MINUTE, HOUR or DAY'
    throw reader.sql.errorAt(at, `this interval must be whole milliseconds, given in ${units}`)
  }
  return amount.trim().startsWith('-') ? -ms : ms
}
