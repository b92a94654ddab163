// Disorderly time, while both engines run: tables that lag, fast and slow clocks, silent partitions,
// equal times and busy keys. What differs is asserted too, and is in docs/guides/flink.md.
import { deepEqual, ok } from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { SeededRandom } from '../../test/sim/seeded-random.ts'
import { check } from '../runner/check.ts'
import { until } from '../servers/until.ts'
import type { Engines } from './expressions.ts'
import { forFlink, ottla, saved } from './ottla-sql.ts'
import { assertSameRows, rowsIn } from './rows.ts'

const PATIENCE_MS = 240_000
const TTL_MS = 8_000
const START_MS = Math.floor(Date.now() / 60_000) * 60_000 - 3_600_000
const timed = (seconds: number) =>
  `ts TIMESTAMP_LTZ(3), WATERMARK FOR ts AS ts - INTERVAL '${seconds}' SECOND`
const counts = (table: string, unit = 'MINUTE') => `SELECT MIN(id) AS id, COUNT(*) AS n
  FROM TUMBLE(TABLE ${table}, DESCRIPTOR(ts), INTERVAL '1' ${unit}) GROUP BY window_start, window_end`
const [HOUR, DAY] = [3_600, 86_400]
/** A midnight ten days ago, in seconds after `START_MS`. */
const MIDNIGHT = -10 * DAY - ((START_MS / 1_000) % DAY)
const range = (count: number) => [...Array(count).keys()]
const totalOf = (rows: readonly string[]) => rows.reduce((sum, row) => sum + JSON.parse(row).n, 0)

type Event = readonly [id: number, second?: number, partition?: number, k?: string]

interface Stage {
  send(topic: string, ...events: Event[]): Promise<void>
  /** Resolves to Ottla's and Flink's rows of a query, when both have one with this id. */
  rowsWith(query: string, id: number): Promise<[string[], string[]]>
}

interface Scene {
  readonly what: string
  readonly topics: Readonly<Record<string, number>>
  readonly tables: string
  readonly queries: Readonly<Record<string, string>>
  play(stage: Stage): Promise<void>
}

