import { describe, expect, it } from 'vitest'
import type { ParsedSchema, SchemaType } from '../../../../src/services/schemas/formats/format.ts'
import { formatOf } from '../../../../src/services/schemas/formats/formats.ts'

const parsed = (type: SchemaType, schema: string | object) =>
  formatOf(type).parse(typeof schema === 'string' ? schema : JSON.stringify(schema), [])
const mismatchOf = (schema: ParsedSchema, data: Buffer) => schema.mismatchOf(data, { steps: 0 })
const hex = (text: string) => Buffer.from(text.replaceAll(' ', ''), 'hex')

describe('Avro', () => {
  const item = { type: 'record', name: 'Item', fields: [{ name: 'sku', type: 'string' }] }
  const order = parsed('AVRO', {
    type: 'record',
    name: 'Order',
    fields: [
      { name: 'paid', type: 'boolean' },
      { name: 'count', type: 'int' },
      { name: 'state', type: { type: 'enum', name: 'State', symbols: ['NEW', 'DONE'] } },
      { name: 'note', type: ['null', 'long'] },
      { name: 'items', type: { type: 'array', items: item } },
      { name: 'tags', type: { type: 'map', values: 'double' } },
    ],
  })

  it('takes what the encoder writes, and no shorter or longer data', () => {
    const value = `{"paid":true,"count":-2147483648,"state":"DONE","note":-9223372036854775808,
      "items":[{"sku":"tea"},{"sku":"čaj"}],"tags":{"a":1.5}}`
    const data = order.fromJson(value)
    expect(mismatchOf(order, data)).toBeUndefined()
    for (let length = 0; length < data.length; length++) {
      expect(mismatchOf(order, data.subarray(0, length))?.message).toMatch(
        /^field .*ends too early/,
      )
    }
    const longer = Buffer.concat([data, hex('0000')])
    expect(mismatchOf(order, longer)?.message).toBe('2 bytes are left behind the data')
  })

  it.each([
    ['01 00 00 00 01 04 0261 00 00', undefined],
    ['02', 'field paid: the boolean is neither 0 nor 1'],
    ['01 ffffffff1f', 'field count: a number has more than 32 bits'],
    ['01 00 04', 'field state: it is none of the 2 symbols of State'],
    ['01 00 00 01', 'field note: it is none of the 2 types of the union'],
    ['01 00 00 02 ffffffffffffffffff02', 'field note: a number has more than 64 bits'],
    ['01 00 00 00 04 0261 02ff', 'field items[1].sku: the string is not UTF-8'],
    ['01 00 00 00 02 01', 'field items[0].sku: its length is negative'],
    ['01 00 00 00 01 06 0261 00 00', 'field items: a block has a wrong size'],
    ['01 00 00 00 00 02 0261 00', 'field tags[0]: the data ends too early'],
  ])('%s: %s', (data, message) => {
    expect(mismatchOf(order, hex(data))?.message).toBe(message)
  })

  it('limits values that take no bytes, and depth', () => {
    const nulls = parsed('AVRO', { type: 'array', items: 'null' })
    expect(mismatchOf(nulls, hex('feffffffffff0f 00'))?.message).toMatch(/more than \d+ values/)
    const list = parsed('AVRO', {
      type: 'record',
      name: 'L',
      fields: [{ name: 'next', type: ['null', 'L'] }],
    })
    expect(mismatchOf(list, Buffer.alloc(100_000, 2))?.message).toMatch(/…: it is nested more than/)
  })

  it("takes bytes without a length, as Confluent's serializers write that schema", () => {
    expect(mismatchOf(parsed('AVRO', '"bytes"'), Buffer.from('raw'))).toBeUndefined()
  })
})

