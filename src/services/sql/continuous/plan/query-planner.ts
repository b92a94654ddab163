import { pushAll } from '../../../../base/push-all.ts'
import { foldName } from '../../engine/quoting.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import { childOf, childrenOf, nodesIn, type SyntaxNode, textsOf } from '../../engine/syntax-tree.ts'
import { subquery, tableReference } from '../../engine/trees.ts'
import type { Column } from '../../script/script.ts'
import { type PlannedVersions, planAsOfJoin } from './as-of-join.ts'
import type { Dialect } from './dialect.ts'
import { isGroupWindowInput } from './group-windows.ts'
import { joinedScope } from './joins.ts'
import { OperatorPlanner, type QueryPart, RESULT } from './operator-planner.ts'
import { type OperatorSpec, type PlannedWindow, Reads } from './reads.ts'
import { placeOf, unboundedState, undeclaredError } from './refusals.ts'
import {
  areSameBound,
  columnOf,
  columnReference,
  conjunctsOf,
  equalitiesOf,
  isBound,
  isSameRole,
  itemNamed,
  type PlannedColumn,
  RECORD,
  type Relation,
  roleOf,
  type Scope,
} from './relation.ts'
import { applyLimits, noteRowNumbers } from './row-numbers.ts'
import {
  checkOrder,
  expressionsOf,
  hideColumns,
  hideOperatorColumns,
  modifierOf,
  onlyAddsOver,
  reachOf,
  selectedColumns,
} from './select.ts'
import { planStreamJoin } from './stream-join.ts'
import { hasChangeEvents, OWN_PREFIX, type TopicTable } from './topic-table.ts'
import { UnwindowedSelect } from './unwindowed.ts'
import { hasVolatile } from './volatile.ts'
import { checkWindowInput, type WindowCall, windowColumns } from './window-call.ts'

/** A view, or a query of WITH. */
export interface NamedQuery {
  readonly node: SyntaxNode
  readonly sql: SqlText
  readonly columns: readonly string[]
  /** The WITH queries that this query can name. */
  readonly visible: ReadonlyMap<string, NamedQuery>
}

/** What the planner needs to know of the script. The keys of the maps are folded names. */
export interface Catalog {
  readonly tables: ReadonlyMap<string, TopicTable>
  readonly views: ReadonlyMap<string, NamedQuery>
  readonly dialect: Dialect
  readonly aggregates: ReadonlySet<string>
  /** The name in DuckDB of a stream's batch, or of the latest rows of a table with a key. */
  nameOf(table: TopicTable): string
  /** For each table with a key, a copy that stands for the stream of its changes. */
  readonly changelogs: ReadonlyMap<TopicTable, TopicTable>
  /** The columns of a table that can differ between two records with the same fields. */
  volatileColumns(table: TopicTable): readonly string[]
}

interface Context extends QueryPart {
  readonly visible: ReadonlyMap<string, NamedQuery>
  /** Whether a table with a key gives its changes. Otherwise a stream looks up its rows. */
  readonly readsChanges: boolean
}

/** Views and WITH are copied to each place that names them, so a query can grow exponentially. */
const MAX_RELATIONS = 1_000
/** The prefix of the alias that a subquery gets if it has none. */
const UNNAMED = `${OWN_PREFIX}_unnamed_`
const VOLATILE_TABLE =
  'rows that change cannot be joined with rows that depend on the clock or on chance, since those ' +
  'differ when a row is taken back. Call now(), RAND() or UUID() in the SELECT, WHERE or ON instead'

/**
 * Plans one statement. It checks that the query can run over a stream in batches, and changes the
 * syntax tree so that it reads those batches. Throws `SqlError`.
 */
export class QueryPlanner {
  /** The window functions, each after those that it reads. */
  readonly windows = new Map<string, PlannedWindow>()
  readonly versions: PlannedVersions[] = []
  readonly operators: OperatorPlanner
  /** Whether rows wait for their windows to close. Otherwise windows only add columns. */
  waits = false
  /** The folded names that the query mentions, or undefined if it may use any column. */
  usedColumns: Set<string> | undefined = new Set()
  readonly #catalog: Catalog
  readonly #prefix: string
  /** The subqueries and views whose columns another SELECT chooses from. */
  readonly #inFrom = new Set<SyntaxNode>()
  /** The volatile columns of the change events that it reads without a primary key. */
  readonly #volatileColumns: string[] = []
  #relations = 0

