// The one rule of `waitForIdle` and `not.toReceiveRecord`, which docs/guides/isolating-tests.md states.
import type { Clock } from '../../env/env.ts'
import { NotYet } from '../../env/until.ts'
import { SHOWN_LINES } from '../consumers/consumer-text.ts'
import type {
  StoredRecord,
  WaitForIdleOptions,
  WaitForRecordsOptions,
} from '../contract/contract.ts'

/** The key of a broker's method for `not.toReceiveRecord`, which is in another bundle. */
export const WAIT_FOR_NO_RECORD = Symbol.for('ottla.waitForNoRecord')

/**
 * Resolves to the wanted records as soon as there are enough, or to none when the application has
 * finished. `spareMs` is the longest wait for unfinished work that fits the time limit of the test.
 */
export type WaitForNoRecord = (
  topic: string,
  wanted: WaitForRecordsOptions,
  options: WaitForIdleOptions,
  spareMs: number,
) => Promise<StoredRecord[]>

/** What keeps an application from being idle. */
export interface Unrest {
  /** The groups that have got records, have not finished them, and have gone. */
  readonly gone: readonly { readonly line: string }[]
  /** A line for each consumer with work to do, each open transaction, and each unread topic. */
  readonly unfinished: readonly string[]
  /** The same for streams groups (KIP-1071). */
  readonly ofStreamsGroups?: readonly string[]
  /** If nothing is unfinished, lines about what has happened within the quiet time. */
  readonly recent: readonly string[]
  /** True if all of `recent` is about writes, and no consumer has worked. */
  readonly hasOnlyWrites?: boolean
  /** True if consumers have worked only on topics to which a client still writes. */
  readonly hasOnlyBeats?: boolean
  /** For each such topic, a line on how to leave it out. */
  readonly ofBeats?: readonly string[]
}

interface Times {
  /** The shortest wait. It is at least `quietMs`, over which each look goes back. */
  readonly lookMs: number
  readonly quietMs: number
  readonly timeoutMs: number
  /** True if the time limit of the test has shortened `timeoutMs`. */
  readonly isCut?: boolean
}

/** How long a consumer may take for one record of a heartbeat, or between two fetches. */
const GRACE_MS = 1_000
const CUT = 'The time limit of the test has ended this wait, so raise that first.'

/**
 * Returns the probe of a wait that begins now. It ends that wait in time, by its result or by an
 * error. The timeout never shortens the quiet time that follows the work of a consumer.
 */
export function idleProbe(
  clock: Clock,
  unrest: () => Promise<Unrest>,
  { lookMs, quietMs, timeoutMs, isCut }: Times,
): () => Promise<true | NotYet> {
  const startMs = clock.monotonicMs()
  /** When nothing was last unfinished. */
  let restedMs = Number.NEGATIVE_INFINITY
  return async () => {
    const waitedMs = Math.floor(clock.monotonicMs() - startMs)
    if (waitedMs < lookMs) return new NotYet(`it needs ${lookMs} ms of quiet`)
    const found = await unrest()
    const { gone, ofStreamsGroups = [], unfinished, recent, hasOnlyWrites, ofBeats = [] } = found
    const work = [...gone.map(({ line }) => line), ...ofStreamsGroups, ...unfinished]
    const lines = (work.length > 0 ? work : recent).slice(0, SHOWN_LINES)
    if (lines.length === 0) return true
    let endMs: number
    if (work.length === 0) {
      endMs = timeoutMs + (hasOnlyWrites ? 0 : quietMs)
      restedMs = waitedMs
      // A client that writes until the end has a heartbeat.
      if (waitedMs >= endMs && (hasOnlyWrites || found.hasOnlyBeats)) return true
    } else {
      // One look proves little: a consumer may hold a beat, or be between two fetches.
      const sinceMs = Math.max(restedMs, ofBeats.length > 0 ? timeoutMs : -Infinity)
      endMs = Math.max(timeoutMs, sinceMs + GRACE_MS)
    }
    const all = [...lines, ...ofBeats.slice(0, SHOWN_LINES)]
    const complaint = `the application has not finished:\n${all.join('\n')}`
    if (waitedMs < endMs) return new NotYet(complaint)
    const error = new Error(`after ${waitedMs} ms: ${complaint}${isCut ? `\n${CUT}` : ''}`)
    throw Object.defineProperty(error, 'code', { value: 'ETIMEDOUT' })
  }
}
