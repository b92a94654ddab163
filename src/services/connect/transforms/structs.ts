/** Splits a struct, or a JSON object without a schema, into its fields, and builds new ones. */

import { type ExactJson, isExactObject } from '../../../base/json/exact-json.ts'
import type { NoticeKind } from '../../notices/kinds.ts'
import { parseSchemaless } from '../data/json-scanner.ts'
import { jsonWriter } from '../data/json-text.ts'
import { memberOf } from '../data/members.ts'
import type { ConnectRecord } from '../data/record.ts'
import type { Data, Field, Schema, StructSchema } from '../data/schema.ts'
import { itemsOf } from '../data/values.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { shortenText } from '../plugins/values.ts'

export type Part = 'key' | 'value'
export type Member = readonly [name: string, data: Data]
export type Change = (data: Data, record: ConnectRecord) => Data
/** Adds a notice to the status, once. It is advice by default, and must not depend on the data. */
export type Warn = (text: string, kind?: NoticeKind) => void
type Annotations = Omit<StructSchema, 'type' | 'fields'>

export const TEXT: Schema = { type: 'string', isOptional: false }

export function makeTransform(part: Part, change: Change): Transform {
  return (record) => ({ ...record, [part]: change(record[part], record) })
}

export function unlessNull(part: Part, transform: Transform): Transform {
  return (record) => (record[part].value === null ? record : transform(record))
}

/** Caches a function's result for each schema, so records of one shape keep sharing a schema. */
export function perSchema<Derived>(derive: (schema: Schema) => Derived) {
  const known = new WeakMap<Schema, Derived>()
  return (schema: Schema): Derived => known.getOrInsertComputed(schema, () => derive(schema))
}

/** Applies `replace.null.with.default`. */
export function orDefault(data: Data, config: Config): Data {
  const { schema, value } = data
  if (value !== null || schema === null || config['replace.null.with.default'] !== 'true') {
    return data
  }
  return { schema, value: schema.defaultValue ?? null }
}

/** Returns all fields, which are null in a null struct. Throws `DataError` for other data. */
export function membersOf(data: Data, config: Config): Member[] {
  if (data.schema === null) {
    if (!isExactObject(data.value)) throw noStruct(data)
    return Object.entries(data.value).map(([name, value]) => [name, { schema: null, value }])
  }
  if (data.schema.type !== 'struct') throw noStruct(data)
  const values = itemsOf(data.value ?? [])
  return data.schema.fields.map(({ name, schema }, index) => [
    name,
    data.value === null
      ? { schema, value: null }
      : orDefault({ schema, value: values[index] ?? null }, config),
  ])
}

/** Returns a function that warns of each of the named fields that a struct or an object lacks. */
export function checkingFields(names: Iterable<string>, warn: Warn): (data: Data) => void {
  const all = [...names]
  const check = (data: Data) => {
    for (const name of all)
      if (memberOf(data, name) === undefined) warn(noField(name), 'missing-column')
    return true
  }
  const checkSchema = perSchema((schema) => check({ schema, value: null }))
  return (data) => void (data.schema === null ? check(data) : checkSchema(data.schema))
}

export function noField(name: string): string {
  return `there is no field ${JSON.stringify(shortenText(name))}. If only some topics have it, give the transform the predicate TopicNameMatches`
}

export function notNull(data: Data): Data {
  if (data.value !== null) return data
  throw new DataError(
    'expected a struct or a JSON object, not null. To let tombstones pass, give the transform the predicate RecordIsTombstone with negate=true',
  )
}

export function noStruct({ schema }: Pick<Data, 'schema'>): DataError {
  return new DataError(
    `expected a struct or a JSON object, not ${schema?.type ?? 'other JSON'}. Check the converter, or wrap the value with HoistField`,
  )
}

/** Returns the annotations that Kafka's transforms keep when they change a schema. */
export function basicsOf({ name, version, doc, parameters }: Schema): Annotations {
  return { isOptional: false, name, version, doc, parameters }
}

export const noAnnotations = (): Annotations => ({ isOptional: false })

/**
 * Returns a function that builds a struct from members, or a JSON object if `from` has no schema.
 * The names and schemas of the members must depend only on the schema of `from`.
 */
export function makeAssembler(annotationsOf: (from: Schema) => Annotations = basicsOf) {
  const schemas = new WeakMap<Schema, Schema>()
  return ({ schema: from }: Data, members: readonly Member[]): Data => {
    if (from === null) return objectOf(members)
    const schema = schemas.getOrInsertComputed(from, () =>
      structOf(
        annotationsOf(from),
        members.map(([name, { schema }]) => ({ name, schema: schema ?? TEXT })),
      ),
    )
    return { schema, value: members.map(([, data]) => (data.schema ? data.value : null)) }
  }
}

export function structOf(annotations: Annotations, fields: readonly Field[]): StructSchema {
  refuseRepeats(fields.map(({ name }) => name))
  return { ...annotations, type: 'struct', fields }
}

export function objectOf(members: readonly Member[]): Data {
  const value = Object.fromEntries(members.map(([name, data]) => [name, asJson(data)]))
  if (Object.keys(value).length < members.length) refuseRepeats(members.map(([name]) => name))
  return { schema: null, value }
}

const writerOf = perSchema((schema) =>
  jsonWriter(schema, { hasNumericDecimals: false, replacesNullWithDefault: false }),
)

export function asJson({ schema, value }: Data): ExactJson {
  if (schema === null) return value
  return value === null ? null : parseSchemaless(writerOf(schema)(value))
}

function refuseRepeats(names: readonly string[]): void {
  const seen = new Set<string>()
  const name = names.find((each) => seen.size === seen.add(each).size)
  if (name === undefined) return
  throw new DataError(`two fields would have the name ${JSON.stringify(shortenText(name))}`)
}
