import { didYouMean } from '../../../../base/nearest.ts'
import type { SqlError } from '../../engine/sql-error.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import { nodesIn, type SyntaxNode } from '../../engine/syntax-tree.ts'

const FLINK = 'Flink can run such a query: `ottla sql --for flink FILE` prints the script for it'

/** Returns the error for a query that Ottla cannot run, with the advice to use Flink. */
export function unboundedState(sql: SqlText, at: number, reason: string): SqlError {
  return sql.errorAt(at, `${reason}. ${FLINK}.`)
}

/** Returns the index in `sql` of the first part of a tree that has a place. */
export function placeOf(
  sql: SqlText,
  tree: SyntaxNode | readonly SyntaxNode[] | undefined,
): number {
  const location = nodesIn(tree).find((node) => 'query_location' in node)?.['query_location']
  return sql.indexOfByte(Number(location)) ?? 0
}

export function undeclaredError(sql: SqlText, at: number, name: string, known: readonly string[]) {
  const advice =
    '; a continuous query needs CREATE TABLE, with the columns, for each topic it reads'
  return sql.errorAt(at, `the table ${name} is not declared${didYouMean(name, known, advice)}`)
}
