import type { Clock } from '../env/env.ts'
import { pause } from '../env/pause.ts'

const DEFAULT_TIMEOUT_MS = 10_000
const FIRST_PAUSE_MS = 1
const MAX_PAUSE_MS = 20

export interface Condition<Value> {
  /** Resolves to undefined while the condition does not hold. */
  readonly probe: () => Promise<Value | undefined>
  /** Describes the actual state, for the error. */
  readonly complaint: () => string
}

/**
 * Polls until the probe finds something, and resolves to that. Rejects with the complaint after the
 * timeout.
 */
export async function until<Value>(
  clock: Clock,
  timeoutMs: number = DEFAULT_TIMEOUT_MS,
  { probe, complaint }: Condition<Value>,
): Promise<Value> {
  const deadlineMs = clock.monotonicMs() + timeoutMs
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(pauseMs * 2, MAX_PAUSE_MS)) {
    const found = await probe()
    if (found !== undefined) return found
    if (clock.monotonicMs() >= deadlineMs) throw new Error(`after ${timeoutMs} ms: ${complaint()}`)
    await pause(clock, pauseMs)
  }
}
