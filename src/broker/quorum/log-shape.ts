import type { IdentifiedEpoch } from '../log/checkpoints/epoch-ids.ts'
import { LeaderEpochs } from '../log/checkpoints/leader-epochs.ts'
import { EpochHistory } from './epoch-history.ts'

export interface OffsetAndEpoch {
  readonly endOffset: number
  readonly epoch: number
}

/** Names the snapshot of the metadata log below `endOffset`, whose last record is of `epoch`. */
export interface SnapshotId {
  readonly endOffset: number
  readonly epoch: number
}

/** How the position of a replica relates to a log. */
export type PositionCheck =
  | { readonly kind: 'valid' }
  | { readonly kind: 'diverging'; readonly end: OffsetAndEpoch }
  | { readonly kind: 'snapshot'; readonly id: SnapshotId }

/**
 * What Raft needs to know about a log: where it starts and ends, how far it is durable, and which
 * epoch wrote what.
 *
 *     startOffset <= durableOffset <= endOffset
 */
export class LogShape {
  startOffset = 0
  endOffset = 0
  durableOffset = 0
  /** The latest snapshot. The log may still start before its end. */
  snapshot: SnapshotId | undefined
  /** The high watermark of this node's last run, as far as the disk has it. */
  storedHighWatermark = 0
  readonly history = new EpochHistory()
  /** Epoch of the record before the first one. */
  #startEpoch = 0
  #epochs = new LeaderEpochs()

  /** Epoch of the last record, even if only a snapshot contains it; 0 for an empty log. */
  get lastEpoch(): number {
    return this.#epochs.latest?.epoch ?? this.#startEpoch
  }

  /** `epochId` comes with the first records of an epoch. */
  appended(epoch: number, count: number, epochId?: number): void {
    this.history.appended(epoch, this.endOffset, epochId)
    this.#epochs.assign(epoch, this.endOffset)
    this.endOffset += count
  }

  truncated(endOffset: number): void {
    this.#epochs.truncateFromEnd(endOffset)
    this.history.entries = this.history.below(endOffset)
    this.storedHighWatermark = Math.min(this.storedHighWatermark, endOffset)
    this.endOffset = endOffset
    this.durableOffset = Math.min(this.durableOffset, endOffset)
  }

  /** Called when the log has been trimmed, and starts at the end of this snapshot. */
  trimmed({ endOffset, epoch }: SnapshotId): void {
    this.startOffset = endOffset
    this.#startEpoch = epoch
    this.#epochs.truncateFromStart(endOffset)
  }

  /** Called when a snapshot of the leader has replaced the log. */
  replaced(id: SnapshotId, epochs: readonly IdentifiedEpoch[] = []): void {
    this.history.entries = epochs
    this.storedHighWatermark = 0
    this.beginsAt(id)
    this.snapshot = id
  }

  /** Makes the log empty, following a record of this epoch. */
  beginsAt({ endOffset, epoch }: OffsetAndEpoch): void {
    this.#epochs = new LeaderEpochs()
    this.startOffset = endOffset
    this.endOffset = endOffset
    this.durableOffset = endOffset
    this.#startEpoch = epoch
  }

  epochAt(offset: number): number {
    const epoch = this.#epochs.epochAt(offset)
    return epoch === -1 ? this.#startEpoch : epoch
  }

  /** Returns the largest epoch in this log that is not above `epoch`, and where it ends. */
  endOf(epoch: number): OffsetAndEpoch {
    const { latest } = this.#epochs
    if (latest === undefined || epoch < this.#startEpoch) {
      return { endOffset: this.startOffset, epoch: this.#startEpoch }
    }
    if (epoch >= latest.epoch) return { endOffset: this.endOffset, epoch: latest.epoch }
    const first = this.#epochs.entries[0]
    if (first !== undefined && epoch < first.epoch) {
      return { endOffset: first.startOffset, epoch: this.#startEpoch }
    }
    return this.#epochs.endOffsetFor(epoch, this.endOffset)
  }

  /** Compares this log with that of a replica that ends at `offset` with a record of `epoch`. */
  standingOf(offset: number, epoch: number, id = 0): PositionCheck {
    // This comes first, so that no snapshot replaces another history unnoticed.
    const diverging = id && this.history.divergence({ epoch, id }, offset, this.endOffset)
    if (diverging) return { kind: 'diverging', end: diverging }
    const { snapshot } = this
    if (snapshot !== undefined) {
      const isBehind =
        offset < this.startOffset ||
        offset === 0 ||
        epoch < this.#startEpoch ||
        (offset === this.startOffset && epoch !== this.#startEpoch)
      if (isBehind) return { kind: 'snapshot', id: snapshot }
    }
    if (offset === 0) return { kind: 'valid' }
    const end = this.endOf(epoch)
    if (end.epoch !== epoch || end.endOffset < offset) return { kind: 'diverging', end }
    return { kind: 'valid' }
  }
}
