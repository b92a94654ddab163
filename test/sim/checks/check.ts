import type { History } from '../history.ts'

/** A promise, and the function that finds violations of it in a history. */
export interface Check<Seen = History> {
  /** Name of the invariant in docs/internals/invariants.md, and of the file of the check. */
  readonly name: string
  readonly promise: string
  /** Returns one line per violation, naming the operations. */
  readonly find: (history: Seen) => string[]
}

/** Returns a line for each promise that the history breaks, with the first violation. */
export function brokenPromises<Seen>(checks: readonly Check<Seen>[], history: Seen): string[] {
  return checks.flatMap(({ name, promise, find }) => {
    const [first, ...more] = find(history)
    if (first === undefined) return []
    return `${name} (${promise}): ${first}${more.length > 0 ? ` (and ${more.length} more)` : ''}`
  })
}