const SCENES: Readonly<Record<string, Scene>> = {
  lag: {
    what: 'a table that lags gives the versions of the time',
    topics: { rates: 1, orders: 1 },
    tables: `CREATE TABLE orders (id INT, k STRING, ${timed(15)});
      CREATE TABLE rates (k STRING PRIMARY KEY NOT ENFORCED, id INT, ${timed(15)})
      WITH ('key.format' = 'raw', 'scan.watermark.idle-timeout' = '10 min');`,
    queries: {
      priced: `SELECT o.id, r.id AS rate FROM orders o
        LEFT JOIN rates FOR SYSTEM_TIME AS OF o.ts r ON o.k = r.k`,
    },
    async play({ send, rowsWith }) {
      await send('rates', [110, 0], [1, 16, 0, 'other'])
      await send('orders', [0, 1], [1, 10], [2, 21], [3, 21, 0, 'new'], [4, 21, 0, 'none'])
      await rowsWith('priced', 0)
      await send('rates', [120, 20], [95, 20, 0, 'new'], [130, 200])
      await send('orders', [5, 100], [6, 290])
      assertSameRows(...(await rowsWith('priced', 5)))
    },
  },
  clocks: {
    what: 'fast and slow clocks cost no other record',
    topics: { readings: 3 },
    tables: `CREATE TABLE readings (id INT, ${timed(5)});`,
    queries: { readings: counts('readings') },
    async play({ send, rowsWith }) {
      const everywhere = (second: number) => [0, 1, 2].map((at): Event => [second, second, at])
      await send('readings', ...everywhere(0), ...everywhere(70))
      await rowsWith('readings', 0)
      for (let second = 71; second <= 190; second++) {
        const wrong: Event[] = [
          [-1, second + 10_800],
          [-2, second - 7_200, 1],
        ]
        await send('readings', ...(second % 10 === 1 ? wrong : []), ...everywhere(second))
      }
      assertSameRows(...(await rowsWith('readings', 120)))
    },
  },
  unsorted: {
    what: 'an unsorted file counts as in Flink by the day, and more by the hour',
    topics: { departures: 1 },
    tables: `CREATE TABLE departures (id INT, ${timed(60)});`,
    queries: { by_day: counts('departures', 'DAY'), by_hour: counts('departures', 'HOUR') },
    async play({ send, rowsWith }) {
      // Like a file of flights: each day after the first begins with a delayed one of its evening.
      const random = new SeededRandom(1)
      const flights = range(6).flatMap((day) =>
        [...(day > 0 ? [1_439] : []), ...range(300).map((n) => 300 + 3 * n - random.below(20))].map(
          (minute): Event => [day, MIDNIGHT + day * DAY + minute * 60],
        ),
      )
      const last = range(100).map((): Event => [6, MIDNIGHT + 6 * DAY + HOUR])
      await send('departures', ...flights, ...last, ...last.map((): Event => [7, 0]))
      const [days, flinksDays] = await rowsWith('by_day', 6)
      assertSameRows(days, flinksDays)
      deepEqual(totalOf(days), flights.length + last.length)
      const [ours = 0, flinks = 0] = (await rowsWith('by_hour', 6)).map(totalOf)
      ok(ours > 1_500 && flinks < 500, `the hours count ${ours}, and ${flinks} in Flink`)
    },
  },
  newest: {
    what: 'a feed that is newest first has the rows of Flink',
    topics: { quakes: 1 },
    tables: `CREATE TABLE quakes (id INT, ${timed(5)});`,
    queries: { hourly: counts('quakes', 'HOUR'), minutely: counts('quakes') },
    async play({ send, rowsWith }) {
      for (const hour of range(24)) {
        const newest = MIDNIGHT + hour * HOUR + 3_500
        await send('quakes', ...range(10).map((n): Event => [hour, newest - n * 360]))
      }
      await send('quakes', [24, 0])
      const [ours, flinks] = await rowsWith('hourly', 23)
      assertSameRows(ours, flinks)
      deepEqual(totalOf(ours), 240)
      assertSameRows(...(await rowsWith('minutely', 23)))
    },
  },
  backfill: {
    what: 'a backfill costs no live record, in windows, a join and a copy',
    topics: { sales: 1, tariffs: 1 },
    tables: `CREATE TABLE sales (id INT, k STRING, ${timed(5)});
      CREATE TABLE tariffs (k STRING PRIMARY KEY NOT ENFORCED, id INT, ${timed(0)})
      WITH ('key.format' = 'raw', 'scan.watermark.idle-timeout' = '10 min');`,
    queries: {
      sold: counts('sales'),
      copied: 'SELECT id FROM sales',
      valued: `SELECT s.id, p.id AS price FROM sales s
        JOIN tariffs FOR SYSTEM_TIME AS OF s.ts p ON s.k = p.k`,
    },
    async play({ send, rowsWith }) {
      await send('tariffs', [1, MIDNIGHT], [2, 2 * HOUR, 0, 'other'])
      for (const id of range(40)) {
        const old = range(10).map((n): Event => [-1, MIDNIGHT + 10 * id + n])
        await send('sales', ...old, [id, HOUR - 600 + 6 * id])
      }
      await send('sales', [40, HOUR])
      assertSameRows(...(await rowsWith('sold', 30)))
      assertSameRows(...(await rowsWith('copied', 40)))
      // Flink joins a record that is behind its watermark when that next moves.
      const [ours, flinks] = await rowsWith('valued', 39)
      const before = (rows: string[]) => rows.filter((row) => JSON.parse(row).id < 40)
      assertSameRows(before(ours), before(flinks))
    },
  },
  silence: {
    what: 'a silent partition holds no window, and is late when it speaks',
    topics: { sparse: 2 },
    tables: `CREATE TABLE sparse (id INT, ${timed(5)}) WITH ('scan.watermark.idle-timeout' = '3 s');`,
    queries: { sparse: counts('sparse') },
    async play({ send, rowsWith }) {
      // Flink's watermark stops when all partitions are idle, so one goes on speaking.
      const speaking = async (second: number, id: number) => {
        const rows = rowsWith('sparse', id)
        for (;;) {
          await send('sparse', [-1, second])
          const found = await Promise.race([rows, sleep(500, undefined)])
          if (found) return found
        }
      }
      await send('sparse', [1, 1], [2, 2])
      await speaking(70, 1)
      await send('sparse', [3, 3, 1], [4, 130, 1], [5, 131])
      const [ours, flinks] = await speaking(190, 4)
      const known = (rows: string[]) => rows.filter((row) => !row.includes('-1'))
      assertSameRows(known(ours), known(flinks))
    },
  },
  ties: {
    what: 'equal times are peers in OVER, in Flink only with a delay',
    topics: { ties: 1 },
    tables: `CREATE TABLE ties (id INT, ${timed(1)});
      CREATE TABLE prompt (id INT, ${timed(0)}) WITH ('topic' = 'ties');`,
    queries: {
      delayed: 'SELECT id, SUM(id) OVER (ORDER BY ts) AS total FROM ties',
      prompt: 'SELECT id, SUM(id) OVER (ORDER BY ts) AS total FROM prompt',
    },
    async play({ send, rowsWith }) {
      await send('ties', [1, 0], [2, 0], [3, 0], [4, 5], [5, 5], [6, 10])
      const [ours, flinks] = await rowsWith('delayed', 5)
      assertSameRows(ours, flinks)
      const [prompt, fewer] = await rowsWith('prompt', 4)
      assertSameRows(prompt, flinks)
      ok(!fewer.some((row) => row.includes('"id":2')), `Flink has kept a tie: ${fewer}`)
    },
  },
  busy: {
    what: 'the state of a busy key expires by entry',
    topics: { views: 1, buys: 1 },
    tables: `SET 'table.exec.state.ttl' = '${TTL_MS} ms';
      CREATE TABLE views (id INT, k STRING, pt AS PROCTIME()); CREATE TABLE buys (id INT, k STRING);
      CREATE TABLE ENGINE_kinds (k STRING PRIMARY KEY NOT ENFORCED, id INT, n BIGINT);
      CREATE TABLE ENGINE_outer (buy INT, id INT) WITH ('format' = 'debezium-json');`,
    queries: {
      pairs: 'SELECT b.id AS buy, v.id FROM buys b JOIN views v ON b.k = v.k',
      outer: 'SELECT b.id AS buy, v.id FROM buys b LEFT JOIN views v ON b.k = v.k',
      throttle: `SELECT id FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY pt) AS n FROM views)
        WHERE n = 1`,
      kinds: 'SELECT k, MAX(id) AS id, COUNT(DISTINCT MOD(id, 1)) AS n FROM views GROUP BY k',
    },
    async play({ send, rowsWith }) {
      await send('buys', [0])
      await send('views', [1])
      // The key is busy while the jobs start, and then for twice the time to live.
      const begun = ['pairs', 'outer', 'throttle', 'kinds'].map((query) => rowsWith(query, 1))
      // An engine that starts can pause for longer than that, which would end the outer row.
      const aged = Promise.all(begun)
        .then(() => send('buys', [1]))
        .then(() => sleep(2 * TTL_MS, true))
      while (!(await Promise.race([aged, sleep(250, false)]))) await send('views', [2])
      await send('buys', [2])
      await send('views', [3])
      const has = async (query: string, id: number, ...parts: string[]) =>
        (await rowsWith(query, id)).map((rows) => parts.map((part) => `${rows}`.includes(part)))
      const both = (...flags: boolean[]) => [flags, flags]
      const pairs = ['"buy":2,"id":1', '"buy":1,"id":3']
      deepEqual(await has('pairs', 3, ...pairs), both(false, false))
      deepEqual(await has('outer', 3, ...pairs), both(false, true))
      deepEqual(await has('throttle', 2, '"id":1'), both(true))
      deepEqual(await has('kinds', 3, '"id":3,"n":1}'), both(false))
    },
  },
}

