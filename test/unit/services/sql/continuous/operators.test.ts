import { expect, it, onTestFinished, vi } from 'vitest'
import {
  emptyList,
  insert,
  itemAt,
  remove,
  scan,
  takeFirst,
} from '../../../../../src/services/sql/continuous/operators/sorted-list.ts'
import { SeededRandom } from '../../../../sim/seeded-random.ts'
import { event } from '../connect-records.ts'
import {
  BOUNDED,
  clusterWith,
  printed,
  recordsIn,
  rowsIn,
  send,
  started,
  store,
} from './with-query.ts'

const TIMED = "k STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND"
const EVENTS = BOUNDED.replace(')', ", 'format' = 'debezium-json')")
const COUNTS = `CREATE TABLE out (k STRING PRIMARY KEY NOT ENFORCED, n BIGINT);
  INSERT INTO out SELECT k, COUNT(*) FROM t GROUP BY k`
const at = (k: string, seconds: number) => ({
  k,
  ts: new Date(Date.UTC(2024, 0, 1, 0, 0, seconds)),
})
const texts = (rows: unknown[]) => rows.map((row) => Object.values(row as object).join(' '))

it('prints each change of a result, and none for a record that changes nothing', async () => {
  const client = await clusterWith({ t: 1 })
  await send(
    client,
    't',
    [1, 3, 2].map((n) => ({ n })),
  )
  const { lines } = await printed(client, `CREATE TABLE t (n INT) ${BOUNDED}; SELECT MAX(n) FROM t`)
  expect(lines).toEqual([
    '{"op":"+I","EXPR$0":1}',
    '{"op":"-U","EXPR$0":1}',
    '{"op":"+U","EXPR$0":3}',
  ])
})

it('a value that is taken back leaves no trace, and half an update is never seen', async () => {
  const client = await clusterWith({ t: 1 })
  const values = [1e20, 'NaN', '-Infinity', 3].map((x) => ({ x }))
  const changes = values.map((after, at) => ({ op: at ? 'u' : 'c', before: values[at - 1], after }))
  await send(client, 't', [{ op: 'c', after: { x: 1 } }, ...changes])
  const { rows } = await printed(
    client,
    `CREATE TABLE t (x DOUBLE) ${EVENTS}; SELECT COUNT(*), SUM(x), VAR_POP(x) FROM t`,
  )
  expect(
    texts(rows)
      .filter((row) => row.startsWith('+'))
      .slice(2),
  ).toEqual(['+U 2 NaN NaN', '+U 2 -Infinity NaN', '+U 2 4 1'])
})

it('values of each type pass through unchanged', async () => {
  const client = await clusterWith({ t: 1 })
  const words = ['NULL', null, '', ' a, "b\' \\\0\n]']
  const row = {
    b: 'AFz/',
    d: '1234567890123456789.0123456789',
    f: 0.1,
    r: { words, m: { 'a=b': 'AFw=' } },
    ts: '0001-01-01 00:00:00.000001',
  }
  await send(client, 't', [row, {}])
  const script = `CREATE TABLE t (b BYTES, d DECIMAL(38, 10), f FLOAT, ts TIMESTAMP(6), r ROW<words ARRAY<STRING>, m MAP<STRING, BYTES>>) ${BOUNDED};
    SELECT *, (f, d) AS pair, NULL AS nothing, to_json(r.words) AS j, ts - ts AS span FROM t`
  const { lines } = await printed(client, script)
  expect(lines).toHaveLength(2)
  expect((await printed(client, script.replace('SELECT', 'SELECT DISTINCT'))).lines).toEqual(lines)
})

it.each([
  ['', ['a 1', 'b 2']],
  ['DESC', ['+I a 1', '+I b 2', '-U a 1', '+U a 3']],
])('deduplicates by the order of arrival %s', async (direction, expected) => {
  const client = await clusterWith({ t: 1 })
  await send(
    client,
    't',
    [...'aba'].map((k, at) => ({ k, n: at + 1 })),
  )
  const { rows } = await printed(
    client,
    `CREATE TABLE t (k STRING, n INT, p AS PROCTIME()) ${BOUNDED};
    SELECT k, n FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY p ${direction}) AS r FROM t) WHERE r = 1`,
  )
  expect(texts(rows)).toEqual(expected)
})

