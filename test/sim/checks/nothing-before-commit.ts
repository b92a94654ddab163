import type { Check } from './check.ts'

export const nothingBeforeItsEnd: Check = {
  name: 'nothing-before-commit',
  promise: 'read_committed returns no records of a transaction before its commit is requested',
  find(history) {
    const found: string[] = []
    const askedAtMs = new Map<string, number>()
    for (const { writes, endAskedAtMs } of history.of('transaction')) {
      for (const { key, value } of writes) askedAtMs.set(`${key} ${value}`, endAskedAtMs)
    }
    for (const poll of history.ok('poll')) {
      if (poll.isolation === 'uncommitted') continue
      for (const { value, offset } of poll.records) {
        const id = `${poll.key} ${value}`
        if (poll.endedAtMs >= (askedAtMs.get(id) ?? 0)) continue
        found.push(`${id} at ${offset} is in poll ${poll.index}, its transaction is open`)
      }
    }
    return found
  },
}
