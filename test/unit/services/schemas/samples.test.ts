import { Ajv2020 } from 'ajv/dist/2020.js'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { avro } from '../../../../src/services/schemas/formats/avro.ts'
import {
  InvalidSchema,
  type ParsedSchema,
} from '../../../../src/services/schemas/formats/format.ts'
import { jsonSchema } from '../../../../src/services/schemas/formats/json-schema.ts'
import { protobuf } from '../../../../src/services/schemas/formats/protobuf.ts'
import { NoSample } from '../../../../src/services/schemas/formats/sample.ts'
import { avroSchema } from './arbitrary-avro.ts'
import { jsonValue, schemaPair } from './arbitrary-json-schema.ts'
import { protoFiles } from './proto-files.ts'

const numRuns = Number(process.env['OTTLA_TEST_RUNS'] ?? 40)
const timeout = 60_000 + numRuns * 100

/** Returns the sample, after the encoder and the broker's validation have accepted it. */
function checkedSample(schema: ParsedSchema, message?: string): string {
  const json = schema.sample(message)
  expect(schema.mismatchOf(schema.fromJson(json, message), { steps: 0 })).toBeUndefined()
  return json
}

/** Returns undefined if `make` throws an error of this class. */
function unless<Result>(refusal: new () => Error, make: () => Result): Result | undefined {
  try {
    return make()
  } catch (error) {
    if (error instanceof refusal) return undefined
    throw error
  }
}

