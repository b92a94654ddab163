import { type Bound, type DeleteRecords, logOf, type Poll } from '../history.ts'
import type { Check } from './check.ts'
import { decreases } from './decreases.ts'

export const logStartNeverBack: Check = {
  name: 'log-start-never-back',
  promise: 'the log start offset never decreases, and deleted records stay deleted',
  find(history) {
    const looks = history.ok('poll', 'earliest', 'deleteRecords')
    return [...Map.groupBy(looks, logOf)].flatMap(([log, ofLog]) =>
      decreases(ofLog, startIn)
        .filter(({ operation }) => operation.action !== 'deleteRecords')
        .map(({ operation, highest }) => {
          const { index } = operation
          return `${log}: begins at ${startIn(operation)} in operation ${index} after ${highest}`
        }),
    )
  },
}

/** Returns the log start offset that the operation has seen or requested. */
function startIn(operation: Poll | Bound<'earliest'> | DeleteRecords): number {
  if (operation.action === 'poll') return operation.logStartOffset
  return operation.action === 'earliest' ? operation.offset : operation.beforeOffset
}
