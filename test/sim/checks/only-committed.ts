import type { Check } from './check.ts'
import { runsByValue } from './transaction-runs.ts'

export const onlyCommitted: Check = {
  name: 'only-committed',
  promise: 'read_committed returns only records below the last stable offset that were not aborted',
  find(history) {
    const found: string[] = []
    const runs = runsByValue(history)
    for (const poll of history.ok('poll')) {
      if (poll.isolation === 'uncommitted') continue
      for (const { offset, value } of poll.records) {
        const what = `${poll.key}: poll ${poll.index} has ${value} at ${offset}`
        if (offset >= poll.lastStableOffset) {
          found.push(`${what}, stable up to ${poll.lastStableOffset}`)
        }
        const end = runs.get(`${poll.key} ${value}`)?.end
        if (end === 'abort') found.push(`${what}, which was aborted`)
      }
    }
    return found
  },
}
