import type { Disk, DiskFile } from '../../../env/env.ts'
import { fileLimits } from '../segments/file-limits.ts'
import { Entries } from './entries.ts'
import { checkPages, PAGE_BYTES, PAGE_ENTRIES, type Summary } from './run-format.ts'

export interface RunFile {
  readonly path: string
  readonly summary: Summary
}

/** Reads pages for look-ups, and keeps the most recently used files open. */
export class RunFiles {
  readonly #disk: Disk
  /** The most files that stay open for look-ups, in all indexes together. */
  readonly #maxCount: number
  readonly #open = new Map<RunFile, DiskFile>()
  readonly #page = new Entries(PAGE_ENTRIES)
  #lastUsed: RunFile | undefined
  /** The run and the number of the page in `#page`. */
  #pageOf: RunFile | undefined
  #pageNumber = -1

  constructor(disk: Disk) {
    this.#disk = disk
    this.#maxCount = fileLimits(disk).keyIndexes
  }

  /** Returns the open file of a run. It stays open until the next call. */
  use(run: RunFile): DiskFile {
    const file = this.#open.get(run) ?? this.#disk.open(run.path, 'read')
    if (run === this.#lastUsed) return file
    this.#lastUsed = run
    this.#open.delete(run)
    this.#open.set(run, file)
    for (const oldest of this.#open.keys()) {
      if (this.#open.size <= this.#maxCount) break
      this.close(oldest)
    }
    return file
  }

  /** Reads a page of entries, valid until the next call. Throws `DamagedRun` or `DiskError`. */
  page(run: RunFile, page: number): Entries {
    const entries = this.#page
    if (run === this.#pageOf && page === this.#pageNumber) return entries
    this.#pageOf = undefined
    const share = Math.min(1, run.summary.count / PAGE_ENTRIES - page)
    const bytes = share === 1 ? entries.bytes : entries.bytes.subarray(0, share * PAGE_BYTES)
    this.use(run).readSync(bytes, page * PAGE_BYTES)
    checkPages(run.path, run.summary, page, bytes)
    this.#pageOf = run
    this.#pageNumber = page
    return entries
  }

  close(run: RunFile): void {
    this.#open.get(run)?.close()
    this.#open.delete(run)
    if (this.#lastUsed === run) this.#lastUsed = undefined
    if (this.#pageOf === run) this.#pageOf = undefined
  }
}
