/** Parses the JSON payload of an outbox row and infers a schema for it, as Debezium does. */
import { type ExactJson, isExactObject, isList, JsonNumber } from '../../../base/json/exact-json.ts'
import { RecentValues } from '../../../base/recent-values.ts'
import { hasSameDigits, javaDouble } from '../data/java-numbers.ts'
import { parseSchemaless } from '../data/json-scanner.ts'
import type { Data, PrimitiveType, Schema, Value } from '../data/schema.ts'
import { int64Of } from '../data/values.ts'
import { DataError } from '../errors.ts'

const MAX_SCHEMAS = 1_000
const MAX_SCHEMA_CHARACTERS = 4 * 1024 * 1024

export class JsonExpansion {
  readonly #keepsNulls: boolean
  /** Equal schemas share one object, so that converters can reuse what they derive from it. */
  readonly #schemas = new RecentValues<Schema>(MAX_SCHEMAS, MAX_SCHEMA_CHARACTERS)

  constructor(keepsNulls: boolean) {
    this.#keepsNulls = keepsNulls
  }

  /** Returns undefined for text that is no JSON object or list. */
  expand(text: string, hasSchema: boolean, name: string): Data | undefined {
    const json = parsed(text)
    if (json === undefined) return undefined
    const derived = hasSchema ? this.#schemaOf([json], name) : undefined
    // No schema holds a list of several types, or a number with too many digits, but JSON does.
    if (derived === undefined) {
      return { schema: null, value: this.#keepsNulls ? json : withoutNullMembers(json) }
    }
    const key = JSON.stringify(derived)
    const schema = this.#schemas.get(key) ?? derived
    this.#schemas.set(key, schema, key.length)
    return { schema, value: typed(schema, json) }
  }

  /** Infers one schema for values that share a place, such as the items of a list. */
  #schemaOf(all: readonly ExactJson[], name: string): Schema | undefined {
    const values = all.filter((json) => json !== null)
    if (values.length === 0) return { type: 'bytes', isOptional: true }
    if (values.every(isList)) {
      const inner = values.flat()
      const items = inner.length === 0 ? scalar('string') : this.#schemaOf(inner, name)
      const isRequired = items?.type === 'struct' && !inner.includes(null)
      return (
        items && { type: 'array', isOptional: true, items: { ...items, isOptional: !isRequired } }
      )
    }
    if (values.every(isExactObject)) {
      const members = new Map<string, ExactJson[]>()
      for (const [key, json] of values.flatMap((object) => Object.entries(object))) {
        if (json === null && !this.#keepsNulls) continue
        if (members.get(key)?.push(json) === undefined) members.set(key, [json])
      }
      const fields = []
      for (const [key, inner] of members) {
        const schema = this.#schemaOf(inner, `${name}.${key}`)
        if (schema === undefined) return undefined
        fields.push({ name: key, schema })
      }
      return { type: 'struct', isOptional: true, name, fields }
    }
    const types = new Set(values.map(scalarType))
    if (types.has('int64') || types.has('float64')) types.delete('int32')
    const [type, another] = types
    return type === undefined || another !== undefined ? undefined : scalar(type)
  }
}

function parsed(text: string): ExactJson | undefined {
  try {
    return /^\s*[{[]/.test(text) ? parseSchemaless(text) : undefined
  } catch (error) {
    if (error instanceof DataError) return undefined
    throw error
  }
}

function withoutNullMembers(json: ExactJson): ExactJson {
  if (isList(json)) return json.map(withoutNullMembers)
  if (!isExactObject(json)) return json
  const present = Object.entries(json).filter(([, member]) => member !== null)
  return Object.fromEntries(present.map(([name, member]) => [name, withoutNullMembers(member)]))
}

function scalar(type: PrimitiveType): Schema {
  return { type, isOptional: true }
}

function scalarType(json: ExactJson): PrimitiveType | undefined {
  if (typeof json === 'string') return 'string'
  if (typeof json === 'boolean') return 'boolean'
  if (!(json instanceof JsonNumber)) return undefined
  if (/[.eE]/.test(json.text)) {
    return hasSameDigits(json.text, javaDouble(Number(json.text))) ? 'float64' : undefined
  }
  if (json.text.length > 20) return undefined
  const integer = BigInt(json.text)
  if (BigInt.asIntN(32, integer) === integer) return 'int32'
  return BigInt.asIntN(64, integer) === integer ? 'int64' : undefined
}

function typed(schema: Schema, json: ExactJson | undefined): Value {
  if (json === undefined || json === null) return null
  if (json instanceof JsonNumber) {
    return schema.type === 'int64' ? int64Of(BigInt(json.text)) : Number(json.text)
  }
  if (typeof json !== 'object') return json
  if (isList(json)) return schema.type === 'array' ? json.map((j) => typed(schema.items, j)) : null
  if (schema.type !== 'struct') return null
  return schema.fields.map(({ name, schema }) =>
    typed(schema, Object.hasOwn(json, name) ? json[name] : null),
  )
}
