import type { Check } from './check.ts'

export const epochsRise: Check = {
  name: 'leader-epochs-rise',
  promise: 'leader epochs never decrease along a log',
  find(history) {
    const found: string[] = []
    for (const { key, batches, index } of history.ok('poll')) {
      let before = -1
      for (const { baseOffset, leaderEpoch } of batches) {
        if (leaderEpoch < before) {
          found.push(
            `${key}: epoch ${leaderEpoch} behind ${before} at ${baseOffset} in poll ${index}`,
          )
        }
        before = leaderEpoch
      }
    }
    return found
  },
}
