// The types of Kafka Connect and Debezium, which write times as numbers and decimals as bytes.
import {
  type ExactJson,
  isExactObject,
  isList,
  JsonNumber,
  MAX_NUMBER_LENGTH,
} from '../../../base/json/exact-json.ts'
import type { AvroType } from '../../schemas/formats/avro-types.ts'
import { blobBytes, dateText, timestampText, timeText } from './scalar-texts.ts'

export interface ConnectType {
  /** Connect's name of the type, such as `int32` or `struct`. */
  readonly type: string
  readonly logical?: LogicalType | undefined
  readonly fields?: ReadonlyMap<string, ConnectType> | undefined
  /** The type of an array's items, or of a map's values. */
  readonly items?: ConnectType | undefined
  readonly hasDefault?: boolean
}

export interface LogicalType {
  readonly isDecimal: boolean
  /** The type in DuckDB that holds all values of this logical type. */
  readonly sql: string
  /** Returns what DuckDB casts to that type. Throws `RangeError` if the value does not fit. */
  text(json: ExactJson): string
}

const VARIABLE_DECIMAL = 'io.debezium.data.VariableScaleDecimal'
/** Debezium has numbers near the ends of 64 bits for infinite timestamps. */
const INFINITE_UNITS = 9_223_372_036_825_200_000n
const MAX_PRECISION = 38

const counted = (sql: string, text: (units: bigint) => string): LogicalType => ({
  isDecimal: false,
  sql,
  text: (json) => text(integerOf(json)),
})
const date = counted('DATE', (days) => dateText(Number(days)))
const isoDate: LogicalType = {
  isDecimal: false,
  sql: 'VARCHAR',
  text: (json) =>
    /^\+?(-?\d+-\d\d-\d\d)Z?$/.exec(typeof json === 'string' ? json : '')?.[1] ?? refuse(),
}
const time = (digits: number) =>
  counted('TIME', (units) => {
    const days = Number(units) / (86_400 * 10 ** digits)
    if (days < 0 || days > 1) refuse()
    return days === 1 ? '24:00:00' : timeText(units, digits)
  })
const timestamp = (sql: string, digits: number, zone: 'Z' | '' = '') =>
  counted(sql, (units) => {
    if (units >= INFINITE_UNITS) return 'infinity'
    return units <= -INFINITE_UNITS ? '-infinity' : timestampText(units, digits, zone)
  })

const TIMES: ReadonlyMap<ExactJson | undefined, LogicalType> = new Map([
  ['org.apache.kafka.connect.data.Date', date],
  ['org.apache.kafka.connect.data.Time', time(3)],
  ['org.apache.kafka.connect.data.Timestamp', timestamp('TIMESTAMPTZ', 3, 'Z')],
  ['io.debezium.time.Date', date],
  ['io.debezium.time.IsoDate', isoDate],
  ['io.debezium.time.Time', time(3)],
  ['io.debezium.time.MicroTime', time(6)],
  ['io.debezium.time.NanoTime', time(9)],
  ['io.debezium.time.Timestamp', timestamp('TIMESTAMP', 3)],
  ['io.debezium.time.MicroTimestamp', timestamp('TIMESTAMP', 6)],
  ['io.debezium.time.NanoTimestamp', timestamp('TIMESTAMP_NS', 9)],
])

/** Converts the `schema` that JsonConverter writes. Returns undefined for any other JSON. */
export function embeddedType(schema: ExactJson | undefined): ConnectType | undefined {
  if (!isExactObject(schema)) return undefined
  const { type, name, parameters, fields, items, values } = schema
  const isType = /^(int(8|16|32|64)|float|double|boolean|string|bytes|array|map|struct)$/
  if (typeof type !== 'string' || !isType.test(type)) return undefined
  if (name === 'org.apache.kafka.connect.data.Decimal')
    return { type, logical: fixedDecimal(parameters) }
  const logical = name === VARIABLE_DECIMAL ? variableDecimal(base64Bytes) : TIMES.get(name)
  if (type !== 'struct') return { type, logical, items: embeddedType(items ?? values) }
  const named = (isList(fields) ? fields : []).filter(isExactObject).flatMap((field) => {
    const inner = embeddedType(field)
    if (inner === undefined || typeof field['field'] !== 'string') return []
    return [[field['field'], 'default' in field ? { ...inner, hasDefault: true } : inner] as const]
  })
  return { type, logical, fields: new Map(named) }
}

/** Converts an Avro type with Debezium's types, which it names in the attribute `connect.name`. */
export function avroConnectType(
  avro: AvroType,
  records = new Map<AvroType, ConnectType>(),
): ConnectType {
  const { kind: type } = avro
  if (type === 'union') {
    const [only, another] = avro.branches.filter(({ kind }) => kind !== 'null')
    return only && !another ? avroConnectType(only, records) : { type }
  }
  if (type === 'array' || type === 'map') {
    return { type, items: avroConnectType(type === 'map' ? avro.values : avro.items, records) }
  }
  const known = records.get(avro)
  if (known !== undefined) return known
  const properties = new Map(avro.properties)
  const name = properties.has('logicalType') ? undefined : properties.get('connect.name')
  if (type !== 'record') return { type, logical: TIMES.get(name) }
  const fields = new Map<string, ConnectType>()
  const logical = name === VARIABLE_DECIMAL ? variableDecimal(blobBytes) : undefined
  const record = { type, logical, fields }
  records.set(avro, record)
  for (const field of avro.fields) fields.set(field.name, avroConnectType(field.type, records))
  return record
}

export function isBase64(text: string): boolean {
  return text.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(text)
}

function base64Bytes(text: string): Buffer {
  return isBase64(text) ? Buffer.from(text, 'base64') : refuse()
}

function fixedDecimal(parameters: ExactJson | undefined): LogicalType {
  const given = isExactObject(parameters) ? parameters : {}
  const numberOf = (json: ExactJson | undefined) => (typeof json === 'string' ? Number(json) : NaN)
  const scale = numberOf(given['scale'])
  const precision = numberOf(given['connect.decimal.precision']) || MAX_PRECISION
  const fits = Number.isInteger(scale) && scale >= 0 && Math.max(scale, precision) <= MAX_PRECISION
  return {
    isDecimal: true,
    sql: fits ? `DECIMAL(${MAX_PRECISION},${scale})` : 'VARCHAR',
    text(json) {
      if (json instanceof JsonNumber) return json.text
      return typeof json === 'string' ? decimalText(base64Bytes(json), scale) : refuse()
    },
  }
}

function variableDecimal(bytesOf: (text: string) => Buffer): LogicalType {
  return {
    isDecimal: true,
    sql: 'VARCHAR',
    text(json) {
      const { scale, value } = isExactObject(json) ? json : refuse()
      if (typeof value !== 'string') refuse()
      return decimalText(bytesOf(value), Number(integerOf(scale)))
    },
  }
}

function decimalText(bytes: Buffer, scale: number): string {
  const size = Math.max(bytes.length, Math.abs(scale))
  if (!Number.isInteger(scale) || size > MAX_NUMBER_LENGTH) refuse()
  const unscaled = BigInt.asIntN(bytes.length * 8, BigInt(`0x0${bytes.toString('hex')}`))
  if (scale <= 0) return String(unscaled * 10n ** BigInt(-scale))
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0')
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`
}

function integerOf(json: ExactJson | undefined): bigint {
  return json instanceof JsonNumber && /^-?\d{1,19}$/.test(json.text) ? BigInt(json.text) : refuse()
}

function refuse(): never {
  throw new RangeError('does not fit its schema')
}
