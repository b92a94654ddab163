import { quoteText } from '../../engine/quoting.ts'
import type { Edit } from '../../engine/sql-text.ts'
import { isOneOf, type Token } from '../../engine/tokens.ts'
import type { TokenReader } from '../../script/token-reader.ts'
import { timestampSql } from './json-fields.ts'
import { isInstantSql, UTC_MACROS } from './time-zone.ts'
import { NO_WATERMARK } from './window-spec.ts'

const SECONDS = "'%Y-%m-%d %H:%M:%S'"
const TEXT = 'CAST(x AS VARCHAR)'
const FROM_SECONDS = 'flink_from_utc(epoch_ms(CAST(x AS BIGINT) * 1000))'
/** In Java's English, a week begins on Sunday, and belongs to the year of its Saturday. */
const SATURDAY = '(CAST(x AS DATE) + CAST(6 - dayofweek(CAST(x AS DATE)) AS INTEGER))'
/** The SQL for Java's week letters, which strftime lacks. They pass through it in braces. */
const WEEK_LETTERS: ReadonlyMap<string, string> = new Map([
  ['YYYY', `strftime(${SATURDAY}, '%Y')`],
  ['ww', `printf('%02d', (dayofyear(${SATURDAY}) + 6) // 7)`],
])

/** Macros for functions that DuckDB lacks or defines otherwise, with a body per parameter list. */
const MACROS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  proctime: { '': 'flink_cast_ltz(now())' },
  // This macro only gives the type. `Binder` replaces its calls with `watermark_of`.
  current_watermark: { x: 'cast_to_type(NULL, x)' },
  watermark_of: {
    'x, record': `CASE WHEN record.watermark <= ${NO_WATERMARK} THEN NULL
      WHEN ${isInstantSql('x')} THEN cast_to_type(flink_from_utc(epoch_ms(record.watermark::BIGINT)), x)
      ELSE cast_to_type(epoch_ms(record.watermark::BIGINT), x) END`,
  },
  cast_text: {
    x: `CASE WHEN ${isInstantSql('x')} THEN CAST(TRY_CAST(x AS TIMESTAMP) AS VARCHAR) ELSE ${TEXT} END`,
  },
  to_timestamp_ltz: {
    x: `flink_from_utc(${timestampSql(TEXT)})`,
    'x, digits': `flink_from_utc(make_timestamp(
      CAST(x * CAST(pow(10, greatest(6 - digits, 0)) AS BIGINT) AS BIGINT)
      // CAST(pow(10, greatest(digits - 6, 0)) AS BIGINT)))`,
  },
  to_timestamp: {
    // DuckDB's own to_timestamp takes a number of seconds, so that form works too.
    x: `CASE WHEN typeof(x) = 'VARCHAR' THEN ${timestampSql(TEXT)} ELSE CAST(flink_from_utc(
      make_timestamp(CAST(TRY_CAST(${TEXT} AS DOUBLE) * 1e6 AS BIGINT))) AS TIMESTAMP) END`,
    // Java's pattern letter X also matches a literal Z.
    'x, pattern': `coalesce(make_timestamp(epoch_us(try_strptime(x, pattern))),
      CAST(try_strptime(x, replace(pattern, '%z', 'Z')) AS TIMESTAMP))`,
  },
  // Flink's TO_TIMESTAMP_LTZ reads a text in UTC, whatever the zone of the script is.
  parse_ltz: { 'x, pattern': 'flink_from_utc(flink_to_timestamp(x, pattern))' },
  convert_tz: {
    'x, source, target': `strftime(timezone(target, timezone(source, TRY_CAST(x AS TIMESTAMP))), ${SECONDS})`,
  },
  to_date: { x: 'TRY_CAST(x AS DATE)', 'x, pattern': 'CAST(try_strptime(x, pattern) AS DATE)' },
  date_format: {
    'x, pattern': `CASE WHEN ${isInstantSql('x')} THEN strftime(CAST(x AS TIMESTAMPTZ), pattern)
      ELSE strftime(CAST(x AS TIMESTAMP), pattern) END`,
  },
  format_weeks: {
    'x, pattern': [...WEEK_LETTERS].reduce(
      (text, [letters, value]) => `replace(${text}, '{${letters}}', ${value})`,
      'flink_date_format(x, pattern)',
    ),
  },
  from_unixtime: {
    x: `strftime(${FROM_SECONDS}, ${SECONDS})`,
    'x, pattern': `strftime(${FROM_SECONDS}, pattern)`,
  },
  unix_timestamp: {
    '': 'epoch_ms(now()) // 1000',
    x: 'epoch_ms(TRY_CAST(x AS TIMESTAMPTZ)) // 1000',
    'x, pattern': 'epoch_ms(CAST(try_strptime(x, pattern) AS TIMESTAMPTZ)) // 1000',
  },
  timestampdiff: {
    'unit, x, y': `CASE WHEN ${isInstantSql('x')} AND ${isInstantSql('y')}
      THEN date_sub(unit, timezone('UTC', x::TIMESTAMPTZ), timezone('UTC', y::TIMESTAMPTZ))
      ELSE date_sub(unit, x, y) END`,
  },
  timestampadd: {
    // In Flink a day has 24 hours, also when the clocks change.
    'unit, n, x': `x + CAST(CASE unit WHEN 'day' THEN '24 hours' WHEN 'week' THEN '168 hours'
      ELSE '1 ' || unit END AS INTERVAL) * CAST(n AS INTEGER)`,
  },
  floor: {
    // Within an hour that will be repeated, DuckDB gives the start of the repetition.
    'x, unit': `CASE WHEN ${isInstantSql('x')} AND date_trunc(unit, x) > x
      THEN cast_to_type(flink_cast_ltz(CAST(date_trunc(unit, x) AS TIMESTAMP)), date_trunc(unit, x))
      ELSE date_trunc(unit, x) END`,
  },
  // The last of several pairs with one key counts, so the pairs come sorted by key and position.
  map_of_sorted: {
    x: `map_from_entries([(two[1].k, two[1].v)
      FOR two IN list_zip(x, [entry.k FOR entry IN x[2:]]) IF two[1].k IS DISTINCT FROM two[2]])`,
  },
  split_to_map: {
    'x, y, z': `CASE WHEN x IS NOT NULL THEN flink_map_of_sorted(list_sort(list_transform(
      string_split_regex(regexp_replace(x, '(?:' || y || ')+$', ''), y),
      lambda pair, place: {'k': string_split_regex(pair, z)[1], 'place': place,
        'v': CASE WHEN regexp_matches(pair, z) THEN regexp_replace(pair, '(?s)^.*?(?:' || z || ')', '') END}
    ))) END`,
  },
  str_to_map: { x: "flink_split_to_map(x, ',', '=')", 'x, y, z': 'flink_split_to_map(x, y, z)' },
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

