import { expect, it, onTestFinished, vi } from 'vitest'
import type { KafkaClient } from '../../../../../src/client/kafka-client.ts'
import {
  type QueryStatus,
  resourcesOf,
} from '../../../../../src/services/sql/continuous/contract.ts'
import { checkScript } from '../../../../../src/services/sql/continuous/runtime/check.ts'
import {
  BOUNDED,
  clusterWith,
  printed,
  recordOf,
  rowsIn,
  send,
  started,
  store,
} from './with-query.ts'

const [SECOND, MINUTE, HOUR] = [1_000, 60_000, 3_600_000]
const TIMED = "ts TIMESTAMP_LTZ(3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND"
const valuesIn = async (client: KafkaClient, topic = 'out') =>
  (await rowsIn(client, topic)).map((row) => Object.values(row ?? {}).join(' '))
const at = (...times: number[]) => times.map((ts) => ({ ts }))
const alerts = ({ findings }: QueryStatus) => findings.filter(({ kind }) => kind !== 'advice')
const counting = (options = '', target = 'out') => `CREATE TABLE t (${TIMED}) ${options};
  INSERT INTO ${target} SELECT COUNT(*) AS n FROM TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '1' MINUTE)
  GROUP BY window_start, window_end`
/** A full minute, half an hour ago. */
const START = Math.floor(Date.now() / MINUTE) * MINUTE - 30 * MINUTE

/** Makes the client's time pass `factor` times as fast, so that its long waits are short. */
function hurry({ world: { clock } }: KafkaClient, factor: number): void {
  const [monotonicMs, fromMs] = [clock.monotonicMs.bind(clock), clock.monotonicMs()]
  vi.spyOn(clock, 'monotonicMs').mockImplementation(
    () => fromMs + (monotonicMs() - fromMs) * factor,
  )
  onTestFinished(() => void vi.restoreAllMocks())
}

const joining = (idle: string, join = 'JOIN') => `SET 'ottla.late.topic' = 'late';
  CREATE TABLE rates (k STRING PRIMARY KEY NOT ENFORCED, rate INT, ${TIMED}) ${idle && `WITH ('scan.watermark.idle-timeout' = '${idle}')`};
  CREATE TABLE t (k STRING, ${TIMED});
  INSERT INTO out SELECT t.k, rate FROM t ${join} rates FOR SYSTEM_TIME AS OF t.ts ON t.k = rates.k`
const rate = (k: string, rate: number, second: number) => ({ k, rate, ts: second * SECOND })
const order = (k: string, second: number) => ({ k, ts: second * SECOND })

it('an as-of join waits for the watermark of its table, also across a restart', async () => {
  const client = await clusterWith({ t: 1, rates: 1 })
  await send(client, 'rates', [rate('usd', 110, 0), rate('eur', 1, 16)])
  await send(client, 't', [order('usd', 10), order('usd', 21), order('chf', 21)])
  const first = started(client, joining('1 h'))
  expect(await first.until(({ read }) => read === 3)).toMatchObject({ written: 1, lag: 2 })
  await first.stop()
  const second = started(client, joining('1 h'))
  await send(client, 'rates', [rate('usd', 120, 20)])
  await second.until(() => true)
  await send(client, 'rates', [rate('chf', 95, 20), rate('usd', 130, 26)])
  expect(await second.until(({ lag, written }) => lag === 0 && written > 1)).toMatchObject({
    read: 3,
  })
  expect(await valuesIn(client)).toEqual(['usd 110', 'usd 120', 'chf 95'])
})

it('a join waits for a late table, says so, and goes on with the option that it names', async () => {
  const client = await clusterWith({ t: 1, rates: 1 })
  hurry(client, 5)
  await send(client, 'rates', [rate('usd', 10, 0)])
  const old = (value: unknown) => ({ ...recordOf('t', value), timestampMs: START })
  await store(client, [old(order('usd', 21)), old(order('usd', 99))])
  const run = started(client, joining(''))
  const waiting = await run.until(({ warning }) => warning?.includes('waits at offset 0') ?? false)
  expect([waiting.written, alerts(waiting)]).toEqual([0, []])
  expect((await run.until((status) => alerts(status).length > 0)).written).toBe(0)
  await send(client, 'rates', [rate('usd', 20, 20), rate('usd', 30, 40)])
  await run.until(({ written }) => written === 1)
  await run.stop()
  const [, idle = ''] = /'scan.watermark.idle-timeout' = '(.*?)'/.exec(`${waiting.warning}`) ?? []
  await started(client, joining(idle)).until(({ written }) => written === 2)
  expect(await valuesIn(client)).toEqual(['usd 20', 'usd 30'])
})

