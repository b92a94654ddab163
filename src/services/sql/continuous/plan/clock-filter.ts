import type { QueryTypes } from '../../engine/query-types.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import { nodesIn, type SyntaxNode } from '../../engine/syntax-tree.ts'
import { functionName } from '../../engine/trees.ts'
import { placeOf } from './refusals.ts'
import { readsClock } from './volatile.ts'

const CLOCK_FILTER =
  'this condition on the clock is checked only when a row arrives or changes, so a row does not ' +
  'leave or enter the result as time passes. Use a window, or compare the time when you read the result'

/** Resolves to the warning for a query whose result changes, if it compares with the clock. */
export async function clockWarningOf(query: SyntaxNode, sql: SqlText, types: QueryTypes) {
  const found = await clockFilterIn(query, types)
  return found && sql.errorAt(placeOf(sql, found), CLOCK_FILTER).message
}

/** Finds a comparison with the current time in a query, or the view or column that has one. */
function clockFilterIn(query: SyntaxNode, types: QueryTypes) {
  const isClock = async (node: SyntaxNode) => readsClock(node) && !(await types.isColumn(node))
  // A column of PROCTIME() is the time at which its row arrived, which stays true.
  const findNow = searchFor(
    types,
    async (node) => functionName(node) !== 'flink_proctime' && isClock(node),
  )
  return searchFor(types, async (node) => {
    if (!String(node['type']).startsWith('COMPARE_')) return false
    const hasProctime = nodesIn(node).some((each) => functionName(each) === 'flink_proctime')
    return hasProctime || (await findNow(node)) !== undefined
  })(query)
}

/** Returns a search for the first node of a tree that matches, or stands for what has a match. */
function searchFor(types: QueryTypes, matches: (node: SyntaxNode) => Promise<boolean>) {
  const searched = new Set<SyntaxNode>()
  const search = async (tree: SyntaxNode): Promise<SyntaxNode | undefined> => {
    if (searched.has(tree)) return undefined
    searched.add(tree)
    for (const node of nodesIn(tree)) {
      if (await matches(node)) return node
      const view = node['type'] === 'BASE_TABLE' ? types.queryOf(node) : undefined
      for (const origin of view ? [view] : await types.originsOf(node)) {
        if (await search(origin)) return node
      }
    }
    return undefined
  }
  return search
}
