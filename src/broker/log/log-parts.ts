import type { LeaderEpochs } from './checkpoints/leader-epochs.ts'
import type { StoredBounds } from './checkpoints/stored-bounds.ts'
import type { LogHome } from './directories/log-home.ts'
import type { LogContext } from './log-context.ts'
import type { ProducerState } from './producers/producer-state.ts'
import type { LogReader } from './reading/log-reader.ts'
import type { DamagedOffsets } from './scrub/damaged-offsets.ts'
import type { LogFiles } from './segments/log-files.ts'
import type { SegmentChanges } from './segments/segment-changes.ts'
import type { SegmentList } from './segments/segment-list.ts'
import type { LogWriter } from './writing/log-writer.ts'

/** The parts of a log that must agree about the offsets it contains. */
export interface LogParts {
  readonly context: LogContext
  readonly home: LogHome
  readonly segments: SegmentList
  readonly epochs: LeaderEpochs
  readonly bounds: StoredBounds
  readonly damaged: DamagedOffsets
  readonly producers: ProducerState
  readonly files: LogFiles
  readonly writer: LogWriter
  readonly reader: LogReader
  readonly changes: SegmentChanges
}
