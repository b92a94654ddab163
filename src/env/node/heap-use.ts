import { requireV8 } from '../../base/packages.ts'

/** Returns the bytes in the heap, garbage included, and those at which Node ends the process. */
export function heapUse(): { used: number; max: number } {
  const { used_heap_size: used, heap_size_limit: max } = requireV8().getHeapStatistics()
  return { used, max }
}

/** Returns the heap for lasting objects. The young generation is larger from Node 23 on. */
export function oldSpaceLimit(): number {
  const youngMib = Number.parseInt(process.versions.node, 10) < 23 ? 48 : 192
  return heapUse().max - youngMib * 1024 * 1024
}
