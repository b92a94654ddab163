import { isOneOf } from '../engine/tokens.ts'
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

const FIELDS = ['day', 'hour', 'minute', 'second']
/** Only such a text takes a TO. In `FLOOR(t + INTERVAL '1' DAY TO HOUR)`, the TO is FLOOR's. */
const HAS_FIELDS = /\d[ :]\d/

/** Parses the value of an option, such as `10 s` or `1min`. Returns undefined if it is invalid. */
export function durationMs(text: string): number | undefined {
  const [, count, name = ''] =
    /^\s*(\d+(?:\.\d+)?)\s*(?:([a-z]+)\s*)?$/.exec(text.toLowerCase()) ?? []
  const unitMs = UNITS.find(([pattern]) => pattern.test(name))?.[1]
  if (count === undefined || unitMs === undefined) return undefined
  const ms = Number(count) * unitMs
  return Math.abs(ms - Math.round(ms)) < 1e-6 && ms <= MAX_MS ? Math.round(ms) : undefined
}

/**
 * Reads `INTERVAL '5' SECOND` and `INTERVAL '1:30' MINUTE TO SECOND`, and DuckDB's
 * `INTERVAL 5 SECOND` and `INTERVAL '5 seconds'`.
 */
export function readIntervalMs(reader: TokenReader): number {
  const { at } = reader
  if (!reader.takes('interval')) throw reader.expected("an interval such as INTERVAL '5' SECOND")
  const amount =
    reader.peek()?.kind === 'number'
      ? String(reader.integer('a number'))
      : reader.string('a number')
  const unit = /[a-z]/i.test(amount) ? '' : readUnit(reader)
  const size = amount.replace(/^\s*[-+]/, '')
  const ms =
    HAS_FIELDS.test(size) && reader.takes('to')
      ? fieldsMs(size, unit, readUnit(reader))
      : durationMs(`${size} ${unit}`)
  if (ms === undefined) {
    const units = 'SECOND, MINUTE, HOUR or DAY'
    throw reader.sql.errorAt(at, `this interval must be whole milliseconds, given in ${units}`)
  }
  return amount.trim().startsWith('-') ? -ms : ms
}

/** Whether an interval such as `INTERVAL '1 12' DAY(3) TO HOUR` follows. */
export function seesIntervalOfFields(reader: TokenReader): boolean {
  const to = isOneOf(reader.peek(3), '(') ? 6 : 3
  const hasFields = HAS_FIELDS.test(reader.peek(1)?.text ?? '')
  return reader.sees('interval') && hasFields && isOneOf(reader.peek(to), 'to')
}

function readUnit(reader: TokenReader): string {
  const { name } = reader.name('a unit such as SECOND')
  if (reader.sees('(')) reader.inParentheses(() => reader.integer('a precision'))
  return name.toLowerCase()
}

function fieldsMs(text: string, first: string, last: string): number | undefined {
  const units = FIELDS.slice(FIELDS.indexOf(first), FIELDS.indexOf(last) + 1)
  const counts = text.trim().split(/[ :]/)
  const ms = counts.reduce(
    (sum, count, at) => sum + (durationMs(`${count} ${units[at]}`) ?? NaN),
    0,
  )
  return units[0] === first && counts.length === units.length && ms <= MAX_MS ? ms : undefined
}
