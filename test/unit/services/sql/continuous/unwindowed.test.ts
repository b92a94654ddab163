// Each query must end with the rows that DuckDB gives for the whole input at once. The input comes
// in parts, and runs end between them and in their commits.
import { expect, it, onTestFinished, vi } from 'vitest'
import type { KafkaClient } from '../../../../../src/client/kafka-client.ts'
import { TransactionalProducer } from '../../../../../src/client/transactional-producer.ts'
import { checkScript } from '../../../../../src/services/sql/continuous/runtime/check.ts'
import { Workspace } from '../../../../../src/services/sql/continuous/workspace.ts'
import { SeededRandom } from '../../../../sim/seeded-random.ts'
import { clusterWith, printed, recordOf, recordsIn, started, store } from './with-query.ts'

const SEED = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const COLUMNS = 'id INT, k STRING, n INT, x DOUBLE, d DECIMAL(30, 2), ts TIMESTAMP'
const TEXTS = [null, '', 'null', 'a', 'a\t"\n,', 'Zürich 🦦, a longer name']
const WITHIN = "b.ts BETWEEN a.ts - INTERVAL '1' SECOND AND a.ts + INTERVAL '2' SECOND"
const TUMBLE = /TUMBLE\(TABLE (\w+), DESCRIPTOR\(ts\), (INTERVAL '\d+' SECOND)\)/g
const tumble = (table: string) => `TUMBLE(TABLE ${table}, DESCRIPTOR(ts), INTERVAL '10' SECOND)`
const ranked = (from: string, over: string) =>
  `(SELECT *, ROW_NUMBER() OVER (${over}) AS place FROM ${from})`

/** `keys` counts the first columns, which are the key of the target. Without any it gets change events. */
type Query = [sql: string, keys?: number]

const overAnyTable = (t: string): Query[] => [
  [
    `SELECT k, COUNT(*), COUNT(n), SUM(n), SUM(d), SUM(x), round(AVG(n), 6), MIN(x), MAX(d), MAX(ts) FROM ${t} GROUP BY ${t}.k`,
    1,
  ],
  [
    `SELECT COUNT(DISTINCT k), SUM(DISTINCT n), MAX(k), MAX_BY(n, id), COUNT(*) FILTER (WHERE n > 2), round(STDDEV(x), 6), BOOL_OR(n > 3) FROM ${t}`,
  ],
  [`SELECT id % 20 AS m, SUM(n) AS n FROM ${t} WHERE m > 0 GROUP BY m HAVING SUM(n) % 2 = 0`, 1],
  [`SELECT c, COUNT(*) FROM (SELECT k, n, COUNT(*) AS c FROM ${t} GROUP BY ALL) GROUP BY 1`, 1],
  [`SELECT DISTINCT k, n > 0 AS positive FROM ${t}`],
  [
    `SELECT k, place, id FROM ${ranked(t, 'PARTITION BY k ORDER BY n DESC, id')} WHERE place <= 3`,
    2,
  ],
  [
    `SELECT id, x FROM ${ranked(t, 'PARTITION BY k ORDER BY x NULLS LAST, id DESC')} WHERE 3 > place`,
    1,
  ],
  [`SELECT id FROM ${ranked(t, 'ORDER BY k, id')} WHERE place = 2`],
  [`SELECT k, SUM(n) AS total FROM ${t} GROUP BY k ORDER BY total DESC, 1 LIMIT 2`],
]

