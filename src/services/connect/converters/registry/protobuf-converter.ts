/** Fields have the names of the file. Those of a `oneof` lie beside the others. */
import { getOrMake } from '../../../../base/get-or-make.ts'
import { compile } from '../../../schemas/formats/proto-compiler.ts'
import { type Field, type Message, mapOf } from '../../../schemas/formats/proto-file.ts'
import { textOf } from '../../../schemas/formats/proto-literals.ts'
import {
  decoded,
  enumValueOf,
  membersOf,
  type Value as ProtoValue,
  type Values,
} from '../../../schemas/formats/proto-wire.ts'
import { readIndexes } from '../../../schemas/formats/protobuf-indexes.ts'
import { AS_JSON, WRAPPER } from '../../../schemas/formats/protobuf-json-types.ts'
import { jsonOf, standardJsonOf, zeroOf } from '../../../schemas/formats/protobuf-to-json.ts'
import { unscaledBytes } from '../../data/decimals.ts'
import {
  DATE,
  decimalSchema,
  JSON_TEXT,
  MICRO_INSTANT,
  VARIABLE_DECIMAL,
} from '../../data/logical-types.ts'
import type { PrimitiveType, Schema, Value } from '../../data/schema.ts'
import { daysSince1970 } from '../../data/times.ts'
import { int64Of } from '../../data/values.ts'
import type { Converter } from '../../plugins/task.ts'
import { framedReader, refuseToWrite, typeCounter } from './framed-reader.ts'
import type { RegistryClient } from './registry-client.ts'

interface TypedReader<From> {
  readonly schema: Schema
  read(from: From): Value
}

export function protobufConverter(registry: RegistryClient): Converter {
  return {
    toBytes: () => refuseToWrite(registry.setting),
    fromBytes: framedReader(registry, 'PROTOBUF', ({ schema, references }) => {
      const compiled = compile(schema, references, true)
      const readers = new Map<Message, TypedReader<Values>>()
      return (data) => {
        const [message, bytes] = readIndexes(compiled, data)
        const reader = getOrMake(readers, message, () => new Translation().message(message))
        const value = reader.read(decoded(message, bytes, compiled.symbols))
        return { schema: reader.schema, value }
      }
    }),
  }
}

class Translation {
  readonly #count = typeCounter()
  readonly #outer = new Set<Message>()

  message(message: Message): TypedReader<Values> {
    const known = wellKnown(message)
    if (known !== undefined) return known
    const [wrapped] = WRAPPER.test(message.fullName) ? message.fields : []
    if (wrapped !== undefined) return this.#field(wrapped)
    // A schema of Connect cannot contain itself.
    if (this.#outer.has(message)) return { schema: JSON_TEXT, read: jsonOf }
    this.#outer.add(message)
    const fields = [...membersOf(message).byNumber.values()].map((field) => ({
      name: field.name,
      ...this.#field(field),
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
    const { schema, read } = this.#single(field)
    if (field.label === 'repeated') {
      return {
        schema: { type: 'array', isOptional: false, items: schema },
        read: (values) => values.get(field)?.map(read) ?? [],
      }
    }
    const isOptional = field.hasPresence !== false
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

function wellKnown(message: Message): TypedReader<Values> | undefined {
  const { byNumber } = membersOf(message)
  const at = (values: Values, number: number) => {
    const field = byNumber.get(number)
    return field && values.get(field)?.[0]
  }
  const numberAt = (values: Values, number: number) => Number(integerIn(at(values, number)))
  switch (message.fullName) {
    case 'google.protobuf.Timestamp':
      return {
        schema: { type: 'int64', isOptional: false, name: MICRO_INSTANT },
        read(values) {
          const micros = integerIn(at(values, 1)) * 1_000_000n + integerIn(at(values, 2)) / 1_000n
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
      return { schema: JSON_TEXT, read: (values) => standardJsonOf(message, values) }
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