describe('Protobuf', () => {
  const three = parsed(
    'PROTOBUF',
    `syntax = "proto3"; package shop;
     message Order { int64 id = 1; repeated Item items = 2; repeated fixed32 codes = 3;
       map<string, int32> tags = 4; message Item { string sku = 1; } }
     message Refund { string reason = 1; }`,
  )
  const two = parsed(
    'PROTOBUF',
    `syntax = "proto2"; enum State { NEW = 0; GONE = -1; }
     message Old { required string name = 1; optional State state = 2;
       optional group Extra = 3 { required int32 n = 1; } }`,
  )

  it('takes what the encoder writes', () => {
    const order = '{"id":"-1","items":[{"sku":"čaj"}],"codes":[1,2],"tags":{"a":1}}'
    expect(mismatchOf(three, three.fromJson(order))).toBeUndefined()
    expect(
      mismatchOf(two, two.fromJson('{"name":"a","state":"GONE","extra":{"n":1}}')),
    ).toBeUndefined()
  })

  it.each([
    ['00', undefined],
    ['00 7801 7b 0801 7c', undefined],
    ['00 1d 01000000', undefined],
    ['0202 0a0161', undefined],
    ['', undefined],
    ['0807', undefined],
    ['02', 'its message indexes name no message of the schema'],
    ['0204', 'its message indexes name no message of the schema'],
    ['00 0a0161', 'field id: it is not written as the type int64'],
    ['00 08', 'field id: the data ends too early'],
    ['00 1203 0a01ff', 'field items.sku: the string is not UTF-8'],
    ['00 1202 0a05 6161616161', 'field items.sku: the data ends too early'],
    ['00 1a03 010000', 'field codes: the data ends too early'],
    ['00 0801 00', 'there are bytes that are no field'],
    ['00 7c', 'a group ends that has not begun'],
    ['00 7b', 'the data ends too early'],
    [`00 ${'7b'.repeat(200)}`, 'messages are nested more than 100 deep'],
  ])('proto3 %s: %s', (data, message) => {
    expect(mismatchOf(three, hex(data))?.message).toBe(message)
  })

  it.each([
    ['00 0a01ff', undefined],
    ['00', 'field name: it is required, and missing'],
    ['00 0a00 1005', 'field state: it is none of the values of State'],
    ['00 0a00 1b 1c', 'field extra.n: it is required, and missing'],
  ])('proto2 %s: %s', (data, message) => {
    expect(mismatchOf(two, hex(data))?.message).toBe(message)
  })

  it('names the message of a record', () => {
    expect(three.recordTypes().map(({ name }) => name)).toEqual([
      'shop.Order',
      'shop.Order.Item',
      'shop.Refund',
    ])
    expect(three.recordNameOf(hex('040000'))).toBe('shop.Order.Item')
  })
})

describe('Protobuf without message indexes', () => {
  const shop = parsed(
    'PROTOBUF',
    `syntax = "proto3"; package shop;
     message Order { int32 id = 1; string item = 2;
       message E { message F { message G { int32 n = 1; } } } }
     message Refund { string reason = 1; bool full = 3; }`,
  )

  // These bytes and the next two are those of @kafkajs/confluent-schema-registry 3.9.0.
  it.each([
    ['08071203746561', { id: 7, item: 'tea' }],
    ['1203746561', { item: 'tea' }],
    ['', {}],
  ])('%j is the first message', (data, value) => {
    expect(JSON.parse(shop.toJson(hex(data), 'sparse'))).toEqual(value)
    expect(mismatchOf(shop, hex(data))).toBeUndefined()
    expect(shop.recordNameOf(hex(data))).toBe('shop.Order')
  })

  it.each([
    ['0a0178', 'it is no shop.Order: field id: it is not written as the type int32'],
    ['1801', 'it is no shop.Order: there is a field that Order does not have'],
  ])('%s, a Refund, is not taken for the first message', (data, cause) => {
    expect(() => shop.toJson(hex(data))).toThrow(cause)
    expect(mismatchOf(shop, hex(data))?.message).toContain(cause)
  })

  it('is told from four indexes, which begin with the same byte as the field 1', () => {
    const deep = shop.fromJson('{"n":5}', 'Order.E.F.G')
    expect([deep[0], shop.toJson(deep)]).toEqual([8, '{"n":5}'])
  })

  it('is refused if both readings fit, and only then', () => {
    const both = parsed(
      'PROTOBUF',
      `syntax = "proto3"; message M { bytes b = 1; int32 c = 2; } message N {}
       message O { message P { message Q { message R { message S { string s = 2; } } } } }`,
    )
    // Either five indexes, or the field b with four bytes.
    const start = '0a 04 00000000'
    expect(() => both.toJson(hex(start))).toThrow(
      'it may be O.P.Q.R.S with message indexes, or M without them',
    )
    expect(both.toJson(hex(`${start} 1007`))).toBe('{"b":"AAAAAA==","c":7}')
    expect(both.toJson(hex(`${start} 120161`))).toBe('{"s":"a"}')
  })
})

