import type { Clock } from './env.ts'

const LINES_PER_PERIOD = 20
const PERIOD_MS = 10_000

/** Returns a function that says whether one more line may be logged, so that no client floods it. */
export function logLimit(clock: Clock): () => boolean {
  let [lines, periodEndMs] = [0, 0]
  return () => {
    const nowMs = clock.monotonicMs()
    if (nowMs >= periodEndMs) [lines, periodEndMs] = [0, nowMs + PERIOD_MS]
    return ++lines <= LINES_PER_PERIOD
  }
}
