import { quoteText } from '../../engine/quoting.ts'
import { childOf, type SyntaxNode } from '../../engine/syntax-tree.ts'
import type { OperatorSpec, PlannedOperator, TimeBound } from '../plan/reads.ts'
import { RECORD, RECORD_KEY, UNCHANGED } from '../plan/relation.ts'
import type { Workspace } from '../workspace.ts'
import { type Call, compileCall, sortKeySql } from './calls.ts'
import { GivenRows } from './given-rows.ts'
import { GroupBy } from './group-by.ts'
import { type Column, comparable, InputQuery, storedType } from './input-query.ts'
import { IntervalJoin, RegularJoin } from './joins.ts'
import { LatestRows } from './latest-rows.ts'
import type { Operator } from './operator.ts'
import { Over } from './over.ts'
import { cellsSql, lineSql, NULL_CELL } from './rows.ts'
import { OneRow, TopN } from './top-n.ts'

/** An operator, with the SQL that feeds it and the columns of its output. */
export interface Compiled extends Pick<Logic, 'operator' | 'resultTypes' | 'delayMs'> {
  /** For each input, a query that gives its rows as lines of text. */
  readonly queries: readonly string[]
  /** The columns of each table that passes through. An output row has the used ones first. */
  readonly items: readonly (readonly Column[])[]
  /** Describes in words what the operator's stored state depends on. */
  readonly layout: string
}

interface Logic {
  readonly operator: Operator
  readonly description: string
  readonly resultTypes?: readonly string[]
  /** How far the event times of the operator's output can be behind the watermark. */
  readonly delayMs?: number
}

interface Input {
  readonly query: InputQuery
  /** The names of the columns that pass through the operator. */
  readonly names: readonly string[]
  keys: string[]
  keyTypes: string[]
  cells: string[]
  values: string[]
}

/** Compiles an operator whose input views exist. `used` has the folded names of used columns. */
export async function compile(
  workspace: Workspace,
  plan: PlannedOperator,
  used: ReadonlySet<string> | undefined,
): Promise<Compiled> {
  const inputs: Input[] = []
  const items: Column[][] = []
  for (const each of plan.inputs) {
    const query = await InputQuery.of(workspace, each)
    const own = await query.items(used)
    for (const item of own) items.push(item)
    const columns = own.flat().flatMap(({ sql }) => sql ?? [])
    const isDistinct = plan.spec.kind === 'distinct'
    const isByRow = isDistinct || (plan.spec.kind === 'given' && each.keys.length === 0)
    const keys = isByRow ? columns : await query.print(each.keys)
    const keyTypes: string[] = []
    for (const key of keys) keyTypes.push(storedType(await query.typeOf(key)))
    const names = own.flat().flatMap(({ name, sql }) => (sql ? name : []))
    inputs.push({ query, names, keys, keyTypes, cells: isDistinct ? [] : columns, values: [] })
  }
  const { spec } = plan
  const logic =
    spec.kind === 'join' ? await joinOf(plan, spec, inputs) : await logicOf(plan, inputs[0]!)
  const queries: string[] = []
  // The text of an instant depends on the zone.
  const zone = await inputs[0]?.query.constant("current_setting('TimeZone')")
  const layout = [logic.description, `in ${zone}`]
  for (const [side, { query, keys, keyTypes, cells, values }] of inputs.entries()) {
    const { reads, changes } = query.plan
    const [time] = await query.print([query.plan.time])
    const hasRecord = reads.windows.size === 0
    const line = lineSql({
      side,
      hasRecord,
      time,
      cells,
      values,
      keys: keys.map((key, at) => comparable(key, keyTypes[at]!)),
    })
    queries.push(
      `SELECT ${line}, NULL, NULL, NULL ${query.from} ${hasRecord && reads.hasJoin ? `ORDER BY ${RECORD}.index` : ''}`,
    )
    layout.push(`by [${keys.map((key, at) => `${key} ${keyTypes[at]}`).join(', ')}]`)
    // A row must look the same when it is taken back as when it was added.
    if (changes) layout.push(query.from)
  }
  const kept = items.flat().flatMap(({ name, type, sql }) => (sql ? `${name} ${type}` : []))
  layout.push(`with [${[...kept, ...(logic.resultTypes ?? [])].join(', ')}]`)
  return {
    ...logic,
    queries,
    items,
    layout: layout.join(' ').replace(/__ottla_(query_)?\d+|TRY_/g, ''),
  }
}

