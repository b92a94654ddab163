import type { DamagedOffsets, OffsetRange } from './damaged-offsets.ts'
import type { LeaderEpochs } from './leader-epochs.ts'
import type { ProducerState } from './producer-state.ts'
import type { RemotePart } from './remote-part.ts'
import type { Segment } from './segment.ts'
import type { SnapshotFiles } from './snapshot-files.ts'

/** The content of a log as found by recovery. */
export interface RecoveredLog {
  readonly segments: Segment[]
  /** The local one. */
  readonly logStartOffset: number
  readonly remotePart: RemotePart | undefined
  readonly logEndOffset: number
  readonly epochs: LeaderEpochs
  readonly producers: ProducerState
  readonly damaged: DamagedOffsets
  /** See `LogSummary`. */
  readonly gaps: OffsetRange[]
  /** Offsets of the files with `START_SUFFIX`. */
  readonly startMarkers: number[]
  /** True if the log has lost its end, so that new batches need a new segment. */
  readonly tailIsDamaged: boolean
  /**
   * Segments from this base offset on were checked and must be synced; infinity after a clean
   * shutdown.
   */
  readonly checkedFrom: number
  /**
   * If a full disk did not take one of them, the segments it was made from are kept, below the log
   * start.
   */
  readonly snapshots: SnapshotFiles
  readonly hasKeyIndexFiles: boolean
}
