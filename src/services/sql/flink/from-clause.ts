import { foldName } from '../engine/quoting.ts'
import type { Name } from '../script/script.ts'
import type { ExpressionWriter } from './expressions.ts'
import { operation } from './operators.ts'
import { block, flinkInterval, flinkName, freeName, indentSql } from './printing.ts'
import type { QueryContext } from './query-context.ts'
import { type Column, findByName, type Member, type Relation, type Scope } from './scope.ts'
import { conjuncts, type Expression, type Join, type Source, type SourceBody } from './tree.ts'
import { hasZone, TIMESTAMP } from './types.ts'
import { isTimeAttribute, operand, Precedence, type Value } from './value.ts'

const WINDOW_COLUMNS: readonly Column[] = [
  { name: 'window_start', type: TIMESTAMP, role: 'window_start' },
  { name: 'window_end', type: TIMESTAMP, role: 'window_end' },
  { name: 'window_time', type: TIMESTAMP, role: 'event_time' },
]

/** Writes the sources of a SELECT, and adds them to its scope. */
export class FromClause {
  readonly lines: string[] = []
  isUpdating = false
  /** The `window_time`, if a join with a compacted topic has hidden the windows from Flink. */
  windowTime: Value | undefined
  readonly #context: QueryContext
  readonly #scope: Scope
  readonly #expressions: ExpressionWriter

  constructor(context: QueryContext, scope: Scope, expressions: ExpressionWriter) {
    this.#context = context
    this.#scope = scope
    this.#expressions = expressions
  }

  add(source: Source, joins: readonly Join[]): void {
    const needsAlias = joins.length > 0
    this.lines.push(`FROM ${this.#aliased(source, this.#relationOf(source), needsAlias)}`)
    for (const join of joins) this.#join(join)
  }

  #join(join: Join): void {
    const { source, operator } = join
    const lefts = [...this.#scope.members]
    const versions = this.#versionsFor(join, lefts)
    const joined = this.#aliased(source, versions ?? this.#relationOf(source), true)
    const right = this.#scope.members.at(-1)!
    const conditions = [
      ...this.#using(join, lefts, right),
      ...conjuncts(join.on).map(this.#expressions.write),
    ]
    const missing = source.kind === 'unnest' ? [] : this.#missingBounds(conditions, lefts, right)
    if (versions !== undefined) {
      if (this.#scope.withRole('window_start', lefts).length > 0) {
        this.windowTime = this.#scope.withRole('event_time', lefts)[0]
        this.#loseWindows(lefts)
      }
      this.#requireKey(source, right, conditions)
    } else if (missing === undefined) {
      this.isUpdating ||=
        !['JOIN', 'CROSS JOIN'].includes(operator) && !this.#isIntervalJoin(join, right)
      this.#loseWindows(this.#scope.members)
      if (/^(LEFT|FULL)/.test(operator)) this.#makeOptional([right])
      if (/^(RIGHT|FULL)/.test(operator)) this.#makeOptional(lefts)
    }
    const all = [...conditions, ...(missing ?? [])].map((each) => operand(each, Precedence.not))
    const on = all.length === 0 ? '' : indentSql(`\nON ${all.join('\nAND ')}`)
    this.lines.push(`${operator} ${joined}${on}`)
  }

  /**
   * Returns a compacted topic as of an event time, which is Flink's only join with one that takes
   * no rows back. Returns undefined for other joins.
   */
  #versionsFor({ source }: Join, lefts: readonly Member[]): Relation | undefined {
    if (source.kind !== 'table' || this.#context.keyOf(source.name) === undefined) return undefined
    // Rows that change follow the changes of the table, in both engines.
    if (this.isUpdating && source.asOf === undefined) return undefined
    const given = source.asOf && this.#expressions.write(source.asOf)
    const isAtEventTime = given?.role === 'event_time'
    const time = isAtEventTime ? given : this.#scope.withRole('event_time', lefts)[0]
    if (time === undefined) {
      const advice = 'select the event time or window_time on the left side'
      this.#context.warn(source.at, `Flink takes rows back when ${source.name} changes; ${advice}`)
      return undefined
    }
    const isAtLostTime = given?.type?.kind === 'timestamp' && !isTimeAttribute(given)
    if (isAtLostTime) {
      const advice = 'join in a view, and put the window function on that'
      this.#context.warn(source.at, `Flink joins as of ${time.sql} instead; ${advice}`)
    }
    const table = this.#context.versionsOf(
      source,
      isAtEventTime || isAtLostTime,
      hasZone(time.type),
    )
    return { ...table, sql: `${table.sql} FOR SYSTEM_TIME AS OF ${time.sql}`, isUpdating: false }
  }

