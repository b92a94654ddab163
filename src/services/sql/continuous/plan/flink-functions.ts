import { quoteText } from '../../engine/quoting.ts'
import type { Edit } from '../../engine/sql-text.ts'
import { isOneOf, type Token } from '../../engine/tokens.ts'
import type { TokenReader } from '../../script/token-reader.ts'
import { timestampSql } from './json-fields.ts'

const SECONDS = "'%Y-%m-%d %H:%M:%S'"
const TEXT = 'CAST(x AS VARCHAR)'

/** Functions that DuckDB lacks, or has with another meaning: parameters and body of each form. */
const MACROS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  proctime: { '': 'CAST(now() AS TIMESTAMP)' },
  to_timestamp_ltz: {
    x: timestampSql(TEXT),
    'x, digits': `make_timestamp(CAST(x * CAST(pow(10, greatest(6 - digits, 0)) AS BIGINT) AS BIGINT)
      // CAST(pow(10, greatest(digits - 6, 0)) AS BIGINT))`,
  },
  to_timestamp: {
    // DuckDB's takes seconds.
    x: `CASE WHEN typeof(x) = 'VARCHAR' THEN ${timestampSql(TEXT)}
      ELSE make_timestamp(CAST(TRY_CAST(${TEXT} AS DOUBLE) * 1e6 AS BIGINT)) END`,
    // Java's X also takes a Z.
    'x, pattern': `coalesce(CAST(try_strptime(x, pattern) AS TIMESTAMP),
      CAST(try_strptime(x, replace(pattern, '%z', 'Z')) AS TIMESTAMP))`,
  },
  to_date: { x: 'TRY_CAST(x AS DATE)', 'x, pattern': 'CAST(try_strptime(x, pattern) AS DATE)' },
  date_format: { 'x, pattern': 'strftime(CAST(x AS TIMESTAMP), pattern)' },
  from_unixtime: {
    x: `strftime(epoch_ms(CAST(x AS BIGINT) * 1000), ${SECONDS})`,
    'x, pattern': 'strftime(epoch_ms(CAST(x AS BIGINT) * 1000), pattern)',
  },
  unix_timestamp: {
    '': 'epoch_ms(now()) // 1000',
    x: 'epoch_ms(TRY_CAST(x AS TIMESTAMP)) // 1000',
    'x, pattern': 'epoch_ms(try_strptime(x, pattern)) // 1000',
  },
  timestampdiff: { 'unit, x, y': 'date_sub(unit, x, y)' },
  timestampadd: { 'unit, n, x': "x + CAST('1 ' || unit AS INTERVAL) * CAST(n AS INTEGER)" },
  floor: { 'x, unit': 'date_trunc(unit, x)' },
  json_value: {
    'x, path': `try(CASE WHEN json_type(x, path) NOT IN ('OBJECT', 'ARRAY')
      THEN json_extract_string(x, path) END)`,
  },
  regexp: { 'x, pattern': 'regexp_matches(x, pattern)' },
  regexp_extract: {
    'x, pattern': 'CASE WHEN regexp_matches(x, pattern) THEN regexp_extract(x, pattern) END',
    'x, pattern, n': 'CASE WHEN regexp_matches(x, pattern) THEN regexp_extract(x, pattern, n) END',
  },
  regexp_replace: {
    'x, pattern, y': String.raw`regexp_replace(x, pattern, replace(y, '\', '\\'), 'g')`,
  },
  split_index: { 'x, y, n': 'CASE WHEN n >= 0 THEN string_split(x, y)[n + 1] END' },
  log: { x: 'ln(x)' },
  rand: { '': 'random()' },
  first_value: { x: 'first(x) FILTER (WHERE x IS NOT NULL)' },
  last_value: { x: 'last(x) FILTER (WHERE x IS NOT NULL)' },
}

const PREFIX = 'flink_'

