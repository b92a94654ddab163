import { ONLY_LAST_CHECKPOINT } from './flink-process.ts'
import { DELAY_SECONDS, PARTITIONS } from './payments.ts'
import { UNWINDOWED } from './unwindowed.ts'

export interface Query {
  /** Part of the name of its topic. */
  readonly name: string
  readonly what: string
  readonly sql: string
  /** The columns and options of its table, if that is declared. */
  readonly sink?: string
  /** How many rows with the last mark it writes at least. Default: 1. */
  readonly marks?: number
}

const tumble = (table: string, size = "'10' SECOND") =>
  `TUMBLE(TABLE ${table}, DESCRIPTOR(ts), INTERVAL ${size})`
const BOUNDS = 'window_start, window_end'

/** The same four on one partition and on several. */
function windows(table: string, where: string): Query[] {
  return [
    {
      name: `tumble_${table}`,
      what: `tumbling windows, ${where}`,
      sql: `SELECT card, ${BOUNDS}, window_time, COUNT(*) AS n, SUM(amount) AS total,
          AVG(items) AS mean, COUNT(DISTINCT shop.name) AS shops, MIN(ts) AS earliest,
          COUNT(*) FILTER (WHERE amount > 100) AS large
        FROM TABLE(${tumble(table)}) GROUP BY card, ${BOUNDS}, window_time`,
    },
    {
      name: `hop_${table}`,
      what: `hopping windows, ${where}`,
      sql: `SELECT card, ${BOUNDS}, count() AS n, max(amount) AS "max"
        FROM HOP(TABLE ${table}, DESCRIPTOR(ts), INTERVAL 7 SECOND, INTERVAL '21 seconds')
        WHERE items != 5 OR card LIKE 'mark%' GROUP BY ALL HAVING n > 1 OR card LIKE 'mark%'`,
    },
    {
      name: `session_${table}`,
      what: `session windows, ${where}`,
      sql: `SELECT card, ${BOUNDS}, COUNT(*) AS n, SUM(items) AS items
        FROM SESSION(TABLE ${table} PARTITION BY card, DESCRIPTOR(ts), INTERVAL '4' SECOND)
        GROUP BY card, ${BOUNDS}`,
    },
    {
      name: `top_${table}`,
      what: `the top three of each window, ${where}`,
      sql: `SELECT card, id, amount, ${BOUNDS}, place FROM (
          SELECT *, ROW_NUMBER() OVER (PARTITION BY ${BOUNDS} ORDER BY amount DESC, id) AS place
          FROM ${tumble(table, "'20' SECOND")}
        ) WHERE place <= 3`,
    },
  ]
}

