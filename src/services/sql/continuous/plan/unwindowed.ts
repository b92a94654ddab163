// Rewrites a SELECT that combines rows without a window, so that operators do that.
import { foldName } from '../../engine/quoting.ts'
import { childOf, childrenOf, type SyntaxNode, textsOf } from '../../engine/syntax-tree.ts'
import { integerOf, replaceExpressions } from '../../engine/trees.ts'
import type { OperatorPlanner, Output, QueryPart, Side } from './operator-planner.ts'
import type { OperatorSpec } from './reads.ts'
import { placeOf, unboundedState } from './refusals.ts'
import { columnIn, columnOf, columnReference, isEventTime, roleOf, type Scope } from './relation.ts'
import { expressionsOf, hideOperatorColumns, isAggregate, modifierOf } from './select.ts'

/** Rewrites one SELECT. Each step moves its FROM and WHERE into the input of a new operator. */
export class UnwindowedSelect {
  scope: Scope
  readonly #node: SyntaxNode
  readonly #place: QueryPart
  readonly #operators: OperatorPlanner

  constructor(node: SyntaxNode, scope: Scope, place: QueryPart, operators: OperatorPlanner) {
    this.scope = scope
    this.#node = node
    this.#place = place
    this.#operators = operators
    this.#resolveAliases()
  }

  /** Plans GROUP BY, the aggregates and HAVING. */
  group(aggregates: ReadonlySet<string>): void {
    const node = this.#node
    const items = childrenOf(node, 'select_list')
    const star = items.find((item) => item['class'] === 'STAR')
    if (star)
      throw this.#refusal(star, 'with GROUP BY and no window, name the columns in place of *')
    if (Array.isArray(node['group_sets']) && node['group_sets'].length > 1) {
      const [first = node] = childrenOf(node, 'group_expressions')
      throw this.#refusal(first, 'ROLLUP, CUBE and GROUPING SETS need the window in each set')
    }
    const isKey = (item: SyntaxNode) => {
      const parts = expressionsOf({ item })
      const combines = parts.some(
        (part) => isAggregate(part, aggregates) || part['class'] === 'WINDOW',
      )
      return !combines && parts.some((part) => part['class'] === 'COLUMN_REF')
    }
    const keys = structuredClone(
      node['aggregate_handling'] === 'FORCE_AGGREGATES'
        ? items.filter(isKey)
        : childrenOf(node, 'group_expressions').map((key) => items[integerOf(key) - 1] ?? key),
    )
    const where = this.#takeWhere('having')
    Object.assign(node, {
      group_expressions: [],
      group_sets: [],
      aggregate_handling: 'STANDARD_HANDLING',
    })
    const calls = this.#takeCalls(keys, (each) => isAggregate(each, aggregates))
    this.#through(keys[0] ?? calls[0] ?? node, { kind: 'aggregate', calls }, { where, keys })
  }

  /** Plans all calls with OVER, and QUALIFY. */
  over(): void {
    const where = this.#takeWhere('qualify')
    const calls = this.#takeCalls([], (each) => each['class'] === 'WINDOW')
    const [first = {}] = calls
    const windowOf = (call: SyntaxNode) => this.#identity([call['partitions'], call['orders']])
    const other = calls.find((call) => windowOf(call) !== windowOf(first))
    if (other !== undefined) {
      const reason = 'each OVER of a SELECT needs the same PARTITION BY and ORDER BY'
      throw this.#place.sql.errorAt(
        placeOf(this.#place.sql, other),
        `${reason}. Move this one into a subquery`,
      )
    }
    const [keys, orders] = [childrenOf(first, 'partitions'), childrenOf(first, 'orders')]
    const time = childOf(orders[0], 'expression')
    if (this.#isByTime(orders)) {
      const isByClock = this.#isClock(time)
      this.#through(first, { kind: 'over', calls, isByClock }, { where, keys, time })
    } else if (calls.length === 1 && first['type'] === 'WINDOW_ROW_NUMBER' && orders.length > 0) {
      this.#through(first, this.#top(orders), { where, keys })
    } else if (String(first['type']).startsWith('WINDOW_RANK')) {
      const { sql } = this.#place
      throw sql.errorAt(placeOf(sql, first), 'without a window, rows are ranked by ROW_NUMBER()')
    } else {
      const reason = this.scope.changes
        ? 'over rows that change, OVER works only for one ROW_NUMBER() with an ORDER BY'
        : 'OVER needs an ascending ORDER BY of one column: that with the WATERMARK, a window_time or PROCTIME()'
      throw this.#refusal(first, reason)
    }
  }

  /** Plans an ORDER BY of the time, or one with a LIMIT. */
  order(): void {
    const node = this.#node
    const limit = modifierOf(node, 'LIMIT_MODIFIER')
    const orders = childrenOf(modifierOf(node, 'ORDER_MODIFIER'), 'orders')
    const time = childOf(orders[0], 'expression') ?? node
    if (limit !== undefined) this.#limit(limit, orders)
    else if (this.#isByTime(orders) && childrenOf(node, 'modifiers').length === 1) {
      node['modifiers'] = []
      const side = { where: this.#takeWhere('qualify'), keys: [], time }
      this.#through(time, { kind: 'over', calls: [], isByClock: this.#isClock(time) }, side)
    } else
      throw this.#refusal(
        time,
        'ORDER BY of a stream needs a LIMIT, or only the column with the WATERMARK',
      )
  }

