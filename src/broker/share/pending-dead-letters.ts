import { pushAll } from '../../base/push-all.ts'
import { countOf } from './dead-letters.ts'
import type { DeadRange } from './in-flight.ts'

/** A write has a limit, because a single request may reject thousands of separate ranges. */
const RANGES_PER_WRITE = 100

/**
 * The records of one share partition whose dead letters are still to be written. Those of nearby
 * records share a read of the log, and a write.
 */
export class PendingDeadLetters {
  readonly #write: (ranges: readonly DeadRange[]) => Promise<void>
  readonly #dead: DeadRange[] = []
  #writing: readonly DeadRange[] = []
  #current: Promise<void> | undefined

  constructor(write: (ranges: readonly DeadRange[]) => Promise<void>) {
    this.#write = write
  }

  add(dead: readonly DeadRange[]): void {
    pushAll(this.#dead, dead)
    if (this.#current !== undefined || this.#dead.length === 0) return
    const ranges = this.#dead.splice(0, RANGES_PER_WRITE)
    ranges.sort((left, right) => left.firstOffset - right.firstOffset)
    this.#writing = ranges
    this.#current = this.#write(ranges).then(() => {
      this.#writing = []
      this.#current = undefined
      this.add([])
    })
  }

  /** The number of records whose dead letters are not written yet, or only in part. */
  get count(): number {
    return countOf(this.#dead) + countOf(this.#writing)
  }

  async whenIdle(): Promise<void> {
    while (this.#current !== undefined) await this.#current
  }
}
