import { requireV8 } from '../../base/packages.ts'

/** Returns the bytes in the heap, garbage included, and those at which Node ends the process. */
export function heapUse(): { used: number; max: number } {
  const { used_heap_size: used, heap_size_limit: max } = requireV8().getHeapStatistics()
  return { used, max }
}
