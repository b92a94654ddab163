import {
  isTransactional,
  lastOffsetOf,
  producerIdOf,
  recordCountOf,
} from '../../../records/batch.ts'
import { readMarker } from '../../../records/transaction-marker.ts'
import type { EndedTransaction } from '../producers/producer-state.ts'

/**
 * Tracks transactions during a pass over batches in offset order: tells which batches belong to
 * aborted transactions, and which markers are not needed any more.
 */
export class TransactionTraces {
  /** The aborted transactions, ordered by first offset. */
  readonly #aborted: readonly EndedTransaction[]
  #next = 0
  /**
   * Producers with an open transaction that will be aborted; true if one of its batches was found.
   */
  readonly #open = new Map<number, boolean>()
  /** The producers of which a batch was seen whose transaction will be committed. */
  readonly #committed = new Set<number>()

  constructor(aborted: readonly EndedTransaction[]) {
    this.#aborted = aborted
  }

  isAborted(bytes: Buffer, at: number): boolean {
    this.#enterUpTo(lastOffsetOf(bytes, at))
    if (!isTransactional(bytes, at)) return false
    const producerId = producerIdOf(bytes, at)
    if (!this.#open.has(producerId)) {
      this.#committed.add(producerId)
      return false
    }
    this.#open.set(producerId, true)
    return true
  }

  /** Reports whether a control batch is the marker of a transaction without remaining batches. */
  isSpent(bytes: Buffer, at: number): boolean {
    this.#enterUpTo(lastOffsetOf(bytes, at))
    if (recordCountOf(bytes, at) === 0) return true
    const marker = readMarker(bytes, at)
    if (marker === undefined) return false
    const producerId = producerIdOf(bytes, at)
    if (marker.committed) return !this.#committed.delete(producerId)
    const wasMet = this.#open.get(producerId) ?? false
    this.#open.delete(producerId)
    return !wasMet
  }

  #enterUpTo(offset: number): void {
    for (;;) {
      const next = this.#aborted[this.#next]
      if (next === undefined || next.firstOffset > offset) return
      if (!this.#open.has(next.producerId)) this.#open.set(next.producerId, false)
      this.#next++
    }
  }
}
