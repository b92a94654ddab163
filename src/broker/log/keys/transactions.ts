import { MAX_TRANSACTION_SPAN } from './entries.ts'

/** The transactions that are not decided for readers yet. Each is known by its first offset. */
export class Transactions {
  /** The producer id of each open transaction, by its first offset. */
  readonly #producers = new Map<number, number>()
  /** The first offsets of each producer's open transaction. A very long one has several. */
  readonly #starts = new Map<number, number[]>()
  /** The offsets of commit markers that may be above the high watermark, in their order. */
  readonly #commits = new Map<number, number>()

  /** `open` has the first offset and the producer id of each open transaction, in turn. */
  constructor(open: readonly number[]) {
    for (let at = 0; at < open.length; at += 2) this.#begin(open[at]!, open[at + 1]!)
  }

  openPairs(): number[] {
    return [...this.#producers].flat()
  }

  /** Returns the first offset of a batch's transaction, which begins here if none is open. */
  join(producerId: number, baseOffset: number, lastOffset: number): number {
    const start = this.#starts.get(producerId)?.at(-1)
    if (start !== undefined && lastOffset - start <= MAX_TRANSACTION_SPAN) return start
    this.#begin(baseOffset, producerId)
    return baseOffset
  }

  #begin(start: number, producerId: number): void {
    this.#producers.set(start, producerId)
    this.#starts.set(producerId, [...(this.#starts.get(producerId) ?? []), start])
  }

  /** Ends the producer's transaction, and returns its first offsets. */
  end(producerId: number): readonly number[] {
    const starts = this.#starts.get(producerId) ?? []
    this.#starts.delete(producerId)
    for (const start of starts) this.#producers.delete(start)
    return starts
  }

  commit(producerId: number, markerOffset: number, highWatermark: number): void {
    for (const start of this.end(producerId)) this.#commits.set(start, markerOffset)
    for (const [start, offset] of this.#commits) {
      if (offset >= highWatermark) break
      this.#commits.delete(start)
    }
  }

  /** Treats the open transactions as committed, as consumers do: they will get no marker. */
  forgetOpen(): void {
    this.#producers.clear()
    this.#starts.clear()
  }

  /** Returns the producer id of the transaction that starts at `start`, if it is open. */
  producerOf(start: number): number | undefined {
    return this.#producers.get(start)
  }

  isUndecided(start: number, highWatermark: number): boolean {
    return this.#producers.has(start) || (this.#commits.get(start) ?? -1) >= highWatermark
  }
}
