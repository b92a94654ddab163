import { bigBuffers } from '../../../base/big-buffers.ts'
import { requireV8 } from '../../../base/packages.ts'
import { trimNow } from './freed-memory.ts'
import { heapUse, oldSpaceLimit, raiseOldSpaceLimit } from './heap-use.ts'
import { anonymousBytes, residentBytes } from './resident-memory.ts'

const LOOK_MS = 100
/** Garbage is collected from this share of the bound or the heap on, after each growth by `STEP` of it. */
const NEAR = 0.7
const STEP = 1 / 24
/** From this share of the bound on, the heap is compacted after each growth by two steps. */
const TIGHT = 0.65
/** With less room than either of these, a collection does not wait for its turn. It needs half of it. */
const CRITICAL_BYTES = 36 * 1024 * 1024
const CRITICAL_SHARE = 1 / 9
/** The share of the bound that the heap may take. The bound is then used up before the heap. */
const HEAP_SHARE = 0.9
/** It is collected this often without growth, while it may be the reason for a refusal. */
const DOUBT_MS = 10_000

export interface MemoryOwner {
  /** Returns the memory that this process may have now. */
  boundBytes(): number
  /** Is called after each look. Returns true if it has found more than the owner can explain. */
  measured(heldBytes: number, heapBytes: number, isCollected: boolean): boolean
}

let owner: MemoryOwner | undefined
let boundBytes = 0
let hasRaisedHeap = false
/** The least resident memory and the least heap since the last collection. */
let [lowBytes, lowHeapBytes] = [0, 0]
let [collectedMs, nextMs] = [0, 0]
let collect: (() => void) | undefined

/**
 * Collects garbage, and returns freed memory to the kernel, when the process nears a bound. V8 knows
 * nothing of that bound: it lets the heap grow to several times what is alive, and tens of
 * megabytes of dead buffers gather. It affects the whole process, so no library may call it.
 */
export function keepMemoryWithin(next: MemoryOwner): void {
  if (owner === undefined) setInterval(look, LOOK_MS).unref()
  owner = next
  boundBytes = next.boundBytes()
  // Buffers can fill a small container between two timers.
  bigBuffers.onAllocated = lookAtResident
}

function look(): void {
  boundBytes = owner!.boundBytes()
  const isResidentNear = lookAtResident()
  const { used } = heapUse()
  if (!hasRaisedHeap && used > oldSpaceLimit() / 2) {
    hasRaisedHeap = true
    raiseOldSpaceLimit(HEAP_SHARE * boundBytes)
  }
  const maxHeapBytes = oldSpaceLimit()
  const isNear = isResidentNear || used >= NEAR * maxHeapBytes
  lowHeapBytes = Math.min(lowHeapBytes, used)
  if (used >= NEAR * maxHeapBytes && used >= lowHeapBytes + STEP * maxHeapBytes) collectIfDue()
  const isInDoubt = owner!.measured(anonymousBytes() - reusableBytes(), heapUse().used, isNear)
  if (isInDoubt && performance.now() > collectedMs + DOUBT_MS) collectIfDue()
}

/** Returns the gaps between the lasting objects of the heap, which only new objects can use. */
function reusableBytes(): number {
  const old = requireV8()
    .getHeapSpaceStatistics()
    .find(({ space_name: name }) => name === 'old_space')
  return old ? old.physical_space_size - old.space_used_size : 0
}

/** Returns true if the resident memory is near the bound. */
function lookAtResident(): boolean {
  const bytes = residentBytes()
  lowBytes = Math.min(lowBytes, bytes)
  if (bytes < NEAR * boundBytes) return false
  if (bytes >= lowBytes + STEP * boundBytes) collectIfDue()
  return true
}

function collectIfDue(): void {
  const startMs = performance.now()
  const criticalBytes = Math.max(CRITICAL_BYTES, CRITICAL_SHARE * boundBytes)
  if (startMs < nextMs && anonymousBytes() < boundBytes - criticalBytes) return
  collect ??= loadCollector()
  collect()
  lowBytes = residentBytes()
  lowHeapBytes = heapUse().used
  collectedMs = startMs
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
  let compactedBytes = 0
  return () => {
    if (typeof gc !== 'function') return
    gc()
    trimNow()
    const bytes = anonymousBytes()
    compactedBytes = Math.min(compactedBytes, bytes)
    if (bytes < TIGHT * boundBytes || bytes < compactedBytes + 2 * STEP * boundBytes) return
    // This flavor closes the gaps in the heap, and returns its spare pages.
    gc({ type: 'major', execution: 'sync', flavor: 'last-resort' })
    trimNow()
    compactedBytes = anonymousBytes()
  }
}
