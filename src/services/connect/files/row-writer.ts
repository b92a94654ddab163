import { type JsonStyle, type JsonWriter, jsonWriter, schemalessText } from '../data/json-text.ts'
import type { Data, Schema } from '../data/schema.ts'

/** Returns a function that writes any data as JSON, and caches a writer for each schema. */
export function rowWriter(style: JsonStyle): (data: Data) => string {
  const writers = new WeakMap<Schema, JsonWriter>()
  return ({ schema, value }) => {
    if (schema === null) return schemalessText(value)
    if (value === null) return 'null'
    return writers.getOrInsertComputed(schema, () => jsonWriter(schema, style))(value)
  }
}
