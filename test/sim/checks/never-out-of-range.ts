import { logOf } from '../history.ts'
import type { Check } from './check.ts'

export const neverOutOfRange: Check = {
  name: 'never-out-of-range',
  promise: 'a record that was read, and that nobody deletes, is never out of range',
  find(history) {
    const found: string[] = []
    const ends = new Map<string, number>()
    for (const operation of history.ok('poll', 'outOfRange')) {
      const log = logOf(operation)
      const end = ends.get(log) ?? 0
      if (operation.action === 'poll') {
        ends.set(log, Math.max(end, (operation.batches.at(-1)?.lastOffset ?? -1) + 1))
      } else if (operation.position < end) {
        const { position, index } = operation
        found.push(`${log}: offset ${position} is out of range in operation ${index}`)
      }
    }
    return found
  },
}
