/** Fields keep their names from the .proto file, and a `oneof` is flattened into its message. */
import { compile } from '../../../schemas/formats/proto-compiler.ts'
import { type Field, type Message, mapOf } from '../../../schemas/formats/proto-file.ts'
import { textOf } from '../../../schemas/formats/proto-literals.ts'
import {
  decodeMessage,
  enumValueOf,
  membersOf,
  type Value as ProtoValue,
  type Values,
} from '../../../schemas/formats/proto-wire.ts'
import { readIndexes } from '../../../schemas/formats/protobuf-indexes.ts'
import { AS_JSON, WRAPPER } from '../../../schemas/formats/protobuf-json-types.ts'
import { isAlwaysThere, jsonOf, zeroOf } from '../../../schemas/formats/protobuf-to-json.ts'
import { unscaledBytes } from '../../data/decimals.ts'
import {
  DATE,
  decimalSchema,
  JSON_TEXT,
  logicalTypeOf,
  MICRO_INSTANT,
  VARIABLE_DECIMAL,
} from '../../data/logical-types.ts'
import type { PrimitiveType, Schema, Value } from '../../data/schema.ts'
import { daysSince1970 } from '../../data/times.ts'
import { int64Of } from '../../data/values.ts'
import { ConnectError } from '../../errors.ts'
import { CUT_NANOSECONDS } from '../../plugins/cut-nanoseconds.ts'
import type { Config } from '../../plugins/definition.ts'
import type { Converter, ConverterContext } from '../../plugins/task.ts'
import { framedReader, typeCounter } from './framed-reader.ts'
import { declaredSchemaOf, NULL_OF, paramIn } from './protobuf-meta.ts'
import { logicalMessageOf, SCALAR_TYPES } from './protobuf-types.ts'
import { protobufWriter } from './protobuf-writing.ts'
import type { RegistryClient } from './registry-client.ts'

interface TypedReader<From> {
  readonly schema: Schema
  read(from: From): Value
}

export function protobufConverter(
  registry: RegistryClient,
  config: Config,
  { isKey }: ConverterContext,
): Converter {
  const onCut = () => {
    if (config[CUT_NANOSECONDS] === 'true') return
    throw new ConnectError(
      'A Timestamp has nanoseconds, and is read in microseconds. To cut such digits, set ' +
        `${registry.setting}.${CUT_NANOSECONDS}=true.`,
    )
  }
  return {
    toBytes: protobufWriter(registry, config, isKey),
    fromBytes: framedReader(registry, 'PROTOBUF', ({ schema, references }) => {
      const compiled = compile(schema, references, true)
      const readers = new Map<Message, TypedReader<Values>>()
      return (data) => {
        const [message, bytes] = readIndexes(compiled, data)
        const reader = readers.getOrInsertComputed(message, () =>
          new Translation(onCut).message(message),
        )
        const value = reader.read(decodeMessage(message, bytes, compiled.symbols))
        return { schema: reader.schema, value }
      }
    }),
  }
}

class Translation {
  readonly #count = typeCounter()
  readonly #outer = new Set<Message>()
  readonly #onCut: () => void

  constructor(onCut: () => void) {
    this.#onCut = onCut
  }

