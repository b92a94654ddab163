import { durationMs, isDuration } from '../../base/duration.ts'
import { parseDate } from '../../env/node/date-at.ts'
import { UsageError } from '../usage-error.ts'

const DATE = String.raw`\d{4}-\d\d-\d\d`
const TIME = String.raw`T\d\d:\d\d(?::\d\d(?:[.,]\d{1,3})?)?`
const ZONE = String.raw`Z|[+-]\d\d(?::?\d\d)?`
const MOMENT = new RegExp(`^(${DATE})(?:(${TIME})(${ZONE})?)?$`)

/**
 * Parses `2026-12-24T18:00:00.000`, with an optional time zone, or only a date. The default is UTC,
 * as in Kafka's tools. Throws `UsageError`.
 */
export function momentOf(text: string): number {
  const [, date = '', time = 'T00:00', zone = 'Z'] = MOMENT.exec(text) ?? []
  // `Date.parse` needs the minutes of a time zone.
  const minutes = /^[+-]\d\d$/.test(zone) ? ':00' : ''
  const ms = parseDate(`${date}${time.replace(',', '.')}${zone}${minutes}`)
  if (!Number.isNaN(ms)) return ms
  throw new UsageError(`"${text}" is not a time of the form 2026-12-24T18:00:00.000`)
}

const UNIT_MS = { D: 86_400_000, H: 3_600_000, M: 60_000, S: 1_000 } as const
const AMOUNT = String.raw`([+-]?\d+(?:\.\d+)?)`
const DURATION = new RegExp(
  `^([+-]?)P(?:${AMOUNT}D)?(?:T(?:${AMOUNT}H)?(?:${AMOUNT}M)?(?:${AMOUNT}S)?)?$`,
  'i',
)

/** Parses an ISO 8601 duration like Java: `P2DT3H4M5.6S`, also with signs. Throws `UsageError`. */
export function durationOf(text: string): number {
  const match = DURATION.exec(text)
  const [, sign, ...amounts] = match ?? []
  if (match === null || amounts.every((amount) => amount === undefined)) {
    throw new UsageError(`"${text}" is not a duration of the form PnDTnHnMnS`)
  }
  const units = [UNIT_MS.D, UNIT_MS.H, UNIT_MS.M, UNIT_MS.S]
  const ms = units.reduce((sum, unit, index) => sum + unit * Number(amounts[index] ?? 0), 0)
  return sign === '-' ? -ms : ms
}

/** The forms that `timeOf` accepts, as the help describes them. */
export const TIME_FORMS = 'an age such as 10m, 2h or 7d, 2026-12-24T18:00Z, or @MILLISECONDS'

/**
 * Parses a time of Ottla's own commands to ms since 1970. Returns undefined if the word is not
 * meant as one. Throws `UsageError`.
 */
export function timeOf(word: string, nowMs: number): number | undefined {
  const ms = signedTimeOf(word, nowMs)
  // Negative times become 0, since to a broker they stand for the start or the end of a log.
  return ms === undefined ? undefined : Math.max(0, Math.round(ms))
}

/** Parses an age to ms. Returns undefined if the word is not meant as one. Throws `UsageError`. */
export function ageOf(word: string): number | undefined {
  // rpk writes an age as @-10m.
  const age = word.replace(/^@?-/, '')
  if (isDuration(age)) return durationMs(age)
  if (word === 'now') return 0
  return /^[+-]?P[+\-\dT]/i.test(word) ? durationOf(word) : undefined
}

function signedTimeOf(word: string, nowMs: number): number | undefined {
  const ageMs = ageOf(word)
  if (ageMs !== undefined) return nowMs - ageMs
  if (/^@\d{1,15}$/.test(word)) return Number(word.slice(1))
  return /^\d{4}-/.test(word) ? momentOf(word) : undefined
}
