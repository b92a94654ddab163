const MAX_ADJUSTABLE_BYTES = 31 * 1024 * 1024

let done = false

/**
 * Makes glibc keep the memory of large buffers, instead of returning it to the kernel and faulting
 * it in again page by page. glibc adapts to what is freed: after a block of n bytes was freed,
 * blocks up to n come from the heap, which shrinks only when 2n bytes are free at its end (for n up
 * to 32 MiB). Therefore one such block is allocated and left to the garbage collector. It is never
 * written, so it takes no memory itself.
 *
 * With 1 MiB requests (`produce-1m` in bench/scenarios.ts) this gives 1.4 times the throughput,
 * slightly less than a pool of our own, to which everyone would have to return the memory of
 * requests. Without glibc it has no effect.
 */
export function keepFreedMemory(): void {
  if (done) return
  done = true
  Buffer.allocUnsafeSlow(MAX_ADJUSTABLE_BYTES)
}
