import type { Check } from './check.ts'

export const bucketHasTheRest: Check = {
  name: 'bucket-has-the-rest',
  promise: 'the bucket has all records from the log start to the local start of every replica',
  find(history) {
    return history.of('tiers').flatMap((look) => {
      const { key, process, logStartOffset, localStartOffset, stored, index } = look
      let offset = logStartOffset
      for (const { baseOffset, endOffset } of stored) {
        if (baseOffset <= offset) offset = Math.max(offset, endOffset)
      }
      if (offset >= localStartOffset) return []
      return `${key}: ${process} starts at ${localStartOffset} in look ${index}, the bucket lacks ${offset}`
    })
  },
}