export const CREATE_MACROS = Object.entries(MACROS)
  .map(([name, forms]) => {
    const bodies = Object.entries(forms).map(([parameters, body]) => `(${parameters}) AS ${body}`)
    return `CREATE MACRO ${PREFIX}${name}${bodies.join(', ')}`
  })
  .join(';')

const WITH_PATTERN = /^(to_timestamp|to_date|date_format|from_unixtime|unix_timestamp)$/

/** From the letters of Java's DateTimeFormatter to those of strftime. */
const PATTERN_LETTERS: ReadonlyMap<string, string> = new Map(
  [
    'yyyy=Y yy=y MMMM=B MMM=b MM=m M=-m dd=d d=-d DDD=j EEEE=A EEE=a E=a a=p',
    'HH=H H=-H hh=I h=-I mm=M m=-M ss=S s=-S SSS=g SSSSSS=f Z=z',
  ]
    .flatMap((line) => line.split(' '))
    .map((pair) => pair.split('='))
    .map(([java = '', letter]) => [java, `%${letter}`]),
)

/** Returns the edits that give a call Flink's meaning. `reader` is at its name, and moves. */
export function functionEdits(reader: TokenReader): Edit[] {
  const token = reader.peek()
  if (token === undefined || (token.text !== 'concat' && !Object.hasOwn(MACROS, token.text))) {
    return []
  }
  reader.index++
  reader.expect('(')
  const edits: Edit[] = []
  const replace = ({ start, end }: Token, text: string) => edits.push({ start, end, text })
  const { parts, separators } = readArguments(reader, token.text === 'floor' ? 'to' : ',')
  if (token.text === 'concat') {
    replace(token, "(''||")
    for (const comma of separators) replace(comma, ')||(')
    replace(reader.peek(-1) ?? token, '))')
    return edits
  }
  const [first, second] = parts.map((part) => (part.length === 1 ? part[0] : undefined))
  const isText = second?.kind === 'string' && second.text.startsWith("'")
  const name = token.text === 'to_timestamp_ltz' && isText ? 'to_timestamp' : token.text
  const counts = Object.keys(MACROS[name] ?? {}).map((form) => form.match(/\w+/g)?.length ?? 0)
  if (!counts.includes(parts.length) || reader.sees('over')) return []
  replace(token, PREFIX + name)
  const unit = name === 'floor' ? second : /^timestamp(add|diff)$/.test(name) ? first : undefined
  if (unit?.kind === 'word') replace(unit, quoteText(unit.text))
  if (name === 'floor') for (const to of separators) replace(to, ',')
  if (name === 'json_value' && isText) replace(second, second.text.replace(/^'(lax|strict) +/, "'"))
  if (WITH_PATTERN.test(name) && parts.length === 2) {
    if (!isText) throw reader.sql.errorAt(token.start, 'the pattern must be a constant text')
    replace(second, strftimePattern(reader, second))
  }
  return edits
}

function readArguments(reader: TokenReader, separator: string) {
  const parts: Token[][] = []
  const separators: Token[] = []
  while (!reader.takes(')')) {
    const start = reader.index
    reader.until('an argument', separator, ')')
    parts.push(reader.tokens.slice(start, reader.index))
    const next = reader.peek()
    if (next !== undefined && isOneOf(next, separator)) separators.push(next)
    reader.takes(separator)
  }
  return { parts, separators }
}

function strftimePattern({ sql }: TokenReader, { text, start }: Token): string {
  const java = text.slice(1, -1).replaceAll("''", "'").replaceAll('%', '%%')
  const converted = java.replace(/'([^']*)'|([a-zA-Z])\2*/g, (letters, quoted?: string) => {
    const found =
      quoted === undefined ? PATTERN_LETTERS.get(letters.replace(/^x+$/i, 'Z')) : quoted || "'"
    if (found === undefined) throw sql.errorAt(start, `${letters} is not supported in a pattern`)
    return found
  })
  return quoteText(converted)
}
