import { availableParallelism } from 'node:os'

export function usableCores(): number {
  return availableParallelism()
}
