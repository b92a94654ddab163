import { requireV8 } from '../../../base/packages.ts'
import { cFunctions } from '../libc.ts'

/** `Isolate::GetCurrent` and `Isolate::AddNearHeapLimitCallback` of V8's public interface. */
export const GET_ISOLATE = '_ZN2v87Isolate10GetCurrentEv'
export const ADD_CALLBACK = '_ZN2v87Isolate24AddNearHeapLimitCallbackEPFmPvmmES1_'
/** The young generation is smaller in a small container. */
const MAX_YOUNG_BYTES = 192 * 1024 * 1024

let limitBytes: number | undefined

/** Returns the bytes in the heap, garbage included, and those at which Node ends the process. */
export function heapUse(): { used: number; max: number } {
  const { used_heap_size: used, heap_size_limit: max } = requireV8().getHeapStatistics()
  return { used, max: Math.max(max, limitBytes ?? 0) }
}

/** Returns the heap for lasting objects. */
export function oldSpaceLimit(): number {
  limitBytes ??= limitAtStart()
  return limitBytes
}

function limitAtStart(): number {
  const given = [...flags().matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]
  const { max } = heapUse()
  if (Number(given) > 0) return Math.min(Number(given) * 1024 * 1024, max)
  return max - Math.min(MAX_YOUNG_BYTES, max / 10)
}

/**
 * Lets the heap grow to this size, unless a flag of Node decides on its limit. Node gives it only half
 * of a container, and reads that flag only at its start. Needs Linux. It affects the whole process,
 * so no library may call it.
 */
export function raiseOldSpaceLimit(bytes: number): void {
  const isChosen = /--max[-_](old[-_]space|heap)[-_]size|near[-_]heap[-_]limit/.test(flags())
  if (bytes <= oldSpaceLimit() || isChosen || process.platform !== 'linux') return
  const own = cFunctions({
    dlsym: { return: 'pointer', arguments: ['pointer', 'string'] },
    [GET_ISOLATE]: { return: 'pointer' },
    [ADD_CALLBACK]: { arguments: ['pointer', 'pointer', 'u64'] },
  })
  // V8 asks the callback for a new limit when the heap is full, and no JavaScript may run then.
  // `labs` returns its first argument, which is the value that is given here.
  const callback = own?.dlsym(null, 'labs')
  if (own === undefined || !callback) return
  limitBytes = Math.floor(bytes)
  own[ADD_CALLBACK](own[GET_ISOLATE](), callback, BigInt(limitBytes))
}

function flags(): string {
  return `${process.env['NODE_OPTIONS']} ${process.execArgv.join(' ')}`
}
