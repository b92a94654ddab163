/** Reads and writes the `schema` that `JsonConverter` puts beside each `payload`. */
import {
  type ExactJson,
  type ExactObject,
  excerpt,
  isExactObject,
  isList,
  JsonNumber,
} from '../../../../base/json/exact-json.ts'
import { JsonScanner } from '../../data/json-scanner.ts'
import { type JsonStyle, jsonWriter, quoteJson, schemalessText } from '../../data/json-text.ts'
import type { Field, PrimitiveType, Schema } from '../../data/schema.ts'
import { DataError } from '../../errors.ts'
import { valueReader } from './value-reader.ts'

const PRIMITIVES = new Map<ExactJson | undefined, PrimitiveType>([
  ...(['int8', 'int16', 'int32', 'int64', 'boolean', 'string', 'bytes'] as const).map(
    (type) => [type, type] as const,
  ),
  ['float', 'float32'],
  ['double', 'float64'],
])

export function embeddedText(schema: Schema, style: JsonStyle, field?: string): string {
  const { type, name, version, doc, parameters, defaultValue = null } = schema
  let text = `{"type":"${type === 'float32' ? 'float' : type === 'float64' ? 'double' : type}"`
  if (type === 'array') text += `,"items":${embeddedText(schema.items, style)}`
  if (type === 'map') {
    text += `,"keys":${embeddedText(schema.keys, style)}`
    text += `,"values":${embeddedText(schema.values, style)}`
  }
  if (type === 'struct') {
    const fields = schema.fields.map((each) => embeddedText(each.schema, style, each.name))
    text += `,"fields":[${fields.join()}]`
  }
  text += `,"optional":${schema.isOptional}`
  if (name !== undefined) text += `,"name":${quoteJson(name)}`
  if (version !== undefined) text += `,"version":${version}`
  if (doc !== undefined) text += `,"doc":${quoteJson(doc)}`
  if (parameters !== undefined) text += `,"parameters":${schemalessText(parameters)}`
  if (defaultValue !== null) text += `,"default":${jsonWriter(schema, style)(defaultValue)}`
  return field === undefined ? `${text}}` : `${text},"field":${quoteJson(field)}}`
}

export function parseEmbedded(json: ExactJson | undefined): Schema {
  if (!isExactObject(json)) throw invalid('each schema must be an object with a "type"')
  const { optional, name, version, doc, parameters, default: given = null } = json
  const schema: Schema = {
    isOptional: optional === true,
    name: typeof name === 'string' ? name : undefined,
    version: version instanceof JsonNumber ? Number(version.text) : undefined,
    doc: typeof doc === 'string' ? doc : undefined,
    parameters: isExactObject(parameters) ? textsOf(parameters) : undefined,
    ...shapeOf(json),
  }
  if (given === null) return schema
  const defaultValue = valueReader(schema, { replacesNull: true })(
    new JsonScanner(schemalessText(given)),
  )
  return { ...schema, defaultValue }
}

function shapeOf({ type, items, keys, values, fields }: ExactObject) {
  if (type === 'array') return { type, items: parseEmbedded(items) } as const
  if (type === 'map') {
    return { type, keys: parseEmbedded(keys), values: parseEmbedded(values) } as const
  }
  if (type === 'struct') return { type, fields: fieldsOf(fields) } as const
  const primitive = PRIMITIVES.get(type)
  if (primitive !== undefined) return { type: primitive }
  const known = [...PRIMITIVES.keys(), 'array', 'map', 'struct'].join(', ')
  throw invalid(`the type ${excerpt(type ?? null)} is none of ${known}`)
}

function fieldsOf(json: ExactJson | undefined): Field[] {
  if (!isList(json)) throw invalid('a struct needs a list of "fields"')
  const names = new Set<string>()
  return json.map((each) => {
    const name = isExactObject(each) ? each['field'] : undefined
    if (typeof name !== 'string') throw invalid('each field needs its name in "field"')
    if (names.has(name)) throw invalid(`there are two fields ${excerpt(name)}`)
    names.add(name)
    return { name, schema: parseEmbedded(each) }
  })
}

export function textsOf(parameters: ExactObject): Record<string, string> {
  const entries = Object.entries(parameters)
  return Object.fromEntries(
    entries.map(([key, value]) => [key, typeof value === 'string' ? value : schemalessText(value)]),
  )
}

function invalid(cause: string): DataError {
  return new DataError(`the schema in the JSON is invalid: ${cause}`)
}