  /** Whether a join bounds the time of one side by that of the other, from below and above. */
  #isIntervalJoin({ on }: Join, right: Member): boolean {
    const own = (right.columns ?? []).map((column) => this.#scope.valueOf(right, column).sql)
    /** Returns 1 for a time of the right side, -1 for one of the left, and 0 for anything else. */
    const sideOf = (time: Expression | undefined): number => {
      if (time?.kind === 'operator' && /^[-+]$/.test(time.name))
        return sideOf(time.operands[0]) || sideOf(time.operands[1])
      const value = time?.kind === 'column' ? this.#expressions.write(time) : undefined
      return value && isTimeAttribute(value) ? (own.includes(value.sql) ? 1 : -1) : 0
    }
    const directions = conjuncts(on).flatMap((condition) => {
      if (condition.kind !== 'operator') return []
      const [side = 0, ...others] = condition.operands.map(sideOf)
      if (others.some((other) => other !== -side)) return []
      if (/^(BETWEEN|=)$/.test(condition.name)) return [side, -side]
      return /^<=?$/.test(condition.name) ? [side] : /^>=?$/.test(condition.name) ? [-side] : []
    })
    return directions.includes(1) && directions.includes(-1)
  }

  #requireKey(source: Source, right: Member, conditions: readonly Value[]): void {
    const key = source.kind === 'table' ? (this.#context.keyOf(source.name) ?? []) : []
    const sides = conditions.flatMap(({ sql }) => sql.split(' = '))
    const isCompared = (name: string) =>
      sides.includes(`${flinkName(right.alias)}.${flinkName(name)}`)
    if (key.every(isCompared)) return
    this.#context.warn(source.at, 'Flink joins a compacted topic only on its whole PRIMARY KEY')
  }

  /** Rewrites USING as equalities, since Flink's planner sees no window join in USING. */
  #using({ using }: Join, lefts: readonly Member[], right: Member): Value[] {
    return using.map(({ name, at }) => {
      const sides = [lefts, [right]].map((members) => {
        const member = members.find(({ columns }) => findByName(columns, name))
        const column = findByName(member?.columns, name)
        if (member && column) return this.#scope.valueOf(member, column)
        throw this.#context.sql.errorAt(at, `both sides of the join must have a column ${name}`)
      })
      const shared = findByName(right.columns, name)
      right.columns = right.columns?.map((each) =>
        each === shared ? { isHidden: true, ...each } : each,
      )
      return operation('=', sides, (reason) => this.#context.warn(at, reason))
    })
  }

