import type { LeaderEpochs } from '../checkpoints/leader-epochs.ts'
import type { ProducerState } from '../producers/producer-state.ts'
import type { SnapshotFiles } from '../producers/snapshot-files.ts'
import type { RemotePart } from '../remote-part.ts'
import type { DamagedOffsets, OffsetRange } from '../scrub/damaged-offsets.ts'
import type { RemotePartFile } from '../segments/remote-part-file.ts'
import type { Segment } from '../segments/segment.ts'

export interface RecoveredLog {
  readonly segments: Segment[]
  /** The local log start offset, which ignores records in the bucket. */
  readonly logStartOffset: number
  readonly remotePart: RemotePart | undefined
  readonly remotePartFile: RemotePartFile
  readonly logEndOffset: number
  readonly epochs: LeaderEpochs
  readonly producers: ProducerState
  readonly damaged: DamagedOffsets
  /** The offsets before or between segments that have no batch, and are not damage. */
  readonly gaps: OffsetRange[]
  /** The log start offsets that are recorded as empty `.start` files in the folder. */
  readonly startMarkers: number[]
  /** True if the log has lost its end, so that new batches need a new segment. */
  readonly tailIsDamaged: boolean
  /**
   * Segments from this base offset on were checked and must be synced; infinity after a clean
   * shutdown.
   */
  readonly checkedFrom: number
  /** The size that the last segment had before its torn end was cut off; 0 if it had none. */
  readonly uncutBytes: number
  /** True if offsets are skipped above the recovery point. Replay would end there. */
  readonly hasOpenGap: boolean
  /**
   * The producer snapshots. If a full disk did not take one, the segments that it was made from are
   * kept, below the log start.
   */
  readonly snapshots: SnapshotFiles
  readonly hasKeyIndexFiles: boolean
}
