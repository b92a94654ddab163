import type { Check } from './check.ts'

export const nothingRefusedIsRead: Check = {
  name: 'nothing-refused-is-read',
  promise:
    'records that were refused or never sent are never read; uncommitted ones not by read_committed',
  find(history) {
    const found: string[] = []
    const sent = new Set<string>()
    const refused = new Set<string>()
    for (const send of history.of('send')) {
      for (const value of send.values) {
        const id = `${send.key} ${value}`
        sent.add(id)
        if (send.outcome === 'fail') refused.add(id)
      }
    }
    const uncommitted = new Set<string>()
    for (const { writes, outcome, wasAsked } of history.of('transaction')) {
      for (const { key, value } of writes) {
        const id = `${key} ${value}`
        sent.add(id)
        if (outcome === 'fail' || wasAsked !== 'commit') uncommitted.add(id)
      }
    }
    for (const { key, value, outcome, isTransactional } of history.of('raise')) {
      const id = `${key} ${value}`
      sent.add(id)
      if (outcome === 'fail') (isTransactional ? uncommitted : refused).add(id)
    }
    for (const poll of history.ok('poll')) {
      for (const { offset, value } of poll.records) {
        const id = `${poll.key} ${value}`
        if (refused.has(id))
          found.push(`${id} at ${offset} was refused, but poll ${poll.index} has it`)
        else if (poll.isolation === 'committed' && uncommitted.has(id))
          found.push(`${id} at ${offset} was not committed, but poll ${poll.index} has it`)
        // A send still in flight when the history ends is recorded as info.
        else if (!sent.has(id))
          found.push(`${id} at ${offset} in poll ${poll.index} was never sent`)
      }
    }
    return found
  },
}
