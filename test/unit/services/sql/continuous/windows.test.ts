import { expect, it } from 'vitest'
import { DELAY_MS, disordered, KINDS, reference, scriptFor } from './reference.ts'
import {
  BOUNDED,
  clusterWith,
  printed,
  recordOf,
  rowsIn,
  SKIPPING,
  send,
  store,
} from './with-query.ts'

const TIMED = "ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND"
const tumble = (table: string, seconds = 10, time = 'ts') =>
  `TUMBLE(TABLE ${table}, DESCRIPTOR(${time}), INTERVAL '${seconds}' SECOND)`
const valuesOf = (rows: readonly unknown[]) => rows.map((row) => Object.values(row ?? {}).join(' '))

it('all kinds of windows over disordered partitions have the rows of the reference', async () => {
  const client = await clusterWith({ events: 3 })
  const partitions = disordered(1, 1_500, 3)
  for (const [partition, events] of partitions.entries())
    await send(client, 'events', events, partition)
  const kinds = ['tumble', 'hop', 'cumulate', 'session'] as const
  const { status } = await printed(client, scriptFor(kinds, BOUNDED))
  const late = new Set<number>()
  for (const kind of kinds) {
    const expected = reference(partitions, DELAY_MS, KINDS[kind][1])
    expect(expected.late.length).toBeGreaterThan(10)
    for (const id of expected.late) late.add(id)
    await expect
      .poll(async () => valuesOf(await rowsIn(client, kind)).sort())
      .toEqual(expected.rows)
  }
  expect(status).toMatchObject({ phase: 'finished', read: 1_500, late: late.size, stateRows: 0 })
  const lateEvents = partitions.flat().filter(({ id }) => late.has(id))
  await expect.poll(async () => new Set(await rowsIn(client, 'late'))).toEqual(new Set(lateEvents))
})

it('runs top-N, joins, subqueries and windows of windows', async () => {
  const client = await clusterWith({ bids: 1, people: 1 })
  const bids = [
    ['a', 5, 1],
    ['a', 7, 2],
    ['b', 9, 3],
    ['b', 1, 12],
    ['c', 2, 25],
    ['c', 99, 4],
  ] as const
  await send(
    client,
    'bids',
    bids.map(([who, price, second]) => ({ who, price, ts: second * 1_000 })),
  )
  await send(client, 'people', [
    { who: 'a', ts: 0 },
    { who: 'b', ts: 11_000 },
    { who: 'd', ts: 21_000 },
  ])
  const same = 'b.window_start = p.window_start AND b.window_end = p.window_end'
  const { rows } = await printed(
    client,
    `CREATE TABLE bids (who STRING, price INT, ${TIMED}) ${BOUNDED};
    CREATE TABLE people (who STRING, ${TIMED}) ${BOUNDED};
    CREATE VIEW dear AS SELECT * FROM bids WHERE price > 1;
    CREATE VIEW sums AS SELECT window_time AS t, SUM(price) AS total FROM ${tumble('dear')}
      GROUP BY window_start, window_end, window_time;
    SELECT 'top', who, price FROM (
      SELECT *, ROW_NUMBER() OVER (PARTITION BY window_start, window_end ORDER BY price DESC) AS place
      FROM ${tumble('bids')}) WHERE place = 1;
    SELECT 'full', b.who, p.who, SECOND(COALESCE(b.window_end, p.window_end))
    FROM ${tumble('bids')} b FULL JOIN (SELECT * FROM ${tumble('people')}) p ON b.who = p.who AND ${same};
    SELECT 'absent', who FROM ${tumble('people')} p
    WHERE NOT EXISTS (SELECT * FROM ${tumble('bids')} b WHERE b.who = p.who AND ${same});
    SELECT 'cascade', MAX(total), COUNT(*) FROM ${tumble('sums', 60, 't')} GROUP BY window_start, window_end;
    WITH both_ AS (SELECT who, ts FROM bids UNION ALL SELECT * FROM people)
    SELECT 'union', COUNT(DISTINCT who) FROM ${tumble('both_')} GROUP BY window_start, window_end;
    SELECT 'at once', price, SECOND(window_end) FROM ${tumble('bids')} WHERE who = 'c'`,
  )
  expect(valuesOf(rows).sort()).toEqual([
    'absent d',
    ...['at once 2 30', 'at once 99 10', 'cascade 21 2'],
    ...['full  d 30', 'full a a 10', 'full a a 10', 'full b  10', 'full b b 20', 'full c  30'],
    ...['top b 1', 'top b 9', 'top c 2', 'union 1', 'union 2', 'union 2'],
  ])
})

it('joins the latest rows of a compacted topic, or their versions at the time of each record', async () => {
  const client = await clusterWith({ orders: 1, rates: 2 })
  const rate = (key: string, value: object | null, second: number) => ({
    ...recordOf('rates', value, key === 'eur' ? 0 : 1, key),
    timestampMs: second * 1_000,
  })
  await store(client, [
    rate('eur', { rate: 2 }, 1),
    rate('eur', { rate: 3 }, 5),
    rate('other key', { currency: 'gbp', rate: 4 }, 0),
    rate('other key', null, 6),
    rate('eur', { rate: 'broken' }, 7),
  ])
  const orders = [
    ['eur', 0],
    ['eur', 1],
    ['gbp', 5],
    ['eur', 5],
    ['gbp', 6],
  ] as const
  await send(
    client,
    'orders',
    orders.map(([currency, second]) => ({ currency, ts: second * 1_000 })),
  )
  const { rows, status } = await printed(
    client,
    `${SKIPPING} CREATE TABLE orders (currency STRING, now AS PROCTIME(), ${TIMED}) ${BOUNDED};
    CREATE TABLE rates (currency STRING PRIMARY KEY NOT ENFORCED, rate INT,
      since TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', WATERMARK FOR since AS since) ${BOUNDED};
    CREATE VIEW priced AS SELECT o.ts, r.* FROM orders o
      LEFT JOIN rates FOR SYSTEM_TIME AS OF o.ts AS r ON o.currency = r.currency AND r.rate > 0;
    SELECT 'then', rate FROM priced;
    SELECT 'now', rate FROM orders JOIN rates FOR SYSTEM_TIME AS OF orders.now ON orders.currency = rates.currency;
    SELECT 'plain', rate FROM orders LEFT JOIN rates USING (currency);
    SELECT 'sum', SUM(rate) FROM ${tumble('priced')} GROUP BY window_start, window_end`,
  )
  expect(valuesOf(rows)).toEqual([
    ...['then ', 'then 2', 'then 4', 'then 3', 'then '],
    ...['now 3', 'now 3', 'now 3'],
    ...['plain 3', 'plain 3', 'plain ', 'plain 3', 'plain '],
    'sum 9',
  ])
  expect(status.lastUnreadable).toBe('offset 2 of rates-0: rate is not of the type INT')
})
