import { parseDate } from '../../env/node/date-at.ts'
import { HttpError } from '../../http/http-error.ts'

const MAX_NAME_LENGTH = 249

/** Throws `HttpError`. */
export function checkName(what: string, name: string): void {
  if (name.trim() !== '' && name.length <= MAX_NAME_LENGTH) return
  refuse(what, `is a name of 1 to ${MAX_NAME_LENGTH} characters`)
}

/** Throws `HttpError`. */
export function wholeNumber(
  name: string,
  value: unknown,
  { min, max }: { readonly min: number; readonly max: number },
): number {
  const isWhole = typeof value === 'number' && Number.isInteger(value)
  if (isWhole && value >= min && value <= max) return value
  return refuse(name, `is a whole number from ${min} to ${max}`)
}

export function refuse(name: string, reason: string): never {
  throw new HttpError(400, `"${name}" ${reason}`)
}

/** Matches ISO 8601. A space may stand for `+`, which arrives so if it was not encoded. */
const TIME = /^(\d{4}-\d\d-\d\d)(?:(T\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+ -]\d\d:\d\d)?)?$/

/** Parses milliseconds since 1970, or a time in ISO 8601. */
export function timeIn(text: string): number | undefined {
  if (/^\d{1,15}$/.test(text)) return Number(text)
  const [, date, time = 'T00:00', zone = 'Z'] = TIME.exec(text) ?? []
  const ms = date === undefined ? Number.NaN : parseDate(date + time + zone.replace(' ', '+'))
  // A time before 1970 becomes 0, since negative times have special meanings in ListOffsets.
  return Number.isNaN(ms) ? undefined : Math.max(0, ms)
}
