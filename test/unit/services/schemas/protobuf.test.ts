import { fromBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { describe, expect, it } from 'vitest'
import {
  InvalidSchema,
  type ParsedSchema,
} from '../../../../src/services/schemas/formats/format.ts'
import { protoTokens } from '../../../../src/services/schemas/formats/proto-text.ts'
import { protobuf } from '../../../../src/services/schemas/formats/protobuf.ts'

const proto3 = (body: string) => `syntax = "proto3"; package shop; ${body}`
const parse = (schema: string, files: Readonly<Record<string, string>> = {}) =>
  protobuf.parse(
    schema,
    Object.entries(files).map(([name, text]) => ({ name, schema: text })),
  )
const descriptorOf = ({ serialized = '' }: ParsedSchema) =>
  fromBinary(FileDescriptorProtoSchema, Buffer.from(serialized, 'base64'))
const many = (length: number, make: (at: number) => string) =>
  Array.from({ length }, (_, at) => make(at)).join(' ')

describe('a Protobuf file', () => {
  const money = { 'money.proto': proto3('message Money { int64 cents = 1; }') }
  const order = proto3('import "money.proto"; message Order { Money total = 1; }')

  it('holds only its own types', () => {
    const schema = parse(order, money)
    expect(descriptorOf(schema).messageType.map(({ name }) => name)).toEqual(['Order'])
    expect(schema.toJson(Buffer.of(0, 10, 2, 8, 5))).toBe('{"total":{"cents":"5"}}')
    expect(parse(proto3('message Order {}')).problemsReading(schema)).toEqual([])
  })

  it.each([
    ...['Any', 'Api', 'Duration', 'Empty', 'Struct', 'Timestamp', 'Type'].map((name) => [
      `google/protobuf/${name.toLowerCase()}`,
      name,
    ]),
    ['google/protobuf/descriptor', 'FileDescriptorSet'],
    ['google/protobuf/field_mask', 'FieldMask'],
    ['google/protobuf/source_context', 'SourceContext'],
    ['google/protobuf/wrappers', 'BoolValue'],
    ['google/type/datetime', 'TimeZone'],
    ['confluent/meta', 'Meta'],
    ['confluent/type/variant', 'Variant'],
  ])('needs no reference for %s.proto', (path = '', name) => {
    const type = [...path.split('/').slice(0, -1), name].join('.')
    const file = descriptorOf(parse(proto3(`import "${path}.proto"; message M { ${type} a = 1; }`)))
    expect(file.dependency).toEqual([`${path}.proto`])
    expect(file.messageType[0]?.field[0]?.typeName).toBe(`.${type}`)
  })

  it('has a descriptor that imports what it uses, and nothing that is not there', () => {
    const text = proto3('import "gone.proto"; message M { google.type.Date a = 1 [(x) = 1]; }')
    expect(descriptorOf(parse(text)).dependency).toEqual(['google/type/date.proto'])
  })

  it('prefers a reference to a built-in file', () => {
    const own = {
      'google/type/date.proto': 'package google.type; message Date { optional string iso = 1; }',
    }
    const schema = parse(proto3('message M { google.type.Date a = 1; }'), own)
    expect(schema.toJson(Buffer.of(0, 10, 3, 10, 1, 0x78))).toBe('{"a":{"iso":"x"}}')
  })

  it('keeps its comments, and loses a byte order mark', () => {
    const text = `// Orders\r\n${order}`
    expect(parse(`\ufeff${text}`, money).text).toBe(text)
  })

  it.each([
    [
      'an option that nothing declares',
      'option (a.b).c = { d: [1, 2] e { f: "g" } }; message M {}',
    ],
    ['a list as an option', 'message M { int32 a = 1 [(tags) = ["a", "b"]]; }'],
    ['a reserved number in use', 'message M { reserved 1; int32 a = 1; }'],
    ['keywords as names', 'enum E { option = 0; reserved = 1; } message map { map group = 1; }'],
    ['a name on two lines', 'message M { google.protobuf\n  .Timestamp a = 1; }'],
  ])('may have %s', (_, body) => {
    const schema = parse(proto3(body))
    expect(parse(schema.normalized ?? '').normalized).toBe(schema.normalized)
  })

  it.each([
    ['message M {\n  int32 a = 1\n}', 'line 4, column 1: expected ";", but found "}"'],
    ['message M {\r\n  int32 a = 1;', 'line 2, column 11: the "{" is not closed'],
    ['option a = "b;', 'line 2, column 12: the string is not closed'],
    ['/* a', 'line 2, column 1: the comment is not closed'],
    ['option a = “b”;', 'line 2, column 12: expected a value, but found the character U+201C'],
    ['package acme.last-mile;', 'the package "acme.last-mile" has the invalid part "last-mile"'],
    ['message M { int32 a-b = 1; }', 'line 2, column 13: "M" has the invalid name "a-b"'],
    ['message M {} enum M {}', 'line 2, column 19: the file has the name "M" twice'],
    ['message M { int32 a = 1; bool b = 1; }', '"b" of "M" has the number 1, like "a"'],
    ['message M { int32 a = 0; }', 'the field "a" of "M" has the number 0'],
    ['message M { required int32 a = 1; }', '"a" is required, which only proto2 allows'],
    ['message M { map<float, M> a = 1; }', '"a" of "M" has keys of the type "float"'],
    ['import "n.proto"; message M { N n = 1; }', 'not defined; no reference is named "n.proto"'],
    ['service S { rpc R (A) returns (A); }', 'the method "R" of "S" has the message "A"'],
    ['extend N { int32 a = 1; }', 'extends the message "N", which is not defined'],
  ])('names the place and the cause in %j', (body, message) => {
    const attempt = () => parse(`syntax = "proto3";\n${body}`)
    expect(attempt).toThrow(InvalidSchema)
    expect(attempt).toThrow(message)
  })

  it.each([
    'message M { N a = 1; } message Other { message N {} }',
    'option a = { b: 1 } message M { M a = 1 { option c = 2; } }',
    'message M { M a = 1; reserved 5 [a = 1]; } message N; enum E { A = 0xFFFFFFFF; }',
    'message\u00a0M { M a = 1; }',
  ])('opens if it is stored as %j, which protobufjs reads', (body) => {
    expect(() => parse(proto3(body))).toThrow(InvalidSchema)
    const schema = protobuf.parse(proto3(body), [], { isLenient: true })
    expect(schema.toJson(Buffer.of(0, 10, 0))).toBe('{"a":{}}')
  })

  it('opens with faults if it is stored or imported', () => {
    const text = 'message M { int32 a-b = 1; Gone c = 2; }'
    expect(() => parse(text)).toThrow('unless the file begins with syntax = "proto3"')
    const schema = protobuf.parse(text, [], { isLenient: true })
    expect(schema.toJson(Buffer.of(0, 8, 7, 18, 0))).toBe('{"a-b":7}')
  })
})

describe('Protobuf schemas are the same', () => {
  const map = 'message M { map<string, M> all = 1; }'
  const entry = 'message AllEntry { option map_entry = true; string key = 1; .shop.M value = 2; }'

  it('as text and as the descriptor of protoc', () => {
    const text =
      'syntax = "proto3"; package probe; message Ping { string id = 1; int32 count = 2; }'
    const descriptor =
      'CgpwaW5nLnByb3RvEgVwcm9iZSIhCgRQaW5nEgoKAmlkGAEgASgJEg0KBWNvdW50GAIgASgFYgZwcm90bzM='
    expect(protoTokens(descriptor)).toBe(protoTokens(text))
  })

  it('as text and as descriptor, with imports and options', () => {
    const files = { a: proto3('message A {}'), b: 'package other; message B {}' }
    const text = proto3(`import "a"; import "b"; import "confluent/meta.proto";
      import "google/protobuf/descriptor.proto";
      option java_package = "x"; option go_package = "y";
      extend google.protobuf.FieldOptions { bool personal = 50101; }
      message M {
        map<int32, A> a = 2 [(personal) = true, (confluent.field_meta).tags = "PII"];
        message Inner { optional other.B b = 1; }
        oneof o { shop.A c = 1; }
      }`)
    const { serialized = '' } = parse(text, files)
    expect(protoTokens(serialized)).toBe(protoTokens(text))
  })

  it('with a map or its entries, unless that changes the index of a message', () => {
    const key = (body: string) => protoTokens(proto3(body))
    expect(key(`message M { repeated AllEntry all = 1; ${entry} }`)).toBe(key(map))
    const spelled = `message M { repeated AllEntry all = 1; ${entry} message N {} }`
    const short = 'message M { map<string, M> all = 1; message N {} }'
    expect(key(spelled)).not.toBe(key(short))
    expect(parse(proto3(spelled)).normalized).toBe(parse(proto3(short)).normalized)
  })

  it('only if their options, imported types and orders are', () => {
    const rules = `import "google/protobuf/descriptor.proto";
      extend google.protobuf.FileOptions { optional int32 level = 50000; }`
    const texts = [
      'message M { .shop.A a = 1; int32 b = 2; }',
      'message M { .A a = 1; int32 b = 2; }',
      'message M { int32 b = 2; .A a = 1; }',
      'option (level) = 1;',
      'option (level) = 2;',
    ].map(proto3)
    const descriptors = texts.slice(3).map((text) => parse(text, { rules }).serialized ?? '')
    expect(new Set([...texts, ...descriptors].map((each) => protoTokens(each))).size).toBe(7)
  })

  it('once they are normalized', () => {
    const text = proto3(`import "google/type/date.proto"; import "confluent/meta.proto";
      enum E { Z = 0; B = 2; A = -1; }
      message M { // comment
        reserved "old"; reserved 9 to 9, 5 to 7;
        oneof o { E e = 4; }
        map<string, N> all = 3;
        google.type.Date day = 0x1 [(confluent.field_meta).tags = "a", deprecated = true, (confluent.field_meta).doc = 'b'];
        message N {}
      }`)
    const { normalized = '' } = parse(text)
    expect(normalized).toBe(`syntax = "proto3";
package shop;

import "confluent/meta.proto";
import "google/type/date.proto";

message M {
  reserved 5 to 7;
  reserved 9;
  reserved "old";

  .google.type.Date day = 1 [
    (confluent.field_meta) = {
      doc: "b",
      tags: "a"
    },
    deprecated = true
  ];
  map<string, .shop.M.N> all = 3;

  oneof o {
    .shop.E e = 4;
  }

  message N {}
}
enum E {
  Z = 0;
  A = -1;
  B = 2;
}
`)
    const nested = descriptorOf(parse(normalized)).messageType[0]?.nestedType
    expect(nested?.map(({ name }) => name)).toEqual(['N', 'AllEntry'])
  })
})

describe('the compatibility of Protobuf schemas', () => {
  const problems = (old: string, next: string) =>
    parse(proto3(`message M { ${next} }`)).problemsReading(parse(proto3(`message M { ${old} }`)))
  const entries = (value: string) =>
    `repeated AEntry a = 1; message AEntry { option map_entry = true; string key = 1; ${value} value = 2; }`

  it.each([
    ['map<string, int64> a = 1;', entries('int64'), []],
    [entries('int64'), 'map<string, int32> b = 1;', []],
    [entries('int64'), '', []],
    ['map<string, int64> a = 1;', entries('string'), ['FIELD_SCALAR_KIND_CHANGED']],
    ['map<string, M> a = 1;', 'repeated M a = 1;', ['FIELD_KIND_CHANGED']],
    ['int32 a = 1;', 'repeated int32 a = 1;', []],
    ['int32 a = 1;', 'E a = 1; enum E { A = 0; }', []],
    ['oneof o { bool a = 1; bool b = 2; }', '', []],
    ['oneof o { bool a = 1; bool b = 2; }', 'bool a = 1;', ['ONEOF_FIELD_REMOVED']],
    [
      'oneof o { bool a = 1; } bool b = 2;',
      'oneof o { bool a = 1; bool b = 2; }',
      ['FIELD_MOVED_TO_EXISTING_ONEOF'],
    ],
    [
      'message A { message M {} } A.M a = 1;',
      'message A { message M {} } M a = 1;',
      ['FIELD_NAMED_TYPE_CHANGED'],
    ],
  ])('of %j and then %j', (old, next, expected) => {
    expect(problems(old, next).map((each) => each.split(':')[0])).toEqual(expected)
  })

  it('covers the imported messages that fields use, in any package', () => {
    const using = (packageName: string, body: string) =>
      parse(proto3(`message M { ${packageName}.A a = 1; }`), {
        a: `syntax = "proto3"; package ${packageName}; ${body}`,
      })
    const old = using('v1', 'message A { int32 a = 1; } message Unused {}')
    expect(using('v2', 'message A { int64 a = 1; }').problemsReading(old)).toEqual([])
    expect(using('v1', 'message A { string a = 1; }').problemsReading(old)).toEqual([
      'FIELD_SCALAR_KIND_CHANGED: A.1 is string instead of int32',
      'FIELD_NAMED_TYPE_CHANGED: M.1 has another version of v1.A',
    ])
  })
})

describe('Protobuf records', () => {
  const schema = parse(
    proto3(`message Order {
      uint64 order_id = 1; bool paid = 2; Size size = 3; repeated Line lines = 4;
      google.protobuf.Timestamp at = 5; google.protobuf.Any extra = 6; float weight = 7;
      oneof contact { string mail = 8; bytes phone = 9; }
      map<string, bool> flags = 10;
      message Line { int32 count = 1; }
    }
    enum Size { SMALL = 0; LARGE = 1; }`),
  )
  const again = (json: string) => schema.toJson(schema.fromJson(json), 'sparse')

  it('show the values that the bytes leave out, unless their fields have presence', () => {
    expect(schema.toJson(Buffer.of(0))).toBe(
      '{"order_id":"0","paid":false,"size":"SMALL","lines":[],"weight":0,"flags":{}}',
    )
    const nested = parse(
      proto3(`import "google/protobuf/struct.proto"; import "google/protobuf/wrappers.proto";
        message M { optional int32 maybe = 1; map<string, Line> lines = 2;
          google.protobuf.BoolValue flag = 3; google.protobuf.Struct more = 4;
          message Line { string sku = 1; } }`),
    )
    const bytes = nested.fromJson('{"lines":{"a":{}},"flag":false,"more":{}}')
    const shown = nested.toJson(bytes)
    expect(shown).toBe('{"lines":{"a":{"sku":""}},"flag":{"value":false},"more":{}}')
    expect(nested.fromJson(shown)).toEqual(bytes)
    expect(parse('message M { optional int32 n = 1 [default = 5]; }').toJson(Buffer.of(0))).toBe(
      '{}',
    )
  })

  it.each([
    ['{"orderId":18446744073709551615}', '{"order_id":"18446744073709551615"}'],
    [
      '{"order_id":"1e3","paid":"TRUE","size":"1"}',
      '{"order_id":"1000","paid":true,"size":"LARGE"}',
    ],
    ['{"order_id":"","lines":"","at":null,"mail":"","weight":"0.1"}', '{"weight":0.1,"mail":""}'],
    ['{"at":"1970-01-01T00:00:01.5Z"}', '{"at":{"seconds":"1","nanos":500000000}}'],
    ['{"mail":"\\u000012"}', '{"mail":"\\u000012"}'],
    ['{"flags":{"__proto__":false}}', '{"flags":{"__proto__":false}}'],
    [
      '{"extra":{"@type":"x/shop.Order.Line","count":1}}',
      '{"extra":{"type_url":"x/shop.Order.Line","value":"CAE="}}',
    ],
  ])('are made of %s', (json, shown) => {
    expect(again(json)).toBe(shown)
    expect(again(shown)).toBe(shown)
  })

  it.each([
    [
      '{"lines":[{},{"cuont":1}]}',
      'the field "lines[1].cuont" is not in the message shop.Order.Line',
    ],
    ['{"orderId":18446744073709551616}', '"orderId" must be a whole number in the range of uint64'],
    ['{"lines":[{"count":1.5}]}', '"lines[0].count" must be a whole number'],
    ['{"size":"HUGE"}', '"size" must be a value of shop.Size (SMALL, LARGE), not "HUGE"'],
    ['{"mail":1.0}', '"mail" must be a string, not 1.0'],
    ['{"mail":"a\\ud800b"}', '"mail" must be valid Unicode, not "a\\ud800b"'],
    ['{"phone":"a b"}', '"phone" must be bytes in base64'],
    ['{"weight":1e39}', '"weight" must be a float'],
    ['{"at":"today"}', '"at" must be a time like'],
    ['{"mail":"a","phone":""}', '"phone" cannot be set beside "mail"'],
    ['{"orderId":1,"order_id":1}', 'which is the same field'],
    ['[]', 'the value must be an object for shop.Order'],
    ['{', '(line 1, column 2)'],
  ])('are not made of %s', (json, message) => {
    expect(() => schema.fromJson(json)).toThrow(message)
  })

  it('begin with the indexes of their message', () => {
    expect(schema.fromJson('{}', 'shop.Order')).toEqual(Buffer.of(0))
    expect(schema.fromJson('{"count":1}', 'Order.Line')).toEqual(Buffer.of(4, 0, 0, 8, 1))
    expect(() => schema.fromJson('{}', 'Line')).toThrow('only shop.Order, shop.Order.Line')
    // The entry of the map is a message of the descriptor, and stands before the line.
    const descriptor = parse(schema.serialized ?? '')
    for (const each of [descriptor, parse(descriptor.readable ?? '')]) {
      expect(each.fromJson('{"count":1}', 'Order.Line')).toEqual(Buffer.of(4, 0, 2, 8, 1))
      expect(each.toJson(Buffer.of(4, 0, 2, 8, 1))).toBe('{"count":1}')
    }
  })

  it('are those of the imported file, if a file only passes it on', () => {
    const wrapper = parse('import public "a";', { a: proto3('message A { bool b = 1; }') })
    expect(wrapper.toJson(Buffer.of(0, 8, 1))).toBe('{"b":true}')
  })

  it('need their required fields', () => {
    expect(() => parse('message M { required bool a = 1; }').fromJson('{}')).toThrow(
      '"a" is required',
    )
  })
})

describe('the limits of Protobuf', () => {
  it.each([
    ['messages', 'message M {'.repeat(10_000), 'nested more than 100 levels'],
    ['values', `option a = ${'{ a '.repeat(10_000)}`, 'nested more than 100 levels'],
    ['names of options', `option ${'a.'.repeat(10_000)}a = 1;`, 'nested more than 100 levels'],
    ['packages', `package ${'a.'.repeat(10_000)}a;`, 'more than 100 parts'],
    [
      'names',
      `package ${'a'.repeat(100_000)}; ${many(1_000, (at) => `message M${at} {}`)}`,
      'its names take more than',
    ],
    [
      'options of ranges',
      `message M { extensions ${many(1_000, (at) => `${at + 1},`)} 5000 [a = "${'x'.repeat(100_000)}"]; }`,
      'more than 16777216 characters',
    ],
  ])('hold for %s', (_, text, message) => {
    expect(() => parse(text)).toThrow(InvalidSchema)
    expect(() => parse(text)).toThrow(message)
  })

  it('let a message have 10,000 fields, and a file a chain of 5,000 messages', {
    tags: 'system',
  }, () => {
    const wide = parse(proto3(`message M { ${many(10_000, (at) => `bool f${at} = ${at + 1};`)} }`))
    expect(wide.toJson(Buffer.of(0, 16, 1), 'sparse')).toBe('{"f1":true}')
    const chain = (last: string) => {
      const links = many(5_000, (at) => `message C${at} { C${at + 1} a = 1; C${at + 1} b = 2; }`)
      return parse(proto3('message M { C0 a = 1; }'), {
        a: proto3(`${links} message C5000 { ${last} a = 1; }`),
      })
    }
    expect(chain('string').problemsReading(chain('bool'))[0]).toMatch(/KIND_CHANGED: C5000\.1/)
  })

  it('hold for records', () => {
    const nested = parse('message M { optional group G = 1 { optional M m = 2; } }')
    const deep = Array.from({ length: 60 }).reduce<Buffer>(
      (inner) => Buffer.of(11, 18, (inner.length & 127) | 128, inner.length >> 7, ...inner, 12),
      Buffer.of(),
    )
    expect(() => nested.toJson(Buffer.of(0, ...deep))).toThrow('nested more than 100')
    expect(() => nested.toJson(Buffer.of(0xfe, 0xff, 0xff, 0xff, 7))).toThrow('indexes')
    expect(() => nested.toJson(Buffer.of(0, 11, 18, 5))).toThrow('cut off')
    const long = parse(
      proto3(`enum E { ${'A'.repeat(100_000)} = 0; } message M { repeated E a = 1; }`),
    )
    const zeros = Buffer.concat([Buffer.of(0, 10, 0x80, 8), Buffer.alloc(1_024)])
    expect(() => long.toJson(zeros)).toThrow('characters as JSON')
  })
})