it('a bounded run ends although its table is behind', async () => {
  const client = await clusterWith({ t: 1, rates: 1 })
  hurry(client, 5)
  await send(client, 'rates', [rate('usd', 10, 0)])
  await store(client, [{ ...recordOf('t', order('usd', 21)), timestampMs: START }])
  await printed(client, joining('').replace(`${TIMED});`, `${TIMED}) ${BOUNDED};`))
  expect(await valuesIn(client)).toEqual(['usd 10'])
})

it.each([
  [`${joining('')}; INSERT INTO rates SELECT k, 1, ts FROM t`, /fills it from t.*idle-timeout/],
  [joining('').replace(TIMED, 'ts TIMESTAMP_LTZ(3)'), /rates has no WATERMARK/],
])('a join that could not wait for its table is refused', async (script, reason) => {
  await expect(checkScript(script)).rejects.toThrow(reason)
})

it('records that wait leave room for the stream that fills their table', async () => {
  const client = await clusterWith({ t: 1, changes: 1, rates: 1 })
  const large = { ...order('usd', 10), pad: 'x'.repeat(400_000) }
  for (const _ of Array(5)) await send(client, 't', [large])
  const run = started(
    client,
    `${joining('')}; CREATE TABLE changes (k STRING, rate INT, ts TIMESTAMP_LTZ(3));
    INSERT INTO rates SELECT * FROM changes`,
    { limits: { memoryBytes: 32 * 2 ** 20 } },
  )
  await run.until(({ warning }) => warning?.includes('waits at offset 0') ?? false)
  await send(client, 'changes', [rate('usd', 1, 0), rate('usd', 2, 20)])
  await run.until(({ written }) => written === 7)
  expect(await valuesIn(client)).toEqual(Array(5).fill('usd 1'))
})

it('with an idle timeout, a seldom written table holds no join, and may yet be just behind', async () => {
  const client = await clusterWith({ t: 1, rates: 2 })
  await send(client, 'rates', [rate('usd', 110, 0)])
  await send(client, 't', [order('usd', 10)])
  const run = started(client, joining('5 s'))
  await run.until(({ written }) => written === 1)
  await send(client, 't', [order('usd', 21)])
  await run.until(({ read }) => read === 2)
  await send(client, 'rates', [rate('usd', 120, 20)])
  await run.until(({ written }) => written === 2)
  expect(await valuesIn(client)).toEqual(['usd 110', 'usd 120'])
})

it('a table that was taken for idle alerts only if it was behind', async () => {
  const client = await clusterWith({ t: 1, rates: 1 })
  await send(client, 'rates', [rate('eur', 1, -900), rate('usd', 110, 10)])
  await send(client, 't', [order('usd', 30)])
  const run = started(client, joining('10 ms'))
  await run.until(({ written }) => written === 1)
  // The table is published again, with a row that is far older.
  await send(client, 'rates', [rate('eur', 1, -900), rate('usd', 110, 10), rate('usd', 120, 40)])
  await send(client, 't', [order('usd', 60)])
  expect(alerts(await run.until(({ written }) => written === 2))).toEqual([])
  await send(client, 'rates', [rate('usd', 130, 50)])
  await send(client, 't', [order('usd', 61)])
  expect(alerts(await run.until(({ written }) => written === 3))).toMatchObject([
    { kind: 'wrong-values', subject: 'rates' },
  ])
})

it('a fast clock in a table ends no wait, once a right time has followed it', async () => {
  const client = await clusterWith({ t: 1, rates: 1 })
  const now = Math.floor(Date.now() / SECOND)
  await send(client, 'rates', [rate('eur', 1, now + 7_200), rate('usd', 110, now)])
  await send(client, 't', [order('usd', now + 2)])
  const run = started(client, joining('1 h'))
  await run.until(({ read }) => read === 1)
  await send(client, 'rates', [rate('usd', 120, now + 1), rate('usd', 130, now + 9)])
  await run.until(({ written }) => written === 1)
  expect(await valuesIn(client)).toEqual(['usd 120'])
})

