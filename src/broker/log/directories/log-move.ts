import { KafkaError } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { keyOfPartition } from '../../../base/partition-key.ts'
import { pause } from '../../../env/pause.ts'
import { baseOffsetOf, sizeOf } from '../../../records/batch.ts'
import { OwnCheckpoints } from '../checkpoints/own-checkpoints.ts'
import { storageError } from '../disk-errors.ts'
import { copyRuns } from '../keys/copy-runs.ts'
import { Log, type LogSlice } from '../log.ts'
import type { LogContext } from '../log-context.ts'
import { folderName } from '../segments/file-names.ts'
import { Throttler } from '../throttler.ts'
import type { LogDirectory } from './log-directory.ts'

export interface LogMoveOptions {
  readonly context: LogContext
  readonly source: Log
  readonly from: LogDirectory
  readonly to: LogDirectory
  /** Folder of the copy until it replaces the source. */
  readonly futureFolder: string
  readonly bytesPerSecond: () => number
  readonly deleteDelayMs: () => number
  /** Called with the new log, just before it replaces `source`. */
  readonly onOpened: (log: Log) => void
}

const COPY_BYTES = 1024 * 1024
/**
 * When a round copies less than this, the log is paused while the rest is copied. Waiting for zero
 * might take forever on a busy log.
 */
const NEARLY_BYTES = COPY_BYTES / 4
/** Polling interval while the source is being truncated. */
const WAIT_MS = 10

/** Thrown when the log was deleted, the broker stops, or the move was abandoned. */
class MoveEnded extends Error {
  override readonly name = 'MoveEnded'
}

/**
 * Moves a log to another directory while it is in use (KIP-113). A copy follows the log like a
 * replica. When little is missing, the log is paused, the copy gets the rest and takes the log's
 * name, and the old folder is deleted.
 *
 * A crash leaves, depending on its moment, a partial copy, which is restarted; two folders with the
 * same name and content, of which the next start keeps either; or the new folder alone.
 */
export class LogMove {
  readonly to: LogDirectory
  /** The new log, once it has replaced the source. */
  moved: Log | undefined
  /** False while the move waits for its turn. */
  hasBegun = false
  /** When the source was paused, in monotonic time; undefined if it is not. */
  pausedSinceMs: number | undefined
  readonly #options: LogMoveOptions
  readonly #throttler: Throttler
  #future: Log | undefined
  #cutCount = -1
  #ended = false
  #isGivenUp = false

  constructor(options: LogMoveOptions) {
    this.#options = options
    this.to = options.to
    // A move that has ended does not wait any longer.
    const limit = () => (this.#ended ? Number.POSITIVE_INFINITY : options.bytesPerSecond())
    this.#throttler = new Throttler(options.context.env.clock, limit)
  }

  get sizeBytes(): number {
    return this.#future?.sizeBytes ?? 0
  }

  get offsetLag(): number {
    const { source } = this.#options
    return source.logEndOffset - (this.#future?.logEndOffset ?? source.localLogStartOffset)
  }

  /** Moves the log. Rejects if that is impossible; the log then stays where it is. */
  async run(): Promise<void> {
    const { source, to } = this.#options
    this.hasBegun = true
    source.isBeingCopied = true
    try {
      this.#throwIfStopped()
      this.#future = await this.#openFuture()
      for (let isDone = false; !isDone;) {
        await this.#copy(NEARLY_BYTES)
        if (source.keyIndex !== undefined) await this.#copyKeyIndex()
        isDone = await this.#switch()
      }
    } catch (error) {
      await this.#future?.abandon()
      if (this.#isGivenUp || !this.#ended) await to.discardFolder(this.#options.futureFolder)
      if (!this.#ended) throw error
    } finally {
      source.isBeingCopied = false
    }
  }

  /** Ends the move. `give up` deletes the copy; with `later`, the next start repeats the move. */
  end(how: 'give up' | 'later'): void {
    this.#ended = true
    this.#isGivenUp = how === 'give up'
    void this.#future?.abandon()
  }

  #throwIfStopped(): void {
    if (this.#ended) throw new MoveEnded()
    if (this.#options.source.failed !== undefined) throw storageError()
  }

  async #openFuture(): Promise<Log> {
    const { context, source, to, futureFolder } = this.#options
    const { topic, partition, topicId } = source
    const directory = `${to.path}/${futureFolder}`
    const home = new OwnCheckpoints(context.env, directory, (error) => to.fail(error))
    const hints = home.read()
    const copied = { topic, partition, topicId, config: () => source.config }
    const passive = { flushPolicy: () => 'os' as const, onProgress: () => undefined }
    return Log.open({ context, home, hints, directory, ...copied, ...passive })
  }

  #requireFuture(): Log {
    if (this.#future === undefined) throw new MoveEnded()
    return this.#future
  }

  /** Copies until the copy is complete, or a round finds less than `enoughBytes`. */
  async #copy(enoughBytes: number): Promise<void> {
    const { source } = this.#options
    const future = this.#requireFuture()
    for (;;) {
      // The copy waits for a truncation, since reads still return the records that it removes. The
      // last round need not: a log that this move has paused is not truncated.
      while (enoughBytes > 0 && !source.isOpen) await this.#wait()
      this.#throwIfStopped()
      const isElsewhere = future.logEndOffset < source.localLogStartOffset
      if (source.cutCount !== this.#cutCount || isElsewhere) {
        this.#cutCount = source.cutCount
        await this.#restart(future)
        continue
      }
      if (future.logEndOffset >= source.writtenOffset) return
      const offset = future.logEndOffset
      const slice = await this.#read(offset)
      if (slice === undefined) continue
      for (const chunk of slice.chunks) await this.#take(future, chunk)
      await future.flush()
      bigBuffers.releaseAll(slice.chunks)
      if (slice.sizeBytes < enoughBytes) return
      // No throttling while the log is paused.
      if (enoughBytes > 0) await this.#throttler.pause(slice.sizeBytes)
    }
  }

  async #copyKeyIndex(): Promise<void> {
    const { source, context } = this.#options
    const { directory } = this.#requireFuture()
    await copyRuns(context.env.disk, source.directory, directory, async (sizeBytes) => {
      await this.#throttler.pause(sizeBytes)
      this.#throwIfStopped()
    })
    await this.#copy(NEARLY_BYTES)
  }

  async #restart(future: Log): Promise<void> {
    const { source } = this.#options
    const offset = source.localLogStartOffset
    const part = source.tiering.remotePart
    await future.restartAt(
      offset,
      part && { part, producers: await source.tiering.producersAt(offset) },
    )
  }

  /** Reads batches from the source. Returns undefined if it was truncated during the read. */
  async #read(offset: number): Promise<LogSlice | undefined> {
    const { source } = this.#options
    try {
      return await source.read(offset, COPY_BYTES, source.writtenOffset, true)
    } catch (error) {
      if (source.cutCount === this.#cutCount) throw error
      return undefined
    }
  }

  async #wait(): Promise<void> {
    this.#throwIfStopped()
    await pause(this.#options.context.env.clock, WAIT_MS)
  }

  async #take(future: Log, chunk: Buffer): Promise<void> {
    for (let at = 0; at < chunk.length;) {
      const batch = chunk.subarray(at, at + sizeOf(chunk, at))
      const isEmpty = future.localLogStartOffset === future.logEndOffset
      // The log start offset is inside this batch.
      if (isEmpty && baseOffsetOf(batch, 0) < future.logEndOffset) {
        await future.restartAt(baseOffsetOf(batch, 0))
      }
      const { errorCode, message } = future.append(batch, 'replication', -1)
      if (errorCode !== 0) throw new KafkaError(errorCode, message)
      at += batch.length
    }
  }

