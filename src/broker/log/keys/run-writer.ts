import type { DiskFile } from '../../../env/env.ts'
import { addToFilter, type BloomFilter, emptyFilter, shrunk } from './bloom-filter.ts'
import { ENTRY_BYTES, Entries } from './entries.ts'
import { entriesPool } from './entries-pool.ts'
import { KeySampler } from './key-sample.ts'
import { bytesOf, checksumOf, encodeSummary, PAGE_ENTRIES, type Summary } from './run-format.ts'

/** The entries per write. Filling them takes a millisecond or two of the event loop. */
const CHUNK_ENTRIES = 256 * PAGE_ENTRIES

export type RunPlan = Pick<Summary, 'from' | 'to' | 'secret' | 'end' | 'aborted'>

/** Writes the entries of a run, which come ordered by hash and offset. */
export class RunWriter {
  sizeBytes = 0
  readonly #file: DiskFile
  readonly #chunk: Entries
  readonly #pages: Int32Array
  readonly #filter: BloomFilter
  readonly #sampler: KeySampler
  /** The last entry of the previous chunk. */
  readonly #previous = new Entries(1)
  #filled = 0
  #count = 0
  #keyCount = 0
  #minTimestampMs = Number.POSITIVE_INFINITY

  constructor(file: DiskFile, maxCount: number, maxKeyCount: number) {
    this.#file = file
    this.#chunk = entriesPool.take(Math.min(maxCount, CHUNK_ENTRIES))
    this.#pages = new Int32Array(2 * Math.ceil(maxCount / PAGE_ENTRIES))
    this.#filter = emptyFilter(maxKeyCount)
    this.#sampler = new KeySampler(maxKeyCount)
    this.#previous.words[0] = -1
  }

  /** While true, `write` must be called before the next `add`. */
  get isFull(): boolean {
    return this.#filled === CHUNK_ENTRIES
  }

  add(source: Entries, index: number): void {
    this.#chunk.copyFrom(this.#filled++, source, index)
  }

  /** Adds the entries order[start…] until the chunk is full, and returns where to go on. */
  addInOrder(source: Entries, order: Int32Array, start: number): number {
    const chunk = this.#chunk
    const shift = this.#filled - start
    const end = Math.min(order.length, CHUNK_ENTRIES - shift)
    for (let at = start; at < end; at++) chunk.copyFrom(at + shift, source, order[at]!)
    this.#filled = end + shift
    return end
  }

  async write(): Promise<void> {
    const filled = this.#filled
    if (filled === 0) return
    this.#summarize()
    this.#count += filled
    this.#filled = 0
    await this.#append(this.#chunk.bytes.subarray(0, filled * ENTRY_BYTES))
  }

  #summarize(): void {
    const chunk = this.#chunk
    const { words } = chunk
    const filled = this.#filled
    let minTimestampMs = this.#minTimestampMs
    for (let index = 0; index < filled; index++) {
      minTimestampMs = Math.min(minTimestampMs, chunk.timestampAt(index))
      const before = index === 0 ? this.#previous : chunk
      if (chunk.compareHashes(index, before, Math.max(0, index - 1)) === 0) continue
      this.#keyCount++
      addToFilter(this.#filter, words[index * 8]!, words[index * 8 + 1]!, words[index * 8 + 2]!)
    }
    this.#minTimestampMs = minTimestampMs
    this.#previous.copyFrom(0, chunk, filled - 1)
    for (let index = 0; index < filled && !this.#sampler.isFull; index++) {
      this.#sampler.add(chunk, index)
    }
    for (let index = 0; index < filled; index += PAGE_ENTRIES) {
      const at = (2 * (this.#count + index)) / PAGE_ENTRIES
      const end = Math.min(index + PAGE_ENTRIES, filled)
      this.#pages[at] = chunk.leadAt(index)
      this.#pages[at + 1] = checksumOf(chunk.bytes, index * ENTRY_BYTES, end * ENTRY_BYTES)
    }
  }

  async #append(...chunks: Buffer[]): Promise<void> {
    await this.#file.write(chunks, this.sizeBytes)
    for (const { length } of chunks) this.sizeBytes += length
  }

  /** Writes the rest, the sample and the summary. Resolves when the whole file is durable. */
  async finish(plan: RunPlan): Promise<Summary> {
    await this.write()
    entriesPool.release(this.#chunk)
    const sample = bytesOf(this.#sampler.sample)
    const summary = {
      count: this.#count,
      keyCount: this.#keyCount,
      minTimestampMs: this.#minTimestampMs,
      sampleBytes: sample.length,
      sampleCrc: checksumOf(sample),
      pages: this.#pages.slice(0, 2 * Math.ceil(this.#count / PAGE_ENTRIES)),
      filter: shrunk(this.#filter, this.#keyCount),
      ...plan,
    }
    await this.#append(...[sample, encodeSummary(summary)].filter(({ length }) => length > 0))
    await this.#file.sync()
    return summary
  }
}
