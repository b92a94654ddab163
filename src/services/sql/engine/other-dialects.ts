// Recognises ksqlDB and Azure Stream Analytics, and shows the forms that work here.
import { SqlError } from './sql-error.ts'
import type { SqlText } from './sql-text.ts'
import { type Token, tokensOf } from './tokens.ts'

const windowed = (call: string) => `SELECT card, window_end, COUNT(*) AS n
FROM ${call}
GROUP BY card, window_start, window_end;`

/** Examples for the advice in errors. docs/guides/sql-dialects.md has the same ones. */
export const FORMS = {
  stream: `CREATE TABLE payments (
  card STRING, amount DOUBLE, tags ARRAY<STRING>, ts TIMESTAMP_LTZ(3),
  WATERMARK FOR ts AS ts - INTERVAL '5' SECOND
) WITH ('topic' = 'payments', 'format' = 'json', 'scan.startup.mode' = 'earliest-offset');`,
  table: `CREATE TABLE totals (card STRING PRIMARY KEY NOT ENFORCED, total DOUBLE) WITH ('topic' = 'totals');
INSERT INTO totals SELECT card, SUM(amount) FROM payments GROUP BY card;`,
  insert: 'INSERT INTO large SELECT card, amount FROM payments WHERE amount > 100;',
  tumble: windowed("TUMBLE(TABLE payments, DESCRIPTOR(ts), INTERVAL '1' MINUTE)"),
  hop: windowed("HOP(TABLE payments, DESCRIPTOR(ts), INTERVAL '1' MINUTE, INTERVAL '5' MINUTE)"),
  session: windowed(
    "SESSION(TABLE payments PARTITION BY card, DESCRIPTOR(ts), INTERVAL '1' MINUTE)",
  ),
  sliding: `SELECT card, COUNT(*) OVER (PARTITION BY card ORDER BY ts
  RANGE BETWEEN INTERVAL '1' MINUTE PRECEDING AND CURRENT ROW) AS n FROM payments;`,
  lag: 'SELECT card, LAG(amount) OVER (PARTITION BY card ORDER BY ts) AS previous FROM payments;',
  join: `SELECT a.card, b.amount FROM payments a JOIN payments b
ON a.card = b.card AND b.ts BETWEEN a.ts - INTERVAL '1' HOUR AND a.ts + INTERVAL '1' HOUR;`,
  aggregates: `SELECT card, FIRST_VALUE(amount), LAST_VALUE(amount), COUNT(DISTINCT amount)
FROM payments GROUP BY card;`,
  unnest: 'SELECT card, tag FROM payments CROSS JOIN UNNEST(tags) AS t(tag);',
} as const

/** A sign of another dialect. Its pattern is matched against the result of `wordsOf`. */
type Sign = readonly [pattern: RegExp, advice: string, form?: string]

const KSQL = "ksqlDB's"
const AZURE = "Stream Analytics'"