/** Their results do not depend on when the records arrive. */
export const AT_ONCE: readonly Query[] = [
  {
    name: 'filter',
    what: 'a filter and a projection, into a declared table with a key',
    sink: `(card STRING, \`value\` INT, shop STRING, \`when\` TIMESTAMP_LTZ(3), half DOUBLE)
      WITH ('key.format' = 'raw', 'key.fields' = 'card', 'json.timestamp-format.standard' = 'ISO-8601')`,
    sql: `SELECT CARD, amount * 2, lower(shop.Name) || '/' || shop.floor, ts, items / 2
      FROM orderly WHERE amount BETWEEN 50 AND 250 OR card ILIKE 'MARK%'`,
    marks: PARTITIONS,
  },
  ...windows('single', 'one partition'),
  ...UNWINDOWED,
  {
    name: 'cumulate',
    what: 'cumulating windows',
    sql: `SELECT card, ${BOUNDS}, COUNT(*) AS n, SUM(amount) AS total
      FROM CUMULATE(TABLE single, DESCRIPTOR(ts), INTERVAL '15' SECOND, INTERVAL '1:30' MINUTE TO SECOND)
      GROUP BY card, ${BOUNDS}`,
  },
  {
    name: 'group_session',
    what: 'GROUP BY SESSION, by an expression and after a filter',
    sql: `SELECT lower(p.card) AS card, SESSION_START(p.ts, INTERVAL '6' SECOND),
        SESSION_END(ts, INTERVAL '6' SECOND) AS window_end, COUNT(*) AS n
      FROM single p WHERE items > 2 OR card LIKE 'mark%'
      GROUP BY SESSION(ts, INTERVAL '6' SECOND), lower(card)`,
  },
  {
    name: 'group_hop',
    what: 'GROUP BY HOP over GROUP BY TUMBLE',
    sql: `SELECT card, HOP_START(t, INTERVAL '20' SECOND, INTERVAL '50' SECOND) AS since, MAX(n) AS n
      FROM (
        SELECT card, TUMBLE_ROWTIME(ts, INTERVAL '10' SECOND) AS t, COUNT(*) AS n FROM single
        GROUP BY card, TUMBLE(ts, INTERVAL '10' SECOND)
      ) GROUP BY card, HOP(t, INTERVAL '20' SECOND, INTERVAL '50' SECOND)`,
  },
  {
    name: 'busiest',
    what: 'the top two of an aggregate, with QUALIFY',
    sql: `SELECT card, ${BOUNDS}, COUNT(*) AS n FROM ${tumble('single', "'420' SECOND")}
      GROUP BY 1, 2, 3 QUALIFY ROW_NUMBER() OVER (PARTITION BY ${BOUNDS} ORDER BY n DESC, card) <= 2`,
  },
  {
    name: 'latest',
    what: 'a join with the latest rows of a compacted topic',
    sql: 'SELECT p.id, p.card, c.country FROM orderly p LEFT JOIN cards c ON p.card = c.card',
    marks: PARTITIONS,
  },
  {
    name: 'countries',
    what: 'windows that are joined with a compacted topic',
    sql: `SELECT c.country, MAX(p.card) AS card, ${BOUNDS}, COUNT(*) AS n
      FROM HOP(TABLE orderly, DESCRIPTOR(ts), INTERVAL '10' SECOND, INTERVAL '20' SECOND) p
      JOIN cards c ON p.card = c.card GROUP BY c.country, ${BOUNDS}`,
  },
  {
    name: 'enriched',
    what: 'sessions over a query that joins at the event time',
    // No two records are this gap apart: Flink's join may hold the second until the session closes.
    sql: `SELECT country, MAX(card) AS card, ${BOUNDS}, COUNT(*) AS n FROM SESSION((
        SELECT p.card, p.ts, c.country FROM orderly p
        JOIN cards FOR SYSTEM_TIME AS OF p.ts c ON p.card = c.card
      ) PARTITION BY country, DESCRIPTOR(ts), INTERVAL '2.1' SECOND) GROUP BY country, ${BOUNDS}`,
  },
  {
    name: 'versions',
    what: 'a join with a compacted topic at the event time',
    sql: `SELECT p.id, p.card, c.country FROM orderly AS p
      JOIN cards FOR SYSTEM_TIME AS OF p.ts AS c ON p.card = c.card`,
    marks: PARTITIONS,
  },
]

/** They get the late records only after the first mark has come out. */
export const IN_PHASES: readonly Query[] = [
  ...windows('spread', 'several partitions'),
  {
    name: 'join',
    what: 'a join within a window',
    sql: `SELECT p.card, p.id, r.id AS refund, p.window_start
      FROM (SELECT * FROM TABLE(${tumble('spread')})) p
      JOIN (SELECT * FROM TABLE(${tumble('refunds')})) r
      ON p.card = r.card AND p.window_start = r.window_start AND p.window_end = r.window_end`,
  },
  {
    name: 'outer',
    what: 'an outer join within a window, with USING',
    sql: `SELECT card, p.id, r.id AS refund, window_end FROM ${tumble('spread', "'5' SECOND")} p
      LEFT JOIN ${tumble('refunds', "'5' SECOND")} r USING (card, ${BOUNDS})`,
  },
]

/** Each query writes to the topic `output`.`name`. */
export function scriptOf(queries: readonly Query[], output: string, isBounded: boolean): string {
  const bounded = isBounded ? ["'scan.bounded.mode' = 'latest-offset'"] : []
  const streams = ['single', 'orderly', 'spread', 'refunds'].map(
    (name) => `CREATE TABLE ${name} (
      id BIGINT, card STRING, amount DECIMAL(10, 2), items INT, shop ROW<name STRING, floor INT>,
      ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '${DELAY_SECONDS}' SECOND
    ) WITH (${["'format' = 'json'", `'json.ignore-parse-errors' = '${name === 'single'}'`, ...bounded]});`,
  )
  // On a busy machine, Flink must not take the topic for idle before it has read it.
  const options = ["'key.format' = 'raw'", "'scan.watermark.idle-timeout' = '10 min'", ...bounded]
  const cards = `CREATE TABLE cards (
    card STRING, country STRING, since TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
    WATERMARK FOR since AS since, PRIMARY KEY (card) NOT ENFORCED
  ) WITH ('connector' = 'upsert-kafka', 'value.format' = 'json', ${options});`
  const inserts = queries.flatMap(({ name, sink, sql }) => [
    ...(sink ? [`CREATE TABLE \`${output}.${name}\` ${sink};`] : []),
    `INSERT INTO \`${output}.${name}\` ${sql};`,
  ])
  const setting = isBounded ? [ONLY_LAST_CHECKPOINT] : []
  return [...setting, ...streams, cards, ...inserts].join('\n')
}
