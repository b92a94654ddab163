import type { Clock } from '../../../env/env.ts'
import type { Partition } from '../partition.ts'
import type { ParkedFetch } from './waiting-fetches.ts'

/**
 * Wakes parked fetches once per turn of the event loop. Partitions are only marked while their logs
 * report progress, so that a fetch on many partitions reads once and finds the new records of all.
 */
export class FetchWakeups {
  readonly #clock: Clock
  #marked = new Set<Partition>()
  #isBehindAcks = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * `isBehindAcks` says that producers are being answered. Their responses then leave before the
   * fetches read, since a producer sends nothing more until it has them.
   */
  mark(partition: Partition, isBehindAcks = false): void {
    if (partition.waiting.first === undefined && partition.watchers.size === 0) return
    if (this.#marked.size === 0) this.#clock.endOfTick(this.#afterAcks)
    this.#marked.add(partition)
    this.#isBehindAcks ||= isBehindAcks
  }

  readonly #afterAcks = (): void => {
    if (this.#isBehindAcks) this.#clock.endOfTick(() => this.#run())
    else this.#run()
  }

  #run(): void {
    const marked = this.#marked
    this.#marked = new Set()
    this.#isBehindAcks = false
    // Collect all fetches before waking any, since waking changes the lists.
    const ready = new Set<ParkedFetch>()
    for (const partition of marked) {
      for (let target = partition.waiting.first; target !== undefined; target = target.next) {
        if (target.hasNews()) ready.add(target.waiter!)
      }
    }
    for (const partition of marked) partition.reads.begin()
    for (const fetch of ready) fetch.wake()
    for (const partition of marked) partition.reads.end()
    for (const { watchers } of marked) for (const watcher of [...watchers]) watcher()
  }
}
