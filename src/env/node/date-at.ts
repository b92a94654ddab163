/** Converts the time of a clock for libraries that expect a `Date`. */
export function dateAt(ms: number): Date {
  return new Date(ms)
}

/** Parses an ISO 8601 date or the date of a certificate to ms since 1970; NaN if it is invalid. */
export function parseDate(text: string): number {
  // `Date.parse` would accept 30 February as a day in March.
  const [day, dayOfMonth] = /^\d{4}-\d\d-(\d\d)/.exec(text) ?? []
  const exists = day === undefined || new Date(day).getUTCDate() === Number(dayOfMonth)
  return exists ? Date.parse(text) : Number.NaN
}

/** Returns the local time of day, such as `09:41:07.250`, of a time in ISO 8601. */
export function timeOfDay(time: string): string {
  const date = new Date(time)
  return `${date.toTimeString().slice(0, 8)}.${String(date.getMilliseconds()).padStart(3, '0')}`
}