export const CREATE_MACROS = [
  ...UTC_MACROS,
  // A result of the type DOUBLE is a decimal until it is written, if it is a quotient.
  `CREATE MACRO flink_double(x) AS if(typeof(x) = 'DOUBLE', x::DOUBLE, ${TEXT}::DOUBLE)`,
  ...Object.entries(MACROS).map(([name, forms]) => {
    const bodies = Object.entries(forms).map(([parameters, body]) => `(${parameters}) AS ${body}`)
    return `CREATE MACRO ${PREFIX}${name}${bodies.join(', ')}`
  }),
].join(';')

const WITH_PATTERN =
  /^(to_timestamp|parse_ltz|to_date|date_format|format_weeks|from_unixtime|unix_timestamp)$/

/** Maps the letters of Java's DateTimeFormatter to those of strftime. */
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
  const hasWeeks = token.text === 'date_format' && isText && /YYYY|ww/.test(second.text)
  const isParsing = token.text === 'to_timestamp_ltz' && isText
  const name = hasWeeks ? 'format_weeks' : isParsing ? 'parse_ltz' : token.text
  const counts = Object.keys(MACROS[name] ?? {}).map((form) => form.match(/\w+/g)?.length ?? 0)
  if (!counts.includes(parts.length) || reader.sees('over')) return []
  replace(token, PREFIX + name)
  const unit = name === 'floor' ? second : /^timestamp(add|diff)$/.test(name) ? first : undefined
  if (unit?.kind === 'word') replace(unit, quoteText(unit.text))
  if (name === 'floor') for (const to of separators) replace(to, ',')
  if (name === 'json_value' && isText) replace(second, second.text.replace(/^'(lax|strict) +/, "'"))
  if (WITH_PATTERN.test(name) && parts.length === 2) {
    if (!isText) throw reader.sql.errorAt(token.start, 'the pattern must be a constant text')
    replace(second, strftimePattern(reader, second, hasWeeks))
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

function strftimePattern({ sql }: TokenReader, { text, start }: Token, hasWeeks: boolean): string {
  const java = text.slice(1, -1).replaceAll("''", "'").replaceAll('%', '%%')
  const converted = java.replace(/'([^']*)'|([a-zA-Z])\2*/g, (letters, quoted?: string) => {
    if (hasWeeks && WEEK_LETTERS.has(letters)) return `{${letters}}`
    const found =
      quoted === undefined ? PATTERN_LETTERS.get(letters.replace(/^x+$/i, 'Z')) : quoted || "'"
    if (found === undefined) throw sql.errorAt(start, `${letters} is not supported in a pattern`)
    return found
  })
  return quoteText(converted)
}
