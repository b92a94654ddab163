import { describe, expect, it } from 'vitest'
import { Asking } from './asking.ts'

const sql = new Asking()
const FIELDS = `columns(lambda c: c not in ('key', 'partition', 'offset', 'timestamp', '_timestamp', 'headers'))`

let topics = 0
async function fieldsOf(...values: (string | Buffer | null)[]) {
  const topic = `t${topics++}`
  await sql.broker.produce(
    topic,
    values.map((value) => ({ value })),
  )
  return sql.ask(`select ${FIELDS} from ${topic}`)
}

describe('JSON', () => {
  it('has the columns of the record beside its fields', async () => {
    const record = { key: 'k', value: '{"a":1}', timestamp: 1_700_000_000_123, headers: { h: 'ä' } }
    await sql.broker.produce('plain', [record, { value: null, timestamp: 1_000 }])
    const { types, rows, notices } = await sql.ask('from plain')
    expect(types).toEqual({
      a: 'BIGINT',
      key: 'VARCHAR',
      partition: 'INTEGER',
      offset: 'BIGINT',
      timestamp: 'TIMESTAMP WITH TIME ZONE',
      headers: 'MAP(VARCHAR, VARCHAR)',
    })
    expect(rows).toEqual([
      [1, 'k', 0, 0, '2023-11-14T22:13:20.123Z', { h: 'ä' }],
      [null, null, 0, 1, '1970-01-01T00:00:01Z', {}],
    ])
    expect(notices).toEqual([])
    expect(await sql.rows(`select value->>'a', value is null from plain`)).toEqual([
      ['1', false],
      [null, true],
    ])
  })

  it('has a type that fits all records, and loses no digit', async () => {
    const { types, rows, notices } = await fieldsOf(
      '{"n":1,"id":9007199254740993,"huge":1,"mixed":1,"o":{"x":[1]},"both":9007199254740993}',
      '\ufeff {"n":2.5, "id":-9223372036854775808,\n"huge":18446744073709551616,"mixed":"1"}',
      '{"late":"\\u00e4\\ud83d\\ude00","o":{"x":[null,0.5],"y":true},"both":0.5,"never":null}',
    )
    expect(types).toMatchObject({
      n: 'DOUBLE',
      id: 'BIGINT',
      huge: 'HUGEINT',
      mixed: 'JSON',
      o: 'STRUCT("x" DOUBLE[], "y" BOOLEAN)',
      both: 'JSON',
      late: 'VARCHAR',
    })
    expect(rows).toEqual([
      [1, '9007199254740993', 1, 1, { x: [1], y: null }, '9007199254740993', null, null],
      [2.5, '-9223372036854775808', '18446744073709551616', '1', null, null, null, null],
      [null, null, null, null, { x: [null, 0.5], y: true }, 0.5, 'ä😀', null],
    ])
    expect(notices.join('\n')).toMatch(
      /"mixed" has BIGINT and VARCHAR.*\n.*"both" has BIGINT and DOUBLE/,
    )
  })

  it('has the fields of a value with a text that was cut within an emoji', async () => {
    const value = JSON.stringify({ n: 1, text: `ä\\ud83d 😀${'😀'.slice(0, 1)}` })
    expect((await fieldsOf(value)).rows).toEqual([[1, 'ä\\ud83d 😀\ufffd']])
  })

  it('keeps fields apart, whatever their names', async () => {
    const value = String.raw`{"ID":1,"id":2,"id_1":3,"timestamp":4,"":5,"a\u0000":6,"x\"'); --":7,
      "__proto__":8,"value":9,"in":{"a":1,"A":2,"__proto__":3}}`
    const { types, rows, notices } = await fieldsOf(value)
    const names = [
      'ID_2',
      'id',
      'id_1',
      'timestamp_1',
      '_',
      'a_',
      `x"'); --`,
      '__proto__',
      'value',
      'in',
    ]
    expect(Object.keys(types)).toEqual(names)
    expect(JSON.stringify(rows)).toBe('[[1,2,3,4,5,6,7,8,9,{"a":1,"A":2,"__proto__":3}]]')
    expect(notices.join()).toContain('the field "timestamp" is the column timestamp_1')
    const named = `select ID_2, timestamp_1, value, value_1->>'ID' from t${topics - 1}`
    expect(await sql.rows(named)).toEqual([[1, 4, 9, '1']])
  })

  it('counts values without fields, which leave no trace in the types', async () => {
    const { types, rows, notices } = await fieldsOf('{"a":1}', '{"a":"x","b":', '[1]', '', null)
    expect(types).toEqual({ a: 'BIGINT', value: 'VARCHAR' })
    expect(rows).toEqual([
      [1, '{"a":1}'],
      [null, '{"a":"x","b":'],
      [null, '[1]'],
      [null, ''],
      [null, null],
    ])
    expect(notices).toEqual([
      expect.stringContaining(
        '2 records have a value that is not JSON (first at partition 0, offset 1)',
      ),
      expect.stringContaining('1 record has a value that is not an object'),
    ])
  })

  it.each([
    ['BIGINT', ['1', '2'], [1, 2]],
    ['VARCHAR[]', ['["a"]', '[]'], [['a'], []]],
    ['VARCHAR', ['a b', '1.50', '"q"'], ['a b', '1.50', '"q"']],
    ['BLOB', [Buffer.of(255, 30), 'a'], ['\\xFF\\x1E', 'a']],
  ])('has values that are no objects in one column: %s', async (type, values, expected) => {
    const { types, rows, notices } = await fieldsOf(...values)
    expect([types, rows.map(([value]) => value), notices]).toEqual([{ value: type }, expected, []])
  })

  it('has binary keys and repeated headers', async () => {
    const headers = { h: ['first', Buffer.of(0, 255)] }
    await sql.broker.produce('keys', [
      { key: Buffer.of(0, 0, 0, 7), value: '{}', headers },
      { key: '', value: '{}' },
    ])
    const { rows, notices } = await sql.ask(`select key, headers['h'] from keys`)
    expect(rows).toEqual([
      ['\\x00\\x00\\x00\\x07', '\\x00\\xFF'],
      ['', null],
    ])
    expect(notices).toEqual([expect.stringContaining('1 record has a header more than once')])
  })

  it('has any field that is named, among more than there may be columns', async () => {
    const wide = Object.fromEntries(Array.from({ length: 1_100 }, (_, at) => [`f${at}`, at]))
    await sql.broker.produce('wide', [{ value: { map: wide, ...wide } }])
    expect(await sql.rows('select f1099, map.f1099 from wide')).toEqual([[1099, 1099]])
  })

  it('of an empty topic has the fields that are asked for', async () => {
    await sql.broker.createTopics(['empty'])
    expect(await sql.rows('select count(*), sum(e.amount), max(city) from empty e')).toEqual([
      [0, null, null],
    ])
    const joined = `select * exclude (a) from empty join (select 1 as id) using (id) where b.c = 'x'`
    expect(await sql.rows(joined)).toEqual([])
  })
})

