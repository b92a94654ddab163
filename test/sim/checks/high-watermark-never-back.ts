import { logOf } from '../history.ts'
import type { Check } from './check.ts'
import { decreases } from './decreases.ts'

export const highWatermarkNeverBack: Check = {
  name: 'high-watermark-never-back',
  promise: 'the high watermark never decreases',
  find(history) {
    return [...Map.groupBy(history.ok('poll'), logOf)].flatMap(([log, polls]) =>
      decreases(polls, ({ highWatermark }) => highWatermark).map(
        ({ operation: { highWatermark, index }, highest }) =>
          `${log}: ${highWatermark} in poll ${index} after ${highest}`,
      ),
    )
  },
}