it.each([
  [
    "SELECT k, COUNT(*) OVER (PARTITION BY k ORDER BY ts RANGE INTERVAL '5' SECOND PRECEDING) FROM t",
    'a 1,b 1',
    1,
  ],
  [
    "SELECT l.k FROM t l JOIN t r ON l.k = r.k AND r.ts BETWEEN l.ts AND l.ts + INTERVAL '5' SECOND",
    'a,b,end',
    3,
  ],
])(
  'reports a late record, and forgets what the watermark has passed: %s',
  async (query, expected, stateRows) => {
    const client = await clusterWith({ t: 1 })
    await send(client, 't', [at('a', 0), at('b', 20), at('late', 1), at('end', 60)])
    const run = started(
      client,
      `SET 'ottla.late.topic' = 'late'; CREATE TABLE t (${TIMED}); INSERT INTO out ${query}`,
    )
    expect(await run.until(({ read }) => read === 4)).toMatchObject({ late: 1, stateRows })
    await run.stop()
    expect(texts(await rowsIn(client, 'out')).join()).toBe(expected)
    expect(await rowsIn(client, 'late')).toMatchObject([{ k: 'late' }])
  },
)

it('an interval join finds a partner whose time is the watermark itself', async () => {
  const client = await clusterWith({ t: 1 })
  const run = started(
    client,
    `CREATE TABLE t (${TIMED}); INSERT INTO out SELECT l.k FROM t l
    JOIN t r ON l.k = r.k AND r.ts > l.ts AND r.ts <= l.ts + INTERVAL '5' SECOND`,
  )
  await send(client, 't', [at('a', 0), at('b', 6)])
  await run.until(({ read }) => read === 2)
  await send(client, 't', [at('a', 5)])
  await run.until(({ read }) => read === 3)
  await run.stop()
  expect(await rowsIn(client, 'out')).toEqual([{ k: 'a' }])
})

it('sorts a stream by its time', async () => {
  const client = await clusterWith({ t: 2 })
  await send(client, 't', [at('b', 2), at('d', 4)])
  await send(client, 't', [at('a', 1), at('c', 3)], 1)
  const { rows } = await printed(
    client,
    `CREATE TABLE t (${TIMED}) ${BOUNDED}; SELECT k FROM t ORDER BY ts`,
  )
  expect(texts(rows)).toEqual([...'abcd'])
})

it('a table with a key keeps the large values that an update leaves out', async () => {
  const client = await clusterWith({ items: 1 })
  const note = 'a\\",b'
  await store(client, [
    event('c', null, { id: 1, note, made: 1 }),
    event('u', null, { id: 1, note: '__debezium_unavailable_value', made: 2 }),
    event('u', null, { id: 1, note: null, made: 3 }, { unchanged: ['note'] }),
  ])
  const table = `CREATE TABLE items (id INT PRIMARY KEY NOT ENFORCED, note STRING NOT NULL, made BIGINT, loud AS UPPER(note)) ${EVENTS};`
  await printed(
    client,
    `${table} CREATE TABLE out (PRIMARY KEY (id) NOT ENFORCED) AS SELECT id, note, made FROM items`,
  )
  expect(await rowsIn(client, 'out')).toEqual([1, 2, 3].map((made) => ({ id: 1, note, made })))
  await expect(printed(client, `${table} SELECT loud FROM items`)).rejects.toThrow(
    'unchanged value of note',
  )
})

