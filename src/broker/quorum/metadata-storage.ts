import { join } from 'node:path'
import { KafkaError } from '#protocol'
import { lacksDescriptor } from '../../base/descriptors.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { CLUSTER_METADATA_FOLDER, CLUSTER_METADATA_TOPIC } from '../../config/internal-topics.ts'
import type { Timer } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import { leaderEpochOf } from '../../records/batch.ts'
import { OwnCheckpoints } from '../log/checkpoints/own-checkpoints.ts'
import { resetLog } from '../log/deletion/reset-log.ts'
import { isLogFile } from '../log/directories/own-files.ts'
import { RETRY_MS } from '../log/disk-errors.ts'
import { type AppendOrigin, Log, type LogSlice } from '../log/log.ts'
import { type LogEnv, makeContext } from '../log/log-context.ts'
import { strayFolderName } from '../log/segments/file-names.ts'
import type { AppendResult } from '../log/writing/append-result.ts'
import { epochIdOf } from './control-records.ts'
import { LOG_ORIGIN, LogOrigin } from './log-origin.ts'
import { LogShape, type SnapshotId } from './log-shape.ts'
import { DamagedMetadataLog, MetadataLogError } from './metadata-log-error.ts'
import { QUORUM_STATE, readQuorumState, writeQuorumState } from './quorum-state.ts'
import type { DurableVote } from './raft-actions.ts'
import { type MetadataBatch, metadataBatches } from './record-batches.ts'
import { type SnapshotContent, SnapshotFiles } from './snapshot-files.ts'

/**
 * Topic id of the metadata log in every cluster, as in Kafka: the reserved UUID with the value 1.
 */
const METADATA_TOPIC_ID = Buffer.from('00000000000000000000000000000001', 'hex').toString(
  'base64url',
)
const READ_BYTES = 1 << 20
/**
 * The delay from a sync to the checkpoint of the recovery point. Until then, a start would take
 * damage in the synced part for an incomplete write.
 */
const CHECKPOINT_AFTER_MS = 100
const NO_VOTE: DurableVote = { epoch: 0, leaderId: -1, voted: undefined }

/** Limit on `persistMs`, so that a disk that hung once does not delay an election for as long. */
const MAX_PERSIST_MS = 5_000

export interface MetadataStorageOptions {
  readonly env: LogEnv
  readonly config: BrokerConfig
  /** The log directory that contains the metadata log, `__cluster_metadata-0`. */
  readonly directory: string
  readonly clusterId: string
  /** True if that directory has not changed since a `close` that resolved to true. */
  readonly wasClean?: boolean | undefined
  /** Called when the log has stored more, or has failed. */
  readonly onProgress: () => void
}

/** The metadata found on disk at the start. */
export interface StoredMetadata {
  readonly durable: DurableVote | undefined
  /** The id that replaces the log directory's in the quorum after a damaged log was set aside. */
  readonly ownDirectoryId: string | undefined
  readonly snapshot: ({ id: SnapshotId } & SnapshotContent) | undefined
  readonly shape: LogShape
  /** The batches that follow the snapshot. */
  readonly batches: readonly MetadataBatch[]
}

/** The metadata on disk: votes, log and snapshots. */
export class MetadataStorage {
  /** How long the last `persist` took. */
  persistMs = 0
  readonly snapshots: SnapshotFiles
  readonly origin: LogOrigin
  readonly #options: MetadataStorageOptions
  readonly #path: string
  #log: Log | undefined
  #home: OwnCheckpoints | undefined
  /** True if the files are clean. `close` resolves to this if the log is not open. */
  #isClean: boolean
  #durable: DurableVote | undefined
  #isClosed = false
  #timer: Timer | undefined
  #checkpoint: Promise<void> | undefined
  #checkpointedOffset = 0
  #hasNewCommit = false
  #ownDirectoryId: string | undefined

