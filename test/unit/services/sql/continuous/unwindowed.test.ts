// Each query must end with the rows that DuckDB gives for the whole input at once. The input comes
// in parts, and runs end between them and in their commits.
//
// A query costs about half a second, for the statements that plan it in each run and that move each
// part through it. The number of records hardly counts. OTTLA_TEST_RUNS=n draws more scripts.
import { expect, it, onTestFinished, vi } from 'vitest'
import type { KafkaClient } from '../../../../../src/client/kafka-client.ts'
import type { RecordToSend } from '../../../../../src/client/producer.ts'
import { TransactionalProducer } from '../../../../../src/client/transactional-producer.ts'
import { resourcesOf } from '../../../../../src/services/sql/continuous/contract.ts'
import { Workspace } from '../../../../../src/services/sql/continuous/workspace.ts'
import { SeededRandom } from '../../../../sim/seeded-random.ts'
import {
  clusterWith,
  deleteState,
  printed,
  recordOf,
  recordsIn,
  started,
  store,
} from './with-query.ts'

const SEED = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const RUNS = Number(process.env['OTTLA_TEST_RUNS'] ?? 2)
const STEPS = 200
/** The rows from this id on are deleted in the end, so no result shows their volatile values. */
const FIRST_DOOMED = 22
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
    ['SELECT * EXCLUDE (lot, arrived, at_offset) FROM keyed', 1],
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

const VOLATILE = [
  '(RAND() * 5)::INT',
  'hash(UUID()) % 5',
  'epoch_us(now()) % 5',
  'epoch_us(CURRENT_TIMESTAMP) % 5',
  '(SELECT epoch_us(PROCTIME()) % 5)',
  'lot',
  'arrived',
  'at_offset % 5',
]

/** `v` is the column `n` of `t`, except that it is volatile in the doomed rows. */
const withVolatile = (t: string, v: string): Query[] => [
  [`SELECT COUNT(*), MAX(n) FROM ${t} WHERE ${v} > 1`],
  [`SELECT id, k, ${v} AS v FROM ${t}`],
  [`SELECT id, ${v} AS v FROM ${t} WHERE ${v} > 1`, 1],
  [`SELECT if(id < ${FIRST_DOOMED}, id, 100 + ${v}) AS m, k FROM ${t}`, 1],
  [`SELECT k, SUM(${v}), MIN(${v}) FROM ${t} GROUP BY k`, 1],
  [`SELECT ${v} AS v, COUNT(*) FROM ${t} GROUP BY 1`, 1],
  [`SELECT DISTINCT ${v} FROM ${t}`],
  [`SELECT id, COUNT(*) FROM ${t} GROUP BY id HAVING id < ${FIRST_DOOMED} OR RAND() < 0.5`, 1],
  [
    `SELECT id, place FROM ${ranked(`(SELECT *, ${v} AS v FROM ${t})`, 'ORDER BY v, id')} WHERE place <= 2`,
  ],
  [`SELECT id FROM ${t} ORDER BY ${v}, id LIMIT 3`],
  [`SELECT id, ${v} FROM ${ranked(t, 'PARTITION BY k ORDER BY id DESC')} WHERE place <= 2`],
  [`SELECT id, m FROM ${t} LEFT JOIN (SELECT id AS m FROM keyed) r ON ${v} = m`],
  [`SELECT id, m FROM ${t} JOIN (SELECT id AS m, k AS j FROM events) r ON k = j AND ${v} > m`],
  [`SELECT id, m FROM (VALUES (1), (3)) AS r(m) RIGHT JOIN ${t} ON ${v} > m`],
]

/** Draws a query whose result is exact also under a time to live. */
function drawnQuery(random: SeededRandom): Query {
  const table = random.pick(['keyed', 'events', 'keyed_events'])
  const v = `if(id < ${FIRST_DOOMED}, n, (${random.pick(VOLATILE)})::INT)`
  if (random.oneIn(2)) return random.pick(withVolatile(table, v))
  if (random.oneIn(4)) {
    // The time to live does apply to DISTINCT of a stream, and to totals that a key replaces.
    return [random.pick(overAnyTable('a').filter(([sql]) => !sql.startsWith('SELECT DISTINCT')))[0]]
  }
  const [sql, keys] = random.pick(overAnyTable('v'))
  const view = `SELECT id, k, ${random.pick([v, 'n'])} AS n, x, d, ts FROM ${table}`
  return [`WITH v AS (${view}) ${sql}`, keys]
}