it.each([
  ['a fast clock holds no join', 0, 'usd 110'],
  ['times of another zone wait for their table', 9 * 3_600, 'usd 120'],
])('%s', async (_, zone, expected) => {
  const client = await clusterWith({ t: 1, rates: 1 })
  const now = Math.floor(Date.now() / SECOND) + zone
  await send(client, 'rates', [rate('usd', 110, now)])
  const record = recordOf('t', order('usd', now + 7_200))
  await store(client, [{ ...record, timestampMs: Date.now() - MINUTE }])
  const run = started(client, joining('1 h'))
  await run.until(({ read }) => read === 1)
  await send(client, 'rates', [rate('usd', 120, now + 1), rate('usd', 130, now + 7_209)])
  await run.until(({ written }) => written === 1)
  expect(await valuesIn(client)).toEqual([expected])
})

it.each(["WITH ('key.format' = 'raw',", 'WITH ('])(
  'a delete moves the time of a table %s …)',
  async (options) => {
    const client = await clusterWith({ t: 1, rates: 1 })
    const written = (k: string, value: unknown, afterMs: number) => ({
      ...recordOf('rates', value, 0, options.includes('raw') ? k : JSON.stringify({ k })),
      timestampMs: START + afterMs,
    })
    await store(client, [written('usd', { k: 'usd' }, 0), written('eur', null, 2)])
    await store(client, [{ ...recordOf('t', { k: 'usd', ts: START + 1 }), timestampMs: START }])
    const run = started(
      client,
      `CREATE TABLE rates (k STRING PRIMARY KEY NOT ENFORCED, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp',
        WATERMARK FOR ts AS ts) ${options} 'scan.watermark.idle-timeout' = '1 h');
      CREATE TABLE t (k STRING, ${TIMED});
      INSERT INTO out SELECT t.k FROM t JOIN rates FOR SYSTEM_TIME AS OF t.ts ON t.k = rates.k`,
    )
    expect(await run.until(({ read }) => read === 1)).toMatchObject({ written: 1 })
  },
)

it('a busy table whose time stands still is idle', async () => {
  const client = await clusterWith({ t: 1, rates: 1 })
  const update = () => send(client, 'rates', [rate('eur', 1, -900), rate('usd', 110, 10)])
  await update()
  await send(client, 't', [order('usd', 30)])
  const run = started(client, joining('3 s'))
  const write = () => update().then(() => run.until(() => true))
  await expect.poll(write, { timeout: 20_000 }).toMatchObject({ written: 1 })
  expect(alerts(await write())).toEqual([])
})

it('a table that is being loaded is not idle, although its time stands still', async () => {
  const client = await clusterWith({ t: 1, rates: 1 })
  await send(client, 'rates', [rate('eur', 1, 10)])
  await send(client, 't', [order('usd', 30)])
  const run = started(client, joining('2 s'))
  await run.until(({ read }) => read === 1)
  const endMs = performance.now() + 3_000
  let key = 0
  const load = () =>
    send(client, 'rates', [rate(`k${key++}`, 1, 5)]).then(() => performance.now() > endMs)
  await expect.poll(load, { timeout: 20_000 }).toBe(true)
  await send(client, 'rates', [rate('usd', 110, 5)])
  expect(alerts(await run.until(({ written }) => written === 1))).toEqual([])
})

it.each([
  ['a new key', rate('chf', 95, 5)],
  ['another value', rate('usd', 120, 10)],
])('%s behind the time of an idle table alerts', async (_, version) => {
  const client = await clusterWith({ t: 1, rates: 1 })
  await send(client, 'rates', [rate('usd', 110, 10)])
  await send(client, 't', [order('usd', 30)])
  const run = started(client, joining('10 ms'))
  await run.until(({ written }) => written === 1)
  await send(client, 'rates', [version])
  await send(client, 't', [order('usd', 70)])
  expect(alerts(await run.until(({ written }) => written === 2))).toMatchObject([
    { kind: 'wrong-values' },
  ])
})

it('a stream does not wait for a table that it fills itself', async () => {
  const client = await clusterWith({ t: 1, between: 1, rates: 1 })
  await send(client, 't', [order('usd', 30)])
  const run = started(
    client,
    `${joining('1 h', 'LEFT JOIN')}; CREATE TABLE steps (k STRING, ts TIMESTAMP_LTZ(3)) WITH ('topic' = 'between');
    INSERT INTO steps SELECT k, ts FROM t; INSERT INTO rates SELECT k, 1, ts FROM steps`,
  )
  const status = await run.until((each) => alerts(each).length > 0)
  expect(alerts(status)).toMatchObject([{ kind: 'wrong-values', subject: 'rates' }])
  expect(await valuesIn(client)).toEqual(['usd '])
})

