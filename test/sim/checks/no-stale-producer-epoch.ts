import type { Check } from './check.ts'
import { finalLogs } from './transaction-runs.ts'

export const nothingBehindTheFence: Check = {
  name: 'no-stale-producer-epoch',
  promise: 'no batch with an older epoch of the producer follows a transaction marker',
  find(history) {
    const found: string[] = []
    for (const [key, batches] of finalLogs(history)) {
      const fences = new Map<number, number>()
      for (const { producerId, producerEpoch, marker, baseOffset } of batches) {
        const fence = fences.get(producerId) ?? -1
        if (marker !== undefined) fences.set(producerId, Math.max(fence, producerEpoch))
        if (producerEpoch >= fence) continue
        found.push(
          `${key}: epoch ${producerEpoch} of ${producerId} at ${baseOffset}, ${fence} ended`,
        )
      }
    }
    return found
  },
}