it('forgets a key after its time to live, also across restarts', async () => {
  const client = await clusterWith({ t: 1 })
  const { clock } = client.world
  const [start, now] = [clock.now(), vi.spyOn(clock, 'now')]
  onTestFinished(() => now.mockRestore())
  for (const [step, keys] of ['ab', 'a', 'ab'].entries()) {
    now.mockReturnValue(start + step * 40_000)
    await send(
      client,
      't',
      [...keys].map((k) => ({ k })),
    )
    await printed(
      client,
      `SET 'table.exec.state.ttl' = '1 min'; CREATE TABLE t (k STRING) ${BOUNDED}; ${COUNTS}`,
    )
  }
  expect(texts(await rowsIn(client, 'out'))).toEqual(['a 1', 'b 1', 'a 2', 'a 3', 'b 1'])
})

it('fails at the limit of its state, and goes on with more memory', async () => {
  const client = await clusterWith({ t: 1 })
  const keys = Array.from({ length: 5_100 }, (_, n) => ({ k: String(n % 5_000).padEnd(10_000) }))
  await send(client, 't', keys)
  const script = `CREATE TABLE t (k STRING) ${BOUNDED}; INSERT INTO out SELECT trim(k) FROM t GROUP BY k`
  await expect(printed(client, script, { limits: { memoryBytes: 32 * 2 ** 20 } })).rejects.toThrow(
    /more than its 32 MiB.*table.exec.state.ttl/,
  )
  await printed(client, script)
  expect(await recordsIn(client, 'out')).toHaveLength(5_000)
})

it('says what to write in place of a LATERAL subquery with a limit', async () => {
  const script = `CREATE TABLE t (k STRING, n INT) ${BOUNDED};
    SELECT * FROM t, LATERAL (SELECT n FROM t x WHERE x.k = t.k ORDER BY n LIMIT 1)`
  await expect(printed(await clusterWith({ t: 1 }), script)).rejects.toThrow(
    /the table t is not known here.*PARTITION BY/,
  )
})

it('fails for a delete of a row that it has not seen', async () => {
  const client = await clusterWith({ t: 1 })
  await send(client, 't', [
    { op: 'd', before: { k: 'a' } },
    { op: 'c', after: { k: 'a' } },
  ])
  const script = `CREATE TABLE t (k STRING) ${EVENTS}; ${COUNTS}`
  await expect(printed(client, script)).rejects.toThrow('that the query has not seen')
  await printed(client, `SET 'ottla.fail-on-data-loss' = 'false'; ${script}`)
  expect(await rowsIn(client, 'out')).toEqual([{ k: 'a', n: 1 }])
})

it('refuses a state of other aggregates, and keeps it beside a new statement', async () => {
  const client = await clusterWith({ t: 1 })
  const script = (statements: string) => `CREATE TABLE t (k STRING) ${BOUNDED}; ${statements}`
  await send(client, 't', [{ k: 'a' }])
  await printed(client, script(COUNTS))
  await expect(printed(client, script(COUNTS.replace('*', 'DISTINCT k')))).rejects.toThrow(
    'changed too much',
  )
  await send(client, 't', [{ k: 'a' }])
  await printed(client, script(`SELECT k FROM t; ${COUNTS}`))
  expect(texts(await rowsIn(client, 'out'))).toEqual(['a 1', 'a 2'])
})

it('a sorted list has the items of a sorted array', () => {
  const random = new SeededRandom(1)
  const [list, model] = [emptyList<[number, number]>(), [] as [number, number][]]
  for (let step = 0; step < 5_000; step++) {
    const key = random.below(step < 1_000 ? 2 : 200)
    const index = model.findIndex((item) => item[0] === key)
    if (step < 2_000) {
      insert(list, [key, step])
      model.splice(model.findLastIndex((item) => item[0] <= key) + 1, 0, [key, step])
    } else if (random.oneIn(2)) expect(takeFirst(list, Infinity)).toEqual(model.shift())
    else expect(remove(list, key)).toEqual(index < 0 ? undefined : model.splice(index, 1)[0])
    if (step % 100 !== 0) continue
    const scanned: unknown[] = []
    scan(list, key, (item) => scanned.push(item) > 0)
    expect([scanned, itemAt(list, 300)]).toEqual([
      model.filter((item) => item[0] >= key),
      model[300],
    ])
  }
  expect(list).toEqual(emptyList())
})
