import { isObject, type Json, parsedJson } from '../../../base/json/json.ts'
import type { DataType, ValueSchema } from './data-type.ts'

/** Stands for a value of which the schema says only that it may be there. */
export const UNKNOWN = 'NULL'

const SCALARS = new Map([
  ['boolean', 'BOOLEAN'],
  ['integer', 'BIGINT'],
  ['number', 'DOUBLE'],
  ['string', 'VARCHAR'],
])

/** Records are not checked against a JSON Schema, so its type is only where inference starts. */
export function jsonSchemaValues(schema: string): ValueSchema {
  const type = typeOf(parsedJson(schema))
  return { type, decode: (data) => ({ json: UTF8.decode(data), type: undefined }) }
}

const UTF8 = new TextDecoder('utf-8', { fatal: true })

function typeOf(schema: Json | undefined): DataType {
  if (!isObject(schema)) return UNKNOWN
  const { type, properties, items } = schema
  const [only, another] = [type].flat().filter((name) => name !== 'null')
  if (another !== undefined) return UNKNOWN
  if (isObject(properties) && (only ?? 'object') === 'object') {
    const fields = Object.entries(properties).map(([name, each]) => [name, typeOf(each)] as const)
    return { kind: 'struct', fields }
  }
  if (only === 'array') return { kind: 'list', items: typeOf(items) }
  return SCALARS.get(String(only)) ?? UNKNOWN
}
