import { logOf } from '../history.ts'
import type { Check } from './check.ts'

export const noHoles: Check = {
  name: 'no-holes',
  promise: 'all acknowledged records below the highest offset read were read',
  find(history) {
    const found: string[] = []
    const readOffsets = new Map<string, Set<number>>()
    const highest = new Map<string, number>()
    for (const poll of history.ok('poll')) {
      const log = logOf(poll)
      const offsets = readOffsets.get(log) ?? new Set()
      for (const { offset } of poll.records) {
        offsets.add(offset)
        highest.set(log, Math.max(offset, highest.get(log) ?? -1))
      }
      readOffsets.set(log, offsets)
    }
    for (const send of history.ok('send')) {
      if (!history.isOwed(send)) continue
      const log = logOf(send)
      const from = Math.max(send.baseOffset, history.logStart(send.key))
      const end = Math.min(send.baseOffset + send.values.length, highest.get(log) ?? 0)
      for (let offset = from; offset < end; offset++) {
        if (readOffsets.get(log)?.has(offset)) continue
        found.push(`${log}: offset ${offset} of send ${send.index} was never read`)
      }
    }
    return found
  },
}
