import {
  create,
  createFileRegistry,
  type DescField,
  type DescMessage,
  fromBinary,
  fromJson,
  type JsonValue,
  ScalarType,
  toBinary,
  toJson,
} from '@bufbuild/protobuf'
import { protoCamelCase } from '@bufbuild/protobuf/reflect'
import * as wkt from '@bufbuild/protobuf/wkt'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  InvalidSchema,
  type ParsedSchema,
} from '../../../../src/services/schemas/formats/format.ts'
import { protoTokens } from '../../../../src/services/schemas/formats/proto-text.ts'
import { protobuf } from '../../../../src/services/schemas/formats/protobuf.ts'
import { type ProtoFiles, protoFiles } from './proto-files.ts'

const numRuns = Number(process.env['OTTLA_TEST_RUNS'] ?? 25)

function parsed(schema: string, { common }: ProtoFiles, isLenient = false): ParsedSchema {
  return protobuf.parse(schema, [{ name: 'common.proto', schema: common }], { isLenient })
}

/** Cuts something out, and puts something else there. */
const edits = <Piece>(piece: fc.Arbitrary<Piece>) =>
  fc.array(fc.tuple(fc.noBias(fc.nat()), fc.nat(3), piece), { minLength: 1, maxLength: 3 })

function edited<Item>(items: readonly Item[], all: readonly [number, number, Item][]): Item[] {
  return all.reduce(
    (before, [at, removed, added]) => before.toSpliced(at % (before.length + 1), removed, added),
    [...items],
  )
}

const TOKENS = [
  ...'{}[]()<>=;,.:-"\'\\/',
  '',
  '/*',
  '0',
  '-1',
  '1e999',
  '99999999999',
  '__proto__',
].concat('message enum option map group oneof extend reserved to max repeated stream M1'.split(' '))

/** Damaged input is refused with `InvalidSchema`, or else works in every way. */
function survives(schema: string, files: ProtoFiles, isLenient: boolean): void {
  expect(protoTokens(schema)).toBeTypeOf('string')
  let result: ParsedSchema
  try {
    result = parsed(schema, files, isLenient)
  } catch (error) {
    if (error instanceof InvalidSchema) return
    throw error
  }
  expect(result.problemsReading(parsed(schema, files, isLenient))).toEqual([])
  expect(result.serialized).toBeTypeOf('string')
  expect(result.readable).toBeTypeOf('string')
  // What is stored with `normalize` must open again.
  if (!isLenient) parsed(result.normalized ?? '', files)
}

describe('generated .proto files', { timeout: 30_000 + numRuns * 200 }, () => {
  it('mean the same as text, as descriptor, and as the text of the descriptor', async () => {
    const property = fc.property(protoFiles, (files) => {
      const text = parsed(files.main, files)
      const descriptor = parsed(text.serialized ?? '', files)
      const printed = parsed(descriptor.readable ?? '', files)
      for (const other of [descriptor, printed, parsed(text.normalized ?? '', files)]) {
        expect(other.normalized).toBe(text.normalized)
        expect([...other.problemsReading(text), ...text.problemsReading(other)]).toEqual([])
      }
    })
    await fc.assert(property, { numRuns, endOnFailure: true })
  })

  it('have the records that protobuf-es has', async () => {
    const property = fc.property(protoFiles, fc.gen(), (files, pick) => {
      const schema = parsed(files.main, files)
      const { registry, type } = inProtobufEs(schema, files)
      const json = jsonOf(type, (items) => items[pick(fc.nat) % items.length]!, 0)
      const theirs = fromJson(type, json, { registry })
      const asJson = (data: Buffer | undefined) =>
        toJson(type, fromBinary(type, data?.subarray(1) ?? Buffer.alloc(0)), { registry })
      const expected = toJson(type, fromBinary(type, toBinary(type, theirs)), { registry })
      expect(asJson(schema.fromJson(JSON.stringify(json)))).toEqual(expected)
      const shown = schema.toJson(Buffer.concat([Buffer.of(0), toBinary(type, theirs)]))
      expect(asJson(schema.fromJson(shown))).toEqual(expected)
    })
    await fc.assert(property, { numRuns, endOnFailure: true })
  })

  it('are read or refused if their text is damaged', async () => {
    const damage = edits(
      fc.oneof(fc.constantFrom(...TOKENS), fc.string({ unit: 'binary', maxLength: 2 })),
    )
    const property = fc.property(protoFiles, damage, fc.boolean(), (files, all, isLenient) =>
      survives(edited(files.main.split(' '), all).join(' '), files, isLenient),
    )
    await fc.assert(property, { numRuns: numRuns * 5 })
  })

  it('are read or refused if their descriptor is damaged', async () => {
    const damage = fc.array(fc.tuple(fc.noBias(fc.nat()), fc.constant(1), fc.nat(255)), {
      maxLength: 2,
    })
    const property = fc.property(protoFiles, damage, fc.boolean(), (files, all, isLenient) => {
      const bytes = [...Buffer.from(parsed(files.main, files).serialized ?? '', 'base64')]
      survives(Buffer.from(edited(bytes, all)).toString('base64'), files, isLenient)
    })
    await fc.assert(property, { numRuns: numRuns * 2 })
  })

  it('turn a damaged record into JSON, or refuse it', async () => {
    const property = fc.property(protoFiles, fc.gen(), edits(fc.nat(255)), (files, pick, all) => {
      const schema = parsed(files.main, files)
      const { type } = inProtobufEs(schema, files)
      const json = jsonOf(type, (items) => items[pick(fc.nat) % items.length]!, 0)
      const data = Buffer.from(edited([0, ...toBinary(type, fromJson(type, json))], all))
      let shown: string
      try {
        shown = schema.toJson(data)
      } catch (error) {
        expect(error).not.toBeInstanceOf(TypeError)
        return
      }
      expect(JSON.parse(shown)).toBeTypeOf('object')
    })
    await fc.assert(property, { numRuns, endOnFailure: true })
  })
})

