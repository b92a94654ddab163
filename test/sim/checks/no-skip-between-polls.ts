import type { Check } from './check.ts'

export const noSkipBetween: Check = {
  name: 'no-skip-between-polls',
  promise: 'with a manual assignment, a poll continues where the previous one ended',
  find(history) {
    const found: string[] = []
    const next = new Map<string, number>()
    for (const operation of history.operations) {
      if (operation.outcome !== 'ok') continue
      if (operation.action !== 'seek' && operation.action !== 'poll') continue
      const reader = `${operation.process} on ${operation.key}`
      if (operation.action === 'seek') {
        next.set(reader, operation.position)
        continue
      }
      if (operation.assignment !== 'manual') continue
      const expected = next.get(reader)
      const { index, position } = operation
      if (expected !== undefined && position !== expected) {
        found.push(`${reader}: poll ${index} begins at ${position} in place of ${expected}`)
      }
      const lastRecord = operation.records.at(-1)?.offset ?? -1
      const lastOffset = operation.batches.at(-1)?.lastOffset ?? -1
      next.set(reader, Math.max(position, lastRecord + 1, lastOffset + 1))
    }
    return found
  },
}
