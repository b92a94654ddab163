// `compat-tests/run flink` checks against Flink itself that the printed scripts give the same rows.
import { describe, expect, it } from 'vitest'
import * as cases from '../../../../compat-tests/flink/expression-cases.ts'
import { AGGREGATES } from '../../../../src/services/sql/flink/aggregates.ts'
import type { Connection } from '../../../../src/services/sql/flink/connector.ts'
import { flinkScript, MAX_WARNINGS } from '../../../../src/services/sql/flink/flink-script.ts'
import { FUNCTIONS } from '../../../../src/services/sql/flink/functions.ts'
import { flinkInterval } from '../../../../src/services/sql/flink/printing.ts'
import { TIME_FUNCTIONS } from '../../../../src/services/sql/flink/time-functions.ts'

const TABLE = `CREATE TABLE t (k STRING, v INT, ts TIMESTAMP(3) METADATA FROM 'timestamp', WATERMARK FOR ts AS ts);`
const TUMBLE = "TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '1' MINUTE)"

function printed(script: string, connection: Partial<Connection> = {}) {
  const defaults = { servers: undefined, defaultServers: 'localhost:9092', properties: new Map() }
  return flinkScript(script, 'job', { ...defaults, ...connection })
}

/** The last statement on one line, for a query on the second line of its script. */
function translated(query: string): string {
  return printed(`${TABLE}\n${query}`).text.trim().split('\n\n').at(-1)!.replace(/\s+/g, ' ')
}

function warnings(query: string): string[] {
  return printed(`${TABLE}\n${query}`).warnings.map(
    ({ line, column, reason }) => `${line}:${column} ${reason}`,
  )
}

describe('a script for Flink', () => {
  it('has the connector, the zone, checkpoints and an exactly-once sink', () => {
    const { text, warnings } = printed(`${TABLE} INSERT INTO "out.v1" SELECT k AS "user" FROM t`)
    expect(warnings).toEqual([])
    for (const part of [
      "SET 'table.local-time-zone' = 'UTC';",
      "SET 'table.exec.sink.require-on-conflict' = 'false';",
      "SET 'execution.checkpointing.interval' = '1 s';",
      "'properties.bootstrap.servers' = 'localhost:9092'",
      "'scan.watermark.emit.strategy' = 'on-event'",
      "'properties.isolation.level' = 'read_committed'",
      "CREATE TABLE `out.v1` WITH (\n  'connector' = 'kafka',\n  'topic' = 'out.v1'",
      "'sink.delivery-guarantee' = 'exactly-once'",
      "'sink.transaction-naming-strategy' = 'POOLING'",
      "'sink.transactional-id-prefix' = 'flink-job-1-out.v1/'",
      ') AS\nSELECT k AS `user`\nFROM t;\n',
    ]) {
      expect(text).toContain(part)
    }
  })

  it('gives each INSERT into one table transactional ids of its own', () => {
    const { text } = printed(
      `${TABLE} INSERT INTO o SELECT k FROM t; INSERT INTO o SELECT k FROM t`,
    )
    expect(new Set(text.match(/'sink.transactional-id-prefix' = .*/g)).size).toBe(2)
    expect(text.match(/'topic' = 'o'/g)).toHaveLength(2)
  })

  it('gives change events the key that their compacted topic needs', () => {
    const { text, outputs } = printed(`${TABLE}
      CREATE TABLE o (k STRING PRIMARY KEY NOT ENFORCED) WITH ('format' = 'debezium-json');
      INSERT INTO o SELECT k FROM t`)
    expect(outputs).toMatchObject([{ topic: 'o', isCompacted: true }])
    expect(text).toContain("'key.fields' = 'k'")
  })

  it('has no secrets, neither of the client nor of the script', () => {
    const properties = new Map([
      ['security.protocol', 'SASL_SSL'],
      ['sasl.password', 'hidden-1'],
      ['sasl.jaas.config', 'hidden-2'],
      ['ssl.keystore.key', 'hidden-3'],
    ])
    const { text, warnings } = printed(
      `SET 's3.secret-key' = 'hidden-4';
      CREATE TABLE s (k STRING) WITH ('properties.sasl.jaas.config' = 'hidden-5',
        'avro-confluent.url' = 'https://ann:hidden-6@registry.example',
        'properties.bootstrap.servers' = 'old:9092');
      SELECT * FROM s`,
      { servers: 'new:9092', properties },
    )
    expect(text + JSON.stringify(warnings)).not.toMatch(/hidden|old:9092/)
    expect(text).toContain("'properties.security.protocol' = 'SASL_SSL'")
    expect(warnings.map(({ line }) => line)).toEqual([1, 2, 3])
  })

  it.each([
    [
      'SELECT V::text, (v + 1) * 2 AS a, a - 1 b FROM T WHERE b != 0',
      'SELECT CAST(v AS STRING), (v + 1) * 2 AS a, (v + 1) * 2 - 1 AS b FROM t WHERE (v + 1) * 2 - 1 <> 0;',
    ],
    [
      `SELECT window_end, sum(v) AS v FROM ${TUMBLE} GROUP BY 1 HAVING v > max(v)`,
      `SELECT window_end, SUM(CAST(v AS BIGINT)) AS v FROM TABLE(${TUMBLE}) GROUP BY window_end, window_start HAVING SUM(CAST(v AS BIGINT)) > MAX(v);`,
    ],
    [
      `SELECT a.k FROM ${TUMBLE} a JOIN ${TUMBLE} b USING (window_end)`,
      `SELECT a.k FROM TABLE(${TUMBLE}) AS a JOIN TABLE(${TUMBLE}) AS b ON a.window_end = b.window_end AND a.window_start = b.window_start;`,
    ],
    [
      'SELECT k FROM HOP(DATA => TABLE t, TIMECOL => DESCRIPTOR(TS), SIZE => INTERVAL 1 WEEK, SLIDE => INTERVAL 3600 SECOND)',
      "SELECT k FROM TABLE(HOP(TABLE t, DESCRIPTOR(ts), INTERVAL '1' HOUR, INTERVAL '7' DAY));",
    ],
    [
      "SELECT TRIM(LEADING 'a' FROM k), TRIM(TRAILING 'b' FROM k), TRIM('c' FROM k) FROM t",
      "SELECT LTRIM(k, 'a'), RTRIM(k, 'b'), BTRIM(k, 'c') FROM t;",
    ],
  ])('rewrites %s', (query, expected) => {
    expect(translated(query)).toBe(expected)
    expect(warnings(query)).toEqual([])
  })

  it('keeps line breaks in texts and names as they are', () => {
    const { text } = printed(`${TABLE} SELECT * FROM (SELECT 'a\nb' AS "c\n\`d" FROM t)`)
    expect(text).toContain("'a\nb' AS `c\n``d`")
  })

  it.each([
    [500, "'0.5' SECOND"],
    [120_000, "'2' MINUTE"],
    [-150_000, "'-0 0:2:30' DAY TO SECOND"],
    [365 * 86_400_000, "'365' DAY(3)"],
  ])('writes %d ms as an interval with two digits in a field', (ms, expected) => {
    expect(flinkInterval(ms)).toBe(`INTERVAL ${expected}`)
  })
})

