import assert from 'node:assert/strict'
import {
  changedTable,
  dereferencedNames,
  innerQuery,
  quotedOffsets,
  refuseStatement,
  tableNames,
} from '../../../src/services/sql/adhoc/statement-tokens.ts'
import { normalizedSql } from '../../../src/services/sql/engine/normalized-sql.ts'
import { SqlError } from '../../../src/services/sql/engine/sql-error.ts'
import { SqlText } from '../../../src/services/sql/engine/sql-text.ts'
import { statementsOf, tokensOf } from '../../../src/services/sql/engine/tokens.ts'
import { flinkScript } from '../../../src/services/sql/flink/flink-script.ts'
import { parseQuery } from '../../../src/services/sql/flink/parse-query.ts'
import { isContinuous } from '../../../src/services/sql/script/is-continuous.ts'
import { parseScript } from '../../../src/services/sql/script/parse-script.ts'
import { oneOf, type Parser } from '../parser.ts'

const TABLE = `CREATE TABLE t (k STRING, n INT, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
  WATERMARK FOR ts AS ts - INTERVAL '5' SECOND) WITH ('format' = 'json');`

const SCRIPTS = [
  `SET 'pipeline.name' = 'a'; -- b
  CREATE TABLE \`a-b\` (id DECIMAL(10, 2) NOT NULL, r ROW<a ARRAY<INT>, m MAP<STRING, DATE>>,
    twice AS id * 2, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'upsert-kafka');
  INSERT INTO o (x, y) SELECT r.a[1], twice FROM \`a-b\`;`,
  `${TABLE} INSERT INTO o SELECT k, window_end, count(DISTINCT n) FILTER (WHERE n > 0) AS c
  FROM TABLE(HOP(TABLE t, DESCRIPTOR(ts), INTERVAL '1' MINUTE, INTERVAL '2' MINUTE))
  GROUP BY ALL HAVING sum(n) BETWEEN 1 AND 2;`,
  `${TABLE} CREATE VIEW v AS SELECT * EXCLUDE (n) FROM t; /* a */
  WITH w AS (SELECT * FROM v) SELECT w.k FROM w LEFT JOIN t FOR SYSTEM_TIME AS OF w.ts AS u
  ON u.k = w.k UNION ALL SELECT k FROM t QUALIFY row_number() OVER (PARTITION BY k ORDER BY ts) = 1`,
  `${TABLE} SELECT greatest(n, 1, n), CASE WHEN k ILIKE 'a%' THEN n // 2 ELSE -n END, n::text || k,
  split_part(k, ',', 1), date_trunc('day', ts), extract(hour FROM ts), k ->> '$.a', if(n IN (1, 2),
  CAST(k AS DOUBLE), 1.5), ts + INTERVAL 1 DAY, strftime(ts, '%Y-%m') FROM t WHERE k IS NOT NULL`,
]

/** What happens to a statement before DuckDB gets it. */
function readStatements(input: Buffer): void {
  isContinuous(`${input}`)
  for (const sql of statementsOf(normalizedSql(`${input}`))) {
    const tokens = tokensOf(sql.text)
    assert(tokens.every(({ start, end }, at) => start < end && start >= (tokens[at - 1]?.end ?? 0)))
    refuseStatement(sql, tokens, true)
    sql.edited(quotedOffsets(tokens))
    tableNames(sql.text, tokens)
    changedTable(sql.text, tokens)
    innerQuery(sql)
    dereferencedNames(sql.text)
  }
}

const connection = { servers: undefined, defaultServers: 'localhost:9092', properties: new Map() }

export const parsers: readonly Parser[] = [
  {
    name: 'statements',
    seeds: [
      'SELECT offset, a.b[1] FROM o: my-topic.v1, `x` JOIN "y""z" USING (k);\u00a0FROM t LIMIT 1',
      "EXPLAIN WITH a AS (SELECT $q$;$q$, e'\\'', 1_0.5e3 /* /* */ */) SELECT trim(x FROM y) FROM a",
    ],
    findings: [`SELECT ${'from-'.repeat(30_000)}(`],
    isRefusal: oneOf(SqlError),
    run: readStatements,
  },
  {
    name: 'scripts',
    seeds: SCRIPTS,
    findings: [
      `CREATE TABLE t (${'Aa'.repeat(2000)} INT, k INT, PRIMARY KEY (${'k,'.repeat(9000)}k))`,
    ],
    isRefusal: oneOf(SqlError),
    run: (input) => parseScript(`${input}`),
  },
  {
    name: 'queries',
    seeds: SCRIPTS.map((script) => parseScript(script).statements[0]!.query.text),
    isRefusal: oneOf(SqlError),
    run: (input) => parseQuery(new SqlText(`${input}`)),
  },
  {
    name: 'the translation for Flink',
    hasNoBudget: true,
    seeds: SCRIPTS,
    isRefusal: oneOf(SqlError),
    run: (input) => flinkScript(`${input}`, 'job', connection),
  },
]
