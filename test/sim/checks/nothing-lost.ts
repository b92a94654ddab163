import type { Check } from './check.ts'
import { readValues } from './versions.ts'

export const nothingLost: Check = {
  name: 'nothing-lost',
  promise: 'the final reading returns all acknowledged records',
  find(history) {
    const found: string[] = []
    const read = readValues(history, 'final')
    const hasEnded = read.size > 0 || history.of('drained').length > 0
    if (!hasEnded) return found
    for (const send of history.ok('send')) {
      if (!history.isOwed(send)) continue
      const values = read.get(send.key) ?? new Set()
      const start = history.logStart(send.key)
      for (const [at, value] of send.values.entries()) {
        if (send.baseOffset + at < start || values.has(value)) continue
        const { process, index, key, baseOffset } = send
        found.push(`${key}: ${value} at ${baseOffset + at} (send ${index} of ${process}) is lost`)
      }
    }
    return found
  },
}
