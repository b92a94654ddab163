import { isUtf8 } from 'node:buffer'
import type { ColumnType } from '../../script/column-type.ts'
import type { Unreadable } from '../../topics/data-type.ts'
import type { CsvFormat } from '../plan/csv-format.ts'
import type { Encoding } from '../plan/topic-table.ts'

const ESCAPED = new Map(Object.entries({ 0: '\0', n: '\n', r: '\r', t: '\t' }))
const ISO_DATE = /^(\d{4}\D|-?infinity$)/
/** The patterns that values must match. DuckDB alone takes `1.000` or `01/02/24` too. */
const FORMS = new Map(
  Object.entries({ integer: /^[-+]?\d+$/, date: ISO_DATE, timestamp: ISO_DATE }),
)
/** A value that fits no type but STRING. It replaces a malformed one, so that DuckDB reports it. */
const MISFIT = '"?"'

/** Converts a line of CSV to a JSON object of texts. Returns undefined for a mere comment. */
export function csvObject(
  bytes: Buffer,
  format: CsvFormat,
  { fields, ignoresErrors }: Encoding,
): string | Unreadable | undefined {
  if (!isUtf8(bytes)) return { reason: 'it is not UTF-8' }
  let line = bytes.toString().replace(/^\ufeff/, '')
  while (format.allowsComments && /^ *#/.test(line)) {
    line = line.replace(/^[^\r\n]*[\r\n]*/, '')
    if (line === '') return undefined
  }
  const cells = cellsOf(line, format)
  if (!Array.isArray(cells)) return cells
  if (cells.length === fields.length + 1 && !cells.at(-1)) cells.pop()
  if (cells.length > fields.length || (cells.length < fields.length && !ignoresErrors)) {
    const advice = `'csv.field-delimiter' is ${JSON.stringify(format.delimiter)}`
    return {
      reason: `the table has ${fields.length} fields, and the line ${cells.length}; ${advice}`,
    }
  }
  const members = fields.map(
    ({ name, column }, at) =>
      `${JSON.stringify(name)}:${valueText(cells[at] ?? null, column.type, format)}`,
  )
  return `{${members.join()}}`
}

function cellsOf(line: string, format: CsvFormat): (string | null)[] | Unreadable {
  const { delimiter, quote, escape: escaping, nullLiteral } = format
  const endsCell = (at: number) =>
    at >= line.length || line[at] === delimiter || line[at] === '\n' || line[at] === '\r'
  const cells: (string | null)[] = []
  for (let at = 0; ; at++) {
    const start = at
    const isQuoted = quote !== undefined && line[at] === quote
    let cell = ''
    let from = isQuoted ? ++at : at
    for (; isQuoted ? at < line.length : !endsCell(at); at++) {
      const isQuote = isQuoted && line[at] === quote
      if (isQuote && line[at + 1] !== quote) break
      if (!isQuote && line[at] !== escaping) continue
      const next = line[at + 1]
      if (next === undefined) return { reason: 'it ends with the escape character' }
      cell += line.slice(from, at) + (ESCAPED.get(next) ?? next)
      from = ++at + 1
    }
    cells.push(line.slice(start, at) === nullLiteral ? null : cell + line.slice(from, at))
    if (isQuoted) {
      if (at++ >= line.length) return { reason: 'a quote has no end' }
      while (line[at] === ' ' && !endsCell(at)) at++
      if (!endsCell(at)) return { reason: 'a closing quote is not followed by the delimiter' }
    }
    if (line[at] === delimiter) continue
    return line.slice(at).trim() === '' ? cells : { reason: 'it has more than one line of CSV' }
  }
}

function valueText(cell: string | null, type: ColumnType, format: CsvFormat): string {
  if (cell === null || type.kind === 'string' || type.kind === 'bytes') return JSON.stringify(cell)
  if (type.kind !== 'array' && type.kind !== 'row') {
    const text = cell.trim()
    if (text === '') return 'null'
    return FORMS.get(type.kind)?.test(text) === false ? MISFIT : JSON.stringify(text)
  }
  if (cell === '') return type.kind === 'array' ? '[]' : 'null'
  const items = cell
    .split(format.itemDelimiter)
    .map((item) => (item === format.nullLiteral ? null : item))
  if (type.kind === 'array')
    return `[${items.map((item) => valueText(item, type.element, format))}]`
  if (items.length !== type.fields.length) return MISFIT
  const members = type.fields.map(
    (field, at) =>
      `${JSON.stringify(field.name)}:${valueText(items[at] ?? null, field.type, format)}`,
  )
  return `{${members.join()}}`
}