describe('warnings', () => {
  it('have the line and column of what the user wrote', () => {
    expect(warnings('SELECT `k`, /* é😀 */ chr(v),\r\n  CAST(2.7 AS INT) FROM t')).toEqual([
      expect.stringMatching(/^2:22 .*CHR/),
      expect.stringMatching(/^3:3 .*rounded/),
    ])
  })

  it.each([
    'SELECT k, count(*) FROM t GROUP BY k',
    'SELECT DISTINCT k FROM t',
    'SELECT a.k FROM t a LEFT JOIN t b ON a.k = b.k',
    'SELECT k FROM t QUALIFY row_number() OVER (PARTITION BY k ORDER BY v) = 1',
    'SELECT k FROM t QUALIFY row_number() OVER (PARTITION BY k ORDER BY ts) <= 2',
    'SELECT a.k FROM t a LEFT JOIN t b ON a.k = b.k AND a.ts > b.ts',
  ])('say that changes are written for %s', (query) => {
    expect(warnings(`INSERT INTO o ${query}`)).toEqual([
      expect.stringMatching(/^2:1 .*debezium-json/),
    ])
  })

  it.each([
    "INSERT INTO o SELECT k, count(*) FROM t GROUP BY k, TUMBLE(ts, INTERVAL '1' DAY)",
    'INSERT INTO o FROM (SELECT k, row_number() OVER (PARTITION BY k ORDER BY ts) n FROM t) WHERE n = 1',
    'INSERT INTO o SELECT sum(v) OVER w FROM t WINDOW w AS (ORDER BY ts RANGE INTERVAL 5 SECOND PRECEDING)',
    'INSERT INTO o SELECT a.k FROM t a FULL JOIN t b ON a.k = b.k AND a.ts >= b.ts AND b.ts + INTERVAL 1 DAY > a.ts',
    "CREATE TABLE o WITH ('format' = 'debezium-json') AS SELECT k, count(*) FROM t GROUP BY k",
  ])('are not given for %s', (script) => {
    expect(warnings(script)).toEqual([])
  })

  it('are not given for change events with a key, which keep their connector', () => {
    const { text, warnings } = printed(`SET 'table.exec.state.ttl' = '1 h';
      CREATE TABLE c (k STRING PRIMARY KEY NOT ENFORCED) WITH ('format' = 'debezium-json');
      FROM c a JOIN c b ON a.k = b.k`)
    expect(warnings).toEqual([])
    expect(text).toContain("SET 'table.exec.state.ttl' = '1 h';")
    expect(text).not.toMatch(/upsert|key\.format|EXCEPT_KEY|SYSTEM_TIME/)
  })

  it('say that a query in unknown syntax is copied', () => {
    const query =
      'SELECT "value" FROM t MATCH_RECOGNIZE (ORDER BY ts PATTERN (a) DEFINE a AS v > 1)'
    expect(translated(query)).toBe(`${query.replaceAll('"', '`')};`)
    expect(warnings(query)).toEqual([expect.stringMatching(/^2:1 .*copied/)])
    expect(printed(`${TABLE} ${query}`).text).toContain('CREATE TABLE t')
  })

  it('are limited', { tags: 'system' }, () => {
    expect(warnings(`SELECT ${Array(1_000).fill('chr(v)')} FROM t`)).toHaveLength(MAX_WARNINGS)
  })
})

describe('a wrong script', () => {
  it.each([
    ['SELECT k FROM tt', 'line 2, column 15: there is no table tt'],
    ['SELECT k, w FROM t', 'line 2, column 11: there is no column w'],
    ['CREATE VIEW a AS SELECT * FROM a; SELECT * FROM a', 'line 2, column 13: a reads from itself'],
    ['INSERT INTO t SELECT k FROM t', 'line 2, column 1: t takes 3 columns, and the query has 1'],
    ['', 'there is no INSERT or SELECT'],
    [`SELECT ${'greatest(v, '.repeat(40)}v${')'.repeat(40)} FROM t`, 'would have over'],
  ])('is refused: %s', (query, message) => {
    expect(() => translated(query)).toThrow(message)
  })

  it('that is nested too deeply is copied', () => {
    expect(warnings(`SELECT ${'('.repeat(9_000)}v${')'.repeat(9_000)} FROM t`)).toEqual([
      expect.stringContaining('500 levels'),
    ])
  })
})

it('each function that is translated has a case in the suite with Flink', () => {
  const all = [cases.SCALARS, cases.AGGREGATES]
    .flatMap((each) => Object.values(each).flat())
    .join(' ')
  const names = [FUNCTIONS, TIME_FUNCTIONS, AGGREGATES].flatMap((rules) => [...rules.keys()])
  expect(names.filter((name) => !new RegExp(`\\b${name}\\(`).test(all))).toEqual([])
})

it.each([
  ['RANGE INTERVAL 90 SECOND PRECEDING', "RANGE INTERVAL '90' SECOND PRECEDING"],
  ['ROWS BETWEEN 2 PRECEDING AND CURRENT ROW', 'ROWS BETWEEN 2 PRECEDING AND CURRENT ROW'],
])('writes the frame %s for Flink', (frame, expected) => {
  expect(translated(`SELECT MAX(v) OVER (ORDER BY ts ${frame}) FROM t`)).toContain(
    `ts ${expected})`,
  )
})

it('declares for Flink the delay of a watermark, the format of a key, and times in UTC', () => {
  const { text } = printed(`${TABLE.replace('AS ts)', "AS ts - INTERVAL '5' SECOND)")}
    CREATE TABLE o (PRIMARY KEY (k) NOT ENFORCED) AS SELECT k, now() AS seen FROM t`)
  expect(text).toContain("WATERMARK FOR ts AS ts - INTERVAL '5' SECOND")
  expect(text).toContain("'key.format' = 'json'")
  expect(text).toContain('  seen TIMESTAMP(3)')
  expect(printed(`${TABLE} INSERT INTO o SELECT k FROM t`).text).not.toContain('key.format')
})

it('warns that Flink has no remainder of floats', () => {
  expect(warnings('SELECT v % 2, v % 2e0 FROM t')).toEqual([expect.stringContaining('no % for')])
})

it.each([
  ['', 'json', false],
  ["SET 'ottla.unreadable.topic' = 'bad';", 'json', true],
  ['', 'csv', true],
])('with "%s", whether Flink ignores errors in %s is %s', (setting, format, ignores) => {
  const script = `${setting} CREATE TABLE t (n INT) WITH ('format' = '${format}'); SELECT n FROM t`
  const { text } = printed(script)
  expect(text.includes(`'${format}.ignore-parse-errors' = 'true'`)).toBe(ignores)
})
