import { deepEqual, equal, match } from 'node:assert/strict'
import { type Checks, field, type Scene, struct } from './harness.ts'

/** The type of a column, a value in JSON, and its text in the table or why it is refused. */
type Case = readonly [type: string, json: string, outcome: string | RegExp]

const PLAIN: readonly Case[] = [
  ['bigint', '9223372036854775807', '9223372036854775807'],
  ['bigint', '9223372036854775808', /out of range/],
  ['int', '1.0e2', '100'],
  ['int', '1.5', /not a whole number/],
  ['numeric', '0.10000000000000000000000000010', '0.10000000000000000000000000010'],
  ['numeric(5,2)', '1.2300', '1.23'],
  ['numeric(5,2)', '1.235', /rounded/],
  ['numeric(5,2)', '1000', /too large/],
  ['numeric(3,-2)', '150', /rounded/],
  ['price', '1.005', /rounded/],
  ['price', '-1', /check constraint/],
  ['price[]', '[1.005]', /rounded/],
  ['money', '-12.3', '-$12.30'],
  ['money', '0.001', /rounded/],
  ['real', '0.1', '0.1'],
  ['real', '16777217', /rounded/],
  ['float8', '0.30000000000000004', '0.30000000000000004'],
  ['float8', '9007199254740993', /rounded/],
  ['float8', '"-Infinity"', '-Infinity'],
  ['text', String.raw`"NULL \"a\", {b} \\ \n 😀"`, 'NULL "a", {b} \\ \n 😀'],
  ['text', String.raw`"a\",\"b"`, 'a","b'],
  ['text', String.raw`"a\\b"`, 'a\\b'],
  ['text', String.raw`"a\u0000"`, /NUL/],
  ['text', String.raw`"\ud83d"`, /surrogate/],
  ['varchar(2)', '"😀😀"', '😀😀'],
  ['varchar(2)', '"ab "', /more than 2 characters/],
  ['char(3)', '"ab"', 'ab '],
  ['name', `"${'x'.repeat(64)}"`, /63 bytes/],
  ['bytea', '"AP8="', '\\x00ff'],
  ['bytea', '"not base64"', /base64/],
  ['jsonb', '{"a":[12345678901234567890.10]}', '{"a": [12345678901234567890.10]}'],
  ['jsonb', String.raw`{"a":"\u0000"}`, /Unicode/],
  ['json', '"text"', '"text"'],
  ['uuid', '"A0EEBC999C0B4EF8BB6D6BB9BD380A11"', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'],
  ['mood', '"angry"', /invalid input value for enum/],
  ['inet', '"x"', /invalid input syntax/],
  ['regclass', '"nowhere"', /does not exist/],
  ['bit(3)', '"10"', /does not have 3 bits/],
  ['box', '"(1,2),(0,0)"', '(1,2),(0,0)'],
  ['int[]', '[[1,null],[3,4]]', '{{1,NULL},{3,4}}'],
  ['int[]', '[3000000000]', /out of range/],
  [
    'text[]',
    String.raw`["a,b","q\"\\",null,"NULL",""]`,
    String.raw`{"a,b","q\"\\",NULL,"NULL",""}`,
  ],
  ['varchar(1)[]', '["ab"]', /more than 1/],
  ['date', '"-0043-03-15"', '0044-03-15 BC'],
  ['date', '"2024-01-01T10:00:00"', /lose its time/],
  ['date', '"today"', /ISO 8601/],
  ['date', '"2023-02-29"', /out of range/],
  ['timestamp', '"2024-01-01T00:30:00.123456+02:00"', '2023-12-31 22:30:00.123456'],
  ['timestamp', '1700000000000', /no unit/],
  ['timestamptz', '"+20000-01-01T00:00:00Z"', '20000-01-01 00:00:00+00'],
  ['timestamptz', '"2024-01-01T00:00:00.0000001Z"', /rounded/],
  ['timestamp(0)', '"2024-01-01 00:00:00.5"', /rounded/],
  ['time', '"10:00:00+02"', /lose its zone/],
  ['interval', '"P1Y2M3DT4H5M6.5S"', '1 year 2 mons 3 days 04:05:06.5'],
  ['interval day', '"P1DT1H"', /smaller fields/],
  ['interval day to minute', '"1 day 02:03:00"', '1 day 02:03:00'],
  ['int not null', 'null', /not-null constraint.*Give the column a default/],
]

const OF_SOURCE_TYPES: readonly Case[] = [
  ['numeric(5,2)', '"/4A="', '-1.28'],
  ['numeric(9,0)', '"1234"', '-2658824'],
  ['numeric(5,2)', '"1.28"', /is for decimal\.handling\.mode=precise/],
  ['numeric', '"AQ=="', /has no scale/],
  ['time(3)', '1500', '00:00:01.5'],
  ['timestamp', '-1', '1969-12-31 23:59:59.999999'],
  ['timestamp(3)', '1', '1970-01-01 00:00:00.001'],
  ['timestamp', '-9223372036832400000', '-infinity'],
]

const OF_DEBEZIUM: readonly Case[] = [
  ['numeric(5,2)', '"/4A="', /has no scale.*column\.types\.match\.source/],
  ['numeric(5,2)[]', '["/4A="]', /has no scale/],
  ['money', '"/4A="', /has no scale/],
  ['numeric(6,2)', '"1234"', '1234.00'],
  ['numeric(5,2)', '"1.28"', '1.28'],
  ['numeric', '{"scale":3,"value":"AQ=="}', '0.001'],
  ['numeric', '"AQ=="', /decimal\.handling\.mode=string/],
  ['date', '-1', '1969-12-31'],
  ['time(3)', '1500', /has no unit/],
  ['timestamp', '1700000000000', /has no unit.*isostring/],
  ['timestamp', '"2024-01-01T00:00:00Z"', '2024-01-01 00:00:00'],
  ['interval', '-90000000001', '-1 days -01:00:00.000001'],
  ['jsonb', String.raw`"{\"a\": 1}"`, '{"a": 1}'],
  ['bit(10)', '"AwI="', '1000000011'],
  ['point', '{"x":1.5,"y":-2,"wkb":"","srid":null}', '(1.5,-2)'],
  ['path', '{"wkb":"AQIAAAD/////"}', /form of that shape/],
]

const plain = (text: string) => JSON.stringify({ v: text })
const typed = (name: string, v: number | string) => {
  const type = typeof v === 'string' ? 'string' : name.endsWith('stamp') ? 'int64' : 'int32'
  return JSON.stringify(struct([field('v', type, { name })], { v }))
}
const CONNECT = 'org.apache.kafka.connect.data'

/** These have whole records. */
const IN_NEW_YORK: readonly Case[] = [
  ['timestamp', typed(`${CONNECT}.Timestamp`, 1), '1969-12-31 19:00:00.001'],
  ['timestamptz', typed(`${CONNECT}.Timestamp`, 0), '1970-01-01 00:00:00+00'],
  ['time', typed(`${CONNECT}.Time`, 0), '19:00:00'],
  ['date', typed(`${CONNECT}.Date`, 0), '1970-01-01'],
  ['timestamp', typed('io.debezium.time.MicroTimestamp', 0), '1970-01-01 00:00:00'],
  [
    'timestamp',
    typed('io.debezium.time.IsoTimestamp', '2024-01-01T00:00:00Z'),
    '2024-01-01 00:00:00',
  ],
  ['timestamp[]', '{"v":["2024-07-01T12:00+02","infinity"]}', '{"2024-07-01 06:00:00",infinity}'],
  ['timestamp', plain('2024-03-10T06:59:59.999999Z'), '2024-03-10 01:59:59.999999'],
  ['timestamp', plain('2024-03-10T02:30:00'), '2024-03-10 02:30:00'],
  ['timestamptz', plain('2024-03-10T02:30:00'), '2024-03-10 07:30:00+00'],
  ['timestamptz', plain('2024-03-10T03:30:00'), '2024-03-10 07:30:00+00'],
  ['timestamptz', plain('2024-11-03T01:30:00'), '2024-11-03 05:30:00+00'],
  ['timestamptz', plain('2024-11-03T02:30:00'), '2024-11-03 07:30:00+00'],
  ['timestamptz', plain('1800-01-01'), '1800-01-01 04:56:02+00'],
  ['timestamptz', plain('2023-02-29'), /out of range/],
]

const IN_INDIA: readonly Case[] = [
  ['timestamp', typed(`${CONNECT}.Timestamp`, 0), '1970-01-01 00:00:00'],
  ['timestamp', plain('-0043-03-15T00:00:00Z'), '0044-03-15 05:30:00 BC'],
  ['timestamptz', typed('io.debezium.time.Timestamp', 0), '1969-12-31 18:30:00+00'],
]

const inRow = (json: string) => `{"v":${json}}`
const inEnvelope = (json: string) => `{"op":"c","source":{},"after":${inRow(json)}}`

async function compare(
  scene: Scene,
  cases: readonly Case[],
  wrap: (json: string) => string,
  config = {},
) {
  await scene.run(`create type mood as enum ('ok');
    create domain price as numeric(5,2) check (value >= 0);
    ${cases.map(([type], at) => `create table t${at} (v ${type})`).join(';')}`)
  const sink = await scene.sink(config, { isTolerant: true })
  await sink.put(...cases.map(([, json], at) => ({ topic: `t${at}`, value: wrap(json) })))
  const messages = sink.dead.map(({ message }) => message)
  for (const [at, [type, json, outcome]] of cases.entries()) {
    const message = messages.find((each) => each.includes(`."t${at}":`))
    const rows = await scene.rows(`select v from t${at}`)
    if (typeof outcome === 'string') {
      deepEqual(rows, [outcome], `${json} into ${type}: ${message ?? rows}`)
      continue
    }
    equal(rows.length, 0, `${json} into ${type} is stored as ${rows}`)
    match(message ?? '', outcome)
    if (type !== 'price') match(message ?? '', /column "v"/)
  }
}

export const valueChecks: Checks = {
  'plain JSON arrives exactly, or is refused with its column': (scene) =>
    compare(scene, PLAIN, inRow),
  'db.timezone turns instants into local times and back, and leaves the rest': (scene) =>
    compare(scene, IN_NEW_YORK, String, {
      'connector.class': 'io.confluent.connect.jdbc.JdbcSinkConnector',
      'db.timezone': 'America/New_York',
    }),
  "use.time.zone does so too, but not with Connect's types": (scene) =>
    compare(scene, IN_INDIA, String, { 'use.time.zone': 'GMT+05:30' }),
  "in Debezium's envelope without a schema, no scale and no unit is guessed": (scene) =>
    compare(scene, OF_DEBEZIUM, inEnvelope),
  'the columns give them, if the user says that they are like those of the source': (scene) =>
    compare(scene, OF_SOURCE_TYPES, inEnvelope, { 'column.types.match.source': 'true' }),
}
