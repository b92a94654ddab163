import type { Check } from './check.ts'
import { batchesByProducer } from './producer-batches.ts'

export const sequencesAreContiguous: Check = {
  name: 'contiguous-sequences',
  promise: 'the sequences of a producer and epoch have no gaps',
  find(history) {
    const found: string[] = []
    for (const [producer, batches] of batchesByProducer(history)) {
      let expected = batches[0]?.baseSequence ?? 0
      for (const { baseSequence, baseOffset, lastOffset } of batches) {
        if (baseSequence !== expected) {
          found.push(
            `${producer}: sequence ${baseSequence} at ${baseOffset} in place of ${expected}`,
          )
        }
        expected = baseSequence + (lastOffset - baseOffset) + 1
      }
    }
    return found
  },
}
