// Tells a record from a fast clock from one that follows a real gap. Both are far ahead of the
// records before them, so the records after them decide. The vote uses only what the topic has,
// which makes it the same in a replay.

/** What is known of a record before it is processed. */
export interface Arrival {
  readonly offset: number
  /** The event time, or NaN if the record has none. */
  readonly time: number
  readonly timestampMs: number
  readonly sizeBytes: number
}

/** The event time of a partition before a record. */
export interface Past {
  readonly time: number
  /** How far `time` was ahead of the timestamp of its record, if that is known. */
  readonly leadMs: number | undefined
}

export interface Tolerance {
  readonly delayMs: number
  /** The setting `ottla.max-ahead`. */
  readonly maxAheadMs: number
}

export interface Vote {
  readonly isEarly: boolean
  /** Unless the vote is final, records that arrive until this time of the clock may change it. */
  readonly openUntilMs?: number
}

/** A record after a gap waits this long for the records that follow it. */
export const VOTING_MS = 2_000
const VOTERS = 100
/** A time that is ahead of its own record's timestamp needs more records to agree with it. */
const VOTERS_IF_AHEAD = 1_000
/** The voters wait in memory. */
const VOTERS_BYTES = 1024 * 1024
const DECISIVE_MARGIN = 2

/** Whether a time follows a gap, so that it needs a vote. The first of a partition does. */
export function followsGap(time: number, pastTime: number, tolerance: Tolerance): boolean {
  return time > pastTime + tolerance.delayMs + tolerance.maxAheadMs
}

/** Lets the records after `records[at]` vote. Those that it would make late are against it. */
export function voteOn(
  records: readonly Arrival[],
  at: number,
  past: Past,
  { delayMs, maxAheadMs }: Tolerance,
): Vote {
  const { time, timestampMs } = records[at]!
  // If the timestamps have the same gap, only a record with an earlier timestamp can dispute it.
  const keepsPace = time - timestampMs <= (past.leadMs ?? -Infinity) + maxAheadMs
  const isAhead = !keepsPace && time - timestampMs > maxAheadMs
  // Times without a zone can all be hours ahead of their timestamps.
  const dueMs = Math.max(timestampMs, time - Math.max(0, past.leadMs ?? 0)) - maxAheadMs
  const lastMs = Math.max(timestampMs + VOTING_MS, dueMs)
  let [margin, left, bytes] = [-1, isAhead ? VOTERS_IF_AHEAD : VOTERS, 0]
  for (let index = at + 1; index < records.length; index++) {
    const next = records[index]!
    if (next.time >= past.time - delayMs) {
      const isAgainst =
        next.time < time - delayMs - maxAheadMs &&
        next.timestampMs <= lastMs &&
        (!keepsPace || next.timestampMs < timestampMs - maxAheadMs)
      margin += isAgainst ? 1 : -1
      const isProof = isAgainst && isAhead && next.time - next.timestampMs <= maxAheadMs
      if (isProof || margin >= DECISIVE_MARGIN) return { isEarly: true }
    }
    bytes += next.sizeBytes
    if (--left === 0 || bytes >= VOTERS_BYTES || (!isAhead && margin + left <= 0))
      return { isEarly: margin > 0 }
  }
  const setsPace = past.leadMs === undefined && margin < -1
  return { isEarly: margin > 0, openUntilMs: setsPace ? -Infinity : dueMs }
}
