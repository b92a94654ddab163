import { foldName } from '../../engine/quoting.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import { childOf, childrenOf, type SyntaxNode, textsOf } from '../../engine/syntax-tree.ts'
import { functionName } from '../../engine/trees.ts'
import { placeOf, unboundedState } from './refusals.ts'
import {
  columnNamed,
  columnOf,
  isBound,
  itemNamed,
  type PlannedColumn,
  RECORD,
  type Relation,
  roleOf,
  type Scope,
} from './relation.ts'

/** Returns all nodes in the expressions of a SELECT, except those inside subqueries. */
export function expressionsOf(select: SyntaxNode): SyntaxNode[] {
  const found: SyntaxNode[] = []
  const visit = (node: SyntaxNode, ...skipped: readonly string[]) => {
    for (const key of Object.keys(node).filter((each) => !skipped.includes(each))) {
      for (const child of [childOf(node, key) ?? [], childrenOf(node, key)].flat()) {
        found.push(child)
        visit(child, 'subquery')
      }
    }
  }
  visit(select, 'from_table', 'cte_map')
  return found
}

export function selectedColumns(select: SyntaxNode, scope: Scope): PlannedColumn[] {
  return childrenOf(select, 'select_list').flatMap((item) => {
    if (item['class'] === 'STAR') return starColumns(item, scope)
    const name = String(item['alias']) || textsOf(item, 'column_names').at(-1)
    const isNow = functionName(item) === 'flink_proctime' && scope.kind === 'rows' && !scope.changes
    return [{ name, role: isNow ? { kind: 'now' } : roleOf(scope, item) }]
  })
}

/** Changes a `*` so that it leaves out the columns that the engine has added. */
export function hideColumns(star: SyntaxNode, scope: Scope): void {
  const items = star['relation_name']
    ? [itemNamed(scope, String(star['relation_name']))]
    : scope.items
  const hidden = items.flatMap((item) => item?.hidden ?? [])
  star['exclude_list'] = [...new Set([...textsOf(star, 'exclude_list'), ...hidden])]
}

/** Changes each `*` of a SELECT whose FROM has become the output of an operator. */
export function hideOperatorColumns(select: SyntaxNode, scope: Scope): void {
  for (const star of expressionsOf(select).filter((each) => each['class'] === 'STAR')) {
    star['exclude_list'] = textsOf(star, 'exclude_list').filter((name) => name !== RECORD)
    hideColumns(star, scope)
  }
}

/** Whether a clause combines rows only within a window, or across the whole stream. */
type ClauseScope = 'window' | 'stream' | undefined

export function isAggregate(node: SyntaxNode, aggregates: ReadonlySet<string>): boolean {
  return node['class'] === 'FUNCTION' && aggregates.has(foldName(String(node['function_name'])))
}

/** Returns the reach of the clauses of a SELECT over a stream, in the order in which they apply. */
export function reachOf(
  select: SyntaxNode,
  scope: Scope,
  aggregates: ReadonlySet<string>,
): Record<'group' | 'over' | 'distinct' | 'order', ClauseScope> {
  const columns = selectedColumns(select, scope)
  const isBoundKey = (key: SyntaxNode | undefined) => {
    const position = Number(childOf(key, 'literal')?.['text'])
    const [name = '', more] = textsOf(key, 'column_names')
    const isOutput = more === undefined && columnOf(scope, key) === undefined
    const output = columns[position - 1] ?? (isOutput ? columnNamed(columns, name) : undefined)
    return isBound(output?.role ?? roleOf(scope, key))
  }
  const expressions = expressionsOf(select)
  const overs = expressions.filter((node) => node['class'] === 'WINDOW')
  const hasBound = columns.some(({ role }) => isBound(role))
  const distinct = modifierOf(select, 'DISTINCT_MODIFIER')
  const targets = childrenOf(distinct, 'distinct_on_targets')
  const keys = childrenOf(select, 'group_expressions')
  const isByAll = select['aggregate_handling'] === 'FORCE_AGGREGATES'
  const aggregate = expressions.find((node) => isAggregate(node, aggregates))
  const having = childOf(select, 'having')
  const isGrouped = isByAll || (aggregate ?? keys[0] ?? having) !== undefined
  const sets: unknown[] = Array.isArray(select['group_sets']) ? select['group_sets'] : []
  const isApart = (set: unknown) => Array.isArray(set) && set.some((at) => isBoundKey(keys[at]))
  const reach = (isThere: unknown, isInWindow: boolean): ClauseScope =>
    isThere ? (isInWindow ? 'window' : 'stream') : undefined
  return {
    group: reach(isGrouped, isByAll ? hasBound : sets.length > 0 && sets.every(isApart)),
    over: reach(
      overs[0],
      overs.every((over) => childrenOf(over, 'partitions').some(isBoundKey)),
    ),
    distinct: reach(distinct, targets.length > 0 ? targets.some(isBoundKey) : hasBound),
    order: reach(
      modifierOf(select, 'ORDER_MODIFIER') &&
        (scope.kind === 'rows' || modifierOf(select, 'LIMIT_MODIFIER')),
      false,
    ),
  }
}

