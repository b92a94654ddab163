import type { EventEmitter } from 'node:events'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
export type StopSignal = (typeof SIGNALS)[number]

/**
 * Signals this close together count as one, since npm and `timeout` repeat those of their group.
 */
const SAME_REQUEST_MS = 300

/**
 * Calls `run` for each request to stop: by Ctrl-C, by SIGTERM, or because the terminal was closed
 * (SIGHUP).
 */
export function onStopRequest(
  run: (signal: StopSignal) => void,
  signals: EventEmitter = process,
): void {
  let requestedMs = Number.NEGATIVE_INFINITY
  for (const signal of SIGNALS) {
    signals.on(signal, () => {
      const nowMs = performance.now()
      if (nowMs - requestedMs < SAME_REQUEST_MS) return
      requestedMs = nowMs
      run(signal)
    })
  }
}