describe('JSON Schema', () => {
  const user = parsed('JSON', {
    type: 'object',
    required: ['age'],
    properties: { age: { type: 'integer', minimum: 0 }, code: { pattern: '(?<!x)a' } },
    additionalProperties: { type: 'number' },
  })

  it.each([
    ['{"age":3}', undefined],
    ['{"age":"3"}', 'field age: "3" is not of the type integer'],
    ['{}', 'field age: it is required, and missing'],
    ['{"age":3} x', expect.stringMatching(/^it is not valid JSON: the end is expected/)],
    ['{"age":3', expect.stringMatching(/^it is not valid JSON/)],
    ['{"age":3,"code":"a"}', expect.stringMatching(/^it cannot be checked: .*lookaround/)],
    ['{"age":3,"\xff":1}', 'the text is not UTF-8'],
  ])('%s', (text, message) => {
    expect(mismatchOf(user, Buffer.from(text, 'latin1'))?.message).toEqual(message)
  })

  it.each([
    String.raw`^(?!\.)(?!.*\.\.)[\w.]+@\w+$`,
    String.raw`^(?!^[-+.]*$)[+-]?\d*\.?\d*$`,
    String.raw`^(?=.*[)|(])(?=a|\()(.)(?:.|..)$`,
  ])('runs the lookahead of %s as JavaScript does', (pattern) => {
    const schema = parsed('JSON', { pattern })
    const texts = ['a.b@c', '.a@c', 'a..b@c', 'a@', '-1.5', '-.', '', 'a|', '(ab', 'b)', 'ab']
    const fitting = texts.filter((text) => !mismatchOf(schema, Buffer.from(JSON.stringify(text))))
    expect(fitting).toEqual(texts.filter((text) => new RegExp(pattern).test(text)))
    expect(fitting).not.toEqual([])
  })

  it('repeats any character 1,000 times, but no line break', () => {
    const schema = parsed('JSON', { pattern: '^.{1,1000}$' })
    const texts = ['é'.repeat(1_000), 'é'.repeat(1_001), 'a\n', 'a\r', 'a\u2028', 'a\u2029', '']
    const fitting = texts.filter((text) => !mismatchOf(schema, Buffer.from(JSON.stringify(text))))
    expect(fitting).toEqual(texts.slice(0, 1))
  })

  it.each(['^(?!a)b|c', '^(?!a)?b', '^(?=a)a(?!b)', '^(?=a'])('does not guess at %s', (pattern) => {
    expect(mismatchOf(parsed('JSON', { pattern }), Buffer.from('"c"'))?.message).toMatch(
      /lookaround/,
    )
  })

  it('keeps names and values of the record out of the text for logs', () => {
    const mismatch = mismatchOf(user, Buffer.from('{"age":3,"secret-name":"secret-value"}'))
    expect(mismatch?.message).toMatch(/secret-name.*secret-value/)
    expect(mismatch?.withoutData).toBe('it violates #/additionalProperties/type')
  })
})
