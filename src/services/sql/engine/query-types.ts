import { isObject } from '../../../base/json/json.ts'
import type { Database, ResultColumn } from './database.ts'
import { foldName } from './quoting.ts'
import { duckDbFailure } from './sql-error.ts'
import {
  childOf,
  childrenOf,
  nodesIn,
  printQuery,
  type SyntaxNode,
  textsOf,
} from './syntax-tree.ts'
import { selectFrom, star, subquery } from './trees.ts'

/** The names that a part of a query can use, besides those of its `outer` scope. */
interface Scope {
  readonly outer?: Scope | undefined
  /** Queries of WITH. */
  readonly named?: readonly SyntaxNode[]
  readonly from?: SyntaxNode | undefined
  readonly select?: SyntaxNode
  /** The items of `select` whose aliases are known. */
  readonly items?: readonly SyntaxNode[]
  /** The folded parameters of a lambda. */
  readonly parameters?: readonly string[]
}

interface Column {
  readonly type: string | undefined
  origins(): Promise<SyntaxNode[]>
}

const UNKNOWN: Column = { type: undefined, origins: async () => [] }
const PROBE = '__ottla_probe'

/**
 * Tells the type of any expression in a query, by having DuckDB bind it in its place. The trees
 * that it is given must not change.
 */
export class QueryTypes {
  readonly #database: Database
  readonly #scopes = new Map<SyntaxNode, Scope>()
  readonly #views = new Map<string, SyntaxNode>()
  /** The expressions of computed columns, by the folded names of table and column. */
  readonly #computed = new Map<string, SyntaxNode>()
  readonly #columns = new Map<SyntaxNode, ResultColumn[]>()

  constructor(database: Database) {
    this.#database = database
  }

  add(query: SyntaxNode): void {
    this.#addQuery(query, {})
  }

  /** Says that a query which was added is that of a view. */
  defineView(name: string, query: SyntaxNode): void {
    this.#views.set(foldName(name), query)
  }

  defineColumn(table: string, column: string, expression: SyntaxNode): void {
    this.#computed.set(foldName(`${table}\0${column}`), expression)
  }

  /** Resolves to DuckDB's name of the type, or to undefined if that cannot be found. */
  async typeOf(expression: SyntaxNode): Promise<string | undefined> {
    const column = await this.#columnOf(expression)
    if (column !== undefined) return column.type
    const { from, select, outer, parameters } = this.#scopes.get(expression) ?? {}
    if (parameters !== undefined) return undefined
    const item = { ...expression, alias: PROBE }
    const alone = selectFrom(from ?? { type: 'EMPTY' }, [item])
    let columns = await this.#bound(expression, alone, outer)
    if (columns.length === 0 && select !== undefined) {
      // The expression needs the groups or the aliases of its SELECT.
      const list = [...childrenOf(select, 'select_list'), item]
      columns = await this.#bound(item, { ...select, select_list: list }, outer)
    }
    return columns.at(-1)?.type.toString()
  }

  /**
   * Resolves to the expressions that a column or a subquery stands for, one for each part of a
   * UNION. There are none for a stored column.
   */
  async originsOf(expression: SyntaxNode): Promise<SyntaxNode[]> {
    if (expression['subquery_type'] === 'SCALAR') return this.#originsAt(queryIn(expression), 0)
    return (await this.#columnOf(expression))?.origins() ?? []
  }

  async isColumn(expression: SyntaxNode): Promise<boolean> {
    return (await this.#columnOf(expression)) !== undefined
  }

  #addQuery(query: SyntaxNode, around: Scope): void {
    this.#scopes.set(query, around)
    const named = childrenOf(childOf(query, 'cte_map'), 'map')
    for (const [index, entry] of named.entries()) {
      this.#addQuery(queryOfEntry(entry), { outer: around, named: named.slice(0, index) })
    }
    const outer = { outer: around, named }
    if (query['type'] !== 'SELECT_NODE') {
      for (const part of childrenOf(query, 'children')) this.#addQuery(part, outer)
      return
    }
    const { cte_map: _, from_table: __, select_list: ___, ...clauses } = query
    const [from = {}, items] = [childOf(query, 'from_table'), childrenOf(query, 'select_list')]
    this.#addFrom(from, outer)
    const scope = { outer, from, select: query, items }
    for (const [index, item] of items.entries()) {
      this.#addExpressions(item, { ...scope, items: items.slice(0, index) })
    }
    this.#addExpressions(Object.values(clauses), scope)
  }

  #addFrom(from: SyntaxNode, outer: Scope): void {
    this.#scopes.set(from, outer)
    if (from['type'] === 'SUBQUERY') this.#addQuery(queryIn(from), outer)
    else if (from['type'] === 'JOIN') {
      const left = childOf(from, 'left') ?? {}
      this.#addFrom(left, outer)
      this.#addFrom(childOf(from, 'right') ?? {}, { outer, from: left })
      this.#addExpressions(from['condition'], { outer, from })
    } else this.#addExpressions(Object.values(from), { outer })
  }

