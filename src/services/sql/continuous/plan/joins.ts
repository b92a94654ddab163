import type { SqlText } from '../../engine/sql-text.ts'
import { childOf, type SyntaxNode, textsOf } from '../../engine/syntax-tree.ts'
import { placeOf, unboundedState } from './refusals.ts'
import {
  areSameBound,
  columnNamed,
  columnOf,
  conjunctsOf,
  equalitiesOf,
  type PlannedColumn,
  roleOf,
  type Scope,
} from './relation.ts'

/**
 * Returns the scope of a join. Throws `SqlError` if its rows would depend on how the input is split
 * into batches. `filters` are the conditions of the WHERE above the join.
 */
export function joinedScope(
  sql: SqlText,
  join: SyntaxNode,
  [left, right]: readonly [Scope, Scope],
  filters: readonly SyntaxNode[],
): Scope {
  const type = String(join['join_type'])
  const refuse = (reason: string) => unboundedState(sql, placeOf(sql, join), reason)
  const shared =
    join['ref_type'] === 'NATURAL'
      ? left.columns.flatMap(({ name = '' }) => (columnNamed(right.columns, name) ? [name] : []))
      : textsOf(join, 'using_columns')
  const streams = [left, right].filter(({ kind }) => kind !== 'table')
  const [stream, other] = streams
  if (stream !== undefined && !/^(REGULAR|NATURAL|CROSS|ASOF)$/.test(String(join['ref_type']))) {
    throw refuse('this kind of join is not supported for a stream')
  }
  if (other !== undefined) {
    const conditions = conjunctsOf(childOf(join, 'condition'))
    const hasBound =
      equalitiesOf(type === 'INNER' ? [...conditions, ...filters] : conditions).some(([a, b]) =>
        areSameBound(roleOf(left, a), roleOf(right, b)),
      ) ||
      shared.some((name) =>
        areSameBound(columnNamed(left.columns, name)?.role, columnNamed(right.columns, name)?.role),
      )
    if (!hasBound) throw refuse(ACROSS)
  } else if (stream !== undefined) {
    const allowed = stream === left ? /^(INNER|LEFT|SEMI|ANTI)$/ : /^(INNER|RIGHT)$/
    if (!allowed.test(type) || (stream === right && join['ref_type'] === 'ASOF')) {
      const reason = "a join that keeps a table's rows without a match would have to take rows back"
      throw refuse(`${reason}. Put the stream first, and use JOIN or LEFT JOIN`)
    }
  }
  const kind = stream?.kind ?? 'table'
  if (type === 'SEMI' || type === 'ANTI') return { ...left, kind }
  const isFull = type === 'FULL' || type === 'OUTER'
  const first = isFull || type === 'RIGHT' ? optional(left) : left
  const second = isFull || type === 'LEFT' ? optional(right) : right
  const isShared = (scope: Scope, column: PlannedColumn) =>
    shared.some((name) => columnNamed(scope.columns, name) === column)
  // A column of USING has the value of whichever side is there.
  const columns = [
    ...first.columns.map((column, at) => (isShared(first, column) && left.columns[at]) || column),
    ...second.columns.filter((column) => !isShared(second, column)),
  ]
  return { kind, changes: stream?.changes, columns, items: [...first.items, ...second.items] }
}

/** Whether the conditions say that a column of `table` equals something else, for each name. */
export function equatesAll(table: Scope, names: readonly string[], conditions: SyntaxNode[]) {
  const equated = equalitiesOf(conditions).map(([side]) => columnOf(table, side)?.name)
  return names.every((name) => equated.includes(name))
}

const BOUNDS = 'ON a.window_start = b.window_start AND a.window_end = b.window_end'
const ACROSS = `a join across windows needs endless state. Join them ${BOUNDS}`

/** Marks the columns of a scope as possibly NULL, for the optional side of an outer join. */
export function optional(scope: Scope): Scope {
  // Both lists must share each column object, since references are compared by identity.
  const copies = new Map<PlannedColumn, PlannedColumn>()
  const weakened = (columns: readonly PlannedColumn[]) =>
    columns.map((column) =>
      copies.getOrInsertComputed(column, () => ({
        ...column,
        role: column.role && { ...column.role, mayBeNull: true },
      })),
    )
  return {
    ...scope,
    columns: weakened(scope.columns),
    items: scope.items.map((item) => ({ ...item, columns: weakened(item.columns) })),
  }
}
