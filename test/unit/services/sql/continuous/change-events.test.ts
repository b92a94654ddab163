import { expect, it, onTestFinished } from 'vitest'
import type { RecordToSend } from '../../../../../src/client/producer.ts'
import { Batch } from '../../../../../src/services/sql/continuous/input/batch.ts'
import { untilEnd } from '../../../../../src/services/sql/continuous/input/fetcher.ts'
import { RecordParser } from '../../../../../src/services/sql/continuous/input/record-parser.ts'
import { Stream } from '../../../../../src/services/sql/continuous/input/stream.ts'
import { Binder } from '../../../../../src/services/sql/continuous/plan/binder.ts'
import { declareTable } from '../../../../../src/services/sql/continuous/plan/declare-table.ts'
import { RECORD } from '../../../../../src/services/sql/continuous/plan/relation.ts'
import { settingsOf } from '../../../../../src/services/sql/continuous/plan/settings.ts'
import { sinkOf } from '../../../../../src/services/sql/continuous/plan/sink.ts'
import { topicTable } from '../../../../../src/services/sql/continuous/plan/topic-table.ts'
import { Workspace } from '../../../../../src/services/sql/continuous/workspace.ts'
import { parseScript } from '../../../../../src/services/sql/script/parse-script.ts'
import type { SchemaFinder } from '../../../../../src/services/sql/topics/schema-finder.ts'
import { TopicDecoder } from '../../../../../src/services/sql/topics/topic-decoder.ts'
import { enveloped, event, ROW, SENT } from '../connect-records.ts'
import { BOUNDED, clusterWith, printed, recordOf, SKIPPING, send, store } from './with-query.ts'

const DEBEZIUM = "'format' = 'debezium-json'"
const KEYED = 'id INT PRIMARY KEY NOT ENFORCED, note STRING'
const PLACEHOLDER = '__debezium_unavailable_value'

const named = (name: string) => ({ 'connect.name': `io.debezium.${name}` })
const record = (name: string, fields: object) => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
})
const AVRO_ROW = record('Value', {
  made: { type: 'long', ...named('time.MicroTimestamp') },
  ratio: {
    ...record('Ratio', { scale: 'int', value: 'bytes' }),
    ...named('data.VariableScaleDecimal'),
  },
})
const AVRO = record('Event', { before: ['null', AVRO_ROW], after: ['null', 'Value'], op: 'string' })
const SCHEMAS: SchemaFinder = {
  refresh: async () => {},
  withId: async () => ({ schemaType: 'AVRO', schema: JSON.stringify(AVRO), references: [] }),
  latest: async () => undefined,
}

async function parsed(text: string) {
  const script = parseScript(text)
  const workspace = await Workspace.open()
  onTestFinished(() => workspace.close())
  const [table] = script.tables.map((each) => topicTable(script.sql, each, settingsOf(script)))
  return { script, workspace, table }
}

/** What the view of a stream shows: for each row its offset, weight and columns. */
async function streamed(columns: string, options: string, records: readonly RecordToSend[]) {
  const client = await clusterWith({ items: 1 })
  await store(client, records)
  const { script, workspace, table } = await parsed(
    `CREATE TABLE items (${columns}) WITH (${options}, 'scan.bounded.mode' = 'latest-offset')`,
  )
  const source = await declareTable(new Binder(workspace, script, false), table!, 'shown')
  const parser = new RecordParser(workspace, source, new TopicDecoder(SCHEMAS, 'items'), undefined)
  const stream = new Stream(workspace, source, parser, 0, {
    paneMs: 0,
    windowMs: 0,
    maxAheadMs: Infinity,
  })
  await stream.create()
  await stream.start(client, { topicId: '', partitionCount: 1 }, undefined, true, () => {})
  const partition = stream.partitions[0]!
  partition.endReplay()
  const [rows, reasons]: [string[], string[]] = [[], []]
  const shown = table?.columns.map(({ name }) => `${name}::VARCHAR`)
  for await (const _ of untilEnd(client, [partition.feed], { maxBytes: 2 ** 20 })) {
    const batch = new Batch([partition.feed], 2 ** 20, parser.needsRecords)
    if (batch.count === 0) continue
    await stream.load(batch, 2e12, undefined)
    const query = `SELECT concat_ws(' ', ${RECORD}.offset::INT, ${RECORD}.weight::INT, ${shown}) FROM shown`
    rows.push(...(await workspace.database.rows(query)).map(String))
    reasons.push(...batch.unreadable.map(([, reason]) => reason))
    await stream.unload()
  }
  return { rows, reasons, time: partition.watermark, warning: parser.findings[0]?.text }
}

