import type { Check } from './check.ts'

export const keyReadsAreCurrent: Check = {
  name: 'key-reads-are-current',
  promise: 'reading a key returns no refused or aborted write, and misses no acknowledged one',
  find(history) {
    const found: string[] = []
    const raises = new Map(history.of('raise').map((raise) => [raise.value, raise]))
    // A transaction is acknowledged before its markers are written.
    const owed = history.ok('raise').filter(({ isTransactional }) => !isTransactional)
    for (const { key, counter, latest, invokedAtMs, index } of history.ok('readKey')) {
      const what = `${key}: read ${index} of ${counter}`
      const source = latest && raises.get(latest.value)
      const isElsewhere = source?.outcome === 'ok' && source.offset !== latest?.offset
      if (source?.outcome === 'fail' || isElsewhere) found.push(`${what} has ${latest?.value}`)
      const missed = owed.find(
        (raise) =>
          raise.key === key &&
          raise.counter === counter &&
          raise.endedAtMs < invokedAtMs &&
          raise.offset > (latest?.offset ?? -1),
      )
      if (missed !== undefined) found.push(`${what} lacks ${missed.value} at ${missed.offset}`)
    }
    return found
  },
}
