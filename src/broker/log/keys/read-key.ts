import { ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import {
  baseOffsetOf,
  isLogAppendTime,
  lastOffsetOf,
  recordTimestampOf,
} from '../../../records/batch.ts'
import { recordsOrDefect } from '../../../records/decompress.ts'
import type { LogContext } from '../log-context.ts'
import { TOMBSTONE } from './entries.ts'
import type { IndexedLog, KeySource } from './indexed-log.ts'
import type { KeyIndex } from './key-index.ts'
import type { KeyPage, KeyQuery, KeyRecord } from './key-query.ts'
import type { Tables } from './tables.ts'

/** The most index entries that a read examines before other requests get a turn. */
const STEP_ENTRIES = 16 * 1024
/** How long a read waits for an index that is being loaded or built. */
const READY_WAIT_MS = 2_000

export interface KeyReader {
  readonly context: LogContext
  readonly log: IndexedLog
  readonly source: KeySource
  readonly index: KeyIndex
}

/** Reads a page of a key's committed records. Rejects with `KafkaError`. */
export async function readKey(reader: KeyReader, query: KeyQuery): Promise<KeyPage> {
  await reader.index.whenReady(READY_WAIT_MS)
  for (;;) {
    const page = await new KeyRead(reader, query).run()
    if (page !== undefined) return page
  }
}

class KeyRead {
  readonly #reader: KeyReader
  readonly #query: KeyQuery
  readonly #budget: TimeBudget
  /** The index has not been searched yet for the offsets in [`#from`, `#to`). */
  #from: number
  #to = 0
  /** The key's records in the batch that was read last. */
  #batch = { baseOffset: -1, lastOffset: -1, records: new Map<number, KeyRecord>() }

  constructor(reader: KeyReader, query: KeyQuery) {
    this.#reader = reader
    this.#query = query
    this.#budget = new TimeBudget(reader.context.env.clock)
    this.#from = query.fromOffset ?? 0
  }

  /**
   * Reads the page. Resolves to undefined if the key's latest record was replaced and compacted
   * away meanwhile, so that the read must be repeated.
   */
  async run(): Promise<KeyPage | undefined> {
    const { index, log } = this.#reader
    const {
      maxRecords,
      maxBytes,
      oldestFirst,
      beforeOffset = Number.POSITIVE_INFINITY,
    } = this.#query
    const latest = index.lookUp((tables) => this.#latest(tables))
    const expectedOffset = latest.isTombstone ? -1 : latest.offset
    const doubt = expectedOffset === -1 ? index.lookUp((tables) => tables.doubt) : undefined
    if (doubt !== undefined) throw new KafkaError(ErrorCode.POLICY_VIOLATION, doubt)
    this.#to = Math.min(beforeOffset, latest.offset + 1)
    const records: KeyRecord[] = []
    const isCompacted = log.config['cleanup.policy'].includes('compact')
    let sizeBytes = 0
    while (this.#from < this.#to) {
      const wanted = maxRecords + 1 - records.length
      for (const offset of index.lookUp((tables) => this.#nextOffsets(tables, wanted))) {
        if (records.length >= maxRecords && !isCompacted) {
          return { records, hasMore: true, expectedOffset }
        }
        const record = await this.#recordAt(offset)
        if (record === undefined) {
          const isOutdated = offset === latest.offset && this.#isOvertaken(offset)
          if (isOutdated) return undefined
          // No older record is left, since compaction removes the records of a key oldest first.
          if (isCompacted && !oldestFirst) return { records, hasMore: false, expectedOffset }
          continue
        }
        sizeBytes += sizeOfRecord(this.#query.key, record)
        if (records.length >= maxRecords || (records.length > 0 && sizeBytes > maxBytes)) {
          return { records, hasMore: true, expectedOffset }
        }
        records.push(record)
      }
      if (this.#budget.isOver(true)) await this.#budget.pause()
    }
    return { records, hasMore: false, expectedOffset }
  }

  #isOvertaken(offset: number): boolean {
    return this.#reader.index.lookUp((tables) => this.#latest(tables)).offset !== offset
  }

  #latest(tables: Tables): { offset: number; isTombstone: boolean } {
    const { logStartOffset: from, highWatermark: to } = this.#reader.log
    const hash = tables.hasher.hashOf(this.#query.key)
    let latest = { offset: -1, isTombstone: false }
    tables.walk({ hash, from, to, oldestFirst: false }, (offset, flags) => {
      if (!tables.isCommitted(offset, flags, to)) return true
      latest = { offset, isTombstone: (flags & TOMBSTONE) !== 0 }
      return false
    })
    return latest
  }

  /** Returns up to `wanted` more offsets of the key; fewer, even none, if the search is long. */
  #nextOffsets(tables: Tables, wanted: number): number[] {
    const { key, oldestFirst = false, asOfMs = Number.POSITIVE_INFINITY } = this.#query
    const { logStartOffset, highWatermark } = this.#reader.log
    const from = Math.max(this.#from, logStartOffset)
    const walk = { hash: tables.hasher.hashOf(key), from, to: this.#to, oldestFirst }
    const offsets: number[] = []
    let left = STEP_ENTRIES
    const visit = (offset: number, flags: number, timestampMs: number) => {
      if (oldestFirst) this.#from = offset + 1
      else this.#to = offset
      if (timestampMs <= asOfMs && tables.isCommitted(offset, flags, highWatermark)) {
        offsets.push(offset)
      }
      return offsets.length < wanted && --left > 0
    }
    if (tables.walk(walk, visit, asOfMs)) this.#from = this.#to
    return offsets
  }

  /** Reads the record at `offset`, unless compaction or retention has removed it. */
  async #recordAt(offset: number): Promise<KeyRecord | undefined> {
    const { log, source } = this.#reader
    if (offset < this.#batch.baseOffset || offset > this.#batch.lastOffset) {
      if (this.#budget.isOver(true)) await this.#budget.pause()
      try {
        const { chunks } = await source.read(offset, 1)
        if (chunks[0] !== undefined) this.#keepRecordsOf(chunks[0], offset)
        bigBuffers.releaseAll(chunks)
      } catch (error) {
        if (!(error instanceof KafkaError) || offset >= log.logStartOffset) throw error
      }
    }
    return this.#batch.records.get(offset)
  }

  #keepRecordsOf(batch: Buffer, wantedOffset: number): void {
    const { key, maxRecords, oldestFirst } = this.#query
    const baseOffset = baseOffsetOf(batch, 0)
    const cursor = recordsOrDefect(batch, 0, this.#reader.context.decompressionLimits)
    const records = new Map<number, KeyRecord>()
    // The rest of a large batch is not worth decoding for one record.
    const [from, to] =
      maxRecords === 1
        ? [wantedOffset, wantedOffset]
        : oldestFirst
          ? [wantedOffset, lastOffsetOf(batch, 0)]
          : [baseOffset, wantedOffset]
    while (cursor.next() && baseOffset + cursor.offsetDelta <= to) {
      const { bytes, keyStart, keyEnd } = cursor
      const offset = baseOffset + cursor.offsetDelta
      if (offset < from || keyStart < 0 || keyEnd - keyStart !== key.length) continue
      if (key.compare(bytes, keyStart, keyEnd) !== 0) continue
      records.set(offset, {
        offset,
        timestampMs: recordTimestampOf(batch, 0, cursor.timestampDelta),
        isLogAppendTime: isLogAppendTime(batch, 0),
        value: copyOf(cursor.value()),
        headers: cursor.headers().map(({ key, value }) => ({ key, value: copyOf(value) })),
      })
    }
    if (cursor.defect !== undefined && !records.has(wantedOffset)) {
      throw new KafkaError(ErrorCode.CORRUPT_MESSAGE, `offset ${wantedOffset}: ${cursor.defect}`)
    }
    this.#batch = { baseOffset: from, lastOffset: to, records }
  }
}

/** Copies the bytes, since a view would keep its whole batch in memory. */
function copyOf(bytes: Buffer | null): Buffer | null {
  return bytes === null ? null : Buffer.from(bytes)
}

function sizeOfRecord(key: Buffer, { value, headers }: KeyRecord): number {
  let sizeBytes = key.length + (value?.length ?? 0)
  for (const header of headers) sizeBytes += header.key.length + (header.value?.length ?? 0)
  return sizeBytes
}
