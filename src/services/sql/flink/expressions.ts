import { foldName } from '../engine/quoting.ts'
import type { SqlText } from '../engine/sql-text.ts'
import { durationMs } from '../script/durations.ts'
import type { Name } from '../script/script.ts'
import { AGGREGATES, OTHER_AGGREGATES, RANKINGS } from './aggregates.ts'
import { castAsDuckDb, coerceValues } from './casts.ts'
import { FUNCTIONS } from './functions.ts'
import { operation } from './operators.ts'
import { flinkInterval, flinkName, flinkText } from './printing.ts'
import { GROUP_WINDOWS, TIME_FUNCTIONS } from './time-functions.ts'
import type { Call, Case, Expression, Ordering, Over, Query } from './tree.ts'
import * as types from './types.ts'
import {
  hasBothBounds,
  isTimeAttribute,
  operand,
  Precedence,
  type Value,
  type Warn,
  withBothBounds,
} from './value.ts'

/** This limits an expression, since some rules repeat their operands, which doubles nested ones. */
const MAX_CHARACTERS = 4 * 1024 * 1024
const NULL: Value = { sql: 'NULL', type: undefined }
const KEYWORD_TYPES: Readonly<Record<string, types.Type>> = {
  TRUE: types.BOOLEAN,
  FALSE: types.BOOLEAN,
  CURRENT_DATE: types.DATE,
  CURRENT_TIMESTAMP: types.TIMESTAMP_LTZ,
  LOCALTIMESTAMP: types.TIMESTAMP,
}

/** The query around an expression, which resolves its columns, windows and subqueries. */
export interface ExpressionContext {
  readonly sql: SqlText
  readonly windows?: readonly (Over & Name)[]
  warn(at: number, reason: string): void
  column(path: readonly Name[], isInAggregate: boolean): Value
  subquery(query: Query): Value
}

/** Writes expressions for Flink, and notes the aggregates and rankings in them. */
export class ExpressionWriter {
  aggregates = 0
  /** Whether a ranking has no window, so that later rows change earlier ones. */
  hasUnboundedRanking = false
  readonly #context: ExpressionContext
  /** The windows that are being written. Naming one inside itself is an error. */
  readonly #open = new Set<Over>()
  #isInAggregate = false

  constructor(context: ExpressionContext) {
    this.#context = context
  }

  /** Writes an expression for Flink. Throws `SqlError` if the result is too long. */
  readonly write = (expression: Expression): Value => {
    const value = this.#valueOf(expression, (reason) => this.#context.warn(expression.at, reason))
    if (value.sql.length <= MAX_CHARACTERS) return value
    const reason = `for Flink this expression would have over ${MAX_CHARACTERS} characters`
    throw this.#context.sql.errorAt(expression.at, reason)
  }

  orderBy(order: readonly Ordering[]): string {
    return `ORDER BY ${order.map(({ by, direction }) => this.write(by).sql + direction).join(', ')}`
  }

