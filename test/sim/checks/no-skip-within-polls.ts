import type { Check } from './check.ts'

export const noSkipWithin: Check = {
  name: 'no-skip-within-polls',
  promise:
    'a poll returns consecutive offsets, except for aborted transactions and control batches',
  find(history) {
    const found: string[] = []
    for (const { key, position, records, batches, index } of history.ok('poll')) {
      let expected = position
      const hidden = batches.filter(({ isHidden }) => isHidden)
      for (const { offset } of records) {
        for (const { baseOffset, lastOffset } of hidden) {
          if (baseOffset <= expected && expected <= lastOffset) expected = lastOffset + 1
        }
        if (offset !== expected)
          found.push(`${key}: poll ${index} has ${offset} in place of ${expected}`)
        expected = offset + 1
      }
    }
    return found
  },
}
