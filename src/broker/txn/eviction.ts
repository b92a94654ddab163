import type { Transaction } from './transaction.ts'

/** The number of the oldest idle ids that one eviction chooses from. */
export const EVICTION_CANDIDATES = 10_000
/** Of ids that differ only in their numbers, this many of the newest are evicted last. */
const SPARED_IDS = 100
/** Matches counters and UUIDs, and also a few letters, which does no harm. */
const NUMBERS = /[0-9a-f]+/gi

/**
 * Returns the idle ids that may be evicted next, oldest first. The newer half never is.
 *
 * A program that takes a new id for each transaction loses its own ids before others lose theirs.
 * A quiet Java producer fails when its id is gone. So does a Flink job that was stopped: it commits
 * its last transactions again when it is restored.
 */
export function evictable(idle: readonly Transaction[]): Transaction[] {
  const older = idle
    .toSorted((left, right) => left.lastUpdateMs - right.lastUpdateMs)
    .slice(0, Math.ceil(idle.length / 2))
  const counts = new Map<string, number>()
  const surplus: Transaction[] = []
  const spared: Transaction[] = []
  for (const transaction of older.reverse()) {
    const name = transaction.transactionalId.replace(NUMBERS, '')
    const count = (counts.get(name) ?? 0) + 1
    counts.set(name, count)
    if (count > SPARED_IDS) surplus.push(transaction)
    else spared.push(transaction)
  }
  return (surplus.length > 0 ? surplus : spared).reverse()
}