describe('with a schema', () => {
  const record = (...fields: [string, unknown][]) => ({
    type: 'record',
    name: 'R',
    fields: fields.map(([name, type]) => ({
      name,
      type,
      ...(Array.isArray(type) && { default: null }),
    })),
  })

  it('Avro has the types of all its versions', async () => {
    const common: [string, unknown][] = [
      ['price', { type: 'bytes', logicalType: 'decimal', precision: 30, scale: 2 }],
      ['at', { type: 'long', logicalType: 'timestamp-micros' }],
      ['day', { type: 'int', logicalType: 'date' }],
      ['raw', 'bytes'],
      ['tags', { type: 'map', values: 'float' }],
      ['next', ['null', 'R']],
    ]
    const value = {
      price: '1234567890123456789012.34',
      at: '1969-12-31T23:59:59.999999Z',
      day: '2024-02-29',
      raw: '\\ÿ',
      tags: { a: 0.1 },
      next: null,
    }
    const { broker } = sql
    await broker.produce('avro', [{ key: 'k', value: { n: 1, ...value } }], {
      keySchema: { schema: '"string"' },
      valueSchema: { schema: record(['n', 'int'], ...common) },
    })
    await broker.produce('avro', [{ value: { n: 2 ** 40, ...value, note: 'new' } }], {
      valueSchema: { schema: record(['n', 'long'], ...common, ['note', ['null', 'string']]) },
    })
    const { types, rows } = await sql.ask(`select key, ${FIELDS} from avro`)
    expect(types).toEqual({
      key: 'VARCHAR',
      n: 'BIGINT',
      price: 'DECIMAL(30,2)',
      at: 'TIMESTAMP WITH TIME ZONE',
      day: 'DATE',
      raw: 'BLOB',
      tags: 'MAP(VARCHAR, FLOAT)',
      next: 'JSON',
      note: 'VARCHAR',
    })
    const same = [value.price, value.at, value.day, '\\x5C\\xFF', { a: 0.1 }, null]
    expect(rows).toEqual([
      ['k', 1, ...same, null],
      [null, 2 ** 40, ...same, 'new'],
    ])

    await broker.produce('avro', [Buffer.of(0, 0, 0, 0, 99, 1), Buffer.of(0, 0, 0, 0, 2, 1)])
    await expect(sql.ask('select count(n) from avro')).rejects.toThrow('no schema has the id 99')
    const counted = await sql.ask('select count(_unreadable), count(n) from avro')
    expect(counted.rows).toEqual([[2, 2]])
    expect(counted.notices).toEqual([expect.stringMatching(/2 records.*no schema has the id 99/)])
  })

  it('Protobuf has zero values, and NULL for what is not set', async () => {
    const schema = `syntax = "proto3";
      import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
      message M {
        enum E { A = 0; B = 1; } message I { sint32 x = 1; }
        uint64 big_id = 1; E e = 2; optional bool o = 3; repeated I list = 4; map<int32, bytes> m = 5;
        google.protobuf.Timestamp at = 6; google.protobuf.StringValue s = 7;
      }`
    const full = {
      big_id: '18446744073709551615',
      e: 'B',
      o: false,
      list: [{ x: -1 }, {}],
      m: { 1: '/w==' },
    }
    const values = [{ ...full, at: '2024-01-02T03:04:05.678Z', s: '' }, {}]
    await sql.broker.produce(
      'proto',
      values.map((value) => ({ value })),
      { valueSchema: { type: 'PROTOBUF', schema } },
    )
    const { types, rows } = await sql.ask(`select ${FIELDS} from proto`)
    expect(types).toMatchObject({ big_id: 'UBIGINT', list: 'STRUCT("x" INTEGER)[]', s: 'VARCHAR' })
    expect(rows).toEqual([
      [
        full.big_id,
        'B',
        false,
        [{ x: -1 }, { x: 0 }],
        { 1: '\\xFF' },
        '2024-01-02T03:04:05.678Z',
        '',
      ],
      [0, 'A', null, [], {}, null, null],
    ])
  })

  it('JSON Schema has its properties, and what the records have besides', async () => {
    const schema = { type: 'object', properties: { n: { type: 'number' }, s: { type: 'string' } } }
    await sql.broker.produce('json', [{ value: { n: 1, more: true } }], {
      valueSchema: { type: 'JSON', schema },
    })
    const { types, rows } = await sql.ask(`select ${FIELDS} from json`)
    expect([types, rows]).toEqual([
      { n: 'DOUBLE', s: 'VARCHAR', more: 'BOOLEAN' },
      [[1, null, true]],
    ])
  })
})
