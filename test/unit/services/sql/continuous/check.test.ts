import { expect, it } from 'vitest'
import { checkScript } from '../../../../../src/services/sql/continuous/runtime/check.ts'
import { placeIn } from '../../../../../src/services/sql/engine/sql-error.ts'
import { isContinuous } from '../../../../../src/services/sql/script/is-continuous.ts'

const TABLES = `CREATE TABLE t (k STRING, n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
CREATE TABLE c (k STRING, PRIMARY KEY (k) NOT ENFORCED) WITH ('topic' = 'customers');
`
const TUMBLE = "TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '1' MINUTE)"
const HOUR = "INTERVAL '1' HOUR"

/** The error must be at the ▸. */
async function expectRefusal(marked: string, reason: RegExp): Promise<void> {
  const place = placeIn(marked, marked.indexOf('▸'))
  await expect(checkScript(marked.replace('▸', ''), { isSandboxed: true })).rejects.toMatchObject({
    name: 'SqlError',
    reason: expect.stringMatching(reason),
    ...place,
  })
}

it('names the topics and groups of a script', async () => {
  const script = `${TABLES} SET 'ottla.late.topic' = 'late'; SET 'parallelism.default' = '4';
    CREATE TABLE unused (k STRING);
    CREATE TABLE g (k STRING) WITH ('properties.group.id' = 'readers');
    INSERT INTO \`a.b\` SELECT t.k FROM t JOIN c ON t.k = c.k; SELECT * FROM g`
  expect(await checkScript(script)).toEqual({
    reads: ['t', 'customers', 'g'],
    writes: ['a.b', 'late'],
    groups: ['readers'],
    prints: true,
    name: undefined,
  })
})

it.each([
  ['SELECT k FROM t ORDER BY ▸n', 'ORDER BY'],
  ['SELECT ▸SUM(n) OVER (PARTITION BY k ORDER BY n) FROM t', 'OVER needs an ascending'],
  ['SELECT ▸LAG(k) OVER (ORDER BY k) FROM c', 'over rows that change'],
  ['SELECT k FROM t ORDER BY n LIMIT ▸10001', '10000 rows at most'],
  ['SELECT a.k FROM t a ▸JOIN t b ON a.ts > b.ts', 'a join of streams'],
  ['SELECT 1 FROM t a LEFT JOIN t b ON a.ts = b.ts AND ▸a.n < b.n', 'an outer join'],
  ['SELECT 1 FROM c a ▸JOIN c FOR SYSTEM_TIME AS OF PROCTIME() b ON a.k = b.k', 'cannot look up'],
  ['SELECT k FROM t a ▸JOIN t b USING (k)', 'join with ON'],
  ['SELECT 1 FROM t a ▸ASOF JOIN t b ON a.k = b.k AND a.n > b.n', 'join with ON'],
  ['SELECT 1 FROM c ▸ASOF JOIN t ON c.k > t.k', 'Put the stream first'],
  ['SELECT k FROM t WHERE n > ▸(SELECT n FROM t)', 'a subquery'],
  ['SELECT c.k FROM c ▸LEFT JOIN t ON t.k = c.k', 'take rows back'],
  [`SELECT 1 FROM ${TUMBLE} GROUP BY ROLLUP (▸window_end, k)`, 'ROLLUP'],
  [`SELECT 1 FROM ${TUMBLE} a ▸JOIN ${TUMBLE} b ON a.window_start = b.window_end`, 'a join across'],
  ['CREATE VIEW v AS SELECT n FROM t LIMIT ▸1; SELECT n FROM v', 'LIMIT'],
])('refers to Flink: %s', (query, reason) =>
  expectRefusal(TABLES + query, new RegExp(`${reason}.* Flink can run`)),
)