it('records that wait slow their stream at a limit, and all are joined', async () => {
  const client = await clusterWith({ t: 1, rates: 1 })
  const orders = Array.from({ length: 6_000 }, (_, n) => ({
    ...order('usd', n / 100),
    pad: 'x'.repeat(1_000),
  }))
  await send(client, 't', orders)
  const run = started(client, joining('1 h'), { limits: { memoryBytes: 32 * 2 ** 20 } })
  const held = await run.until(({ read }) => read > 0)
  expect(held).toMatchObject({ written: 0, lag: 6_000 })
  await send(client, 'rates', [rate('usd', 1, 0), rate('usd', 2, 35)])
  expect((await run.until(({ written }) => written === 3_001)).read).toBeLessThan(6_000)
  await send(client, 'rates', [rate('usd', 3, 99)])
  expect(await run.until(({ lag }) => lag === 0)).toMatchObject({ read: 6_000, written: 6_000 })
})

it.each(['JOIN', 'LEFT JOIN'])('in a %s, a record whose version is gone is late', async (join) => {
  const client = await clusterWith({ t: 1, rates: 1 })
  await send(client, 'rates', [rate('usd', 1, 0), rate('eur', 7, 0)])
  await send(client, 't', [order('usd', 9_000)])
  const run = started(client, joining('10 ms', join))
  await run.until(({ written }) => written === 1)
  await send(client, 'rates', [rate('usd', 2, 100)])
  await send(client, 't', [
    order('usd', 50),
    order('eur', 50),
    order('usd', 100),
    order('new', 100),
  ])
  expect(await run.until(({ read, lag }) => read === 5 && lag === 0)).toMatchObject({ late: 1 })
  const unmatched = join === 'JOIN' ? [] : ['new ']
  expect(await valuesIn(client)).toEqual(['usd 1', 'eur 7', 'usd 2', ...unmatched])
  expect(await rowsIn(client, 'late')).toEqual([order('usd', 50)])
})

it('a fast clock counts and makes no record late, also after a restart with other settings', async () => {
  const client = await clusterWith({ t: 1 })
  const fast = Date.now() + 2 * HOUR
  await send(client, 't', at(START, fast, START + 1, fast, START + 2))
  const run = started(client, counting())
  await run.until(({ read }) => read === 5)
  await run.stop()
  await send(client, 't', at(START + 3))
  const { status } = await printed(client, `SET 'ottla.max-ahead' = '1 d'; ${counting(BOUNDED)}`)
  expect(status).toMatchObject({ read: 6, late: 0, unreadable: 0 })
  expect(await valuesIn(client)).toEqual(['4', '2'])
})

it('a restart has the same suspect and late records, however many there were', async () => {
  const client = await clusterWith({ t: 2 })
  const records = Array.from({ length: 150 }, (_, n) => START - (150 - n) * HOUR).flatMap((ts) =>
    at(ts, ts + 30 * MINUTE, ts + 1, ts - 10 * MINUTE).map((each) => ({
      ...recordOf('t', each),
      timestampMs: ts,
    })),
  )
  // The silent partition keeps all windows open. The second run has another setting.
  for (const [index, setting] of ['', "SET 'ottla.max-ahead' = '6 min';"].entries()) {
    await store(client, records.slice(500 * index, 500 * (index + 1)))
    const run = started(client, setting + counting())
    await run.until(({ read }) => read === [500, 600][index])
    await run.stop()
  }
  const states = await rowsIn(client, resourcesOf('test').stateTopic)
  expect(states.at(-1)).toHaveProperty('streams.0.partitions.0.rules.length', 2)
  expect((await printed(client, counting(BOUNDED))).status.late).toBe(150)
  expect(await valuesIn(client)).toEqual(Array(150).fill(['2', '1']).flat())
})