async function logicOf(
  { spec, sql, limit, rank, upserts }: PlannedOperator,
  input: Input,
): Promise<Logic> {
  const options = { upserts, changes: input.query.plan.changes }
  if (spec.kind === 'upserts') {
    const names = `[${input.names.map(quoteText)}]::VARCHAR[]`
    input.values = [
      "''",
      `array_to_string([list_position(${names}, x) FOR x IN ${UNCHANGED}], ' ')`,
      `to_json(${RECORD_KEY})::VARCHAR`,
    ]
    return { description: 'the latest rows', operator: new LatestRows(options) }
  }
  if (spec.kind === 'given') {
    const calls = await input.query.print(spec.calls)
    const resultTypes: string[] = []
    for (const call of calls) resultTypes.push(storedType(await input.query.typeOf(call)))
    input.values = [cellsSql(calls)]
    return { description: 'the rows as given', operator: new GivenRows(), resultTypes }
  }
  if (spec.kind === 'top') {
    const { orders, lastWins } = spec
    const keys = await input.query.print(orders.map((order) => childOf(order, 'expression')))
    const sorted = orders.map((order, at) => [keys[at]!, directionOf(order)] as const)
    input.values = [sortKeySql(sorted)]
    const operator =
      limit === 1 && !options.changes
        ? new OneRow(options, lastWins)
        : new TopN({ limit, lastWins, showsRank: rank !== 'hidden', ...options })
    const order = [...sorted.flat(), lastWins ? 'newest first' : 'oldest first'].join(' ')
    return {
      operator,
      description: `the top ${limit} in the order ${order}`,
      resultTypes: ['BIGINT'],
    }
  }
  const calls: Call[] = []
  for (const call of 'calls' in spec ? spec.calls : [])
    calls.push(await compileCall(sql, input.query, call))
  input.values = calls.map(({ valueSql }) => valueSql)
  const types = calls.map(({ type }) => type)
  const description =
    calls.map((call) => call.description).join(', ') ||
    (spec.kind === 'over' ? 'ORDER BY' : 'DISTINCT')
  if (spec.kind === 'over') {
    const operator = new Over(calls, spec.isByClock, limit)
    return {
      operator,
      description: limit < Infinity ? `${description} up to ${limit}` : description,
      resultTypes: types,
    }
  }
  const operator = new GroupBy(
    options,
    calls.map(({ accumulator }) => accumulator),
  )
  return {
    operator,
    description,
    resultTypes: spec.kind === 'distinct' ? [] : [...input.keyTypes, ...types],
  }
}

/** Returns the direction of an ORDER BY key. By default NULL is the smallest value, as in Flink. */
function directionOf({ type, null_order: nulls }: SyntaxNode): string {
  const [direction, usual] = type === 'DESCENDING' ? ['DESC', 'NULLS LAST'] : ['ASC', 'NULLS FIRST']
  return `${direction} ${nulls === 'ORDER_DEFAULT' ? usual : nulls}`
}

async function joinOf(
  plan: PlannedOperator,
  { isOuter, bounds }: Extract<OperatorSpec, { kind: 'join' }>,
  inputs: readonly Input[],
): Promise<Logic> {
  const [left, right] = [inputs[0]!, inputs[1]!]
  // Equal values of different types can have different texts.
  const types: string[] = []
  for (const [at, type] of left.keyTypes.entries()) {
    types.push(
      storedType(await left.query.typeOf(`coalesce(NULL::${type}, NULL::${right.keyTypes[at]})`)),
    )
  }
  const words = [
    ['INNER', 'RIGHT', 'LEFT', 'FULL'][2 * Number(isOuter[0]) + Number(isOuter[1])],
    'JOIN',
  ]
  for (const input of inputs) {
    const condition =
      (await input.query.print(input.query.plan.conditions ?? [])).join(' AND ') || 'true'
    input.values = [`CASE WHEN ${condition} THEN '1' END`]
    input.keys = input.keys.map((key, at) => `CAST(${key} AS ${types[at]})`)
    input.keyTypes = types
    if (bounds.length === 0) words.push(condition)
  }
  const paddings = [right, left].map(({ cells }, side) =>
    isOuter[side] ? NULL_CELL.repeat(cells.length) : undefined,
  )
  const description = words.join(' ')
  if (bounds.length === 0) return { operator: new RegularJoin(paddings), description }
  const ahead = await aheadOf(left.query, bounds)
  if (!(ahead[0] + ahead[1] >= 0)) {
    throw plan.sql.errorAt(
      plan.at,
      'the interval of this join is empty, or has months, whose length varies',
    )
  }
  return {
    operator: new IntervalJoin(paddings, ahead),
    description: `${description} from ${-ahead[1] / 1000} to ${ahead[0] / 1000} ms`,
    delayMs: Math.ceil(Math.max(...ahead) / 1000) + 1,
  }
}

/** Returns for each side how many microseconds after a row its partner may be. */
async function aheadOf(query: InputQuery, bounds: readonly TimeBound[]): Promise<[number, number]> {
  const ahead: [number, number] = [Infinity, Infinity]
  for (const { isUpper, isStrict, terms } of bounds) {
    let sum = 0
    for (const { sign, interval } of terms) sum += sign * (await query.microseconds(interval))
    const side = isUpper ? 0 : 1
    ahead[side] = Math.min(ahead[side], (isUpper ? sum : -sum) - Number(isStrict))
  }
  return ahead
}
