import { didYouMean } from '../../../../base/nearest.ts'
import { quoteName } from '../../engine/quoting.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import { isOneOf } from '../../engine/tokens.ts'
import { readIntervalMs } from '../../script/durations.ts'
import type { Name } from '../../script/script.ts'
import type { TokenReader } from '../../script/token-reader.ts'
import { columnNamed, type PlannedColumn, type Role, type Scope } from './relation.ts'
import { isInstantSql } from './time-zone.ts'
import { WINDOW_COLUMNS, type WindowSpec } from './window-spec.ts'

/** TUMBLE, HOP, CUMULATE or SESSION, in a FROM or a GROUP BY. */
export interface WindowCall {
  readonly spec: WindowSpec
  /** The time column. `written` is the user's name for it, if the input has it under another. */
  readonly time: Name & { readonly written?: string }
  readonly keys: readonly Name[]
  /** The names under which the call adds the `WINDOW_COLUMNS`. */
  readonly columns: readonly string[]
  /** The script's time zone, or undefined for UTC. */
  readonly timeZone: string | undefined
  /** The text that `at`, and the positions of `time` and `keys`, refer to in errors. */
  readonly sql: SqlText
  readonly at: number
}

/** This is limited because a record is copied into each of its windows. */
const MAX_WINDOWS_PER_RECORD = 10_000

const INTERVALS: ReadonlyMap<string, readonly string[]> = new Map([
  ['tumble', ['size', 'offset']],
  ['hop', ['slide', 'size', 'offset']],
  ['cumulate', ['step', 'size', 'offset']],
  ['session', ['gap']],
])

/**
 * Reads a window function from its name to its `)`. Also returns the indexes of the first token of
 * its input, and of the token after that input.
 */
export function readWindowCall(reader: TokenReader) {
  const { sql, at } = reader
  const kind = reader.name('a window function').name.toLowerCase()
  reader.expect('(')
  reader.takes('data', '=', '>')
  reader.takes('table')
  const inputStart = reader.index
  if (reader.takes('(')) {
    reader.until('a query', ')')
    reader.expect(')')
  } else reader.name('the name of a table')
  const inputEnd = reader.index
  const keys = kind === 'session' && reader.takes('partition', 'by') ? readKeys(reader) : []
  reader.expect(',')
  reader.takes('timecol', '=', '>')
  reader.expect('descriptor', '(')
  const time = reader.name('the column with the time')
  reader.expect(')')
  const spec = readSpec(reader, { name: kind, at }, keys)
  if (spec.kind === 'fixed' && spec.sizeMs % (spec.stepMs ?? spec.slideMs) !== 0) {
    const order = `${kind.toUpperCase()} takes the ${INTERVALS.get(kind)?.[0]} and then the size`
    throw sql.errorAt(at, `${order}, which must be a multiple of it`)
  }
  const call = { spec, time, keys, columns: WINDOW_COLUMNS, sql, at }
  return { call, inputStart, inputEnd }
}

/** Reads the intervals of a window function, from the comma before them to its `)`. */
export function readSpec(
  reader: TokenReader,
  { name: kind, at }: Name,
  keys: readonly Name[],
): WindowSpec {
  const { sql } = reader
  const names = INTERVALS.get(kind) ?? []
  const given = new Map<string, number>()
  for (const usual of names) {
    if (usual === 'offset' && reader.sees(')')) break
    if (!reader.takes(',')) throw reader.expected(`a comma and the ${usual}`)
    const name = names.find((each) => takesLabel(reader, each)) ?? usual
    const { at: start } = reader
    const ms = readIntervalMs(reader)
    if (ms <= 0 && name !== 'offset') throw sql.errorAt(start, `the ${name} must be above zero`)
    given.set(name, ms)
  }
  reader.expect(')')
  const needed = (name: string) => {
    const ms = given.get(name)
    if (ms === undefined) throw sql.errorAt(at, `${kind.toUpperCase()} needs a ${name}`)
    return ms
  }
  if (kind === 'session') return { kind, gapMs: needed('gap'), keys: keys.map(({ name }) => name) }
  const [sizeMs, part = ''] = [needed('size'), names[0]]
  const count = sizeMs / needed(part)
  if (count < 1 || count > MAX_WINDOWS_PER_RECORD) {
    const order = `${kind.toUpperCase()} takes the ${part} and then the size`
    throw sql.errorAt(at, `${order}, which can be 1 to ${MAX_WINDOWS_PER_RECORD} ${part}s`)
  }
  return {
    kind: 'fixed',
    sizeMs,
    slideMs: given.get('slide') ?? sizeMs,
    offsetMs: given.get('offset') ?? 0,
    ...(kind === 'cumulate' && { stepMs: needed('step') }),
  }
}