  #addExpressions(tree: unknown, scope: Scope): void {
    if (typeof tree !== 'object' || tree === null) return
    let inner = scope
    if (isObject(tree)) {
      if (tree['type'] === 'SELECT_NODE' || tree['type'] === 'SET_OPERATION_NODE') {
        this.#addQuery(tree, scope)
        return
      }
      if ('class' in tree) this.#scopes.set(tree, scope)
      if (tree['syntax_type'] === 'LAMBDA_KEYWORD') {
        inner = { outer: scope, parameters: namesIn(tree['lhs']) }
      }
    }
    for (const child of Object.values(tree)) this.#addExpressions(child, inner)
  }

  /** Finds the column that an expression names. A field of a row is none. */
  async #columnOf(expression: SyntaxNode): Promise<Column | undefined> {
    const names = textsOf(expression, 'column_names').map(foldName)
    const [name, table = '', more] = names.toReversed()
    if (name === undefined || more !== undefined) return undefined
    for (let scope = this.#scopes.get(expression); scope; scope = scope.outer) {
      if (scope.parameters?.includes(table || name)) return UNKNOWN
      const column = await this.#columnIn(scope.from, table, name)
      if (column !== undefined) return column
      const item = scope.items?.findLast(({ alias }) => !table && foldName(String(alias)) === name)
      if (item !== undefined) return { type: await this.typeOf(item), origins: async () => [item] }
    }
    return undefined
  }

  /** Finds a column of a FROM by folded names. An empty `table` stands for any. */
  async #columnIn(
    from: SyntaxNode | undefined,
    table: string,
    name: string,
  ): Promise<Column | undefined> {
    if (from === undefined || from['type'] === 'EMPTY') return undefined
    if (from['type'] === 'JOIN') {
      const left = await this.#columnIn(childOf(from, 'left'), table, name)
      return left ?? this.#columnIn(childOf(from, 'right'), table, name)
    }
    if (table && table !== foldName(String(from['alias'] || from['table_name']))) return undefined
    const columns = await this.#bound(from, selectFrom(from), this.#scopes.get(from))
    const index = columns.findIndex((column) => foldName(column.name) === name)
    if (index < 0) return undefined
    const origins = async () => {
      const query = this.queryOf(from)
      if (query !== undefined) return this.#originsAt(query, index)
      const computed = this.#computed.get(foldName(`${from['table_name']}\0${name}`))
      return computed === undefined ? [] : [computed]
    }
    return { type: columns[index]?.type.toString(), origins }
  }

  /** Returns the query of a subquery, a view or a name of WITH, in a FROM. */
  queryOf(from: SyntaxNode): SyntaxNode | undefined {
    if (from['type'] === 'SUBQUERY') return queryIn(from)
    if (from['type'] !== 'BASE_TABLE') return undefined
    const name = foldName(String(from['table_name']))
    for (let scope = this.#scopes.get(from); scope; scope = scope.outer) {
      const entry = scope.named?.find(({ key }) => foldName(String(key)) === name)
      if (entry !== undefined) return queryOfEntry(entry)
    }
    return this.#views.get(name)
  }

  async #originsAt(query: SyntaxNode, index: number): Promise<SyntaxNode[]> {
    if (query['type'] !== 'SELECT_NODE') {
      if (query['setop_type'] === 'UNION_BY_NAME') return []
      const parts: SyntaxNode[][] = []
      for (const part of childrenOf(query, 'children'))
        parts.push(await this.#originsAt(part, index))
      return parts.some(({ length }) => length === 0) ? [] : parts.flat()
    }
    const items = childrenOf(query, 'select_list')
    const stars = items.filter((item) => item['class'] === 'STAR')
    const columns = await this.#bound(query, query, this.#scopes.get(query))
    if (stars.length === 0 && columns.length === items.length) return items.slice(index, index + 1)
    const name = foldName(columns[index]?.name ?? '')
    const isNamed = (other: unknown) => foldName(String(other)) === name
    for (const item of items) {
      if (isNamed(item['alias'] || textsOf(item, 'column_names').at(-1))) return [item]
      if (!stars.includes(item) || textsOf(item, 'exclude_list').some(isNamed)) continue
      const replaced = childrenOf(item, 'replace_list').find(({ key }) => isNamed(key))
      if (replaced !== undefined) return [childOf(replaced, 'value') ?? {}]
      const table = foldName(String(item['relation_name']))
      const column = await this.#columnIn(childOf(query, 'from_table'), table, name)
      if (column !== undefined) return column.origins()
    }
    return []
  }

  /** Binds a query within a scope, once for each `key`. It has no columns if that fails. */
  async #bound(key: SyntaxNode, query: SyntaxNode, around: Scope | undefined) {
    const known = this.#columns.get(key)
    if (known !== undefined) return known
    let whole = query
    for (let scope = around; scope; scope = scope.outer) {
      const [right, left] = [{ ...subquery(whole), alias: PROBE }, scope.from]
      if (left !== undefined && left['type'] !== 'EMPTY') {
        const join = { type: 'JOIN', join_type: 'INNER', ref_type: 'CROSS', left, right }
        whole = selectFrom(join, [{ ...star(), relation_name: PROBE }])
      } else if (scope.named?.length)
        whole = { ...selectFrom(right), cte_map: { map: scope.named } }
    }
    let columns: ResultColumn[] = []
    try {
      columns = await this.#database.columnsOf(await printQuery(this.#database, whole))
    } catch (error) {
      if (duckDbFailure(error) === undefined) throw error
    }
    this.#columns.set(key, columns)
    return columns
  }
}

function queryIn(node: SyntaxNode): SyntaxNode {
  return childOf(childOf(node, 'subquery'), 'node') ?? {}
}

function queryOfEntry(entry: SyntaxNode): SyntaxNode {
  return childOf(childOf(entry, 'value'), 'query_node') ?? {}
}

function namesIn(tree: unknown): string[] {
  return nodesIn(tree).flatMap((node) => textsOf(node, 'column_names').map(foldName))
}
