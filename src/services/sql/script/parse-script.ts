import { normalizedSql } from '../engine/normalized-sql.ts'
import { refuseOtherDialects } from '../engine/other-dialects.ts'
import { quoteName } from '../engine/quoting.ts'
import { type Edit, SqlText } from '../engine/sql-text.ts'
import { isOneOf, tokensOf } from '../engine/tokens.ts'
import { refuseDuplicates } from './column-type.ts'
import { QUOTED } from './is-continuous.ts'
import { tableOfHint, withoutHints } from './option-hints.ts'
import { readDeclaration, readOption, tableOf } from './parse-table.ts'
import type { Name, Option, QueryTable, Script, Statement, Table, View } from './script.ts'
import { readLike } from './table-like.ts'
import { TokenReader } from './token-reader.ts'

const QUERY_STARTS = ['select', 'with', 'from', 'values', '(']
const MAX_STATEMENTS = 200

/**
 * Splits a script into its parts, without DuckDB. Options and queries are not checked: that is done
 * by `checkScript`. Throws `SqlError`.
 */
export function parseScript(text: string): Script {
  const { sql, hints } = withoutHints(withDoubleQuotes(text))
  const tokens = tokensOf(sql.text)
  const last = tokens.at(-1)
  if (last?.kind === 'unfinished') throw sql.errorAt(last.start, 'this quote or comment has no end')
  refuseOtherDialects(sql, tokens)
  const reader = new TokenReader(sql, tokens)
  const settings: Option[] = []
  const timeZone = timeZoneOf(reader)
  const tables: Table[] = []
  const queryTables: QueryTable[] = []
  const views: View[] = []
  const statements: Statement[] = []
  const readTable = (name: Name) => {
    const own = readDeclaration(reader, name, timeZone === undefined)
    if (reader.takes('as')) {
      const query = readQuery(reader)
      queryTables.push({ ...own, query })
      statements.push({ target: name, columns: [], query, at: name.at })
    } else tables.push(tableOf(sql, reader.takes('like') ? readLike(reader, own, tables) : own))
  }
  while (!reader.isAtEnd) {
    if (takesStatementSet(reader)) continue
    if (tables.length + views.length + statements.length >= MAX_STATEMENTS) {
      throw sql.errorAt(reader.at, `a script can have ${MAX_STATEMENTS} statements at most`)
    }
    if (reader.takes('set')) settings.push(readOption(reader))
    else if (reader.takes('create')) {
      reader.takes('temporary')
      const isView = reader.takes('view')
      if (!isView && !reader.takes('table')) throw reader.expected('TABLE or VIEW')
      reader.takes('if', 'not', 'exists')
      const name = readTableName(reader)
      if (isView) views.push(readView(reader, name))
      else readTable(name)
    } else statements.push(readStatement(reader))
    if (!reader.isAtEnd) reader.expect(';')
  }
  for (const hint of hints) tables.push(tableOfHint(sql, hint, tables))
  refuseDuplicates(
    reader,
    [...tables, ...queryTables, ...views].sort((left, right) => left.at - right.at),
  )
  return { sql, settings, timeZone, tables, queryTables, views, statements }
}

/** The types of columns depend on the zone, so it is read first, wherever it is set. */
function timeZoneOf({ sql, tokens }: TokenReader): Option | undefined {
  const [zone, ...others] = tokens.flatMap(({ text }, index) =>
    text === "'table.local-time-zone'" && isOneOf(tokens[index - 1], 'set')
      ? [readOption(new TokenReader(sql, tokens, index))]
      : [],
  )
  const nameOf = (option?: Option) => option?.value.replace(/^(GMT|UTC|Etc\/UTC)$/i, 'UTC')
  const other = others.find((each) => nameOf(each) !== nameOf(zone))
  if (other) throw sql.errorAt(other.at, 'a script can have one time zone')
  return nameOf(zone) === 'UTC' ? undefined : zone
}

function withDoubleQuotes(text: string): SqlText {
  const original = new SqlText(text.replace(/^\ufeff/, ''))
  const edits: Edit[] = []
  for (const { 0: quoted, index: start } of original.text.matchAll(QUOTED)) {
    if (!quoted.startsWith('`')) continue
    if (quoted.split('`').length % 2 === 0) throw original.errorAt(start, 'this ` has no end')
    const name = quoted.slice(1, -1).replaceAll('``', '`')
    edits.push({ start, end: start + quoted.length, text: quoteName(name) })
  }
  const quoted = original.edited(edits)
  // `normalizedSql` replaces single characters, so both texts have the same indexes.
  const typed = normalizedSql(quoted.text).text
  const blanks = [...quoted.text.matchAll(/[^ -~]/g)].filter(({ index }) => typed[index] === ' ')
  return quoted.edited(blanks.map(({ index }) => ({ start: index, end: index + 1, text: ' ' })))
}

/** Skips the keywords of a statement set, since all INSERTs of a script run together anyway. */
function takesStatementSet(reader: TokenReader): boolean {
  return (
    reader.takes(';') ||
    reader.takes('execute', 'statement', 'set', 'begin') ||
    reader.takes('begin', 'statement', 'set') ||
    reader.takes('end')
  )
}

function readTableName(reader: TokenReader): Name {
  const name = reader.name('the name of a table')
  if (reader.sees('.') || reader.sees('-')) {
    throw reader.sql.errorAt(name.at, 'a name with a dot or a hyphen must be in backticks')
  }
  return name
}

function readView(reader: TokenReader, name: Name): View {
  const columns = reader.sees('(') ? reader.inParentheses(() => reader.name('a column')) : []
  if (reader.takes('comment')) reader.string('a comment')
  reader.expect('as')
  return { ...name, columns, query: readQuery(reader) }
}

function readStatement(reader: TokenReader): Statement {
  const { at } = reader
  if (isOneOf(reader.peek(), ...QUERY_STARTS)) {
    return { target: undefined, columns: [], query: readQuery(reader), at }
  }
  reader.takes('execute')
  if (!reader.takes('insert'))
    throw reader.expected('CREATE TABLE, CREATE VIEW, SET, INSERT or SELECT')
  reader.expect('into')
  const target = readTableName(reader)
  const hasColumns = reader.sees('(') && !isOneOf(reader.peek(1), ...QUERY_STARTS)
  const columns = hasColumns ? reader.inParentheses(() => reader.name('a column')) : []
  refuseDuplicates(reader, columns)
  return { target, columns, query: readQuery(reader), at }
}

function readQuery(reader: TokenReader): SqlText {
  if (!isOneOf(reader.peek(), ...QUERY_STARTS)) throw reader.expected('SELECT')
  return reader.until('a query')
}
