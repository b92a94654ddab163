import {
  type EpochId,
  epochBefore,
  type IdentifiedEpoch,
  isSameEpoch,
} from '../log/checkpoints/epoch-ids.ts'
import type { EpochEnd } from '../log/checkpoints/leader-epochs.ts'

const MAX_EPOCHS = 1_000

/**
 * The last epochs of the metadata log with their ids, also those that only a snapshot covers. See
 * `docs/internals/histories.md`.
 */
export class EpochHistory {
  entries: readonly IdentifiedEpoch[] = []

  /** Must be called for each batch. One that begins an epoch has its `id`. */
  appended(epoch: number, startOffset: number, id: number | undefined): void {
    const last = this.entries.at(-1)
    // Without an id, the first batch may be in the middle of its epoch.
    if (last === undefined ? id === undefined : epoch <= last.epoch) return
    this.entries = [...this.entries.slice(1 - MAX_EPOCHS), { epoch, startOffset, id }]
  }

  below(offset: number): IdentifiedEpoch[] {
    return this.entries.filter(({ startOffset }) => startOffset < offset)
  }

  /**
   * Returns where a replica must truncate that ends at `offset` with a record of `last`. Undefined
   * if this log, which ends at `endOffset`, has that record, or does not remember its epoch.
   */
  divergence(last: EpochId, offset: number, endOffset: number): EpochEnd | undefined {
    const at = this.entries.findLastIndex(({ epoch }) => epoch <= last.epoch)
    const own = this.entries[at]
    if (own === undefined) return undefined
    const end = { epoch: own.epoch, endOffset: this.entries[at + 1]?.startOffset ?? endOffset }
    if (isSameEpoch(own, last)) return offset > end.endOffset ? end : undefined
    return own.epoch < last.epoch ? end : { epoch: own.epoch - 1, endOffset: own.startOffset }
  }

  /** Reports whether another log certainly has another record before `offset`, or none. */
  isLackedBy(epochs: readonly IdentifiedEpoch[], endOffset: number, offset: number): boolean {
    const [ours, theirs] = [epochBefore(this.entries, offset), epochBefore(epochs, offset)]
    if (ours === undefined || theirs === undefined) return false
    return endOffset < offset || !isSameEpoch(ours, theirs)
  }
}
