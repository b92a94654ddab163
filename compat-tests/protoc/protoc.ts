import { deepEqual, equal } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  clearField,
  create,
  createFileRegistry,
  fromBinary,
  type JsonValue,
  type Registry,
  toBinary,
  toJson,
} from '@bufbuild/protobuf'
import { protoCamelCase } from '@bufbuild/protobuf/reflect'
import * as wkt from '@bufbuild/protobuf/wkt'
import * as fc from 'fast-check'
import { protoTokens } from '../../src/services/schemas/formats/proto-text.ts'
import { protobuf } from '../../src/services/schemas/formats/protobuf.ts'
import { type ProtoFiles, protoFiles } from '../../test/unit/services/schemas/proto-files.ts'
import { check, print } from '../runner/check.ts'
import { protoc } from '../runner/toolchains.ts'

// Compares the descriptors of the Schema Registry with those of protoc, for generated files.
// OTTLA_TEST_SEED generates other files, and OTTLA_TEST_RUNS says how many.

const seed = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const numRuns = Number(process.env['OTTLA_TEST_RUNS'] ?? 60)
const program = protoc()
const folder = mkdtempSync(join(tmpdir(), 'ottla-protoc-'))
const { FileDescriptorProtoSchema: FileSchema, FileDescriptorSetSchema: SetSchema } = wkt

/** The program from Maven Central comes without the files of google/protobuf. */
const builtIn = [
  wkt.file_google_protobuf_descriptor,
  wkt.file_google_protobuf_timestamp,
  wkt.file_google_protobuf_duration,
  wkt.file_google_protobuf_struct,
  wkt.file_google_protobuf_wrappers,
  wkt.file_google_protobuf_empty,
].map(({ proto }) => proto)
writeFileSync(join(folder, 'built-in'), toBinary(SetSchema, create(SetSchema, { file: builtIn })))

function compiled({ main, common }: ProtoFiles) {
  writeFileSync(join(folder, 'main.proto'), main)
  writeFileSync(join(folder, 'common.proto'), common)
  const options = ['--descriptor_set_in=built-in', '-I.', '--retain_options', '-oset']
  execFileSync(program, [...options, 'common.proto', 'main.proto'], { cwd: folder, stdio: 'pipe' })
  const { file } = fromBinary(SetSchema, readFileSync(join(folder, 'set')))
  const registry = createFileRegistry(create(SetSchema, { file: [...builtIn, ...file] }))
  const [ofCommon = '', ofMain = ''] = file.map((each) =>
    Buffer.from(toBinary(FileSchema, each)).toString('base64'),
  )
  return { common: ofCommon, main: ofMain, registry }
}

/** With its custom options, and without what is only written in another way. */
function comparable(base64: string | undefined, registry: Registry): JsonValue {
  const file = fromBinary(FileSchema, Buffer.from(base64 ?? '', 'base64'))
  const { FLOAT, DOUBLE } = wkt.FieldDescriptorProto_Type
  const tidy = (field: wkt.FieldDescriptorProto) => {
    if (field.jsonName === protoCamelCase(field.name)) {
      clearField(field, wkt.FieldDescriptorProtoSchema.field.jsonName)
    }
    const value = Number.parseFloat(field.defaultValue)
    if (field.type === DOUBLE && !Number.isNaN(value)) field.defaultValue = String(value)
    if (field.type === FLOAT && !Number.isNaN(value)) field.defaultValue = `${Math.fround(value)}`
  }
  const visit = ({ field, extension, nestedType }: wkt.DescriptorProto) => {
    for (const each of [...field, ...extension]) tidy(each)
    nestedType.forEach(visit)
  }
  file.extension.forEach(tidy)
  file.messageType.forEach(visit)
  file.name = ''
  return toJson(FileSchema, file, { registry })
}

const referenceTo = (schema: string) => [{ name: 'common.proto', schema }]
const parsed = (schema: string, common: string) => protobuf.parse(schema, referenceTo(common))

function forAll(test: string, body: (files: ProtoFiles) => void): Promise<void> {
  return check('admin', test, async () => {
    await fc.assert(fc.property(protoFiles, body), { seed, numRuns })
  })
}

const version = execFileSync(program, ['--version'], { encoding: 'utf8' }).trim().split(' ').at(-1)
print({ client: 'protoc', version: version ?? '' })

await forAll('a text has the descriptor that protoc makes of it', (files) => {
  const { main, common, registry } = compiled(files)
  for (const reference of [files.common, common]) {
    const ours = parsed(files.main, reference).serialized
    deepEqual(comparable(ours, registry), comparable(main, registry))
  }
})

await forAll('a text and the descriptor of protoc are one schema', (files) => {
  const { main, common } = compiled(files)
  equal(parsed(main, common).normalized, parsed(files.main, files.common).normalized)
  equal(protoTokens(common), protoTokens(files.common))
  equal(protoTokens(main, referenceTo(common)), protoTokens(files.main, referenceTo(files.common)))
})

await forAll('protoc reads a normalized text as the same schema', (files) => {
  const { normalized = '' } = parsed(files.main, files.common)
  const { main, common } = compiled({ ...files, main: normalized })
  equal(parsed(main, common).normalized, normalized)
})

rmSync(folder, { recursive: true })