  /** With `isExact`, a row is taken back with the volatile values that it was given with. */
  constructor(catalog: Catalog, prefix: string, isExact: boolean) {
    this.#catalog = catalog
    this.#prefix = prefix
    this.operators = new OperatorPlanner(prefix, isExact)
  }

  plan(node: SyntaxNode, place: QueryPart, readsChanges: boolean): Relation {
    return this.#query(node, { ...place, visible: new Map(), readsChanges })
  }

  /** Whether a row that is taken back can have other values, outside the `replaced` nodes. */
  isVolatile(replaced: readonly SyntaxNode[]): boolean {
    return (
      this.operators.volatileCalls.some((call) => !replaced.includes(call)) ||
      this.#volatileColumns.some((name) => this.usedColumns?.has(foldName(name)) ?? true)
    )
  }

  /** Plans a query. For a subquery in an expression, `outer` is the scope around it. */
  #query(node: SyntaxNode, around: Context, outer?: Scope): Relation {
    let context = around
    for (const entry of childrenOf(childOf(node, 'cte_map'), 'map')) {
      const { sql, visible } = context
      const [key, value] = [String(entry['key']), childOf(entry, 'value')]
      const query = childOf(value, 'query_node') ?? {}
      const named = { node: query, sql, visible, columns: textsOf(value, 'aliases') }
      context = { ...context, visible: new Map([...visible, [foldName(key), named]]) }
    }
    node['cte_map'] = { map: [] }
    if (node['type'] === 'SELECT_NODE') {
      const reads = new Reads()
      const relation = this.#select(node, { ...context, reads }, outer)
      reads.moveTo(context.reads)
      return relation
    }
    if (node['type'] === 'SET_OPERATION_NODE') return this.#setOperation(node, context)
    const reason = 'a continuous query can only have SELECT in WITH, and no recursion'
    throw context.sql.errorAt(placeOf(context.sql, node), reason)
  }

  #select(node: SyntaxNode, context: Context, outer: Scope | undefined): Relation {
    const { sql } = context
    const filters = conjunctsOf(childOf(node, 'where_clause'))
    const scope = this.#from(node, 'from_table', context, filters)
    const relation = { kind: scope.kind, columns: selectedColumns(node, scope) }
    const isPassing =
      isGroupWindowInput(node) ||
      (this.#inFrom.has(node) && onlyAddsOver(node, scope, this.#catalog.aggregates))
    const passed = isPassing ? childrenOf(node, 'select_list')[0] : undefined
    if (passed !== undefined) hideColumns(passed, scope)
    const expressions = expressionsOf(node).filter((each) => each !== passed)
    this.#expressions(expressions, scope, context)
    if (scope.kind === 'table') return relation
    const isInWindow = equalitiesOf(filters).some(
      ([own, other]) =>
        outer !== undefined &&
        columnOf(scope, other) === undefined &&
        areSameBound(roleOf(scope, own), roleOf(outer, other)),
    )
    if (isInWindow) {
      this.waits = true
      return { ...relation, kind: 'table' }
    }
    if (childOf(node, 'sample')) throw sql.errorAt(placeOf(sql, node), 'a stream has no sample')
    if (scope.changes && context.reads.tables.size > 0) throw lookupOfChanges(sql, node)
    return this.#overStream(node, scope, context)
  }

  #overStream(node: SyntaxNode, from: Scope, context: Context): Relation {
    const { sql, reads } = context
    const { aggregates } = this.#catalog
    const reach = reachOf(node, from, aggregates)
    const isInWindows = Object.values(reach).includes('window')
    this.waits ||= isInWindows
    let scope = from
    if ([reach.group, reach.over, reach.order].includes('stream')) {
      if (isInWindows) {
        const reason = 'this SELECT combines rows both within windows and across them'
        throw unboundedState(
          sql,
          placeOf(sql, node),
          `${reason}. Move the first step into a subquery`,
        )
      }
      const select = new UnwindowedSelect(node, from, context, this.operators)
      for (const step of ['group', 'over', 'order'] as const) {
        if (reach[step] === undefined) continue
        applyLimits(this.operators, select.scope, conjunctsOf(childOf(node, 'where_clause')))
        select[step](aggregates)
      }
      scope = select.scope
    }
    const stable = this.operators.stable(context, { from: node['from_table'], scope }, node)
    if (stable.scope !== scope) {
      node['from_table'] = stable.from
      scope = stable.scope
      hideOperatorColumns(node, scope)
    }
    const filters = noteRowNumbers(this.operators, node, scope)
    const unnests = expressionsOf(node).some((each) => each['function_name'] === 'unnest')
    reads.hasFilter ||= filters.length > 0 || unnests
    const columns = selectedColumns(node, scope).map(({ name, role }) => ({
      name: name?.startsWith(RESULT) ? undefined : name,
      role,
    }))
    const relation = { kind: scope.kind, changes: scope.changes, columns }
    checkOrder(sql, node, relation)
    if (scope.kind === 'rows') {
      node['select_list'] = [...childrenOf(node, 'select_list'), columnReference(RECORD)]
    }
    if (reach.distinct !== 'stream') return relation
    const [target] = childrenOf(modifierOf(node, 'DISTINCT_MODIFIER'), 'distinct_on_targets')
    if (target !== undefined) {
      const advice = 'QUALIFY ROW_NUMBER() OVER (PARTITION BY … ORDER BY PROCTIME()) = 1'
      throw sql.errorAt(
        placeOf(sql, target),
        `DISTINCT ON needs a window. Without one, write ${advice}`,
      )
    }
    node['modifiers'] = []
    return this.operators.wrap(context, node, relation, { kind: 'distinct' }, []).relation
  }

  #expressions(nodes: readonly SyntaxNode[], scope: Scope, context: Context): void {
    for (const node of nodes) {
      // In `s.upper()`, the column is in the path of the function's name.
      const path = node['class'] === 'FUNCTION' ? childOf(node, 'qualified_name') : undefined
      const names = [...textsOf(node, 'column_names'), ...textsOf(path, 'path').slice(0, -1)]
      for (const name of names) this.usedColumns?.add(foldName(name))
      const isRow = names.length === 1 && itemNamed(scope, names[0] ?? '') !== undefined
      if (isRow || /^(STAR|POSITIONAL_REFERENCE)$/.test(String(node['class']))) {
        this.usedColumns = undefined
      }
      if (node['class'] === 'STAR') hideColumns(node, scope)
      const query = node['class'] === 'SUBQUERY' && childOf(childOf(node, 'subquery'), 'node')
      if (!query) continue
      context.reads.hasJoin = true
      if (this.#query(query, context, scope).kind === 'table') continue
      const reason = 'a subquery of a stream needs endless state, unless both queries read windows'
      const advice = 'and its WHERE says that they have the same window_start and window_end'
      throw unboundedState(context.sql, placeOf(context.sql, node), `${reason} ${advice}`)
    }
  }

  #setOperation(node: SyntaxNode, context: Context): Relation {
    const { sql } = context
    const parts = childrenOf(node, 'children').map((child) => this.#query(child, context))
    const { kind = 'table', columns: names = [] } = parts[0] ?? {}
    const at = placeOf(sql, childrenOf(node, 'children').at(-1))
    if (parts.some((part) => part.kind !== kind)) {
      const reason = 'all parts of a UNION must be streams, or all windows, or all tables'
      throw unboundedState(sql, at, reason)
    }
    const columns = names.map(({ name, role }, index) => {
      const isShared = parts.every(({ columns }) => {
        const other = columns[index]?.role
        return isSameRole(other, role) && !other?.mayBeNull
      })
      return { name, role: isShared ? role : undefined }
    })
    if (kind === 'table') return { kind, columns }
    if (node['setop_type'] !== 'UNION' || node['setop_all'] !== true) {
      if (node['setop_type'] === 'UNION_BY_NAME' || !columns.some(({ role }) => isBound(role))) {
        const reason = 'UNION, INTERSECT and EXCEPT without window_end need endless state'
        throw unboundedState(
          sql,
          at,
          `${reason}. UNION ALL needs none, and SELECT DISTINCT can follow it`,
        )
      }
      this.waits = true
    }
    checkOrder(sql, node, { kind, columns })
    return { kind, changes: parts.some((part) => part.changes), columns }
  }

  /** Plans `parent[key]`, and may replace it. */
  #from(parent: SyntaxNode, key: string, context: Context, filters: readonly SyntaxNode[]): Scope {
    const { sql } = context
    const node = childOf(parent, key) ?? {}
    if (++this.#relations > MAX_RELATIONS) {
      const reason = `with its views, a query can have ${MAX_RELATIONS} tables and subqueries at most`
      throw sql.errorAt(placeOf(sql, node), reason)
    }
    if (node['type'] === 'JOIN') return this.#join(node, context, filters)
    const given =
      node['alias'] || node['table_name'] || childOf(node, 'function')?.['function_name']
    const alias = String(given || UNNAMED + this.#relations)
    const renamed = textsOf(node, 'column_name_alias')
    const { relation, replacement = node } = this.#source(node, context)
    if (relation.kind !== 'table' && childOf(node, 'sample')) {
      throw sql.errorAt(placeOf(sql, node), 'a stream has no sample')
    }
    if (relation.kind !== 'table' && renamed.length > 0) this.usedColumns = undefined
    const names = [...renamed, ...textsOf(replacement, 'column_name_alias').slice(renamed.length)]
    parent[key] =
      node['type'] === 'EMPTY' ? node : { ...replacement, alias, column_name_alias: names }
    const count = Math.max(names.length, relation.columns.length)
    const columns = Array.from({ length: count }, (_, index) => ({
      name: names[index] ?? relation.columns[index]?.name,
      role: relation.columns[index]?.role,
    }))
    const hidden = relation.kind === 'rows' ? [RECORD] : []
    return { ...relation, columns, items: [{ alias, columns, hidden }] }
  }

  #source(node: SyntaxNode, context: Context): { relation: Relation; replacement?: SyntaxNode } {
    const { sql } = context
    if (node['type'] === 'BASE_TABLE') return this.#named(node, context)
    const query = childOf(childOf(node, 'subquery'), 'node')
    if (node['type'] === 'SUBQUERY' && query !== undefined) {
      const call = this.#catalog.dialect.windows.get(markOf(node))
      this.#inFrom.add(query)
      return call ? this.#window(call, query, context) : { relation: this.#query(query, context) }
    }
    if (!/^(EMPTY|EXPRESSION_LIST|TABLE_FUNCTION)$/.test(String(node['type']))) {
      throw sql.errorAt(placeOf(sql, node), 'this is not supported in a continuous query')
    }
    const values = nodesIn(node).filter((each) => each['class'] === 'SUBQUERY')
    if (values.length > 0)
      throw sql.errorAt(placeOf(sql, values), 'a subquery is not supported here')
    const nothing: Scope = { kind: 'table', columns: [], items: [] }
    this.#expressions(nodesIn(node), nothing, context)
    const [row] = Array.isArray(node['values']) ? node['values'] : []
    const columns = Array.from(row ?? [], () => ({ name: undefined, role: undefined }))
    return { relation: { kind: 'table', columns } }
  }

  #named(node: SyntaxNode, context: Context) {
    const { tables, views } = this.#catalog
    const name = String(node['table_name'])
    const key = textsOf(childOf(node, 'qualified_name'), 'path').length > 1 ? '' : foldName(name)
    const named = context.visible.get(key) ?? views.get(key)
    if (named !== undefined) {
      const query = structuredClone(named.node)
      this.#inFrom.add(query)
      const relation = this.#query(query, { ...context, sql: named.sql, visible: named.visible })
      if (named.columns.length > 0) this.usedColumns = undefined
      return { relation, replacement: subquery(query, named.columns) }
    }
    const table = tables.get(key)
    if (table === undefined)
      throw undeclaredError(context.sql, placeOf(context.sql, node), name, [])
    const changelog = context.readsChanges ? this.#catalog.changelogs.get(table) : undefined
    if (changelog !== undefined) {
      // Rows with equal values keep their own volatile values, since their keys tell them apart.
      for (const name of this.operators.isExact ? table.primaryKey : [])
        this.usedColumns?.add(foldName(name))
      return this.#byKey(node, changelog, context, { kind: 'upserts' }, table.primaryKey)
    }
    const isKeyed = table.primaryKey.length > 0
    const columns = table.columns.map((column) => {
      const clock = isClock(column) ? 'clock' : undefined
      const kind = column.name === table.watermark?.column ? 'time' : clock
      return { name: column.name, role: kind && !isKeyed ? ({ kind } as const) : undefined }
    })
    const changes = !isKeyed && hasChangeEvents(table)
    const volatile = changes ? this.#catalog.volatileColumns(table) : []
    pushAll(this.#volatileColumns, volatile)
    if (changes && this.operators.isExact) {
      const fields = table.columns.flatMap(({ kind, name }) => (kind === 'physical' ? name : []))
      for (const name of fields) this.usedColumns?.add(foldName(name))
      if (volatile.length > 0) {
        return this.#byKey(node, table, context, { kind: 'given', calls: [] }, fields)
      }
    }
    context.reads[isKeyed ? 'tables' : 'streams'].add(table)
    const relation: Relation = { kind: isKeyed ? 'table' : 'rows', changes, columns }
    return { relation, replacement: tableReference(this.#catalog.nameOf(table)) }
  }

  /** Reads the records of a table through an operator that keeps a row for each of these keys. */
  #byKey(
    node: SyntaxNode,
    table: TopicTable,
    context: Context,
    spec: OperatorSpec,
    keys: readonly string[],
  ) {
    const reads = new Reads()
    reads.streams.add(table)
    const changes = spec.kind === 'given'
    const columns = table.columns.map((column) => ({
      name: column.name,
      role: changes && isClock(column) ? ({ kind: 'clock' } as const) : undefined,
    }))
    const alias = table.name
    const input = {
      from: { ...tableReference(this.#catalog.nameOf(table)), alias },
      scope: { kind: 'rows', changes, columns, items: [{ alias, columns, hidden: [] }] },
      keys: keys.map((name) => columnReference(name)),
      reads,
    } as const
    const { from, scope } = this.operators.add(context, node, spec, [input])
    return { relation: scope, replacement: from }
  }

  #window(call: WindowCall, query: SyntaxNode, context: Context) {
    const reads = new Reads()
    const input = this.#from(query, 'from_table', { ...context, reads }, [])
    if (input.changes) {
      const advice = 'GROUP BY an expression such as FLOOR(ts TO HOUR) instead'
      throw unboundedState(call.sql, call.at, `rows that change have no windows. ${advice}`)
    }
    const isByClock = checkWindowInput(call, input)
    for (const { name } of [call.time, ...call.keys]) this.usedColumns?.add(foldName(name))
    query['select_list'] = childrenOf(query, 'select_list').slice(0, 1)
    const isOfWindows = input.kind === 'windows'
    if (isOfWindows || call.spec.kind === 'session') this.waits = true
    const identity = JSON.stringify([call.spec, call.time.name, query], (key, value: unknown) =>
      key.startsWith('query_location') ||
      String(value).startsWith(UNNAMED) ||
      this.#catalog.dialect.windows.has(String(value))
        ? undefined
        : value,
    )
    const name = `${this.#prefix}_window_${this.windows.size}`
    const planned = { name, call, input: query, isOfWindows, isByClock, reads }
    const window = this.windows.get(identity) ?? planned
    this.windows.set(identity, window)
    context.reads.windows.add(window)
    const columns: PlannedColumn[] = [
      ...input.columns.map(({ name, role }) => ({
        name,
        role: role?.kind === 'clock' ? role : undefined,
      })),
      ...windowColumns(call),
    ]
    const relation: Relation = { kind: 'windows', columns }
    return { relation, replacement: tableReference(window.name) }
  }

  #join(node: SyntaxNode, context: Context, filters: readonly SyntaxNode[]): Scope {
    const asOf = this.#catalog.dialect.asOfs.get(markOf(childOf(node, 'right')))
    const first = { ...context, reads: new Reads() }
    const written = structuredClone(node['left'])
    let left = this.#from(node, 'left', first, node['join_type'] === 'INNER' ? filters : [])
    if (asOf && left.changes) throw lookupOfChanges(context.sql, node)
    const second = {
      ...context,
      reads: new Reads(),
      readsChanges: context.readsChanges || left.changes === true,
    }
    const view = `${this.#prefix}_versions_${this.versions.length}`
    const versions =
      asOf && planAsOfJoin(node, asOf, [left, first.reads], this.#catalog.tables, view)
    if (versions) second.reads.tables.add(versions.table)
    let right = versions?.scope ?? this.#from(node, 'right', second, [])
    if (right.changes && left.kind === 'table') {
      node['left'] = written
      first.reads = new Reads()
      left = this.#from(node, 'left', { ...first, readsChanges: true }, [])
    }
    const conditions = conjunctsOf(childOf(node, 'condition'))
    for (const [side, outer] of [
      [left, 'LEFT'],
      [right, 'RIGHT'],
    ] as const) {
      const isKept = [outer, 'FULL', 'OUTER', 'ANTI'].includes(String(node['join_type']))
      applyLimits(this.operators, side, isKept ? filters : [...filters, ...conditions])
      for (const operator of side.columns.map(({ role }) => this.operators.rankedBy(role))) {
        if (operator) operator.rank = 'used'
      }
    }
    const kinds = [left.kind, right.kind]
    if (kinds.includes('rows') && !kinds.includes('table')) {
      const expressions = expressionsOf({ conditions })
      const sides: [[Scope, Reads], [Scope, Reads]] = [
        [left, first.reads],
        [right, second.reads],
      ]
      const scope = planStreamJoin(context, this.operators, node, sides, filters)
      this.#expressions(expressions, scope, context)
      return scope
    }
    if (left.changes) left = this.#stableSide(node, 'left', left, first)
    if (right.changes) right = this.#stableSide(node, 'right', right, second)
    for (const { reads } of [first, second]) reads.moveTo(context.reads)
    context.reads.hasJoin = true
    const scope = joinedScope(context.sql, node, [left, right], filters)
    if (left.kind === 'windows' && right.kind === 'windows') this.waits = true
    if (node['ref_type'] === 'NATURAL') this.usedColumns = undefined
    for (const name of textsOf(node, 'using_columns')) this.usedColumns?.add(foldName(name))
    this.#expressions(expressionsOf({ condition: node['condition'] }), scope, context)
    if (versions) this.versions.push(versions.finish())
    return scope
  }

  /** Plans the volatile calls in a join of changing rows, its side `key`, with constant rows. */
  #stableSide(join: SyntaxNode, key: 'left' | 'right', side: Scope, place: QueryPart): Scope {
    const other = childOf(join, key === 'left' ? 'right' : 'left') ?? {}
    if (hasVolatile(other, side)) {
      this.operators.volatileCalls.push({ ...other })
      if (this.operators.isExact) throw place.sql.errorAt(placeOf(place.sql, other), VOLATILE_TABLE)
    }
    const input = { from: join[key], scope: side }
    const { from, scope } = this.operators.stable(place, input, { on: join['condition'] })
    join[key] = from
    return scope
  }
}

function isClock(column: Column): boolean {
  return column.kind === 'computed' && /^proctime\s*\(/i.test(column.expression.text)
}

/** Refuses a look-up by changing rows, since the table may differ when a row is taken back. */
function lookupOfChanges(sql: SqlText, node: SyntaxNode) {
  const advice = 'JOIN it, without FOR SYSTEM_TIME or a subquery'
  return unboundedState(
    sql,
    placeOf(sql, node),
    `rows that change cannot look up a table. ${advice}`,
  )
}

/** Returns the alias by which `Dialect` has marked a subquery, or an empty text. */
function markOf(node: SyntaxNode | undefined): string {
  const alias = childOf(childOf(childOf(node, 'subquery'), 'node'), 'from_table')?.['alias']
  return String(alias).startsWith(OWN_PREFIX) ? String(alias) : ''
}
