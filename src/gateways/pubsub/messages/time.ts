import type { Message } from './types.ts'

export type Time = Message<'Timestamp' | 'Duration'>

/** A Timestamp lies in the years 1 to 9999. */
export const MIN_SECONDS = -62_135_596_800
export const MAX_SECONDS = 253_402_300_799

/** Converts a Timestamp or a Duration to milliseconds, with their fraction. */
export function millisecondsOf({ seconds, nanos }: Time): number {
  return seconds * 1_000 + nanos / 1_000_000
}

/** Returns a Timestamp, or a Duration that is not negative. */
export function timeOf(ms: number): Time {
  const seconds = Math.floor(ms / 1_000)
  return { seconds, nanos: Math.round((ms - seconds * 1_000) * 1_000_000) }
}
