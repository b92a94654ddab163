import type { Clock } from './env.ts'

/** Periodic timers are due together, at each multiple of this on the wall clock. */
export const COALESCING_MS = 250
/** The most by which one period is shortened. Fake timers may have stopped the wall clock. */
const MAX_SHIFT_MS = 50
/** A timer may fire this much too early by the wall clock. */
const EARLY_MS = 2

/**
 * Returns the delay for the next period of a timer, shortened so that the timer soon fires together
 * with the others of all nodes. Waking up with cold caches costs an idle node more than the work
 * that it then does. Only multiples of `COALESCING_MS` are changed, so no rate changes.
 */
export function coalescedMs(clock: Pick<Clock, 'now'>, periodMs: number): number {
  if (periodMs === 0 || periodMs % COALESCING_MS !== 0) return periodMs
  const lateMs = ((clock.now() + EARLY_MS) % COALESCING_MS) - EARLY_MS
  return periodMs - Math.min(Math.max(lateMs, 0), MAX_SHIFT_MS)
}
