import { formatCheckpoint, parsePairs } from './checkpoint-files.ts'

export interface EpochStart {
  readonly epoch: number
  readonly startOffset: number
}

export interface EpochEnd {
  readonly epoch: number
  readonly endOffset: number
}

const UNKNOWN_EPOCH_END: EpochEnd = { epoch: -1, endOffset: -1 }

/**
 * The start offset of each leader epoch. Epochs and offsets increase from entry to entry: an epoch
 * without records is removed when a later one starts at the same offset.
 */
export class LeaderEpochs {
  #entries: EpochStart[] = []
  /** True if there are changes that are not in the checkpoint file yet. */
  changed = false

  get latest(): EpochStart | undefined {
    return this.#entries.at(-1)
  }

  get entries(): readonly EpochStart[] {
    return this.#entries
  }

  assign(epoch: number, startOffset: number): void {
    const { latest } = this
    if (epoch < 0 || (latest !== undefined && epoch <= latest.epoch)) return
    this.#keep((entry) => entry.startOffset < startOffset)
    this.#entries.push({ epoch, startOffset })
    this.changed = true
  }

  /**
   * Takes a leader's epochs for the offsets from `fromOffset` to the batch that was just appended.
   * Compaction has left none of their records, so the batches do not show where they begin.
   */
  fillGap(leader: readonly EpochStart[], fromOffset: number, toOffset: number): void {
    const later = this.#entries.filter(({ startOffset }) => startOffset >= toOffset)
    const epoch = this.epochAt(toOffset)
    this.truncateFromEnd(toOffset)
    for (const each of leader) {
      const isInside = each.startOffset >= 0 && each.startOffset < toOffset && each.epoch <= epoch
      if (isInside) this.assign(each.epoch, Math.max(each.startOffset, fromOffset))
    }
    for (const each of later) this.assign(each.epoch, each.startOffset)
  }

  /** Returns the epoch of the record at `offset`, or -1 if it is before the first known epoch. */
  epochAt(offset: number): number {
    const entries = this.#entries
    // The search is binary: it runs for each batch read, and a log may have thousands of epochs.
    let low = 0
    let high = entries.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (entries[middle]!.startOffset <= offset) low = middle + 1
      else high = middle
    }
    return low === 0 ? -1 : entries[low - 1]!.epoch
  }

  /**
   * Returns the largest known epoch that is at most `epoch`, and its end offset (KIP-101, KIP-279).
   */
  endOffsetFor(epoch: number, logEndOffset: number): EpochEnd {
    const { latest } = this
    if (latest === undefined || epoch < 0 || epoch > latest.epoch) return UNKNOWN_EPOCH_END
    if (epoch === latest.epoch) return { epoch, endOffset: logEndOffset }
    const above = this.#entries.findIndex((entry) => entry.epoch > epoch)
    const { startOffset } = this.#entries[above]!
    return { epoch: this.#entries[above - 1]?.epoch ?? epoch, endOffset: startOffset }
  }

  /** Removes epochs that start at or above the new end of the log. */
  truncateFromEnd(endOffset: number): void {
    this.#keep((entry) => entry.startOffset < endOffset)
  }

  /**
   * Removes epochs that end below the new start of the log. The one that contains it now starts
   * there.
   */
  truncateFromStart(startOffset: number): void {
    const first = this.#entries.findLastIndex((entry) => entry.startOffset <= startOffset)
    const entry = this.#entries[first]
    if (entry === undefined || entry.startOffset === startOffset) {
      if (first > 0) this.#replace(this.#entries.slice(first))
      return
    }
    this.#replace([{ epoch: entry.epoch, startOffset }, ...this.#entries.slice(first + 1)])
  }

  #keep(keep: (entry: EpochStart) => boolean): void {
    const kept = this.#entries.filter(keep)
    if (kept.length < this.#entries.length) this.#replace(kept)
  }

  #replace(entries: EpochStart[]): void {
    this.#entries = entries
    this.changed = true
  }

  /** Replaces the epochs below `offset` with the entries of `earlier` that start below it. */
  prepend(earlier: readonly EpochStart[], offset: number): void {
    this.truncateFromStart(offset)
    const all = [...earlier.filter(({ startOffset }) => startOffset < offset), ...this.#entries]
    this.#replace([])
    for (const { epoch, startOffset } of all) this.assign(epoch, startOffset)
  }

  takeOver(other: LeaderEpochs): void {
    this.#replace([...other.entries])
  }

  format(): Buffer {
    return formatCheckpoint(
      this.#entries.map(({ epoch, startOffset }) => `${epoch} ${startOffset}`),
    )
  }

  /** Parses the checkpoint. Returns undefined if it is missing, damaged or out of order. */
  static parse(content: Buffer | undefined): LeaderEpochs | undefined {
    const pairs = parsePairs(content)
    if (pairs === undefined) return undefined
    const epochs = new LeaderEpochs()
    for (const [epoch, startOffset] of pairs) {
      const { latest } = epochs
      if (latest !== undefined && startOffset <= latest.startOffset) return undefined
      if (latest !== undefined && epoch <= latest.epoch) return undefined
      epochs.#entries.push({ epoch, startOffset })
    }
    return epochs
  }
}
