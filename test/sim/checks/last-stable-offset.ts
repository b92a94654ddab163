import { groupBy } from '../../../src/base/group-by.ts'
import type { Check } from './check.ts'
import { finalLogs, runsOf } from './transaction-runs.ts'

export const lastStableOffset: Check = {
  name: 'last-stable-offset',
  promise:
    'the last stable offset is the high watermark, or the first offset of the earliest transaction without a marker below it',
  find(history) {
    const found: string[] = []
    const runs = groupBy(runsOf(history), ({ key }) => key)
    const logs = finalLogs(history)
    const lastEra = Math.max(0, ...history.operations.map(({ era }) => era))
    for (const poll of history.ok('poll')) {
      const { key, era, index, highWatermark } = poll
      // Records lost in a declared loss are missing from the final reading.
      if (era !== lastEra || !logs.has(key)) continue
      const open = (runs.get(key) ?? []).filter(({ markerOffset }) => markerOffset >= highWatermark)
      const expected = Math.min(highWatermark, ...open.map(({ firstOffset }) => firstOffset))
      if (poll.lastStableOffset === expected) continue
      const seen = `${poll.lastStableOffset} in place of ${expected}`
      found.push(`${key}: ${seen} in poll ${index}, high watermark ${highWatermark}`)
    }
    return found
  },
}
