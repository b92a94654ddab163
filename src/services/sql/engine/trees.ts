// Builds and changes syntax trees.
import { foldName } from './quoting.ts'
import { childOf, childrenOf, type SyntaxNode } from './syntax-tree.ts'

export function tableReference(name: string): SyntaxNode {
  return { type: 'BASE_TABLE', table_name: name, qualified_name: { path: [name] } }
}

export function subquery(node: SyntaxNode, names: readonly string[] = []): SyntaxNode {
  return { type: 'SUBQUERY', subquery: { node, named_param_map: [] }, column_name_alias: names }
}

export function star(...excluded: readonly string[]): SyntaxNode {
  return { class: 'STAR', type: 'STAR', alias: '', relation_name: '', exclude_list: excluded }
}

export function selectFrom(from: unknown, items: readonly SyntaxNode[] = [star()]): SyntaxNode {
  return {
    type: 'SELECT_NODE',
    cte_map: { map: [] },
    select_list: items,
    from_table: from,
    aggregate_handling: 'STANDARD_HANDLING',
  }
}

export function allOf(children: readonly SyntaxNode[]): SyntaxNode | undefined {
  if (children.length < 2) return children[0]
  return { class: 'CONJUNCTION', type: 'CONJUNCTION_AND', children }
}

export function callOf(name: string, values: readonly SyntaxNode[]): SyntaxNode {
  return {
    class: 'FUNCTION',
    type: 'FUNCTION',
    function_name: name,
    qualified_name: { path: [name] },
    order_bys: { type: 'ORDER_MODIFIER', orders: [] },
    arguments: values.map((expression) => ({ expression })),
  }
}

/** Returns the folded name of the function that a node calls, or an empty text. */
export function functionName(node: SyntaxNode): string {
  return foldName(String(node['function_name'] ?? ''))
}

export function argumentsOf(call: SyntaxNode | undefined): SyntaxNode[] {
  return childrenOf(call, 'arguments').map((each) => childOf(each, 'expression') ?? {})
}

/** Returns the arguments of a call, or the operands of an operator or a cast. */
export function operandsOf(node: SyntaxNode): SyntaxNode[] {
  const sides = ['child', 'left', 'right', 'input', 'lower', 'upper'].map((key) =>
    childOf(node, key),
  )
  return [
    ...sides.filter((side) => side !== undefined),
    ...childrenOf(node, 'children'),
    ...argumentsOf(node),
  ]
}

/** Returns DuckDB's name for the type that a cast gives, or an empty text for any other node. */
export function castTarget(node: SyntaxNode): string {
  return String(childOf(node, 'type_expr')?.['type_name'] ?? '').toUpperCase()
}

/** Returns the value of an integer literal, or NaN for any other expression. */
export function integerOf(node: SyntaxNode | undefined): number {
  const literal = childOf(node, 'literal')
  return literal?.['kind'] === 'INTEGER' ? Number(literal['text']) : Number.NaN
}

/** Makes `node` a copy of `other`, wherever it is used. */
export function overwrite(node: SyntaxNode, other: SyntaxNode): void {
  for (const key of Object.keys(node)) delete node[key]
  Object.assign(node, other)
}

/**
 * Replaces the outermost expressions below `parent` for which `replacement` has another. They keep
 * their aliases. FROM and subqueries are left alone.
 */
export function replaceExpressions(
  parent: SyntaxNode,
  replacement: (expression: SyntaxNode) => SyntaxNode | undefined,
): void {
  for (const key of Object.keys(parent).filter((each) => !/^(from_table|subquery)$/.test(each))) {
    for (const node of [childOf(parent, key) ?? [], childrenOf(parent, key)].flat()) {
      const other = 'class' in node ? replacement({ ...node }) : undefined
      if (other === undefined) replaceExpressions(node, replacement)
      else overwrite(node, { ...other, alias: node['alias'] })
    }
  }
}
