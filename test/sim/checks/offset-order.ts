import type { Check } from './check.ts'

export const offsetsAreOrdered: Check = {
  name: 'offset-order',
  promise:
    'log start <= last stable offset <= high watermark, and fetched records lie between them',
  find(history) {
    const found: string[] = []
    for (const poll of history.ok('poll')) {
      const { key, logStartOffset, lastStableOffset, highWatermark, records, index } = poll
      const offsets = `start ${logStartOffset}, stable ${lastStableOffset}, high ${highWatermark}`
      if (logStartOffset > lastStableOffset || lastStableOffset > highWatermark) {
        found.push(`${key}: ${offsets} in poll ${index}`)
      }
      const last = records.at(-1)
      if (last !== undefined && last.offset >= highWatermark) {
        found.push(`${key}: poll ${index} delivers ${last.offset} with ${offsets}`)
      }
    }
    return found
  },
}