const QUERIES: Record<string, Query[]> = {
  'of a stream': [
    ...overAnyTable('a'),
    ['SELECT a.id, b.k FROM a LEFT JOIN b ON a.id = 2 * b.id', 1],
    ['SELECT a.id FROM a JOIN b ON a.id = b.id AND a.ts > b.ts'],
    ['SELECT k, id FROM a QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts DESC) = 1', 1],
    [
      'SELECT k, COUNT(*) FROM (SELECT k FROM a UNION ALL SELECT DISTINCT k FROM a UNION ALL SELECT k FROM b) GROUP BY k',
    ],
    [
      'SELECT a.id, v.* FROM a, (VALUES (1), (2)) AS v(id) QUALIFY ROW_NUMBER() OVER (PARTITION BY v.id ORDER BY a.id DESC) <= 2',
    ],
  ],
  'of change events': [...overAnyTable('events'), ['SELECT id, k FROM events WHERE n > 0', 1]],
  'of a table with a key': [
    ...overAnyTable('keyed').slice(0, 3),
    ['SELECT * FROM keyed', 1],
    ['SELECT l.id, r.k FROM keyed l LEFT JOIN keyed r ON l.n = r.id AND r.x > 0', 1],
    ['SELECT l.id, r.id FROM keyed l FULL JOIN events r ON l.x = r.n'],
    [
      'SELECT g.n, c, k FROM (SELECT n, COUNT(*) AS c FROM a GROUP BY n) g JOIN keyed ON g.n = keyed.id',
      1,
    ],
  ],
  'in the order of time': [
    [`SELECT * FROM ${ranked('a', 'PARTITION BY k, n ORDER BY ts')} WHERE place = 1`],
    [
      `SELECT id, SUM(n) OVER w, MIN(x) OVER w, LAG(n, 2, id) OVER w, LISTAGG(k, 'é') OVER w FROM a
      WINDOW w AS (PARTITION BY k ORDER BY ts ROWS BETWEEN 2 PRECEDING AND CURRENT ROW)`,
    ],
    [
      `SELECT id, COUNT(*) OVER w, SUM(x) OVER w, COUNT(DISTINCT n) OVER w FROM b
      WINDOW w AS (PARTITION BY k ORDER BY ts RANGE BETWEEN INTERVAL '3' SECOND PRECEDING AND CURRENT ROW)`,
    ],
    ['SELECT id, SUM(d) OVER (ORDER BY ts) FROM b'],
    [`SELECT a.id, b.* FROM a, b WHERE a.k = b.k AND ${WITHIN}`],
    [
      `SELECT a.id, b.id FROM a JOIN b ON a.n < b.n AND b.ts > a.ts AND b.ts - INTERVAL '1' SECOND < a.ts`,
    ],
    [`SELECT a.id, b.id FROM a FULL JOIN b ON a.k = b.k AND b.n > 0 AND ${WITHIN}`],
    [
      `SELECT a.id, b.id, c.id FROM a JOIN b ON a.k = b.k AND ${WITHIN} LEFT JOIN b c ON c.n = a.n AND ${WITHIN.replace('b.', 'c.')}`,
    ],
    [
      `WITH j AS (SELECT a.ts FROM a JOIN b ON a.k = b.k AND b.ts BETWEEN a.ts AND a.ts + INTERVAL '30' SECOND)
      SELECT window_start, COUNT(*) FROM ${tumble('j')} GROUP BY window_start`,
    ],
    [
      `SELECT k, MAX(c) FROM (SELECT k, COUNT(*) AS c FROM ${tumble('a')} GROUP BY k, window_start) GROUP BY k`,
      1,
    ],
    [
      `SELECT c, LAG(c) OVER (ORDER BY window_time) FROM (SELECT window_time, COUNT(*) AS c FROM ${tumble('a')} GROUP BY window_time)`,
    ],
  ],
}

function inputOf(random: SeededRandom) {
  const rowOf = (id: number, ms: number) => ({
    id,
    k: random.pick(TEXTS),
    n: random.oneIn(8) ? null : random.between(-2, 5),
    x: random.oneIn(8) ? null : random.between(-8, 12) / 4,
    d: `${random.pick(['', '-', '9007199254740993'])}${random.below(300) / 100}`,
    ts: new Date(Date.UTC(2024, 0) + ms).toISOString(),
  })
  const [a, b, table] = [[] as object[], [] as object[], new Map<number, object>()]
  const records = Array.from({ length: 300 }, (_, step) => {
    // The times of `a` differ, and those of `b` repeat. Both are out of order.
    a.push(rowOf(step, 500 * (step ^ 3)))
    b.push(rowOf(step, 500 * (step - random.below(4))))
    const id = random.below(30)
    const before = table.get(id)
    const after = before && random.oneIn(4) ? undefined : rowOf(id, step)
    if (after) table.set(id, after)
    else table.delete(id)
    return [
      recordOf('a', a[step], random.below(2)),
      recordOf('b', b[step], random.below(2)),
      recordOf('events', { before, after, op: !before ? 'c' : after ? 'u' : 'd' }, id % 2),
      recordOf('keyed', after ?? null, id % 2, JSON.stringify({ id })),
    ]
  }).flat()
  return { records, tables: { a, b, events: [...table.values()], keyed: [...table.values()] } }
}

