import type { Acquire, Operation, Settle } from '../history.ts'
import type { Check } from './check.ts'
import { byRecord } from './share-records.ts'

export const oneHolder: Check = {
  name: 'one-holder',
  promise: 'while a member of a share group holds a record, no other member receives it',
  find(history) {
    const found: string[] = []
    for (const [record, operations] of byRecord(history)) {
      for (const settle of operations) {
        if (settle.action !== 'settle' || settle.outcome !== 'ok') continue
        // Records that are done can be acknowledged by anyone.
        if (operations.some((other) => isDoneBefore(other, settle))) continue
        const other = intruder(operations, settle)
        if (other === undefined) continue
        const { process, index } = settle
        found.push(`${record}: ${process} held it (${index}), but ${other.process} received it`)
      }
    }
    return found
  },
}

function isDoneBefore(other: Operation<Acquire> | Operation<Settle>, settle: Operation<Settle>) {
  return (
    other.action === 'settle' &&
    other !== settle &&
    other.isDone &&
    other.outcome !== 'fail' &&
    other.invokedAtMs <= settle.endedAtMs
  )
}

/**
 * Returns another member's acquisition between that of the holder and its successful
 * acknowledgement.
 */
function intruder(
  operations: readonly (Operation<Acquire> | Operation<Settle>)[],
  settle: Operation<Settle>,
): Operation<Acquire> | undefined {
  const acquired = operations.filter(
    (operation): operation is Operation<Acquire> =>
      operation.action === 'acquire' && operation.endedAtMs <= settle.invokedAtMs,
  )
  const own = acquired.findLast(({ process }) => process === settle.process)
  if (own === undefined) return undefined
  return acquired.find(
    ({ process, invokedAtMs }) => process !== settle.process && invokedAtMs >= own.endedAtMs,
  )
}
