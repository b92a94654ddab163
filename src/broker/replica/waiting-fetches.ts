import { assert } from '../../base/assert.ts'
import type { PartitionFetch } from './partition-fetch.ts'

/**
 * The parked fetches of one partition, oldest first. A linked list, so that adding and removing
 * take constant time.
 */
export class WaitingFetches {
  first: PartitionFetch | undefined = undefined
  #last: PartitionFetch | undefined = undefined

  add(target: PartitionFetch): void {
    target.previous = this.#last
    if (this.#last === undefined) this.first = target
    else this.#last.next = target
    this.#last = target
  }

  remove(target: PartitionFetch): void {
    assert(target === this.first || target.previous !== undefined, 'fetch waits on its partition')
    if (target.previous === undefined) this.first = target.next
    else target.previous.next = target.next
    if (target.next === undefined) this.#last = target.previous
    else target.next.previous = target.previous
    target.previous = undefined
    target.next = undefined
  }
}
