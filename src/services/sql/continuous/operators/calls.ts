// Finds the accumulator for a call of an aggregate function, and its input from each row.
import { foldName } from '../../engine/quoting.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import { childOf, childrenOf, type SyntaxNode } from '../../engine/syntax-tree.ts'
import { argumentsOf, integerOf } from '../../engine/trees.ts'
import { placeOf } from '../plan/refusals.ts'
import {
  type Accumulator,
  COUNT,
  distinct,
  exactSum,
  extreme,
  firstOrLast,
  floatSum,
  sequence,
  variance,
} from './accumulators.ts'
import { comparable, type InputQuery, storedType } from './input-query.ts'
import type { FramedCall } from './over.ts'
import { cellsSql } from './rows.ts'

export interface Call extends FramedCall {
  /** The call and the types of its arguments, in words for the layout in the checkpoint. */
  readonly description: string
  readonly valueSql: string
  readonly type: string
}

const SUPPORTED =
  'COUNT, SUM, AVG, MIN, MAX, MIN_BY, MAX_BY, BOOL_AND, BOOL_OR, FIRST_VALUE, LAST_VALUE, LISTAGG, STDDEV and VARIANCE'
/** Separates the two cells in the value of LAG. JSON has no control characters. */
const DEFAULT_MARK = '\x01'

export function sortKeySql(orders: readonly (readonly [sql: string, direction: string])[]): string {
  const parts = orders.map(([sql, direction]) => `${sql}, '${direction}'`)
  return parts.length === 0 ? "''" : `hex(create_sort_key(${parts.join(', ')}))`
}

/** Rejects with `SqlError` for a call that cannot be computed row by row. */
export async function compileCall(
  text: SqlText,
  input: InputQuery,
  call: SyntaxNode,
): Promise<Call> {
  const refusal = (reason: string) => text.errorAt(placeOf(text, call), reason)
  const name = foldName(String(call['function_name'])).replace(/^flink_/, '')
  const [sql = ''] = await input.print([call])
  const type = storedType(await input.typeOf(sql))
  const given = await input.print(argumentsOf(call))
  const types: string[] = []
  for (const each of given) types.push(storedType(await input.typeOf(each)))
  const description = [sql, ...types].join(' of ')
  if (
    childrenOf(childOf(call, 'order_bys'), 'orders').length +
      childrenOf(call, 'arg_orders').length >
    0
  ) {
    throw refusal('without a window, an aggregate has no ORDER BY of its own')
  }
  if (name === 'row_number')
    return {
      description,
      type,
      valueSql: "'1'",
      accumulator: COUNT,
      isRange: false,
      preceding: Infinity,
    }
  if (name === 'lag') {
    const preceding = given.length > 1 ? integerOf(argumentsOf(call)[1]) : 1
    if (!(preceding >= 0) || call['ignore_nulls'])
      throw refusal('LAG needs a constant number of rows, and no IGNORE NULLS')
    const valueSql = `${cellsSql(given.slice(0, 1))}, chr(1), ${cellsSql([`CAST(${given[2] ?? 'NULL'} AS ${type})`])}`
    const accumulator = sequence((values) =>
      values.length > preceding
        ? values[0]!.split(DEFAULT_MARK)[0]!
        : values.at(-1)!.split(DEFAULT_MARK)[1]!,
    )
    return { description, type, valueSql, accumulator, isRange: false, preceding }
  }
  const frame = await frameOf(input, call)
  if (!(frame.preceding >= 0)) {
    throw refusal(
      'a frame must end at the CURRENT ROW, and reach back by a number of ROWS, or by a RANGE without months',
    )
  }
  const found = await aggregateOf(
    input,
    name,
    given,
    input.plan.changes || frame.preceding < Infinity,
  )
  if (found === undefined) {
    throw refusal(
      `this call of ${name.toUpperCase()} needs a window. Without one there are ${SUPPORTED}, and with OVER also LAG and ROW_NUMBER`,
    )
  }
  const [first = '1'] = given
  const isDistinct = call['distinct'] === true
  const value = found.value ?? (isDistinct ? cellsSql([comparable(first, types[0] ?? '')]) : "'1'")
  const conditions = await input.print([childOf(call, 'filter') ?? childOf(call, 'filter_expr')])
  // DuckDB's own FIRST and LAST count a NULL as a value.
  if (!/^(first|last)$/.test(name)) for (const each of given) conditions.push(`${each} IS NOT NULL`)
  const valueSql = `CASE WHEN ${conditions.join(' AND ') || 'true'} THEN concat(${value}) END`
  return {
    description,
    type,
    valueSql,
    accumulator: isDistinct ? distinct(found.accumulator) : found.accumulator,
    ...frame,
  }
}

