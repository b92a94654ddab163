import type { Acquire, History, Operation, Settle } from '../history.ts'

/**
 * Returns what the members of share groups did with each record, in the order in which it ended.
 */
export function byRecord(
  history: History,
): ReadonlyMap<string, readonly (Operation<Acquire> | Operation<Settle>)[]> {
  const records = new Map<string, (Operation<Acquire> | Operation<Settle>)[]>()
  for (const operation of history.of('acquire', 'settle')) {
    for (const offset of operation.offsets) {
      const record = `${operation.group} on ${operation.key} at ${offset}`
      const known = records.get(record)
      if (known === undefined) records.set(record, [operation])
      else known.push(operation)
    }
  }
  return records
}
