import { foldName } from '../../engine/quoting.ts'
import { childOf, childrenOf, type SyntaxNode, textsOf } from '../../engine/syntax-tree.ts'
import { OWN_PREFIX } from './topic-table.ts'

/**
 * The last column of each relation of the kind `rows`: the `index` in its batch, `slot`, `offset`
 * and `watermark` of the record that a row comes from, and the `weight`, which is -1 for a row that
 * is taken back. No `*` shows it.
 */
export const RECORD = `${OWN_PREFIX}_record`

/** A column in the changes of a keyed table, which lists the TOAST values that an update omits. */
export const UNCHANGED = `${OWN_PREFIX}_unchanged`

/**
 * A column in the changes of a keyed table: the record's key as JSON, by which a tombstone finds
 * its rows. It is NULL for a record without a key, and for a delete event that names its row.
 */
export const RECORD_KEY = `${OWN_PREFIX}_record_key`
/** Begins a `RECORD_KEY` that is the primary key. Only a tombstone has the JSON after this mark. */
export const OWN_KEY = '='

/** The `Role.part` of the column that has an operator's ROW_NUMBER(). */
export const RANK = -1

/** What the planner knows of a column's values. */
export interface Role {
  /**
   * `time` has the watermark, `clock` is a table's PROCTIME(), and `last` is `window_time`. `now` is
   * PROCTIME() in a SELECT, which only windows take for a clock, so that stored operators still fit.
   */
  readonly kind: 'time' | 'clock' | 'now' | 'start' | 'end' | 'last' | 'key'
  /** For a `key`: the name of the operator, and which of its keys this is, or `RANK`. */
  readonly operator?: string
  readonly part?: number
  /** The size of the window, for a `start`. A session has none, so its start is no bound. */
  readonly sizeMs?: number | undefined
  /** Whether the column is on the optional side of an outer join. */
  readonly mayBeNull?: boolean
}

export interface PlannedColumn {
  /** The name is undefined for an expression without an alias. */
  readonly name: string | undefined
  readonly role: Role | undefined
}

/** The result of a query, or a part of a FROM. */
export interface Relation {
  /**
   * A `table` is complete from the start. `rows` come with each batch of records, and `windows`
   * when they close. The query runs on each piece, and its result must not depend on their sizes.
   */
  readonly kind: 'table' | 'rows' | 'windows'
  /** Whether `rows` can be taken back. */
  readonly changes?: boolean | undefined
  readonly columns: readonly PlannedColumn[]
}

/** A table, or a subquery, in a FROM. */
export interface Item {
  readonly alias: string
  readonly columns: readonly PlannedColumn[]
  readonly hidden: readonly string[]
}

/** A FROM, or one side of a join. */
export interface Scope extends Relation {
  readonly items: readonly Item[]
}

/** Whether the column is a window bound: all rows with one value of it close together. */
export function isBound(role: Role | undefined): boolean {
  if (role === undefined || role.mayBeNull) return false
  return role.kind === 'start' ? role.sizeMs !== undefined : /end|last/.test(role.kind)
}

/** Whether the column is an event time: its value is above the watermark unless the row is late. */
export function isEventTime(role: Role | undefined): boolean {
  return /^(time|last)$/.test(role?.kind ?? '') && !role?.mayBeNull
}

export function areSameBound(left: Role | undefined, right: Role | undefined): boolean {
  return isBound(left) && isBound(right) && isSameRole(left, right)
}

export function isSameRole(left: Role | undefined, right: Role | undefined): boolean {
  return left?.kind !== 'key' && left?.kind === right?.kind && left?.sizeMs === right?.sizeMs
}

export function columnNamed(columns: readonly PlannedColumn[], name: string) {
  return columns.find((each) => each.name !== undefined && foldName(each.name) === foldName(name))
}

export function itemNamed({ items }: Scope, alias: string): Item | undefined {
  return items.find((item) => foldName(item.alias) === foldName(alias))
}

/** Finds a column by the parts of a reference, such as `o.ts`. */
export function columnIn(scope: Scope, names: readonly string[]): PlannedColumn | undefined {
  const [first, second, third] = names
  if (first === undefined || third !== undefined) return undefined
  if (second === undefined) return columnNamed(scope.columns, first)
  return columnNamed(itemNamed(scope, first)?.columns ?? [], second)
}

/** Returns the column of this scope that an expression names, or undefined for any other. */
export function columnOf(scope: Scope, expression: SyntaxNode | undefined) {
  return columnIn(scope, textsOf(expression, 'column_names'))
}

export function roleOf(scope: Scope, expression: SyntaxNode | undefined): Role | undefined {
  if (expression?.['type'] !== 'OPERATOR_COALESCE') return columnOf(scope, expression)?.role
  // In a full join, COALESCE of the same window bound of both sides is that bound.
  const [first, ...others] = childrenOf(expression, 'children').map((each) => roleOf(scope, each))
  const isSame = others.length > 0 && others.every((role) => isSameRole(role, first))
  return first && isSame ? { ...first, mayBeNull: false } : undefined
}

/** Splits a condition at each AND. */
export function conjunctsOf(condition: SyntaxNode | undefined): SyntaxNode[] {
  if (condition?.['type'] !== 'CONJUNCTION_AND') return condition ? [condition] : []
  return childrenOf(condition, 'children').flatMap(conjunctsOf)
}

/** Returns the two sides of each `=` among these conditions, in both orders. */
export function equalitiesOf(conditions: readonly SyntaxNode[]) {
  return conditions
    .filter(({ type }) => type === 'COMPARE_EQUAL' || type === 'COMPARE_NOT_DISTINCT_FROM')
    .flatMap((each) => {
      const [left, right] = [childOf(each, 'left'), childOf(each, 'right')]
      return [[left, right] as const, [right, left] as const]
    })
}

export interface Comparison {
  readonly lesser: SyntaxNode
  readonly greater: SyntaxNode
  readonly isStrict: boolean
}

/** Expresses a condition with `<` and `<=` alone. The list is empty if that cannot be done. */
export function comparisonsOf(condition: SyntaxNode): Comparison[] {
  const type = String(condition['type'])
  const below = (lesser: string, greater: string) => ({
    lesser: childOf(condition, lesser) ?? {},
    greater: childOf(condition, greater) ?? {},
    isStrict: type.endsWith('THAN'),
  })
  if (type === 'COMPARE_BETWEEN') return [below('lower', 'input'), below('input', 'upper')]
  if (type === 'COMPARE_EQUAL') return [below('left', 'right'), below('right', 'left')]
  if (type.startsWith('COMPARE_LESSTHAN')) return [below('left', 'right')]
  return type.startsWith('COMPARE_GREATERTHAN') ? [below('right', 'left')] : []
}

export function columnReference(...names: readonly string[]): SyntaxNode {
  return { class: 'COLUMN_REF', type: 'COLUMN_REF', alias: '', column_names: names }
}