/** Returns the frame of a call. Its `preceding` is NaN if the frame is not supported. */
async function frameOf(
  input: InputQuery,
  call: SyntaxNode,
): Promise<Omit<FramedCall, 'accumulator'>> {
  if (call['class'] !== 'WINDOW') return { isRange: false, preceding: Infinity }
  const [start, end, amount] = [call['start'], call['end'], childOf(call, 'start_expr')]
  const isRange = end === 'CURRENT_ROW_RANGE'
  let preceding = Number.NaN
  if ((!isRange && end !== 'CURRENT_ROW_ROWS') || call['exclude_clause'] !== 'NO_OTHER')
    return { isRange, preceding }
  if (start === 'UNBOUNDED_PRECEDING') preceding = Infinity
  else if (start === end) preceding = 0
  else if (start === 'EXPR_PRECEDING_ROWS') preceding = integerOf(amount)
  else if (start === 'EXPR_PRECEDING_RANGE') preceding = await input.microseconds(amount)
  return { isRange, preceding }
}

/** Returns the accumulator for a function, and the SQL of its input, which a count lacks. */
async function aggregateOf(
  input: InputQuery,
  name: string,
  given: readonly string[],
  retracts: boolean,
): Promise<{ accumulator: Accumulator; value?: string } | undefined> {
  const [first = '', second] = given
  const [cell, double] = [cellsSql([first]), `CAST(${first} AS DOUBLE)`]
  if (/^count(_star)?$/.test(name)) return { accumulator: COUNT }
  if (/^(sum|avg|mean|count_?if)$/.test(name)) {
    const type = await input.typeOf(first)
    const isMean = name === 'avg' || name === 'mean'
    if (name.startsWith('count') || String(type) === 'BOOLEAN')
      return { accumulator: exactSum(0, isMean), value: `${first}::BOOLEAN::INTEGER` }
    if (/^(FLOAT|DOUBLE)$/.test(String(type)))
      return { accumulator: floatSum(isMean, retracts), value: double }
    if (!/^DECIMAL|INT$|INTEGER$/.test(String(type))) return undefined
    return { accumulator: exactSum('scale' in type ? type.scale : 0, isMean), value: first }
  }
  if (/^(stddev|variance|(stddev|var)_(pop|samp))$/.test(name)) {
    return {
      accumulator: variance(!name.endsWith('pop'), name.startsWith('stddev')),
      value: double,
    }
  }
  const extremes =
    given.length === 2 ? /^(arg_?(min|max)|(min|max)_by)$/ : /^(min|max|bool_and|bool_or)$/
  if (extremes.test(name)) {
    const sortKey = sortKeySql([[second ?? first, 'ASC NULLS LAST']])
    return { accumulator: extreme(/max|_or/.test(name), retracts), value: `${sortKey}, ${cell}` }
  }
  if (/^((first|last)(_value)?|any_value)$/.test(name)) {
    return { accumulator: firstOrLast(name.startsWith('last'), retracts), value: cell }
  }
  if (!/^(listagg|string_agg|group_concat)$/.test(name)) return undefined
  const json = JSON.stringify(String(await input.constant(second ?? "','")))
  const separator = Buffer.from(json.slice(1, -1)).toString('latin1')
  return {
    accumulator: sequence(
      (cells) => `,"${cells.map((each) => each.slice(2, -1)).join(separator)}"`,
    ),
    value: cell,
  }
}
