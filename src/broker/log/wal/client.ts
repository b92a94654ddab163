import { keyOfPartition } from '../../../base/partition-key.ts'
import { folderName } from '../segments/file-names.ts'
import { entryPrefix, folderPrefix } from './format.ts'
import type { SyncedLog } from './frame.ts'
import { MAX_ENTRY_BYTES, type WriteAheadLog } from './write-ahead-log.ts'

export interface LogIdentity {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
}

export interface WalClientHost {
  readonly recoveryPoint: () => number
  /** Requests a sync of everything written. */
  readonly requestSync: () => void
  /** Resolves when the topic id and, if asked, all batches are synced, or the log is abandoned. */
  readonly sync: (withBatches: boolean) => Promise<void>
  /** Called when `durableOffset` has advanced. */
  readonly progress: () => void
}

/**
 * Tracks how far the write-ahead log makes one log durable. Each write goes there or is synced in
 * its segment, in any mix, so an entry counts only once everything before it is durable too.
 */
export class LogWalClient implements SyncedLog {
  readonly key: string
  readonly #identity: LogIdentity
  readonly #prefix: Buffer
  readonly #wal: WriteAheadLog
  readonly #host: WalClientHost
  /** The latest run of consecutive offsets that the write-ahead log has. */
  #runFrom = 0
  #runEnd = 0
  /** The durable offset at the time when the latest range of consecutive offsets began. */
  #floor = 0
  /** False while the write-ahead log has at most the topic id, as under flush policy `os`. */
  #mayHaveBatches = false
  /** True while a single frame has the topic id, whose damage would hide all entries of the log. */
  #repeatsFolder = false

  constructor(wal: WriteAheadLog, identity: LogIdentity, host: WalClientHost) {
    const { topicId, partition } = identity
    this.#identity = identity
    this.#wal = wal
    this.#host = host
    this.key = keyOfPartition(topicId, partition)
    this.#prefix = entryPrefix(topicId, partition)
  }

  get durableOffset(): number {
    const known = Math.max(this.#host.recoveryPoint(), this.#floor)
    return known >= this.#runFrom ? Math.max(known, this.#runEnd) : known
  }

  get hasEntries(): boolean {
    return this.#wal.has(this.key)
  }

  /** Adds batches to the write-ahead log. Returns false if they must be synced in their segment. */
  add(from: number, end: number, chunks: readonly Buffer[], sizeBytes: number): boolean {
    this.#mayHaveBatches = true
    if (this.#repeatsFolder && sizeBytes <= MAX_ENTRY_BYTES) {
      void this.addFolder()
      this.#repeatsFolder = false
    }
    const done = (isDurable: boolean) =>
      isDurable ? this.#logged(from, end) : this.#host.requestSync()
    return this.#wal.add({ log: this, prefix: this.#prefix, sizeBytes, done }, chunks)
  }

  /** Stores which topic id the log's folder has. Resolves to false if that was not possible. */
  addFolder(): Promise<boolean> {
    const { topic, topicId, partition } = this.#identity
    this.#repeatsFolder = true
    const name = Buffer.from(folderName(topic, partition))
    const prefix = folderPrefix(topicId, partition)
    return new Promise((done) => {
      if (!this.#wal.add({ log: this, prefix, sizeBytes: name.length, done }, [name])) done(false)
    })
  }

  #logged(fromOffset: number, endOffset: number): void {
    const isNewRun = fromOffset !== this.#runEnd
    this.countDurable(fromOffset, endOffset)
    // Earlier batches may have been written under flush policy `os`, and need a sync of their own.
    if (isNewRun && fromOffset > this.#floor) this.#host.requestSync()
    this.#host.progress()
  }

  /** Records offsets that survive a power failure, provided that all before them do. */
  countDurable(fromOffset: number, endOffset: number): void {
    if (fromOffset !== this.#runEnd) {
      this.#floor = this.durableOffset
      this.#runFrom = fromOffset
    }
    this.#runEnd = endOffset
  }

  /** Called when a start finds entries of this log. */
  found(): void {
    this.#mayHaveBatches = true
  }

  sync(): Promise<void> {
    return this.#host.sync(this.#mayHaveBatches)
  }

  /** Revokes this log's entries, so that it may be truncated. The log must add none meanwhile. */
  async forget(): Promise<void> {
    if (this.#mayHaveBatches) await this.#wal.forget(this.key)
    // A start may have counted offsets as durable that have no entry.
    if (this.#host.recoveryPoint() < this.durableOffset) await this.#host.sync(true)
    this.#runFrom = 0
    this.#runEnd = 0
    this.#floor = 0
  }
}
