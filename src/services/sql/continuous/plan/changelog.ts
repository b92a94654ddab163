// Fits a result whose rows change to its target.
import { foldName } from '../../engine/quoting.ts'
import { childrenOf, nodesIn, type SyntaxNode, textsOf } from '../../engine/syntax-tree.ts'
import type { OperatorPlanner, QueryPart } from './operator-planner.ts'
import { RANK, RECORD, type Relation } from './relation.ts'
import type { Sink } from './sink.ts'

/**
 * Makes sure that the result has one row at most for each key of the target, since a tombstone
 * would otherwise delete them all. Returns whether it then has only upserts and deletes.
 */
export function planUpserts(
  place: QueryPart,
  operators: OperatorPlanner,
  query: SyntaxNode,
  relation: Relation,
  keyColumns: readonly number[],
): boolean {
  const { reads } = place
  const [operator, another] = reads.operators
  if (
    operator &&
    !another &&
    reads.streams.size === 0 &&
    /aggregate|upserts|top/.test(operator.spec.kind)
  ) {
    const needed = [...(operator.inputs[0]?.keys.keys() ?? [])]
    if (operator.spec.kind === 'top' && operator.limit > 1) needed.push(RANK)
    const parts = keyColumns.map((index) => relation.columns[index]?.role?.part)
    if (needed.every((part) => parts.includes(part))) {
      operator.upserts = !reads.hasFilter && !reads.hasJoin && !parts.includes(undefined)
      return operator.upserts
    }
  }
  // As in Flink, the newest row stands for its key.
  const spec = { kind: 'top', orders: [], lastWins: true } as const
  const newest = operators.wrap(place, query, relation, spec, keyColumns).operator
  newest.limit = 1
  newest.upserts = true
  return true
}

/**
 * Returns the nodes of a planned query whose values are never taken back, because the target
 * replaces or deletes its row by the key alone. `upserts` is the result of `planUpserts`.
 */
export function replacedNodes(
  query: SyntaxNode,
  { columns }: Relation,
  { keyColumns }: Sink,
  upserts: boolean,
): SyntaxNode[] {
  if (keyColumns === undefined) return []
  if (upserts) return nodesIn(query)
  const items = childrenOf(query, 'select_list')
  const used = new Set(
    nodesIn(query).flatMap((node) => textsOf(node, 'column_names').map(foldName)),
  )
  const computedKeys = keyColumns.filter((index) => columns[index]?.role === undefined)
  // A `*` shifts the positions of the items after it.
  if (computedKeys.length > 0 && items.some((item) => item['class'] === 'STAR')) return []
  return nodesIn(
    items.filter(({ alias }, at) => !computedKeys.includes(at) && !used.has(foldName(`${alias}`))),
  )
}

/**
 * Wraps a query of `count` columns in one that adds the kind of each change, such as `+I`. A
 * retraction and the row after it are an update, if they have the same cause and key.
 */
export function changelogSql(
  query: string,
  count: number,
  keyColumns: readonly number[] | undefined,
  upserts: boolean,
): string {
  const names = Array.from({ length: count }, (_, index) => `c${index}`).join(', ')
  const from = `FROM (${query}) AS result(${names})`
  const isAdded = `${RECORD}.weight > 0`
  if (upserts) return `SELECT ${names}, CASE WHEN ${isAdded} THEN '+U' ELSE '-D' END ${from}`
  const cause = [
    `${RECORD}.slot`,
    `${RECORD}."offset"`,
    ...(keyColumns ?? []).map((index) => `c${index}`),
  ].join(', ')
  const isPair = (neighbour: string) =>
    `${neighbour}(row(${isAdded}, ${cause})) OVER () IS NOT DISTINCT FROM row(NOT ${isAdded}, ${cause})`
  const kind = `CASE WHEN ${isAdded} THEN if(${isPair('lag')}, '+U', '+I') ELSE if(${isPair('lead')}, '-U', '-D') END`
  return `SELECT ${names}, ${kind} AS kind ${from} ${keyColumns ? "QUALIFY kind <> '-U'" : ''}`
}
