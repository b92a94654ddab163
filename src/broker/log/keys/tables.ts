import {
  baseOffsetOf,
  crcOf,
  isControl,
  isTransactional,
  lastOffsetDeltaOf,
  lastOffsetOf,
  leaderEpochOf,
  producerIdOf,
  sizeOf,
} from '../../../records/batch.ts'
import { isProducerReset } from '../../../records/producer-reset.ts'
import { readMarker } from '../../../records/transaction-marker.ts'
import type { BatchEntries } from './batch-entries.ts'
import {
  type Hash,
  type Table,
  TOMBSTONE,
  transactionOf,
  type Visit,
  type Walk,
} from './entries.ts'
import { entriesPool } from './entries-pool.ts'
import type { IndexedLog } from './indexed-log.ts'
import type { KeyHasher } from './key-hasher.ts'
import { countKeys, type KeySample, KeySampler } from './key-sample.ts'
import type { LookedUp } from './look-ahead.ts'
import { Memtable } from './memtable.ts'
import type { Run } from './run.ts'
import type { Flaws, TableEnd } from './run-format.ts'
import type { KeyIndexResources } from './shared.ts'
import { Transactions } from './transactions.ts'

/** A memtable that gets no more entries, and waits to be written. */
export interface Frozen {
  readonly table: Memtable
  readonly end: TableEnd
}

/** The last record of a key that is not aborted, up to the log end. */
export interface LastRecord {
  /** The record's offset, or -1 if there is none or it is a tombstone. */
  readonly offset: number
  /** The record's producer id while its transaction is open, else undefined. */
  readonly writerId: number | undefined
}

/**
 * The entries of all records in [from, to): runs, then frozen memtables, then the active one. They
 * include entries of records that are aborted, deleted or compacted, until their run is rewritten.
 */
export class Tables {
  /** An id that is unique in the broker. A rebuilt index, as after a truncation, has a new one. */
  readonly id: number
  readonly hasher: KeyHasher
  readonly transactions: Transactions
  readonly runs: Run[]
  readonly frozen: Frozen[] = []
  active: Memtable
  from: number
  /** The number of entries in the memtables of this index. */
  heldEntries = 0
  /** The number of entries added since these tables were created. */
  addedCount = 0
  /** Times that compaction has replaced segments. */
  compactionCount = 0
  flaws: Flaws
  readonly #log: IndexedLog
  readonly #shared: KeyIndexResources
  /** All runs and memtables, oldest first. */
  #all: Table[] = []
  #aborted = new Set<number>()
  #leaderEpoch = -1
  #batchCrc = 0

  constructor(
    log: IndexedLog,
    shared: KeyIndexResources,
    hasher: KeyHasher,
    runs: Run[],
    partitionCount: number,
  ) {
    this.#log = log
    this.#shared = shared
    this.id = shared.nextTablesId++
    this.hasher = hasher
    this.runs = runs
    this.from = runs[0]?.from ?? log.logStartOffset
    this.active = new Memtable(runs.at(-1)?.to ?? this.from)
    this.transactions = new Transactions(runs.at(-1)?.summary.end.open ?? [])
    const none = { partitionCount, misplacedOffset: -1, unreadableOffset: -1 }
    this.flaws = runs.at(-1)?.summary.end.flaws ?? none
    this.#changed()
  }

  get to(): number {
    return this.active.to
  }

  /** The offset up to which the index is stored in files. */
  get storedTo(): number {
    return (this.frozen[0]?.table ?? this.active).from
  }

  /** True while the log may have records whose keys belong in other partitions. */
  get hasMisplaced(): boolean {
    return this.flaws.misplacedOffset >= this.#log.logStartOffset
  }

  /** A message on why a key without an entry may still have a record, or undefined if it cannot. */
  get doubt(): string | undefined {
    const { topic, partition, logStartOffset } = this.#log
    const { unreadableOffset } = this.flaws
    if (unreadableOffset < logStartOffset) return undefined
    return `the key may have a record in the batch at offset ${unreadableOffset} of ${topic}-${partition}, which cannot be read; trim the partition past it, or copy the records to a new topic`
  }

