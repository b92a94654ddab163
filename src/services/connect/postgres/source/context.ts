import type { Clock } from '../../../../env/env.ts'
import type { ConnectRecord } from '../../data/record.ts'
import type { SourceTopics } from '../../plugins/task.ts'
import type { TableHistory } from './history/table-history.ts'
import type { Offset } from './offset.ts'
import type { Progress } from './progress.ts'
import type { Sessions } from './sessions.ts'
import type { TableContext } from './table.ts'

export interface SourceContext extends TableContext {
  readonly clock: Clock
  readonly sessions: Sessions
  readonly progress: Progress
  readonly topics: SourceTopics
  readonly history: TableHistory
}

export interface Batch {
  readonly records: readonly ConnectRecord[]
  /** Undefined if no task could resume after this batch. */
  readonly offset: Offset | undefined
  readonly isSnapshot?: boolean
}
