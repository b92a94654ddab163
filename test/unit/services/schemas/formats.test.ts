import { describe, expect, it } from 'vitest'
import { InvalidSchema, type SchemaType } from '../../../../src/services/schemas/formats/format.ts'
import { formatOf } from '../../../../src/services/schemas/formats/formats.ts'

/** A schema as text or as JSON. Without a problem, the next schema can read data of the old one. */
type Row = readonly [what: string, old: string | object, next: string | object, problem?: RegExp]

/** Checks whether data of the old schema can be read with the next one. */
function reads(type: SchemaType, rows: readonly Row[]): void {
  const parse = (schema: string | object) =>
    formatOf(type).parse(typeof schema === 'string' ? schema : JSON.stringify(schema), [])
  for (const [what, old, next, problem] of rows) {
    it(what, () => {
      const problems = parse(next).problemsReading(parse(old))
      if (problem === undefined) expect(problems).toEqual([])
      else expect(problems.join('\n')).toMatch(problem)
    })
  }
}

function refuses(type: SchemaType, rows: readonly (readonly [string, RegExp])[]): void {
  it.each(rows)('refuses %s', (schema, message) => {
    expect(() => formatOf(type).parse(schema, [])).toThrow(InvalidSchema)
    expect(() => formatOf(type).parse(schema, [])).toThrow(message)
  })
}

const record = (...fields: readonly object[]) => ({ type: 'record', name: 'R', fields })
const int = { name: 'a', type: 'int' }

describe('Avro', () => {
  const list = { type: 'record', name: 'L', fields: [{ name: 'next', type: ['null', 'L'] }] }
  const longer = { ...list, fields: [...list.fields, { name: 'n', type: 'int', default: 0 }] }
  const colours = (...symbols: string[]) => ({ type: 'enum', name: 'E', symbols })
  reads('AVRO', [
    ['a field more, with a default', record(int), record(int, { ...int, name: 'b', default: 0 })],
    ['a field more, without', record(int), record(int, { ...int, name: 'b' }), /MISSING_DEFAULT/],
    ['a field less', record(int, { ...int, name: 'b' }), record(int)],
    ['a renamed field', record(int), record({ ...int, name: 'b', aliases: ['a'] })],
    ['int as long', '"int"', '"long"'],
    ['long as int', '"long"', '"int"', /TYPE_MISMATCH/],
    ['string as bytes', '"string"', '"bytes"'],
    ['a type more in a union', ['null', 'int'], ['null', 'int', 'string']],
    ['a type less in a union', ['null', 'int'], ['int'], /MISSING_UNION_BRANCH/],
    ['a type that contains itself', list, longer],
    ['a symbol more', colours('RED'), colours('RED', 'BLUE')],
    ['a symbol less', colours('RED', 'BLUE'), colours('RED'), /MISSING_ENUM_SYMBOLS.*BLUE/],
    ['another name', record(int), { ...record(int), name: 'S' }, /NAME_MISMATCH/],
    [
      'another size',
      { type: 'fixed', name: 'F', size: 2 },
      { type: 'fixed', name: 'F', size: 3 },
      /FIXED_SIZE_MISMATCH/,
    ],
  ])
  refuses('AVRO', [
    ['{', /not valid JSON/],
    ['"strin"', /"strin" is not a defined name/],
    ['["int","int"]', /int twice/],
    ['{"type":"enum","name":"E","symbols":["A","A"]}', /a symbol twice/],
    ['{"type":"int","logicalType":01}', /not valid JSON/],
    [JSON.stringify(record({ ...int, default: 'x' })), /"x" is no valid default/],
    ['{"type":"record","name":"1","fields":[]}', /"1" is not a valid name/],
    [`${'{"type":"array","items":'.repeat(400)}"int"${'}'.repeat(400)}`, /more than 300 deep/],
  ])

  it('leaves out attributes that have no meaning for a type', () => {
    const { text } = formatOf('AVRO').parse('{"type":"int","name":"A","doc":"b","c":1}', [])
    expect(text).toBe('{"type":"int","c":1}')
  })

  it('keeps numbers that JavaScript cannot represent', () => {
    const text = (type: string, value: string) => {
      const field = `{"name":"a","type":"${type}","default":${value}}`
      const schema = `{"type":"record","name":"R","fields":[${field}]}`
      expect(formatOf('AVRO').parse(schema, []).text).toBe(schema)
    }
    text('long', '9223372036854775807')
    text('double', '1.0')
    expect(() => text('long', '9223372036854775808')).toThrow(/no valid default/)
    expect(() => text('string', '1.0')).toThrow(/no valid default/)
  })

  it('takes names that JavaScript uses itself', () => {
    const names = ['constructor', '__proto__', 'toString']
    const fields = names.map((name) => ({ name, type: ['null', 'int'] }))
    const schema = record({ name: 'a', type: { ...record(...fields), name: 'S' }, default: {} })
    expect(() => formatOf('AVRO').parse(JSON.stringify(schema), [])).toThrow(/no valid default/)
    const value = '{"constructor":null,"__proto__":1,"toString":null}'
    const text = JSON.stringify(schema).replace('"default":{}', `"default":${value}`)
    expect(formatOf('AVRO').parse(text, []).text).toBe(text)
  })

  it('writes equal schemas in the same way', () => {
    const text = (schema: object) => formatOf('AVRO').parse(JSON.stringify(schema), []).text
    const inner = { type: 'fixed', size: 2, name: 'x.F' }
    const one = text({ fields: [{ type: inner, name: 'f' }], name: 'x.R', type: 'record' })
    const other = text({
      type: 'record',
      namespace: 'x',
      name: 'R',
      fields: [{ name: 'f', type: inner }],
    })
    expect(one).toBe(other)
    expect(one).toBe(
      '{"type":"record","name":"R","namespace":"x","fields":[{"name":"f","type":{"type":"fixed","name":"F","size":2}}]}',
    )
  })
})

