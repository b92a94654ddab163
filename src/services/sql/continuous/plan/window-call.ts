import { didYouMean } from '../../../../base/nearest.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import { isOneOf } from '../../engine/tokens.ts'
import { readIntervalMs } from '../../script/durations.ts'
import type { Name } from '../../script/script.ts'
import type { TokenReader } from '../../script/token-reader.ts'
import { unboundedState } from './refusals.ts'
import { columnNamed, type Scope } from './relation.ts'
import { WINDOW_COLUMNS, type WindowSpec } from './window-spec.ts'

/** TUMBLE, HOP or SESSION in a FROM. */
export interface WindowCall {
  readonly spec: WindowSpec
  readonly time: Name
  readonly keys: readonly Name[]
  /** For errors: the places of `time` and `keys`, and `at`, are in this text. */
  readonly sql: SqlText
  readonly at: number
}

/** A record is copied into each of its windows. */
const MAX_WINDOWS_PER_RECORD = 10_000

const INTERVALS: ReadonlyMap<string, readonly string[]> = new Map([
  ['tumble', ['size', 'offset']],
  ['hop', ['slide', 'size', 'offset']],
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
  const spec: WindowSpec =
    kind === 'session'
      ? { kind, gapMs: needed('gap'), keys: keys.map(({ name }) => name) }
      : {
          kind: 'fixed',
          sizeMs: needed('size'),
          slideMs: needed(kind === 'hop' ? 'slide' : 'size'),
          offsetMs: given.get('offset') ?? 0,
        }
  if (spec.kind === 'fixed' && spec.sizeMs % spec.slideMs !== 0) {
    throw sql.errorAt(at, 'HOP takes the slide and then the size, which must be a multiple of it')
  }
  if (spec.kind === 'fixed' && spec.sizeMs / spec.slideMs > MAX_WINDOWS_PER_RECORD) {
    throw sql.errorAt(at, `the size of HOP can be ${MAX_WINDOWS_PER_RECORD} slides at most`)
  }
  const call: WindowCall = { spec, time, keys, sql, at }
  return { call, inputStart, inputEnd }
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

export function checkWindowInput({ sql, at, time, keys }: WindowCall, input: Scope): void {
  const find = ({ name, at }: Name) => {
    const column = columnNamed(input.columns, name)
    if (column !== undefined) return column
    const names = input.columns.flatMap((each) => each.name ?? [])
    throw sql.errorAt(at, `there is no column ${name}${didYouMean(name, names)}`)
  }
  if (input.kind === 'table') throw sql.errorAt(at, 'a table with a PRIMARY KEY has no windows')
  for (const key of keys) find(key)
  const { role } = find(time)
  if (role?.kind === 'clock') {
    const advice = "use the record's time: a TIMESTAMP_LTZ(3) METADATA FROM 'timestamp'"
    throw unboundedState(sql, time.at, `windows of processing time are not supported; ${advice}`)
  }
  if (role?.kind !== (input.kind === 'rows' ? 'time' : 'last') || role.mayBeNull) {
    const example = `WATERMARK FOR ${time.name} AS ${time.name} - INTERVAL '5' SECOND`
    const advice = input.kind === 'rows' ? `declare ${example}` : 'use the window_time of the input'
    throw sql.errorAt(time.at, `${time.name} has no watermark; ${advice}`)
  }
  const taken = WINDOW_COLUMNS.find((name) => columnNamed(input.columns, name))
  if (taken) throw sql.errorAt(at, `the input has a column ${taken} already; give it another name`)
}
