import { didYouMean } from '../../../base/nearest.ts'
import { foldName } from '../engine/quoting.ts'
import { readType, refuseDuplicates } from './column-type.ts'
import { readIntervalMs } from './durations.ts'
import type { Column, Name, Option, Table, Watermark } from './script.ts'
import type { TokenReader } from './token-reader.ts'

const MAX_COLUMNS = 1_000

/** Reads what follows the name in CREATE TABLE. */
export function readTable(reader: TokenReader, { name, at }: Name): Table {
  const { sql } = reader
  if (reader.sees('as')) {
    throw sql.errorAt(reader.at, 'write INSERT INTO instead; its table need not be declared')
  }
  const columns: Column[] = []
  const watermarks: Watermark[] = []
  const keys: Name[][] = []
  reader.inParentheses(() => {
    if (reader.sees('watermark', 'for')) watermarks.push(readWatermark(reader))
    else if (takesPrimaryKey(reader)) keys.push(reader.inParentheses(() => reader.name('a column')))
    else {
      const column = readColumn(reader)
      columns.push(column)
      if (takesPrimaryKey(reader)) keys.push([column])
    }
    reader.takes('not', 'enforced')
    if (reader.takes('comment')) reader.string('a comment')
  })
  if (reader.takes('comment')) reader.string('a comment')
  const options = reader.takes('with') ? reader.inParentheses(() => readOption(reader)) : []
  refuseDuplicates(reader, columns)
  if (columns.length > MAX_COLUMNS) {
    throw sql.errorAt(at, `a table can have ${MAX_COLUMNS} columns at most`)
  }
  const [watermark, secondWatermark] = watermarks
  if (secondWatermark) throw sql.errorAt(secondWatermark.at, 'a table can have one WATERMARK')
  if (keys[1]?.[0]) throw sql.errorAt(keys[1][0].at, 'a table can have one PRIMARY KEY')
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
    topic: options.findLast(({ key }) => key === 'topic')?.value ?? name,
    columns,
    watermark: watermark && {
      ...watermark,
      column: declared({ name: watermark.column, at: watermark.at }),
    },
    primaryKey: (keys[0] ?? []).map(declared),
    options,
  }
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

function readColumn(reader: TokenReader): Column {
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
  const type = readType(reader)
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
