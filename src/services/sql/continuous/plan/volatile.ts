// A volatile expression, such as now() or UUID(), has another value each time it is computed. A row
// that is taken back would then differ from the row that was given, or pass other conditions.
import { foldName } from '../../engine/quoting.ts'
import { nodesIn, type SyntaxNode, textsOf } from '../../engine/syntax-tree.ts'
import { argumentsOf, functionName } from '../../engine/trees.ts'
import { columnOf, type Scope } from './relation.ts'
import { expressionsOf } from './select.ts'

const RANDOM = /^((flink_)?rand|random|uuid(v[47])?|gen_random_uuid)$/
const CLOCK =
  /^(now|today|ago|(get_)?current_(local)?(date|time|timestamp)|transaction_timestamp|flink_(proctime|watermark_of))$/
/** DuckDB parses these keywords as names of columns. */
const CLOCK_KEYWORD = /^(current_(date|time|timestamp)|localtime(stamp)?)$/
/** These functions read the clock if they have exactly this number of arguments. */
const CLOCK_WITH_ARGUMENTS = new Map(Object.entries({ age: 1, flink_unix_timestamp: 0 }))

export function isRandomFunction(name: string): boolean {
  return RANDOM.test(name)
}

export function hasVolatile(tree: unknown, scope: Scope): boolean {
  return nodesIn(tree).some((node) => isVolatileCall(node, scope))
}

/** Returns the outermost volatile calls in some clauses. A subquery with one counts as a call. */
export function volatileCallsIn(clauses: SyntaxNode, scope: Scope): SyntaxNode[] {
  const calls = expressionsOf(clauses).filter(
    (node) => isVolatileCall(node, scope) || hasVolatile(node['subquery'], scope),
  )
  const inner = new Set(calls.flatMap(expressionsOf))
  return calls.filter((call) => !inner.has(call))
}

/** Whether a node gives the current time, unless it is the name of a column. */
export function readsClock(node: SyntaxNode): boolean {
  const name = functionName(node)
  return (
    CLOCK_KEYWORD.test(foldName(textsOf(node, 'column_names').join('.'))) ||
    CLOCK.test(name) ||
    CLOCK_WITH_ARGUMENTS.get(name) === argumentsOf(node).length
  )
}

function isVolatileCall(node: SyntaxNode, scope: Scope): boolean {
  return RANDOM.test(functionName(node)) || (readsClock(node) && !columnOf(scope, node))
}
