import { bigBuffers } from '../../base/big-buffers.ts'
import { requireV8 } from '../../base/packages.ts'
import { loadTrim } from './freed-memory.ts'
import { residentBytes } from './resident-memory.ts'

const LOOK_MS = 100
/** Garbage is collected from this share of the bound on, after each growth by `STEP` of it. */
const NEAR = 0.7
const STEP = 1 / 24

let boundBytes = 0
/** The least resident memory since the last collection. */
let lowBytes = 0
let nextMs = 0
let collect: (() => void) | undefined

/**
 * Collects garbage, and returns freed memory to the kernel, when the process nears a bound. V8 knows
 * nothing of that bound: it lets the heap grow to several times what is alive, and tens of
 * megabytes of dead buffers gather. It affects the whole process, so no library may call it.
 */
export function keepMemoryWithin(bytes: number): void {
  if (boundBytes === 0) setInterval(look, LOOK_MS).unref()
  boundBytes = bytes
  // Buffers can fill a small container between two timers.
  bigBuffers.onAllocated = look
}

function look(): void {
  const bytes = residentBytes()
  lowBytes = Math.min(lowBytes, bytes)
  if (bytes < NEAR * boundBytes || bytes < lowBytes + STEP * boundBytes) return
  const startMs = performance.now()
  if (startMs < nextMs) return
  collect ??= loadCollector()
  collect()
  lowBytes = residentBytes()
  // Collections get at most a third of the time, so that heartbeats and requests go on.
  nextMs = startMs + 3 * (performance.now() - startMs)
}

/** Flags are set only now, since the compile cache is valid only for the flags of the start. */
function loadCollector(): () => void {
  const { setFlagsFromString } = requireV8()
  setFlagsFromString('--semi-space-growth-factor=1')
  setFlagsFromString('--no-concurrent-array-buffer-sweeping')
  setFlagsFromString('--expose-gc')
  const gc: unknown = process.getBuiltinModule('node:vm').runInNewContext('globalThis.gc')
  const trim = loadTrim()
  return () => {
    if (typeof gc === 'function') gc()
    trim?.()
  }
}