describe('JSON Schema', () => {
  const open = (properties: object, more = {}) => ({ type: 'object', properties, ...more })
  const closed = (properties: object, more = {}) =>
    open(properties, { additionalProperties: false, ...more })
  const a = { a: { type: 'integer' } }
  const ab = { ...a, b: { type: 'string' } }
  const contradiction = { allOf: [{ type: 'number' }, { type: 'string' }] }
  const dependent = (dependencies: object) => ({ dependencies })
  const tree = {
    definitions: { node: { properties: { next: { $ref: '#/definitions/node' } } } },
    $ref: '#/definitions/node',
  }
  reads('JSON', [
    ['a property more, in a closed object', closed(a), closed(ab)],
    ['a property more, in an open object', open(a), open(ab), /TYPE_NARROWED.*properties\/b/],
    ['a property less, in a closed object', closed(ab), closed(a), /properties\/b/],
    ['a property less, in an open object', open(ab), open(a)],
    ['a required property', open(a), open(a, { required: ['a'] }), /REQUIRED_ATTRIBUTE_ADDED.*a/],
    ['an integer as number', { type: 'integer' }, { type: 'number' }],
    ['a number as integer', { type: 'number' }, { type: 'integer' }, /TYPE_NARROWED/],
    ['a higher limit', { maxLength: 3 }, { maxLength: 4 }],
    ['a lower limit', { maxLength: 3 }, { maxLength: 2 }, /MAX_LENGTH_CHANGED/],
    ['a value more', { enum: [1] }, { enum: [1, 2] }],
    ['a value less', { enum: [1, 2] }, { enum: [1] }, /ENUM_ARRAY_NARROWED/],
    ['an alternative more', { type: 'null' }, { oneOf: [{ type: 'null' }, { type: 'string' }] }],
    [
      'an alternative less',
      { anyOf: [{ type: 'null' }, { type: 'string' }] },
      { anyOf: [{ type: 'string' }] },
      /SUM_TYPE_NARROWED/,
    ],
    ['parts in allOf', closed(ab), { allOf: [open(a), { properties: { b: ab.b } }] }],
    [
      'a closed part in allOf',
      closed(ab),
      { allOf: [closed(a), { properties: { b: ab.b } }] },
      /PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL.*b/,
    ],
    ['a schema that contains itself', tree, tree],
    ['a schema that demands itself', { allOf: [{ $ref: '#' }] }, { allOf: [{ $ref: '#' }] }],
    ['parts that exclude each other', { type: 'string' }, contradiction, /TYPE_NARROWED/],
    ['one of two demands', contradiction, { type: 'string' }],
    ['an entry less in dependencies', dependent({ a: ['b'], b: ['a'] }), dependent({ a: ['b'] })],
    ['an entry more', dependent({}), dependent({ a: ['b'] }), /DEPENDENCY_CHANGED.*a/],
    ['a property called constructor', closed(a), closed({ ...a, constructor: { type: 'string' } })],
    [
      'the draft with https',
      { type: 'string' },
      { $schema: 'https://json-schema.org/draft-07/schema#' },
    ],
  ])
  refuses('JSON', [
    ['5', /not a JSON object/],
    ['{"$schema":"https://json-schema.org/draft-07/schema#","type":"strin"}', /#\/type must be/],
    ['{"type":"strin"}', /#\/type must be equal to one of the allowed values/],
    [`${'{"not":'.repeat(400)}{}${'}'.repeat(400)}`, /more than 300 deep/],
  ])
})

/** Each schema contains the one before twice. Whoever looks at each occurrence takes forever. */
describe('schemas that double', () => {
  const levels = Array.from({ length: 50 }, (_, level) => level)

  it('in Avro', () => {
    const doubled = (leaf: string) =>
      levels.reduce<object>(
        (inner, level) => ({
          type: 'record',
          name: `R${level + 1}`,
          fields: [
            { name: 'a', type: inner, default: {} },
            { name: 'b', type: `R${level}`, default: {} },
          ],
        }),
        { type: 'record', name: 'R0', fields: [{ name: 'a', type: leaf, default: 1 }] },
      )
    const [int, long] = ['int', 'long'].map((leaf) =>
      formatOf('AVRO').parse(JSON.stringify(doubled(leaf)), []),
    )
    expect(int?.problemsReading(long ?? int).length).toBeLessThan(100)
  })

  it.each(['properties', 'allOf', 'anyOf'])('in %s', (keyword) => {
    const doubled = (type: string) => {
      const definitions = levels.map((level) => {
        const $ref = `#/definitions/R${level}`
        const both = [{ $ref }, { $ref, title: 'b' }]
        return [`R${level + 1}`, { [keyword]: keyword === 'properties' ? { ...both } : both }]
      })
      const $ref = `#/definitions/R${levels.length}`
      return JSON.stringify({
        $ref,
        definitions: { R0: { type }, ...Object.fromEntries(definitions) },
      })
    }
    const [text, number] = ['string', 'number'].map((type) =>
      formatOf('JSON').parse(doubled(type), []),
    )
    expect(text?.problemsReading(number ?? text).length).toBeLessThan(100)
  })

  it('in alternatives that contain themselves', () => {
    const schema = JSON.stringify({ title: 'a', anyOf: [{ $ref: '#' }, { type: 'string' }] })
    const parsed = formatOf('JSON').parse(schema, [])
    const number = formatOf('JSON').parse('{"type":"number"}', [])
    expect(parsed.problemsReading(parsed)).toEqual([])
    expect(parsed.problemsReading(number).join()).toMatch(/SUM_TYPE_NARROWED/)
  })
})

describe('Protobuf', () => {
  const message = (fields: string, rest = '') =>
    `syntax = "proto3"; package shop; message M { ${fields} } ${rest}`
  reads('PROTOBUF', [
    ['a field more', message('int32 a = 1;'), message('int32 a = 1; string b = 2;')],
    ['a field less', message('int32 a = 1; string b = 2;'), message('int32 a = 1;')],
    ['int32 as int64', message('int32 a = 1;'), message('int64 a = 1;')],
    ['int32 as string', message('int32 a = 1;'), message('string a = 1;'), /SCALAR_KIND.*M\.1/],
    ['a message less', message('', 'message N {}'), message(''), /MESSAGE_REMOVED: N/],
    ['another package', message(''), message('').replace('shop', 'store'), /PACKAGE_CHANGED/],
    ['one field in a new oneof', message('int32 a = 1;'), message('oneof o { int32 a = 1; }')],
    [
      'two fields in a oneof',
      message('int32 a = 1; int32 b = 2;'),
      message('oneof o { int32 a = 1; int32 b = 2; }'),
      /MULTIPLE_FIELDS_MOVED_TO_ONEOF/,
    ],
    ['a renamed oneof', message('oneof o { int32 a = 1; }'), message('oneof p { int32 a = 1; }')],
    [
      'two oneofs in one',
      message('oneof o { int32 a = 1; } oneof p { int32 b = 2; }'),
      message('oneof o { int32 a = 1; int32 b = 2; }'),
      /FIELD_MOVED_TO_EXISTING_ONEOF/,
    ],
    ['a list of texts', message('string a = 1;'), message('repeated string a = 1;')],
    [
      'a list of numbers',
      message('optional int32 a = 1;'),
      message('repeated int32 a = 1;'),
      /FIELD_NUMERIC_LABEL_CHANGED/,
    ],
    [
      'a message that contains itself',
      message('M next = 1; map<string, M> all = 2;'),
      message('M next = 1; map<string, M> all = 2; int32 a = 3;'),
    ],
  ])
  it('refuses a descriptor with many fields of one name', () => {
    // FileDescriptorProto.message_type, with the fields f of type int32.
    const field = Buffer.from([0x12, 7, 0x0a, 1, 0x66, 0x18, 1, 0x28, 5])
    const message = Buffer.concat([
      Buffer.of(0x0a, 1, 0x4d),
      ...Array.from({ length: 3_000 }, () => field),
    ])
    const size = Buffer.from([
      0x80 | (message.length & 0x7f),
      0x80 | ((message.length >> 7) & 0x7f),
      message.length >> 14,
    ])
    const file = Buffer.concat([Buffer.from([0x22]), size, message]).toString('base64')
    expect(() => formatOf('PROTOBUF').parse(file, [])).toThrow(/"M" has the name "f" twice/)
  })

  it('accepts many fields in many messages', () => {
    const fields = Array.from({ length: 20 }, (_, at) => `int32 f${at} = ${at + 1};`).join('')
    const messages = Array.from({ length: 200 }, (_, at) => `message M${at} {${fields}}`).join('')
    expect(() => formatOf('PROTOBUF').parse(`syntax = "proto3";${messages}`, [])).not.toThrow()
  })

  it('has well-known types, also if several files import them', () => {
    const imports = ['google/protobuf/timestamp', 'google/type/color', 'confluent/type/decimal']
    const head = `syntax = "proto3";${imports.map((each) => `import "${each}.proto";`).join('')}`
    const fields =
      'google.protobuf.Timestamp t = 1; google.type.Color c = 2; confluent.type.Decimal d = 3;'
    const a = { name: 'a.proto', schema: `${head} message A {${fields}}` }
    const b = `${head} import "a.proto"; message B {${fields} A a = 4;}`
    expect(() => formatOf('PROTOBUF').parse(b, [a])).not.toThrow()
  })

  it('registers descriptors, and shows them as text', () => {
    const { parse } = formatOf('PROTOBUF')
    const text = `syntax = "proto3";
package shop;

import "google/protobuf/timestamp.proto";

message Order {
  map<string, .shop.Order.Line> lines = 1;
  optional string customerName = 2;
  .google.protobuf.Timestamp placed_at = 3;

  oneof kind {
    .shop.Size size = 4;
    bytes other = 5;
  }

  message Line {
    repeated int32 codes = 1 [packed = false];
  }
}
enum Size {
  SMALL = 0;
  LARGE = 5;
}
`
    const descriptor = parse(text, []).serialized ?? ''
    const registered = parse(descriptor, [])
    expect(registered.readable).toBe(text)
    expect(registered.serialized).toBe(descriptor)
    expect(parse(text, []).problemsReading(registered)).toEqual([])
  })
  refuses('PROTOBUF', [
    ['message M {', /./],
    [
      message(
        Array.from({ length: 3_000 }, (_, at) => `int32 f${at} = ${(at % 2_999) + 1};`).join(''),
      ),
      /"f2999" of "shop.M" has the number 1, like "f0"/,
    ],
    [message('N n = 1;'), /has the type "N", which is not defined/],
  ])
})
