import { encodingNamed } from '../../../services/input/encoding.ts'
import { schemaText, typeNamed, typeOf } from '../../../services/input/schema-text.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import type { ToolContext } from '../context.ts'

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

/** Reads a file, or `-` for standard input. Fails with `UnreadableInput` or `InvalidOption`. */
export async function readSchema(path: string, options: ParsedOptions, { terminal }: ToolContext) {
  const name = path === '-' ? 'standard input' : path
  const [label, type] = [options.one('encoding'), options.one('type')]
  const named = label === undefined ? undefined : encodingNamed(label)
  const given = type === undefined ? undefined : typeNamed(type)
  const open = () => terminal.open(path === '-' ? undefined : path).chunks
  const schema = await schemaText(name, open, named)
  return { schema, schemaType: given ?? typeOf(name, schema) }
}
