import { describe, expect, it } from 'vitest'
import type { KafkaClient } from '../../../src/client/kafka-client.ts'
import { deleteRecords } from '../../../src/client/records-deletion.ts'
import { createPartitions } from '../../../src/client/topics.ts'
import { startCluster } from '../../../src/embed/index.ts'
import { QueryFencedError, resourcesOf } from '../../../src/services/sql/continuous/contract.ts'
import { removeState } from '../../../src/services/sql/continuous/state/remove-state.ts'
import { HOST } from '../../host.ts'
import { clientOf } from '../../unit/client/with-client.ts'
import {
  DELAY_MS,
  disordered,
  KINDS,
  reference,
  scriptFor,
} from '../../unit/services/sql/continuous/reference.ts'
import {
  BOUNDED,
  clusterWith,
  printed,
  recordOf,
  recordsIn,
  rowsIn,
  send,
  started,
  store,
} from '../../unit/services/sql/continuous/with-query.ts'

const SEED = Number(process.env['OTTLA_TEST_SEED'] ?? 2)
const TEN_SECONDS = "TUMBLE(TABLE events, DESCRIPTOR(ts), INTERVAL '10' SECOND)"

function counting(options = '', aggregate = 'COUNT(*)'): string {
  return `CREATE TABLE events (s STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) ${options};
    INSERT INTO out SELECT epoch(window_end) AS until, ${aggregate} AS n FROM ${TEN_SECONDS}
    GROUP BY window_start, window_end`
}

function at(client: KafkaClient, partition: number, ...seconds: readonly number[]) {
  return send(
    client,
    'events',
    seconds.map((second) => ({ s: '1', ts: second * 1_000 })),
    partition,
  )
}

const expectRows = (client: KafkaClient, topic: string, rows: readonly unknown[]) =>
  expect.poll(() => rowsIn(client, topic)).toEqual(rows)

describe('restarts', () => {
  it('runs that are stopped or fenced at random write each row and late record once', async () => {
    const client = await clusterWith({ events: 3 })
    const partitions = disordered(SEED, 900, 3)
    const kinds = ['tumble', 'hop', 'session'] as const
    const script = `${scriptFor(kinds)} INSERT INTO copy SELECT id FROM events;`
    const left = partitions.map((events) => [...events])
    let sent = 0
    for (let round = 0; round < 6; round++) {
      const run = started(client, script)
      await run.until(() => true)
      for (let piece = 0; piece < 2; piece++) {
        const before = sent
        const records = left.flatMap((events, partition) =>
          events
            .splice(0, ((events[0]?.id ?? 0) * 7 + SEED + piece) % 45)
            .map((event) => recordOf('events', event, partition)),
        )
        sent += records.length
        await store(client, records)
        await run.until(({ read }) => read >= before)
      }
      // The next run fences one that is not stopped, wherever it is.
      if (round % 3 === 0) await run.stop()
    }
    await store(
      client,
      left.flatMap((events, at) => events.map((each) => recordOf('events', each, at))),
    )
    const { status } = await printed(client, script.replace(/\) ;/, `) ${BOUNDED};`))
    const late = new Set<number>()
    for (const kind of kinds) {
      const expected = reference(partitions, DELAY_MS, KINDS[kind][1])
      for (const id of expected.late) late.add(id)
      const lines = async () =>
        (await recordsIn(client, kind)).map(({ value }) => JSON.parse(String(value)).line)
      await expect.poll(async () => (await lines()).sort()).toEqual(expected.rows)
    }
    expect(status).toMatchObject({ read: 900, late: late.size })
    await expect.poll(() => rowsIn(client, 'late')).toHaveLength(late.size)
    await expect.poll(() => rowsIn(client, 'copy')).toHaveLength(900)
    const state = async () => {
      const records = await recordsIn(client, resourcesOf('test').stateTopic)
      const latest = new Map(records.map(({ key, value }) => [String(key), value]))
      return [...latest].flatMap(([key, value]) => (value === null ? [] : [key]))
    }
    await expect.poll(state).toEqual(['checkpoint'])
  })

  it('outlasts an outage of the cluster that is longer than its client retries', async () => {
    const cluster = await startCluster({
      host: HOST,
      brokers: 1,
      topics: [{ name: 'events', partitions: 1 }],
    })
    const [client, impatient] = [
      await clientOf(cluster),
      await clientOf(cluster, { timeoutMs: 2_000 }),
    ]
    const [node] = cluster.nodes
    await at(client, 0, 1, 2)
    const script = `${counting()}; SELECT s FROM events WHERE s = 'kill'`
    let isKilled = false
    // The node dies in the middle of a step, which then cannot commit.
    const onRows = async () => {
      if (!isKilled) await node?.kill()
      isKilled = true
    }
    const run = started(impatient, script, { onRows })
    await run.until(({ read }) => read === 2)
    await Promise.all([
      send(client, 'events', [{ s: 'kill', ts: 11_000 }]),
      run.until(({ problem }) => problem !== undefined).then(() => node?.start()),
    ])
    await run.until(({ read, problem }) => read === 3 && problem === undefined)
    await expectRows(client, 'out', [{ until: 10, n: 2 }])
  })

  it('retention must keep the open windows, but not a session', async () => {
    const client = await clusterWith({ events: 1 })
    const sessions = counting().replace('TUMBLE', 'SESSION').replace('INTO out', 'INTO sessions')
    const runBoth = (read: number) =>
      Promise.all(
        [started(client, counting()), started(client, sessions, { name: 'sessions' })].map((run) =>
          run.until((status) => status.read === read).then(() => run.stop()),
        ),
      )
    await at(client, 0, 1, 2, 11, 12)
    await runBoth(4)
    await deleteRecords(client, [{ topic: 'events', partition: 0, offset: 2 }])
    await at(client, 0, 21)
    await runBoth(5)
    await deleteRecords(client, [{ topic: 'events', partition: 0, offset: 5 }])
    await at(client, 0, 22)
    await expect(printed(client, counting(BOUNDED))).rejects.toThrow(
      'needs events-0 from offset 4, but retention has removed all before 5',
    )
    await printed(client, `SET 'ottla.fail-on-data-loss' = 'false'; ${counting(BOUNDED)}`)
    await expectRows(client, 'out', [
      { until: 10, n: 2 },
      { until: 20, n: 2 },
      { until: 30, n: 1 },
    ])
    await printed(client, sessions.replace(') ;', `) ${BOUNDED};`), { name: 'sessions' })
    await expectRows(client, 'sessions', [{ until: 32, n: 6 }])
  })

  it('a failing aggregate stops the query, which goes on with a mended script', async () => {
    const client = await clusterWith({ events: 1 })
    await send(client, 'events', [
      { s: '2', ts: 1 },
      { s: 'x', ts: 2 },
    ])
    const run = started(client, counting('', 'SUM(CAST(s AS INT))'))
    await run.until(({ read }) => read === 2)
    await at(client, 0, 10)
    await expect(run.done).rejects.toThrow(
      /^line 2, column 5: .* close at .*:10.000Z: Could not convert/,
    )
    await expect(printed(client, counting().replace("'10'", "'20'"))).rejects.toThrow(
      'it had TUMBLE of 10000 ms over events where it now has TUMBLE of 20000 ms over events',
    )
    await printed(client, counting(BOUNDED, 'SUM(TRY_CAST(s AS INT))'))
    await expectRows(client, 'out', [
      { until: 10, n: 2 },
      { until: 20, n: 1 },
    ])
    await expect(printed(client, counting())).rejects.toThrow('has read its bounded input')
  })

  it('removing the state ends an idle run, and the next begins anew', async () => {
    const client = await clusterWith({ events: 1 })
    await at(client, 0, 1)
    const script = `CREATE TABLE events (ts BIGINT); INSERT INTO out SELECT ts FROM events`
    const run = started(client, script)
    await run.until(({ read }) => read === 1)
    expect(await removeState(client, 'test')).toBe(true)
    expect(await removeState(client, 'test')).toBe(false)
    await expect(run.done).rejects.toBeInstanceOf(QueryFencedError)
    await started(client, script).until(({ read }) => read === 1)
    await expectRows(client, 'out', [{ ts: 1_000 }, { ts: 1_000 }])
  })
})

