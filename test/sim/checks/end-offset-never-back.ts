import { logOf } from '../history.ts'
import type { Check } from './check.ts'
import { decreases } from './decreases.ts'

export const latestNeverBack: Check = {
  name: 'end-offset-never-back',
  promise: 'the end offset of a partition is above all acknowledged records, and never decreases',
  find(history) {
    const found: string[] = []
    const durable = history.ok('send').filter((send) => send.acks === -1)
    const sends = Map.groupBy(durable, logOf)
    for (const [log, looks] of Map.groupBy(history.ok('latest'), logOf)) {
      for (const { operation, highest } of decreases(looks, ({ offset }) => offset)) {
        found.push(`${log}: ${operation.offset} in operation ${operation.index} after ${highest}`)
      }
      for (const look of looks) {
        for (const send of sends.get(log) ?? []) {
          const end = send.baseOffset + send.values.length
          if (send.endedAtMs >= look.invokedAtMs || look.offset >= end) continue
          found.push(
            `${log}: ${look.offset} in operation ${look.index}, send ${send.index} ends at ${end}`,
          )
        }
      }
    }
    return found
  },
}
