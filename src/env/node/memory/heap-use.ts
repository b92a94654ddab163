import { requireV8 } from '../../../base/packages.ts'
import { loadKoffi } from '../koffi.ts'

/** `Isolate::GetCurrent` and `Isolate::AddNearHeapLimitCallback` of V8's public interface. */
const GET_ISOLATE = '_ZN2v87Isolate10GetCurrentEv'
const ADD_CALLBACK = '_ZN2v87Isolate24AddNearHeapLimitCallbackEPFmPvmmES1_'

let limitBytes: number | undefined

/** Returns the bytes in the heap, garbage included, and those at which Node ends the process. */
export function heapUse(): { used: number; max: number } {
  const { used_heap_size: used, heap_size_limit: max } = requireV8().getHeapStatistics()
  return { used, max: Math.max(max, limitBytes ?? 0) }
}

/**
 * Returns the heap for lasting objects. The young generation is larger from Node 23 on, and smaller
 * in a small container.
 */
export function oldSpaceLimit(): number {
  limitBytes ??= limitAtStart()
  return limitBytes
}

function limitAtStart(): number {
  const given = [...flags().matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]
  const { max } = heapUse()
  if (Number(given) > 0) return Math.min(Number(given) * 1024 * 1024, max)
  const youngMib = Number.parseInt(process.versions.node, 10) < 23 ? 48 : 192
  return max - Math.min(youngMib * 1024 * 1024, max / 10)
}

/**
 * Lets the heap grow to this size, unless a flag of Node decides on its limit. Node gives it only half
 * of a container, and reads that flag only at its start. Needs Linux and koffi. It affects the whole
 * process, so no library may call it.
 */
export function raiseOldSpaceLimit(bytes: number): void {
  const isChosen = /--max[-_](old[-_]space|heap)[-_]size|near[-_]heap[-_]limit/.test(flags())
  if (bytes <= oldSpaceLimit() || isChosen || process.platform !== 'linux') return
  try {
    const own = loadKoffi()?.load(null)
    if (own === undefined) return
    const find = own.func('dlsym', 'void *', ['void *', 'str'])
    const isolate = own.func(GET_ISOLATE, 'void *', [])
    const addCallback = own.func(ADD_CALLBACK, 'void', ['void *', 'void *', 'size_t'])
    // V8 asks the callback for a new limit when the heap is full, and no JavaScript may run then.
    // `labs` returns its first argument, which is the value that is given here.
    const callback = find(null, 'labs')
    if (!callback) return
    addCallback(isolate(), callback, Math.floor(bytes))
    limitBytes = Math.floor(bytes)
  } catch {
    // Another runtime lacks these functions, and keeps its limit.
  }
}

function flags(): string {
  return `${process.env['NODE_OPTIONS']} ${process.execArgv.join(' ')}`
}
