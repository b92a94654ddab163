/** Writes Connect's primitive and logical types in Protobuf, as Confluent's converter does. */
import { type BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { unscaledOf } from '../../data/decimals.ts'
import { DATE, logicalTypeOf, TIME, TIMESTAMP } from '../../data/logical-types.ts'
import type { PrimitiveType, Schema, Value } from '../../data/schema.ts'
import { civilDate, dayAndTime } from '../../data/times.ts'
import { bytesOf, integerOf, numberOf, stringOf } from '../../data/values.ts'

export type Write = (writer: BinaryWriter, value: Value) => unknown

export interface ProtoType {
  readonly name: string
  /** The .proto file that must be imported for this type. */
  readonly file?: string
  readonly wireType: WireType
  /** Writes the value that follows a field's tag. */
  readonly write: Write
}

const { Varint, Bit32, Bit64, LengthDelimited } = WireType
const scalar = (name: string, wireType: WireType, write: Write) => ({ name, wireType, write })
const INT32 = scalar('int32', Varint, (to, value) => to.int32(numberOf(value)))

export const SCALAR_TYPES: Readonly<Record<PrimitiveType, ProtoType>> = {
  int8: INT32,
  int16: INT32,
  int32: INT32,
  int64: scalar('int64', Varint, (to, value) => to.int64(integerOf(value))),
  float32: scalar('float', Bit32, (to, value) => to.float(Math.fround(numberOf(value)))),
  float64: scalar('double', Bit64, (to, value) => to.double(numberOf(value))),
  boolean: scalar('bool', Varint, (to, value) => to.bool(value === true)),
  string: scalar('string', LengthDelimited, (to, value) => to.string(stringOf(value))),
  bytes: scalar('bytes', LengthDelimited, (to, value) => to.bytes(bytesOf(value))),
}

export function messageType(name: string, writeFields: Write): ProtoType {
  const write: Write = (writer, value) => {
    writeFields(writer.fork(), value)
    writer.join()
  }
  return { name, wireType: LengthDelimited, write }
}

/** Writes a scalar field without presence, which leaves out zero. */
export function writePlain(
  writer: BinaryWriter,
  number: number,
  type: ProtoType,
  value: Value,
): void {
  const isZero = Buffer.isBuffer(value)
    ? value.length === 0
    : value === '' || value === false || value === 0n || Object.is(value, 0)
  if (!isZero) type.write(writer.tag(number, type.wireType), value)
}

export function wrapperOf(type: ProtoType): ProtoType {
  const name = `google.protobuf.${type.name.replace(/^./, (it) => it.toUpperCase())}Value`
  return imported(name, 'google/protobuf/wrappers.proto', type, (value) => [value])
}

/** Returns the message for a Connect decimal, date, time or timestamp, else undefined. */
export function logicalMessageOf(schema: Schema): ProtoType | undefined {
  const logical = logicalTypeOf(schema)
  if (logical?.kind === 'decimal') {
    return imported(
      'confluent.type.Decimal',
      'confluent/type/decimal.proto',
      SCALAR_TYPES.bytes,
      (value) => {
        const precision = String(unscaledOf(bytesOf(value))).replace('-', '').length
        return [value, precision, logical.scale]
      },
    )
  }
  switch (logical && schema.name) {
    case DATE:
      return imported('google.type.Date', 'google/type/date.proto', INT32, (value) => {
        const { year, month, day } = civilDate(numberOf(value))
        return [year, month, day]
      })
    case TIME:
      return imported('google.type.TimeOfDay', 'google/type/timeofday.proto', INT32, (value) => {
        const ms = numberOf(value)
        return [ms / 3_600_000, (ms / 60_000) % 60, (ms / 1_000) % 60, (ms % 1_000) * 1e6].map(
          Math.trunc,
        )
      })
    case TIMESTAMP:
      return imported(
        'google.protobuf.Timestamp',
        'google/protobuf/timestamp.proto',
        SCALAR_TYPES.int64,
        (value) => {
          const ms = dayAndTime(integerOf(value), 3)[1] % 1_000
          return [(BigInt(integerOf(value)) - BigInt(ms)) / 1_000n, ms * 1e6]
        },
      )
    default:
      return undefined
  }
}

/** Describes an imported message with fields numbered from 1, all int32 except the first. */
function imported(
  name: string,
  file: string,
  first: ProtoType,
  split: (value: Value) => Value[],
): ProtoType {
  const writeFields: Write = (writer, value) => {
    for (const [index, part] of split(value).entries()) {
      writePlain(writer, index + 1, index === 0 ? first : INT32, part)
    }
  }
  return { file, ...messageType(`.${name}`, writeFields) }
}