/** Applies the records of a target. */
async function tableIn(client: KafkaClient, topic: string, isKeyed: boolean): Promise<string[]> {
  const records = await recordsIn(client, topic)
  const text = (row: object) => JSON.stringify(Object.values(row))
  if (isKeyed) {
    const latest = new Map(records.map(({ key, value }) => [String(key), value]))
    return [...latest.values()].flatMap((value) => (value ? text(JSON.parse(String(value))) : []))
  }
  const rows: string[] = []
  for (const { before, after } of records.map(({ value }) => JSON.parse(String(value)))) {
    if (after) rows.push(text(after))
    else expect(rows.splice(rows.indexOf(text(before)), 1)).toEqual([text(before)])
  }
  return rows
}

it.each(Object.entries(QUERIES))(
  'queries %s end as if they ran once',
  { timeout: 180_000 },
  async (_, queries) => {
    const { records, tables } = inputOf(new SeededRandom(SEED))
    const reference = await Workspace.open()
    onTestFinished(() => reference.close())
    for (const [name, rows] of Object.entries(tables)) {
      const select = `SELECT unnest(from_json($1, '["STRUCT(${COLUMNS})"]'), recursive := true)`
      await reference.database.run(`CREATE TABLE ${name} AS ${select}`, [JSON.stringify(rows)])
    }
    const expected: string[][] = []
    let statements = ''
    for (const [index, [sql, keys]] of queries.entries()) {
      const atOnce = sql.replace(
        TUMBLE,
        '(SELECT *, time_bucket($2, ts) AS window_start, window_start AS window_time FROM $1)',
      )
      const rows = await reference.database.rows(`SELECT COLUMNS(*)::VARCHAR FROM (${atOnce})`)
      expected.push(rows.map((row) => JSON.stringify(row)))
      const names = rows[0]!.map((_, at) => `c${at}`)
      const end = keys
        ? `, PRIMARY KEY (${names.slice(0, keys)}) NOT ENFORCED)`
        : ") WITH ('format' = 'debezium-json')"
      statements += `CREATE TABLE out${index} (${names.map((name) => `${name} STRING`)}${end}; INSERT INTO out${index} ${sql};\n`
    }
    const script = (mode: string) => {
      const options = `WITH ('scan.bounded.mode' = '${mode}'`
      const timed = `(${COLUMNS}, WATERMARK FOR ts AS ts - INTERVAL '2' SECOND) ${options})`
      return `CREATE TABLE a ${timed}; CREATE TABLE b ${timed};
      CREATE TABLE events (${COLUMNS}) ${options}, 'format' = 'debezium-json');
      CREATE TABLE keyed (${COLUMNS}, PRIMARY KEY (id) NOT ENFORCED) ${options});\n${statements}`
    }

    const client = await clusterWith({ a: 2, b: 2, events: 2, keyed: 2 })
    const { reads } = await checkScript(script('unbounded'))
    const { commit } = TransactionalProducer.prototype
    let steps = 0
    const sendUpTo = async (end: number) => {
      await store(client, records.slice(4 * steps, 4 * end))
      steps = end
    }
    for (const isCommitted of [false, true]) {
      const run = started(client, script('unbounded'))
      // The first part leads to a snapshot, and the second to a log after it.
      for (const count of [100, 10]) {
        await sendUpTo(steps + count)
        await run.until(({ read }) => read === steps * reads.length)
      }
      const commits = vi
        .spyOn(TransactionalProducer.prototype, 'commit')
        .mockRejectedValue(new Error('killed'))
      onTestFinished(() => commits.mockRestore())
      commits.mockImplementationOnce(async function (this: unknown) {
        if (isCommitted) await commit.call(this)
        throw new Error('killed')
      })
      await sendUpTo(steps + 20)
      await expect(run.done).rejects.toThrow('killed')
      commits.mockRestore()
    }
    await sendUpTo(300)
    const { status } = await printed(client, script('latest-offset'))
    expect(status).toMatchObject({ late: 0, unreadable: 0 })
    for (const [index, [sql, keys]] of queries.entries()) {
      expect
        .soft((await tableIn(client, `out${index}`, keys !== undefined)).sort(), sql)
        .toEqual(expected[index]?.sort())
    }
  },
)
