// Tracks running matchers, since a test that forgets to `await` one would end first, and pass.

interface Verdict {
  readonly pass: boolean
  message(): string
}

/** The running matchers of each broker. Each resolves to its failure message, or to undefined. */
const running = new WeakMap<object, Set<Promise<string | undefined>>>()

/** Registers a matcher as running until its verdict settles, and returns the verdict. */
export function underWay(
  broker: object,
  matcher: string,
  isNot: boolean | undefined,
  verdict: Promise<Verdict>,
): Promise<Verdict> {
  const all = running.getOrInsertComputed(broker, () => new Set())
  const lead = `${matcher} fails, and the test has no await before it: `
  const failure = verdict
    .then(
      ({ pass, message }) => (pass === Boolean(isNot) ? lead + message() : undefined),
      (error: unknown) => lead + String(error),
    )
    .finally(() => all.delete(failure))
  all.add(failure)
  return verdict
}

/** Waits at the end of a test for the matchers that still run, and rejects if one fails. */
export async function finishMatchers(broker: object): Promise<void> {
  const failures = await Promise.all(running.get(broker) ?? [])
  const first = failures.find((each) => each !== undefined)
  if (first !== undefined) throw new Error(first)
}