  /** Replaces the source with the copy. Returns false if the source is being truncated. */
  async #switch(): Promise<boolean> {
    const { source, context } = this.#options
    if (!source.isOpen) {
      await this.#wait()
      return false
    }
    const { promise: paused, resolve: done } = Promise.withResolvers<void>()
    source.pause()
    source.owner.onPause?.(paused)
    this.pausedSinceMs = context.env.clock.monotonicMs()
    try {
      // The flush may fail, as a full disk can be the reason for the move.
      await Promise.allSettled([source.flush()])
      await this.#copy(0)
      await this.#copyUnwritten()
      await this.#finishCopy()
      await this.#takePlace()
      return true
    } finally {
      source.resume()
      this.pausedSinceMs = undefined
      done()
    }
  }

  async #copyUnwritten(): Promise<void> {
    const future = this.#requireFuture()
    for (const chunk of this.#options.source.unwritten()) await this.#take(future, chunk)
    await future.flush()
  }

  async #finishCopy(): Promise<void> {
    const { source } = this.#options
    const future = this.#requireFuture()
    if (future.localLogStartOffset < source.localLogStartOffset) {
      await future.advanceLogStart(source.localLogStartOffset)
    }
    await future.tiering.adoptRemotePart(source.tiering.remotePart)
    future.takeOver(source)
    await future.close()
    if (!future.isClean) throw storageError()
  }

  /**
   * Puts the copy in the place of the source. From the first durable rename on, a restart finds the
   * complete log in both directories.
   */
  async #takePlace(): Promise<void> {
    const { source, from, to, futureFolder, deleteDelayMs, onOpened } = this.#options
    const { topic, partition, owner } = source
    const folder = folderName(topic, partition)
    await to.forgetEarlier(topic, partition, source.topicId)
    const key = keyOfPartition(source.topicId ?? '', partition)
    to.epochIds.set(key, from.epochIds.get(key))
    await to.epochIds.store(key)
    this.#throwIfStopped()
    await to.renameFolder(futureFolder, folder)
    let log: Log
    try {
      log = await this.#openMoved(folder)
    } catch (error) {
      await to.discardFolder(folder)
      throw error
    }
    this.moved = log
    onOpened(log)
    owner.onMoved?.(log)
    await from.delete(source, deleteDelayMs())
    log.resume()
  }

  /** Opens the new log, which stays paused until the old folder is deleted. */
  async #openMoved(folder: string): Promise<Log> {
    const { source, from, to, context } = this.#options
    const { topic, partition, topicId, owner } = source
    const log = await Log.open({
      ...owner,
      context,
      home: to,
      hints: { ...to.lastRun.hintsFor(folder), clean: true },
      directory: `${to.path}/${folder}`,
      topic,
      partition,
      topicId,
    })
    try {
      log.takeOver(source)
      log.pause()
      await to.welcome(log, from.cleanedOffset(source))
      // DeleteRecords may have advanced the log start in the meantime. Later requests are repeated
      // on the new log.
      while (log.logStartOffset < source.logStartOffset) {
        await log.advanceLogStart(source.logStartOffset)
      }
      return log
    } catch (error) {
      await to.delete(log, 0)
      throw error
    }
  }
}
