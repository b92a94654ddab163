import type { Clock } from './env.ts'

export function pause(clock: Pick<Clock, 'after'>, delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    clock.after(delayMs, resolve)
  })
}

/**
 * Waits for `work`, for at most `limitMs`. Settles as `work` does, or when the time is up, as the
 * result of `late`. The work itself continues.
 */
export function within<Value, Late>(
  clock: Pick<Clock, 'after'>,
  limitMs: number,
  work: Promise<Value>,
  late: () => Late | Promise<Late>,
): Promise<Value | Late> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(Math.max(0, limitMs), () => resolve(late()))
    work.then(resolve, reject).finally(() => timer.cancel())
  })
}

/** Resolves at the end of this turn of the event loop, so that other work can run. */
export function endOfTurn(clock: Pick<Clock, 'endOfTick'>): Promise<void> {
  return new Promise((resolve) => clock.endOfTick(resolve))
}

/** Resolves after other requests have had a turn of the event loop. */
export async function othersTurn(clock: Pick<Clock, 'endOfTick'>): Promise<void> {
  await endOfTurn(clock)
  // The first wait may end in the middle of a turn (env/node/clock.ts), before requests are read.
  await endOfTurn(clock)
}
