import { assert } from '../../../base/assert.ts'

/** A Fetch request that waits for records. */
export interface ParkedFetch {
  /** Makes the fetch read its partitions again. */
  wake(): void
  /** Ends the wait, so that the fetch is answered with what there is. */
  expire(): void
}

/** The link of a parked fetch in the list of one of its partitions. */
export interface WaitingFetch {
  readonly waiter: ParkedFetch | undefined
  previous: WaitingFetch | undefined
  next: WaitingFetch | undefined
  /** Reports whether the partition has changed so that reading it again is worthwhile. */
  hasNews(): boolean
}

/**
 * The parked fetches of one partition, oldest first. A linked list, so that adding and removing
 * take constant time.
 */
export class WaitingFetches {
  first: WaitingFetch | undefined = undefined
  #last: WaitingFetch | undefined = undefined

  add(target: WaitingFetch): void {
    target.previous = this.#last
    if (this.#last === undefined) this.first = target
    else this.#last.next = target
    this.#last = target
  }

  remove(target: WaitingFetch): void {
    assert(target === this.first || target.previous !== undefined, 'fetch waits on its partition')
    if (target.previous === undefined) this.first = target.next
    else target.previous.next = target.next
    if (target.next === undefined) this.#last = target.previous
    else target.next.previous = target.previous
    target.previous = undefined
    target.next = undefined
  }
}
