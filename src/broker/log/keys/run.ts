import { mayContain } from './bloom-filter.ts'
import type { Hash, Table, Visit, Walk } from './entries.ts'
import type { KeySample } from './key-sample.ts'
import type { RunFiles } from './run-files.ts'
import { PAGE_ENTRIES, readSample, type Summary } from './run-format.ts'

/**
 * A file with the entries of a range of offsets, sorted by hash and offset. It never changes. Its
 * methods throw `DamagedRun` or `DiskError`.
 */
export class Run implements Table {
  readonly path: string
  readonly summary: Summary
  readonly sizeBytes: number
  readonly from: number
  readonly to: number
  readonly count: number
  readonly minTimestampMs: number
  readonly aborted: readonly number[]
  /** True while the run is being merged or rewritten. */
  isBusy = false
  readonly #files: RunFiles

  constructor(files: RunFiles, path: string, summary: Summary, sizeBytes: number) {
    this.#files = files
    this.path = path
    this.summary = summary
    this.sizeBytes = sizeBytes
    this.from = summary.from
    this.to = summary.to
    this.count = summary.count
    this.minTimestampMs = summary.minTimestampMs
    this.aborted = summary.aborted
  }

  get memoryBytes(): number {
    return this.summary.pages.byteLength + this.summary.filter.byteLength
  }

  mayHave({ a, b, c }: Hash): boolean {
    return mayContain(this.summary.filter, a, b, c)
  }

  walk({ hash, from, to, oldestFirst }: Walk, visit: Visit): boolean {
    if (!this.mayHave(hash)) return true
    const step = oldestFirst ? 1 : -1
    let index = oldestFirst ? this.#seek(hash, from) : this.#seek(hash, to) - 1
    for (; index >= 0 && index < this.count; index += step) {
      const page = this.#files.page(this, Math.floor(index / PAGE_ENTRIES))
      const at = index % PAGE_ENTRIES
      const offset = page.offsetAt(at)
      if (page.compareTo(at, hash) !== 0 || offset < from || offset >= to) break
      if (!visit(offset, page.flagsAt(at), page.timestampAt(at))) return false
    }
    return true
  }

  /** Returns the number of entries that sort before this hash and offset. */
  #seek(hash: Hash, offset: number): number {
    const isBefore = (index: number) => {
      const page = this.#files.page(this, Math.floor(index / PAGE_ENTRIES))
      const at = index % PAGE_ENTRIES
      return (page.compareTo(at, hash) || page.offsetAt(at) - offset) < 0
    }
    const { pages } = this.summary
    let pageEnd = firstThatFails(0, pages.length / 2, (page) => pages[2 * page]! <= hash.a)
    // The entries of one key may span several pages. The last is tried first, as it is mostly
    // wanted.
    if (pageEnd > 0 && !isBefore((pageEnd - 1) * PAGE_ENTRIES)) {
      const first = firstThatFails(0, pageEnd, (page) => pages[2 * page]! < hash.a)
      pageEnd = firstThatFails(first, pageEnd - 1, (page) => isBefore(page * PAGE_ENTRIES))
    }
    if (pageEnd === 0) return 0
    const start = (pageEnd - 1) * PAGE_ENTRIES
    return firstThatFails(start, Math.min(start + PAGE_ENTRIES, this.count), isBefore)
  }

  sample(): KeySample {
    return readSample(this.#files.use(this), this.summary)
  }
}

/** Binary search: returns the first index in [start, end) at which `holds` is false, or `end`. */
export function firstThatFails(start: number, end: number, holds: (at: number) => boolean): number {
  let low = start
  let high = end
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (holds(middle)) low = middle + 1
    else high = middle
  }
  return low
}
