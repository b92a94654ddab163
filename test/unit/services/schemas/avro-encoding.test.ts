import { describe, expect, it } from 'vitest'
import { avro } from '../../../../src/services/schemas/formats/avro.ts'

const parse = (schema: unknown) => avro.parse(JSON.stringify(schema), [])
const hex = (schema: unknown, json: string) => parse(schema).fromJson(json).toString('hex')
const again = (schema: unknown, json: string) =>
  parse(schema).toJson(Buffer.from(hex(schema, json) ?? '', 'hex'))
const record = (name: string, ...fields: object[]) => ({ type: 'record', name, fields })
const logical = (type: string, logicalType: string) => ({ type, logicalType })
const money = { ...logical('bytes', 'decimal'), precision: 5, scale: 2 }
const size = { type: 'enum', name: 'shop.Size', symbols: ['S', 'L'] }

describe('JSON as Avro data', () => {
  it.each([
    ['long', '-64', '7f'],
    ['long', '64', '8001'],
    ['long', '9223372036854775807', 'feffffffffffffffff01'],
    ['string', '"foo"', '06666f6f'],
    [{ type: 'array', items: 'long' }, '[3,27]', '04063600'],
    [['null', 'string'], '"a"', '020261'],
    [['null', 'string'], '{"string":"a"}', '020261'],
    [['null', size], '{"shop.Size":"L"}', '0202'],
    [['int', 'string'], '"1"', '020231'],
    [['int', 'long'], '{"long":1}', '0202'],
    [money, '-1.28', '0280'],
    [money, '1.28', '040080'],
    [{ ...money, type: 'fixed', name: 'F', size: 3 }, '-0.01', 'ffffff'],
    [
      { ...logical('fixed', 'uuid'), name: 'U', size: 16 },
      '"00112233-4455-6677-8899-aabbccddeeff"',
      '00112233445566778899aabbccddeeff',
    ],
  ])('encodes %j from %s', (schema, json, bytes) => {
    expect(hex(schema, json)).toBe(bytes)
  })

  it.each([
    ['long', '"9007199254740993"', '9007199254740993'],
    ['int', '1.0e2', '100'],
    ['double', '" 1.5"', '1.5'],
    ['double', '"NaN"', '"NaN"'],
    ['boolean', '"TRUE"', 'true'],
    [['null', 'int'], '""', 'null'],
    [['null', money], '""', 'null'],
    [['null', 'string'], '""', '""'],
    [['null', 'string'], '" "', '" "'],
    [['float', 'double'], '0.1', '0.1'],
    [[record('A', { name: 'x', type: 'int', default: 0 }), record('B')], '{}', '{}'],
    [['double', 'long'], '9007199254740993', '9007199254740993'],
    [money, '"12.5"', '12.50'],
    [logical('int', 'date'), '"1969-12-31"', '-1'],
    [logical('int', 'time-millis'), '"01:00:00.5"', '3600500'],
    [logical('long', 'timestamp-millis'), '"2000-01-01T12:00:00+02:00"', '946720800000'],
    [logical('long', 'timestamp-micros'), '"2000-01-01 10:00:00.000001"', '946720800000001'],
    [logical('long', 'local-timestamp-millis'), '"2000-01-01T12:00"', '946728000000'],
    [
      [record('A', { name: 'x', type: 'int' }), record('B', { name: 'x', type: 'string' })],
      '{"x":"1"}',
      '{"x":"1"}',
    ],
    [
      record(
        'R',
        { name: 'a', type: money, default: '\u00001' },
        { name: 'b', type: ['null', 'int'], default: null },
      ),
      '{}',
      '{"a":0.49,"b":null}',
    ],
  ])('reads %j from %s as %s', (schema, json, read) => {
    expect(again(schema, json)).toBe(read)
  })

  it('counts days as the calendar does', () => {
    const dayMs = 86_400_000
    for (const year of ['0000', '1900', '1969', '2000', '2024', '2100', '9999']) {
      for (const day of ['01-01', '02-28', '03-01', '12-31']) {
        const days = Date.parse(`${year}-${day}`) / dayMs
        expect(again(logical('int', 'date'), `"${year}-${day}"`)).toBe(String(days))
      }
    }
  })

  const lines = { type: 'array', items: record('Line', { name: 'count', type: ['null', 'int'] }) }
  const order = record('Order', { name: 'lines', type: ['null', lines] })
  it.each([
    [order, '{"lines":[{"count":1},{"count":"x"}]}', 'field lines[1].count: "x" is not an int'],
    [order, '{"lines":null,"note":1}', 'field note: Order has no such field'],
    [order, '{}', 'field lines: it is missing, and has no default'],
    [order, '{"lines":', 'not valid JSON: it has no end; is it cut off? (line 1, column 10)'],
    ['int', '2147483648', 'is not an int'],
    ['long', '1e999999999', 'is not a long'],
    ['int', '""', 'is not an int'],
    ['float', '1e39', 'is not a float'],
    ['bytes', '"€"', 'is not bytes'],
    ['string', '"\\ud800"', 'is not valid Unicode'],
    [size, '"M"', 'is not a symbol of shop.Size (S, L)'],
    [['int', 'boolean'], '"x"', 'fits none of int, boolean'],
    [money, '1.234', 'at most 3 digits before the point and 2 after it'],
    [money, '1000', 'at most 3 digits before the point'],
    [logical('int', 'date'), '"2023-02-29"', 'is not a date, such as 2024-12-31'],
    [
      logical('long', 'timestamp-millis'),
      '"2000-01-01T00:00:00.0001Z"',
      'is not a timestamp-millis',
    ],
    [logical('long', 'local-timestamp-millis'), '"2000-01-01T00:00Z"', 'is not a local-timestamp'],
    [record('E', { name: 'e', type: 'E', default: {} }), '{}', 'nested more than 300 deep'],
  ])('refuses for %j the value %s', (schema, json, message) => {
    expect(() => hex(schema, json)).toThrow(message)
  })
})
