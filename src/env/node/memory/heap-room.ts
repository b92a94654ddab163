import { getHeapStatistics, setFlagsFromString } from 'node:v8'

/** A heap above this size is left alone, since V8's own growth leaves it enough room. */
const SMALL_HEAP_BYTES = 128 * 1024 * 1024
const GROWING_PERCENT = 300
const AS_V8_CHOOSES = 0
/**
 * The interval of heap checks. The first must follow the writing of the compile cache, which is
 * only valid for equal V8 flags.
 */
const LOOK_MS = 3_000

let isLooking = false
let current = AS_V8_CHOOSES

/**
 * Lets a small heap grow further between two full collections. V8 counts dead buffers as heap, and
 * lets 32 MiB of them gather before it collects young objects. With less room than that, the bodies
 * of HTTP responses and the parts of uploads cause one full collection after the other, which
 * doubles the processor time of a replay from a bucket (the load of bench/tiered.ts). It affects
 * the whole process, so no library may call it.
 */
export function keepHeapRoom(): void {
  if (isLooking) return
  isLooking = true
  setInterval(look, LOOK_MS).unref()
}

/**
 * For a worker, which has no compile cache, and whose objects mostly die young. V8 would conclude
 * from one batch that is kept that all later ones belong in the old generation.
 */
export function expectShortLivedObjects(): void {
  setFlagsFromString('--no-allocation-site-pretenuring')
  keepHeapRoom()
  look()
}

function look(): void {
  const isSmall = getHeapStatistics().used_heap_size < SMALL_HEAP_BYTES
  const percent = isSmall ? GROWING_PERCENT : AS_V8_CHOOSES
  if (percent !== current) setFlagsFromString(`--heap-growing-percent=${percent}`)
  current = percent
}
