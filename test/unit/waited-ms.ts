import type { ControllableClock } from '../../src/env/controllable/clock.ts'

const STEP_MS = 5

/**
 * Stops the clock, and moves it in small steps until the action has ended. Returns how far it has
 * moved, which is at least the time for which the action has waited on this clock.
 */
export async function waitedMs(
  clock: ControllableClock,
  action: () => Promise<unknown>,
): Promise<number> {
  clock.freeze()
  let movedMs = 0
  let isOver = false
  const move = async () => {
    for (; !isOver; movedMs += STEP_MS) await clock.advance(STEP_MS)
  }
  const end = () => {
    isOver = true
  }
  try {
    await Promise.all([action().finally(end), move()])
  } finally {
    clock.resume()
  }
  return movedMs
}