  constructor(options: MetadataStorageOptions) {
    const { disk, clock, logger } = options.env
    this.#options = options
    this.#isClean = options.wasClean ?? false
    this.#path = join(options.directory, CLUSTER_METADATA_FOLDER)
    this.snapshots = new SnapshotFiles({ disk, clock, logger, directory: this.#path })
    this.origin = new LogOrigin(disk, this.#path)
  }

  get log(): Log {
    if (this.#log === undefined) throw new TypeError('the metadata log is not open')
    return this.#log
  }

  get isOpen(): boolean {
    return this.#log !== undefined
  }

  /** Opens the log, and reads what a start needs. Throws `MetadataLogError`. */
  async read(nodeId: number, isAlone: boolean): Promise<StoredMetadata> {
    const durable = await this.prepare()
    this.#durable = durable
    const { snapshot, shape } = await this.open(
      durable !== undefined && durable.leaderId !== nodeId,
    )
    const batches: MetadataBatch[] = []
    shape.history.entries = snapshot?.epochs ?? []
    shape.storedHighWatermark = Math.min(this.#home?.committedOffset ?? 0, shape.endOffset)
    for await (const batch of this.#batches(snapshot?.id.endOffset ?? 0)) {
      // No checksum covers a batch's epoch, and with a wrong one an outdated log could win an
      // election.
      if (!isAlone && leaderEpochOf(batch.bytes, 0) !== shape.epochAt(batch.baseOffset)) {
        throw this.#damaged(`offset ${batch.baseOffset} has another epoch than its checkpoint`)
      }
      shape.history.appended(batch.epoch, batch.baseOffset, epochIdOf(batch))
      batches.push(batch)
    }
    return { durable, ownDirectoryId: this.#ownDirectoryId, snapshot, shape, batches }
  }

  /**
   * Moves the log and the snapshots to a new folder, and returns its path. The new id is stored
   * first, so that no crash leaves the former voter with less than it has acknowledged.
   */
  async setAside(ownDirectoryId: string): Promise<string> {
    const { env, directory } = this.#options
    const log = this.#log
    this.#log = undefined
    await this.#endCheckpoints()
    await log?.abandon()
    this.#ownDirectoryId = ownDirectoryId
    await this.persist(this.#durable ?? NO_VOTE)
    const unique = Buffer.from(ownDirectoryId, 'base64url').toString('hex')
    const folder = join(directory, strayFolderName(CLUSTER_METADATA_FOLDER, unique))
    env.disk.makeDirectory(folder)
    for (const { name } of env.disk.list(this.#path).filter(isLogFile)) {
      if (name === QUORUM_STATE || name === LOG_ORIGIN) continue
      env.disk.rename(join(this.#path, name), join(folder, name))
    }
    for (const path of [directory, folder, this.#path]) await env.disk.syncDirectory(path)
    this.origin.beginsWith(undefined)
    return folder
  }

  #damaged(reason: string): DamagedMetadataLog {
    return new DamagedMetadataLog(`${this.#path} is damaged: ${reason}`)
  }

  /**
   * Creates the directory and returns the persisted vote, if any. Throws `MetadataLogError` if it
   * belongs to another cluster.
   */
  async prepare(): Promise<DurableVote | undefined> {
    const { env, directory, clusterId } = this.#options
    env.disk.prioritize?.(this.#path)
    const state = readQuorumState(env.disk, this.#path)
    if (state === undefined) {
      // The folder's name is made durable before anything is stored in it.
      env.disk.makeDirectory(this.#path)
      await env.disk.syncDirectory(directory)
      return undefined
    }
    if (state.clusterId !== clusterId) {
      throw new MetadataLogError(
        `${this.#path} belongs to the cluster ${state.clusterId}, this node to ${clusterId} (see its meta.properties)`,
      )
    }
    this.#ownDirectoryId = state.ownDirectoryId
    const { leaderEpoch: epoch, leaderId, votedId: id, votedDirectoryId: directoryId } = state
    return { epoch, leaderId, voted: id === -1 ? undefined : { id, directoryId } }
  }

  /** Resolves when the vote is durable. */
  async persist({ epoch, leaderId, voted }: DurableVote): Promise<void> {
    const { env, clusterId } = this.#options
    const startMs = env.clock.monotonicMs()
    await writeQuorumState(env.disk, this.#path, {
      clusterId,
      leaderId,
      leaderEpoch: epoch,
      votedId: voted?.id ?? -1,
      votedDirectoryId: voted?.directoryId ?? '',
      ownDirectoryId: this.#ownDirectoryId,
    })
    this.persistMs = Math.min(env.clock.monotonicMs() - startMs, MAX_PERSIST_MS)
  }

  /**
   * Opens the log and reads the latest snapshot. After a crash while a snapshot replaced the log,
   * the log may not continue where the snapshot ends. If `isReplaceable` is true, other nodes have
   * all of it, and it is then restarted. Throws `MetadataLogError` if the log is damaged.
   */
  async open(isReplaceable: boolean): Promise<Pick<StoredMetadata, 'snapshot' | 'shape'>> {
    let log = await this.#openLog()
    this.origin.read()
    const snapshot = this.snapshots.readNewest()
    if (snapshot !== undefined && isReplaceable && !continues(log, snapshot.id)) {
      log = await this.#reopenAt(log, snapshot.id)
    }
    this.#log = log
    const start = snapshot?.id.endOffset ?? 0
    if (log.logStartOffset > start || log.logEndOffset < start) {
      throw this.#damaged(
        `records from offset ${start} on are needed, ` +
          `those from ${log.logStartOffset} to ${log.logEndOffset} are there`,
      )
    }
    return { snapshot, shape: this.#shapeOf(log, snapshot?.id) }
  }

  /** Yields the batches from `start` on, in order and without gaps. */
  async *#batches(start: number): AsyncGenerator<MetadataBatch> {
    const { log } = this
    let offset = start
    while (offset < log.logEndOffset) {
      const slice = await this.#read(log, offset)
      for (const batch of metadataBatches(Buffer.concat(slice.chunks), this.#path)) {
        // A read starts with a whole batch, which the snapshot may cover already.
        if (batch.endOffset <= start) continue
        if (batch.baseOffset !== offset) {
          throw this.#damaged(`offset ${batch.baseOffset} follows where ${offset} should`)
        }
        if (offset === 0) this.origin.beginsWith(batch.bytes)
        offset = batch.endOffset
        yield batch
      }
    }
  }

  append(batch: Buffer, source: AppendOrigin, epoch: number): AppendResult {
    if (this.log.logEndOffset === 0) this.origin.beginsWith(batch)
    return this.log.append(batch, source, epoch)
  }

  /** Takes the offset below which the log is committed, for the next checkpoint. */
  noteCommitted(offset: number): void {
    if (this.#home === undefined || this.#home.committedOffset === offset) return
    this.#home.committedOffset = offset
    this.#hasNewCommit = true
    this.#scheduleCheckpoint()
  }

  /** Replaces the log with the snapshot: everything before and after it is discarded. */
  async replaceLog(id: SnapshotId): Promise<void> {
    const { log } = this
    this.#log = undefined
    this.origin.beginsWith(undefined)
    const { clock, logger } = this.#options.env
    while (this.#log === undefined) {
      try {
        this.#log = await this.#reopenAt(log, id)
      } catch (error) {
        if (!lacksDescriptor(error)) throw error
        logger.warn({ err: error }, 'the metadata log could not be replaced; will retry')
        await pause(clock, RETRY_MS)
        if (this.#isClosed) throw error
      }
    }
  }

  /**
   * Drops the part of the log that the older snapshot covers, or the one that ends at `atLeast`.
   * Returns that snapshot, at whose end the log now starts, or undefined if nothing was dropped.
   * `keptFrom` is for `SnapshotFiles.prune`.
   */
  async dropPrefix(atLeast = 0, keptFrom?: number): Promise<SnapshotId | undefined> {
    const neededFrom = Math.max(atLeast, await this.snapshots.prune(keptFrom))
    const older = this.snapshots.list().find(({ endOffset }) => endOffset === neededFrom)
    if (older === undefined || neededFrom <= this.log.logStartOffset) return undefined
    try {
      await this.log.advanceLogStart(neededFrom)
    } catch (error) {
      // The snapshot may have used up the disk space. The next one allows more of the log to be
      // dropped.
      if (this.log.failed !== undefined) throw error
      if (this.log.logStartOffset < neededFrom) return undefined
    }
    return older
  }

  /** Resolves to true if the next start need not check the log. */
  async close(): Promise<boolean> {
    this.#isClosed = true
    await this.origin.idle()
    await this.#endCheckpoints()
    await this.#log?.close()
    return this.#log?.isClean ?? this.#isClean
  }

  async #reopenAt(log: Log, { endOffset }: SnapshotId): Promise<Log> {
    await this.#endCheckpoints()
    await log.abandon()
    await resetLog(this.#options.env, this.#path, endOffset)
    return this.#openLog()
  }

  #openLog(): Promise<Log> {
    const { env, config, onProgress } = this.#options
    const overrides = logConfigs(config)
    const home = new OwnCheckpoints(env, this.#path)
    this.#home = home
    const hints = home.read(this.#isClean)
    this.#isClean = false
    // What `Log.open` recovers is durable when it returns, even if it was not when the process
    // died.
    return Log.open({
      context: makeContext(env),
      home,
      hints,
      directory: this.#path,
      topic: CLUSTER_METADATA_TOPIC,
      partition: 0,
      topicId: METADATA_TOPIC_ID,
      config: () => config.topicConfig(overrides),
      flushPolicy: () => 'sync',
      onProgress: () => {
        this.#scheduleCheckpoint()
        onProgress()
      },
    })
  }

  #scheduleCheckpoint(): void {
    const log = this.#log
    if (!log?.isOpen) return
    if (log.recoveryPoint === this.#checkpointedOffset && !this.#hasNewCommit) return
    this.#timer ??= this.#options.env.clock.after(CHECKPOINT_AFTER_MS, () => {
      this.#checkpointedOffset = log.recoveryPoint
      this.#hasNewCommit = false
      this.#checkpoint = log.checkpoints.noteRecoveryPoint().then(() => {
        this.#timer = undefined
        this.#scheduleCheckpoint()
      })
    })
  }

  /** Ends the checkpoints of the recovery point. Must precede closing or replacing the log. */
  async #endCheckpoints(): Promise<void> {
    await this.#checkpoint
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #shapeOf(log: Log, newest: SnapshotId | undefined): LogShape {
    const shape = new LogShape()
    let offset = log.logStartOffset
    const first = this.snapshots.list().find(({ endOffset }) => endOffset === offset)
    // Without that snapshot the epoch of the first record serves as well.
    const epoch = first?.epoch ?? Math.max(0, log.epochAt(offset))
    shape.beginsAt({ endOffset: offset, epoch })
    // The snapshot of an empty log only names the first voters. New replicas get all records
    // instead.
    if (newest !== undefined && newest.endOffset > 0) shape.snapshot = newest
    while (offset < log.logEndOffset) {
      const epoch = log.epochAt(offset)
      const { endOffset } = log.endOffsetForEpoch(epoch)
      if (endOffset <= offset) throw this.#damaged(`offset ${offset} has no epoch`)
      shape.appended(epoch, endOffset - offset)
      offset = endOffset
    }
    shape.durableOffset = shape.endOffset
    return shape
  }

  async #read(log: Log, offset: number): Promise<LogSlice> {
    let reason = 'nothing to read'
    try {
      const slice = await log.read(offset, READ_BYTES, log.logEndOffset, true)
      if (slice.nextOffset > offset) return slice
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      reason = error.message
    }
    throw new DamagedMetadataLog(`${this.#path} is damaged at offset ${offset}: ${reason}`)
  }
}

/**
 * Returns the topic configs of the metadata log. Segments are no larger than the bytes between two
 * snapshots, so that the log before a snapshot can be dropped.
 */
function logConfigs(config: BrokerConfig): ReadonlyMap<string, string> {
  const segmentBytes = Math.min(
    config.get('metadata.log.segment.bytes'),
    config.get('metadata.log.max.record.bytes.between.snapshots'),
  )
  return new Map([
    ['cleanup.policy', 'delete'],
    // Nothing reads what a snapshot has replaced.
    ['file.delete.delay.ms', '0'],
    ['retention.ms', '-1'],
    ['retention.bytes', '-1'],
    ['segment.bytes', String(segmentBytes)],
    ['segment.ms', String(config.get('metadata.log.segment.ms'))],
  ])
}

/**
 * Reports whether the log continues the snapshot: it starts after the snapshot's last record, or
 * contains the same one.
 */
function continues(log: Log, { endOffset, epoch }: SnapshotId): boolean {
  if (log.logEndOffset < endOffset) return false
  return log.logStartOffset >= endOffset || log.epochAt(endOffset - 1) === epoch
}
