import type { Clock } from '../../../env/env.ts'
import type { CheckedBatch, Sender } from './checked-batch.ts'

/**
 * Sums up one kind of wait for each sender. Its batches are checked one after the other, so the
 * wait of one also delays all that have arrived behind it.
 */
export class SenderWaits {
  readonly #clock: Clock
  readonly #latest = new WeakMap<Sender, { readonly sumMs: number; readonly endMs: number }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns for how long such waits have delayed the batch since its request arrived. */
  delayOf({ sender, arrivedMs }: CheckedBatch): number {
    const { sumMs = 0, endMs = 0 } = this.#latest.get(sender) ?? {}
    return Math.min(sumMs, Math.max(0, endMs - arrivedMs))
  }

  /** Returns a promise that resolves after `work`, whose time it adds to the sum. */
  async count(checked: CheckedBatch, work: Promise<void>): Promise<void> {
    const startMs = this.#clock.monotonicMs() - this.delayOf(checked)
    await work
    const endMs = this.#clock.monotonicMs()
    this.#latest.set(checked.sender, { sumMs: endMs - startMs, endMs })
  }
}
