import type { Check } from './check.ts'
import { byRecord } from './share-records.ts'

export const allSettled: Check = {
  name: 'all-settled',
  promise: 'a share group has received and acknowledged every record in the end',
  find(history) {
    const found: string[] = []
    const settled = new Set<string>()
    for (const [record, operations] of byRecord(history)) {
      const isDone = operations.some(
        (operation) =>
          operation.action === 'settle' && operation.isDone && operation.outcome !== 'fail',
      )
      if (isDone) settled.add(record)
    }
    const polls = history.ok('poll').filter(({ phase }) => phase === 'final')
    for (const group of Map.groupBy(history.of('acquire'), ({ group }) => group).keys()) {
      for (const { key, records } of polls) {
        for (const { offset, value } of records) {
          const record = `${group} on ${key} at ${offset}`
          if (!settled.has(record)) found.push(`${record}: ${value} is lost`)
        }
      }
    }
    return found
  },
}
