import type { Clock } from './env.ts'
import { othersTurn } from './pause.ts'

/** Time for which a long list is processed before other requests get a turn of the event loop. */
const SLICE_MS = 5
/** Number of elements between two looks at the clock. */
const SLICE_ELEMENTS = 64

export type LoopClock = Pick<Clock, 'monotonicMs' | 'endOfTick'>

/**
 * Divides the work on a long list into time slices, so that other requests get turns in between.
 * Nested lists share one budget.
 */
export class TimeBudget {
  readonly #clock: LoopClock
  readonly #sliceMs: number
  #startMs: number
  #earlierMs = 0
  #elements = 0

  constructor(clock: LoopClock, sliceMs = SLICE_MS) {
    this.#sliceMs = sliceMs
    this.#clock = clock
    this.#startMs = clock.monotonicMs()
  }

  /**
   * Returns true when it is time to `pause`. Call it for each element. It reads the clock only now
   * and then, unless `mayBeLong` is set.
   */
  isOver(mayBeLong = false): boolean {
    if (++this.#elements % SLICE_ELEMENTS !== 0 && !mayBeLong) return false
    return this.#clock.monotonicMs() - this.#startMs > this.#sliceMs
  }

  /**
   * The length of all slices so far. Lists that resume together share a slice, so this includes
   * the work of others, and is no reason to refuse a request.
   */
  get totalMs(): number {
    return this.#earlierMs + this.#clock.monotonicMs() - this.#startMs
  }

  /** Resolves after other requests have had their turn. */
  async pause(): Promise<void> {
    this.#earlierMs = this.totalMs
    await othersTurn(this.#clock)
    this.#startMs = this.#clock.monotonicMs()
  }
}

/**
 * Number of items that `eachInChunks` works on at the same time. Thousands at once would block the
 * event loop for a second.
 */
export const CHUNK_SIZE = 250

/**
 * Runs `work` for all items, a piece at a time with turns for other requests in between. Returns
 * the results in order.
 */
export async function eachInChunks<Item, Result>(
  clock: Clock,
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = []
  for (let from = 0; from < items.length; from += CHUNK_SIZE) {
    if (from > 0) await othersTurn(clock)
    results.push(...(await Promise.all(items.slice(from, from + CHUNK_SIZE).map(work))))
  }
  return results
}
