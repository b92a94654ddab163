/** Translates a schema of Connect into one of Avro, as Confluent's converter does. */
import { type ExactJson, exactText, JsonNumber } from '../../../../base/json/exact-json.ts'
import { javaDouble, javaFloat } from '../../data/java-numbers.ts'
import { DATE, logicalTypeOf, TIME, TIMESTAMP } from '../../data/logical-types.ts'
import type { Field, Schema, Value } from '../../data/schema.ts'
import { itemsOf } from '../../data/values.ts'
import { ConnectError } from '../../errors.ts'
import { MAP_ENTRY, scrubName, UNNAMED } from './names.ts'

/** Avro needs a precision, and Confluent gives this one to a decimal that has none. */
export const UNKNOWN_PRECISION = 64

export interface SchemaStyle {
  readonly hasMetaData: boolean
  readonly scrubsNames: boolean
  /** The prefix of the converter's keys, such as `value.converter`, for error messages. */
  readonly setting: string
}

type Attributes = Record<string, ExactJson>

const KINDS = {
  int8: 'int',
  int16: 'int',
  int32: 'int',
  int64: 'long',
  float32: 'float',
  float64: 'double',
  boolean: 'boolean',
  string: 'string',
  bytes: 'bytes',
}
const LOGICAL_TYPES = new Map([
  [DATE, 'date'],
  [TIME, 'time-millis'],
  [TIMESTAMP, 'timestamp-millis'],
])

export function avroSchemaText(schema: Schema, style: SchemaStyle): string {
  return exactText(new Translation(style).of(schema))
}

/** Returns a record name that is valid in Avro. `connect.name` keeps the original name. */
export function recordName({ name = UNNAMED }: Schema): string {
  return name.split('.').map(scrubName).join('.')
}

class Translation {
  readonly #style: SchemaStyle
  /** The full names of the records that are defined so far, keyed by their definitions. */
  readonly #defined = new Map<string, string>()
  readonly #names = new Set<string>()

  constructor(style: SchemaStyle) {
    this.#style = style
  }

  of(schema: Schema): ExactJson {
    const type = this.#required(schema)
    if (!schema.isOptional) return type
    // Avro requires a union's default to have the type of its first branch.
    return defaultOf(schema) === undefined ? ['null', type] : [type, 'null']
  }

  #required(schema: Schema): ExactJson {
    const meta = this.#style.hasMetaData ? metaData(schema) : {}
    switch (schema.type) {
      case 'struct':
        return this.#record(recordName(schema), schema.fields, meta)
      case 'array':
        return { type: 'array', items: this.of(schema.items), ...meta }
      case 'map': {
        const { keys, values } = schema
        if (keys.type === 'string' && !keys.isOptional) {
          return { type: 'map', values: this.of(values), ...meta }
        }
        const fields = [
          { name: 'key', schema: keys },
          { name: 'value', schema: values },
        ]
        const marked = this.#names.has(MAP_ENTRY) ? { 'connect.internal.type': 'MapEntry' } : {}
        return { type: 'array', items: this.#record(MAP_ENTRY, fields, marked), ...meta }
      }
      default: {
        const logical = logicalTypeOf(schema)
        const decimal = logical?.kind === 'decimal' && {
          scale: numberJson(logical.scale),
          precision: numberJson(logical.precision ?? UNKNOWN_PRECISION),
        }
        const logicalType = decimal ? 'decimal' : logicalName(schema)
        const attributes = { ...decimal, ...meta, ...(logicalType && { logicalType }) }
        const type = KINDS[schema.type]
        return Object.keys(attributes).length === 0 ? type : { type, ...attributes }
      }
    }
  }

  /** Avro defines each name once. Another record of the same name gets a number. */
  #record(wanted: string, fields: readonly Field[], meta: Attributes): ExactJson {
    const definition = JSON.stringify([wanted, fields], (_, value) =>
      typeof value === 'bigint' ? String(value) : value,
    )
    const known = this.#defined.get(definition)
    if (known !== undefined) return known
    let full = wanted
    for (let number = 2; this.#names.has(full); number++) full = `${wanted}${number}`
    this.#names.add(full)
    this.#defined.set(definition, full)
    const dot = full.lastIndexOf('.')
    const taken = new Set<string>()
    return {
      type: 'record',
      name: full.slice(dot + 1),
      namespace: full.slice(0, Math.max(dot, 0)),
      fields: fields.map((field) => this.#field(field, taken)),
      ...meta,
    }
  }

  #field({ name, schema }: Field, taken: Set<string>): ExactJson {
    const { scrubsNames, setting } = this.#style
    const allowed = scrubName(name)
    if (allowed !== name && !scrubsNames) {
      throw new ConnectError(
        `Avro does not allow the name of the field ${JSON.stringify(name)}. Set ${setting}.scrub.invalid.names=true to call it ${allowed}.`,
      )
    }
    if (taken.has(allowed)) {
      throw new ConnectError(`two fields would be called ${allowed} in Avro: rename one of them`)
    }
    taken.add(allowed)
    const given = defaultOf(schema) ?? (schema.isOptional ? null : undefined)
    return {
      name: allowed,
      type: this.of(schema),
      ...(given !== undefined && { default: given }),
    }
  }
}

/** Returns Avro's logical type for a schema named `avro.…`, or for a Connect date or time. */
function logicalName({ name = '' }: Schema): string | undefined {
  return LOGICAL_TYPES.get(name) ?? /^avro\.([a-z-]+)$/.exec(name)?.[1]
}

function metaData(schema: Schema): Attributes {
  const { doc, version, parameters, name, type } = schema
  const given = defaultOf(schema)
  return {
    ...(doc !== undefined && { 'connect.doc': doc }),
    ...(version !== undefined && { 'connect.version': numberJson(version) }),
    ...(parameters && Object.keys(parameters).length > 0 && { 'connect.parameters': parameters }),
    ...(given !== undefined && { 'connect.default': given }),
    ...(name !== undefined && { 'connect.name': name }),
    ...((type === 'int8' || type === 'int16') && { 'connect.type': type }),
  }
}

/** Returns the default as Avro JSON, or undefined if there is none that Avro can express. */
function defaultOf(schema: Schema): ExactJson | undefined {
  return jsonOf(schema, schema.defaultValue ?? null)
}

function jsonOf(schema: Schema, value: Value): ExactJson | undefined {
  if (value === null) return undefined
  if (typeof value === 'string' || typeof value === 'boolean') return value
  if (Buffer.isBuffer(value)) return value.toString('latin1')
  if (typeof value === 'bigint' || typeof value === 'number') {
    if (schema.type !== 'float32' && schema.type !== 'float64') return numberJson(value)
    const text = (schema.type === 'float32' ? javaFloat : javaDouble)(Number(value))
    return Number.isFinite(value) ? new JsonNumber(text) : undefined
  }
  if (schema.type === 'array') return value.length === 0 ? [] : undefined
  if (schema.type !== 'struct' || schema.fields.some((field) => field.schema.isOptional)) {
    return undefined
  }
  const members: [string, ExactJson][] = []
  for (const [index, field] of schema.fields.entries()) {
    const member = jsonOf(field.schema, itemsOf(value)[index] ?? null)
    if (member === undefined) return undefined
    members.push([scrubName(field.name), member])
  }
  return Object.fromEntries(members)
}

function numberJson(number: number | bigint): JsonNumber {
  return new JsonNumber(String(number))
}