/** Loads our descriptors, and returns the first message. */
function inProtobufEs(schema: ParsedSchema, { common }: ProtoFiles) {
  const own = [protobuf.parse(common, []), schema].map(({ serialized = '' }, index) => {
    const file = fromBinary(wkt.FileDescriptorProtoSchema, Buffer.from(serialized, 'base64'))
    file.messageType.forEach(addJsonNames)
    return Object.assign(file, { name: index === 0 ? 'common.proto' : 'main.proto' })
  })
  const builtIn = [
    wkt.file_google_protobuf_descriptor,
    wkt.file_google_protobuf_timestamp,
    wkt.file_google_protobuf_duration,
    wkt.file_google_protobuf_struct,
    wkt.file_google_protobuf_wrappers,
    wkt.file_google_protobuf_empty,
  ]
  const file = [...builtIn.map(({ proto }) => proto), ...own]
  const registry = createFileRegistry(create(wkt.FileDescriptorSetSchema, { file }))
  return { registry, type: registry.getFile('main.proto')!.messages[0]! }
}

function addJsonNames({ field, nestedType }: wkt.DescriptorProto): void {
  for (const each of field) each.jsonName ||= protoCamelCase(each.name)
  nestedType.forEach(addJsonNames)
}

type Choose = <Item>(items: readonly Item[]) => Item

const WELL_KNOWN: Readonly<Record<string, readonly JsonValue[]>> = {
  Timestamp: ['1969-12-31T23:59:59.000000001Z', '2030-01-31T12:00:00+01:00'],
  Duration: ['-1.500s', '0s'],
  Struct: [{}, { a: [1, null, 'x', [], {}], b: { c: true } }],
  Int64Value: ['-9223372036854775808', 0],
}

/** A value in the JSON mapping of proto3. */
function jsonOf(type: DescMessage, choose: Choose, depth: number): JsonValue {
  const special = WELL_KNOWN[type.name]
  if (special !== undefined) return choose(special)
  const fields = type.members
    .map((member) => (member.kind === 'oneof' ? choose(member.fields) : member))
    .filter(
      ({ presence }) =>
        presence === wkt.FeatureSet_FieldPresence.LEGACY_REQUIRED ||
        (depth < 3 && choose([true, true, false])),
    )
  const entries = fields.map((field) => {
    const one = () => itemOf(field, choose, depth)
    const name = choose([field.name, field.jsonName])
    if (field.fieldKind === 'list') return [name, choose([[], [0], [0, 0, 0]]).map(one)]
    if (field.fieldKind !== 'map') return [name, one()]
    return [name, { [String(choose(scalarsOf(field.mapKey)))]: one() }]
  })
  return Object.fromEntries(entries)
}

function itemOf(field: DescField, choose: Choose, depth: number): JsonValue {
  if (field.message !== undefined) return jsonOf(field.message, choose, depth + 1)
  if (field.enum === undefined) return choose(scalarsOf(field.scalar))
  const { name, number } = choose(field.enum.values)
  return choose([name, number])
}

function scalarsOf(type: ScalarType): readonly JsonValue[] {
  const name = ScalarType[type] ?? ''
  if (name === 'STRING') return ['', 'é😀"\n', '12']
  if (name === 'BYTES') return ['', '/+8=', '_-8']
  if (name === 'BOOL') return [true, false]
  if (name === 'FLOAT' || name === 'DOUBLE') return [0, 0.1, '-2.5e30', 'NaN', '-Infinity']
  const bits = BigInt(name.slice(-2))
  const ends = /^[UF]/.test(name)
    ? [2n ** bits - 1n]
    : [2n ** (bits - 1n) - 1n, -(2n ** (bits - 1n))]
  return [0, 300, ...ends.map(String)]
}