describe('a sample for Avro', { timeout }, () => {
  const record = (name: string, fields: Record<string, unknown>) => ({
    ...{ type: 'record', name },
    fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
  })
  const sampleOf = (schema: unknown) => checkedSample(avro.parse(JSON.stringify(schema), []))

  it.each([
    [['null', 'long'], '1'],
    [{ type: 'int', logicalType: 'date' }, '"2024-12-31"'],
    [['null', { type: 'long', logicalType: 'timestamp-millis' }], '"2024-12-31T23:59:59.999Z"'],
    [{ type: 'bytes', logicalType: 'decimal', precision: 4, scale: 2 }, '1.5'],
    [{ type: 'bytes', logicalType: 'decimal', precision: 2, scale: 2 }, '0'],
    [{ type: 'fixed', name: 'F', size: 3 }, '"xxx"'],
    [
      { type: 'fixed', name: 'F', size: 16, logicalType: 'uuid' },
      '"3f2b8c1e-7a4d-4e9b-b6a0-5c1d2e3f4a5b"',
    ],
    [{ type: 'map', values: { type: 'enum', name: 'E', symbols: ['A', 'B'] } }, '{"key":"A"}'],
    [
      record('N', { next: ['N', 'null'], all: { type: 'array', items: 'N' } }),
      '{"next":null,"all":[]}',
    ],
  ])('of %j is %s', (schema, sample) => expect(sampleOf(schema)).toBe(sample))

  it('has the defaults with all their digits, and the types of references', () => {
    const fields =
      '[{"name":"id","type":"long","default":9007199254740993},{"name":"to","type":"Place"}]'
    const place = { name: 'Place', schema: JSON.stringify(record('Place', { city: 'string' })) }
    const schema = avro.parse(`{"type":"record","name":"R","fields":${fields}}`, [place])
    expect(checkedSample(schema)).toBe('{"id":9007199254740993,"to":{"city":"string"}}')
  })

  it('leaves out optional parts to stay within the limits, or says why there is none', () => {
    const wide = (depth: number, wrap: (type: unknown) => unknown): unknown => {
      if (depth === 0) return record('R0', {})
      const others = [...'bcdefghij'].map((name) => [name, wrap(`R${depth - 1}`)])
      return record(`R${depth}`, { a: wrap(wide(depth - 1, wrap)), ...Object.fromEntries(others) })
    }
    expect(JSON.parse(sampleOf(wide(9, (type) => ['null', type]))).a).toHaveProperty('j')
    const huge = { type: 'fixed', name: 'F', size: 2e9 }
    expect(() => sampleOf(huge)).toThrow('the smallest sample has more than 65536 characters')
    expect(() => sampleOf(record('N', { next: 'N' }))).toThrow('no value was found')
  })

  it('is accepted for random schemas, and missing only if they may have no value', async () => {
    const check = (json: unknown) => {
      const schema = unless(InvalidSchema, () => avro.parse(JSON.stringify(json), []))
      fc.pre(schema !== undefined)
      if (unless(NoSample, () => checkedSample(schema)) !== undefined) return
      // Only a field that is an empty union, or that names a record around it, can lack a value.
      expect(schema.text).toMatch(/(^|"type":)\[\]|"type":\[?"[\w.]*[A-E]"/)
    }
    await fc.assert(fc.property(avroSchema, check), { numRuns })
  })
})

describe('a sample for Protobuf', { timeout }, () => {
  it('has one field of a oneof, maps, imports and well-known types, and ends recursion', () => {
    const imports = ['timestamp', 'duration', 'wrappers', 'struct', 'any', 'field_mask']
    const text = `syntax = "proto3"; import "place.proto";
      ${imports.map((name) => `import "google/protobuf/${name}.proto";`).join(' ')}
      message Order {
        enum State { UNKNOWN = 0; OPEN = 1; }
        message Item { uint64 id = 1; }
        oneof payment { Order parent = 1; string card = 2; bytes token = 3; }
        map<int32, Item> items = 4; repeated Order parts = 5; State state = 6; Place to = 7;
        google.protobuf.Timestamp at = 8; google.protobuf.Duration within = 9;
        google.protobuf.BoolValue paid = 10; google.protobuf.Struct more = 11;
        google.protobuf.Any any = 12; google.protobuf.FieldMask mask = 13;
      }`
    const place = {
      name: 'place.proto',
      schema: 'syntax = "proto3"; message Place { float x = 1; }',
    }
    const schema = protobuf.parse(text, [place])
    expect(JSON.parse(checkedSample(schema))).toEqual({
      ...{ card: 'string', items: { 1: { id: 1 } }, parts: [], state: 'OPEN', to: { x: 1.5 } },
      ...{ at: '2024-12-31T23:59:59Z', within: '1.5s', paid: true, more: { key: 'string' } },
      ...{ any: {}, mask: 'name' },
    })
    expect(checkedSample(schema, 'Order.Item')).toBe('{"id":1}')
    const endless = protobuf.parse('message M { required M next = 1; }', [])
    expect(() => endless.sample()).toThrow('no value was found')
  })

  it('is accepted for every message of random files, and missing only for required fields', async () => {
    const property = fc.property(protoFiles, ({ main, common }) => {
      const schema = protobuf.parse(main, [{ name: 'common.proto', schema: common }])
      for (const { name } of schema.recordTypes()) {
        const sample = unless(NoSample, () => checkedSample(schema, name))
        if (sample === undefined) expect(main + common).toMatch(/required/i)
      }
    })
    await fc.assert(property, { numRuns: Math.ceil(numRuns / 4) })
  })
})

describe('a sample for JSON Schema', { timeout }, () => {
  const $schema = 'https://json-schema.org/draft/2020-12/schema'
  const parse = (schema: object) => jsonSchema.parse(JSON.stringify({ $schema, ...schema }), [])
  const ajv = new Ajv2020({ strict: false, validateFormats: false, validateSchema: false })
  const node = {
    properties: { next: { anyOf: [{ $ref: '#' }, { type: 'null' }] } },
    required: ['next'],
  }

  it.each([
    [{ properties: { z: { const: 7 }, a: { enum: ['x', 'y'] }, no: false } }, '{"z":7,"a":"x"}'],
    [{ type: ['null', 'string'], format: 'email', default: null }, '"user@example.com"'],
    [{ type: 'integer', examples: ['wrong', 42] }, '42'],
    [{ type: 'integer', exclusiveMinimum: 100, multipleOf: 7 }, '105'],
    [{ type: 'number', exclusiveMinimum: 0.25, exclusiveMaximum: 0.26 }, '0.259'],
    [{ type: 'integer', maximum: -3 }, '-3'],
    [{ minLength: 8 }, '"stringxx"'],
    [{ maxLength: 2 }, '"st"'],
    [{ pattern: '^(?!x)[A-Z]{3}-\\d+(\\.[a-f]|_)?$', minLength: 9 }, '"AAA-111.a"'],
    [{ items: { type: 'integer' }, minItems: 3, uniqueItems: true }, '[1,2,0]'],
    [{ prefixItems: [{ type: 'boolean' }, { const: 'b' }], items: false }, '[true,"b"]'],
    [{ additionalProperties: { type: 'number' } }, '{"key":1.5}'],
    [{ type: 'object', ...node }, '{"next":null}'],
    [
      { type: 'object', properties: { all: { type: 'array', items: { $ref: '#' } } } },
      '{"all":[]}',
    ],
    [
      { properties: { a: {}, b: {} }, oneOf: [{ required: ['a'] }, { required: ['b'] }] },
      '{"a":"string"}',
    ],
  ])('of %j is %s', (schema, sample) => {
    expect(checkedSample(parse(schema))).toBe(sample)
    expect(ajv.validate(schema, JSON.parse(sample))).toBe(true)
  })

  it('meets one of many conditions that exclude each other', () => {
    const kinds = [...'abcdefghijklmnopqrst']
    const allOf = kinds.map((kind) =>
      Object.fromEntries([
        ['if', { properties: { kind: { const: kind } } }],
        ['then', { required: [kind] }],
      ]),
    )
    const schema = {
      type: 'object',
      properties: { kind: { enum: kinds } },
      required: ['kind'],
      allOf,
    }
    expect(checkedSample(parse(schema))).toBe('{"kind":"t","t":"string"}')
  })

  it('follows references, and keeps all digits', () => {
    const id = { name: 'id.json', schema: '{"type":"integer","minimum":9007199254740993}' }
    const schema = jsonSchema.parse('{"properties":{"id":{"$ref":"id.json"}}}', [id])
    expect(checkedSample(schema)).toBe('{"id":9007199254740993}')
  })

  it.each([
    [{ type: 'integer', minimum: 2, maximum: 1 }, 'no value was found'],
    [{ type: 'string', pattern: '(a)\\1' }, 'RE2 cannot run the pattern'],
    [{ $ref: 'https://example.com/a.json' }, 'neither in the schema nor among its references'],
    [{ type: 'string', format: 'uuid', maxLength: 9 }, 'no value was found'],
    [{ type: 'array', minItems: 1e9 }, 'has more than 65536 characters'],
  ])('of %j is refused', (schema, why) => expect(() => parse(schema).sample()).toThrow(why))

  it.each([7, 2020] as const)(
    'is accepted for random schemas of draft %d, and seldom missed',
    async (draft) => {
      const samples = await fc.sample(fc.noBias(jsonValue), { numRuns: 100 })
      const values = samples.map((each) => Buffer.from(JSON.stringify(each)))
      let missed = 0
      const property = fc.property(schemaPair(draft), ([json]) => {
        const schema = jsonSchema.parse(JSON.stringify(json), [])
        if (unless(NoSample, () => checkedSample(schema)) !== undefined) return
        if (values.some((each) => schema.mismatchOf(each, { steps: 0 }) === undefined)) missed++
      })
      await fc.assert(property, { numRuns })
      expect(missed).toBeLessThanOrEqual(1 + numRuns / 50)
    },
  )
})
