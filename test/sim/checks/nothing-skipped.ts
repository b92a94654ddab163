import type { Check } from './check.ts'

export const nothingSkipped: Check = {
  name: 'nothing-skipped',
  promise: 'members of a group have read every record before its committed offset',
  find(history) {
    const found: string[] = []
    // A declared loss may remove records, whose offsets are then used again.
    if (history.operations.some(({ era }) => era > 0)) return found
    const processes = Map.groupBy(history.ok('own'), ({ group }) => group)
    const polls = Map.groupBy(history.ok('poll'), ({ key }) => key)
    const committed = new Map(
      history.ok('committed').map(({ group, key, offset }) => [`${group} ${key}`, offset]),
    )
    for (const [group, owns] of processes) {
      const members = new Set(owns.map(({ process }) => process))
      for (const [key, ofKey] of polls) {
        const seen = new Set<number>()
        for (const { process, records } of ofKey) {
          if (members.has(process)) for (const { offset } of records) seen.add(offset)
        }
        const end = committed.get(`${group} ${key}`) ?? 0
        const all = ofKey.filter(({ phase }) => phase === 'final').flatMap(({ records }) => records)
        for (const { offset, value } of all) {
          if (offset >= end || seen.has(offset)) continue
          found.push(`${group} on ${key}: ${value} at ${offset} was skipped, committed is ${end}`)
        }
      }
    }
    return found
  },
}
