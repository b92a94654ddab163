import { SerialQueue } from '../../base/serial-queue.ts'
import { type LoopClock, TimeBudget } from '../../env/time-budget.ts'

/** The time that all loads together get in a turn of the event loop. A request needs several. */
const SLICE_MS = 2

/**
 * Lets the partitions of a coordinator replay what they have read, one at a time and the smallest
 * log first. With equal shares, all would be ready only at the end. Reads do not wait here, so a
 * disk that hangs holds up no other partition.
 */
export class LoadQueue {
  readonly budget: TimeBudget
  readonly #turns = new SerialQueue()
  readonly #waiting: { readonly logBytes: number; readonly run: () => Promise<void> }[] = []

  constructor(clock: LoopClock) {
    this.budget = new TimeBudget(clock, SLICE_MS)
  }

  run(logBytes: number, replay: () => Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      // Among logs of one size, the one that has just had a turn goes on.
      this.#waiting.push({ logBytes, run: () => replay().then(resolve, reject) })
      this.#waiting.sort((left, right) => right.logBytes - left.logBytes)
      void this.#turns.run(async () => this.#waiting.pop()?.run())
    })
  }
}
