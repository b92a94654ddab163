import { foldName } from '../engine/quoting.ts'
import type { Name } from '../script/script.ts'
import { ExpressionWriter, fieldOf } from './expressions.ts'
import { FromClause } from './from-clause.ts'
import { block, clause, flinkInterval, flinkName, freeName } from './printing.ts'
import type { QueryContext } from './query-context.ts'
import { type Column, findByName, type Relation, Scope } from './scope.ts'
import { conjuncts, type Expression, type Item, type Ordering, type Select } from './tree.ts'
import { hasBothBounds, type Value, withBothBounds } from './value.ts'

/** A column of the result. */
interface Output {
  readonly name: string
  readonly value: Value
  readonly isAggregate: boolean
}

const MAX_COLUMNS = 2_000
const STAR: Output = { name: '*', value: { sql: '*', type: undefined }, isAggregate: false }

/** Writes one SELECT. It resolves aliases and column numbers, which Flink has only in ORDER BY. */
export class SelectWriter {
  readonly #select: Select
  readonly #context: QueryContext
  readonly #scope: Scope
  readonly #expressions: ExpressionWriter
  readonly #outputs: Output[] = []
  readonly #names = new Set<string>()
  /** After GROUP BY, an alias hides the column of its name. */
  #prefersAliases = false
  #hasSubquery = false