it.each([
  ['CREATE TABLE t (n INT); SELECT ▸DENSE_RANK() OVER (ORDER BY n) FROM t', /by ROW_NUMBER/],
  ['CREATE TABLE t (k ▸STRNG)', /did you mean STRING/],
  ['CREATE TABLE t (`a"b` INT, ▸`A"B` INT)', /more than case/],
  ['CREATE TABLE t (k INT) ▸SELECT 1', /expected ;/],
  [
    "CREATE TABLE t (k INT) WITH (▸'topik' = 'x'); SELECT 1",
    /'topik' is not supported; did you mean topic/,
  ],
  ["CREATE TABLE t (k INT) WITH (▸'format' = 'orc'); SELECT 1", /'format' must be/],
  ['CREATE TABLE t (k INT) WITH (▸‘topic’ = 1)', /typographic quote/],
  ['CREATE TABLE t (k INT, WATERMARK FOR ▸k AS k); SELECT 1', /TO_TIMESTAMP_LTZ\(k, 3\)/],
  ['CREATE TABLE t (k INT, x AS k + ▸nope); SELECT 1', /nope/],
  ["SET ▸'ottla.late' = 'x'; SELECT 1", /not supported/],
  [`${TABLES}SELECT 'é', \`k\`, ▸nope FROM ${TUMBLE}`, /nope/],
  [`${TABLES}SELECT k FROM ${TUMBLE.replace('(ts)', '(▸n)')}`, /n has no watermark/],
  [
    `${TABLES}SELECT k FROM ${TUMBLE.replace('INTERVAL', '▸INTERVAL').replace('MINUTE', 'MONTH')}`,
    /whole milliseconds/,
  ],
  [
    `${TABLES}SELECT ▸TUMBLE_END(ts, ${HOUR}) FROM t GROUP BY TUMBLE(ts, INTERVAL '1' DAY)`,
    /same arguments/,
  ],
  [`${TABLES}SELECT k FROM t GROUP BY ▸1, SESSION(ts, ${HOUR})`, /not its number/],
  [`${TABLES}SELECT 1 FROM t GROUP BY TUMBLE(▸n, ${HOUR})`, /^n has no watermark/],
  [`${TABLES}FROM ▸CUMULATE(TABLE t, DESCRIPTOR(ts), ${HOUR}, INTERVAL '90' MINUTE)`, /multiple/],
  [
    `${TABLES}CREATE TABLE u (pt AS PROCTIME()) LIKE t;
    FROM ▸${TUMBLE} JOIN TUMBLE(TABLE u, DESCRIPTOR(pt), ${HOUR}) USING (window_end)`,
    /both event time and processing time/,
  ],
  [`${TABLES}CREATE TABLE u (▸n INT) LIKE t`, /t has a column n already/],
  [`${TABLES}CREATE TABLE u WITH (▸'topic' = 'x') LIKE c (INCLUDING ALL)`, /'topic' already/],
  [`${TABLES}FROM ▸t /*+ OPTIONS('topik' = 'x') */`, /'topik' is not supported/],
  ["SET ▸'table.local-time-zone' = 'Europe/Berln'; SELECT 1", /not 'Europe.Berln'/],
  ["SET 'table.local-time-zone' = 'UTC'; SET ▸'table.local-time-zone' = 'CET'", /one time zone/],
  [`${TABLES}INSERT INTO ▸c SELECT k, n FROM t`, /has 2 columns, but c takes 1/],
  ["SET 'ottla.late.topic' = 't'; CREATE TABLE ▸t (k INT); FROM t", /cannot be read/],
  [`${TABLES}SELECT ▸geomean(n) FROM t`, /GEOMEAN needs a window/],
  [`${TABLES}SELECT ▸LEAD(n) OVER (ORDER BY ts) FROM t`, /LEAD needs a window/],
  [`${TABLES}SELECT ▸ROW_NUMBER() OVER (ORDER BY n) FROM t`, /needs a limit/],
  [
    `${TABLES}SELECT ▸MAX(n) OVER (ORDER BY ts RANGE INTERVAL '1' MONTH PRECEDING) FROM t`,
    /months/,
  ],
  [`${TABLES}INSERT INTO ▸sums SELECT k, SUM(n) FROM t GROUP BY k`, /PRIMARY KEY/],
  ['SELECT * FROM ▸orders', /orders is not declared/],
  ["SELECT * FROM ▸read_text('notes.txt')", /read_text/],
  ['SELECT * FROM ▸duckdb_tables()', /cannot read from duckdb_tables/],
  [`${TABLES}SELECT * FROM ▸__ottla_0`, /reserved/],
])('gives line and column: %s', expectRefusal)

it.each(['c JOIN t ON c.k = t.k', 'c RIGHT JOIN t ON c.k = t.k', 't ASOF JOIN c ON t.k > c.k'])(
  'a stream can look up a table in %s',
  async (join) => {
    const { reads } = await checkScript(`${TABLES}SELECT n FROM ${join}`)
    expect(reads).toEqual(['t', 'customers'])
  },
)

it.each([
  [true, 'CREATE TABLE t (ts TIMESTAMP(3), WATERMARK FOR ts AS ts)'],
  [true, "CREATE TABLE t (k INT) WITH ('topic' = 'x')"],
  [true, 'INSERT INTO `big-ones` SELECT * FROM orders'],
  [true, 'CREATE TABLE a (k INT); CREATE TABLE b (k INT); INSERT INTO b SELECT k FROM a'],
  [false, 'CREATE TABLE t (k INT); INSERT INTO t SELECT k FROM orders; FROM t'],
  [false, 'CREATE TABLE t AS FROM orders; INSERT INTO t SELECT * FROM others'],
  [false, "SELECT 'WATERMARK FOR' FROM orders -- DESCRIPTOR(ts)"],
])('is continuous (%s): %s', (expected, script) => {
  expect(isContinuous(script)).toBe(expected)
})
