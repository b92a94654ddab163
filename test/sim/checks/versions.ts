import { type History, type Key, logOf } from '../history.ts'

/** A value at an offset, and the operation that reported it. */
export interface Version {
  readonly key: Key
  readonly era: number
  readonly offset: number
  readonly value: string
  readonly by: string
}

/** Collects versions from all polls and from acknowledged sends that must survive. */
function versionsOf(history: History): Version[] {
  const versions: Version[] = []
  for (const { key, era, records, process, index } of history.ok('poll')) {
    for (const { offset, value } of records) {
      versions.push({ key, era, offset, value, by: `poll ${index} of ${process}` })
    }
  }
  for (const send of history.ok('send')) {
    if (!history.isOwed(send)) continue
    const { key, era, values, baseOffset, process, index } = send
    for (const [at, value] of values.entries()) {
      const by = `send ${index} of ${process}`
      versions.push({ key, era, offset: baseOffset + at, value, by })
    }
  }
  return versions
}

export function versionsByLog(history: History): Map<string, Version[]> {
  return Map.groupBy(versionsOf(history), logOf)
}

/** Values returned by any poll, by partition. */
export function readValues(history: History, phase?: 'final'): Map<Key, Set<string>> {
  const values = new Map<Key, Set<string>>()
  for (const poll of history.ok('poll')) {
    if (phase !== undefined && poll.phase !== phase) continue
    const seen = values.get(poll.key) ?? new Set()
    for (const { value } of poll.records) seen.add(value)
    values.set(poll.key, seen)
  }
  return values
}
