import timers from 'node:timers'
import { once } from '../../../base/once.ts'
import { cFunctions } from '../libc.ts'
import { residentBytes } from './resident-memory.ts'

const MAX_ADJUSTABLE_BYTES = 31 * 1024 * 1024
/** The block causes a full garbage collection, which would delay the first requests. */
const AFTER_START_MS = 500
const TRIM_MS = 60_000
/** A smaller process has little to return. */
const TRIM_FROM_BYTES = 128 * 1024 * 1024

const glibc = once(() => cFunctions({ malloc_trim: { return: 'i32', arguments: ['u64'] } }))

let done = false
let isTrimming = false

/**
 * Makes glibc keep the memory of large buffers, instead of returning it to the kernel and faulting
 * it in again page by page. glibc adapts to what is freed: after a block of n bytes was freed,
 * blocks up to n come from the heap, which shrinks only when 2n bytes are free at its end (for n up
 * to 32 MiB). Therefore one such block is allocated and left to the garbage collector. It is never
 * written, so it takes no memory itself.
 *
 * That helps the buffers that no pool reuses, such as those of TLS. Without glibc it has no effect.
 */
export function keepFreedMemory(): void {
  if (done) return
  done = true
  timers.setTimeout(() => Buffer.allocUnsafeSlow(MAX_ADJUSTABLE_BYTES), AFTER_START_MS).unref()
}

/**
 * Returns the free memory of glibc's heaps to the kernel once a minute. By itself glibc only shrinks
 * a heap at its end, so the holes between blocks that are in use would grow for as long as the
 * process runs. It affects the whole process, so no library may call it.
 */
export function trimFreedMemory(): void {
  if (isTrimming || process.platform !== 'linux') return
  isTrimming = true
  const timer = setInterval(() => {
    if (residentBytes() >= TRIM_FROM_BYTES) trimNow()
  }, TRIM_MS)
  timer.unref()
}

export function trimNow(): void {
  glibc()?.malloc_trim(0n)
}
