import { availableParallelism } from 'node:os'

/** How many threads of this process can run at the same time. */
export function usableCores(): number {
  return availableParallelism()
}
