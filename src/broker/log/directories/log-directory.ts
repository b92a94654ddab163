import { assert } from '../../../base/assert.ts'
import { keyOfPartition } from '../../../base/partition-key.ts'
import { SerialQueue } from '../../../base/serial-queue.ts'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import { type DirectoryLock, type Disk, DiskError } from '../../../env/env.ts'
import { endOfTurn } from '../../../env/pause.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import { CheckpointWriter } from '../checkpoints/checkpoint-writer.ts'
import type { Checkpoints } from '../checkpoints/checkpoints.ts'
import { EpochIdFile } from '../checkpoints/epoch-id-file.ts'
import { OWN_CHECKPOINT } from '../checkpoints/own-checkpoints.ts'
import { isRetriable } from '../disk-errors.ts'
import type { Log } from '../log.ts'
import type { LogContext, LogEnv } from '../log-context.ts'
import { markCacheUntrusted } from '../recovery/markers.ts'
import {
  CLEAN_SHUTDOWN,
  deletedFolderName,
  folderName,
  isDeletedFolder,
  strayFolderName,
} from '../segments/file-names.ts'
import { WriteAheadLog } from '../wal/write-ahead-log.ts'
import type { Ballast } from './ballast.ts'
import { FolderRemover } from './folder-remover.ts'
import { FreeSpace } from './free-space.ts'
import type { LastRun } from './last-run.ts'
import { LogFolders } from './log-folders.ts'
import type { CheckpointedLog, LogHome } from './log-home.ts'
import { makeLogDirectory } from './make-directory.ts'
import { claimDirectory, ignoresCase } from './meta-properties.ts'

/** Removed logs are collected for this many event loop turns, to share a checkpoint write. */
const TURNS_PER_REMOVAL = 4

/** The write-ahead log takes at most this share of a volume. */
const WAL_MAX_SHARE = 1 / 16

/**
 * One log directory: its logs, their checkpoints, and the state of its device. After a failure the
 * directory stays offline until the next start, because what the kernel reports about it can no
 * longer be trusted. See also `directory-start.ts` and `directory-stop.ts`.
 */
export class LogDirectory implements LogHome {
  readonly path: string
  /** The id from `meta.properties`, or empty if the directory could not be read at the start. */
  directoryId = ''
  ignoresCase = false
  readonly logs = new Map<string, Log>()
  /** The logs that `DiskWatch` has to look at. It removes those that do not wait for the disk. */
  readonly activeLogs = new Set<Log>()
  readonly folders: LogFolders
  readonly epochIds: EpochIdFile
  wal: WriteAheadLog | undefined
  offline: DiskError | undefined = undefined
  /** True while `DiskWatch` finds that the disk does not respond. */
  isHung = false
  /** True instead of `isHung` if the cause is a lack of file descriptors. */
  lacksDescriptors = false
  readonly space: FreeSpace
  readonly ballast: Ballast
  expectedLogs = 0
  readonly #env: LogEnv
  #lock: DirectoryLock | undefined
  readonly #onFailure: (directory: LogDirectory) => void
  #lastRun: LastRun | undefined
  /** True if everything was on disk at the last shutdown. */
  wasClean = false
  /** True if records acknowledged before this start may be lost, because they were never synced. */
  mayHaveLost = false
  /** True if the start has left syncs to the first checkpoint. */
  hasDeferredSyncs = false
  /** The topic ids that the checkpoints on disk may have for folders that were found without one. */
  readonly #listedIds = new Map<string, string>()
  readonly writer: CheckpointWriter
  /** The write of checkpoints that the latest removals share. */
  #notingRemovals: Promise<void> | undefined
  readonly #removals = new SerialQueue()
  readonly remover: FolderRemover
  isClosed = false

