import { machineNow } from '../../env/node/clock.ts'
import { timerAgesMs } from '../../env/node/timer-ages.ts'
import type { TestTime } from '../waits/wait-for-rest.ts'

/** The time limit of a test in Vitest and Jest, which is assumed for any other runner. */
const DEFAULT_LIMIT_MS = 5_000
/** A wait leaves this much of the limit alone, and takes at most `SHARE` of the rest. */
const RESERVE_MS = 1_000
const SHARE = 2 / 3
/** Timers and the start of a test are read from different clocks. */
const CLOCK_ERROR_MS = 20

interface Task {
  readonly timeout?: number
  readonly result?: { readonly startTime?: number }
}

/** What the context of a matcher says about the running test. Only Vitest has `task`. */
export interface TestContext {
  readonly currentTestName?: string | undefined
  readonly task?: Task
}

/** When the time limit ends for the test that has last used a matcher on each broker. */
const limits = new WeakMap<object, { readonly test: unknown; readonly endMs: number }>()

export function testTimeOf(broker: object, context: TestContext): TestTime {
  const { task } = context
  const { startMs, limitMs = DEFAULT_LIMIT_MS } = task
    ? { startMs: task.result?.startTime, limitMs: task.timeout }
    : testOfJest()
  const nowMs = machineNow()
  const usedMs = startMs === undefined || startMs > nowMs + RESERVE_MS ? undefined : nowMs - startMs
  if (limitMs <= 0 || limitMs === Infinity) return { usedMs, spareMs: Infinity }
  const test = startMs ?? context.currentTestName
  const known = limits.get(broker)
  const ownEndMs = nowMs - chargedMs(usedMs ?? 0, limitMs) + limitMs
  const ends = [known?.test === test ? known?.endMs : undefined, ownEndMs]
  // A limit that has passed belongs to another test or try.
  const endMs = ends.find((ms) => ms !== undefined && ms > nowMs) ?? nowMs + limitMs
  limits.set(broker, { test, endMs })
  return { usedMs, spareMs: SHARE * Math.max(0, endMs - nowMs - RESERVE_MS) }
}

/**
 * Returns the part of a test's time that counts for its limit. The runner sets its timer after the
 * hooks, and none tells when. That timer is no older than the oldest of its length in this test.
 */
function chargedMs(usedMs: number, limitMs: number): number {
  const ages = timerAgesMs(limitMs).filter((ageMs) => ageMs <= usedMs + CLOCK_ERROR_MS)
  return ages.at(-1) ?? usedMs
}

/** Jest tells a matcher nothing of its test, but jest-circus keeps its state in a global. */
function testOfJest(): { startMs: number | undefined; limitMs: number | undefined } {
  const symbols = Object.getOwnPropertySymbols(globalThis)
  const key = symbols.find(({ description }) => description === 'JEST_STATE_SYMBOL')
  const { currentlyRunningTest: test, testTimeout } = Object(key && Reflect.get(globalThis, key))
  return { startMs: test?.startedAt ?? undefined, limitMs: test?.timeout ?? testTimeout }
}
