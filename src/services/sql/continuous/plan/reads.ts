import type { SqlText } from '../../engine/sql-text.ts'
import type { SyntaxNode } from '../../engine/syntax-tree.ts'
import { OWN_PREFIX, type TopicTable } from './topic-table.ts'
import type { WindowCall } from './window-call.ts'

/** The alias of a query whose rows pass through an operator with all their columns. */
export const WHOLE_ROWS = `${OWN_PREFIX}_rows`

/** What a part of a query reads. Windows and operators divide a query into such parts. */
export class Reads {
  readonly streams = new Set<TopicTable>()
  readonly tables = new Set<TopicTable>()
  readonly windows = new Set<PlannedWindow>()
  readonly operators = new Set<PlannedOperator>()
  hasJoin = false
  /** Whether this part can filter out a row, and yet let the row pass that it replaces. */
  hasFilter = false

  /** Moves everything to `other`, and returns `other`. */
  moveTo(other: Reads): Reads {
    const move = <Item>(from: Set<Item>, to: Set<Item>) => {
      for (const item of from) to.add(item)
      from.clear()
    }
    move(this.streams, other.streams)
    move(this.tables, other.tables)
    move(this.windows, other.windows)
    move(this.operators, other.operators)
    other.hasJoin ||= this.hasJoin
    other.hasFilter ||= this.hasFilter
    this.hasJoin = false
    this.hasFilter = false
    return other
  }

  /** Whether any rows come from windows, also through operators. */
  get isAfterWindows(): boolean {
    const inputs = [...this.operators].flatMap((operator) => operator.inputs)
    return this.windows.size > 0 || inputs.some(({ reads }) => reads.isAfterWindows)
  }
}

export interface PlannedWindow {
  /** The name of the view that the query reads in place of the window function. */
  readonly name: string
  readonly call: WindowCall
  readonly input: SyntaxNode
  readonly isOfWindows: boolean
  /** Whether the window's time is PROCTIME(). */
  readonly isByClock: boolean
  readonly reads: Reads
}

/** A step of a query that keeps state for each key, and gives rows as its input arrives. */
export interface PlannedOperator {
  /** The prefix of the names of the operator's tables and views in DuckDB. */
  readonly name: string
  readonly spec: OperatorSpec
  readonly inputs: readonly OperatorInput[]
  /** The names of the columns that the operator computes. */
  readonly results: readonly string[]
  /** The text that errors about this operator point into. */
  readonly sql: SqlText
  readonly at: number
  /** The largest ROW_NUMBER() that a condition further out lets pass. */
  limit: number
  /** This is `hidden` if only the limit uses the row number, and undefined until that is known. */
  rank?: 'used' | 'hidden'
  /** Whether the operator may replace a row by another with its key, without a retraction. */
  upserts: boolean
  /** Whether the time to live applies to the operator's keys. */
  forgets: boolean
}

export interface OperatorInput {
  /** A `SELECT *` with a FROM and maybe a WHERE, in which the expressions here are valid. */
  readonly select: SyntaxNode
  readonly reads: Reads
  readonly changes: boolean
  /** The aliases in that FROM whose columns pass through the operator. */
  readonly items: readonly string[]
  readonly keys: readonly SyntaxNode[]
  readonly time?: SyntaxNode | undefined
  /** In a join, a row of this input can have a partner only if all these conditions are true. */
  readonly conditions?: readonly SyntaxNode[]
}

/** Bounds the right time minus the left of an interval join by a sum of intervals. */
export interface TimeBound {
  readonly isUpper: boolean
  readonly isStrict: boolean
  readonly terms: readonly { readonly sign: number; readonly interval: SyntaxNode }[]
}

export type OperatorSpec =
  | { readonly kind: 'aggregate'; readonly calls: readonly SyntaxNode[] }
  | { readonly kind: 'distinct' }
  /** Turns upserts and tombstones into changes with the former row. */
  | { readonly kind: 'upserts' }
  /** Keeps the values of volatile calls for each row. Without keys, the whole row is the key. */
  | { readonly kind: 'given'; readonly calls: readonly SyntaxNode[] }
  | { readonly kind: 'top'; readonly orders: readonly SyntaxNode[]; readonly lastWins: boolean }
  | { readonly kind: 'over'; readonly calls: readonly SyntaxNode[]; readonly isByClock: boolean }
  | {
      readonly kind: 'join'
      /** For each side, whether a row without a partner is kept. */
      readonly isOuter: readonly boolean[]
      /** The bounds of an interval join. Any other join has none. */
      readonly bounds: readonly TimeBound[]
    }

export function followsWatermark({ spec }: PlannedOperator): boolean {
  return spec.kind === 'over' ? !spec.isByClock : spec.kind === 'join' && spec.bounds.length > 0
}

/**
 * Rows are stored if a replay could not rebuild them: a session may outlast the retention, and
 * tables, operators, closed windows and the clock change.
 */
export function storesRows({ call, isOfWindows, isByClock, reads }: PlannedWindow): boolean {
  const hasState = reads.tables.size + reads.operators.size > 0
  return call.spec.kind === 'session' || isOfWindows || isByClock || hasState
}
