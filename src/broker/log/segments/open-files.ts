import type { Disk, DiskFile } from '../../../env/env.ts'
import type { Segment } from './segment.ts'

export interface OpenFilesLimits {
  readonly count: number
  /** The most memory for the indexes of open sealed segments. One of 1 GiB has 5 MiB of indexes. */
  readonly indexBytes: number
}

/**
 * Keeps the most recently used sealed segments open, with their indexes in memory. Active segments
 * always stay open and do not count.
 */
export class OpenFiles {
  readonly #disk: Disk
  readonly #limits: OpenFilesLimits
  /** Index size of each open segment, least recently used first. */
  readonly #segments = new Map<Segment, number>()
  /** Segments to close when their last read has ended. */
  readonly #leaving = new Set<Segment>()
  #last: Segment | undefined
  #indexBytes = 0

  constructor(disk: Disk, limits: OpenFilesLimits) {
    this.#disk = disk
    this.#limits = limits
  }

  /**
   * Returns the segment's file. It stays open until the next call, or as long as the segment is
   * pinned.
   */
  use(segment: Segment): DiskFile {
    if (segment.file === undefined) segment.file = this.#disk.open(segment.path('.log'), 'existing')
    if (segment.sealed && segment !== this.#last) this.#touch(segment)
    return segment.file
  }

  sync(segment: Segment): Promise<void> {
    return segment.hold(() => this.use(segment).sync())
  }

  /** Marks a sealed segment with an open file as the most recently used one. */
  #touch(segment: Segment): void {
    // The previous segment is weighed again, since its indexes may have been loaded meanwhile.
    if (this.#last !== undefined) this.#weigh(this.#last)
    this.#last = segment
    this.#forget(segment)
    this.#weigh(segment)
    this.#closeUnused()
  }

  #weigh(segment: Segment): void {
    const { indexBytes } = segment
    this.#indexBytes += indexBytes - (this.#segments.get(segment) ?? 0)
    this.#segments.set(segment, indexBytes)
  }

  #forget(segment: Segment): void {
    this.#indexBytes -= this.#segments.get(segment) ?? 0
    this.#segments.delete(segment)
  }

  #closeUnused(): void {
    for (const segment of this.#leaving) if (segment.pins === 0) this.close(segment)
    const { count, indexBytes } = this.#limits
    for (const segment of this.#segments.keys()) {
      if (this.#segments.size <= count && this.#indexBytes <= indexBytes) return
      const isBusy = segment.pins > 0 || segment.hasUnflushedIndexes(1)
      if (!isBusy && segment !== this.#last) this.close(segment)
    }
  }

  /** Closes the file, at once or after the reads in progress. */
  close(segment: Segment): void {
    if (segment.pins > 0) {
      this.#leaving.add(segment)
      return
    }
    this.#leaving.delete(segment)
    this.#forget(segment)
    if (this.#last === segment) this.#last = undefined
    segment.file?.close()
    segment.file = undefined
    if (segment.sealed) segment.forgetIndexes()
  }
}
