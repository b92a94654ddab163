import type { History, Operation, Raise } from '../history.ts'
import type { Check } from './check.ts'

export const oneChain: Check = {
  name: 'one-chain',
  promise: "a key's records form one chain, with every acknowledged write and no refused one",
  find: (history) => [...forks(history), ...breaks(history)],
}

/** Holds without a final reading, and thus also for compacted topics. */
function forks(history: History): string[] {
  const found: string[] = []
  const successors = new Map<string, Operation<Raise>>()
  for (const raise of history.ok('raise')) {
    const link = `${raise.key} ${raise.counter} after ${raise.expectedOffset}`
    const other = successors.get(link)
    if (other !== undefined) found.push(`${link}: both ${other.value} and ${raise.value} succeeded`)
    successors.set(link, raise)
  }
  return found
}

function breaks(history: History): string[] {
  const found: string[] = []
  const raises = new Map(history.of('raise').map((raise) => [raise.value, raise]))
  const polls = history
    .ok('poll')
    .filter(({ phase, isolation }) => phase === 'final' && isolation === 'committed')
  const lastOffsets = new Map<string, number>()
  const offsets = new Map<string, number>()
  for (const { key, records } of polls) {
    for (const { offset, value } of records) {
      const raise = raises.get(value)
      if (raise === undefined) continue
      const last = lastOffsets.get(`${key} ${raise.counter}`) ?? -1
      if (raise.outcome === 'fail') found.push(`${key}: the refused ${value} is at ${offset}`)
      else if (raise.expectedOffset !== last) {
        found.push(`${key}: ${value} at ${offset} expected ${raise.expectedOffset}, not ${last}`)
      }
      lastOffsets.set(`${key} ${raise.counter}`, offset)
      offsets.set(value, offset)
    }
  }
  const read = new Set(polls.map(({ key }) => key))
  for (const { key, value, offset } of history.ok('raise')) {
    if (!read.has(key) || offsets.get(value) === offset) continue
    found.push(`${key}: the acknowledged ${value} is not at ${offset}`)
  }
  return found
}
