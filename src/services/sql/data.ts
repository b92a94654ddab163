// The responses of the SQL routes. The console's page and `ottla query` use the same types.
import type { Notice } from '../notices/notice.ts'

export type Cell = null | boolean | number | string | Cell[] | { [name: string]: Cell }

export interface Column {
  readonly name: string
  /** The name of the type in SQL. */
  readonly type: string
}

export interface ResultData {
  readonly columns: readonly Column[]
  /** A number that JavaScript would round is a string. */
  readonly rows: readonly (readonly Cell[])[]
  /** Whether there are more rows than these. */
  readonly isTruncated: boolean
  /** Remarks on the result, such as the number of unreadable records. */
  readonly notices: readonly string[]
}

export interface ReadingData {
  readonly topic: string
  readonly read: number
  readonly total: number
}

export interface ErrorData {
  /** The HTTP status. */
  readonly error_code: number
  /** The message begins with the line and column, if the error has them. */
  readonly message: string
  readonly line?: number | undefined
  readonly column?: number | undefined
}

/** A line of a streamed answer. The last one has the result or the error. */
export type EventData =
  | { readonly progress: ReadingData | null }
  | { readonly result: ResultData }
  | { readonly error: ErrorData }

export type Counts = Readonly<Record<'read' | 'written' | 'late' | 'unreadable', number>>

/** What the worker of a continuous query reports. */
export type Progress = {
  readonly watermark: number | null
  /** A partition without new records that holds the watermark back. */
  readonly heldBy: string | null
  /** The number of records that the query has not read yet, or null while it does not run. */
  readonly lag: number | null
  readonly counts: Counts
  /** The size of the query's state, in memory and on disk. */
  readonly stateBytes: number | null
  /** A temporary error that the query waits out, such as a partition without a leader. */
  readonly problem: string | null
  /** Says why the result may not be what the user expects. */
  readonly warning: string | null
  readonly lastUnreadable: string | null
}

/** What the console is told of a change to a query. */
export interface QueryOutcome {
  readonly state: QueryData['state']
  /** False if the query had this script already. */
  readonly isChanged: boolean
}

/** A continuous query. Times are in milliseconds since 1970. */
export interface QueryData extends Progress {
  readonly name: string
  readonly state:
    | 'starting'
    | 'running'
    | 'retrying'
    | 'finished'
    | 'stopping'
    | 'stopped'
    | 'unassigned'
  readonly node: number | string | null
  readonly pid: number | null
  /** A service of a release before 0.4.0 sends no notices. */
  readonly notices?: readonly Notice[]
  readonly restarts: number
  readonly lastError: { readonly message: string; readonly time: number } | null
  /** The owner is null for a query that `ottla query worker` runs. */
  readonly owner: string | null
  /** The same as `owner`. */
  readonly creator: string | null
  readonly createdAt: number
  readonly reads: readonly string[]
  readonly writes: readonly string[]
  readonly sql: string
}
