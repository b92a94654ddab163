/** Kafka's transforms of times. They count in nanoseconds since 1970, so that no digit is lost. */
import { JsonNumber } from '../../../base/json/exact-json.ts'
import type { Logger } from '../../../env/env.ts'
import { javaText } from '../converters/java-text.ts'
import { INFINITE_DAYS, INFINITE_UNITS } from '../data/infinities.ts'
import { DATE, logicalTypeOf, TIME, TIMESTAMP } from '../data/logical-types.ts'
import type { ConnectRecord } from '../data/record.ts'
import type { Data, Schema, Value } from '../data/schema.ts'
import { dayAndTime, instantNanos } from '../data/times.ts'
import { int64Of } from '../data/values.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { changingValues } from './changing-values.ts'
import { dateFormatOf, formatDate, parseDate } from './date-format.ts'
import { timestampOf } from './fields.ts'
import { type Change, type Part, TEXT } from './structs.ts'

const MILLISECOND = 1_000_000n
const UNITS: Readonly<Record<string, bigint>> = {
  seconds: 1_000n * MILLISECOND,
  microseconds: 1_000n,
  nanoseconds: 1n,
}

export function timestampRouter(config: Config): Transform {
  const format = dateFormatOf(config['timestamp.format'] ?? '') ?? []
  return (record) => {
    const timestampMs = timestampOf(record)
    if (timestampMs === null) throw new DataError('TimestampRouter needs a record with a timestamp')
    const topic = (config['topic.format'] ?? '').replace(/\$\{(topic|timestamp)\}/g, (_, name) =>
      name === 'topic' ? record.topic : formatDate(format, BigInt(timestampMs) * MILLISECOND),
    )
    return { ...record, topic }
  }
}

export function timestampConverter(config: Config, part: Part, logger: Logger): Transform {
  const unit = UNITS[config['unix.precision'] ?? ''] ?? MILLISECOND
  const read = reader(config, unit)
  const [required, write] = targetOf(config, unit)
  const optional = { ...required, isOptional: true }
  let warnsOfCut = required.name === TIMESTAMP || required.name === TIME
  const convert: Change = (data, record) => {
    const schema = data.schema?.isOptional ? optional : required
    const nanos = data.value === null ? null : read(data, record)
    if (warnsOfCut && nanos !== null && nanos % MILLISECOND !== 0n) {
      warnsOfCut = false
      logger.warn({ topic: record.topic }, 'TimestampConverter cuts times to whole milliseconds')
    }
    const converted = { schema, value: nanos === null ? null : write(nanos) }
    // JSON has no type for times, and a bare number would not say that it is one.
    return data.schema === null && schema.name
      ? { schema: null, value: javaText(converted) }
      : converted
  }
  return changingValues(config, part, new Map([[config['field'] ?? '', convert]]))
}

function reader({ format: pattern = '' }: Config, unit: bigint) {
  const format = pattern === '' ? undefined : dateFormatOf(pattern)
  return ({ schema, value }: Data, record: ConnectRecord): bigint => {
    if (typeof value === 'string') {
      const nanos = (format && parseDate(format, value, timestampOf(record))) ?? isoNanos(value)
      if (nanos !== undefined) return nanos
      throw new DataError(`the text is no time in the format ${JSON.stringify(pattern)}`)
    }
    if (value instanceof JsonNumber && /^-?\d{1,19}$/.test(value.text))
      return BigInt(value.text) * unit
    if (schema !== null && (typeof value === 'number' || typeof value === 'bigint')) {
      const logical = logicalTypeOf(schema)
      if (logical && (logical.kind === 'date' ? INFINITE_DAYS : INFINITE_UNITS).has(value)) {
        throw new DataError('an infinite time cannot be converted')
      }
      // Kafka knows only its own types, and takes Debezium's microseconds for `unix.precision`.
      if (logical?.kind === 'date') return BigInt(value) * 86_400_000n * MILLISECOND
      if (logical && 'digits' in logical) return BigInt(value) * 10n ** BigInt(9 - logical.digits)
      if (schema.type === 'int64') return BigInt(value) * unit
    }
    throw new DataError('TimestampConverter takes only a time, text, or an integer of 64 bits')
  }
}

/** Reads what an earlier TimestampConverter has put into JSON. */
function isoNanos(text: string): bigint | undefined {
  return instantNanos(text) ?? instantNanos(`${text}T00:00Z`) ?? instantNanos(`1970-01-01T${text}`)
}

function targetOf(config: Config, unit: bigint): [Schema, write: (nanos: bigint) => Value] {
  const named = (type: 'int32' | 'int64', name: string) => ({
    type,
    isOptional: false,
    name,
    version: 1,
  })
  switch (config['target.type']) {
    case 'unix':
      return [{ type: 'int64', isOptional: false }, (nanos) => within(64, nanos / unit)]
    case 'Timestamp':
      return [named('int64', TIMESTAMP), (nanos) => within(64, nanos / MILLISECOND)]
    case 'Date':
      return [named('int32', DATE), (nanos) => within(32, BigInt(dayAndTime(nanos, 9)[0]))]
    case 'Time':
      return [named('int32', TIME), (nanos) => Math.floor(dayAndTime(nanos, 9)[1] / 1e6)]
    default: {
      const format = dateFormatOf(config['format'] ?? '') ?? []
      return [TEXT, (nanos) => formatDate(format, nanos)]
    }
  }
}

function within(bits: number, integer: bigint): Value {
  if (BigInt.asIntN(bits, integer) === integer) return int64Of(integer)
  throw new DataError('the time is out of range for target.type: check unix.precision')
}
