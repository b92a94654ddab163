import { expect, it } from 'vitest'
import type { SchemaType } from '../../../../src/services/schemas/formats/format.ts'
import { formatOf } from '../../../../src/services/schemas/formats/formats.ts'

function throughBytes(type: SchemaType, text: string, json: string): string {
  const schema = formatOf(type).parse(text, [])
  return schema.toJson(schema.fromJson(json, undefined, 'standard'), 'standard')
}

const UNION = '["null","string",{"type":"map","values":"string"}]'
const DECIMAL = '{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}'
const proto = (fields: string) => `syntax = "proto3";
  import "google/protobuf/wrappers.proto"; import "google/protobuf/struct.proto";
  message M { ${fields} }`

it.each<[SchemaType, string, string, string]>([
  ['AVRO', UNION, '{"string":"a"}', '{"string":"a"}'],
  ['AVRO', UNION, '{"other":"a"}', '{"map":{"other":"a"}}'],
  ['AVRO', UNION, '""', '{"string":""}'],
  ['AVRO', '["null",{"type":"enum","name":"a.E","symbols":["X"]}]', '"X"', '{"a.E":"X"}'],
  ['AVRO', DECIMAL, '0.49', '"1"'],
  [
    'PROTOBUF',
    proto('repeated int32 a_b = 1; map<string, M> c = 2; M d = 3; optional bool e = 4;'),
    '{}',
    '{"aB":[],"c":{}}',
  ],
  [
    'PROTOBUF',
    proto('string a = 1 [json_name = "z"]; M d = 2;'),
    '{"d":{}}',
    '{"z":"","d":{"z":""}}',
  ],
  [
    'PROTOBUF',
    proto('google.protobuf.Int32Value n = 1; google.protobuf.Struct s = 2;'),
    '{"n":0,"s":{"a":[1,null]}}',
    '{"n":0,"s":{"a":[1,null]}}',
  ],
])('%s in its standard JSON (%#)', (type, schema, given, returned) => {
  expect(throughBytes(type, schema, given)).toBe(returned)
})

it('the standard JSON has no strings in place of numbers', () => {
  expect(() => throughBytes('AVRO', '["null","int"]', '"1"')).toThrow('is not an int')
  const schema = '{"properties":{"n":{"type":"number"}}}'
  expect(() => throughBytes('JSON', schema, '{"n":"1"}')).toThrow('number')
})
