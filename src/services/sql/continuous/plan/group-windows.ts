// Flink's older spelling of windows. `FROM t WHERE c GROUP BY k, SESSION(ts, …)` becomes a window
// function over `SELECT *, ts, k FROM t WHERE c`, and a GROUP BY of its bounds.

import { foldName, quoteName } from '../../engine/quoting.ts'
import type { Edit, SqlText } from '../../engine/sql-text.ts'
import { childrenOf, type SyntaxNode } from '../../engine/syntax-tree.ts'
import { isOneOf, type Token, tokensOf } from '../../engine/tokens.ts'
import { TokenReader } from '../../script/token-reader.ts'
import { OWN_PREFIX } from './topic-table.ts'
import { readSpec, type WindowCall } from './window-call.ts'
import { WINDOW_COLUMNS } from './window-spec.ts'

/** The bounds get reserved names, since the input may have a `window_start` of its own. */
const COLUMNS = WINDOW_COLUMNS.map((name) => `${OWN_PREFIX}_${name}`)
const TIME = `${OWN_PREFIX}_group_time`
const AFTER_KEYS = ['having', 'window', 'qualify', 'order', 'limit']

export const BOUND_FUNCTION = /^(tumble|hop|session)_(start|end|rowtime|proctime)$/

/** Registers a window function, and returns the texts before and after its input. */
export type Enclose = (call: Omit<WindowCall, 'timeZone'>) => readonly [string, string]

/** The indexes of the tokens of one SELECT, without those of its subqueries. */
interface Select {
  readonly all: number[]
  /** The indexes of the tokens that are outside brackets. */
  readonly outer: number[]
  readonly depth: number
}

/** Rewrites each group window of a query to a window function. Throws `SqlError`. */
export function withoutGroupWindows(sql: SqlText, enclose: Enclose): SqlText {
  const reader = new TokenReader(sql, tokensOf(sql.text))
  return sql.edited(selectsIn(reader.tokens).flatMap((select) => editsOf(reader, select, enclose)))
}

/** Whether this SELECT was generated as the input of a group window, and only passes columns on. */
export function isGroupWindowInput(select: SyntaxNode): boolean {
  return childrenOf(select, 'select_list')[1]?.['alias'] === TIME
}

function selectsIn(tokens: readonly Token[]): Select[] {
  const [selects, open]: [Select[], Select[]] = [[], []]
  let depth = 0
  for (const [index, token] of tokens.entries()) {
    if (open.at(-1)?.depth === depth && isOneOf(token, ')', 'union', 'intersect', 'except'))
      open.pop()
    if (isOneOf(token, ')', ']', '}')) depth--
    if (isOneOf(token, 'select')) {
      const select = { all: [], outer: [], depth }
      selects.push(select)
      open.push(select)
    }
    open.at(-1)?.all.push(index)
    if (open.at(-1)?.depth === depth) open.at(-1)?.outer.push(index)
    if (isOneOf(token, '(', '[', '{')) depth++
  }
  return selects
}

