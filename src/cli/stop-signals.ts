import type { StopSignal } from '../env/node/process/stop-requests.ts'

/** The exit code that shells expect from a program interrupted by Ctrl-C. */
const INTERRUPTED = 130
const FORCED = 1

/** How long a start may continue after a stop signal. It could wait for its quorum for ever. */
export const START_AFTER_SIGNAL_MS = 3_000

/**
 * Resolves with the first stop signal, after which the caller stops cleanly. A second signal exits
 * the process at once, which loses no data, only the marker of a clean shutdown.
 */
export function firstStopSignal(
  onRequest: (run: (signal: StopSignal) => void) => void,
  exit: (code: number) => void,
): Promise<StopSignal> {
  return new Promise((resolve) => {
    let isStopping = false
    onRequest((signal) => {
      if (isStopping) exit(signal === 'SIGINT' ? INTERRUPTED : FORCED)
      isStopping = true
      resolve(signal)
    })
  })
}
