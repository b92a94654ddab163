// Finds the values that the state of a script depends on, and what each of them stands for.
import { foldName } from '../../engine/quoting.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import { childOf, type SyntaxNode } from '../../engine/syntax-tree.ts'
import { functionName } from '../../engine/trees.ts'
import type { MetadataColumn, PhysicalColumn } from '../../script/script.ts'
import type { Source } from './declare-table.ts'
import { combined, exactDigestOf, type Lineage, ofField } from './lineage.ts'
import { NameResolver, type Resolved, type ResolvedColumn } from './name-resolver.ts'
import type { Plan, StatementPlan } from './plan.ts'
import { type PlannedOperator, type PlannedWindow, storesRows } from './reads.ts'
import { columnReference } from './relation.ts'
import { hasChangeEvents, OWN_PREFIX, type TopicTable } from './topic-table.ts'

export interface StateValue {
  /** Finds the same value in any script with the same layout. Checkpoints store it. */
  readonly id: string
  /** What it is to the user, such as `a key`. */
  readonly title: string
  readonly lineage: Lineage
  /** Whether a change would mix two meanings in the state. Otherwise it applies to later rows. */
  readonly isFixed: boolean
  readonly place: { readonly sql: SqlText; readonly at: number }
  readonly statement: StatementPlan
}

export function stateValuesOf(plan: Plan): StateValue[] {
  let [operators, windowed] = [0, 0]
  return plan.statements.flatMap((statement) => {
    const values = new StatementValues(plan, statement, operators, windowed).collect()
    operators += statement.operators.length
    windowed += Number(statement.kind === 'windows')
    return values
  })
}

class StatementValues {
  readonly #plan: Plan
  readonly #statement: StatementPlan
  /** These count the operators, and the statements that follow watermarks, before this one. */
  readonly #operatorsBefore: number
  readonly #windowedBefore: number
  readonly #resolver = new NameResolver((name) => this.#tableNamed(name))
  /** The tables, windows and outputs of operators that are resolved, by their names in DuckDB. */
  readonly #tables = new Map<string, Resolved>()
  readonly #values: StateValue[] = []

  constructor(plan: Plan, statement: StatementPlan, operators: number, windowed: number) {
    this.#plan = plan
    this.#statement = statement
    this.#operatorsBefore = operators
    this.#windowedBefore = windowed
  }

  collect(): StateValue[] {
    const { node, operators, windows, kind, changes } = this.#statement
    const waits = kind === 'windows'
    if (operators.length === 0 && !waits && !changes) return []
    if (waits && !windows.some(({ isByClock }) => isByClock)) this.#addTimes()
    this.#resolver.query(node)
    for (const [index, window] of windows.entries()) {
      const id = `window/${this.#windowedBefore}/${index}`
      if (waits && storesRows(window)) this.#addStoredColumns(window, id)
    }
    if (operators.length > 0 || changes)
      for (const source of this.#plan.sources.values()) this.#addColumns(source)
    return this.#values
  }

  #tableNamed(name: string): Resolved {
    return this.#tables.getOrInsertComputed(name, () => {
      const { operators, windows, versions, streams } = this.#statement
      const window = windows.find((each) => each.name === name)
      if (window !== undefined) return this.#window(window)
      const operator = operators.find((each) => name.startsWith(`${each.name}_`))
      if (operator !== undefined) {
        for (const [index, table] of this.#operator(operator).entries())
          this.#tables.set(`${operator.name}_${index}`, table)
        return this.#tables.get(name)!
      }
      const versioned = versions.find((each) => each.name === name)?.table
      const sources = [...this.#plan.sources.values()]
      const source = sources.find((each) => each.name === name || each.table === versioned)
      // An as-of join has a table of its own, which only finds late records.
      if (source === undefined) return { columns: [], streams: [] }
      const { table } = source
      return { columns: columnsOf(source), streams: streams.has(table) ? [table.topic] : [] }
    })
  }

