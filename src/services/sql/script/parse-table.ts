import { didYouMean } from '../../../base/nearest.ts'
import { foldName } from '../engine/quoting.ts'
import { SqlText } from '../engine/sql-text.ts'
import { isOneOf } from '../engine/tokens.ts'
import { type ColumnType, readType, refuseDuplicates } from './column-type.ts'
import { readIntervalMs } from './durations.ts'
import type { Column, Declaration, Name, Option, Table, Watermark } from './script.ts'
import type { TokenReader } from './token-reader.ts'

const MAX_COLUMNS = 1_000

/** Reads what follows the name in CREATE TABLE, up to LIKE or AS. */
export function readDeclaration(
  reader: TokenReader,
  { name, at }: Name,
  isInUtc: boolean,
): Declaration {
  const { sql } = reader
  const columns: Column[] = []
  const watermarks: Watermark[] = []
  const keys: Name[][] = []
  const readPart = () => {
    if (reader.sees('watermark', 'for')) watermarks.push(readWatermark(reader))
    else if (takesPrimaryKey(reader)) keys.push(reader.inParentheses(() => reader.name('a column')))
    else {
      const column = readColumn(reader, isInUtc)
      columns.push(column)
      if (takesPrimaryKey(reader)) keys.push([column])
    }
    reader.takes('not', 'enforced')
    if (reader.takes('comment')) reader.string('a comment')
  }
  if (!isOneOf(reader.peek(), 'with', 'comment', 'like', 'as')) reader.inParentheses(readPart)
  if (reader.takes('comment')) reader.string('a comment')
  if (reader.sees('partitioned', 'by')) {
    throw sql.errorAt(
      reader.at,
      "a topic has no PARTITIONED BY; 'key.fields' names the key of its records",
    )
  }
  const options = reader.takes('with') ? reader.inParentheses(() => readOption(reader)) : []
  const [watermark, secondWatermark] = watermarks
  if (secondWatermark) throw sql.errorAt(secondWatermark.at, 'a table can have one WATERMARK')
  if (keys[1]?.[0]) throw sql.errorAt(keys[1][0].at, 'a table can have one PRIMARY KEY')
  return { name, at, columns, watermark, primaryKey: keys[0] ?? [], options }
}

/** Checks a declaration that has all its columns. Throws `SqlError`. */
export function tableOf(sql: SqlText, declaration: Declaration): Table {
  const { name, at, columns, watermark, primaryKey, options } = declaration
  refuseDuplicates({ sql }, columns)
  if (columns.length === 0) throw sql.errorAt(at, `${name} needs columns, LIKE or AS SELECT`)
  if (columns.length > MAX_COLUMNS) {
    throw sql.errorAt(at, `a table can have ${MAX_COLUMNS} columns at most`)
  }
  const names = new Map(columns.map((each) => [foldName(each.name), each.name]))
  const declared = (wanted: Name) => {
    const found = names.get(foldName(wanted.name))
    if (found !== undefined) return found
    const reason = `${name} has no column ${wanted.name}${didYouMean(wanted.name, names.values())}`
    throw sql.errorAt(wanted.at, reason)
  }
  return {
    name,
    at,
    topic: topicOf(declaration),
    columns,
    watermark: watermark && {
      ...watermark,
      column: declared({ name: watermark.column, at: watermark.at }),
    },
    primaryKey: primaryKey.map(declared),
    options,
  }
}

export function topicOf({ name, options }: Pick<Table, 'name' | 'options'>): string {
  return options.findLast(({ key }) => key === 'topic')?.value ?? name
}

/**
 * Gives a table the columns of its query, after those that only the table has. A declared column
 * overrides the query's, whose type is undefined if Flink has no equal. Throws `SqlError`.
 */
export function tableOfQuery(
  sql: SqlText,
  declaration: Declaration,
  results: readonly { readonly name: string; readonly type: ColumnType | undefined }[],
): Table {
  const { at } = declaration
  const own = new Map(declaration.columns.map((column) => [foldName(column.name), column]))
  const filled = results.map(({ name, type }): Column => {
    const declared = own.get(foldName(name))
    own.delete(foldName(name))
    if (declared !== undefined) return declared
    if (type === undefined) throw sql.errorAt(at, `the type of ${name} must be declared, or cast`)
    return { kind: 'physical', name, at, type, typeSql: new SqlText(type.sql), isNotNull: false }
  })
  return tableOf(sql, { ...declaration, columns: [...own.values(), ...filled] })
}

/** Reads `'key' = 'value'`. */
export function readOption(reader: TokenReader): Option {
  const { at } = reader
  const key = reader.string('the name of an option')
  reader.expect('=')
  return { key, value: reader.string('a value'), at }
}

function takesPrimaryKey(reader: TokenReader): boolean {
  if (reader.takes('constraint')) reader.name('the name of the constraint')
  return reader.takes('primary', 'key')
}

function readColumn(reader: TokenReader, isInUtc: boolean): Column {
  const { name, at } = reader.name('the name of a column')
  if (reader.takes('as')) {
    const start = reader.at
    reader.until('an expression', ',', ')')
    // COMMENT is also a usual name of a column.
    const hasComment = reader.peek(-1)?.kind === 'string' && reader.peek(-2)?.text === 'comment'
    if (hasComment) reader.index -= 2
    return { kind: 'computed', name, at, expression: reader.since(start) }
  }
  const start = reader.at
  const type = readType(reader, isInUtc)
  const typeSql = reader.since(start)
  const isNotNull = reader.takes('not', 'null')
  reader.takes('null')
  const column = { name, at, type, typeSql, isNotNull }
  if (!reader.takes('metadata')) return { kind: 'physical', ...column }
  const key = reader.takes('from') ? reader.string('the name of the metadata') : name
  return { kind: 'metadata', key, isVirtual: reader.takes('virtual'), ...column }
}

function readWatermark(reader: TokenReader): Watermark {
  reader.expect('watermark', 'for')
  const { name: column, at } = reader.name('a column')
  reader.expect('as')
  const start = reader.at
  const isWrapped = reader.takes('(')
  const isSame = foldName(reader.name(column).name) === foldName(column)
  const delayMs = reader.takes('-') ? readIntervalMs(reader) : 0
  if (isWrapped) reader.expect(')')
  if (!isSame || delayMs < 0 || !(reader.sees(',') || reader.sees(')'))) {
    const example = `${column} - INTERVAL '5' SECOND`
    throw reader.sql.errorAt(start, `a watermark is its column minus an interval, as in ${example}`)
  }
  return { column, delayMs, expression: reader.since(start), at }
}
