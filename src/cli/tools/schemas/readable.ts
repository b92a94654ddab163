import {
  type ExactJson,
  exactText,
  isExactObject,
  isList,
  parseExactJson,
} from '../../../base/json/exact-json.ts'
import type { SchemaText } from './registry-client.ts'

/** A list or an object of up to this many characters stays on one line. */
const SHORT = 72

/** Returns the lines of a schema. Registries store Avro and JSON Schema without layout. */
export function linesOfSchema({ schemaType, schema }: SchemaText): string[] {
  const asStored = () => schema.trimEnd().split(/\r?\n/)
  if (schemaType === 'PROTOBUF') return asStored()
  try {
    return laidOut(parseExactJson(schema, { allowsComments: true }), '').split('\n')
  } catch (error) {
    if (error instanceof SyntaxError) return asStored()
    throw error
  }
}

/** Pretty-prints JSON. If `key` is `fields` or `properties`, each item gets its own line. */
function laidOut(json: ExactJson, indent: string, key?: string): string {
  if (!isList(json) && !isExactObject(json)) return exactText(json)
  const inner = `${indent}  `
  const parts = isList(json)
    ? json.map((each) => laidOut(each, inner))
    : Object.entries(json).map(
        ([name, each]) => `${JSON.stringify(name)}: ${laidOut(each, inner, name)}`,
      )
  const [open, close] = isList(json) ? '[]' : '{}'
  const line = parts.join(', ')
  const isShort =
    line.length <= SHORT && !line.includes('\n') && key !== 'fields' && key !== 'properties'
  if (isShort || parts.length === 0) return `${open}${line}${close}`
  return `${open}\n${inner}${parts.join(`,\n${inner}`)}\n${indent}${close}`
}
