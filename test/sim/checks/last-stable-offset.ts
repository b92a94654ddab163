import type { Check } from './check.ts'
import { finalLogs, runsOf } from './transaction-runs.ts'

export const lastStableOffset: Check = {
  name: 'last-stable-offset',
  promise:
    'the last stable offset is the high watermark, or the first offset of the earliest transaction without a marker below it',
  find(history) {
    const found: string[] = []
    const runs = Map.groupBy(runsOf(history), ({ key }) => key)
    const logs = finalLogs(history)
    const lastEra = Math.max(0, ...history.operations.map(({ era }) => era))
    const highest = new Map<string, number>()
    for (const poll of history.ok('poll')) {
      const { key, era, index, highWatermark } = poll
      // Records lost in a declared loss are missing from the final reading.
      if (era !== lastEra || !logs.has(key)) continue
      const stableBy = (committed: number) => {
        const open = (runs.get(key) ?? []).filter(({ markerOffset }) => markerOffset >= committed)
        return Math.min(highWatermark, ...open.map(({ firstOffset }) => firstOffset))
      }
      const expected = stableBy(highWatermark)
      // A crash sets the high watermark back to its checkpoint. As in Kafka, a transaction that had
      // been stable before may stay so.
      highest.set(key, Math.max(highWatermark, highest.get(key) ?? 0))
      const { lastStableOffset } = poll
      if (lastStableOffset >= expected && lastStableOffset <= stableBy(highest.get(key)!)) continue
      const seen = `${lastStableOffset} in place of ${expected}`
      found.push(`${key}: ${seen} in poll ${index}, high watermark ${highWatermark}`)
    }
    return found
  },
}
