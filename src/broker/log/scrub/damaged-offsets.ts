import { checksumOf, formatCheckpoint, parsePairs } from '../checkpoints/checkpoint-files.ts'

export const DAMAGED_OFFSETS = 'damaged-offsets-checkpoint'

/** The offsets from `from` up to, but not including, `to`. */
export interface OffsetRange {
  readonly from: number
  readonly to: number
}

/**
 * Offsets of records that were stored and are lost to damage. They are neither served nor reused.
 * They are kept in a file, because after a restart a gap in the log would not tell why it is there.
 */
export class DamagedOffsets {
  #ranges: OffsetRange[] = []
  /** True if there are changes that are not in the file yet. */
  changed = false

  static parse(content: Buffer | undefined): DamagedOffsets {
    const damaged = new DamagedOffsets()
    const pairs = parsePairs(content) ?? []
    const hasChecksum = pairs.at(-1)?.[1] === 0
    for (const [from, to] of pairs) if (from < to) damaged.#ranges.push({ from, to })
    // A file with a wrong checksum is ignored, since recovery finds the damage again.
    return !hasChecksum || content?.equals(damaged.format()) ? damaged : new DamagedOffsets()
  }

  /** Returns the file's content. Its last entry is a checksum, which reads as an empty range. */
  format(): Buffer {
    const lines = this.#ranges.map(({ from, to }) => `${from} ${to}`)
    return formatCheckpoint(this.isEmpty ? [] : [...lines, `${checksumOf(lines.join())} 0`])
  }

  get isEmpty(): boolean {
    return this.#ranges.length === 0
  }

  get ranges(): readonly OffsetRange[] {
    return this.#ranges
  }

  add(from: number, to: number): void {
    if (to <= from || this.#ranges.some((range) => range.from <= from && to <= range.to)) return
    this.#ranges.push({ from, to })
    this.changed = true
  }

  overlaps(from: number, to: number): boolean {
    return this.nextFrom(from) < to
  }

  /** Returns the first damaged offset at or above `offset`, or infinity. */
  nextFrom(offset: number): number {
    let next = Number.POSITIVE_INFINITY
    for (const { from, to } of this.#ranges) {
      if (to > offset) next = Math.min(next, Math.max(from, offset))
    }
    return next
  }

  /** Removes offsets outside the log. */
  clip(logStartOffset: number, logEndOffset: number): void {
    const clipped: OffsetRange[] = []
    for (const range of this.#ranges) {
      const from = Math.max(range.from, logStartOffset)
      const to = Math.min(range.to, logEndOffset)
      if (from < to) clipped.push({ from, to })
      if (from !== range.from || to !== range.to) this.changed = true
    }
    this.#ranges = clipped
  }
}
