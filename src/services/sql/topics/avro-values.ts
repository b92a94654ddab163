import { type AvroScalars, avroToJson, decimalText } from '../../schemas/formats/avro-decoding.ts'
import { decimalTypeOf, timeTypeOf } from '../../schemas/formats/avro-logical-types.ts'
import type { AvroType } from '../../schemas/formats/avro-types.ts'
import { avroConnectType } from './connect-types.ts'
import { type DataType, TypeBudget, type ValueSchema } from './data-type.ts'
import { blobText, dateText, timestampText, timeText } from './scalar-texts.ts'

/** The most digits of a DECIMAL in DuckDB. Longer decimals become texts. */
const MAX_PRECISION = 38

const TIMES = new Map<string, readonly [type: string, text: (value: bigint) => string]>([
  ['date', ['DATE', (days) => dateText(Number(days))]],
  ['time-millis', ['TIME', (units) => timeText(units, 3)]],
  ['time-micros', ['TIME', (units) => timeText(units, 6)]],
  ['timestamp-millis', ['TIMESTAMPTZ', (units) => timestampText(units, 3, 'Z')]],
  ['timestamp-micros', ['TIMESTAMPTZ', (units) => timestampText(units, 6, 'Z')]],
  ['timestamp-nanos', ['TIMESTAMPTZ_NS', (units) => timestampText(units, 9, 'Z')]],
  ['local-timestamp-millis', ['TIMESTAMP', (units) => timestampText(units, 3, '')]],
  ['local-timestamp-micros', ['TIMESTAMP', (units) => timestampText(units, 6, '')]],
  ['local-timestamp-nanos', ['TIMESTAMP_NS', (units) => timestampText(units, 9, '')]],
])

const PLAIN = {
  null: 'JSON',
  boolean: 'BOOLEAN',
  int: 'INTEGER',
  long: 'BIGINT',
  float: 'FLOAT',
  double: 'DOUBLE',
  string: 'VARCHAR',
  enum: 'VARCHAR',
}

const SCALARS: AvroScalars = {
  integer(value, type) {
    const text = timeOf(type)?.[1]
    if (text !== undefined) return `"${text(BigInt(value))}"`
    if (type.kind === 'int' && Number(value) !== (Number(value) | 0)) {
      throw new RangeError(`${value} is no int`)
    }
    return String(value)
  },
  binary(bytes, type) {
    const decimal = decimalTypeOf(type)
    if (decimal === undefined) return JSON.stringify(blobText(bytes))
    const text = decimalText(bytes, type)
    if (text === undefined || text.replace(/^[-0.]+|\./g, '').length > decimal.precision) {
      throw new RangeError(`a decimal has more than ${decimal.precision} digits`)
    }
    // A decimal is quoted, because DuckDB would read a JSON number as a DOUBLE first.
    return `"${text}"`
  },
}

export function avroValues(root: AvroType, isOfDebezium = false): ValueSchema {
  const type = typeOf(root, new TypeBudget())
  const connectType = isOfDebezium ? avroConnectType(root) : undefined
  return {
    type,
    decode: (data) => ({ json: avroToJson(root, data, 'plain', SCALARS), type, connectType }),
  }
}

function timeOf(type: AvroType) {
  const name = timeTypeOf(type)?.name
  return name === undefined ? undefined : TIMES.get(name)
}

function typeOf(type: AvroType, budget: TypeBudget): DataType {
  switch (type.kind) {
    case 'record':
      return budget.nested(type, type.fields.length, () => ({
        kind: 'struct',
        fields: type.fields.map((field) => [field.name, typeOf(field.type, budget)]),
      }))
    case 'array':
      return { kind: 'list', items: typeOf(type.items, budget) }
    case 'map':
      return { kind: 'map', items: typeOf(type.values, budget) }
    case 'union': {
      const [only, another] = type.branches.filter(({ kind }) => kind !== 'null')
      return only === undefined || another !== undefined ? 'JSON' : typeOf(only, budget)
    }
    case 'bytes':
    case 'fixed': {
      const { precision, scale } = decimalTypeOf(type) ?? {}
      if (precision === undefined) return 'BLOB'
      return precision >= 1 && precision <= MAX_PRECISION
        ? `DECIMAL(${Math.floor(precision)},${scale})`
        : 'VARCHAR'
    }
    default:
      return timeOf(type)?.[0] ?? PLAIN[type.kind]
  }
}
