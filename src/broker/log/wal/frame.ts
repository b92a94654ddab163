import {
  ENTRY_HEADER_BYTES,
  FRAME_HEADER_BYTES,
  sealFrame,
  wholePages,
  writeEntry,
} from './format.ts'

/** A log as a checkpoint of the write-ahead log sees it. */
export interface SyncedLog {
  readonly key: string
  /** Resolves when the segments have the log's entries durably, or nobody needs them any more. */
  sync(): Promise<void>
}

/** A log that writes entries. */
export interface WalClient extends SyncedLog {
  readonly prefix: Buffer
  /** Called when the entry with these offsets survives a power failure. */
  logged(fromOffset: number, endOffset: number): void
  /** Called if an entry could not be written, so that the log must sync its segments. */
  bypassed(): void
}

interface Entry {
  readonly client: WalClient
  readonly fromOffset: number
  readonly endOffset: number
  /** The total size of the entry's batches. */
  readonly sizeBytes: number
}

const FIRST_BYTES = 16 * 1024

/** The entries that share one write and one sync. Its memory serves one frame after another. */
export class Frame {
  entries: Entry[] = []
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
    const needed = this.sizeWith(entry.sizeBytes)
    if (needed > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(
        Math.max(FIRST_BYTES, 2 ** Math.ceil(Math.log2(needed))),
      )
      this.#bytes.copy(larger, 0, 0, this.#end)
      this.#bytes = larger
    }
    this.#end = writeEntry(this.#bytes, this.#end, entry.client.prefix, chunks)
    this.entries.push(entry)
  }

  seal(salt: Buffer): Buffer {
    return sealFrame(this.#bytes, this.#end, salt)
  }

  clear(): Entry[] {
    const { entries } = this
    this.entries = []
    this.#end = FRAME_HEADER_BYTES
    return entries
  }
}