function inputOf(random: SeededRandom, endsEmpty: boolean) {
  const rowOf = (id: number, ms: number) => ({
    id,
    k: random.pick(TEXTS),
    n: random.oneIn(8) ? null : random.between(-2, 5),
    x: random.oneIn(8) ? null : random.between(-8, 12) / 4,
    d: `${random.pick(['', '-', '9007199254740993'])}${random.below(300) / 100}`,
    ts: new Date(Date.UTC(2024, 0) + ms).toISOString(),
  })
  const usual = random.pick([String, (id: number) => JSON.stringify({ id })])
  const keyOf = (id: number) =>
    random.pick([usual(id), usual(id), usual(id + 2), `order-${id}`, `{"id":${id},"shop":"a"}`])
  const [a, b] = [[] as object[], [] as object[]]
  const table = new Map<number, { row: object; key: string }>()
  const event = (id: number, after?: object) => {
    const before = table.get(id)?.row
    const value = { before, after, op: !before ? 'c' : after ? 'u' : 'd' }
    return ['events', 'keyed_events'].map((topic) => recordOf(topic, value, id % 2, usual(id)))
  }
  const tombstone = (key: string, partition: number) => {
    const records = [recordOf('keyed', null, partition, key)]
    for (const [id, written] of table) {
      if (written.key !== key) continue
      records.push(...event(id))
      table.delete(id)
    }
    return records
  }
  const steps = Array.from({ length: STEPS }, (_, step): RecordToSend[] => {
    // The times of `a` differ, and those of `b` repeat. Both are out of order.
    a.push(rowOf(step, 500 * (step ^ 3)))
    b.push(rowOf(step, 500 * (step - random.below(4))))
    const streams = [
      recordOf('a', a[step], random.below(2)),
      recordOf('b', b[step], random.below(2)),
    ]
    const id = random.below(30)
    const key = keyOf(id)
    if (random.oneIn(3)) return [...streams, ...tombstone(key, id % 2)]
    const row = rowOf(id, step)
    const records = [...streams, ...event(id, row), recordOf('keyed', row, id % 2, key)]
    table.set(id, { row, key })
    return records
  })
  for (const [id, { key }] of table) {
    if (endsEmpty || id >= FIRST_DOOMED) steps.at(-1)?.push(...tombstone(key, id % 2))
  }
  const rows = [...table.values()].map(({ row }) => row)
  return { steps, tables: { a, b, events: rows, keyed: rows, keyed_events: rows } }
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

/** Returns the result of each query over the final tables, and the number of its columns. */
async function resultsOf(queries: readonly Query[], tables: Record<string, object[]>) {
  const reference = await Workspace.open()
  onTestFinished(() => reference.close())
  await reference.run('CREATE MACRO rand() AS random(); CREATE MACRO proctime() AS now()')
  for (const [name, rows] of Object.entries(tables)) {
    const fields = `unnest(from_json($1, '["STRUCT(${COLUMNS})"]'), recursive := true)`
    const more = name.length > 1 ? ', 0 AS lot, 0 AS arrived, 0 AS at_offset' : ''
    await reference.database.run(`CREATE TABLE ${name} AS SELECT ${fields}${more}`, [
      JSON.stringify(rows),
    ])
  }
  const results: { rows: string[]; columnCount: number }[] = []
  for (const [sql] of queries) {
    const atOnce = sql.replace(
      TUMBLE,
      '(SELECT *, time_bucket($2, ts) AS window_start, window_start AS window_time FROM $1)',
    )
    const rows = await reference.database.rows(`SELECT COLUMNS(*)::VARCHAR FROM (${atOnce})`)
    const columnCount = (rows[0] ?? (await reference.columnsOf(atOnce))).length
    results.push({ rows: rows.map((row) => JSON.stringify(row)).sort(), columnCount })
  }
  return results
}

function tablesSql(mode: string): string {
  const options = `WITH ('scan.bounded.mode' = '${mode}'`
  const timed = `(${COLUMNS}, WATERMARK FOR ts AS ts - INTERVAL '2' SECOND) ${options})`
  const volatile = `, lot AS (RAND() * 5)::INT, arrived AS epoch_us(now()) % 5, at_offset BIGINT METADATA FROM 'offset'`
  const columns = COLUMNS + volatile
  const keyed = `(${columns}, PRIMARY KEY (id) NOT ENFORCED) ${options}`
  return `CREATE TABLE a ${timed}; CREATE TABLE b ${timed};
    CREATE TABLE events (${columns}) ${options}, 'format' = 'debezium-json');
    CREATE TABLE keyed ${keyed}); CREATE TABLE keyed_events ${keyed}, 'format' = 'debezium-json');`
}

/** What happens after a part of the input. A kill hits the commit of that part. */
type Incident = 'nothing' | 'stop' | 'kill before' | 'kill after' | 'deleted state' | 'clock step'

interface Scenario {
  readonly queries: readonly Query[]
  /** The number of steps in each part. The remaining steps come before a last, bounded run. */
  readonly parts: readonly (readonly [count: number, Incident])[]
  readonly hasTtl?: boolean
  readonly endsEmpty?: boolean
}

async function compare(random: SeededRandom, scenario: Scenario): Promise<void> {
  const { queries, parts, hasTtl = false, endsEmpty = false } = scenario
  const { steps, tables } = inputOf(random, endsEmpty)
  const results = await resultsOf(queries, tables)
  const statements = queries.map(([sql, keys], index) => {
    const names = Array.from({ length: results[index]!.columnCount }, (_, at) => `c${at}`)
    const end = keys
      ? `, PRIMARY KEY (${names.slice(0, keys)}) NOT ENFORCED)`
      : ") WITH ('format' = 'debezium-json')"
    return `CREATE TABLE out${index} (${names.map((name) => `${name} STRING`)}${end}; INSERT INTO out${index} ${sql};`
  })
  const text = statements.join('\n')
  const script = (mode: string) =>
    `SET 'table.exec.state.ttl' = '${Number(hasTtl)} min';
    ${tablesSql(mode)}\n${text}`
  const client = await clusterWith({ a: 2, b: 2, events: 2, keyed: 2, keyed_events: 2 })
  const { clock } = client.world
  const [now, { commit }] = [clock.now.bind(clock), TransactionalProducer.prototype]
  const commits = vi.spyOn(TransactionalProducer.prototype, 'commit')
  let aheadMs = 0
  if (hasTtl) vi.spyOn(clock, 'now').mockImplementation(() => now() + aheadMs)
  onTestFinished(() => void vi.restoreAllMocks())

  let run: ReturnType<typeof started> | undefined
  let sent = 0
  for (const [count, incident] of parts) {
    run ??= started(client, script('unbounded'))
    await run.until(({ read }) => read === sent)
    if (incident.startsWith('kill')) {
      commits.mockRejectedValue(new Error('killed'))
      commits.mockImplementationOnce(async function (this: unknown) {
        if (incident === 'kill after') await commit.call(this)
        throw new Error('killed')
      })
    }
    const records = steps.splice(0, count).flat()
    await store(client, records)
    sent += records.filter(({ topic }) =>
      new RegExp(`(FROM|JOIN|TABLE|,) ${topic}\\b(?!\\.)`).test(text),
    ).length
    if (incident.startsWith('kill')) await expect(run.done).rejects.toThrow('killed')
    else await run.until(({ read }) => read === sent)
    commits.mockReset()
    if (incident === 'deleted state') {
      await deleteState(client, random.pick(['records', 'topic']))
      // A query that is killed before it has stored its state again has lost that for good.
      await expect.poll(() => recordsIn(client, resourcesOf('test').stateTopic)).not.toEqual([])
    }
    if (incident === 'stop') await run.stop()
    if (/stop|kill/.test(incident)) run = undefined
    if (incident === 'clock step') aheadMs += random.pick([40_000, 70_000])
  }
  await run?.stop()
  aheadMs += 70_000
  await store(client, steps.flat())
  const { status } = await printed(client, script('latest-offset'))
  expect(status).toMatchObject({ late: 0, unreadable: 0 })
  for (const [index, [sql, keys]] of queries.entries()) {
    const rows = await tableIn(client, `out${index}`, keys !== undefined)
    expect.soft(rows.sort(), sql).toEqual(results[index]?.rows)
  }
}

it.each(Object.entries(QUERIES))(
  'queries %s end as if they ran once',
  { timeout: 180_000 },
  (name, queries) => {
    // The first part leads to a snapshot, and the second to a log after it.
    const kill = (SEED + name.length) % 2 === 0 ? 'kill before' : 'kill after'
    return compare(new SeededRandom(SEED), {
      queries,
      parts: [
        [120, 'nothing'],
        [10, kill],
      ],
    })
  },
)

it.each(Array.from({ length: RUNS }, (_, run) => 1000 * SEED + run))(
  'drawn queries end as if they ran once, with the seed %i',
  { timeout: 180_000 },
  (seed) => {
    const random = new SeededRandom(seed)
    const incidents = ['stop', 'kill before', 'kill after', 'deleted state', 'clock step'] as const
    return compare(random, {
      queries: Array.from({ length: 5 }, () => drawnQuery(random)),
      parts: [100, 10].map((most) => [random.between(most / 2, most), random.pick(incidents)]),
      hasTtl: seed % 2 === 0,
      endsEmpty: random.oneIn(4),
    })
  },
)
