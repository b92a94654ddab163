// What the routes for SQL answer. The console's page and `ottla query` have the same types.

export type Cell = null | boolean | number | string | Cell[] | { [name: string]: Cell }

export interface Column {
  readonly name: string
  /** As SQL writes it. */
  readonly type: string
}

export interface ResultData {
  readonly columns: readonly Column[]
  /** A number that JavaScript would round is a string. */
  readonly rows: readonly (readonly Cell[])[]
  /** Whether there are more rows than these. */
  readonly isTruncated: boolean
  /** Such as the number of unreadable records. */
  readonly notices: readonly string[]
}

export interface ReadingData {
  readonly topic: string
  readonly read: number
  readonly total: number
}

export interface ErrorData {
  /** The status of HTTP. */
  readonly error_code: number
  /** Begins with line and column, if there are any. */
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
  /** Records that it has not read yet. Null while it does not run. */
  readonly lag: number | null
  readonly counts: Counts
  /** Of open windows and joined tables, in memory and on disk. */
  readonly stateBytes: number | null
  /** What it is waiting out, such as a partition without a leader. */
  readonly problem: string | null
  /** A doubt about values that it has read all the same. */
  readonly warning: string | null
  readonly lastUnreadable: string | null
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
  readonly restarts: number
  readonly lastError: { readonly message: string; readonly time: number } | null
  /** Null for a query of `ottla query worker`. */
  readonly owner: string | null
  /** The same as `owner`. */
  readonly creator: string | null
  readonly createdAt: number
  readonly reads: readonly string[]
  readonly writes: readonly string[]
  readonly sql: string
}
