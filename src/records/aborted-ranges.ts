import { isControl, isTransactional, lastOffsetOf, producerIdOf } from './batch.ts'

interface AbortedTransaction {
  readonly producerId?: number | undefined
  readonly firstOffset?: number | undefined
}

/**
 * Tells which batches a read_committed consumer skips: markers and the batches of aborted
 * transactions (KIP-98). `leavesOut` must be called for each batch in order.
 */
export class AbortedRanges {
  /** The aborted transactions that have not begun yet, ordered by first offset. */
  readonly #pending: { readonly producerId: number; readonly firstOffset: number }[]
  readonly #aborting = new Set<number>()

  constructor(aborted: readonly AbortedTransaction[]) {
    this.#pending = aborted
      .map(({ producerId = -1, firstOffset = 0 }) => ({ producerId, firstOffset }))
      .sort((one, other) => one.firstOffset - other.firstOffset)
  }

  leavesOut(bytes: Buffer, at: number): boolean {
    const lastOffset = lastOffsetOf(bytes, at)
    for (let [next] = this.#pending; next !== undefined; [next] = this.#pending) {
      if (next.firstOffset > lastOffset) break
      this.#aborting.add(next.producerId)
      this.#pending.shift()
    }
    const producerId = producerIdOf(bytes, at)
    if (isControl(bytes, at)) {
      this.#aborting.delete(producerId)
      return true
    }
    return isTransactional(bytes, at) && this.#aborting.has(producerId)
  }
}
