import assert from 'node:assert/strict'
import { Input } from '../../../src/services/connect/converters/avro/binary.ts'
import { readerOf } from '../../../src/services/connect/converters/avro/reading.ts'
import { DataError } from '../../../src/services/connect/errors.ts'
import { type AvroSchema, avro } from '../../../src/services/schemas/formats/avro.ts'
import { InvalidSchema } from '../../../src/services/schemas/formats/format.ts'
import { avroValues } from '../../../src/services/sql/topics/avro-values.ts'
import { oneOf, type Parser } from '../parser.ts'

const record = (name: string, types: Record<string, unknown>) => ({
  type: 'record',
  name,
  fields: Object.entries(types).map(([name, type]) => ({ name, type })),
})

const SAMPLES: readonly (readonly [schema: unknown, value: unknown])[] = [
  [
    record('a.Scalars', { b: 'boolean', i: 'int', l: 'long', f: 'float', d: 'double', y: 'bytes' }),
    { b: true, i: -3, l: 2 ** 52, f: 1.5, d: 0.1, y: 'ÿ' },
  ],
  [
    record('Logical', {
      price: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 },
      day: { type: 'int', logicalType: 'date' },
      time: { type: 'long', logicalType: 'time-micros' },
      at: { type: 'long', logicalType: 'timestamp-millis' },
      id: { type: 'fixed', name: 'Id', size: 2, aliases: ['b.Key'] },
    }),
    { price: 12.5, day: 19_000, time: 1, at: 1_700_000_000_000, id: 'ab' },
  ],
  [
    record('Node', {
      name: 'string',
      next: ['null', 'Node'],
      all: { type: 'array', items: 'Node' },
    }),
    {
      name: 'é',
      next: { name: '"', next: null, all: [] },
      all: [{ name: '', next: null, all: [] }],
    },
  ],
  [
    { type: 'map', values: ['string', { type: 'enum', name: 'E', symbols: ['A', 'B'] }, 'long'] },
    { a: 'text', b: 7 },
  ],
  [{ type: 'array', items: 'null' }, [null, null]],
]

const parse = (text: string) => avro.parse(text, []) as AvroSchema
const schemas = SAMPLES.map(([schema]) => parse(JSON.stringify(schema)))
const texts = SAMPLES.map(([, value]) => JSON.stringify(value))
const readers = schemas.map(({ type }) => readerOf(type))
const nulls = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`f${at}`, 'null']))
const wide = readerOf(parse(JSON.stringify({ type: 'array', items: record('Wide', nulls) })).type)

/** The first byte chooses the schema. */
const chosen = (input: Buffer) => [(input[0] ?? 0) % schemas.length, input.subarray(1)] as const
const seeds = (dataOf: (text: string, schema: AvroSchema) => Buffer) =>
  schemas.map((schema, at) => Buffer.concat([Buffer.of(at), dataOf(texts[at]!, schema)]))
const records = seeds((text, schema) => schema.fromJson(text))

function readSchema(input: Buffer): void {
  const schema = parse(`${input}`)
  assert.doesNotThrow(() => assert(parse(schema.text).text === schema.text))
  assert.doesNotThrow(() => parse(schema.normalized))
  for (const other of [schema, ...schemas]) schema.problemsReading(other)
  readerOf(schema.type)
  avroValues(schema.type)
}

/** What the broker accepts, the console and connectors can read. */
function readRecord(input: Buffer): void {
  const [at, data] = chosen(input)
  const read = () => {
    JSON.parse(schemas[at]!.toJson(data))
    readers[at]!.read(new Input(data))
  }
  if (schemas[at]!.mismatchOf(data, { steps: 0 }) !== undefined || data.length > 300) read()
  else assert.doesNotThrow(read)
  JSON.parse(avroValues(schemas[at]!.type).decode(data).json)
}

function writeRecord(input: Buffer): void {
  const [at, text] = chosen(input)
  const data = schemas[at]!.fromJson(`${text}`)
  assert.equal(schemas[at]!.mismatchOf(data, { steps: 0 }), undefined)
}

export const parsers: readonly Parser[] = [
  {
    name: 'schemas',
    seeds: [
      ...schemas.map(({ text }) => text),
      `{"type": "record", "name": "R", "namespace": "n", /* a */ "fields": [{"name": "a", "doc": "",
        "type": ["null", {"type": "array", "items": "R"}], "default": null, "aliases": ["b"]},
        {"name": "c", "type": {"type": "map", "values": "long"}, "default": {"k": 1}}]}`,
    ],
    isRefusal: oneOf(InvalidSchema, DataError),
    run: readSchema,
  },
  { name: 'records', seeds: records, isRefusal: oneOf(RangeError, DataError), run: readRecord },
  {
    name: 'records of a wide schema, in Connect',
    seeds: [Buffer.of(2, 0)],
    findings: [Buffer.from('c09a0c00', 'hex')],
    isRefusal: oneOf(DataError),
    run: (data) => wide.read(new Input(data)),
  },
  {
    name: 'records from JSON',
    seeds: seeds((text) => Buffer.from(text)),
    isRefusal: oneOf(Error, SyntaxError),
    run: writeRecord,
  },
]
