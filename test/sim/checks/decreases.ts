import type { Operation } from '../history.ts'

/**
 * Returns the operations whose value is below the highest one that was answered before they were
 * sent, and that one.
 */
export function decreases<O extends Operation>(
  operations: readonly O[],
  numberIn: (operation: O) => number,
): { readonly operation: O; readonly highest: number }[] {
  const ended = operations.toSorted((a, b) => a.endedAtMs - b.endedAtMs)
  const invoked = operations.toSorted((a, b) => a.invokedAtMs - b.invokedAtMs)
  let highest = 0
  let next = 0
  return invoked.flatMap((operation) => {
    while (ended[next] !== undefined && ended[next]!.endedAtMs < operation.invokedAtMs) {
      highest = Math.max(highest, numberIn(ended[next]!))
      next++
    }
    return numberIn(operation) < highest ? { operation, highest } : []
  })
}