  #window({ input, call }: PlannedWindow): Resolved {
    const { columns, streams } = this.#resolver.query(input)
    // The copies show which columns are named after the window, and not before it.
    const copies = columns.map(({ name, lineage }) => ({ name, lineage: { ...lineage } }))
    const time = this.#resolver.expression(columnReference(call.time.name), [copies])
    const keys = call.keys.map(({ name }) =>
      this.#resolver.expression(columnReference(name), [copies]),
    )
    const spec = JSON.stringify({ ...call.spec, keys: undefined })
    const bounds = call.columns.map((name, index) => ({
      name,
      lineage: combined(`${spec} ${index}`, [time, ...keys]),
    }))
    return { columns: [...copies, ...bounds], streams }
  }

  /** Adds the values of an operator, and returns the tables of its output. */
  #operator(operator: PlannedOperator): Resolved[] {
    const { spec, inputs, results } = operator
    const number = this.#operatorsBefore + this.#statement.operators.indexOf(operator)
    const froms = inputs.map(({ select }) => this.#resolver.from(childOf(select, 'from_table')!))
    const streams = froms.flatMap((from) => from.streams)
    const isSelfJoin = froms[1]?.streams.some((topic) => froms[0]?.streams.includes(topic))
    const tables: ResolvedColumn[][] = []
    let computed: Lineage[] = []
    for (const [side, input] of inputs.entries()) {
      const { columns } = froms[side]!
      const resolve = (node: SyntaxNode) => this.#resolver.expression(node, [columns])
      const add = (kind: string, lineages: readonly Lineage[], title = (_: number) => kind) => {
        for (const [at, lineage] of lineages.entries())
          this.#add(`operator/${number}/${side}/${kind}/${at}`, title(at), lineage, operator)
      }
      // A condition is no value of the state, but the columns that it names count as used.
      for (const each of [childOf(input.select, 'where_clause') ?? {}, ...(input.conditions ?? [])])
        resolve(each)
      const keys =
        spec.kind === 'distinct' ? columns.map(({ lineage }) => lineage) : input.keys.map(resolve)
      const nodes = 'calls' in spec ? spec.calls : []
      const calls = nodes.map(resolve)
      const orders = spec.kind === 'top' ? spec.orders.map(resolve) : []
      add('key', keys)
      add('order', orders)
      if (spec.kind !== 'given') add('call', calls, (at) => titleOf(nodes[at]!))
      if (spec.kind === 'top') computed = [combined('ROW_NUMBER', [...keys, ...orders])]
      else computed = spec.kind === 'over' ? calls : [...keys, ...calls]
      const isRight = isSelfJoin && side === 1
      for (const alias of input.items) {
        const own = columns.filter(({ table }) => table === foldName(alias))
        tables.push(
          isRight ? own.map((it) => ({ ...it, lineage: combined('right', [it.lineage]) })) : own,
        )
      }
    }
    const own = results.map((name, at) => ({ name, lineage: computed[at]! }))
    tables[0] = [...(tables[0] ?? []), ...own]
    return tables.map((columns) => ({ columns, streams }))
  }

  /** The stored watermarks, and the position of open windows, depend on each stream's time. */
  #addTimes(): void {
    const { sql, sources, statements } = this.#plan
    const isStream = ({ table }: Source) => statements.some(({ streams }) => streams.has(table))
    for (const [index, { table, name }] of [...sources.values()].filter(isStream).entries()) {
      if (!table.watermark || !this.#statement.streams.has(table)) continue
      const { column, at } = table.watermark
      const { columns } = this.#tableNamed(name)
      const time = this.#resolver.expression(columnReference(column), [columns])
      this.#add(`time/${index}`, 'event time', time, { sql, at })
    }
  }

  #addStoredColumns(window: PlannedWindow, id: string): void {
    const { call } = window
    for (const { name, lineage } of this.#tableNamed(window.name).columns) {
      if (!this.#isUsed(name) || call.columns.includes(name)) continue
      const title = `column ${name.startsWith(OWN_PREFIX) ? 'in GROUP BY' : name}`
      this.#add(`${id}/${name}`, title, lineage, call, this.#resolver.named.has(lineage))
    }
  }

  /** Adds the computed and metadata columns of a table, which the statement's digest leaves out. */
  #addColumns({ table, name: view }: Source): void {
    const { operators, versions } = this.#statement
    const names = [view, ...versions.flatMap((each) => (each.table === table ? each.name : []))]
    const { columns = [] } = names.flatMap((name) => this.#tables.get(name) ?? [])[0] ?? {}
    // Without a key, the row that an event takes back is computed anew, and must come out the same.
    const isRecomputed = hasChangeEvents(table) && !table.primaryKey.length && operators.length > 0
    const keepsRows = operators.some(({ inputs }) =>
      inputs.some(({ changes, items }) => changes && items.length > 0),
    )
    for (const [index, { name, lineage }] of columns.entries()) {
      const { kind, at } = table.columns[index]!
      if (kind === 'physical' || !this.#isUsed(name)) continue
      const exact = {
        ...lineage,
        digest: exactDigestOf(lineage),
        conditions: [],
        branches: undefined,
      }
      const isFixed = isRecomputed && (keepsRows || this.#resolver.named.has(lineage))
      const id = `column/${foldName(table.name)}/${name}`
      this.#add(id, `column ${name}`, exact, { sql: this.#plan.sql, at }, isFixed)
    }
  }

  #isUsed(name: string): boolean {
    return this.#statement.usedColumns?.has(name) ?? true
  }

  #add(id: string, title: string, lineage: Lineage, place: StateValue['place'], isFixed = true) {
    this.#values.push({ id, title, lineage, isFixed, place, statement: this.#statement })
  }
}

function titleOf(call: SyntaxNode): string {
  return `input of ${functionName(call).replace('flink_', '').toUpperCase()}`
}

/** Returns the columns of a declared table, in their order. */
function columnsOf({ table, computed }: Source): ResolvedColumn[] {
  const resolver = new NameResolver(() => ({ columns: [], streams: [] }))
  const known = table.columns.flatMap((column) =>
    column.kind === 'computed'
      ? []
      : { name: foldName(column.name), lineage: ofField(fieldOf(table, column), column.type.sql) },
  )
  for (const { name, sql, node } of computed) {
    const lineage = node ? { ...resolver.expression(node, [known]) } : combined(sql)
    known.push({ name: foldName(name), lineage })
  }
  const byName = new Map(known.map((column) => [column.name, column]))
  return table.columns.map(({ name }) => byName.get(foldName(name))!)
}

/** Names the part of a record that a column is read from. CSV and `raw` go by position. */
function fieldOf({ topic, value, key }: TopicTable, column: PhysicalColumn | MetadataColumn) {
  if (column.kind === 'metadata') return `the metadata '${column.key}' of ${topic}`
  const encoding = value.fields.some((field) => field.column === column) ? value : key
  const at = encoding.fields.findIndex((field) => field.column === column)
  if (encoding.format !== 'csv' && encoding.format !== 'raw')
    return `${topic}.${foldName(encoding.fields[at]!.name)}`
  return `field ${at + 1} in the ${encoding === value ? 'value' : 'key'} of ${topic}`
}
