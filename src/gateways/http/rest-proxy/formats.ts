import { withoutLayout } from '../../../base/json/json.ts'
import type { HttpResponse } from '../../../env/env.ts'
import { response } from '../../../http/responses.ts'
import type { SchemaType } from '../../../services/schemas/formats/format.ts'
import type { Fields } from './fields.ts'

/** How keys and values are embedded in JSON. */
export const FORMATS = ['binary', 'json', 'avro', 'jsonschema', 'protobuf'] as const
export type Format = (typeof FORMATS)[number]

const SCHEMA_TYPE_OF = new Map<Format | 'string', SchemaType>([
  ['avro', 'AVRO'],
  ['jsonschema', 'JSON'],
  ['protobuf', 'PROTOBUF'],
])

export const V2_JSON = 'application/vnd.kafka.v2+json'

export function mediaTypeOf(format: Format): string {
  return `application/vnd.kafka.${format}.v2+json`
}

/** Returns the formats that a header names. The plain media type of v2 means `binary`. */
export function formatsIn(header = ''): readonly Format[] {
  const text = header.toLowerCase()
  const named = FORMATS.filter((format) => text.includes(mediaTypeOf(format)))
  return named.length === 0 && text.includes(V2_JSON) ? ['binary'] : named
}

export function schemaTypeOf(format: Format | 'string'): SchemaType | undefined {
  return SCHEMA_TYPE_OF.get(format)
}

export function formatOf(schemaType: SchemaType): Format | undefined {
  return FORMATS.find((format) => schemaTypeOf(format) === schemaType)
}

export function v2Response(value: unknown): HttpResponse {
  return response(200, V2_JSON, JSON.stringify(value))
}

/** Returns the bytes of a field, for a format that has no schema. */
export function bytesIn(fields: Fields, name: string, format: Format | 'string'): Buffer | null {
  if (format === 'binary') return fields.base64(name)
  const text = format === 'string' ? fields.text(name) : fields.json(name)
  if (text === undefined) return null
  if (format !== 'string') return Buffer.from(compact(fields, name, text))
  if (/\p{Surrogate}/u.test(text)) fields.refuse(name, 'has half of a surrogate pair')
  return Buffer.from(text)
}

function compact(fields: Fields, name: string, json: string): string {
  try {
    return withoutLayout(json)
  } catch (error) {
    // Some millions of escapes overflow the stack of the regular expression in `withoutLayout`.
    if (error instanceof RangeError) fields.refuse(name, 'has too many escapes in one string', 413)
    throw error
  }
}

/** Reads a record's headers. `nameField` is `key` in v2 of the API, and `name` in v3. */
export function headersIn(record: Fields, nameField: 'key' | 'name') {
  return Array.from(record.objects('headers'), (header) => ({
    key: header.only([nameField, 'value']).text(nameField) ?? header.missing(nameField),
    value: header.base64('value'),
  }))
}
