/** Implements `schema.compatibility`, which converts values losslessly to a file's schema. */
import { isDeepStrictEqual } from 'node:util'
import { embeddedText, parseEmbedded } from '../converters/json/embedded-schema.ts'
import { parseSchemaless } from '../data/json-scanner.ts'
import type { Data, Schema, StructSchema, Value } from '../data/schema.ts'
import { itemsOf } from '../data/values.ts'

type Project = (value: Value) => Value

/** Limits the schema of a file, because it is stored in the file's plan. */
const MAX_SCHEMA_BYTES = 128 * 1024
const WIDER: Partial<Record<Schema['type'], readonly Schema['type'][]>> = {
  int8: ['int16', 'int32', 'int64', 'float32', 'float64'],
  int16: ['int32', 'int64', 'float32', 'float64'],
  int32: ['int64', 'float64'],
  float32: ['float64'],
}

const projections = new WeakMap<Schema, WeakMap<Schema, Project | null>>()

/** Converts data to the target schema, or returns undefined if that could lose something. */
export function projectData(data: Data, target: Schema): Data | undefined {
  if (data.schema === target) return data
  if (data.schema === null) return undefined
  const known = projections.getOrInsertComputed(target, () => new WeakMap())
  const project = known.getOrInsertComputed(data.schema, () =>
    Buffer.byteLength(schemaText(target)) > MAX_SCHEMA_BYTES
      ? null
      : projection(data.schema, target),
  )
  return project === null ? undefined : { schema: target, value: project(data.value) }
}

/** True if a schema's version needs a new file: a newer one does, or with FORWARD an older. */
export function isBeyond(
  compatibility: string,
  schema: Schema | null,
  ofFile: Schema | null,
): boolean {
  if (schema?.version === undefined || ofFile?.version === undefined) return false
  const newer = schema.version - ofFile.version
  return compatibility === 'FORWARD' ? newer < 0 : newer > 0
}

export function schemaText(schema: Schema): string {
  return embeddedText(schema, { hasNumericDecimals: false, replacesNullWithDefault: false })
}

export function schemaIn(text: string): Schema {
  return parseEmbedded(parseSchemaless(text))
}

function projection(from: Schema, to: Schema): Project | null {
  const isAlike = from.name === to.name && isDeepStrictEqual(from.parameters, to.parameters)
  const project = isAlike && (to.isOptional || !from.isOptional) ? ofPresent(from, to) : null
  return project && ((value) => (value === null ? null : project(value)))
}

function ofPresent(from: Schema, to: Schema): Project | null {
  if (from.type === 'struct' && to.type === 'struct') return ofStruct(from, to)
  if (from.type === 'array' && to.type === 'array') {
    const item = projection(from.items, to.items)
    return item && ((value) => itemsOf(value).map(item))
  }
  if (from.type === 'map' && to.type === 'map') {
    const [key, item] = [projection(from.keys, to.keys), projection(from.values, to.values)]
    if (key === null || item === null) return null
    const entry: Project = (pair) => itemsOf(pair).map((each, at) => (at === 0 ? key : item)(each))
    return (value) => itemsOf(value).map(entry)
  }
  return from.type === to.type || WIDER[from.type]?.includes(to.type) ? (value) => value : null
}

function ofStruct(from: StructSchema, to: StructSchema): Project | null {
  const left = new Map(from.fields.map(({ name, schema }, at) => [name, { schema, at }]))
  const fields = to.fields.map(({ name, schema }): Project | null => {
    const given = left.get(name)
    left.delete(name)
    if (given === undefined) {
      const { isOptional, defaultValue = null } = schema
      return isOptional ? () => null : defaultValue === null ? null : () => defaultValue
    }
    const project = projection(given.schema, schema)
    return project && ((struct) => project(itemsOf(struct)[given.at] ?? null))
  })
  if (left.size > 0 || !fields.every((field) => field !== null)) return null
  return (struct) => fields.map((field) => field(struct))
}
