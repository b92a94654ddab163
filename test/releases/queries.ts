// What the recording of queries with state and its test have in common.
const ranked = (from: string, order: string, limit: number) =>
  `SELECT k, n FROM ${from} QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY ${order}) <= ${limit}`

export const QUERIES = [
  `SELECT k, COUNT(DISTINCT n) AS kinds, SUM(n * 1.5) AS total, AVG(n::DOUBLE) AS mean, MAX(n) AS high,
    VAR_POP(n) AS spread, FIRST_VALUE(n) AS oldest, LISTAGG(n) AS every FROM t GROUP BY k`,
  'SELECT MIN(n) AS low FROM latest',
  ranked('t', 'n DESC', 2),
  ranked('t', 'ts DESC', 1),
  ranked('latest', 'n', 2),
  `SELECT n, LAG(n) OVER w AS former, SUM(n) OVER w AS total FROM t
    WINDOW w AS (ORDER BY ts RANGE INTERVAL '5' SECOND PRECEDING)`,
  "SELECT a.n, b.n AS later FROM t a LEFT JOIN t b ON a.k = b.k AND b.ts = a.ts + INTERVAL '4' SECOND",
  'SELECT a.n, b.k FROM t a JOIN t b ON a.n = b.n',
  `SELECT window_end, SUM(n) AS total
    FROM CUMULATE(TABLE t, DESCRIPTOR(ts), INTERVAL '5' SECOND, INTERVAL '20' SECOND) GROUP BY window_end`,
  "SELECT SUM(n) AS total FROM t GROUP BY TUMBLE(arrived, INTERVAL '36500' DAY)",
]

/** Each query writes to the topic that has its index after `output`. */
export function scriptOf(output: string, options = ''): string {
  const inserts = QUERIES.map(
    (query, index) =>
      `CREATE TABLE ${output}${index} WITH ('format' = 'debezium-json') AS ${query};`,
  )
  return `SET 'table.local-time-zone' = 'Asia/Tokyo'; SET 'table.exec.state.ttl' = '36500 d';
    CREATE TABLE t (id INT, k STRING, n INT, arrived AS PROCTIME(), ts TIMESTAMP_LTZ(3),
      WATERMARK FOR ts AS ts - INTERVAL '2' SECOND) ${options};
    CREATE TABLE latest (PRIMARY KEY (id) NOT ENFORCED) WITH ('topic' = 't') LIKE t; ${inserts.join('\n')}`
}

export const EVENTS = Array.from({ length: 16 }, (_, at) => ({
  id: at % 5,
  k: at % 2 === 0 ? 'a' : 'ä',
  n: (at * 5) % 11,
  ts: Date.UTC(2024, 0, 1, 0, 0, at),
}))

/** So many are in the archive. */
export const RECORDED = 8

/** A query of format 9 keeps volatile values and record keys, and lists its statements. */
export function exactScriptOf(output: string, options = ''): string {
  return `CREATE TABLE t (id INT PRIMARY KEY NOT ENFORCED, n INT) ${options};
    CREATE TABLE ${output}0 WITH ('format' = 'debezium-json')
    AS SELECT COUNT(*) AS total, COUNT(DISTINCT UUID()) AS kinds, MAX(n) AS high FROM t;
    INSERT INTO ${output}1 VALUES (1)`
}

/** The keys of these records are not their primary keys. */
export const keyOf = ({ id }: { id: number }) => `order-${id}`

/** A query of format 10 keeps exact quotients, and what it needs of a table that it looks up. */
export function dividingScriptOf(output: string, options = ''): string {
  return `CREATE TABLE t (id INT, k STRING, n DECIMAL(10, 2)) ${options};
    CREATE TABLE latest (id INT PRIMARY KEY NOT ENFORCED) WITH ('topic' = 't');
    CREATE TABLE ${output}0 (k STRING PRIMARY KEY NOT ENFORCED, mean STRING, thirds STRING);
    INSERT INTO ${output}0 SELECT k, AVG(n)::STRING, SUM(n / 3)::STRING FROM t JOIN latest USING (id) GROUP BY k`
}

/** A query of format 15 lets entries expire, and takes equal times. That of format 14 did neither. */
export const EXPIRING = `SET 'table.exec.state.ttl' = '1 h';
  CREATE TABLE events (k STRING, n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
  INSERT INTO firsts SELECT n FROM events QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY PROCTIME()) = 1;
  INSERT INTO totals SELECT SUM(n) OVER (ORDER BY ts) AS n FROM events`

/** The last two are in the log after a snapshot, and have the same time. */
export const TIED = [0, 1, 1].map((ts, at) => ({ k: 'busy', n: 10 ** at, ts }))

export const COUNTING = `CREATE TABLE events (ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
  INSERT INTO counts SELECT COUNT(*) AS n FROM TUMBLE(TABLE events, DESCRIPTOR(ts), INTERVAL '1' MINUTE)
  GROUP BY window_start, window_end`

/** Format 14 believed the fast clock. 15 skipped it, and its last record waits. In 16 it is suspect. */
export const FAST = [0, 7_200_000, 1, 2, 3, 7_200_001].map((ts) => ({ ts }))
