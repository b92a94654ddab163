// A ROW_NUMBER() becomes a Top-N through a condition in an outer query, such as `n <= 3`.
import { childOf, childrenOf, type SyntaxNode, textsOf } from '../../engine/syntax-tree.ts'
import { integerOf } from '../../engine/trees.ts'
import type { OperatorPlanner } from './operator-planner.ts'
import type { PlannedOperator } from './reads.ts'
import { unboundedState } from './refusals.ts'
import { columnOf, comparisonsOf, conjunctsOf, itemNamed, roleOf, type Scope } from './relation.ts'
import { expressionsOf, selectedColumns } from './select.ts'

/** The largest N of a Top-N. One record can change the rank of this many rows. */
const MAX_TOP_ROWS = 10_000

/** Sets the N of each Top-N that the conditions limit. Returns those that do nothing else. */
export function applyLimits(
  operators: OperatorPlanner,
  scope: Scope,
  conditions: readonly SyntaxNode[],
): SyntaxNode[] {
  return conditions.filter((condition) =>
    comparisonsOf(condition).some(({ lesser, greater, isStrict }) => {
      const role = roleOf(scope, lesser)
      const [operator, limit] = [operators.rankedBy(role), integerOf(greater) - Number(isStrict)]
      if (operator === undefined || role?.mayBeNull || !(limit >= 0)) return false
      operator.limit = Math.min(operator.limit, Math.max(1, limit))
      return limit === 1 || comparisonsOf(condition).length === 1
    }),
  )
}

/** Applies a SELECT's limits, notes if it uses row numbers, and returns its other conditions. */
export function noteRowNumbers(
  operators: OperatorPlanner,
  select: SyntaxNode,
  scope: Scope,
): SyntaxNode[] {
  const conditions = conjunctsOf(childOf(select, 'where_clause'))
  const limits = applyLimits(operators, scope, conditions)
  const others = conditions.filter((condition) => !limits.includes(condition))
  const items = childrenOf(select, 'select_list')
  const expressions = expressionsOf({ ...select, where_clause: others })
  const usesAll = expressions.some((node) =>
    node['class'] === 'STAR'
      ? !items.includes(node) || node['expr'] || childrenOf(node, 'rename_list').length > 0
      : node['class'] === 'POSITIONAL_REFERENCE' ||
        itemNamed(scope, textsOf(node, 'column_names').join('\0')),
  )
  const inner = expressions.filter((node) => !items.includes(node))
  const columns = selectedColumns(select, scope)
  const passed = columns.map(({ role }) => role)
  const byAlias = expressions.filter((node) => !columnOf(scope, node))
  const used = [
    ...inner.map((node) => roleOf(scope, node)),
    ...byAlias.map((node) => roleOf({ ...scope, columns }, node)),
  ]
  for (const { role } of scope.columns) {
    const operator = operators.rankedBy(role)
    if (operator === undefined) continue
    if (usesAll || used.includes(role)) operator.rank = 'used'
    else if (!passed.includes(role)) operator.rank ??= 'hidden'
  }
  return others
}

/** Throws `SqlError` for a Top-N without an N. */
export function checkLimit({ spec, limit, sql, at }: PlannedOperator): void {
  if (spec.kind !== 'top' || limit <= MAX_TOP_ROWS) return
  if (limit < Infinity)
    throw unboundedState(sql, at, `a Top-N can have ${MAX_TOP_ROWS} rows at most`)
  const example = 'SELECT * FROM (SELECT *, ROW_NUMBER() OVER (…) AS place FROM …) WHERE place <= 3'
  throw sql.errorAt(at, `this ROW_NUMBER() needs a limit, as in ${example}`)
}
