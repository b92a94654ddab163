import type { Operation, Transaction } from '../history.ts'
import type { Check } from './check.ts'
import { runsByValue } from './transaction-runs.ts'

export const endedAsAcked: Check = {
  name: 'ended-as-acked',
  promise: 'every transaction ends, with the outcome that its producer was told',
  find(history) {
    const found: string[] = []
    const isRead = history.of('drained').length > 0
    if (!isRead) return found
    const runs = runsByValue(history)
    for (const transaction of history.of('transaction')) {
      const expected = expectedEnd(transaction)
      for (const { key, value, isAcked } of transaction.writes) {
        const end = runs.get(`${key} ${value}`)?.end
        const what = `${key}: ${value} of operation ${transaction.index}`
        if (end === undefined) {
          if (isAcked && expected === 'commit') found.push(`${what} is lost`)
        } else if (end === 'none') found.push(`${what} is in a transaction without end`)
        else if (expected !== undefined && end !== expected) found.push(`${what}: ${end}`)
      }
    }
    return found
  },
}

/** Returns undefined if the outcome is unknown. */
function expectedEnd({
  outcome,
  wasAsked,
}: Operation<Transaction>): 'commit' | 'abort' | undefined {
  if (outcome === 'fail' || wasAsked !== 'commit') return 'abort'
  return outcome === 'ok' ? 'commit' : undefined
}
