// Queries without windows. Those whose rows depend on the order of arrival read one partition, so
// each upsert and tombstone must be Flink's. The others read several, in which nothing is late.
import { PARTITIONS } from './payments.ts'

const keyed = (columns: string, key: string) => `(${columns}, PRIMARY KEY (${key}) NOT ENFORCED)`
const ranked = (table: string, over: string) =>
  `(SELECT *, ROW_NUMBER() OVER (${over}) AS place FROM ${table} WHERE card IS NOT NULL)`
const NEAR = "b.ts BETWEEN a.ts - INTERVAL '1' SECOND AND a.ts + INTERVAL '3' SECOND"

export const UNWINDOWED = [
  {
    name: 'totals',
    what: 'aggregates without a window',
    sink: keyed(
      'card STRING, n BIGINT, total DECIMAL(20, 2), mean DOUBLE, shops BIGINT, low DECIMAL(10, 2), newest DECIMAL(10, 2)',
      'card',
    ),
    sql: `SELECT card, COUNT(*), SUM(amount), AVG(items), COUNT(DISTINCT shop.name),
        MIN(amount) FILTER (WHERE items > 3), LAST_VALUE(amount)
      FROM single WHERE card IS NOT NULL GROUP BY card`,
  },
  {
    name: 'odd',
    what: 'an aggregate whose rows come and go with HAVING',
    sink: keyed('card STRING, n BIGINT', 'card'),
    sql: 'SELECT card, COUNT(*) FROM single WHERE card IS NOT NULL GROUP BY card HAVING MOD(COUNT(*), 2) = 1',
  },
  {
    name: 'maxima',
    what: 'an aggregate as change events',
    sink: "(card STRING, high DECIMAL(10, 2)) WITH ('format' = 'debezium-json')",
    sql: 'SELECT card, MAX(amount) FROM single GROUP BY card',
  },
  {
    name: 'pairs',
    what: 'DISTINCT without a window',
    sink: keyed('card STRING, items INT', 'card, items'),
    sql: 'SELECT DISTINCT card, items FROM single WHERE card IS NOT NULL',
  },
  {
    name: 'first',
    what: 'the first row of each key, by event time',
    sql: `SELECT card, items, ts FROM ${ranked('orderly', 'PARTITION BY card, items ORDER BY ts')} WHERE place = 1`,
  },
  {
    name: 'last',
    what: 'the last row of each key, by event time',
    sink: keyed('card STRING, id BIGINT', 'card'),
    sql: `SELECT card, id FROM ${ranked('single', 'PARTITION BY card ORDER BY ts DESC')} WHERE place = 1`,
  },
  {
    name: 'places',
    what: 'Top-N without a window, with ties',
    sink: keyed('card STRING, place BIGINT, id BIGINT', 'card, place'),
    sql: `SELECT card, place, id FROM ${ranked('single', 'PARTITION BY card ORDER BY items DESC')} WHERE place <= 3`,
  },
  {
    name: 'cheapest',
    what: 'Top-N without its numbers, as change events',
    sink: "(card STRING, id BIGINT) WITH ('format' = 'debezium-json')",
    sql: `SELECT card, id FROM ${ranked('single', 'PARTITION BY card ORDER BY amount')} WHERE place <= 3`,
  },
  {
    name: 'recent',
    what: 'OVER a range of time',
    sql: `SELECT card, id, COUNT(*) OVER w AS n, SUM(amount) OVER w AS total, MAX(items) OVER w AS high FROM orderly
      WINDOW w AS (PARTITION BY card ORDER BY ts RANGE BETWEEN INTERVAL '10' SECOND PRECEDING AND CURRENT ROW)`,
    marks: PARTITIONS,
  },
  {
    name: 'running',
    what: 'OVER all rows so far, with late records',
    sql: 'SELECT card, id, SUM(items) OVER (PARTITION BY card ORDER BY ts ROWS UNBOUNDED PRECEDING) AS total FROM single',
  },
  {
    name: 'moving',
    what: 'OVER a number of rows',
    sql: 'SELECT card, ts, MIN(ts) OVER (PARTITION BY card ORDER BY ts ROWS 3 PRECEDING) AS since FROM orderly',
    marks: PARTITIONS,
  },
  {
    name: 'previous',
    what: 'LAG',
    // Flink gives all rows with one time the value of the last of them, so these get different keys.
    sql: 'SELECT card, id, LAG(amount) OVER (PARTITION BY MOD(id, 200) ORDER BY ts) AS former FROM orderly',
    marks: PARTITIONS,
  },
  {
    name: 'regular',
    what: 'a join of streams by a key',
    sql: 'SELECT a.card, a.id, b.amount FROM orderly a JOIN orderly b ON a.id = b.id + 1',
    marks: PARTITIONS,
  },
  {
    name: 'near',
    what: 'an interval join',
    sql: `SELECT a.card, a.id, b.id AS other FROM orderly a, orderly b WHERE a.card = b.card AND a.id < b.id AND ${NEAR}`,
    marks: PARTITIONS,
  },
  {
    name: 'unmatched',
    what: 'an outer interval join',
    sql: `SELECT a.card, a.id, b.id AS other FROM orderly a
      LEFT JOIN orderly b ON a.card = b.card AND b.items > 5 AND b.card LIKE 'card%' AND ${NEAR}`,
    marks: PARTITIONS,
  },
]
