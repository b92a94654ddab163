import { dirname } from 'node:path'
import { allDone } from '../all-done.ts'
import { storeIfRoom } from '../checkpoints/store-later.ts'
import type { LogContext } from '../log-context.ts'
import {
  formatPartitionMetadata,
  PARTITION_METADATA,
  parsePartitionMetadata,
} from './partition-metadata.ts'

/**
 * Makes the folder of a log and its topic id durable. The id must be so before any segment exists:
 * if a power cut left records without it, a later topic of the same name would adopt them. New
 * folders put it into the write-ahead log, where they share a sync, and its next checkpoint syncs
 * their `partition.metadata`.
 */
export class LogFolder {
  /** True once a power failure leaves the folder with its topic id, as replay needs it. */
  isDurable: boolean
  readonly #context: LogContext
  readonly #path: string
  /** A mark of `FolderSyncs` from a time at which the folder existed. */
  readonly #openedAt: number
  #topicId = ''
  /** True while neither `partition.metadata` nor the write-ahead log has the topic id durably. */
  #lacksId = false
  /** True if `storeId` must run before the write-ahead log forgets the folder. */
  #reliesOnWal = false
  #isClosed = false

  constructor(context: LogContext, path: string, isDurable: boolean) {
    this.#context = context
    this.#path = path
    this.#openedAt = context.folderSyncs.mark()
    this.isDurable = isDurable
  }

  /** Stores the topic id: at once if the log has segments, otherwise before the first one. */
  async assignId(topicId: string, hasSegments: boolean): Promise<void> {
    this.#topicId = topicId
    // The file is not trusted after its sync has failed, even though its content looks right.
    if (hasSegments && !this.#lacksId && this.#isIdWritten) return
    this.#lacksId = true
    if (!hasSegments) return
    await this.prepare()
    // Replay of the write-ahead log finds the folder by this file, so its name must be durable.
    await this.syncNames()
  }

  /** Takes the topic id that a start has found in the write-ahead log. */
  async assignLoggedId(topicId: string): Promise<void> {
    this.#topicId = topicId
    this.#reliesOnWal = true
    this.isDurable = true
    if (!this.#isIdWritten)
      await storeIfRoom(this.#context.env, this.#path, () => this.#writeId(false))
  }

  /** Takes the place of `syncNames` at a start. What is in doubt is stored before the next write. */
  skipSync(isKnownDurable: boolean): void {
    this.isDurable ||= isKnownDurable
    this.#lacksId = !this.isDurable
  }

  get #isIdWritten(): boolean {
    const content = this.#context.env.disk.readWhole(`${this.#path}/${PARTITION_METADATA}`)
    return parsePartitionMetadata(content) === this.#topicId
  }

  /** Makes the topic id durable, through `wal` if possible. Returns undefined if it is. */
  prepare(wal?: { addFolder(): Promise<boolean> }): Promise<void> | undefined {
    if (!this.#lacksId) return undefined
    return wal === undefined ? this.#writeId(true) : this.#logId(wal)
  }

  async #logId(wal: { addFolder(): Promise<boolean> }): Promise<void> {
    await this.#writeId(false)
    if (this.#isClosed) return
    this.#reliesOnWal = true
    const logging = wal.addFolder()
    await allDone([logging, this.#syncParent()])
    if (!(await logging)) await this.storeId()
    this.#lacksId = false
    this.isDurable = true
  }

  /** Syncs a topic id that only the write-ahead log has durably. */
  async storeId(): Promise<void> {
    if (!this.#reliesOnWal) return
    await this.#writeId(true)
    if (!this.#isClosed) await this.syncNames()
    this.#reliesOnWal = false
  }

  /** Writes the file before each sync, since the kernel may forget the failure of a closed one. */
  #writeId(durably: boolean): Promise<void> {
    const { env, openFiles, pace } = this.#context
    return openFiles.withSmallFile(async () => {
      const writable = pace.whenWritable(this.#path)
      if (writable !== undefined) await writable
      if (this.#isClosed) return
      const file = env.disk.open(`${this.#path}/${PARTITION_METADATA}`, 'create')
      try {
        const content = formatPartitionMetadata(this.#topicId)
        file.writeSync(content, 0)
        if (file.sizeBytes() > content.length) file.truncate(content.length)
        if (durably) await file.sync()
      } finally {
        file.close()
      }
      if (durably) this.#lacksId = false
    })
  }

  /** Syncs the folder and its parent at once, since file systems commit such syncs together. */
  async syncNames(): Promise<void> {
    await allDone([this.#context.env.disk.syncDirectory(this.#path), this.#syncParent()])
    this.isDurable = true
  }

  #syncParent(): Promise<void> | undefined {
    if (this.isDurable) return undefined
    return this.#context.folderSyncs.since(this.#openedAt, dirname(this.#path))
  }

  /** Writes nothing more, since another log may get the folder. */
  close(): void {
    this.#isClosed = true
  }
}
