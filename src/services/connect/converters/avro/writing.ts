/** Writes Connect values in an Avro schema, either a derived one or a subject's latest. */
import { jsonToAvro } from '../../../schemas/formats/avro-encoding.ts'
import {
  decimalTypeOf,
  logicalTypeOf as logicalNameOf,
} from '../../../schemas/formats/avro-logical-types.ts'
import { type AvroRecord, type AvroType, typeName } from '../../../schemas/formats/avro-types.ts'
import { logicalTypeOf } from '../../data/logical-types.ts'
import type { Field, Schema, Value } from '../../data/schema.ts'
import { bytesOf, inField, integerOf, itemsOf, stringOf } from '../../data/values.ts'
import { ConnectError, DataError } from '../../errors.ts'
import type { Output } from './binary.ts'
import { scrubName } from './names.ts'

export type AvroWriter = (output: Output, value: Value) => void

const FROM_INT = ['int', 'long', 'double', 'float']

/** For each Connect type, the Avro types that can hold it, with the best one first. */
const TARGETS: Readonly<Record<Schema['type'], readonly string[]>> = {
  boolean: ['boolean'],
  int8: FROM_INT,
  int16: FROM_INT,
  int32: FROM_INT,
  int64: ['long'],
  float32: ['float', 'double'],
  float64: ['double'],
  string: ['string', 'enum'],
  bytes: ['bytes', 'fixed'],
  array: ['array'],
  map: ['map', 'array'],
  struct: ['record'],
}

/** Throws `DataError` if the type cannot hold the values of the schema. */
export function avroWriter(schema: Schema, type: AvroType, keepsNull: boolean): AvroWriter {
  const branches = type.kind === 'union' ? type.branches : [type]
  const [target] = TARGETS[schema.type].flatMap((kind) => branches.filter((b) => b.kind === kind))
  if (target === undefined) {
    throw new DataError(`${schema.type} does not fit ${branches.map(typeName).join(' or ')}`)
  }
  const write = presentWriter(schema, target, keepsNull)
  const branch = type.kind === 'union' ? branches.indexOf(target) : -1
  const nullBranch = branches.findIndex(({ kind }) => kind === 'null')
  const fallback = keepsNull && nullBranch >= 0 ? null : (schema.defaultValue ?? null)
  return (output, given) => {
    const value = given ?? fallback
    if (value !== null) {
      if (branch >= 0) output.long(branch)
      write(output, value)
    } else if (nullBranch >= 0) output.long(nullBranch)
    else throw new DataError('the value is null, which its schema does not allow')
  }
}

function presentWriter(schema: Schema, type: AvroType, keepsNull: boolean): AvroWriter {
  const logical = logicalTypeOf(schema)
  const scale = decimalTypeOf(type)?.scale
  if (logical?.kind === 'decimal' && scale !== undefined && scale !== logical.scale) {
    throw new DataError(`a decimal with the scale ${logical.scale} does not fit one with ${scale}`)
  }
  const unit = logicalNameOf(type) ?? ''
  const digits = 3 + 3 * ['millis', 'micros', 'nanos'].findIndex((each) => unit.endsWith(each))
  if (digits > 0 && logical && 'digits' in logical && logical.digits !== digits) {
    // Null is right in any unit. Every other value would fail, so the first one fails the task.
    return () => {
      throw new ConnectError(`${schema.name} has another unit than ${unit} in the subject's schema`)
    }
  }
  switch (type.kind) {
    case 'boolean':
      return (output, value) => output.boolean(value === true)
    case 'float':
      return (output, value) => {
        if (schema.type === 'int32' && Math.fround(Number(value)) !== value) {
          throw new DataError('the integer has more digits than a float')
        }
        output.float(Number(value))
      }
    case 'double':
      return (output, value) => output.double(Number(value))
    case 'string':
      return (output, value) => output.string(stringOf(value))
    case 'enum':
      return (output, value) => {
        const index = type.symbols.indexOf(stringOf(value))
        if (index < 0) throw new DataError(`the value is no symbol of the enum ${type.name}`)
        output.long(index)
      }
    case 'bytes':
      return (output, value) => {
        output.long(bytesOf(value).length)
        output.fixed(bytesOf(value))
      }
    case 'fixed':
      return (output, value) => {
        const bytes = bytesOf(value)
        const missing = type.sizeBytes - bytes.length
        if (missing < 0 || (missing > 0 && scale === undefined)) {
          throw new DataError(`the value does not have the ${type.sizeBytes} bytes of ${type.name}`)
        }
        output.fixed(Buffer.alloc(missing, (bytes[0] ?? 0) < 0x80 ? 0 : 0xff))
        output.fixed(bytes)
      }
    case 'array':
      return blockWriter(avroWriter(itemSchema(schema), type.items, keepsNull))
    case 'map': {
      const [key, value] = fieldsOf(itemSchema(schema))
      if (key?.schema.type !== 'string' || !value) throw new DataError('the keys are no strings')
      const write = avroWriter(value.schema, type.values, keepsNull)
      return blockWriter((output, entry) => {
        output.string(stringOf(itemsOf(entry)[0]))
        write(output, itemsOf(entry)[1] ?? null)
      })
    }
    case 'record':
      return recordWriter(fieldsOf(schema), type, keepsNull)
    default:
      return (output, value) => output.long(integerOf(value))
  }
}

function fieldsOf(schema: Schema): readonly Field[] {
  return schema.type === 'struct' ? schema.fields : []
}

/** Returns the schema of an array's items, or a key-value struct for a map's entries. */
function itemSchema(schema: Schema): Schema {
  if (schema.type !== 'map') return schema.type === 'array' ? schema.items : schema
  const fields = [
    { name: 'key', schema: schema.keys },
    { name: 'value', schema: schema.values },
  ]
  return { type: 'struct', isOptional: false, fields }
}

function blockWriter(write: AvroWriter): AvroWriter {
  return (output, value) => {
    const items = itemsOf(value)
    if (items.length > 0) output.long(items.length)
    for (const item of items) write(output, item)
    output.long(0)
  }
}

function recordWriter(fields: readonly Field[], type: AvroRecord, keepsNull: boolean): AvroWriter {
  const places = new Map(fields.map(({ name }, index) => [scrubName(name), index]))
  const writers = type.fields.map(({ name, type, defaultValue }) => {
    const index = places.get(name) ?? -1
    const given = fields[index]
    try {
      if (given !== undefined) {
        return { name, index, write: avroWriter(given.schema, type, keepsNull) }
      }
      if (defaultValue === undefined) throw new DataError('it is missing, and has no default')
      const bytes = jsonToAvro(type, defaultValue, 'standard')
      return { name, index, write: (output: Output) => output.fixed(bytes) }
    } catch (error) {
      throw inField(name, error)
    }
  })
  return (output, value) => {
    const values = itemsOf(value)
    for (const { name, index, write } of writers) {
      try {
        write(output, index < 0 ? null : (values[index] ?? null))
      } catch (error) {
        throw inField(name, error)
      }
    }
  }
}
