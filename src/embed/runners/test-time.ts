import { machineNow } from '../../env/node/clock.ts'

/** The time limit of a test in Vitest and Jest, which is assumed for any other runner. */
const DEFAULT_LIMIT_MS = 5_000
/** A wait leaves this much of the limit alone, and takes at most `SHARE` of the rest. */
const RESERVE_MS = 1_000
const SHARE = 2 / 3

interface Task {
  readonly timeout?: number
  readonly result?: { readonly startTime?: number }
}

/** What the context of a matcher says about the running test. Only Vitest has `task`. */
export interface TestContext {
  readonly task?: Task
}

/**
 * Returns how long a matcher may wait for unfinished work, so that it fails before its test times
 * out. The runners tell only when the hooks of a test began, so the result may be too low.
 */
export function spareMsOf({ task }: TestContext): number {
  const { startMs, limitMs = DEFAULT_LIMIT_MS } = task
    ? { startMs: task.result?.startTime, limitMs: task.timeout }
    : testOfJest()
  if (limitMs <= 0) return Number.POSITIVE_INFINITY
  const usedMs = startMs === undefined ? 0 : machineNow() - startMs
  // Any other time is that of hooks or earlier tries, or of a faked date.
  const leftMs = usedMs > 0 && usedMs < limitMs ? limitMs - usedMs : limitMs
  return SHARE * Math.max(0, leftMs - RESERVE_MS)
}

/** Jest tells a matcher nothing of its test, but jest-circus keeps its state in a global. */
function testOfJest(): { startMs: number | undefined; limitMs: number | undefined } {
  const symbols = Object.getOwnPropertySymbols(globalThis)
  const key = symbols.find(({ description }) => description === 'JEST_STATE_SYMBOL')
  const { currentlyRunningTest: test, testTimeout } = Object(key && Reflect.get(globalThis, key))
  return { startMs: test?.startedAt ?? undefined, limitMs: test?.timeout ?? testTimeout }
}
