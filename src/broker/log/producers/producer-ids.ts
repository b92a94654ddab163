import type { ProducerState } from './producer-state.ts'

/**
 * Limits the producer ids that the logs of a broker keep: each log, and all of them together, since
 * clients choose the ids. If there are too many, the logs with the most lose some.
 */
export class ProducerIds {
  readonly #maxPerLog: number
  readonly #max: number
  readonly #logs = new Set<ProducerState>()
  #count = 0
  /** The count above which ids are dropped. It exceeds `#max` if open transactions needed more. */
  #limit: number

  constructor(maxPerLog: number, max: number) {
    this.#maxPerLog = maxPerLog
    this.#max = max
    this.#limit = max
  }

  /**
   * Must be called when the producers of a log may have changed. Drops those that were inactive
   * longest if there are too many.
   */
  limit(producers: ProducerState): void {
    const { size, countedSize } = producers
    if (countedSize === undefined || size === countedSize) return
    this.#logs.add(producers)
    this.#limitTo(this.#maxPerLog, producers)
    if (this.#count > this.#limit) this.#makeRoom()
  }

  /** Stops counting the producers of a log. Must be called when the log has closed. */
  forget(producers: ProducerState): void {
    this.#logs.delete(producers)
    this.#count -= producers.countedSize ?? 0
    producers.countedSize = undefined
  }

  /** Makes room for an eighth of all ids, so that this is rarely needed. */
  #makeRoom(): void {
    let perLog = this.#maxPerLog
    while (perLog > 1 && this.#countWith(perLog) > this.#max * (7 / 8)) perLog = perLog >> 1
    for (const producers of this.#logs) this.#limitTo(perLog, producers)
    this.#limit = Math.max(this.#max, this.#count * (9 / 8))
  }

  #countWith(maxPerLog: number): number {
    let count = 0
    for (const { size } of this.#logs) count += Math.min(size, maxPerLog)
    return count
  }

  #limitTo(maxCount: number, producers: ProducerState): void {
    producers.limit(maxCount)
    this.#count += producers.size - (producers.countedSize ?? 0)
    producers.countedSize = producers.size
  }
}
