import type { DiskFile } from '../../../env/env.ts'
import { ENTRY_BYTES, type Entries } from './entries.ts'
import { entriesPool } from './entries-pool.ts'
import { checkPages, PAGE_ENTRIES, type Summary } from './run-format.ts'

const CHUNK_ENTRIES = 128 * PAGE_ENTRIES

/** Reads all entries of a run in order, a chunk at a time. */
export class RunScanner {
  readonly chunk: Entries
  /** The entries chunk[at, end) have not been used yet. */
  at = 0
  end = 0
  readonly #file: DiskFile
  readonly #summary: Summary
  #readCount = 0

  constructor(file: DiskFile, summary: Summary) {
    this.#file = file
    this.#summary = summary
    this.chunk = entriesPool.take(Math.min(summary.count, CHUNK_ENTRIES))
  }

  /**
   * Reads the next chunk. Resolves to false at the end, and must not be called again then. Rejects
   * with `DamagedRun` or `DiskError`.
   */
  async next(): Promise<boolean> {
    const count = Math.min(this.#summary.count - this.#readCount, CHUNK_ENTRIES)
    if (count === 0) {
      entriesPool.release(this.chunk)
      return false
    }
    const bytes = this.chunk.bytes.subarray(0, count * ENTRY_BYTES)
    await this.#file.read(bytes, this.#readCount * ENTRY_BYTES)
    checkPages(this.#file.path, this.#summary, this.#readCount / PAGE_ENTRIES, bytes)
    this.#readCount += count
    this.at = 0
    this.end = count
    return true
  }
}