it('a restart has a suspect record that is later than one which was too far in the future', async () => {
  const client = await clusterWith({ t: 1 })
  const now = Date.now()
  const script = (options = '') => `SET 'ottla.max-future' = '1 h'; ${counting(options)}`
  await send(client, 't', at(START, now + 65 * MINUTE))
  const run = started(client, script())
  await run.until(({ read }) => read === 2)
  const later = vi.spyOn(client.world.clock, 'now').mockReturnValue(now + 20 * MINUTE)
  onTestFinished(() => later.mockRestore())
  const records = at(now + 70 * MINUTE, now + 3 * HOUR).map((each) => recordOf('t', each))
  await store(
    client,
    records.map((record) => ({ ...record, timestampMs: now })),
  )
  await run.until(({ read }) => read === 4)
  await run.stop()
  expect((await printed(client, script(BOUNDED))).status).toMatchObject({
    written: 4,
    unreadable: 0,
  })
})

it('times days and centuries ahead count and close no window, also across a restart', async () => {
  const client = await clusterWith({ t: 1 })
  const [days, far] = [START + 72 * HOUR, Date.UTC(2999, 0)]
  await send(client, 't', at(far, START, days, days + 1, START + 2 * MINUTE))
  const run = started(client, counting())
  const status = await run.until(({ read }) => read === 5)
  expect(status).toMatchObject({ written: 1, warning: expect.stringMatching('max-future') })
  await run.stop()
  await send(client, 't', at(START + 2 * MINUTE + 1, far))
  expect((await printed(client, counting(BOUNDED))).status).toMatchObject({
    late: 0,
    unreadable: 0,
  })
  expect(await valuesIn(client)).toEqual(['1', '2', '2', '2'])
})

it('a test that closes its windows from the future is told the remedy', async () => {
  const client = await clusterWith({ t: 1 })
  await send(client, 't', at(Date.now(), Date.now() + HOUR))
  const told = await started(client, counting()).until(({ read }) => read === 2)
  expect(told).toMatchObject({ written: 0, lag: 0, findings: [{ kind: 'advice' }] })
  const [remedy] = /SET '\S+' = '.*?'/.exec(String(told.warning)) ?? []
  const mended = started(client, `${remedy}; ${counting('', 'again')}`, { name: 'again' })
  expect(await mended.until(({ read }) => read === 2)).toMatchObject({ written: 1, findings: [] })
})

it('no time is suspect if no statement follows the watermark', async () => {
  const client = await clusterWith({ t: 1 })
  await send(client, 't', at(Date.now(), Date.now() + HOUR))
  const { status } = await printed(client, `CREATE TABLE t (${TIMED}) ${BOUNDED}; SELECT * FROM t`)
  expect(status).toMatchObject({ written: 2, findings: [] })
})

it('each record after a weekend closes the windows', async () => {
  const client = await clusterWith({ t: 1 })
  await send(client, 't', at(...Array.from({ length: 50 }, (_, n) => START + (n - 50) * 60 * HOUR)))
  const status = await started(client, counting()).until(({ read }) => read === 50)
  expect(status).toMatchObject({ written: 49, findings: [] })
})

it.each([
  ['MINUTE', 150],
  ['DAY', 0],
])('an unsorted file by the %s loses at most its first day', async (unit, late) => {
  const client = await clusterWith({ t: 1 })
  const day = (n: number) =>
    [1_439, ...Array(150).keys()].map((minute) => n * 24 * HOUR + minute * MINUTE)
  await send(client, 't', at(-1, ...day(0), ...day(1), ...day(2)))
  const { status } = await printed(client, counting(BOUNDED).replace('MINUTE', unit))
  expect(status.late).toBe(late)
  expect(status.warning?.includes('suspect') ?? false).toBe(late > 0)
})

it('a query that is stuck in the future says so, and its remedy works', async () => {
  const client = await clusterWith({ t: 1 })
  const now = Date.now()
  const script = (setting: string, options = '') => `${setting}; ${counting(options)};
    INSERT INTO sorted SELECT epoch_ms(ts) - ${now} AS ms FROM t ORDER BY ts`
  await send(client, 't', at(START, START + 3 * HOUR, START + 3 * HOUR + 6 * SECOND))
  // This is how a release before 0.7.0 has read them.
  const before = started(client, script("SET 'ottla.max-ahead' = '1 d'"))
  await before.until(({ read, lag }) => read === 3 && lag === 0)
  await before.stop()
  await send(client, 't', at(now - 10 * MINUTE))
  const stuck = started(client, script(''))
  const [finding] = alerts(await stuck.until(({ late }) => late === 1))
  await stuck.stop()
  const [remedy = ''] = /SET '\S+' = '.*?'/.exec(String(finding?.choices)) ?? []
  await send(client, 't', at(now + 1, now + 1))
  const mended = started(client, script(remedy))
  expect(await mended.until(({ read, lag }) => read === 6 && lag === 0)).toMatchObject({
    late: 1,
    findings: [{ kind: 'advice' }],
  })
  await mended.stop()
  await send(client, 't', at(now + 1))
  expect((await printed(client, script(remedy, BOUNDED))).status.late).toBe(1)
  expect((await valuesIn(client)).sort()).toEqual(['1', '2', '3'])
  expect((await valuesIn(client, 'sorted')).slice(2, 5)).toEqual(['1', '1', '1'])
})