/** Whether this is `SELECT *, … OVER (…)` of one stream, whose `*` uses no column by itself. */
export function onlyAddsOver(
  select: SyntaxNode,
  scope: Scope,
  aggregates: ReadonlySet<string>,
): boolean {
  const [first] = childrenOf(select, 'select_list')
  const isPlain = first?.['class'] === 'STAR' && expressionsOf(first).length === 0
  const { over, ...others } = reachOf(select, scope, aggregates)
  const isAlone = scope.kind === 'rows' && scope.items.length === 1
  return isPlain && isAlone && over === 'stream' && !Object.values(others).some(Boolean)
}

/** Throws `SqlError` for a LIMIT over a stream, and for an ORDER BY that is not by window. */
export function checkOrder(sql: SqlText, query: SyntaxNode, { columns }: Relation): void {
  const order = modifierOf(query, 'ORDER_MODIFIER')
  const [first] = childrenOf(order, 'orders')
  const key = childOf(first, 'expression')
  const column =
    columns[Number(childOf(key, 'literal')?.['text']) - 1] ??
    columnNamed(columns, textsOf(key, 'column_names').at(-1) ?? '')
  const advice = 'For the first rows of each window, filter by ROW_NUMBER() OVER'
  const topN = `${advice} (PARTITION BY window_start, window_end ORDER BY …)`
  if (order !== undefined && (first?.['type'] === 'DESCENDING' || !isBound(column?.role))) {
    throw unboundedState(sql, placeOf(sql, order), `ORDER BY of a stream needs a LIMIT. ${topN}`)
  }
  const limit = childrenOf(query, 'modifiers').find(({ type }) => /^LIMIT/.test(String(type)))
  if (limit !== undefined) {
    throw unboundedState(
      sql,
      placeOf(sql, limit),
      `LIMIT of a stream needs a SELECT with ORDER BY. ${topN}`,
    )
  }
}

export function modifierOf(query: SyntaxNode, type: string): SyntaxNode | undefined {
  return childrenOf(query, 'modifiers').find((each) => each['type'] === type)
}

function starColumns(star: SyntaxNode, scope: Scope): PlannedColumn[] {
  const alias = String(star['relation_name'])
  const { columns = [] } = (alias ? itemNamed(scope, alias) : scope) ?? {}
  const qualified = childrenOf(star, 'qualified_exclude_list').map(({ column }) => String(column))
  const excluded = [...textsOf(star, 'exclude_list'), ...qualified].map(foldName)
  const replaced = childrenOf(star, 'replace_list').map(({ key }) => foldName(String(key)))
  // What a pattern or RENAME selects is not worked out here, so no column keeps its role.
  const isKnown = !childOf(star, 'expr') && childrenOf(star, 'rename_list').length === 0
  return columns
    .filter(({ name = '' }) => !excluded.includes(foldName(name)))
    .map(({ name, role }) => ({
      name,
      role: isKnown && !replaced.includes(foldName(name ?? '')) ? role : undefined,
    }))
}