function editsOf({ sql, tokens }: TokenReader, select: Select, enclose: Enclose): Edit[] {
  const readerAt = (index: number) => new TokenReader(sql, tokens, index)
  const find = (...words: string[]) =>
    select.outer.find(
      (at) => readerAt(at).sees(...words) && !isOneOf(tokens[at - 1], 'distinct', '.'),
    )
  const [from, group] = [find('from'), find('group', 'by')]
  if (from === undefined || group === undefined) return []
  const end =
    select.outer.find((at) => at > group && isOneOf(tokens[at], ...AFTER_KEYS)) ?? Infinity
  const items = select.outer
    .filter((at) => at > group && at < end && isOneOf(tokens[at - 1], 'by', ','))
    .map(readerAt)
  const reader = items.find((item) =>
    ['tumble', 'hop', 'session'].some((name) => item.sees(name, '(')),
  )
  if (reader === undefined) return []
  const keys = (reader.sees('session') ? items : []).filter((item) => item !== reader).map(readKey)
  const { spec, time, identity, place } = readCall(reader, keys)
  const bounds = select.all.flatMap((index) => {
    const [, kind, bound] = BOUND_FUNCTION.exec(tokens[index]?.text ?? '') ?? []
    if (kind === undefined || !isOneOf(tokens[index + 1], '(')) return []
    const other = readCall(readerAt(index), keys)
    const column = COLUMNS[bound === 'start' ? 0 : bound === 'end' ? 1 : 2]
    // COALESCE keeps the role of the column, and not its name.
    return other.identity === identity
      ? [{ ...other.place, text: `coalesce(${column}, ${column})` }]
      : []
  })
  const where = find('where') ?? group
  const { alias, structs } = qualifiersOf(
    select.outer.filter((at) => at > from && at < where).map(readerAt),
    select.all.filter((at) => at < from || at > group).map(readerAt),
  )
  const added = [
    `${time.written} AS ${TIME}`,
    ...keys.map(({ name, text }) => `${text} AS ${name}`),
  ]
  const [before, after] = enclose({ spec, time, keys, columns: COLUMNS, sql, at: place.start })
  const insert = (at: number, text: string) => ({
    start: readerAt(at).at,
    end: readerAt(at).at,
    text,
  })
  return [
    insert(from, ` FROM ${before}(SELECT *, ${[...added, ...structs].join(', ')} `),
    insert(group, `)${after} ${alias} `),
    { ...place, text: `${COLUMNS.join(', ')} ` },
    ...bounds,
  ]
}

/** Reads a key of the GROUP BY beside SESSION. Each value of such keys has its own sessions. */
function readKey(reader: TokenReader, index: number) {
  const { at } = reader
  const { text } = reader.until(
    'an expression',
    ',',
    ')',
    'union',
    'intersect',
    'except',
    ...AFTER_KEYS,
  )
  if (/^[(\s]*\d[\d\s)]*$/.test(text)) {
    throw reader.sql.errorAt(at, 'beside SESSION, write the column and not its number')
  }
  return { name: `${OWN_PREFIX}_group_key_${index}`, at, text }
}

/** Reads `TUMBLE(ts, …)` or `TUMBLE_START(ts, …)`, which have the same `identity`. */
function readCall(reader: TokenReader, keys: WindowCall['keys']) {
  const { name, at: start } = reader.name('a window function')
  const [kind = ''] = name.toLowerCase().split('_')
  reader.expect('(')
  const { at } = reader
  const written = reader.until('the column with the time', ',', ')').text
  const column = foldName(reader.peek(-1)?.text ?? '')
  const spec = readSpec(reader, { name: kind, at: start }, keys)
  const place = { start, end: reader.peek(-1)?.end ?? start }
  return {
    spec,
    time: { name: TIME, at, written },
    identity: JSON.stringify([column, spec]),
    place,
  }
}

/**
 * Keeps names such as `o.id` valid outside the generated subquery. With one table, the subquery
 * gets that table's alias. With a join, each table becomes a struct of the named columns.
 */
function qualifiersOf(from: readonly TokenReader[], outside: readonly TokenReader[]) {
  const nameOf = (token: Token | undefined) =>
    token?.kind === 'word' || token?.kind === 'name' ? quoteName(foldName(token.text)) : ''
  const isFirst = (reader: TokenReader) =>
    nameOf(reader.peek()) !== '' && !isOneOf(reader.peek(-1), '.')
  const tables = new Map(
    from.filter(isFirst).map((each) => [nameOf(each.peek()), new Set<string>()]),
  )
  for (const each of outside.filter(isFirst)) {
    if (isOneOf(each.peek(1), '.')) tables.get(nameOf(each.peek()))?.add(nameOf(each.peek(2)))
  }
  const used = [...tables].filter(([, columns]) => columns.size > 0)
  if (!from.some((each) => isOneOf(each.peek(), 'join', ','))) {
    return { alias: used.at(-1)?.[0] ?? '', structs: [] }
  }
  const structs = used.map(([table, columns]) => {
    const fields = [...columns].map((column) => `${column} := ${table}.${column}`)
    return `struct_pack(${fields.join(', ')}) AS ${table}`
  })
  return { alias: '', structs }
}
