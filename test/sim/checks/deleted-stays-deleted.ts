import type { Check } from './check.ts'

export const deletedStaysDeleted: Check = {
  name: 'deleted-stays-deleted',
  promise:
    'after all faults, every log begins at or above the offset below which records were deleted',
  find(history) {
    const deletions = history.ok('deleteRecords')
    return history.ok('poll').flatMap(({ key, era, phase, logStartOffset, index }) => {
      if (phase !== 'final') return []
      const undone = deletions.find(
        (deletion) =>
          deletion.key === key && deletion.era === era && deletion.beforeOffset > logStartOffset,
      )
      if (undone === undefined) return []
      return `${key}: begins at ${logStartOffset} in poll ${index}, deleted below ${undone.beforeOffset}`
    })
  },
}
