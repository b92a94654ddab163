/** Generous, because the suites may run on a small, busy machine. */
export const timeoutMs = 60_000

/** Polls `probe` until it returns a value. Throws after the deadline, with `what` in the error. */
export async function until<T>(
  what: string,
  probe: () => T | Promise<T>,
  deadlineMs: number = timeoutMs,
  pauseMs = 20,
): Promise<Exclude<T, undefined | null | false>> {
  const deadline = performance.now() + deadlineMs
  for (;;) {
    const found = await probe()
    if (isThere(found)) return found
    if (performance.now() > deadline) {
      throw new Error(`not within ${deadlineMs} ms: ${what}`)
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs))
  }
}

function isThere<T>(found: T): found is Exclude<T, undefined | null | false> {
  return found !== undefined && found !== null && found !== false
}

/** Resolves like the promise, or rejects after the deadline. */
export async function within<T>(
  what: string,
  promise: Promise<T>,
  deadlineMs: number = timeoutMs,
): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`not within ${deadlineMs} ms: ${what}`)), deadlineMs)
  })
  try {
    return await Promise.race([promise, late])
  } finally {
    clearTimeout(timer)
  }
}
