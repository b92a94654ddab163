import type { Clock } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'

/** How long a broker that stops waits for its followers, and for the controller. */
const DRAIN_MS = 2_000
const LOOK_MS = 5

interface DrainedPartition {
  readonly leaderState: {
    readonly remote: { readonly isDrained: boolean; readonly isReporting: boolean } | undefined
  }
}

/** Resolves when the followers have all that was acknowledged, or after `DRAIN_MS`. */
export function whenDrained(clock: Clock, partitions: Iterable<DrainedPartition>): Promise<void> {
  return whenNone(clock, partitions, (it) => it.leaderState.remote?.isDrained === false)
}

/** Resolves when the controller has all reports of commits, or there is none, or after `DRAIN_MS`. */
export function whenReported(
  clock: Clock,
  partitions: Iterable<DrainedPartition>,
  mayHaveController: () => Promise<boolean>,
): Promise<void> {
  let [hasAsked, mayBeHeard] = [false, true]
  const ask = async () => {
    hasAsked = true
    mayBeHeard = await mayHaveController()
  }
  return whenNone(clock, partitions, ({ leaderState }) => {
    if (!leaderState.remote?.isReporting) return false
    if (!hasAsked) void ask()
    return mayBeHeard
  })
}

async function whenNone(
  clock: Clock,
  partitions: Iterable<DrainedPartition>,
  waits: (partition: DrainedPartition) => boolean,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + DRAIN_MS
  let waiting = [...partitions].filter(waits)
  while (waiting.length > 0 && clock.monotonicMs() < deadlineMs) {
    await pause(clock, LOOK_MS)
    waiting = waiting.filter(waits)
  }
}