/** Clauses that no valid script has, so a script with one is refused. */
const CLAUSES: readonly Sign[] = [
  [
    /(?<=; )create (or replace )?(source )?stream /,
    `${KSQL} CREATE STREAM is CREATE TABLE, and with AS SELECT it is INSERT INTO`,
    `${FORMS.stream}\n${FORMS.insert}`,
  ],
  [
    /(?<=; )create source table |(?<= )with \( (kafka_topic|(key_|value_)?format|partitions|timestamp) = /,
    `${KSQL} properties are options in quotes, and its TABLE is one with a PRIMARY KEY`,
    FORMS.table,
  ],
  [
    /(?<=; )set 'auto\.offset\.reset' /,
    `${KSQL} auto.offset.reset is an option of each table`,
    FORMS.stream,
  ],
  [/(?<= )window tumbling \( /, `${KSQL} WINDOW TUMBLING is TUMBLE`, FORMS.tumble],
  [
    /(?<= )window hopping \( /,
    `${KSQL} WINDOW HOPPING is HOP, with the advance before the size`,
    FORMS.hop,
  ],
  [/(?<= )window session \( /, `${KSQL} WINDOW SESSION is SESSION`, FORMS.session],
  [
    /(?<= )within (\( )?0 (millisecond|second|minute|hour|day)s? /,
    `${KSQL} WITHIN is a condition on the times`,
    FORMS.join,
  ],
  [
    /(?<=[\w')\]] )(?<! (from|join|select|distinct|all|and|or|not|like) )emit (changes|final) (;|limit) /,
    `${KSQL} EMIT is left out. A query goes on if its script declares the topic`,
    FORMS.stream,
  ],
  [
    /(?<=; )((show|list) (all )?(streams|topics)|list tables|print) /,
    `${KSQL} SHOW STREAMS is SHOW TABLES, and its PRINT is SELECT * FROM payments`,
  ],
  [
    /(?<=; )((show|list) queries|terminate|drop stream) /,
    `${KSQL} queries are managed with the commands ottla query list and ottla query delete`,
  ],
  [
    /(?<=; )create (source|sink) connector /,
    `${KSQL} CREATE CONNECTOR is the command ottla connector create`,
  ],
  [
    /(?<= )(?<! (insert|merge|replace|ignore|as|\.) )into (\[|\w{1,249} from) /,
    `${AZURE} INTO is INSERT INTO, and a name in [brackets] is in backticks`,
    FORMS.insert,
  ],
  [
    /(?<= )(?<! into )timestamp by /,
    `${AZURE} TIMESTAMP BY is the WATERMARK of a table`,
    FORMS.stream,
  ],
  [/(?<= )limit duration \( /, `${AZURE} LIMIT DURATION is ORDER BY the time`, FORMS.lag],
  [/(?<= )(cross|outer) apply get/, `${AZURE} CROSS APPLY is UNNEST`, FORMS.unnest],
]

/** Functions of other dialects. A user may have the same names, so these only add to an error. */
const NAMES: readonly Sign[] = [
  [
    / ((earliest|latest)_by_offset|count_distinct) \( /,
    `${KSQL} EARLIEST_BY_OFFSET, LATEST_BY_OFFSET and COUNT_DISTINCT have other names`,
    FORMS.aggregates,
  ],
  [/ explode \( /, `${KSQL} EXPLODE is UNNEST`, FORMS.unnest],
  [/ (tumblingwindow|(by|,) tumbling) \( /, `${AZURE} TumblingWindow is TUMBLE`, FORMS.tumble],
  [
    / (hoppingwindow|(by|,) hopping) \( /,
    `${AZURE} HoppingWindow is HOP, with the hop before the size`,
    FORMS.hop,
  ],
  [
    / sessionwindow \( /,
    `${AZURE} SessionWindow is SESSION, which has no longest duration`,
    FORMS.session,
  ],
  [
    / (slidingwindow|(by|,) sliding) \( /,
    `${AZURE} SlidingWindow is closest to OVER`,
    FORMS.sliding,
  ],
  [
    / system \. timestamp /,
    `${AZURE} System.Timestamp() is window_end, or the column of the WATERMARK`,
  ],
  [
    / datediff \( (second|minute|hour|day|ss|mi|hh) , /,
    `${AZURE} DATEDIFF is TIMESTAMPDIFF, and in a join a condition on the times`,
    FORMS.join,
  ],
]

/** Throws `SqlError` at the first clause of another dialect in a script. */
export function refuseOtherDialects(sql: SqlText, tokens: readonly Token[]): void {
  const words = wordsOf(tokens)
  const places = CLAUSES.map(([pattern]) => words.search(pattern)).filter((at) => at >= 0)
  if (places.length === 0) return
  const first = Math.min(...places)
  const statement = words.slice(words.lastIndexOf(';', first), words.indexOf(';', first) + 2)
  const token = tokens[words.slice(0, first).split(' ').length - 2]
  throw sql.errorAt(token?.start ?? 0, `this is another dialect of SQL${adviceFor(statement)}`)
}

/** Adds advice to the error of a statement that has words of another dialect. */
export function withDialectAdvice(error: unknown, statement: SqlText): unknown {
  if (!(error instanceof SqlError)) return error
  const advice = adviceFor(wordsOf(tokensOf(statement.text)))
  if (advice === '') return error
  const { reason, line, column, cause } = error
  const place = line === undefined || column === undefined ? undefined : { line, column }
  return new SqlError(reason.split('\n')[0] + advice, place, { cause })
}

function adviceFor(words: string): string {
  const found = [...CLAUSES, ...NAMES].filter(([pattern]) => pattern.test(words))
  return found.reduce((text, [, advice, form]) => {
    const example = form?.replace(/^/gm, '  ') ?? ''
    return `${text}\n${advice}${text.includes(example) ? '.' : `:\n${example}`}`
  }, '')
}

/** Joins tokens with blanks, between semicolons. It masks numbers, most strings and names. */
function wordsOf(tokens: readonly Token[]): string {
  const words = tokens.map(({ kind, text }) => {
    if (kind === 'number') return '0'
    return kind === 'symbol' || (kind !== 'name' && /^[\w.']+$/.test(text)) ? text : '_'
  })
  return `; ${words.join(' ')} ; `
}
