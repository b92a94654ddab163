import { machineNow } from '../../env/node/clock.ts'
import type { TestTime } from '../wait-for-rest.ts'

/** The time limit of a test in Vitest and Jest, which is assumed for any other runner. */
const DEFAULT_LIMIT_MS = 5_000
/** A wait leaves this much of the limit alone, and takes at most `SHARE` of the rest. */
const RESERVE_MS = 1_000
const SHARE = 2 / 3

/** What the context of a matcher says about the running test. Only Vitest has `task`. */
export interface TestContext {
  readonly currentTestName?: string | undefined
  readonly task?: { readonly timeout?: number; readonly result?: { readonly startTime?: number } }
}

/** When the time limit ends for the test that has last used a matcher on each broker. */
const limits = new WeakMap<object, { readonly test: unknown; readonly endMs: number }>()

export function testTimeOf(broker: object, { task, currentTestName }: TestContext): TestTime {
  const { startMs, limitMs = DEFAULT_LIMIT_MS } = task
    ? { startMs: task.result?.startTime, limitMs: task.timeout }
    : testOfJest()
  const nowMs = machineNow()
  const test = startMs ?? currentTestName
  const known = limits.get(broker)
  const ends = [known?.test === test ? known?.endMs : undefined, (startMs ?? nowMs) + limitMs]
  // A limit that has passed belongs to another test or try, or has begun only after slow hooks.
  const endMs = ends.find((ms) => ms !== undefined && ms > nowMs) ?? nowMs + limitMs
  limits.set(broker, { test, endMs })
  return {
    usedMs: startMs === undefined || startMs > nowMs + RESERVE_MS ? undefined : nowMs - startMs,
    spareMs: limitMs > 0 ? SHARE * Math.max(0, endMs - nowMs - RESERVE_MS) : Infinity,
  }
}

/** Jest tells a matcher nothing of its test, but jest-circus keeps its state in a global. */
function testOfJest(): { startMs: number | undefined; limitMs: number | undefined } {
  const symbols = Object.getOwnPropertySymbols(globalThis)
  const key = symbols.find(({ description }) => description === 'JEST_STATE_SYMBOL')
  const { currentlyRunningTest: test, testTimeout } = Object(key && Reflect.get(globalThis, key))
  return { startMs: test?.startedAt ?? undefined, limitMs: test?.timeout ?? testTimeout }
}
