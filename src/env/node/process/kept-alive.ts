import timers from 'node:timers'

// Fake timers of a test framework replace these functions later.
const { clearInterval, setInterval } = timers
const HALF_A_DAY_MS = 12 * 60 * 60 * 1_000

/**
 * Keeps the process alive during `work`. The clock's timers do not, and they may be all that a
 * broker waits for when it starts on a full disk.
 */
export async function keptAlive<T>(work: Promise<T>): Promise<T> {
  const timer = setInterval(() => undefined, HALF_A_DAY_MS)
  try {
    return await work
  } finally {
    clearInterval(timer)
  }
}