  message(message: Message): TypedReader<Values> {
    const known = wellKnown(message, this.#onCut)
    if (known !== undefined) return known
    const [wrapped] = WRAPPER.test(message.fullName) ? message.fields : []
    if (wrapped !== undefined) return this.#field(wrapped)
    // A recursive message becomes JSON text, since a Connect schema cannot contain itself.
    if (this.#outer.has(message)) {
      return { schema: JSON_TEXT, read: (values) => jsonOf(message, values) }
    }
    this.#outer.add(message)
    const all = [...membersOf(message).byNumber.values()]
    const nullFlags = new Map(all.map((field) => [paramIn(field, NULL_OF), field]))
    const fields = all
      .filter((field) => paramIn(field, NULL_OF) === undefined)
      .map((field) => ({
        name: field.name,
        ...nullIf(nullFlags.get(field.name), this.#field(field)),
      }))
    this.#outer.delete(message)
    return {
      schema: {
        type: 'struct',
        isOptional: false,
        name: message.fullName,
        fields: fields.map(({ name, schema }) => ({ name, schema })),
      },
      read: (values) => fields.map(({ read }) => read(values)),
    }
  }

  #field(field: Field): TypedReader<Values> {
    this.#count()
    const map = mapOf(field)
    if (map !== undefined) {
      const [key, value] = [this.#single(map.key), this.#single(map.value)]
      const entryOf = (entry: ProtoValue): [Value, Value] => {
        const partOf = (part: Field) => messageOf(entry).get(part)?.[0] ?? zeroOf(part)
        return [key.read(partOf(map.key)), value.read(partOf(map.value))]
      }
      return {
        schema: { type: 'map', isOptional: false, keys: key.schema, values: value.schema },
        read: (values) => [...new Map(values.get(field)?.map(entryOf))],
      }
    }
    const declared = declaredSchemaOf(field)
    const { schema, read } = asDeclared(declared, field, this.#single(field))
    if (field.label === 'repeated') {
      const [key, value, third] =
        declared?.type === 'map' && schema.type === 'struct' ? schema.fields : []
      return {
        schema:
          key && value && !third
            ? { type: 'map', isOptional: false, keys: key.schema, values: value.schema }
            : { type: 'array', isOptional: false, items: schema },
        read: (values) => values.get(field)?.map(read) ?? [],
      }
    }
    const isOptional = !isAlwaysThere(field)
    return {
      schema: { ...schema, isOptional: isOptional || schema.isOptional },
      read(values) {
        const value = values.get(field)?.[0]
        return value === undefined && isOptional ? null : read(value ?? zeroOf(field))
      },
    }
  }

  #single({ type, typeName }: Field): TypedReader<ProtoValue> {
    if (type === undefined) return scalar(typeName)
    if (type.kind === 'enum') {
      return plain('string', (value) => enumValueOf(type, Number(value))?.name ?? String(value))
    }
    const { schema, read } = this.message(type)
    return { schema, read: (value) => read(messageOf(value)) }
  }
}

function nullIf(flag: Field | undefined, reader: TypedReader<Values>): TypedReader<Values> {
  if (flag === undefined) return reader
  return {
    schema: { ...reader.schema, isOptional: true },
    read: (values) => (values.get(flag)?.[0] === true ? null : reader.read(values)),
  }
}

/** Restores the Connect schema that Ottla's converter noted in a field, if it still fits. */
function asDeclared(
  declared: Schema | undefined,
  { type }: Field,
  reader: TypedReader<ProtoValue>,
): TypedReader<ProtoValue> {
  const { schema, read } = reader
  if (declared === undefined || declared.type === 'array' || declared.type === 'map') return reader
  if (declared.type === 'struct') {
    if (schema.type !== 'struct') return reader
    return { schema: { ...declared, fields: schema.fields, defaultValue: undefined }, read }
  }
  if (type?.kind !== 'message' || logicalMessageOf(declared)?.name !== `.${type.fullName}`) {
    const fits = schema.type === declared.type || schema.type === SCALAR_TYPES[declared.type].name
    return fits && schema.name === undefined ? { schema: declared, read } : reader
  }
  const logical = logicalTypeOf(declared)
  const readLogical = (value: ProtoValue): Value => {
    const at = (number: number) => valueAt(type, messageOf(value), number)
    const integer = (number: number) => integerIn(at(number))
    switch (logical?.kind) {
      case 'decimal':
        if (Number(integer(3)) === logical.scale) return bytesIn(at(1))
        throw new RangeError('a decimal has another scale than its field')
      case 'time':
        return milliseconds(integer(1) * 3_600n + integer(2) * 60n + integer(3), integer(4), 32)
      case 'timestamp':
        return milliseconds(integer(1), integer(2), 64)
      default:
        return read(value)
    }
  }
  return { schema: declared, read: readLogical }
}

function milliseconds(seconds: bigint, nanos: bigint, bits: number): Value {
  const ms = seconds * 1_000n + nanos / 1_000_000n
  if (BigInt.asIntN(bits, ms) === ms && nanos % 1_000_000n === 0n) return int64Of(ms)
  throw new RangeError('a time does not fit the milliseconds of its field')
}

function valueAt(message: Message, values: Values, number: number): ProtoValue | undefined {
  const field = membersOf(message).byNumber.get(number)
  return field && values.get(field)?.[0]
}

function scalar(typeName: string): TypedReader<ProtoValue> {
  switch (typeName) {
    case 'bool':
      return plain('boolean', Boolean)
    case 'float':
      return plain('float32', Number)
    case 'double':
      return plain('float64', Number)
    case 'string':
      return plain('string', (value) => textOf(bytesIn(value)))
    case 'bytes':
      return plain('bytes', bytesIn)
    case 'int32':
    case 'sint32':
    case 'sfixed32':
      return plain('int32', Number)
    case 'uint64':
    case 'fixed64':
      return { schema: decimalSchema(0, 20), read: (value) => unscaledBytes(integerIn(value)) }
    default:
      return plain('int64', (value) => int64Of(integerIn(value)))
  }
}

function wellKnown(message: Message, onCut: () => void): TypedReader<Values> | undefined {
  const at = (values: Values, number: number) => valueAt(message, values, number)
  const numberAt = (values: Values, number: number) => Number(integerIn(at(values, number)))
  switch (message.fullName) {
    case 'google.protobuf.Timestamp':
      return {
        schema: { type: 'int64', isOptional: false, name: MICRO_INSTANT },
        read(values) {
          const nanos = integerIn(at(values, 2))
          if (nanos % 1_000n !== 0n) onCut()
          const micros = integerIn(at(values, 1)) * 1_000_000n + nanos / 1_000n
          if (BigInt.asIntN(64, micros) !== micros) throw new RangeError('a timestamp is too large')
          return int64Of(micros)
        },
      }
    case 'google.type.Date':
      return {
        schema: { type: 'int32', isOptional: false, name: DATE, version: 1 },
        read(values) {
          const [year = 0, month = 0, day = 0] = [1, 2, 3].map((each) => numberAt(values, each))
          const days = daysSince1970({ year, month: month || 1, day: day || 1 })
          if ((days | 0) !== days) throw new RangeError('a date is too large')
          return days
        },
      }
    case 'confluent.type.Decimal':
      return {
        schema: VARIABLE_DECIMAL,
        read: (values) => [numberAt(values, 3), bytesIn(at(values, 1))],
      }
    default:
      if (!AS_JSON.has(message.fullName)) return undefined
      return { schema: JSON_TEXT, read: (values) => jsonOf(message, values, 'standard') }
  }
}

function plain(type: PrimitiveType, read: (value: ProtoValue) => Value): TypedReader<ProtoValue> {
  return { schema: { type, isOptional: false }, read }
}

function messageOf(value: ProtoValue): Values {
  return value instanceof Map ? value : new Map()
}

function integerIn(value: ProtoValue | undefined): bigint {
  return typeof value === 'bigint' ? value : 0n
}

function bytesIn(value: ProtoValue | undefined): Buffer {
  if (!(value instanceof Uint8Array)) return Buffer.alloc(0)
  return Buffer.from(value.buffer, value.byteOffset, value.length)
}