it.each([
  [DEBEZIUM, event('r', null, SENT)],
  ["'format' = 'json'", enveloped(1, ROW, SENT)],
])('with %s, logical types are read by the embedded schema', async (format, record) => {
  const columns = `price DECIMAL(10, 2), ratio DOUBLE, days ARRAY<DATE>, made TIMESTAMP(6),
    opens TIME, iso DATE, zoned TIME, data BYTES`
  const row =
    '-26588.24 1.234 [2026-01-02, NULL] 2026-01-02 03:04:05.123456 01:00:00 2026-01-02 10:00:00 hi'
  expect(await streamed(columns, format, [record, record])).toMatchObject({
    rows: [`0 1 ${row}`, `1 1 ${row}`],
    reasons: [],
  })
  expect((await streamed('made BIGINT', format, [record])).rows).toEqual([`0 1 ${SENT.made}`])
})

it('a table that declares the payload reads the envelope as it is', async () => {
  const columns = 'payload ROW<price STRING>, other INT'
  const { rows } = await streamed(columns, "'format' = 'json'", [enveloped(1, ROW, SENT)])
  expect(rows).toEqual(["0 1 {'price': 1234}"])
})

it("reads Debezium's types in Avro", async () => {
  const value = Buffer.from([0, 0, 0, 0, 1, 0, 2, 14, 2, 2, 0xf1, 2, 0x63])
  const format = "'format' = 'debezium-avro-confluent'"
  const { rows } = await streamed('made TIMESTAMP, ratio DOUBLE', format, [
    recordOf('items', value),
  ])
  expect(rows).toEqual(['0 1 1970-01-01 00:00:00.000007 -1.5'])
})

it('without a schema, a value that can be read in two ways is unreadable', async () => {
  const events = [{ price: '1234' }, { made: 5 }, { price: '12.5', born: 1 }].map((row) =>
    recordOf('items', { op: 'u', before: row, after: row }),
  )
  const columns = 'price DOUBLE, made TIMESTAMP, born DATE'
  const { rows, reasons } = await streamed(columns, DEBEZIUM, [...events, recordOf('items', {})])
  expect(rows).toEqual(['2 -1 12.5 1970-01-02', '2 1 12.5 1970-01-02'])
  expect(reasons).toEqual(
    [/base64/, /unknown unit/, /no change event/].map((each) => expect.stringMatching(each)),
  )
})

const CHANGES = [
  event('c', null, { id: 1, note: 'default' }, { null: ['note'] }),
  event('u', { id: 1, note: 'default' }, { id: 1, note: 'b' }, { beforeNull: ['note'] }),
  event('u', { id: 1, note: 'b' }, { id: 2, note: 'b' }),
  event('d', { id: 2, note: 'b' }, null),
  enveloped(2, ROW, null),
]

it.each([
  ['id INT, note STRING', '0 1 1,1 -1 1,1 1 1 b,2 -1 1 b,2 1 2 b,3 -1 2 b'],
  [KEYED, '0 1 1,1 1 1 b,2 -1 1,2 1 2 b,3 -1 2,4 -1 2'],
])('the events of (%s) are rows with weights', async (columns, expected) => {
  const found = await streamed(columns, DEBEZIUM, CHANGES)
  expect(found).toMatchObject({ rows: expected.split(','), reasons: [], warning: undefined })
})

it('a tombstone of upsert-kafka needs its key, and no time', async () => {
  const columns = 'id INT PRIMARY KEY NOT ENFORCED, ts TIMESTAMP(3), WATERMARK FOR ts AS ts'
  const found = await streamed(columns, "'connector' = 'upsert-kafka'", [
    recordOf('items', { ts: 1000 }, 0, '7'),
    recordOf('items', null, 0, '7'),
    recordOf('items', null, 0, '{"other":7}'),
  ])
  expect(found).toMatchObject({
    rows: ['0 1 7 1970-01-01 00:00:01', '1 -1 7'],
    reasons: [expect.stringMatching(/lacks the columns of the PRIMARY KEY/)],
    time: 1000,
  })
})

