import { expect, it } from 'vitest'
import {
  BOUNDED,
  clusterWith,
  printed,
  recordOf,
  recordsIn,
  rowsIn,
  SKIPPING,
  send,
  started,
  store,
} from './with-query.ts'

const BERLIN = "SET 'table.local-time-zone' = 'Europe/Berlin';"
const valuesOf = (rows: readonly unknown[]) => rows.map((row) => Object.values(row ?? {}).join(' '))

it('a repeated hour is one window, and its day has 25 hours, also across restarts', async () => {
  const client = await clusterWith({ events: 1 })
  const script = (options = '') => `${BERLIN}
    CREATE TABLE events (ts TIMESTAMP_LTZ(3), WATERMARK FOR ts AS ts) ${options};
    INSERT INTO days SELECT window_start, window_time, COUNT(*)
    FROM TUMBLE(TABLE events, DESCRIPTOR(ts), INTERVAL '1' DAY) GROUP BY ALL;
    INSERT INTO repeated SELECT TUMBLE_START(ts, INTERVAL '30' MINUTE) FROM events
    GROUP BY TUMBLE(ts, INTERVAL '30' MINUTE) HAVING COUNT(*) = 2`
  const events = Array.from({ length: 52 }, (_, index) => ({
    ts: Date.UTC(2024, 9, 26, 21, 30 * (index + 1)),
  }))
  // The seventh is at 02:30 of summer time.
  await send(client, 'events', events.slice(0, 7))
  const run = started(client, script())
  await run.until(({ read }) => read === 7)
  await run.stop()
  await send(client, 'events', events.slice(7))
  await expect(printed(client, script().replace(BERLIN, ''))).rejects.toThrow('in Europe/Berlin')
  expect((await printed(client, script(BOUNDED))).status.late).toBe(0)
  expect(valuesOf(await rowsIn(client, 'days'))).toEqual([
    '2024-10-26 00:00:00 2024-10-26 21:59:59.999Z 1',
    '2024-10-27 00:00:00 2024-10-27 22:59:59.999Z 50',
    '2024-10-28 00:00:00 2024-10-28 22:59:59.999Z 1',
  ])
  expect(valuesOf(await rowsIn(client, 'repeated'))).toEqual([
    '2024-10-27 02:00:00',
    '2024-10-27 02:30:00',
  ])
})

it('in a zone, instants are read and written as they are, and shown in local time', async () => {
  const client = await clusterWith({ events: 1 })
  const [ts, timestampMs] = ['2024-10-27 00:30:00Z', Date.UTC(2024, 9, 27, 0, 30)]
  const record = (zone: string) => ({ ...recordOf('events', { ts, all: [ts], zone }), timestampMs })
  await store(client, [record('Asia/Tokyo'), record('Nowhere')])
  const { rows, status } = await printed(
    client,
    `${SKIPPING} CREATE TABLE events (ts TIMESTAMP_LTZ(3), "all" ARRAY<TIMESTAMP_LTZ(3)>, zone STRING,
      stored TIMESTAMP(3) METADATA FROM 'timestamp', WATERMARK FOR ts AS ts) ${BOUNDED};
    CREATE TABLE copies LIKE events;
    INSERT INTO copies SELECT * FROM events;
    SELECT ts, "all", stored, CAST(ts AS STRING) AS text, CAST(stored AS TIMESTAMP_LTZ) AS back,
      CONVERT_TZ('2024-01-01 00:00:00', 'UTC', zone) AS there, window_start, window_time
    FROM TUMBLE(TABLE events, DESCRIPTOR(ts), INTERVAL '1' DAY); ${BERLIN}`,
  )
  const local = '2024-10-27 02:30:00'
  expect(rows).toEqual([
    {
      ts,
      all: [ts],
      stored: local,
      text: local,
      back: ts,
      there: '2024-01-01 09:00:00',
      window_start: '2024-10-27 00:00:00',
      window_time: '2024-10-27 22:59:59.999Z',
    },
  ])
  expect(status.lastUnreadable).toContain("Unknown TimeZone 'Nowhere'")
  expect((await rowsIn(client, 'copies'))[0]).toMatchObject({ ts, all: [ts] })
  expect((await recordsIn(client, 'copies'))[0]).toMatchObject({ timestampMs })
})

// This zone repeats no hour, during which windows would wait.
it.each(['', BERLIN.replace('Europe/Berlin', 'Asia/Tokyo')])(
  'the clock closes windows, and a restart keeps open ones %s',
  async (zone) => {
    const client = await clusterWith({ events: 2 })
    const script = (
      options = '',
    ) => `${zone} CREATE TABLE events (n INT, pt AS PROCTIME()) ${options};
    INSERT INTO short SELECT n FROM events GROUP BY n, TUMBLE(pt, INTERVAL '0.1' SECOND);
    INSERT INTO short SELECT -n FROM events GROUP BY n, SESSION(pt, INTERVAL '0.1' SECOND);
    INSERT INTO long SELECT SUM(n) FROM TUMBLE(TABLE events, DESCRIPTOR(pt), INTERVAL '36500' DAY)
    GROUP BY window_end`
    await send(client, 'events', [{ n: 1 }])
    const run = started(client, script())
    expect(await run.until(({ written }) => written === 2)).toMatchObject({ stateRows: 1 })
    await run.stop()
    await send(client, 'events', [{ n: 2 }], 1)
    await printed(client, script(BOUNDED))
    expect(valuesOf(await rowsIn(client, 'short')).sort()).toEqual(['-1', '-2', '1', '2'])
    expect(valuesOf(await rowsIn(client, 'long'))).toEqual(['3'])
  },
)