describe('watermarks', () => {
  it('an idle partition holds no window open, and what it sends for closed ones is late', async () => {
    const client = await clusterWith({ events: 2 })
    await at(client, 0, 1, 12)
    const run = started(client, counting("WITH ('scan.watermark.idle-timeout' = '100 ms')"))
    await run.until(({ watermarkMs }) => watermarkMs === 12_000)
    await at(client, 1, 2, 13, 25)
    expect(await run.until(({ written }) => written === 2)).toMatchObject({ late: 1, lag: 0 })
    await expectRows(client, 'out', [
      { until: 10, n: 1 },
      { until: 20, n: 2 },
    ])
  })

  it('a new partition is found before its windows close', async () => {
    const client = await clusterWith({ events: 1 })
    await at(client, 0, 1)
    const run = started(client, counting())
    await run.until(({ read }) => read === 1)
    await createPartitions(client, [{ name: 'events', partitionCount: 2 }])
    await at(client, 1, 2, 11)
    await at(client, 0, 15)
    expect(await run.until(({ written }) => written === 1)).toMatchObject({ watermarkMs: 11_000 })
    await expectRows(client, 'out', [{ until: 10, n: 2 }])
  })
})

it('state spills to disk, and fails clearly beyond its limit', async () => {
  const client = await clusterWith({ events: 1 })
  await send(
    client,
    'events',
    Array.from({ length: 600 }, (_, index) => ({ s: `${index}`, ts: index })),
  )
  // Each record becomes 200 rows of 640 characters.
  const script = `CREATE TABLE events (s STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
    CREATE VIEW wide AS SELECT ts, repeat(sha256(s || n), 10) AS text FROM events, range(200) AS t(n);
    SELECT SUM(length(text)) AS n FROM ${TEN_SECONDS.replace('events', 'wide')} GROUP BY window_start, window_end`
  const memoryBytes = 48 * 2 ** 20
  const rows: string[] = []
  const run = started(client, script, {
    limits: { memoryBytes },
    onRows: (more) => void rows.push(...more),
  })
  expect((await run.until(({ read }) => read === 600)).stateBytes).toBeGreaterThan(0)
  await at(client, 0, 10)
  await run.until(({ written }) => written === 1)
  expect(rows).toEqual([`{"n":${600 * 200 * 640}}`])
  await expect(
    started(client, script, { limits: { memoryBytes, spillBytes: 2 ** 20 } }).done,
  ).rejects.toThrow('the query needs more than its 1 MiB on disk')
})
