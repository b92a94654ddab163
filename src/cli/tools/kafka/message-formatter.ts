import { countWithNoun } from '../../../base/plural.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { javaDouble, javaFloat } from '../../../services/connect/data/java-numbers.ts'
import { UsageError } from '../../usage-error.ts'
import { ToolFailure } from '../tool-failure.ts'

type Deserializer = (bytes: Buffer) => Buffer

const REMEDY = 'Choose another deserializer, or add --skip-message-on-error.'

const text = (value: string | number | bigint | boolean) => Buffer.from(String(value))

/** Kafka's own deserializers, by the last part of their class names. */
const DESERIALIZERS: ReadonlyMap<string, Deserializer> = new Map<string, Deserializer>([
  ['StringDeserializer', (bytes) => bytes],
  ['ByteArrayDeserializer', (bytes) => bytes],
  ['BytesDeserializer', (bytes) => bytes],
  ['LongDeserializer', ofSize(8, (bytes) => bytes.readBigInt64BE())],
  ['IntegerDeserializer', ofSize(4, (bytes) => bytes.readInt32BE())],
  ['ShortDeserializer', ofSize(2, (bytes) => bytes.readInt16BE())],
  ['DoubleDeserializer', ofSize(8, (bytes) => javaDouble(bytes.readDoubleBE()))],
  ['FloatDeserializer', ofSize(4, (bytes) => javaFloat(bytes.readFloatBE()))],
  ['BooleanDeserializer', ofSize(1, (bytes) => booleanOf(bytes.readInt8()))],
  ['UUIDDeserializer', (bytes) => bytes],
])

function ofSize(size: number, read: (bytes: Buffer) => Parameters<typeof text>[0]): Deserializer {
  return (bytes) => {
    if (bytes.length === size) return text(read(bytes))
    throw new ToolFailure(
      `The deserializer reads ${countWithNoun(size, 'byte')}, but a record has ${bytes.length}. ${REMEDY}`,
    )
  }
}

function booleanOf(byte: number): boolean {
  if (byte === 0 || byte === 1) return byte === 1
  throw new ToolFailure(`A boolean is 0 or 1, but a record has ${byte}. ${REMEDY}`)
}

const WITHOUT_VALUES = /NoOpMessageFormatter$/
const DEFAULT = /DefaultMessageFormatter$/

/**
 * Returns the formatter of the console consumer for properties such as `print.key=true`. Throws
 * `UsageError` for classes that exist only in Java. The formatter throws `ToolFailure` for bytes
 * that do not fit their deserializer.
 */
export function messageFormatter(
  properties: ReadonlyMap<string, string>,
  className = 'DefaultMessageFormatter',
): (record: ReceivedRecord) => Buffer {
  if (WITHOUT_VALUES.test(className)) return () => Buffer.alloc(0)
  if (!DEFAULT.test(className)) throw new UsageError(`the formatter ${className} is not supported`)
  const prints = (what: string, otherwise = false) => {
    const value = properties.get(`print.${what}`)
    return value === undefined ? otherwise : value.trim().toLowerCase() === 'true'
  }
  const bytesOf = (key: string, otherwise: string) => Buffer.from(properties.get(key) ?? otherwise)
  const keySeparator = bytesOf('key.separator', '\t')
  const lineSeparator = bytesOf('line.separator', '\n')
  const headersSeparator = bytesOf('headers.separator', ',')
  const nullLiteral = bytesOf('null.literal', 'null')
  const decodedKey = deserializer(properties.get('key.deserializer'))
  const decodedValue = deserializer(properties.get('value.deserializer'))
  const decodedHeader = deserializer(properties.get('headers.deserializer'))
  const shown = (bytes: Buffer | null, decode: Deserializer) =>
    bytes === null ? nullLiteral : decode(bytes)
  const headers = (record: ReceivedRecord): Buffer => {
    if (record.headers.length === 0) return Buffer.from('NO_HEADERS')
    return Buffer.concat(
      record.headers.flatMap(({ key, value }, index) => [
        ...(index === 0 ? [] : [headersSeparator]),
        Buffer.from(`${key}:`),
        shown(value, decodedHeader),
      ]),
    )
  }
  const columns: ((record: ReceivedRecord) => Buffer)[] = []
  if (prints('timestamp')) columns.push((record) => text(timestamp(record)))
  if (prints('partition')) columns.push(({ partition }) => text(`Partition:${partition}`))
  if (prints('offset')) columns.push(({ offset }) => text(`Offset:${offset}`))
  if (prints('delivery')) columns.push(() => text('Delivery:NOT_PRESENT'))
  if (prints('epoch')) columns.push(({ leaderEpoch }) => text(`Epoch:${leaderEpoch}`))
  if (prints('headers')) columns.push(headers)
  if (prints('key')) columns.push(({ key }) => shown(key, decodedKey))
  if (prints('value', true)) columns.push(({ value }) => shown(value, decodedValue))
  return (record) =>
    Buffer.concat(
      columns.flatMap((column, index) => [
        column(record),
        index === columns.length - 1 ? lineSeparator : keySeparator,
      ]),
    )
}

function timestamp({ timestampMs, isLogAppendTime }: ReceivedRecord): string {
  if (timestampMs < 0) return 'NO_TIMESTAMP'
  return `${isLogAppendTime ? 'LogAppendTime' : 'CreateTime'}:${timestampMs}`
}

function deserializer(className = 'StringDeserializer'): Deserializer {
  const found = DESERIALIZERS.get(className.split(/[.$]/).at(-1) ?? '')
  if (found === undefined) throw new UsageError(`the deserializer ${className} is not supported`)
  return found
}
