// Time zones and processing time.
import { ok } from 'node:assert/strict'
import { SeededRandom } from '../../test/sim/seeded-random.ts'
import { check } from '../runner/check.ts'
import { until } from '../servers/until.ts'
import type { Engines } from './expressions.ts'
import { ONLY_LAST_CHECKPOINT } from './flink-process.ts'
import { forFlink, ottla, saved } from './ottla-sql.ts'
import { assertSameRows, rowsIn } from './rows.ts'
import type { TextRecord } from './topics.ts'

const PATIENCE_MS = 240_000
const MINUTE_MS = 60_000
const BOUNDED = "'scan.bounded.mode' = 'latest-offset'"
const ZONED = `SET 'table.local-time-zone' = 'Europe/Berlin';
  ${ONLY_LAST_CHECKPOINT}
  CREATE TABLE visits (id INT, page STRING, ms BIGINT, ts TIMESTAMP_LTZ(3), plain TIMESTAMP(3),
    stored TIMESTAMP(3) METADATA FROM 'timestamp', WATERMARK FOR ts AS ts - INTERVAL '10' MINUTE
  ) WITH (${BOUNDED});
  CREATE TABLE pages (page STRING PRIMARY KEY NOT ENFORCED, id INT, ts TIMESTAMP_LTZ(3), WATERMARK FOR ts AS ts)
    WITH ('key.format' = 'raw', 'scan.watermark.idle-timeout' = '10 min', ${BOUNDED});`

const counted = (windows: string) => `SELECT page, window_start, window_end, window_time,
  COUNT(*) AS n, MAX(id) AS id FROM ${windows} GROUP BY page, window_start, window_end, window_time`

const IN_ZONE: Readonly<Record<string, string>> = {
  days: counted("CUMULATE(TABLE visits, DESCRIPTOR(ts), INTERVAL '6' HOUR, INTERVAL '1' DAY)"),
  minutes: counted("TUMBLE(TABLE visits, DESCRIPTOR(ts), INTERVAL '20' MINUTE)"),
  sessions: counted(
    "SESSION(TABLE visits PARTITION BY page, DESCRIPTOR(ts), INTERVAL '17' MINUTE)",
  ),
  joins: `SELECT v.id, p.id AS version, l.id AS latest FROM visits v
    JOIN pages FOR SYSTEM_TIME AS OF v.ts p ON v.page = p.page JOIN pages l ON v.page = l.page
    WHERE v.id % 5 > 0`,
  expressions: `SELECT id, ts, plain, stored, CAST(ts AS TIMESTAMP(3)), CAST(plain AS TIMESTAMP_LTZ(3)),
    CAST(ts AS DATE), CAST(ts + INTERVAL '0.001' SECOND AS STRING), HOUR(ts), FLOOR(ts TO HOUR),
    DATE_FORMAT(ts, 'dd HH:mm'), ts + INTERVAL '1' DAY, TIMESTAMPADD(DAY, 1, ts), TO_TIMESTAMP_LTZ(ms, 3),
    FROM_UNIXTIME(ms / 1000), UNIX_TIMESTAMP(DATE_FORMAT(plain, 'yyyy-MM-dd HH:mm:ss')),
    TO_TIMESTAMP_LTZ(DATE_FORMAT(plain, 'yyyy-MM-dd HH:mm'), 'yyyy-MM-dd HH:mm'),
    ts > TIMESTAMP '2024-03-31 00:00:00', ts > '2024-03-31T00:00:00Z',
    epoch_ms(ms), epoch_ms(ts), CURRENT_WATERMARK(ts),
    TIMESTAMPDIFF(DAY, TO_TIMESTAMP_LTZ(1711800000000, 3), ts)
    FROM visits`,
}

/** Around both changes of the clocks in 2024. Each fifth may be behind the watermark. */
function visits(): TextRecord[] {
  const random = new SeededRandom(1)
  return Array.from({ length: 1_000 }, (_, id) => {
    const startMs = id < 500 ? Date.UTC(2024, 2, 30, 12) : Date.UTC(2024, 9, 26, 12)
    const ms = startMs + ((id % 500) * 5 - random.below(id % 5 === 0 ? 90 : 9)) * MINUTE_MS
    const [page, ts] = [random.pick(['a', 'b']), random.pick([ms, new Date(ms).toISOString()])]
    const value = JSON.stringify({ id, page, ms, ts, plain: ts })
    return { topic: 'visits', partition: 0, key: page, value, timestampMs: ms }
  })
}

export async function compareClocks(engines: Engines): Promise<void> {
  const records = visits()
  const versions = records
    .filter((_, id) => id % 5 === 1)
    .map((each) => ({ ...each, topic: 'pages' }))
  for (const name of ['visits', 'pages']) await engines.topics.create(name)
  await engines.topics.send([...records, ...versions])
  await check('transactions', 'both engines run in a time zone', () => compareInZone(engines))
  await check('restart', 'windows by processing time have each record once, also after kills', () =>
    compareByClock(engines),
  )
}

async function compareInZone({ flink, servers, topics }: Engines): Promise<void> {
  const scriptFor = async (engine: string) => {
    const queries = Object.entries(IN_ZONE)
    for (const [name] of queries) await topics.create(`${engine}_${name}`)
    return [ZONED, ...queries.map(([name, sql]) => `INSERT INTO ${engine}_${name} ${sql};`)].join(
      '\n',
    )
  }
  await ottla(servers, 'sql', '-f', saved('zoned', await scriptFor('ottla')))
  await flink.run((await forFlink(servers, 'zoned', await scriptFor('flink'))).script)
  for (const name of Object.keys(IN_ZONE)) {
    await check('transactions', `${name} follow daylight saving`, async () => {
      assertSameRows(await rowsIn(topics, `ottla_${name}`), await rowsIn(topics, `flink_${name}`))
    })
  }
}

/** The engines read a record at different times, so only the lengths of its windows are compared. */
async function compareByClock({ flink, servers, topics }: Engines): Promise<void> {
  const scriptFor = (engine: string) => `CREATE TABLE ticks (id INT, pt AS PROCTIME());
    INSERT INTO ${engine}_ticks SELECT id, COUNT(*) AS n, TIMESTAMPDIFF(SECOND, window_start, window_end) AS s
    FROM HOP(TABLE ticks, DESCRIPTOR(pt), INTERVAL '1' SECOND, INTERVAL '2' SECOND)
    GROUP BY id, window_start, window_end;`
  const rowsOf = (engine: string, count: number) => {
    const probe = async () => {
      const rows = await rowsIn(topics, `${engine}_ticks`)
      return rows.length >= count && rows
    }
    return until(`${count} rows of ${engine}`, probe, PATIENCE_MS)
  }
  for (const name of ['ticks', 'ottla_ticks', 'flink_ticks']) await topics.create(name)
  const { script, warnings } = await forFlink(servers, 'ticks', scriptFor('flink'))
  ok(warnings === '', warnings)
  const job = flink.start(script)
  const ended = Promise.allSettled([job.ended])
  try {
    // The first two kills come when a record is in one closed window and one open one.
    for (const [id, count] of [1, 3, 6].entries()) {
      await topics.send([{ topic: 'ticks', partition: 0, value: JSON.stringify({ id }) }])
      const run = ottla(servers, 'sql', '-f', saved('ticks', scriptFor('ottla')))
      await Promise.race([run, job.ended, rowsOf('ottla', count)])
      run.child.kill('SIGKILL')
    }
    assertSameRows(await rowsOf('ottla', 6), await rowsOf('flink', 6))
  } finally {
    job.cancel()
    await ended
  }
}