  get memoryBytes(): number {
    const tables = [...this.runs, ...this.frozen.map(({ table }) => table), this.active]
    return tables.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0)
  }

  /** Adds the next batch of the log, whose entries are in `batch`. */
  add(bytes: Buffer, at: number, { entries, count, isTraced, digest }: BatchEntries): void {
    const { active } = this
    const lastOffset = lastOffsetOf(bytes, at)
    if (isControl(bytes, at)) this.#addControl(bytes, at)
    else if (count > 0) {
      if (isTransactional(bytes, at)) {
        const producerId = producerIdOf(bytes, at)
        const start = this.transactions.join(producerId, baseOffsetOf(bytes, at), lastOffset)
        for (let index = 0; index < count; index++) entries.joinTransaction(index, start)
      }
      active.add(entries, 0, count)
      const isWhole = count === lastOffsetDeltaOf(bytes, at) + 1
      if (isTraced && isWhole) this.#shared.resent.add(this.id, bytes, at, digest)
      this.addedCount += count
      this.#hold(count)
    }
    active.to = lastOffset + 1
    active.logBytes += sizeOf(bytes, at)
    this.#leaderEpoch = leaderEpochOf(bytes, at)
    this.#batchCrc = crcOf(bytes, at)
  }

  #addControl(bytes: Buffer, at: number): void {
    const { transactions } = this
    const producerId = producerIdOf(bytes, at)
    const marker = readMarker(bytes, at)
    if (marker === undefined) {
      if (isProducerReset(bytes, at)) transactions.forgetOpen()
    } else if (marker.committed) {
      transactions.commit(producerId, lastOffsetOf(bytes, at), this.#log.highWatermark)
    } else {
      for (const start of transactions.end(producerId)) {
        this.active.aborted.push(start)
        this.#aborted.add(start)
      }
    }
  }

  #hold(count: number): void {
    this.heldEntries += count
    this.#shared.heldEntries += count
  }

  /** Starts a new memtable, unless the active one describes no batch. */
  freeze(): void {
    const table = this.active
    if (table.to === table.from) return
    const open = this.transactions.openPairs()
    const end = {
      leaderEpoch: this.#leaderEpoch,
      batchCrc: this.#batchCrc,
      open,
      flaws: this.flaws,
    }
    this.frozen.push({ table, end })
    this.active = new Memtable(table.to)
    this.#changed()
  }

  /** Replaces the oldest frozen memtable with the run that was written from it. */
  stored(run: Run): void {
    const { table } = this.frozen.shift()!
    this.#hold(-table.count)
    entriesPool.release(table.entries)
    this.runs.push(run)
    this.#changed()
  }

  /** Replaces neighbouring runs with one or none. */
  replace(old: readonly Run[], ...replacement: Run[]): void {
    this.runs.splice(this.runs.indexOf(old[0]!), old.length, ...replacement)
    for (const run of old) this.#shared.files.close(run)
    this.#changed()
  }

  #changed(): void {
    this.#all = [...this.runs, ...this.frozen.map(({ table }) => table), this.active]
    this.#aborted = new Set(this.#all.flatMap(({ aborted }) => aborted))
  }

  close(): void {
    this.#hold(-this.heldEntries)
    for (const run of this.runs) this.#shared.files.close(run)
  }

  isAborted(offset: number, flags: number): boolean {
    return this.#aborted.has(transactionOf(offset, flags))
  }

  /** Reports whether readers may see the record. */
  isCommitted(offset: number, flags: number, highWatermark: number): boolean {
    if (offset >= highWatermark) return false
    const start = transactionOf(offset, flags)
    if (start === -1) return true
    return !this.#aborted.has(start) && !this.transactions.isUndecided(start, highWatermark)
  }

  /**
   * Visits a key's entries in all tables, except those whose records are all later than `asOfMs`.
   * Throws `DamagedRun` or `DiskError`.
   */
  walk(walk: Walk, visit: Visit, asOfMs = Number.POSITIVE_INFINITY): boolean {
    const all = this.#all
    for (let step = 0; step < all.length; step++) {
      const table = all[walk.oldestFirst ? step : all.length - 1 - step]!
      if (table.to <= walk.from || table.from >= walk.to || table.minTimestampMs > asOfMs) continue
      if (!table.walk(walk, visit)) return false
    }
    return true
  }

  /** Reports whether the key has any record that is not aborted, be it a tombstone. */
  has(key: Buffer): boolean {
    return this.#lastRecordIn(this.hasher.hashOf(key), 0, this.to) !== undefined
  }

  nothingLookedUp(): LookedUp {
    return { tablesId: this.id, compactionCount: this.compactionCount, to: this.to, offsets: [] }
  }

  /** Finds a key's last record. If `lookedUp` has it, only newer entries are searched. */
  lastRecordOf(hash: Hash, lookedUp: LookedUp | undefined, batchIndex: number): LastRecord {
    const known = lookedUp?.offsets[batchIndex]
    const holds =
      lookedUp?.tablesId === this.id && lookedUp.compactionCount === this.compactionCount
    if (known === undefined || !holds) return this.lastRecordBelow(hash, this.to)
    const offset = known < this.#log.logStartOffset ? -1 : known
    return this.#lastRecordIn(hash, lookedUp.to, this.to) ?? { offset, writerId: undefined }
  }

  lastRecordBelow(hash: Hash, to: number): LastRecord {
    return this.#lastRecordIn(hash, 0, to) ?? { offset: -1, writerId: undefined }
  }

  #lastRecordIn(hash: Hash, from: number, to: number): LastRecord | undefined {
    let last: LastRecord | undefined
    const walk = { hash, from: Math.max(from, this.#log.logStartOffset), to, oldestFirst: false }
    this.walk(walk, (offset, flags) => {
      if (this.isAborted(offset, flags)) return true
      const writerId = this.transactions.producerOf(transactionOf(offset, flags))
      last = { offset: (flags & TOMBSTONE) === 0 ? offset : -1, writerId }
      return false
    })
    return last
  }

  /** Counts the keys whose last record is no tombstone; see `key-sample.ts`. Takes milliseconds. */
  countKeys(): number {
    const samples = [
      ...this.runs.map((run) => run.sample()),
      ...this.frozen.map(({ table }) => this.#sampleOf(table)),
      this.#sampleOf(this.active),
    ]
    return countKeys(samples, this.#log.logStartOffset)
  }

  #sampleOf(table: Memtable): KeySample {
    const { entries } = table
    const sampler = new KeySampler(table.count)
    for (const index of table.sortedOrder()) {
      if (sampler.isFull) break
      if (!this.#aborted.has(entries.transactionAt(index))) sampler.add(entries, index)
    }
    return sampler.sample
  }
}