  constructor(select: Select, context: QueryContext, outer: Scope | undefined) {
    this.#select = select
    this.#context = context
    this.#scope = new Scope(outer, select.joins.length > 0)
    this.#expressions = new ExpressionWriter({
      sql: context.sql,
      windows: select.windows,
      warn: (at, reason) => context.warn(at, reason),
      column: (path, isInAggregate) => this.#column(path, isInAggregate),
      subquery: (query) => {
        const { sql, columns } = context.subquery(query, this.#scope)
        this.#hasSubquery = true
        return { sql: block([sql]), type: columns?.[0]?.type }
      },
    })
  }

  write(): Relation {
    const { from, joins, items, where, having, qualify, isDistinct } = this.#select
    const expressions = this.#expressions
    const sources = new FromClause(this.#context, this.#scope, expressions)
    if (from !== undefined) sources.add(from, joins)
    const lines = sources.lines
    for (const item of items) this.#add(item)
    if (where) lines.push(`WHERE ${expressions.write(where).sql}`)
    const keys = this.#keys()
    const isByBound = keys.some(({ name }) => name === 'window_start' || name === 'window_end')
    const windowTime = isByBound ? sources.windowTime : undefined
    // A group window of one millisecond over `window_time` closes when the user's window does.
    if (windowTime)
      keys.push({
        sql: `TUMBLE(${windowTime.sql}, ${flinkInterval(1)})`,
        type: undefined,
        role: 'group_window',
      })
    if (keys.length > 0) lines.push(clause('GROUP BY', [...new Set(keys.map(({ sql }) => sql))]))
    this.#prefersAliases = true
    if (having) lines.push(`HAVING ${expressions.write(having).sql}`)
    const isGrouped = keys.length > 0 || expressions.aggregates > 0
    const sql = qualify ? this.#qualified(qualify, lines) : this.#joined(this.#outputs, lines)
    const isUnbounded =
      (isGrouped && !hasBothBounds(keys) && !keys.some(({ role }) => role === 'group_window')) ||
      [where, qualify].flatMap(conjuncts).some((condition) => this.#isTopN(condition)) ||
      (isDistinct && !hasBothBounds(this.#outputs.map(({ value }) => value))) ||
      expressions.hasUnboundedRanking ||
      this.#hasSubquery
    const columns = this.#outputs.map(
      ({ name, value }): Column => ({
        name,
        type: value.type,
        role: isUnbounded ? undefined : value.role,
      }),
    )
    const isUpdating = isUnbounded || sources.isUpdating
    return { sql, columns: this.#outputs.includes(STAR) ? undefined : columns, isUpdating }
  }

  /** Writes the ORDER BY of a query that has only this SELECT. Call it after `write`. */
  orderBy(order: readonly Ordering[]): string {
    return this.#expressions.orderBy(order)
  }

  /** Whether a condition limits a ROW_NUMBER by time to more than the first row, which retracts. */
  #isTopN(condition: Expression): boolean {
    if (condition.kind !== 'operator' || !/^(<=?|=)$/.test(condition.name)) return false
    const [rank, limit] = condition.operands
    const isRank = rank?.kind === 'column' || (rank?.kind === 'call' && rank.name === 'row_number')
    if (!isRank || limit?.kind !== 'number') return false
    const isFirst = limit.text === (condition.name === '<' ? '2' : '1')
    return !isFirst && this.#expressions.write(rank).role === 'sequence'
  }

  #joined(outputs: readonly Output[], lines: readonly string[]): string {
    const items = outputs.map(({ name, value }, index) => {
      const isNamed = value.name === name || name === `EXPR$${index}` || value === STAR.value
      const sql = value.sql === 'NULL' ? 'CAST(NULL AS STRING)' : value.sql
      return isNamed ? sql : `${sql} AS ${flinkName(name)}`
    })
    return [clause(this.#select.isDistinct ? 'SELECT DISTINCT' : 'SELECT', items), ...lines].join(
      '\n',
    )
  }

  /** Flink's planner fails on QUALIFY after GROUP BY, so the ranking goes into a subquery. */
  #qualified(condition: Expression, lines: readonly string[]): string {
    const { write } = this.#expressions
    const [ranking, limit] = condition.kind === 'operator' ? condition.operands : []
    if (
      condition.kind !== 'operator' ||
      !/^(<=?|=)$/.test(condition.name) ||
      limit?.kind !== 'number'
    ) {
      return this.#joined(this.#outputs, [...lines, `QUALIFY ${write(condition).sql}`])
    }
    const value = write(ranking!)
    const given = this.#outputs.find((output) => output.value.sql === value.sql)
    const rank = given ?? { name: freeName('row_num', this.#outputs), value, isAggregate: false }
    const inner = this.#joined(given ? this.#outputs : [...this.#outputs, rank], lines)
    const names = this.#outputs.map((output) => (output === STAR ? '*' : flinkName(output.name)))
    const where = `WHERE ${flinkName(rank.name)} ${condition.name} ${limit.text}`
    return [clause('SELECT', names), `FROM ${block([inner])}`, where].join('\n')
  }

  #add(item: Item): void {
    const add = (wanted: string, value: Value, isAggregate: boolean) => {
      let name = wanted
      for (let count = 0; this.#names.has(foldName(name)); count++) name = `${wanted}${count}`
      if (this.#names.add(foldName(name)).size > MAX_COLUMNS) {
        throw this.#context.sql.errorAt(
          this.#select.at,
          `a SELECT can have ${MAX_COLUMNS} columns at most`,
        )
      }
      this.#outputs.push({ name, value, isAggregate })
    }
    if ('expression' in item) {
      const before = this.#expressions.aggregates
      const value = this.#expressions.write(item.expression)
      const { expression, alias } = item
      const own =
        expression.kind === 'column' || expression.kind === 'field' ? value.name : undefined
      add(
        alias ?? own ?? `EXPR$${this.#outputs.length}`,
        value,
        this.#expressions.aggregates > before,
      )
      return
    }
    const only = item.table === undefined ? undefined : this.#scope.member(item.table)
    if (!this.#scope.isKnown) this.#outputs.push(STAR)
    else if (item.table !== undefined && only === undefined) {
      throw this.#context.sql.errorAt(this.#select.at, `this SELECT has no table ${item.table}`)
    } else {
      const excluded = item.excluded.map(foldName)
      for (const member of only ? [only] : this.#scope.members) {
        for (const column of member.columns ?? []) {
          if (column.isHidden || excluded.includes(foldName(column.name))) continue
          add(column.name, this.#scope.valueOf(member, column), false)
        }
      }
    }
  }

  #keys(): Value[] {
    const { groupBy = [] } = this.#select
    const plain = this.#outputs.filter(({ isAggregate, value }) => !isAggregate && !value.literal)
    const keys =
      groupBy === 'all'
        ? plain.map(({ value }) => value)
        : groupBy.map((key) => {
            const numbered = key.kind === 'number' ? this.#outputs[Number(key.text) - 1] : undefined
            return numbered?.value ?? this.#expressions.write(key)
          })
    const isByTime =
      keys.some(({ role }) => role === 'event_time') && !keys.some(({ otherBound }) => otherBound)
    return withBothBounds([...keys, ...(isByTime ? this.#scope.withRole('window_start') : [])])
  }

  #column(path: readonly Name[], isInAggregate: boolean): Value {
    const [first, ...fields] = path as readonly [Name, ...Name[]]
    const output = fields.length === 0 ? findByName(this.#outputs, first.name) : undefined
    const own = this.#scope.find(path)
    if (output !== undefined && (own === undefined || (this.#prefersAliases && !isInAggregate))) {
      if (output.isAggregate) this.#expressions.aggregates++
      return output.value
    }
    if (own !== undefined) return own
    if (this.#scope.isKnown) {
      const written = path.map(({ name }) => name).join('.')
      throw this.#context.sql.errorAt(first.at, `there is no column ${written}`)
    }
    const start: Value = { sql: flinkName(first.name), type: undefined, name: first.name }
    return fields.reduce((row, field) => fieldOf(row, field.name), start)
  }
}
