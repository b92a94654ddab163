import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { createPartitions } from '../../../../../src/client/topics.ts'
import {
  BOUNDED,
  clusterWith,
  clusterWithState,
  printed,
  rowsIn,
  send,
  started,
} from './with-query.ts'

const SCRIPT = `CREATE TABLE events (k STRING, n DECIMAL(20, 2), y BYTES, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) ${BOUNDED};
  INSERT INTO tumbled SELECT SUM(n) AS total FROM TUMBLE(TABLE events, DESCRIPTOR(ts), INTERVAL '10' SECOND)
  GROUP BY window_start, window_end;
  INSERT INTO sessions SELECT k, SUM(n) AS total, MAX(y) AS y
  FROM SESSION(TABLE events PARTITION BY k, DESCRIPTOR(ts), INTERVAL '10' SECOND) GROUP BY k, window_start, window_end`

/** The keys and values that version 1 has stored for the first three `EVENTS`. */
const SAMPLE = readFileSync(new URL('state-1.txt', import.meta.url), 'utf8')
const stateOf = (sample: string) =>
  Object.fromEntries(
    sample
      .trim()
      .split('\n')
      .map((line) => line.split('\t')),
  )
const EVENTS = [5, 11, 12, 13].map((second) => ({
  k: 'a',
  n: second + 0.25,
  y: 'AP8=',
  ts: second * 1_000,
}))

it('goes on from a state of version 1', async () => {
  const client = await clusterWithState(stateOf(SAMPLE), EVENTS)
  expect((await printed(client, SCRIPT)).status).toMatchObject({ read: 4, written: 3 })
  expect(await rowsIn(client, 'tumbled')).toEqual([{ total: 36.75 }])
  expect(await rowsIn(client, 'sessions')).toEqual([{ k: 'a', total: 42, y: 'AP8=' }])
})

it('a state beyond the end of the input is refused, or goes on at that end', async () => {
  const client = await clusterWithState(stateOf(SAMPLE), EVENTS.slice(0, 2))
  await expect(printed(client, SCRIPT)).rejects.toThrow(
    'the query is at offset 3 of events-0, but the partition is shorter',
  )
  await printed(client, `SET 'ottla.fail-on-data-loss' = 'false'; ${SCRIPT}`)
  expect(await rowsIn(client, 'tumbled')).toEqual([{ total: 11.25 }])
})

it('a bounded run reads the partitions that were added since the last run', async () => {
  const client = await clusterWith({ events: 1 })
  const script = `CREATE TABLE events (n INT) ${BOUNDED}; INSERT INTO out SELECT n FROM events`
  await send(client, 'events', [{ n: 1 }])
  await printed(client, script)
  await createPartitions(client, [{ name: 'events', partitionCount: 2 }])
  await send(client, 'events', [{ n: 2 }], 1)
  await printed(client, script)
  expect(await rowsIn(client, 'out')).toEqual([{ n: 1 }, { n: 2 }])
})

it('refuses a state of a later version', async () => {
  const client = await clusterWithState(
    stateOf(SAMPLE.replaceAll('"version":1', '"version":2')),
    EVENTS,
  )
  await expect(printed(client, SCRIPT)).rejects.toThrow('is of a later release of Ottla')
})

it('the rows of a session have their values after a restart', async () => {
  const client = await clusterWith({ events: 1 })
  const bytes = 'ACcsXCL/XQ=='
  const row = {
    d: 'NaN',
    f: 1.1,
    a: [bytes, null],
    m: { 'a, "b"': { s: " NULL'", y: bytes } },
    s: '\0é',
  }
  await send(client, 'events', [{ ts: 1, ...row }])
  const script = (
    options: string,
  ) => `CREATE TABLE events (d DOUBLE, f FLOAT, a ARRAY<BYTES>, s STRING,
      m MAP<STRING, ROW<s STRING, y BYTES>>, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) ${options};
    INSERT INTO out SELECT d, f, a, m, s FROM SESSION(TABLE events, DESCRIPTOR(ts), INTERVAL '1' DAY)`
  const run = started(client, script(''))
  await run.until(({ read }) => read === 1)
  await run.stop()
  await printed(client, script(BOUNDED))
  expect(await rowsIn(client, 'out')).toEqual([row])
})
