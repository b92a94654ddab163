import { logOf } from '../history.ts'
import type { Check } from './check.ts'

export const sendsRise: Check = {
  name: 'send-order',
  promise: 'records of one process are stored in the order in which it sent them',
  find(history) {
    const found: string[] = []
    const last = new Map<string, number>()
    const owed = history.ok('send').filter((send) => history.isOwed(send))
    owed.sort((a, b) => a.invokedAtMs - b.invokedAtMs || a.index - b.index)
    for (const send of owed) {
      const { process, baseOffset, values, index } = send
      const line = `${process} on ${logOf(send)}`
      const before = last.get(line) ?? -1
      if (baseOffset <= before)
        found.push(`${line}: send ${index} at ${baseOffset} behind ${before}`)
      last.set(line, baseOffset + values.length - 1)
    }
    return found
  },
}