it('a large share of late records alerts, and stragglers do not', async () => {
  const client = await clusterWith({ t: 1 })
  await send(
    client,
    't',
    at(...Array.from({ length: 300 }, (_, n) => (n % 20 === 19 ? 0 : 2 * MINUTE))),
  )
  const run = started(client, counting())
  expect(alerts(await run.until(({ late }) => late === 15))).toEqual([])
  await send(client, 't', at(...Array(50).fill(0)))
  expect(alerts(await run.until(({ late }) => late === 65))).toMatchObject([
    { kind: 'missing-rows' },
  ])
})

it('a silent partition alerts while others go on, and until it speaks', async () => {
  const client = await clusterWith({ t: 2 })
  hurry(client, 20)
  await send(client, 't', at(0, 2 * MINUTE))
  const run = started(client, counting())
  expect(alerts(await run.until((status) => alerts(status).length > 0))).toMatchObject([
    { subject: 't-1' },
  ])
  await send(client, 't', at(2 * MINUTE), 1)
  expect(alerts(await run.until(({ written }) => written === 1))).toEqual([])
})

it('a table that holds its stream alerts', async () => {
  const client = await clusterWith({ t: 1, rates: 1 })
  hurry(client, 20)
  await send(client, 't', [order('usd', 100)])
  let alert: string | undefined
  started(client, joining('1 min'), {
    onStatus: (status) => {
      alert ??= alerts(status)[0]?.text
    },
  })
  let ts = 0
  const write = () => send(client, 'rates', [{ k: 'usd', ts: ts++ }]).then(() => alert)
  await expect
    .poll(write, { timeout: 30_000 })
    .toMatch(/^t-0 waits at offset 0 .* rates .* A lower/)
})

it.each([
  ['ROWS', ['1', '2', '3', '4']],
  ['RANGE', ['3', '3', '3']],
])('records with equal times are not late for OVER %s', async (frame, expected) => {
  const client = await clusterWith({ t: 1 })
  const run = started(
    client,
    `CREATE TABLE t (ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
    INSERT INTO out SELECT COUNT(*) OVER (ORDER BY ts ${frame} UNBOUNDED PRECEDING) FROM t`,
  )
  await send(client, 't', at(5, 5))
  await run.until(({ read }) => read === 2)
  await send(client, 't', at(5, 4, 6))
  expect(await run.until(({ read }) => read === 5)).toMatchObject({ late: 1 })
  expect(await valuesIn(client)).toEqual(expected)
})

it('a record at a watermark with a delay is late for OVER, as in Flink', async () => {
  const client = await clusterWith({ t: 1 })
  await send(client, 't', at(5_000, 5_000, 4_001, 4_000, 9_000))
  const run = started(
    client,
    `CREATE TABLE t (ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND);
    INSERT INTO out SELECT COUNT(*) OVER (ORDER BY ts ROWS UNBOUNDED PRECEDING) FROM t`,
  )
  expect(await run.until(({ written }) => written >= 3)).toMatchObject({ late: 1, written: 3 })
})

it('PROCTIME() in a view is the time of a window', async () => {
  const client = await clusterWith({ t: 1 })
  await store(client, [recordOf('t', { n: 1 }), recordOf('t', { n: 2 })])
  const script = (
    time: string,
  ) => `CREATE TABLE t (n INT); CREATE VIEW v AS SELECT *, ${time} AS pt FROM t;
    INSERT INTO out SELECT SUM(n) FROM TUMBLE(TABLE v, DESCRIPTOR(pt), INTERVAL '0.1' SECOND) GROUP BY window_end`
  await expect(printed(client, script('now()'))).rejects.toThrow('select PROCTIME() AS pt')
  await started(client, script('PROCTIME()')).until(({ written }) => written === 1)
  expect(await valuesIn(client)).toEqual(['3'])
})
