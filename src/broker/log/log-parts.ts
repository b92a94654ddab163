import type { DamagedOffsets } from './damaged-offsets.ts'
import type { LeaderEpochs } from './leader-epochs.ts'
import type { LogContext } from './log-context.ts'
import type { LogFiles } from './log-files.ts'
import type { LogHome } from './log-home.ts'
import type { LogReader } from './log-reader.ts'
import type { LogWriter } from './log-writer.ts'
import type { ProducerState } from './producer-state.ts'
import type { SegmentChanges } from './segment-changes.ts'
import type { SegmentList } from './segment-list.ts'

/** The parts of a log that must agree about the offsets it contains. */
export interface LogParts {
  readonly context: LogContext
  readonly home: LogHome
  readonly segments: SegmentList
  readonly epochs: LeaderEpochs
  readonly damaged: DamagedOffsets
  readonly producers: ProducerState
  readonly files: LogFiles
  readonly writer: LogWriter
  readonly reader: LogReader
  readonly changes: SegmentChanges
}
