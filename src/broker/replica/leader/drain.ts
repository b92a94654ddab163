import type { Clock } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'

/** How long a broker that stops waits for the followers before it gives up its leaderships. */
const DRAIN_MS = 2_000
const LOOK_MS = 5

interface DrainedPartition {
  readonly leaderState: {
    readonly remote: { readonly isDrained: boolean; readonly isReporting: boolean } | undefined
  }
}

/**
 * Resolves when the followers have all that was acknowledged and the controller all reports, or after
 * `DRAIN_MS`. No handover follows if there is no controller, as when all nodes stop.
 */
export async function whenDrained(
  clock: Clock,
  partitions: Iterable<DrainedPartition>,
  mayHaveController: () => Promise<boolean>,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + DRAIN_MS
  let [awaitsReports, hasAsked] = [true, false]
  const isReporting = (it: DrainedPartition) => awaitsReports && it.leaderState.remote?.isReporting
  for (let waiting = [...partitions]; ; await pause(clock, LOOK_MS)) {
    waiting = waiting.filter((it) => isReporting(it) || it.leaderState.remote?.isDrained === false)
    if (!hasAsked && waiting.some(isReporting)) {
      hasAsked = true
      void mayHaveController().then((may) => {
        awaitsReports = may
      })
    }
    if (waiting.length === 0 || clock.monotonicMs() >= deadlineMs) return
  }
}
