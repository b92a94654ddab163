// The options of Flink's format `csv`, and the SQL that writes it.
import { quoteName, quoteText } from '../../engine/quoting.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import type { ColumnType } from '../../script/column-type.ts'
import type { PhysicalColumn } from '../../script/script.ts'
import { fieldSql, utcSql } from './json-fields.ts'
import type { Options } from './options.ts'

export interface CsvFormat {
  readonly delimiter: string
  readonly quote: string | undefined
  readonly escape: string | undefined
  /** The delimiter between the items of an array, and between the fields of a ROW. */
  readonly itemDelimiter: string
  readonly nullLiteral: string | undefined
  readonly allowsComments: boolean
}

/** Flink quotes every longer text. Ottla does too, since equal keys need equal bytes. */
const MAX_UNQUOTED = 24
const ESCAPES = new Map(Object.entries({ '\\t': '\t', '\\n': '\n', '\\r': '\r', '\\\\': '\\' }))

/** Reads the options that begin with `prefix`, such as `value.csv`. Throws `SqlError`. */
export function csvFormat(
  sql: SqlText,
  options: Options,
  prefix: string,
  columns: readonly PhysicalColumn[],
): CsvFormat {
  for (const { name, type, at } of columns) {
    const inner =
      type.kind === 'row'
        ? type.fields.map((field) => field.type)
        : [type.kind === 'array' ? type.element : type]
    if (inner.some(({ kind }) => /array|map|row/.test(kind))) {
      throw sql.errorAt(
        at,
        `csv cannot hold ${name}: it has no MAP, and no ARRAY or ROW within another`,
      )
    }
  }
  const character = (key: string) =>
    options.parsed(`${prefix}.${key}`, 'one character', (text) => {
      const isCode = /^\\u(?!0000|d[89a-f])[\da-f]{4}$/i.test(text)
      if (isCode) return String.fromCharCode(Number.parseInt(text.slice(2), 16))
      return text.length === 1 ? text : ESCAPES.get(text)
    })
  const delimiter = character('field-delimiter') ?? ','
  const given = character('quote-character')
  const quote = options.flag(`${prefix}.disable-quote-character`) ? undefined : (given ?? '"')
  const escaping = character('escape-character')
  if ((given && !quote) || delimiter === quote || delimiter === escaping) {
    const option = options.find(`${prefix}.${given ? 'quote-character' : 'field-delimiter'}`)
    throw sql.errorAt(
      option?.at ?? 0,
      'the options for the delimiter, quotes and escapes of csv contradict each other',
    )
  }
  options.flag(`${prefix}.write-bigdecimal-in-scientific-notation`)
  return {
    delimiter,
    quote,
    escape: escaping === quote ? undefined : escaping,
    itemDelimiter: character('array-element-delimiter') ?? ';',
    nullLiteral: options.find(`${prefix}.null-literal`)?.value,
    allowsComments: options.flag(`${prefix}.allow-comments`) ?? false,
  }
}

/** Returns the SQL for a row as a line of CSV. It fails for a value that would read as several. */
export function csvSql(format: CsvFormat, columns: readonly PhysicalColumn[]): string {
  const { delimiter, itemDelimiter, nullLiteral = '' } = format
  const orNull = (text: string) => `coalesce(${text}, ${quoteText(nullLiteral)})`
  const fields = columns.map(({ name, type }) => {
    const value = quoteName(name)
    const item = (of: ColumnType, each: string) =>
      orNull(
        without(
          textSql(of, each),
          itemDelimiter,
          `${name} has the delimiter of its items in one of them`,
        ),
      )
    let items: string | undefined
    if (type.kind === 'array')
      items = `list_transform(${value}, lambda item: ${item(type.element, 'item')})`
    if (type.kind === 'row')
      items = `[${type.fields.map((each) => item(each.type, fieldSql(value, each.name)))}]`
    const text = items
      ? `CASE WHEN ${value} IS NOT NULL THEN array_to_string(${items}, ${quoteText(itemDelimiter)}) END`
      : textSql(type, value)
    const isPlain = /integer|float|decimal|boolean/.test(type.kind) && !/[\w.+-]/.test(delimiter)
    return orNull(isPlain ? text : quotedSql(format, text, name))
  })
  return `concat_ws(${quoteText(delimiter)}, ${fields.join(', ')})`
}

function textSql(type: ColumnType, value: string): string {
  const text = `${utcSql(type, value)}::VARCHAR`
  if (type.kind === 'bytes') return `to_base64(${value})`
  if (type.kind === 'float')
    return `if(isnan(${value}), 'NaN', replace(${text}, 'inf', 'Infinity'))`
  return type.kind === 'timestamp' && type.hasZone ? `(${text} || 'Z')` : text
}

function quotedSql(format: CsvFormat, text: string, name: string): string {
  const { delimiter, quote, escape: escaping = '', nullLiteral, allowsComments } = format
  const doubled = (within: string, character: string) =>
    character
      ? `replace(${within}, ${quoteText(character)}, ${quoteText(character + character)})`
      : within
  if (quote === undefined) {
    const reason = `${name} has a delimiter or a line break, and quotes are disabled`
    return without(doubled(text, escaping), `${delimiter}\r\n`, reason)
  }
  // Flink quotes for any character up to the delimiter and the quote, and for an escape.
  const highest = [delimiter, quote, '\r'].sort().at(-1)
  const special = `[\\x00-${codes(`${highest}${escaping || '\\'}`)}]${allowsComments ? '|^#' : ''}`
  const conditions = [
    `length(${text}) > ${MAX_UNQUOTED}`,
    `regexp_matches(${text}, '${special}')`,
    ...(nullLiteral === undefined ? [] : [`${text} = ${quoteText(nullLiteral)}`]),
  ]
  const quoted = [quoteText(quote), doubled(doubled(text, escaping), quote), quoteText(quote)]
  return `if(${conditions.join(' OR ')}, ${quoted.join(' || ')}, ${text})`
}

function without(text: string, characters: string, reason: string): string {
  return `if(regexp_matches(${text}, '[${codes(characters)}]'), error(${quoteText(reason)}), ${text})`
}

/** Returns the characters as escapes for a character class of RE2. */
function codes(characters: string): string {
  return [...characters].map((each) => `\\x{${each.charCodeAt(0).toString(16)}}`).join('')
}
