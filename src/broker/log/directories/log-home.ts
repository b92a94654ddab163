import type { DiskError } from '../../../env/env.ts'
import type { EpochIdFile } from '../checkpoints/epoch-id-file.ts'
import type { LogBounds, LogSummary } from '../checkpoints/log-summary.ts'
import type { WriteAheadLog } from '../wal/write-ahead-log.ts'
import type { Ballast } from './ballast.ts'
import type { FreeSpace } from './free-space.ts'

/** What the directory that checkpoints a log needs to know of it. */
export interface CheckpointedLog {
  readonly topic: string
  readonly partition: number
  readonly sizeBytes: number
  readonly localLogStartOffset: number
  readonly recoveryPoint: number
  readonly checkpoints: {
    noteRecoveryPoint(): Promise<void>
    summary(bounds: LogBounds): LogSummary
  }
}

/** What a log needs from the directory that contains it. */
export interface LogHome {
  /** The write-ahead log. A standalone log has none, as no other log shares its syncs. */
  readonly wal?: WriteAheadLog | undefined
  /** The ids of leader epochs. The metadata log has them in its records instead. */
  readonly epochIds?: EpochIdFile
  /** A log adds itself here when it appends. */
  readonly activeLogs?: { add(log: CheckpointedLog): void }
  /** Called when a log gets an owner, and when one of its offsets has changed. */
  progressed?(log: CheckpointedLog): void
  /** The free space of the directory. A standalone log keeps no reserve. */
  readonly space?: FreeSpace
  readonly ballast?: Pick<Ballast, 'releaseForDeletion'>
  /**
   * Resolves once `offset` is durable as the local log start offset. If that fails, later
   * checkpoints have the start that the log has then.
   */
  persistLogStart(log: CheckpointedLog, offset: number): Promise<void>
  /**
   * Resolves once the recovery point is durable. After a restart, no batches are expected at or
   * above it.
   */
  persistRecoveryPoint(log: CheckpointedLog, offset: number): Promise<void>
  /** Resolves once a restart would continue compaction at `offset`. */
  noteCleaned?(log: CheckpointedLog, offset: number): Promise<void>
  /** Resolves once the summaries of the logs are durable as they are now. */
  persistSummaries?(): Promise<void>
  /** Called when the recovered content of the log is durable. */
  settled?(): Promise<void>
  /** Resolves once a restart would find the log empty, starting and ending at `offset`. */
  persistRestart(log: CheckpointedLog, offset: number): Promise<void>
  /** Called when the recovery point has advanced. */
  synced?(log: CheckpointedLog): void
  /** Records the offsets of a closed log. A directory that records all at once lacks it. */
  closed?(log: CheckpointedLog): Promise<void>
  /**
   * Called when the device has failed under a log. Reports it once for all logs, and takes the
   * other logs on it offline.
   */
  fail(error: DiskError): void
}
