import { expect, it } from 'vitest'
import {
  BOUNDED,
  clusterWith,
  printed,
  recordOf,
  recordsIn,
  SKIPPING,
  send,
  store,
} from './with-query.ts'

it('reads and writes all types as Flink does', async () => {
  const client = await clusterWith({ 'in.put': 1 })
  const value = String.raw`{"i":2.0,"big":9007199254740993,"d":"NaN","f":1.1,"dec":12345678901234567.89,"s":{"a":1},"b":true,"y":"aGk=","day":"2026-01-02","t":"2026-01-02T05:04:05.1239+02:00","z":1500,"a":[1,null],"m":{"x":{"y":"2026-01-02 03:04:05"}},"o'\"d;d":"é"}`
  const headers = [{ key: 'h', value: Buffer.from('v') }]
  await store(client, [{ ...recordOf('in.put', `\ufeff ${value}`, 0, '{"id":7}'), headers }])
  const columns = `i INT, big BIGINT, d DOUBLE, f FLOAT, \`dec\` DECIMAL(30, 2), s STRING, b BOOLEAN, y BYTES,
    \`day\` DATE, t TIMESTAMP(3), z TIMESTAMP_LTZ(3), a ARRAY<INT>, m MAP<STRING, ROW<y TIMESTAMP(3)>>,
    \`o'"d;d\` STRING, k_id INT, h MAP<STRING, BYTES> METADATA FROM 'headers'`
  await printed(
    client,
    `CREATE TABLE source (${columns}) WITH ('connector' = 'kafka', 'topic' = 'in.put', 'format' = 'json',
      'properties.bootstrap.servers' = 'elsewhere', 'key.format' = 'json', 'key.fields' = 'k_id',
      'key.fields-prefix' = 'k_', 'value.fields-include' = 'EXCEPT_KEY', 'scan.bounded.mode' = 'latest-offset');
    CREATE TABLE out (${columns}) WITH ('value.format' = 'json', 'value.json.timestamp-format.standard' = 'ISO-8601',
      'key.format' = 'raw', 'key.fields' = 'k_id', 'value.fields-include' = 'EXCEPT_KEY');
    EXECUTE STATEMENT SET BEGIN INSERT INTO out SELECT * FROM source; END;`,
  )
  await expect.poll(() => recordsIn(client, 'out')).toHaveLength(1)
  const [record] = await recordsIn(client, 'out')
  expect(String(record?.value)).toBe(
    String.raw`{"i":2,"big":9007199254740993,"d":"NaN","f":1.1,"dec":12345678901234567.89,"s":"{\"a\":1}","b":true,"y":"aGk=","day":"2026-01-02","t":"2026-01-02T03:04:05.123","z":"1970-01-01T00:00:01.5Z","a":[1,null],"m":{"x":{"y":"2026-01-02T03:04:05"}},"o'\"d;d":"é"}`,
  )
  expect(record).toMatchObject({ key: Buffer.from([0, 0, 0, 7]), headers })
})

it('a time keeps its zone, however it is written, and a field may be called rowid', async () => {
  const client = await clusterWith({ events: 1, names: 1 })
  const times = ['03:00:00Z', '05:00:00+02:00', '01:00:00-0200', '03:00:00 UTC', '04:00:00 CET']
  const all = [...times, '04:00:00 Europe/Berlin', '03:00:00 Nowhere']
  await send(client, 'names', [{ rowid: 1 }])
  await send(
    client,
    'events',
    all.map((time) => ({ rowid: 1, ts: `2026-01-02 ${time}` })),
  )
  const { rows, status } = await printed(
    client,
    `${SKIPPING} CREATE TABLE events (rowid INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) ${BOUNDED};
    CREATE TABLE names (rowid INT PRIMARY KEY NOT ENFORCED);
    SELECT MAX(e.ts) AS ts, SUM(n.rowid) AS n
    FROM SESSION(TABLE events, DESCRIPTOR(ts), INTERVAL '1' DAY) e JOIN names n ON e.rowid = n.rowid
    GROUP BY window_start, window_end`,
  )
  expect([rows, status.unreadable]).toEqual([[{ ts: '2026-01-02 03:00:00', n: 6 }], 1])
})

it.each([
  ['s.upper()', 'A'],
  ['e.s.upper()', 'A'],
  ['e.to_json().s', 'a'],
])('reads the column that %s is called on', async (call, x) => {
  const client = await clusterWith({ events: 1 })
  await send(client, 'events', [{ s: 'a', n: 1 }])
  const script = `CREATE TABLE events (s STRING, n INT) ${BOUNDED}; SELECT ${call} AS x, n FROM events e`
  expect((await printed(client, script)).rows).toEqual([{ x, n: 1 }])
})

it('headers keep their bytes if a table has them as bytes and as texts', async () => {
  const client = await clusterWith({ events: 1 })
  const headers = [{ key: 'h', value: Buffer.from('text') }]
  await store(client, [{ ...recordOf('events', { n: 1 }), headers }])
  const columns = (first: string) => `n INT, b MAP<STRING, BYTES> METADATA FROM 'headers' ${first},
    s MAP<STRING, STRING> METADATA FROM 'headers'`
  await printed(
    client,
    `CREATE TABLE events (${columns('')}) ${BOUNDED}; CREATE TABLE out (${columns('VIRTUAL')});
    INSERT INTO out SELECT n, map_concat(s, MAP {'both': (encode(s['h']) = b['h'])::VARCHAR}) FROM events`,
  )
  expect(await recordsIn(client, 'out')).toMatchObject([
    { headers: [...headers, { key: 'both', value: Buffer.from('true') }] },
  ])
})

