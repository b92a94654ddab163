/** Translates an Avro schema into a Connect schema and a reader for its data. */

import { isExactObject, JsonNumber } from '../../../../base/json/exact-json.ts'
import { MAX_NESTED } from '../../../../base/json/json.ts'
import { jsonToAvro } from '../../../schemas/formats/avro-encoding.ts'
import { decimalTypeOf, logicalTypeOf } from '../../../schemas/formats/avro-logical-types.ts'
import { type AvroRecord, type AvroType, fullName } from '../../../schemas/formats/avro-types.ts'
import { type JsonStyle, type JsonWriter, jsonWriter } from '../../data/json-text.ts'
import { DATE, decimalSchema, JSON_TEXT, TIME, TIMESTAMP } from '../../data/logical-types.ts'
import type { PrimitiveType, Schema, Value } from '../../data/schema.ts'
import { stringOf } from '../../data/values.ts'
import { DataError } from '../../errors.ts'
import { textsOf } from '../json/embedded-schema.ts'
import { typeCounter } from '../registry/framed-reader.ts'
import { Input } from './binary.ts'
import { MAP_ENTRY, UNION, UNNAMED } from './names.ts'
import { UNKNOWN_PRECISION } from './schema-text.ts'

export interface TypedReader {
  readonly schema: Schema
  read(input: Input): Value
}

const CONNECT_NAMES = new Map([
  ['int date', DATE],
  ['int time-millis', TIME],
  ['long timestamp-millis', TIMESTAMP],
])

const NESTED_JSON: JsonStyle = {
  hasNumericDecimals: true,
  replacesNullWithDefault: false,
  special: (schema) => (schema.name === JSON_TEXT.name && !schema.version ? stringOf : undefined),
}

export function readerOf(type: AvroType): TypedReader {
  return new Translation().of(type)
}

class Translation {
  readonly #count = typeCounter()
  /** The records that enclose the current type, each with a getter for its finished reader. */
  readonly #outer = new Map<AvroRecord, () => TypedReader>()

  of(type: AvroType): TypedReader {
    this.#count()
    if (type.kind === 'union') return this.#union(type.branches)
    const around = type.kind === 'record' ? this.#outer.get(type) : undefined
    if (around !== undefined) return recursive(around)
    const properties = new Map(type.properties)
    const { schema, read } = this.#plain(type, properties.get('connect.type'))
    const [name, version, doc, parameters] = ['name', 'version', 'doc', 'parameters'].map((key) =>
      properties.get(`connect.${key}`),
    )
    const annotated: Schema = {
      ...schema,
      ...(typeof name === 'string' && { name }),
      ...(version instanceof JsonNumber && { version: Number(version.text) }),
      ...(typeof doc === 'string' && { doc }),
      ...(isExactObject(parameters) && {
        parameters: { ...schema.parameters, ...textsOf(parameters) },
      }),
    }
    return { schema: annotated, read }
  }

