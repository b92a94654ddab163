import type { Database } from '../engine/database.ts'
import { QueryTypes } from '../engine/query-types.ts'
import { nodesIn, type SyntaxNode } from '../engine/syntax-tree.ts'
import { argumentsOf, functionName } from '../engine/trees.ts'

export const DIVIDES = /^(\/\/?|avg|mean)$/

/** Resolves to a notice if a query divides or averages a DECIMAL, which DuckDB does as a DOUBLE. */
export async function inexactDivisionIn(database: Database, query: SyntaxNode) {
  // To find a type can fail, which would abort a transaction of the user.
  const transactionId = async () => String(await database.rows('SELECT txid_current()'))
  const earlierId = await transactionId()
  if (earlierId === (await transactionId())) return undefined
  const types = new QueryTypes(database)
  types.add(query)
  for (const call of nodesIn(query).filter((node) => DIVIDES.test(functionName(node)))) {
    const operands = argumentsOf(call)
    const names: string[] = []
    for (const operand of operands) names.push((await types.typeOf(operand)) ?? '')
    // A literal such as 2.0 only keeps a division of integers from cutting off.
    const isOfDecimals = operands.some(
      (operand, at) => operand['class'] !== 'CONSTANT' && names[at]?.startsWith('DECIMAL'),
    )
    if (!isOfDecimals || !names.every((name) => /^DECIMAL|INT(EGER)?$/.test(name))) continue
    const wide = `DECIMAL(24, ${/,(\d+)/.exec(names[0] ?? '')?.[1] ?? 0})`
    const [written, dividend, divisor] =
      operands.length === 1 ? ['avg(x)', 'sum(x)', 'count(x)'] : ['x / y', 'x', 'y']
    const exact = `decimal_division(${dividend}::${wide}, ${divisor}, 10)`
    return `${written} of decimals is a DOUBLE, which can round to the wrong cent; ${exact} is exact`
  }
  return undefined
}