it('unreadable records go to their topic with the reason, and the others go on', async () => {
  const client = await clusterWith({ events: 1 })
  const bad: [unknown, RegExp][] = [
    ['{"n":', /not valid JSON/],
    ['[1]', /not a JSON object/],
    ['', /not a JSON object/],
    ['{"s":"\x1e"}', /not a JSON object/],
    [Buffer.from('{"s":"\xff"}', 'latin1'), /not UTF-8/],
    [Buffer.from([0, 0, 0, 0, 9, 1]), /no schema has the id 9/],
    [{ n: 'x', ts: 1 }, /n is not of the type INT/],
    [{ n: 2 ** 31, ts: 1 }, /n is not/],
    [{ r: 5, ts: 1 }, /r is not of the type ROW/],
    [{ r: { a: [1, 'x'] }, ts: 1 }, /r is not/],
    [{ n: 1 }, /ts is missing or null/],
    [{ n: 1, ts: 'infinity' }, /ts is missing or null/],
    [{ n: 0, ts: 1 }, /inverse cannot be computed/],
    [{ n: 2.5, ts: 1 }, /n has a fraction/],
    [{ n: 1, s: 'x', ts: 1 }, /statement in line 4 fails: Could not convert string 'x'/],
  ]
  const good = (n: number) => ({ n, s: '3', r: null, ts: 1 })
  await send(client, 'events', [good(1), ...bad.map(([value]) => value), null, good(2)])
  const { rows, status } = await printed(
    client,
    `SET 'ottla.unreadable.topic' = 'bad';
    CREATE TABLE events (n INT, s STRING, r ROW<a ARRAY<INT>>, inverse AS 4 / n, ts TIMESTAMP(3),
      at_ BIGINT METADATA FROM 'offset', WATERMARK FOR ts AS ts) ${BOUNDED};
    SELECT at_, inverse FROM events WHERE CAST(s AS INT) = 3`,
  )
  expect(rows).toEqual([
    { at_: 0, inverse: 4 },
    { at_: bad.length + 2, inverse: 2 },
  ])
  expect(status).toMatchObject({ read: bad.length + 3, unreadable: bad.length })
  await expect.poll(() => recordsIn(client, 'bad')).toHaveLength(bad.length)
  for (const [index, { value, headers }] of (await recordsIn(client, 'bad')).entries()) {
    const header = (name: string) => String(headers.find(({ key }) => key.endsWith(name))?.value)
    expect(value).toEqual(recordOf('', bad[index]?.[0]).value)
    expect(header('.offset')).toBe(String(index + 1))
    expect(header('.message')).toMatch(bad[index]?.[1] ?? '')
  }
})

it("expressions have Flink's meaning", async () => {
  const client = await clusterWith({})
  const time = "TIMESTAMP '2026-01-02 03:04:05.678'"
  const cases = {
    '7 / 2': 3,
    "CONCAT('a', CAST(NULL AS STRING))": null,
    "CONCAT('a', CONCAT('b'), 'c')": 'abc',
    'TO_TIMESTAMP_LTZ(1500, 3)': '1970-01-01 00:00:01.5',
    'TO_TIMESTAMP_LTZ(1500000000, 9)': '1970-01-01 00:00:01.5',
    'TO_TIMESTAMP(FROM_UNIXTIME(60))': '1970-01-01 00:01:00',
    "TO_TIMESTAMP('02.01.2026', 'dd.MM.yyyy')": '2026-01-02 00:00:00',
    [`DATE_FORMAT(${time}, 'yyyy-MM-dd''T''HH:mm:ss.SSS %')`]: '2026-01-02T03:04:05.678 %',
    "TO_TIMESTAMP('2026-01-02T03:04Z', 'yyyy-MM-dd''T''HH:mmX')": '2026-01-02 03:04:00',
    "CAST('2026-01-02T05:04:05+02:00' AS TIMESTAMP_LTZ(3))": '2026-01-02 03:04:05',
    "TRY_CAST(CONCAT('x', 'y') AS TIMESTAMP_LTZ(3))": null,
    "UNIX_TIMESTAMP('1970-01-01 00:01:00')": 60,
    [`TIMESTAMPDIFF(MINUTE, ${time}, TIMESTAMPADD(HOUR, 2, ${time}))`]: 120,
    [`FLOOR(${time} TO HOUR) + INTERVAL '120' MINUTE(3)`]: '2026-01-02 05:00:00',
    'FLOOR(2.5)': 2,
    [`JSON_VALUE('{"a":"x"}', 'lax $.a')`]: 'x',
    "REGEXP_EXTRACT('ab', 'c(.)', 1)": null,
    "REGEXP_REPLACE('aba', 'a', '')": 'b',
    "SPLIT_INDEX('a/b', '/', 1)": 'b',
    "CAST(ARRAY['1'] AS ARRAY<INT>)": [1],
    '(SELECT LAST_VALUE(x) FROM (VALUES (1), (2), (NULL)) AS t(x))': 2,
  }
  const { rows } = await printed(client, `SELECT ${Object.keys(cases).join(', ')}`)
  const named = Object.values(cases).map((value, index) => [`EXPR$${index}`, value])
  expect(rows).toEqual([Object.fromEntries(named)])
})

it('the format raw reads the whole value as one column', async () => {
  const client = await clusterWith({ t: 1 })
  await send(client, 't', [Buffer.of(0, 0, 1, 2), Buffer.of(1)])
  const { rows, status } = await printed(
    client,
    `${SKIPPING} CREATE TABLE t (n INT) ${BOUNDED.replace(')', ", 'format' = 'raw')")}; SELECT n FROM t`,
  )
  expect(rows).toEqual([{ n: 258 }])
  expect(status.lastUnreadable).toMatch('does not fit its column')
})
