import type { Check } from './check.ts'

/** Maximum virtual time that a healthy broker may need. */
const DRAIN_LIMIT_MS = 60_000

export const noLagAtTheEnd: Check = {
  name: 'no-lag-at-the-end',
  promise: `${DRAIN_LIMIT_MS} ms after the end of the faults, readers have reached the end of every partition`,
  find(history) {
    return history
      .of('drained')
      .filter(({ tookMs, isAtEnd }) => !isAtEnd || tookMs > DRAIN_LIMIT_MS)
      .map(({ key, tookMs, isAtEnd }) => `${key}: ${isAtEnd ? 'late' : 'stuck'} at ${tookMs} ms`)
  },
}
