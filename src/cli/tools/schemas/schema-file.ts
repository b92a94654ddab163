import { extname } from 'node:path'
import { errorText } from '../../../base/error-text.ts'
import {
  type ExactJson,
  isExactObject,
  isList,
  member,
  parseExactJson,
} from '../../../base/json/exact-json.ts'
import { SCHEMA_TYPES, type SchemaType } from '../../../services/schemas/formats/format.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { detectEncoding, encodingNamed, textOf } from '../input/encoding.ts'
import { ToolFailure } from '../tool-failure.ts'

export const fileOptions = {
  type: {
    argument: 'TYPE',
    doc: 'avro, json or protobuf (default: by the name of the file, .avsc, .json or .proto, and its content)',
  },
  encoding: {
    argument: 'ENCODING',
    doc: 'of the file, such as windows-1252 (default: UTF-8 or UTF-16)',
  },
} as const satisfies OptionTable

/** The largest schema file. Registries take 1 MiB by default, but may be set to more. */
const MAX_MIB = 16
const REASONS: ReadonlyMap<unknown, string> = new Map([
  ['ENOENT', 'there is no such file'],
  ['EISDIR', 'it is a directory'],
  ['EACCES', 'permission denied'],
])

/** Reads a file, or standard input for `-`. Rejects with `ToolFailure` or `UsageError`. */
export async function readSchema(path: string, options: ParsedOptions, { terminal }: ToolContext) {
  const name = path === '-' ? 'standard input' : path
  const [label, type] = [options.one('encoding'), options.one('type')]
  const named = label === undefined ? undefined : encodingNamed(label)
  const given = type === undefined ? undefined : typeNamed(type)
  let text = ''
  try {
    const { chunks } = terminal.open(path === '-' ? undefined : path)
    for await (const part of textOf(await detectEncoding(chunks, named, false))) {
      text += part
      if (text.length > MAX_MIB * 2 ** 20) throw new ToolFailure(`it has more than ${MAX_MIB} MiB`)
    }
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? error.code : undefined
    throw new ToolFailure(`cannot read ${name}: ${REASONS.get(code) ?? errorText(error)}`)
  }
  // Line ends are normalized, so that a file is the same schema however git checked it out.
  const schema = text.replace(/\r\n?/g, '\n')
  if (schema.trim() === '') throw new ToolFailure(`${name} is empty`)
  return { schema, schemaType: given ?? typeOf(name, schema) }
}

function typeNamed(word: string): SchemaType {
  const type = SCHEMA_TYPES.find((each) => each === word.toUpperCase())
  if (type !== undefined) return type
  throw new UsageError(`--type must be avro, json or protobuf, not "${word}"`)
}

function typeOf(name: string, schema: string): SchemaType {
  const extension = extname(name).toLowerCase()
  if (extension === '.avsc') return 'AVRO'
  if (extension === '.proto') return 'PROTOBUF'
  if (extension === '.avdl') {
    throw new ToolFailure(`${name} is Avro IDL; convert it to .avsc with avro-tools idl2schemata`)
  }
  const json = jsonIn(schema)
  if (isExactObject(json) && typeof member(json, 'schema') === 'string') {
    throw new ToolFailure(`${name} has a schema in its field "schema"; jq -r .schema takes it out`)
  }
  // The content is checked before the extension, since Avro is often kept in .json files.
  if (json !== undefined && isAvro(json)) return 'AVRO'
  if (extension === '.json' || (isExactObject(json) && isJsonSchema(json))) return 'JSON'
  if (/^[ \t]*(syntax|edition)\s*=|^[ \t]*message\s+\w+\s*\{/m.test(schema)) return 'PROTOBUF'
  throw new UsageError(`cannot tell the type of ${name}: add --type avro, json or protobuf`)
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