  #valueOf(expression: Expression, warn: Warn): Value {
    switch (expression.kind) {
      case 'string':
        return { sql: flinkText(expression.value), type: types.STRING, literal: expression.value }
      case 'number':
        return {
          sql: expression.text,
          type: typeOfNumber(expression.text),
          literal: expression.text,
        }
      case 'keyword':
        return { sql: expression.text, type: KEYWORD_TYPES[expression.text] }
      case 'interval':
        return interval(this.write(expression.amount), expression.unit, warn)
      case 'column':
        return this.#context.column(expression.path, this.#isInAggregate)
      case 'operator':
        return operation(expression.name, expression.operands.map(this.write), warn)
      case 'field':
        return fieldOf(this.write(expression.row), expression.name)
      case 'call':
        return this.#call(expression, warn)
      case 'case':
        return this.#case(expression, warn)
      case 'cast':
        return castAsDuckDb(this.write(expression.value), expression.type, warn, expression.isTry)
      case 'subquery':
        return this.#context.subquery(expression.query)
    }
  }

  #call(call: Call, warn: Warn): Value {
    const aggregate = AGGREGATES.get(call.name) ?? OTHER_AGGREGATES.get(call.name)
    const wasInAggregate = this.#isInAggregate
    if (aggregate !== undefined && call.over === undefined) {
      this.aggregates++
      this.#isInAggregate = true
    }
    const parameters = call.parameters.map(this.write)
    const filter = call.filter ? ` FILTER (WHERE ${this.write(call.filter).sql})` : ''
    this.#isInAggregate = wasInAggregate
    const name = call.name.toUpperCase()
    const rule = [FUNCTIONS, TIME_FUNCTIONS, GROUP_WINDOWS, RANKINGS].find((rules) =>
      rules.has(call.name),
    )
    const use = {
      name,
      parameters,
      first: parameters[0] ?? NULL,
      separators: call.separators,
      warn,
    }
    const value = (aggregate ?? rule?.get(call.name))?.(use) ?? copied(call, parameters, warn)
    if (call.order.length > 0) warn(`Flink has no ORDER BY in ${name}, and takes rows as they come`)
    const sql = call.isDistinct ? value.sql.replace(/\((DISTINCT )?/, '(DISTINCT ') : value.sql
    if (call.over === undefined) return { ...value, sql: sql + filter }
    const over = this.#over(name, 'name' in call.over ? this.#window(call.over) : call.over, warn)
    return { ...value, sql: `${sql}${filter} OVER (${over.sql})`, role: over.role }
  }

  #window({ name, at }: Name): Over {
    const found = this.#context.windows?.find((each) => foldName(each.name) === foldName(name))
    if (found === undefined || this.#open.has(found))
      throw this.#context.sql.errorAt(at, `there is no window ${name}`)
    return found
  }

  #over(name: string, over: Over, warn: Warn): Pick<Value, 'sql' | 'role'> {
    const { partition, order, frame } = over
    this.#open.add(over)
    const keys = withBothBounds(partition.map(this.write))
    const [first, second] = order
    const isAscending = first?.by.kind === 'column' && !first.direction.includes('DESC')
    const isByTime = isAscending && second === undefined && isTimeAttribute(this.write(first.by))
    const isNumbering = name === 'ROW_NUMBER' && !hasBothBounds(keys)
    if (isNumbering) this.hasUnboundedRanking ||= !isByTime
    else if (name !== 'ROW_NUMBER' && hasBothBounds(keys)) {
      warn(`Flink has only ROW_NUMBER over a window, and no ${name}`)
    } else if (name.endsWith('RANK') && !isByTime)
      warn(`Flink's Top-N has only ROW_NUMBER, and no ${name}`)
    const parts = [
      keys.length > 0 ? `PARTITION BY ${keys.map(({ sql }) => sql).join(', ')}` : '',
      order.length > 0 ? this.orderBy(order) : '',
      frame,
    ]
    this.#open.delete(over)
    return {
      sql: parts.filter((part) => part !== '').join(' '),
      role: isNumbering && isByTime ? 'sequence' : undefined,
    }
  }

  #case({ subject, branches, otherwise }: Case, warn: Warn): Value {
    const compared = subject && this.write(subject)
    const tests = branches.map(([when]) =>
      compared ? operation('=', [compared, this.write(when)], warn) : this.write(when),
    )
    const written = [...branches.map(([, result]) => result), ...(otherwise ? [otherwise] : [])]
    const results = coerceValues(written.map(this.write), warn)
    const parts = results.map(({ sql }, index) =>
      tests[index] ? `WHEN ${tests[index].sql} THEN ${sql}` : `ELSE ${sql}`,
    )
    return {
      sql: `CASE ${parts.join(' ')} END`,
      type: types.commonType(results.map(({ type }) => type)),
    }
  }
}

/** Returns a field of a row, spelled as it is declared, since Flink's names are case-sensitive. */
export function fieldOf(row: Value, name: string): Value {
  const fields = row.type?.kind === 'row' ? row.type.fields : []
  const field = fields.find((each) => foldName(each.name) === foldName(name))
  const declared = field?.name ?? name
  return { sql: `${operand(row)}.${flinkName(declared)}`, type: field?.type, name: declared }
}

function typeOfNumber(text: string): types.Type {
  if (/e/i.test(text)) return types.DOUBLE
  if (text.includes('.')) return types.SOME_DECIMAL
  return Number(text) < 2 ** 31 ? types.INT : types.BIGINT
}

function copied({ name, separators }: Call, parameters: readonly Value[], warn: Warn): Value {
  warn(`no equal of this ${name.toUpperCase()} is known in Flink; it is copied as it is`)
  const before = (separator = ',') => (separator === ',' ? ', ' : ` ${separator} `)
  const list = parameters.map(
    ({ sql }, index) => (index ? before(separators[index - 1]) : '') + sql,
  )
  return { sql: `${name.toUpperCase()}(${list.join('')})`, type: undefined }
}

function interval(amount: Value, unit: string, warn: Warn): Value {
  const text = `${amount.literal ?? 1} ${unit}`.trim().toLowerCase()
  const [, sign = '', count, calendar] =
    /^(-?)(?:(\d+)\s*(year|quarter|month)s?$)?/.exec(text) ?? []
  const months = Number(count) * (calendar === 'year' ? 12 : calendar === 'quarter' ? 3 : 1)
  const ms = durationMs(text.slice(sign.length))
  let sql = `INTERVAL ${amount.sql} ${unit.toUpperCase()}`.trim()
  if (ms !== undefined) sql = flinkInterval(sign ? -ms : ms)
  else if (months < 100) sql = `INTERVAL '${sign}${months}' MONTH`
  else if (months < 1_200)
    sql = `INTERVAL '${sign}${Math.floor(months / 12)}-${months % 12}' YEAR TO MONTH`
  else warn("Flink has no such interval; write a sum of those like INTERVAL '5' SECOND")
  if (amount.literal !== undefined) return { sql, type: undefined }
  return { sql: `${operand(amount)} * ${sql}`, type: undefined, level: Precedence.product }
}
