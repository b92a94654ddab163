import { keyOfPartition } from '../../../base/partition-key.ts'
import { entryPrefix } from './format.ts'
import type { WalClient } from './frame.ts'
import type { WriteAheadLog } from './write-ahead-log.ts'

export interface WalClientHost {
  readonly recoveryPoint: () => number
  /** Requests a sync of everything written. */
  readonly requestSync: () => void
  /** Resolves when everything written is synced, or the log is abandoned. */
  readonly sync: () => Promise<void>
  /** Called when `durableOffset` has advanced. */
  readonly progress: () => void
}

/**
 * Tracks how far the write-ahead log makes one log durable. Each write goes there or is synced in
 * its segment, in any mix, so an entry counts only once everything before it is durable too.
 */
export class LogWalClient implements WalClient {
  readonly key: string
  readonly prefix: Buffer
  readonly #wal: WriteAheadLog
  readonly #host: WalClientHost
  /** The latest run of consecutive offsets that the write-ahead log has. */
  #runFrom = 0
  #runEnd = 0
  /** The durable offset at the time when the latest range of consecutive offsets began. */
  #floor = 0

  constructor(wal: WriteAheadLog, topicId: string, partition: number, host: WalClientHost) {
    this.#wal = wal
    this.#host = host
    this.key = keyOfPartition(topicId, partition)
    this.prefix = entryPrefix(topicId, partition)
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
    return this.#wal.add(this, from, end, chunks, sizeBytes)
  }

  logged(fromOffset: number, endOffset: number): void {
    if (fromOffset !== this.#runEnd) {
      this.#floor = this.durableOffset
      this.#runFrom = fromOffset
      // Earlier batches may have been written under flush policy `os`, and need a sync of their
      // own.
      if (fromOffset > this.#floor) this.#host.requestSync()
    }
    this.#runEnd = endOffset
    this.#host.progress()
  }

  bypassed(): void {
    this.#host.requestSync()
  }

  sync(): Promise<void> {
    return this.#host.sync()
  }

  /** Erases this log's entries, so that it may be truncated. The log must add none meanwhile. */
  async forget(): Promise<void> {
    await this.#wal.forget(this.key)
    this.#runFrom = 0
    this.#runEnd = 0
    this.#floor = 0
  }
}
