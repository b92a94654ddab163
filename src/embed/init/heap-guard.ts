import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8'
import { MIB } from '../../config/keys/row.ts'
import { oldSpaceLimit } from '../../env/node/memory/heap-use.ts'
import { InitError } from './init-error.ts'

/** Work that takes less than this is not worth a look at the heap. */
const LOOK_BYTES = 8 * MIB
/** The rest of the heap is left for the broker, and for what is allocated between two looks. */
const SHARE = 0.8

/** Refuses a file before it fills the heap, which would end the process. */
export class HeapGuard {
  #unseenBytes = 0

  /** Announces a step that takes about this much memory. Throws `InitError` if it is not there. */
  reserve(bytes: number, place: () => string): void {
    this.#unseenBytes += bytes
    if (this.#unseenBytes < LOOK_BYTES) return
    this.#unseenBytes = 0
    const [limit, used] = [oldSpaceLimit(), getHeapStatistics().used_heap_size]
    const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')
    if (used - (young?.space_used_size ?? 0) + bytes < SHARE * limit) return
    throw new InitError(
      `${place()}: the file does not fit into Node's heap of ${Math.round(limit / MIB)} MiB; ` +
        'move records to a file of their own, or raise --max-old-space-size in NODE_OPTIONS',
    )
  }
}