it.each([
  [/offset 0 .* updates .* PRIMARY KEY, or set REPLICA IDENTITY FULL/, event('u', null, { id: 1 })],
  [/deletes a row without/, event('d', { id: 1, note: '' }, null, { beforeOnly: ['id'] })],
  [/truncates/, event('t', null, null)],
  [
    /repeats rows/,
    recordOf('items', { op: 'r', after: { id: 1, note: '' }, source: { snapshot: 'incremental' } }),
  ],
])('fails with %s, unless errors are ignored', async (message, record) => {
  await expect(streamed('id INT, note STRING', DEBEZIUM, [record])).rejects.toThrow(message)
  const options = `${DEBEZIUM}, 'debezium-json.ignore-parse-errors' = 'true'`
  const { rows, reasons } = await streamed('id INT, note STRING', options, [record])
  expect([rows.length, reasons.length]).toEqual([0, 1])
})

it.each([
  [/only its key/, event('d', { id: 1, note: '' }, null)],
  [/could not convert/, event('c', null, { id: 1, note: '' }, { unconverted: ['note'] })],
])('fails with %s, or warns if errors are ignored', async (message, record) => {
  await expect(streamed('id INT, note STRING', DEBEZIUM, [record])).rejects.toThrow(message)
  const options = `${DEBEZIUM}, 'debezium-json.ignore-parse-errors' = 'true'`
  expect((await streamed('id INT, note STRING', options, [record])).warning).toMatch(message)
})

it('a joined table follows the events, and a placeholder counts only where it is used', async () => {
  const client = await clusterWith({ items: 1, orders: 1 })
  await send(
    client,
    'orders',
    [1, 2, 3, 4, 5].map((id) => ({ id })),
  )
  await store(client, [
    ...CHANGES,
    event('r', null, { id: 3, note: 'c' }),
    event('d', { id: 3, note: '' }, null, { beforeOnly: ['id'] }),
    event('u', null, { id: 4, note: PLACEHOLDER }),
    event('u', null, { id: 5, note: null }, { unchanged: ['note'] }),
  ])
  const joined = (columns: string) =>
    printed(
      client,
      `${SKIPPING} CREATE TABLE orders (id INT) ${BOUNDED};
      CREATE TABLE items (${KEYED}, loud AS UPPER(note), ts TIMESTAMP(3) METADATA FROM 'value.source.timestamp')
        WITH (${DEBEZIUM}, 'debezium-json.schema-include' = 'true');
      SELECT ${columns} FROM orders JOIN items USING (id)`,
    )
  expect((await joined('id, ts')).rows).toEqual(
    [4, 5].map((id) => ({ id, ts: '2026-01-02 03:04:05' })),
  )
  expect((await joined('loud')).status).toMatchObject({
    unreadable: 2,
    lastUnreadable: expect.stringMatching(/unchanged value of note/),
  })
})

async function written(text: string) {
  const { script, workspace, table } = await parsed(`${text} SELECT 1`)
  const query = "FROM (VALUES ('a', 1, '+U'), ('a', 1, '-D')) AS changes(op, id, kind)"
  const results = (await workspace.columnsOf(query)).slice(0, -1)
  const sink = sinkOf(script.sql, script.statements[0]!, table, results, true)
  const rows = await workspace.database.rows(sink.select(query))
  return [sink.keyColumns, ...rows.map(([value, key]) => `${key} ${value}`)]
}

it('writes changes as upserts, as events, or with their kind', async () => {
  const row = '{"op":"a","id":1}'
  expect(await written('')).toEqual([
    undefined,
    'null {"op":"+U","op0":"a","id":1}',
    'null {"op":"-D","op0":"a","id":1}',
  ])
  const refusal = await written('INSERT INTO out').catch(String)
  const [, keyed, events] = String(refusal).replace('…', 'id').split('\n')
  expect(await written(`${keyed} INSERT INTO out`)).toEqual([
    [1],
    `{"id":1} ${row}`,
    '{"id":1} null',
  ])
  expect(await written(`${events} INSERT INTO out`)).toEqual([
    undefined,
    `null {"before":null,"after":${row},"op":"c"}`,
    `null {"before":${row},"after":null,"op":"d"}`,
  ])
})
