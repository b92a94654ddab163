import type { History } from '../history.ts'
import type { Check } from './check.ts'

/** The value of a copy ends with the key and offset of its source. */
const COPY = /<(.+@\d+)$/

export const copiedOnce: Check = {
  name: 'copied-once',
  promise: 'exactly the records below the committed offset were copied, each once',
  find(history) {
    const found: string[] = []
    if (history.of('transaction').length === 0) return found
    const records = finalCommitted(history)
    const copies = Map.groupBy(records, ({ value }) => COPY.exec(value)?.[1] ?? '')
    const ends = new Map(history.ok('committed').map(({ key, offset }) => [key, offset]))
    for (const { key, offset, value } of records) {
      const end = ends.get(key)
      if (end === undefined) continue
      const wanted = offset < end ? 1 : 0
      const count = copies.get(`${key}@${offset}`)?.length ?? 0
      if (count === wanted) continue
      found.push(`${key}: ${value} at ${offset} has ${count} copies, the position is ${end}`)
    }
    return found
  },
}

function finalCommitted(history: History): { key: string; offset: number; value: string }[] {
  const records = new Map<string, { key: string; offset: number; value: string }>()
  for (const poll of history.ok('poll')) {
    if (poll.phase !== 'final' || poll.isolation === 'uncommitted') continue
    for (const record of poll.records) {
      records.set(`${poll.key} ${record.offset}`, { ...record, key: poll.key })
    }
  }
  return [...records.values()]
}
