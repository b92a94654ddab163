export const DAY_MS = 86_400_000

export function isTimeZone(name: string): boolean {
  try {
    localTime(name)(0)
    return true
  } catch (error) {
    if (error instanceof RangeError) return false
    throw error
  }
}

/** Returns a function that shifts an instant to the zone's local time, expressed as UTC. */
export function localTime(timeZone: string): (instantMs: number) => number {
  if (timeZone === 'UTC') return (instantMs) => instantMs
  // Temporal lacks Java's short names, such as PST.
  const zone = new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone
  return (instantMs) => {
    const instant = Temporal.Instant.fromEpochMilliseconds(Math.floor(instantMs))
    return instantMs + instant.toZonedDateTimeISO(zone).offsetNanoseconds / 1e6
  }
}
