import {
  ENTRY_HEADER_BYTES,
  FRAME_HEADER_BYTES,
  OVERLAP_BYTES,
  overlapEntry,
  sealFrame,
  wholePages,
  writeEntry,
} from './format.ts'

/** A log as a checkpoint of the write-ahead log sees it. */
export interface SyncedLog {
  readonly key: string
  /** Resolves when the log's own files have its entries durably, or nobody needs them any more. */
  sync(): Promise<void>
}

/** An entry on its way into a file. */
export interface Entry {
  readonly log: SyncedLog
  readonly prefix: Buffer
  /** The size of the entry without its header. */
  readonly sizeBytes: number
  /** Called with true when the entry survives a power failure, or false if it was not written. */
  readonly done: (isDurable: boolean) => void
}

const FIRST_BYTES = 16 * 1024

/** The entries that share one write and one sync. Its memory serves one frame after another. */
export class Frame {
  entries: Entry[] = []
  /** Called after the entries are done. */
  readonly waiters: (() => void)[] = []
  #bytes = Buffer.alloc(0)
  #end = FRAME_HEADER_BYTES

  get sizeBytes(): number {
    return wholePages(this.#end)
  }

  /** Returns the frame's size on disk with one more entry of this size. */
  sizeWith(batchBytes: number): number {
    return wholePages(this.#end + ENTRY_HEADER_BYTES + batchBytes)
  }

  add(entry: Entry, chunks: readonly Buffer[]): void {
    this.#append(entry.sizeBytes, entry.prefix, chunks)
    this.entries.push(entry)
  }

  /** Records that the frames from this position on are not durable yet. */
  addOverlap(unsyncedFrom: number): void {
    this.#append(OVERLAP_BYTES, ...overlapEntry(unsyncedFrom))
  }

  #append(sizeBytes: number, prefix: Buffer, chunks: readonly Buffer[]): void {
    const needed = this.sizeWith(sizeBytes)
    if (needed > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(
        Math.max(FIRST_BYTES, 2 ** Math.ceil(Math.log2(needed))),
      )
      this.#bytes.copy(larger, 0, 0, this.#end)
      this.#bytes = larger
    }
    this.#end = writeEntry(this.#bytes, this.#end, prefix, chunks)
  }

  seal(salt: Buffer): Buffer {
    return sealFrame(this.#bytes, this.#end, salt)
  }

  /** Tells entries and waiters the outcome, and empties the frame. */
  finish(isDurable: boolean): void {
    const { entries } = this
    this.entries = []
    this.#end = FRAME_HEADER_BYTES
    for (const { done } of entries) done(isDurable)
    for (const resolve of this.waiters.splice(0)) resolve()
  }
}