  /** Returns the conditions that a window join lacks, or undefined if it is no window join. */
  #missingBounds(conditions: readonly Value[], lefts: readonly Member[], right: Member) {
    const isGiven = (left: string, other: string) =>
      conditions.some(({ sql }) => sql === `${left} = ${other}` || sql === `${other} = ${left}`)
    for (const role of ['window_start', 'window_end'] as const) {
      const [bound] = this.#scope.withRole(role, [right])
      const left = this.#scope
        .withRole(role, lefts)
        .find(({ sql }) => isGiven(sql, bound?.sql ?? ''))
      const [one, other] = [left?.otherBound, bound?.otherBound]
      if (one === undefined || other === undefined) continue
      const equality = { sql: `${one.sql} = ${other.sql}`, type: undefined }
      return isGiven(one.sql, other.sql) ? [] : [equality]
    }
    return undefined
  }

  /** Removes the role of window bounds, which only a window join keeps in Flink. */
  #loseWindows(members: readonly Member[]): void {
    for (const member of members) {
      member.columns = member.columns?.map((column) =>
        column.role?.startsWith('window') ? { ...column, role: undefined } : column,
      )
    }
  }

  #makeOptional(members: readonly Member[]): void {
    for (const member of members) {
      member.columns = member.columns?.map((column) =>
        column.role === 'event_time' ? { ...column, role: 'optional_time' } : column,
      )
    }
  }

  #aliased(source: Source, relation: Relation, needsAlias: boolean): string {
    const { members } = this.#scope
    const input = source.kind === 'window' ? source.table : source
    const own = 'name' in input ? input.name : 't'
    const alias =
      source.alias ??
      freeName(
        own,
        members.map((each) => ({ name: each.alias })),
      )
    const columns = relation.columns?.map((column, index) => ({
      ...column,
      name: source.columnAliases[index] ?? column.name,
    }))
    members.push({ alias, columns })
    this.isUpdating ||= relation.isUpdating
    const isBare = source.alias === undefined && (!needsAlias || relation.sql === flinkName(alias))
    if (isBare) return relation.sql
    const names =
      source.columnAliases.length > 0
        ? (columns?.map(({ name }) => name) ?? source.columnAliases)
        : []
    const list = names.length === 0 ? '' : ` (${names.map(flinkName).join(', ')})`
    return `${relation.sql} AS ${flinkName(alias)}${list}`
  }

  #relationOf(source: Source): Relation {
    switch (source.kind) {
      case 'table':
        return this.#context.relation(source)
      case 'window':
        return this.#window(source)
      case 'query': {
        const query = this.#context.subquery(source.query, undefined)
        return { ...query, sql: block([query.sql]) }
      }
      case 'unnest': {
        const { sql, type } = this.#expressions.write(source.array)
        const element = type?.kind === 'array' ? type.element : undefined
        if (element?.kind === 'row' && source.columnAliases.length > 1) {
          return { sql: `UNNEST(${sql})`, columns: element.fields, isUpdating: false }
        }
        if (element?.kind === 'row') {
          this.#context.warn(source.at, "Flink's UNNEST gives a column for each field of a ROW")
        }
        return {
          sql: `UNNEST(${sql})`,
          columns: [{ name: 'unnest', type: element }],
          isUpdating: false,
        }
      }
    }
  }

  #window(window: Extract<SourceBody, { kind: 'window' }> & { readonly at: number }): Relation {
    const { name, intervalsMs, at } = window
    const { table } = window
    const input =
      'name' in table ? this.#context.relation(table) : this.#context.subquery(table, undefined)
    const spelled = (column: Name) =>
      flinkName(findByName(input.columns, column.name)?.name ?? column.name)
    const [slideMs = 1, sizeMs = 0] = intervalsMs
    if (name === 'HOP' && sizeMs % slideMs !== 0) {
      this.#context.warn(
        at,
        'Flink aggregates over HOP only if the size is a multiple of the slide',
      )
    }
    const keys = window.partition.map(spelled)
    const partition = keys.length > 1 ? `(${keys.join(', ')})` : keys.join()
    const rows = 'name' in table ? `TABLE ${input.sql}` : block([input.sql])
    const parameters = [
      partition === '' ? rows : `${rows} PARTITION BY ${partition}`,
      `DESCRIPTOR(${spelled(window.time)})`,
      ...intervalsMs.map(flinkInterval),
    ]
    const isNew = (column: Column) => !findByName(WINDOW_COLUMNS, foldName(column.name))
    const own = input.columns
      ?.filter(isNew)
      .map((column) => ({ ...column, role: column.role === 'clock' ? column.role : undefined }))
    const { type = TIMESTAMP, role = 'event_time' } =
      findByName(input.columns, window.time.name) ?? {}
    const added = WINDOW_COLUMNS.map((each) =>
      each.name === 'window_time' ? { ...each, type, role } : each,
    )
    const columns = own && [...own, ...added]
    return {
      sql: `TABLE(${name}(${parameters.join(', ')}))`,
      columns,
      isUpdating: input.isUpdating,
    }
  }
}
