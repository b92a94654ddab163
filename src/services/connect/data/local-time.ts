export const DAY_MS = 86_400_000
/** A zone's offset changes only at a whole quarter of an hour, so it is cached that long. */
const QUARTER_MS = 900_000

export function isTimeZone(name: string): boolean {
  try {
    localTime(name)
    return true
  } catch (error) {
    if (error instanceof RangeError) return false
    throw error
  }
}

/** Returns a function that shifts an instant to the zone's local time, expressed as UTC. */
export function localTime(timeZone: string): (instantMs: number) => number {
  if (timeZone === 'UTC') return (instantMs) => instantMs
  const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' })
  let knownQuarter = Number.NaN
  let offsetMs = 0
  return (instantMs) => {
    const quarter = Math.floor(instantMs / QUARTER_MS)
    if (quarter !== knownQuarter) {
      const [, sign, hours = 0, minutes = 0, seconds = 0] =
        /GMT([-+\u2212])(\d\d):(\d\d)(?::(\d\d))?/.exec(format.format(instantMs)) ?? []
      const size = Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds)
      offsetMs = (sign === '+' ? 1_000 : -1_000) * size
      knownQuarter = quarter
    }
    return instantMs + offsetMs
  }
}