  constructor(
    env: LogEnv,
    config: BrokerConfig,
    ballast: Ballast,
    onFailure: (directory: LogDirectory) => void,
  ) {
    const path = ballast.directory
    this.#env = env
    this.path = path
    this.folders = new LogFolders(env, path)
    this.epochIds = new EpochIdFile(env.disk, path)
    this.remover = new FolderRemover(env.clock, (name) => this.#removeFolder(name))
    this.ballast = ballast
    this.space = new FreeSpace(env, config, ballast, (error) => {
      if (!this.isClosed) this.tolerate(error, 'the free disk space cannot be determined')
    })
    this.#onFailure = onFailure
    const isOffline = () => this.offline !== undefined
    this.writer = new CheckpointWriter(env.clock, this.logs, () => this.checkpoints, isOffline)
  }

  get #disk(): Disk {
    return this.#env.disk
  }

  get lastRun(): LastRun {
    assert(this.#lastRun !== undefined, 'the start has read the directory')
    return this.#lastRun
  }

  set lastRun(lastRun: LastRun) {
    this.#lastRun = lastRun
  }

  get checkpoints(): Checkpoints {
    return this.lastRun.checkpoints
  }

  /** Creates the directory if it is missing, and locks it. */
  async lock(): Promise<void> {
    const wasInUse = this.#disk.readWhole(`${this.path}/${CLEAN_SHUTDOWN}`) !== undefined
    if (!wasInUse) await makeLogDirectory(this.#disk, this.path)
    this.#lock = await this.#disk.lockDirectory(this.path)
  }

  unlock(): void {
    this.#lock?.release()
  }

  /** Rejects with `ForeignDirectory` if the directory belongs to another cluster or node. */
  async claim(clusterId: string, nodeId: number): Promise<void> {
    this.directoryId = await claimDirectory(this.#env, this.path, clusterId, nodeId)
    this.ignoresCase = ignoresCase(this.#disk, this.path)
  }

  /** Creates the write-ahead log. Must be called before any log is opened. */
  createWal(context: LogContext, maxBytes: number): WriteAheadLog {
    this.wal = new WriteAheadLog(context, {
      path: this.path,
      maxBytes: () =>
        Math.min(maxBytes, (this.space.measured?.totalBytes ?? Infinity) * WAL_MAX_SHARE),
      mayGrow: () => !this.refusesProducers,
      failed: (error) => this.fail(error),
    })
    return this.wal
  }

  add(log: Log): void {
    const folder = folderName(log.topic, log.partition)
    this.logs.set(folder, log)
    this.writer.progressed.add(log)
    // Kafka does not checkpoint a log start that equals the base offset of the first segment.
    const { localLogStartOffset } = log
    if (localLogStartOffset > 0) this.checkpoints.logStarts.set(folder, localLogStartOffset)
    const listedId = this.checkpoints.summaries.get(folder)?.topicId
    if (log.topicId === undefined && listedId !== undefined) this.#listedIds.set(folder, listedId)
    if (!this.checkpoints.summaries.delete(folder)) this.writer.hasUnlisted = true
    // After a crash, it is unknown how far above the recovery point a damaged log went.
    if (!this.wasClean && log.hasLostEnd) this.mayHaveLost = true
  }

  /**
   * Resolves once nothing on disk refers to an earlier log of this partition. After a crash, its
   * checkpointed offsets and topic id would hide records of a new log, and its entries in the
   * write-ahead log would be appended. Rejects if the disk is full.
   */
  async forgetEarlier(
    topic: string,
    partition: number,
    topicId: string | undefined,
  ): Promise<void> {
    const folder = folderName(topic, partition)
    if (this.writer.gone.has(folder) || (this.#listedIds.get(folder) ?? topicId) !== topicId) {
      await this.writer.write()
      this.#listedIds.clear()
    }
    this.checkpoints.summaries.delete(folder)
    if (topicId !== undefined) await this.wal?.forget(keyOfPartition(topicId, partition))
  }

  // LogHome.

  progressed(log: Log): void {
    this.activeLogs.add(log)
    this.writer.progressed.add(log)
  }

  async persistLogStart(log: CheckpointedLog, offset: number): Promise<void> {
    const folder = folderName(log.topic, log.partition)
    this.checkpoints.logStarts.set(
      folder,
      Math.max(this.checkpoints.logStarts.get(folder) ?? 0, offset),
    )
    try {
      await this.writer.write()
    } catch (error) {
      // The log's start has not moved, so the entry is reset. If a later checkpoint stored
      // `offset`, it would hide records that are appended below it after a truncation.
      if (this.logs.get(folder) === log)
        this.checkpoints.logStarts.set(folder, log.localLogStartOffset)
      throw error
    }
  }

  async persistRecoveryPoint(log: CheckpointedLog, offset: number): Promise<void> {
    const folder = folderName(log.topic, log.partition)
    this.checkpoints.recoveryPoints.set(folder, offset)
    // The cleaned offset is lowered too: after a truncation, new records may replace clean ones.
    if ((this.checkpoints.cleaned.get(folder) ?? 0) > offset)
      this.checkpoints.cleaned.set(folder, offset)
    await this.writer.write()
  }

  persistSummaries(): Promise<void> {
    return this.writer.write()
  }

  /** Offset up to which the log has been compacted, or undefined. */
  cleanedOffset(log: Log): number | undefined {
    return this.checkpoints.cleaned.get(folderName(log.topic, log.partition))
  }

  /** Resolves once a restart would continue compaction at `offset`. */
  async noteCleaned(log: Log, offset: number): Promise<void> {
    const folder = folderName(log.topic, log.partition)
    if (this.logs.get(folder) !== log) return
    this.checkpoints.cleaned.set(folder, offset)
    await this.writer.write()
  }

  async persistRestart(log: CheckpointedLog, offset: number): Promise<void> {
    const folder = folderName(log.topic, log.partition)
    this.checkpoints.logStarts.set(folder, offset)
    this.checkpoints.recoveryPoints.set(folder, offset)
    this.checkpoints.cleaned.delete(folder)
    await this.writer.write()
  }

  /** Takes the directory offline until the next start. */
  fail(error: DiskError): void {
    if (this.offline !== undefined) return
    this.offline = error
    this.wal?.stop()
    markCacheUntrusted(this.#disk, this.path)
    const fields = { directory: this.path, logs: this.logs.size, reason: error.message }
    this.#env.logger.error(fields, 'log directory failed and is offline until the next start')
    for (const log of this.logs.values()) log.fail(error)
    this.#onFailure(this)
  }

  // Checkpoints.

  /**
   * Checkpoints all recovery points, after making index entries and epochs below them durable. A
   * full disk is only logged, since the next checkpoint tries again.
   */
  async checkpoint(): Promise<void> {
    if (this.offline !== undefined) return
    await this.wal?.checkpointInTurn()
    await this.checkpointLogs([...this.logs])
  }

  async checkpointLogs(logs: readonly (readonly [string, Log])[]): Promise<void> {
    const budget = new TimeBudget(this.#env.clock)
    for (const [folder, log] of logs) {
      if (budget.isOver()) await budget.pause()
      if (this.isClosed) return
      const isNoted = this.checkpoints.recoveryPoints.get(folder) === log.recoveryPoint
      if (isNoted && !log.checkpoints.hasUnstoredIndexes) continue
      const offset = await log.checkpoints.prepareCheckpoint()
      if (offset !== undefined && this.logs.has(folder) && !this.isClosed)
        this.checkpoints.recoveryPoints.set(folder, offset)
    }
    // A closed directory may belong to another broker by now.
    if (this.isClosed) return
    try {
      await this.writer.write()
    } catch (error) {
      this.tolerate(error, 'checkpoints not written')
    }
  }

  async checkpointHighWatermarks(): Promise<void> {
    if (this.isClosed) return
    try {
      await this.writer.writeHighWatermarks()
    } catch (error) {
      this.tolerate(error, 'checkpoints not written')
    }
  }

  /** Logs a lack of space or descriptors. Any other disk error takes the directory offline. */
  tolerate(error: unknown, message: string): void {
    if (!(error instanceof DiskError)) {
      if (this.offline === undefined) throw error
      return
    }
    if (!isRetriable(error)) {
      this.fail(error)
      return
    }
    this.#env.logger.warn({ directory: this.path, reason: error.message }, message)
  }

  // Free space.

  get refusesProducers(): boolean {
    return this.space.isShort
  }

  /** Measures the free space. If that is short, deleted logs are removed without their delay. */
  async checkSpace(): Promise<void> {
    if (this.offline !== undefined) return
    await this.space.check()
    if (this.space.isShort) this.remover.endDelays()
  }

  // Folders.

  /**
   * Renames the folder at once and removes it after `delayMs`, since its files may still be read.
   */
  async delete(log: Log, delayMs: number, onRenamed?: () => void): Promise<void> {
    const unique = this.#env.random.bytes(16).toString('hex')
    const folder = folderName(log.topic, log.partition)
    const target = deletedFolderName(folder, unique)
    await this.#moveAway(log, target, onRenamed)
    if (this.offline !== undefined) return
    this.remover.removeAfter(this.space.isShort ? 0 : delayMs, target)
  }

  /** Renames the folder of a log that no replica of this node uses, and returns its new path. */
  async setAside(log: Log, onRenamed?: () => void): Promise<string> {
    const unique = this.#env.random.bytes(16).toString('hex')
    const target = strayFolderName(folderName(log.topic, log.partition), unique)
    await this.#moveAway(log, target, onRenamed)
    return `${this.path}/${target}`
  }

  async #moveAway(log: Log, target: string, onRenamed?: () => void): Promise<void> {
    const folder = folderName(log.topic, log.partition)
    this.logs.delete(folder)
    this.writer.gone.add(folder)
    await log.abandon()
    if (this.#disk.isSlow?.()) await this.#disk.whenWritable?.(this.path)
    if (this.offline !== undefined) return
    try {
      this.folders.renameAway(folder, target)
      this.epochIds.set(keyOfPartition(log.topicId ?? '', log.partition))
      onRenamed?.()
      this.#notingRemovals ??= this.#removals.run(() => this.#noteRemovals())
      await this.#notingRemovals
      if (!this.isClosed) await this.folders.returnOtherFiles([target])
    } catch (error) {
      this.tolerate(error, 'checkpoints not written')
    }
  }

  /**
   * Makes renames durable and drops the logs from the checkpoints. Each write lists all logs, so
   * thousands of removals must share a few syncs and writes. On an idle broker the turns that this
   * takes are short.
   */
  async #noteRemovals(): Promise<void> {
    for (let turn = 0; turn < TURNS_PER_REMOVAL; turn++) await endOfTurn(this.#env.clock)
    this.#notingRemovals = undefined
    // A closed directory has its last checkpoints, and may belong to another broker by now.
    if (this.isClosed) return
    await this.#disk.syncDirectory(this.path)
    await this.writer.write()
  }

  async renameFolder(from: string, to: string): Promise<void> {
    this.#disk.rename(`${this.path}/${from}`, `${this.path}/${to}`)
    await this.#disk.syncDirectory(this.path)
  }

  /** Adds a log that was moved here from another directory, and checkpoints its offsets. */
  async welcome(log: Log, cleanedOffset: number | undefined): Promise<void> {
    const folder = folderName(log.topic, log.partition)
    this.logs.set(folder, log)
    this.checkpoints.recoveryPoints.set(folder, log.recoveryPoint)
    this.checkpoints.logStarts.set(folder, log.localLogStartOffset)
    if (cleanedOffset !== undefined) this.checkpoints.cleaned.set(folder, cleanedOffset)
    try {
      await this.writer.write()
      // The checkpoints of the directory supersede the log's own checkpoint file.
      await this.#disk.remove(`${log.directory}/${OWN_CHECKPOINT}`)
    } catch (error) {
      this.logs.delete(folder)
      throw error
    }
  }

  async discardFolder(name: string): Promise<void> {
    if (this.offline !== undefined) return
    await this.#removeFolder(name, () => this.#disk.syncDirectory(this.path))
  }

  async #removeFolder(name: string, onRemoved?: () => Promise<void>): Promise<void> {
    try {
      await this.folders.remove(name)
      await onRemoved?.()
    } catch (error) {
      this.tolerate(error, 'a deleted partition could not be removed')
      if (isRetriable(error) && isDeletedFolder(name)) this.remover.retryLater(name)
    }
  }
}
