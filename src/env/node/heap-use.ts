import { requireV8 } from '../../base/packages.ts'

/** Returns the bytes in the heap, garbage included, and those at which Node ends the process. */
export function heapUse(): { used: number; max: number } {
  const { used_heap_size: used, heap_size_limit: max } = requireV8().getHeapStatistics()
  return { used, max }
}

/**
 * Returns the heap for lasting objects. The young generation is larger from Node 23 on, and smaller
 * in a small container.
 */
export function oldSpaceLimit(): number {
  const flags = `${process.env['NODE_OPTIONS']} ${process.execArgv.join(' ')}`
  const given = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]
  const { max } = heapUse()
  if (Number(given) > 0) return Math.min(Number(given) * 1024 * 1024, max)
  const youngMib = Number.parseInt(process.versions.node, 10) < 23 ? 48 : 192
  return max - Math.min(youngMib * 1024 * 1024, max / 10)
}
