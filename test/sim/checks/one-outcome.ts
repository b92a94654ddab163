import type { Check } from './check.ts'
import { type Run, runsByValue } from './transaction-runs.ts'

export const oneOutcome: Check = {
  name: 'one-outcome',
  promise:
    'a transaction has the same outcome in all partitions, and one marker of its own in each',
  find(history) {
    const found: string[] = []
    const runs = runsByValue(history)
    const owners = new Map<Run, number>()
    for (const { writes, index } of history.of('transaction')) {
      const own = new Set<Run>()
      for (const { key, value } of writes) {
        const run = runs.get(`${key} ${value}`)
        if (run === undefined) continue
        own.add(run)
        const owner = owners.get(run) ?? index
        owners.set(run, owner)
        if (owner !== index) {
          found.push(`${key}: ${value} of operation ${index} is in a transaction with ${owner}`)
        }
      }
      const ends = new Set([...own].map(({ end }) => end))
      const keys = new Set([...own].map(({ key }) => key))
      if (ends.size > 1) found.push(`operation ${index} ended with ${[...ends].join(' and ')}`)
      else if (keys.size < own.size) found.push(`operation ${index} ended more than once`)
    }
    return found
  },
}
