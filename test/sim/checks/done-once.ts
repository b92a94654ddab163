import type { Check } from './check.ts'
import { byRecord } from './share-records.ts'

export const doneOnce: Check = {
  name: 'done-once',
  promise: 'a share group does not receive a record again after it was accepted or rejected',
  find(history) {
    const found: string[] = []
    for (const [record, operations] of byRecord(history)) {
      const done = operations.find(
        (operation) =>
          operation.action === 'settle' && operation.isDone && operation.outcome === 'ok',
      )
      if (done === undefined) continue
      const again = operations.find(
        ({ action, invokedAtMs }) => action === 'acquire' && invokedAtMs >= done.endedAtMs,
      )
      if (again === undefined) continue
      const { process, index } = again
      found.push(
        `${record}: done by ${done.process} (${done.index}), received by ${process} (${index})`,
      )
    }
    return found
  },
}
