// The lineage of a value: how it is computed from the fields of records, whatever its parts are
// named. It is kept as digests, so a view that uses a name twice does not double its size.
import { isObject } from '../../../../base/json/json.ts'
import { childrenOf, type SyntaxNode } from '../../engine/syntax-tree.ts'
import { argumentsOf, functionName } from '../../engine/trees.ts'
import { choicesOf } from './decimal-types.ts'
import { shortHash } from './digest.ts'

export interface Lineage {
  /** The digest of the expression without its conditions. */
  readonly digest: string
  /** The digests of what only decides which rows have this value, such as a NULLIF around it. */
  readonly conditions: readonly string[]
  /** The fields that it is computed from, such as `sales.amount`. */
  readonly fields: readonly string[]
}

/** These parts of an expression do not change a value that it gives. */
const IGNORED =
  /^(alias|query_location\w*|try_cast|filter(_expr)?|qualified_name|schema|catalog|subquery)$/
const COMMUTATIVE = /^[+*]$/
/** Begins the digest of a condition that only turns some values into a constant or NULL. */
export const GUARD = '?'

export function byDigest(left: Lineage, right: Lineage): number {
  return left.digest < right.digest ? -1 : 1
}

export function ofField(name: string): Lineage {
  return { digest: shortHash(name), conditions: [], fields: [name] }
}

export function combined(operation: string, operands: readonly Lineage[] = []): Lineage {
  return {
    digest: shortHash(JSON.stringify([operation, ...operands.map(({ digest }) => digest)])),
    conditions: distinct(operands.flatMap(({ conditions }) => conditions)),
    fields: distinct(operands.flatMap(({ fields }) => fields)),
  }
}

export function withConditions(value: Lineage, added: readonly Lineage[]): Lineage {
  const { conditions, fields } = combined('', [value, ...added])
  const all = distinct([...conditions, ...added.map(({ digest }) => digest)])
  return { digest: value.digest, conditions: all, fields }
}

/** Returns a digest that changes with any condition too. */
export function exactDigestOf({ digest, conditions }: Lineage): string {
  return shortHash([digest, ...conditions].join())
}

/**
 * Returns the lineage of an expression that is no column. `resolve` gives that of an operand, and
 * `others` are the operands that are no expressions in the tree, such as a subquery.
 */
export function ofExpression(
  node: SyntaxNode,
  resolve: (operand: SyntaxNode) => Lineage,
  others: readonly Lineage[],
): Lineage {
  // The error of a failing expression advises TRY, so that does not count.
  if (node['type'] === 'OPERATOR_TRY') return resolve(childrenOf(node, 'children')[0] ?? {})
  const found: SyntaxNode[] = []
  const operation = JSON.stringify(node, (key, value: unknown) => {
    // A later DuckDB may have more parts, which are empty.
    const isEmpty = Array.isArray(value) ? value.length === 0 : !value
    if (isEmpty || IGNORED.test(key)) return undefined
    if (key === 'function_name') return String(value).replace('try_', '')
    if (value === node || !isObject(value) || !('class' in value)) return value
    found.push(value)
    return '?'
  })
  const operands = new Map<SyntaxNode, Lineage>()
  for (const operand of found) operands.set(operand, resolve(operand))
  const all = [...operands.values(), ...others]
  const whole = combined(operation, COMMUTATIVE.test(functionName(node)) ? all.sort(byDigest) : all)
  const passed = passedOn(node).flatMap((operand) => operands.get(operand) ?? [])
  const [value, another] = passed.filter(({ fields }) => fields.length > 0)
  if (value === undefined || another !== undefined) return whole
  const isCoalesce = node['type'] === 'OPERATOR_COALESCE'
  const fallbacks = all.filter((each) => isCoalesce && each !== value && each.fields.length > 0)
  // A guard may change as a filter may, so only the value keeps the conditions that are none.
  const guard = { ...whole, digest: `${GUARD}${exactDigestOf(whole)}`, conditions: [] }
  return withConditions(value, [...fallbacks, guard])
}

/** Returns the operands that an expression gives unchanged, apart from a fallback for NULL. */
function passedOn(node: SyntaxNode): SyntaxNode[] {
  const name = functionName(node)
  if (name === 'nullif') return argumentsOf(node).slice(0, 1)
  if (node['type'] === 'OPERATOR_COALESCE') return choicesOf(node).slice(0, 1)
  return node['class'] === 'CASE' || name === 'if' ? choicesOf(node) : []
}

function distinct(texts: readonly string[]): string[] {
  return [...new Set(texts)].sort()
}