export async function compareDisorder(engines: Engines): Promise<void> {
  for (const [name, scene] of Object.entries(SCENES))
    await check('transactions', scene.what, () => perform(engines, name, scene))
}

async function perform({ flink, servers, topics }: Engines, name: string, scene: Scene) {
  for (const [topic, count] of Object.entries(scene.topics)) await topics.create(topic, count)
  const scriptFor = async (engine: string) => {
    const queries = Object.entries(scene.queries)
    for (const [query] of queries) await topics.create(`${engine}_${query}`)
    const inserts = queries.map(([query, sql]) => `INSERT INTO ${engine}_${query} ${sql};`)
    return [scene.tables.replaceAll('ENGINE', engine), ...inserts].join('\n')
  }
  const job = flink.start((await forFlink(servers, name, await scriptFor('flink'))).script)
  const worker = ottla(servers, 'sql', '-f', saved(name, await scriptFor('ottla')))
  const rowsOf = (topic: string, id: number) => {
    const probe = async () => {
      const rows = await rowsIn(topics, topic)
      return rows.some((row) => new RegExp(`"id":${id}\\b`).test(row)) && rows
    }
    return until(`the id ${id} in ${topic}`, probe, PATIENCE_MS, 300)
  }
  const stage: Stage = {
    send: (topic, ...events) =>
      topics.send(
        events.map(([id, second = 0, partition = 0, k = 'a']) => {
          const value = JSON.stringify({ id, k, ts: START_MS + second * 1_000 })
          return { topic, partition, key: k, value }
        }),
      ),
    rowsWith: (query, id) =>
      Promise.all([rowsOf(`ottla_${query}`, id), rowsOf(`flink_${query}`, id)]),
  }
  const ended = Promise.race([job.ended, worker]).then(() => ok(false, 'a query has ended'))
  try {
    await Promise.race([scene.play(stage), ended])
  } finally {
    job.cancel()
    worker.child.kill()
    await Promise.allSettled([job.ended, worker])
  }
}
