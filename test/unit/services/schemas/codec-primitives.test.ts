import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { avro } from '../../../../src/services/schemas/formats/avro.ts'
import { AvroOutput } from '../../../../src/services/schemas/formats/avro-output.ts'
import { AvroReader } from '../../../../src/services/schemas/formats/avro-reader.ts'
import {
  isDecimal,
  parseDecimal,
  parseWhole,
  wholeOf,
} from '../../../../src/services/schemas/formats/decimal.ts'
import { JsonOutput } from '../../../../src/services/schemas/formats/json-output.ts'
import { protobuf } from '../../../../src/services/schemas/formats/protobuf.ts'

const textOf = (characters: string, maxLength: number) =>
  fc.string({ unit: fc.constantFrom(...characters), maxLength, size: 'max' })
/** Plain texts on both sides of the lengths at which the way changes, some with one other character. */
const texts = fc
  .tuple(textOf('a ~', 300), fc.constantFrom('', '', ...'"\\\n\x1f\x7f\x80é€😀'), textOf('z', 3))
  .map((parts) => parts.join(''))

it('reads a short integer as the exact parser does', async () => {
  const numbers = fc.oneof(
    textOf('0123456789-+.e/: ', 5),
    fc.bigInt().map(String),
    textOf('09', 21),
  )
  await fc.assert(
    fc.property(numbers, (text) => {
      const whole = parseWhole(text, 19)
      expect(whole === undefined ? whole : BigInt(whole)).toBe(wholeOf(parseDecimal(text), 19))
      expect(isDecimal(text)).toBe(text.trim() === text && text !== '' && !Number.isNaN(+text))
    }),
    { numRuns: 2_000 },
  )
})

it('writes Avro strings of any length and alphabet, one after the other', async () => {
  await fc.assert(
    fc.property(fc.array(texts, { maxLength: 200, size: 'max' }), (list) => {
      const output = new AvroOutput()
      for (const text of list) output.string(text)
      const reader = new AvroReader(output.end(), { errorClass: Error, earlyEnd: 'too early' })
      const next = () => reader.bytes.toString('utf8', reader.skip(reader.number(32)), reader.at)
      expect(list.map(next)).toEqual(list)
      expect(reader.rest).toBe(0)
    }),
    { numRuns: 20 },
  )
})

it('writes strings as JSON.stringify does, and counts their characters', async () => {
  const output = new JsonOutput()
  const all = fc.oneof(
    texts.map((text) => Buffer.from(text)),
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  )
  await fc.assert(
    fc.property(all, (bytes) => {
      output.clear()
      output.write('é')
      output.string(Buffer.concat([Buffer.of(34), bytes, Buffer.of(34)]), 1, bytes.length + 1)
      const wanted = `é${JSON.stringify(bytes.toString())}`
      expect([output.end(), output.characters]).toEqual([wanted, wanted.length])
    }),
    { numRuns: 500 },
  )
})

const fields = [
  { name: 'text', type: 'string' },
  { name: 'count', type: 'int' },
]
it.each([
  ['Avro', avro.parse(JSON.stringify({ type: 'record', name: 'M', fields }), [])],
  ['Protobuf', protobuf.parse('syntax="proto3"; message M { string text=1; int32 count=2; }', [])],
])('%s keeps a record apart from those that follow, also failed and large ones', (_, schema) => {
  const small = '{"text":"a","count":1}'
  const large = `{"text":"${'é'.repeat(1_000_000)}","count":-2147483648}`
  const first = schema.fromJson(small)
  expect(() => schema.fromJson('{"text":"b","count":2147483648}')).toThrow('count')
  expect(() => schema.toJson(first.subarray(0, -1))).toThrow()
  expect(schema.toJson(schema.fromJson(large))).toBe(large)
  expect(schema.toJson(schema.fromJson('{"text":"c","count":3}'))).toBe('{"text":"c","count":3}')
  expect(schema.toJson(first)).toBe(small)
})

it('counts the bytes of Avro branches that did not fit towards the limit', () => {
  const branch = (index: number) => ({ type: 'record', name: `M${index}`, fields })
  const schema = avro.parse(JSON.stringify(Array.from({ length: 30 }, (_, at) => branch(at))), [])
  const json = `{"text":"${'a'.repeat(1024 * 1024)}","count":"none"}`
  expect(() => schema.fromJson(json)).toThrow('the value takes more than 67108864 bytes')
})

it('encodes each Protobuf value as the message that its call names', () => {
  const schema = protobuf.parse(
    'syntax="proto3"; message A { int32 n=1; } message B { int32 n=2; }',
    [],
  )
  const hex = (name?: string) => schema.fromJson('{"n":1}', name).toString('hex')
  expect([hex(), hex('B'), hex()]).toEqual(['000801', '02021001', '000801'])
})
