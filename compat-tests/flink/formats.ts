// Both engines copy a topic from one format to another, and must write the same records.
import { deepStrictEqual, ok } from 'node:assert/strict'
import { check } from '../runner/check.ts'
import type { Engines } from './expressions.ts'
import { ONLY_LAST_CHECKPOINT } from './flink-process.ts'
import { forFlink, ottla, saved } from './ottla-sql.ts'

interface Case {
  readonly what: string
  readonly columns: string
  /** The options of the table that is read, and of the one that is written. */
  readonly from: string
  readonly to: string
  readonly values: readonly (string | object | null)[]
}

const JSON_FORMAT = "'format' = 'json'"
const CSV = "'format' = 'csv'"
const DEBEZIUM = "'format' = 'debezium-json'"
const OWN_CSV = String.raw`${CSV}, 'csv.field-delimiter' = '\t', 'csv.quote-character' = '''',
  'csv.escape-character' = '\', 'csv.null-literal' = 'n/a', 'csv.array-element-delimiter' = '|',
  'csv.allow-comments' = 'true'`
const TYPES = `id INT, s STRING, d DECIMAL(10, 2), f DOUBLE, b BOOLEAN, y BYTES, born DATE, opens TIME,
  ts TIMESTAMP(3), z TIMESTAMP_LTZ(3), a ARRAY<INT>, r ROW<n INT, s STRING>`
const TEXTS = 'id INT, s STRING, a ARRAY<STRING>'
const TYPED = [
  '1,a,100.00,1.5,true,aGk=,2026-01-02,03:04:05,2026-01-02 03:04:05.12,2026-01-02 03:04:05Z,1;2,3;x',
  ' -2 ,"b,""c""\nd",-0.05,NaN,FALSE,+/8=,1969-12-31,23:59:59,"2026-01-02 00:00:00",,7,4;y z\r\n',
  // Flink would read an empty BOOLEAN as false.
  '3,,,,true,,,,,,,',
]
const WORDS = [
  'a',
  '',
  null,
  ' b ',
  'a,b',
  "it's",
  'q"q',
  'a\\b',
  'x\ty',
  'l\nm',
  'é',
  'w'.repeat(25),
].map((s, id) => ({ id, s, a: ['p', 'q r'] }))

const ITEMS = 'id INT, name STRING, price DECIMAL(10, 2), made TIMESTAMP(3)'
const item = (id: number, name: string | null) => ({
  id,
  name,
  price: 1.25,
  made: '2026-01-02 03:04:05.1',
})
const EVENTS = [
  { before: null, after: item(1, 'a'), op: 'r' },
  { before: null, after: item(2, null), op: 'c' },
  { before: item(1, 'a'), after: item(1, 'b'), op: 'u' },
  { before: item(2, null), after: null, op: 'd' },
]

const CASES: readonly Case[] = [
  { what: 'csv is read in all types', columns: TYPES, from: CSV, to: JSON_FORMAT, values: TYPED },
  { what: 'csv is written in all types', columns: TYPES, from: CSV, to: CSV, values: TYPED },
  {
    what: 'csv is quoted, also in keys',
    columns: TEXTS,
    from: JSON_FORMAT,
    to: `${CSV}, 'key.format' = 'csv', 'key.fields' = 'id;s'`,
    values: WORDS,
  },
  {
    what: 'csv is written with options',
    columns: TEXTS,
    from: JSON_FORMAT,
    to: OWN_CSV,
    values: WORDS,
  },
  {
    what: 'csv is read with options',
    columns: TEXTS,
    from: OWN_CSV,
    to: JSON_FORMAT,
    values: ["1\t'a\t''b'\tp|n/a", '# only this', '# first\nn/a\tn/a\tp', '3\ta\\\tb\\n\\\\\t"p"'],
  },
  {
    what: 'csv is read without quotes, and with errors',
    columns: TEXTS,
    from: `${CSV}, 'csv.disable-quote-character' = 'true', 'csv.ignore-parse-errors' = 'true'`,
    to: JSON_FORMAT,
    values: ['1,"a,b"', 'x, b ,c', '2.5,b,c', '3', '4,a,b,', '5,a,b,c'],
  },
  {
    what: 'rows are written as debezium-json',
    columns: ITEMS,
    from: JSON_FORMAT,
    to: DEBEZIUM,
    values: [item(1, null)],
  },
  {
    what: 'debezium-json is read and written',
    columns: ITEMS,
    from: DEBEZIUM,
    to: DEBEZIUM,
    values: [...EVENTS, null],
  },
  {
    what: 'debezium-json with its schema becomes upserts',
    columns: `${ITEMS}, PRIMARY KEY (id) NOT ENFORCED`,
    from: `${DEBEZIUM}, 'debezium-json.schema-include' = 'true'`,
    to: JSON_FORMAT,
    values: EVENTS.map((payload) => ({ schema: { type: 'struct', fields: [] }, payload })),
  },
]

export async function compareFormats({ flink, servers, topics }: Engines): Promise<void> {
  for (const [index, { what, columns, from, to, values }] of CASES.entries()) {
    await check('transactions', what, async () => {
      const topic = `format_${index}`
      const [ours, flinks] = [`${topic}_ottla`, `${topic}_flink`]
      for (const name of [topic, ours, flinks]) await topics.create(name)
      const texts = values.map((each) =>
        typeof each === 'string' ? each : each && JSON.stringify(each),
      )
      await topics.send(texts.map((value) => ({ topic, partition: 0, value })))
      const script = (target: string) => `${ONLY_LAST_CHECKPOINT}
        CREATE TABLE ${topic} (${columns}) WITH (${from}, 'scan.bounded.mode' = 'latest-offset');
        CREATE TABLE ${target} (${columns}) WITH (${to});
        INSERT INTO ${target} SELECT * FROM ${topic};`
      await ottla(servers, 'sql', '-f', saved(ours, script(ours)))
      await flink.run((await forFlink(servers, flinks, script(flinks))).script)
      // JSON may spell a number in several ways.
      const written = async (name: string) =>
        (await topics.records(name)).map(({ key, value }) => [
          key,
          to.startsWith(CSV) ? value : JSON.parse(value ?? 'null'),
        ])
      const expected = await written(flinks)
      ok(expected.length > 0, 'Flink has written no records')
      deepStrictEqual(await written(ours), expected)
    })
  }
}