/** SQL for the columns that a call adds, from local milliseconds. The last has the input's type. */
export function windowColumnsSql(call: WindowCall, start: string, end: string): string {
  const [time, local] = [quoteName(call.time.name), `epoch_ms(${end} - 1)`]
  const inZone = `CASE WHEN ${isInstantSql(time)} THEN cast_to_type(flink_cast_ltz(${local}), ${time})
    ELSE cast_to_type(${local}, ${time}) END`
  return [`epoch_ms(${start})`, `epoch_ms(${end})`, call.timeZone === undefined ? local : inZone]
    .map((value, index) => `${value} AS ${call.columns[index]}`)
    .join(', ')
}

/** The columns that a call adds, for the planner. */
export function windowColumns({ spec, columns }: WindowCall): PlannedColumn[] {
  // The windows of CUMULATE share their start, so that is no bound.
  const sizeMs = spec.kind === 'fixed' && spec.stepMs === undefined ? spec.sizeMs : undefined
  const roles: Role[] = [{ kind: 'start', sizeMs }, { kind: 'end' }, { kind: 'last' }]
  return columns.map((name, index) => ({ name, role: roles[index] }))
}

export function isWindowFunction(name: string): boolean {
  return INTERVALS.has(name)
}

function takesLabel(reader: TokenReader, name: string): boolean {
  const isThere = reader.peek()?.text.toLowerCase() === name && isOneOf(reader.peek(1), '=')
  if (isThere) reader.index++
  return isThere && reader.takes('=', '>')
}

function readKeys(reader: TokenReader): Name[] {
  const key = () => reader.name('a column')
  if (reader.sees('(')) return reader.inParentheses(key)
  const keys = [key()]
  while (!reader.sees(',', 'descriptor') && !reader.sees(',', 'timecol') && reader.takes(',')) {
    keys.push(key())
  }
  return keys
}

/** Returns whether the windows are by processing time. Throws `SqlError`. */
export function checkWindowInput(call: WindowCall, input: Scope): boolean {
  const { sql, at, time, keys, columns } = call
  const find = ({ name, at }: Name) => {
    const column = columnNamed(input.columns, name)
    if (column !== undefined) return column
    const names = input.columns.flatMap((each) => each.name ?? [])
    throw sql.errorAt(at, `there is no column ${name}${didYouMean(name, names)}`)
  }
  if (input.kind === 'table') throw sql.errorAt(at, 'a table with a PRIMARY KEY has no windows')
  for (const key of keys) find(key)
  const { role } = find(time)
  const kinds = input.kind === 'rows' ? ['time', 'clock', 'now'] : ['last']
  if (role === undefined || !kinds.includes(role.kind) || role.mayBeNull) {
    const name = time.written ?? time.name
    const example = `WATERMARK FOR ${name} AS ${name} - INTERVAL '5' SECOND`
    const advice =
      input.kind === 'rows'
        ? `declare ${example} in its table, and pass the column on unchanged. For the clock, select PROCTIME() AS ${name} just before the window`
        : 'use the window_time of the input'
    throw sql.errorAt(time.at, `${name} has no watermark; ${advice}`)
  }
  const taken = columns.find((name) => columnNamed(input.columns, name))
  if (taken) throw sql.errorAt(at, `the input has a column ${taken} already; give it another name`)
  return role.kind === 'clock' || role.kind === 'now'
}