  #limit(limit: SyntaxNode, orders: readonly SyntaxNode[]): void {
    const node = this.#node
    const count = integerOf(childOf(limit, 'limit'))
    const isPlain =
      limit['limit_type'] === 'ROW_COUNT' &&
      !limit['offset'] &&
      childrenOf(node, 'modifiers').length === 2
    const isNamed = orders.every(
      (order) => !/^(STAR|CONSTANT)$/.test(String(childOf(order, 'expression')?.['class'])),
    )
    if (!(count > 0 && isPlain && isNamed)) {
      const reason =
        'LIMIT of a stream needs a number, an ORDER BY with names, and no OFFSET or DISTINCT'
      throw this.#refusal(limit, reason)
    }
    node['modifiers'] = []
    const where = this.#takeWhere('qualify')
    const { operator } = this.#through(limit, this.#top(orders), { where, keys: [] })
    operator.limit = count
    operator.rank = 'hidden'
  }

  /** Returns a Top-N in this order. As in Flink, a later row with the same time is newer. */
  #top(orders: readonly SyntaxNode[]): OperatorSpec {
    const last = childOf(orders.at(-1), 'expression')
    const isClock = this.#isClock(last)
    const isTime = isClock || (orders.length === 1 && isEventTime(roleOf(this.scope, last)))
    const lastWins = isTime && orders.at(-1)?.['type'] === 'DESCENDING'
    return { kind: 'top', orders: isClock ? orders.slice(0, -1) : orders, lastWins }
  }

  /** Whether a new row always comes last in this order. */
  #isByTime([order, another]: readonly SyntaxNode[]): boolean {
    const time = childOf(order, 'expression')
    const isTime = this.#isClock(time) || isEventTime(roleOf(this.scope, time))
    return isTime && !another && order?.['type'] !== 'DESCENDING' && !this.scope.changes
  }

  #isClock(time: SyntaxNode | undefined): boolean {
    return (
      time?.['function_name'] === 'flink_proctime' || roleOf(this.scope, time)?.kind === 'clock'
    )
  }

  #through(
    at: SyntaxNode,
    spec: OperatorSpec,
    side: Pick<Side, 'where' | 'keys' | 'time'>,
  ): Output {
    const node = this.#node
    const input = { from: node['from_table'], scope: this.scope, reads: this.#place.reads, ...side }
    const output = this.#operators.add(this.#place, at, spec, [input])
    node['from_table'] = output.from
    this.scope = output.scope
    hideOperatorColumns(node, output.scope)
    const inner = expressionsOf(node).find((each) => each['class'] === 'SUBQUERY')
    if (inner !== undefined) {
      const reason = 'without a window, a subquery cannot follow GROUP BY or OVER. Use a join'
      throw this.#refusal(inner, reason)
    }
    return output
  }

  /** Returns the WHERE, and replaces it by the clause `next`, which applies after the operator. */
  #takeWhere(next: 'having' | 'qualify'): unknown {
    const where = this.#node['where_clause']
    this.#node['where_clause'] = this.#node[next]
    this.#node[next] = null
    return where
  }

  /** Replaces the keys and calls by columns of the next operator, and returns each call once. */
  #takeCalls(keys: readonly SyntaxNode[], isCall: (node: SyntaxNode) => boolean): SyntaxNode[] {
    const known = keys.map((key) => this.#identity(key))
    const calls: SyntaxNode[] = []
    replaceExpressions(this.#node, (node) => {
      if (node['class'] === 'CONSTANT') return undefined
      const identity = this.#identity(node)
      if (isCall(node) && !known.includes(identity)) {
        known.push(identity)
        calls.push(node)
      }
      const index = known.indexOf(identity)
      return index < 0 ? undefined : columnReference(this.#operators.resultName(index))
    })
    return calls
  }

  /** Returns a text that is equal for expressions which differ only in how they name columns. */
  #identity(tree: unknown): string {
    const columns = this.scope.items.flatMap((item) => item.columns)
    return JSON.stringify(tree, (key, value: unknown) => {
      if (key === 'alias' || key.startsWith('query_location')) return undefined
      if (key !== 'column_names' || !Array.isArray(value)) return value
      const names = value.map((name) => foldName(String(name)))
      for (const length of [2, 1]) {
        const found = columnIn(this.scope, names.slice(0, length))
        if (found && columns.includes(found))
          return [columns.indexOf(found), ...names.slice(length)]
      }
      return names
    })
  }

  /** The input of an operator cannot see the aliases of this SELECT, so they are written out. */
  #resolveAliases(): void {
    const { select_list: _, ...clauses } = this.#node
    const items = childrenOf(this.#node, 'select_list')
    const aliased = new Map<string, SyntaxNode>()
    const named = (node: SyntaxNode | undefined) =>
      aliased.get(foldName(textsOf(node, 'column_names').join('\0')))
    const resolved = (node: SyntaxNode) => {
      if (node['class'] === 'LAMBDA') return node
      return columnOf(this.scope, node) ? undefined : structuredClone(named(node))
    }
    for (const item of items) {
      item['alias'] ||= textsOf(item, 'column_names').at(-1) ?? ''
      replaceExpressions({ item }, resolved)
      if (item['alias']) aliased.set(foldName(String(item['alias'])), item)
    }
    const hasStar = items.some((item) => item['class'] === 'STAR')
    for (const order of childrenOf(modifierOf(this.#node, 'ORDER_MODIFIER'), 'orders')) {
      const key = childOf(order, 'expression')
      order['expression'] = structuredClone(
        named(key) ?? (hasStar ? key : items[integerOf(key) - 1]) ?? key,
      )
    }
    replaceExpressions(clauses, resolved)
  }

  #refusal(node: SyntaxNode, reason: string) {
    return unboundedState(this.#place.sql, placeOf(this.#place.sql, node), reason)
  }
}
