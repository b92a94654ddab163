import { extname } from 'node:path'
import { errorText } from '../../base/error-text.ts'
import {
  type ExactJson,
  isExactObject,
  isList,
  member,
  parseExactJson,
} from '../../base/json/exact-json.ts'
import { SCHEMA_TYPES, type SchemaType } from '../schemas/formats/format.ts'
import { detectEncoding, textOf } from './encoding.ts'
import { InvalidOption, UnreadableInput } from './input-error.ts'

/** The largest schema file. Registries take 1 MiB by default, but may be set to more. */
const MAX_MIB = 16
const REASONS: ReadonlyMap<unknown, string> = new Map([
  ['ENOENT', 'there is no such file'],
  ['EISDIR', 'it is a directory'],
  ['EACCES', 'permission denied'],
])

/** Reads the text of a schema's file, however it was saved. Rejects with `UnreadableInput`. */
export async function schemaText(
  name: string,
  open: () => AsyncIterable<Buffer>,
  encoding: string | undefined,
): Promise<string> {
  let text = ''
  try {
    for await (const part of textOf(await detectEncoding(open(), encoding, false))) {
      text += part
      if (text.length > MAX_MIB * 2 ** 20) throw new Error(`it has more than ${MAX_MIB} MiB`)
    }
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? error.code : undefined
    throw new UnreadableInput(`cannot read ${name}: ${REASONS.get(code) ?? errorText(error)}`)
  }
  if (text.trim() === '') throw new UnreadableInput(`${name} is empty`)
  // Line ends are normalized, so that a file is the same schema however git checked it out.
  return text.replace(/\r\n?/g, '\n')
}

export function typeNamed(word: string): SchemaType {
  const type = SCHEMA_TYPES.find((each) => each === word.toUpperCase())
  if (type !== undefined) return type
  throw new InvalidOption(`--type must be avro, json or protobuf, not "${word}"`)
}

/** Tells a schema's format by the name of its file and by its content. */
export function typeOf(name: string, schema: string): SchemaType {
  const extension = extname(name).toLowerCase()
  if (extension === '.avsc') return 'AVRO'
  if (extension === '.proto') return 'PROTOBUF'
  if (extension === '.avdl') {
    throw new UnreadableInput(
      `${name} is Avro IDL; convert it to .avsc with avro-tools idl2schemata`,
    )
  }
  const json = jsonIn(schema)
  if (isExactObject(json) && typeof member(json, 'schema') === 'string') {
    throw new UnreadableInput(
      `${name} has a schema in its field "schema"; jq -r .schema takes it out`,
    )
  }
  // The content is checked before the extension, since Avro is often kept in .json files.
  if (json !== undefined && isAvro(json)) return 'AVRO'
  if (extension === '.json' || (isExactObject(json) && isJsonSchema(json))) return 'JSON'
  if (/^[ \t]*(syntax|edition)\s*=|^[ \t]*message\s+\w+\s*\{/m.test(schema)) return 'PROTOBUF'
  throw new InvalidOption(`cannot tell the type of ${name}: add --type avro, json or protobuf`)
}

/** Parses JSON, or returns undefined, leaving it to the registry to say what is wrong. */
function jsonIn(schema: string): ExactJson | undefined {
  try {
    return parseExactJson(schema, { allowsComments: true })
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}

function isAvro(json: ExactJson): boolean {
  if (!isExactObject(json)) return isList(json) || typeof json === 'string'
  if (isList(member(json, 'fields')) && !isJsonSchema(json)) return true
  const type = member(json, 'type')
  return (
    typeof type === 'string' && /^(record|enum|fixed|map|int|long|float|double|bytes)$/.test(type)
  )
}

function isJsonSchema(json: object): boolean {
  return Object.keys(json).some((key) => /^(\$\w+|properties|oneOf|anyOf|allOf)$/.test(key))
}
