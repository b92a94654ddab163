import type { Check } from './check.ts'
import { batchesByProducer } from './producer-batches.ts'

export const oneBatchPerSequence: Check = {
  name: 'one-batch-per-sequence',
  promise: 'a partition has one batch per producer, epoch and base sequence',
  find(history) {
    const found: string[] = []
    for (const [producer, batches] of batchesByProducer(history)) {
      const offsets = new Map<number, number>()
      for (const { baseSequence, baseOffset } of batches) {
        const other = offsets.get(baseSequence)
        if (other !== undefined) {
          found.push(`${producer}: sequence ${baseSequence} at ${other} and ${baseOffset}`)
        }
        offsets.set(baseSequence, baseOffset)
      }
    }
    return found
  },
}