  #plain(type: Exclude<AvroType, { kind: 'union' }>, connectType: unknown): TypedReader {
    switch (type.kind) {
      case 'null':
        return { schema: { type: 'string', isOptional: true }, read: () => null }
      case 'boolean':
        return scalar(type, 'boolean', (input) => input.bytes[input.skip(1)] === 1)
      case 'int':
        if (connectType === 'int8') return scalar(type, 'int8', (input) => input.integer(8))
        if (connectType === 'int16') return scalar(type, 'int16', (input) => input.integer(16))
        return scalar(type, 'int32', (input) => input.integer(32))
      case 'long':
        return scalar(type, 'int64', (input) => input.int64())
      case 'float':
        return scalar(type, 'float32', (input) => input.bytes.readFloatLE(input.skip(4)))
      case 'double':
        return scalar(type, 'float64', (input) => input.bytes.readDoubleLE(input.skip(8)))
      case 'string':
        return scalar(type, 'string', (input) => input.string())
      case 'enum':
        return scalar(type, 'string', (input) => chosen(type.symbols, input))
      case 'bytes':
        return scalar(type, 'bytes', (input) => input.take(input.integer(32)))
      case 'fixed':
        return scalar(type, 'bytes', (input) => input.take(type.sizeBytes))
      case 'array':
        return this.#array(type.items)
      case 'map': {
        const { schema: values, read } = this.of(type.values)
        const keys: Schema = { type: 'string', isOptional: false }
        const readEntry = (input: Input) => [input.string(), read(input)]
        return {
          schema: { type: 'map', isOptional: false, keys, values },
          read: (input) => input.blocks(readEntry),
        }
      }
      case 'record':
        return this.#record(type)
    }
  }

  #array(type: AvroType): TypedReader {
    const { schema: items, read } = this.of(type)
    const [key, value, other] = items.type === 'struct' && isMapEntry(type) ? items.fields : []
    const schema: Schema =
      key !== undefined && value !== undefined && other === undefined
        ? { type: 'map', isOptional: false, keys: key.schema, values: value.schema }
        : { type: 'array', isOptional: false, items }
    return { schema, read: (input) => input.blocks(read) }
  }

  #record(type: AvroRecord): TypedReader {
    this.#outer.set(type, () => reader)
    const fields = type.fields.map((field) => ({
      name: field.name,
      ...withDefault(this.of(field.type), field),
    }))
    this.#outer.delete(type)
    const reader: TypedReader = {
      schema: {
        type: 'struct',
        isOptional: false,
        name: fullName(type).startsWith(UNNAMED) ? undefined : fullName(type),
        fields: fields.map(({ name, schema }) => ({ name, schema })),
      },
      read(input) {
        input.countFields(fields.length)
        return fields.map(({ read }) => read(input))
      },
    }
    return reader
  }

  /** A union of several types becomes a struct with one field for each type. */
  #union(branches: readonly AvroType[]): TypedReader {
    const types = branches.filter(({ kind }) => kind !== 'null')
    const isOptional = types.length < branches.length
    const readers = types.map((type) => this.of(type))
    const [only, another] = readers
    if (another === undefined) {
      const reads = branches.map(({ kind }) => (kind !== 'null' && only ? only.read : () => null))
      const schema = only?.schema ?? { type: 'string', isOptional }
      return { schema: { ...schema, isOptional }, read: (input) => chosen(reads, input)(input) }
    }
    const names = types.map((type) => ('name' in type ? type.name : type.kind))
    const areUnique = new Set(names).size === names.length
    const fields = readers.map(({ schema }, index) => ({
      name: `${names[index]}${areUnique ? '' : `_${index}`}`,
      schema: { ...schema, isOptional: true },
    }))
    const places = branches.map((type) => types.indexOf(type))
    return {
      schema: { type: 'struct', isOptional, name: UNION, fields },
      read(input) {
        const place = chosen(places, input)
        if (place < 0) return null
        input.countFields(readers.length)
        return readers.map(({ read }, at) => (at === place ? read(input) : null))
      },
    }
  }
}

/** A schema of Connect cannot contain itself, so a record within itself becomes JSON text. */
function recursive(around: () => TypedReader): TypedReader {
  let write: JsonWriter | undefined
  return {
    // The missing version lets `NESTED_JSON` tell this schema from an ordinary JSON field.
    schema: { ...JSON_TEXT, version: undefined },
    read(input) {
      if (++input.depth > MAX_NESTED) throw new DataError(`nested more than ${MAX_NESTED} deep`)
      write ??= jsonWriter(around().schema, NESTED_JSON)
      const text = write(around().read(input))
      input.depth--
      return text
    },
  }
}

function scalar(from: AvroType, type: PrimitiveType, read: TypedReader['read']): TypedReader {
  const decimal = decimalTypeOf(from)
  if (decimal !== undefined) {
    const { scale, precision } = decimal
    const schema = decimalSchema(scale, precision === UNKNOWN_PRECISION ? undefined : precision)
    return { schema, read }
  }
  const logical = logicalTypeOf(from)
  const known = CONNECT_NAMES.get(`${from.kind} ${logical}`)
  if (known) return { schema: { type, isOptional: false, name: known, version: 1 }, read }
  return { schema: { type, isOptional: false, name: logical && `avro.${logical}` }, read }
}

/** Caches the defaults of fields, because a named type is translated again at each use. */
const defaults = new WeakMap<object, Value>()

/** Adds the Avro default to a required field only, so that a default never replaces null. */
function withDefault(
  { schema, read }: TypedReader,
  field: AvroRecord['fields'][number],
): TypedReader {
  const defaultValue = defaults.getOrInsertComputed(field, () => {
    if (field.defaultValue === undefined || schema.isOptional) return null
    try {
      return read(new Input(jsonToAvro(field.type, field.defaultValue, 'standard')))
    } catch {
      // A default that does not fit its type is ignored, since the records can still be read.
      return null
    }
  })
  return { schema: defaultValue === null ? schema : { ...schema, defaultValue }, read }
}

function isMapEntry(type: AvroType): boolean {
  if (type.kind !== 'record') return false
  const internal = new Map(type.properties).get('connect.internal.type')
  return fullName(type) === MAP_ENTRY || internal === 'MapEntry'
}

function chosen<Each>(list: readonly Each[], input: Input): Each {
  const index = input.integer(32)
  const found = list[index]
  if (found === undefined) throw new DataError(`a union or an enum has no choice ${index}`)
  return found
}
