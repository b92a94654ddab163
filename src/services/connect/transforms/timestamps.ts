/** Kafka's transforms of times. They count in nanoseconds since 1970, so that no digit is lost. */
import { JsonNumber } from '../../../base/json/exact-json.ts'
import { javaText } from '../converters/java-text.ts'
import { INFINITE_DAYS, INFINITE_UNITS } from '../data/infinities.ts'
import { DATE, type LogicalType, logicalTypeOf, TIME, TIMESTAMP } from '../data/logical-types.ts'
import type { ConnectRecord } from '../data/record.ts'
import type { Data, Schema, Value } from '../data/schema.ts'
import { dayAndTime, instantNanos } from '../data/times.ts'
import { int64Of } from '../data/values.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { changingValues } from './changing-values.ts'
import { dateFormatOf, formatDate, parseDate, resolutionOf } from './date-format.ts'
import { timestampOf } from './fields.ts'
import { type Change, type Part, TEXT, type Warn } from './structs.ts'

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

export function timestampConverter(config: Config, part: Part, warn: Warn): Transform {
  const unit = UNITS[config['unix.precision'] ?? ''] ?? MILLISECOND
  const read = reader(config, unit, warn)
  const [required, write, resolution] = targetOf(config, unit)
  const optional = { ...required, isOptional: true }
  const convert: Change = (data, record) => {
    const schema = data.schema?.isOptional ? optional : required
    const nanos = data.value === null ? null : read(data, record)
    if (resolution !== undefined && nanos !== null && nanos % resolution !== 0n) {
      warn('the target cuts digits from the fraction of a second')
    }
    const converted = { schema, value: nanos === null ? null : write(nanos) }
    // Without a schema, a time becomes ISO 8601 text, since a number would not look like one.
    return data.schema === null && schema.name
      ? { schema: null, value: javaText(converted) }
      : converted
  }
  return changingValues(config, part, new Map([[config['field'] ?? '', convert]]), warn)
}

function reader(config: Config, unit: bigint, warn: Warn) {
  const { format: pattern = '', 'target.type': target } = config
  const format = pattern === '' ? undefined : dateFormatOf(pattern)
  const checkUnit = (own?: bigint) => {
    if (unit === own || unit === MILLISECOND || target === 'unix') return
    warn('unix.precision has no effect on text, or on a time whose type has its own unit')
  }
  return ({ schema, value }: Data, record: ConnectRecord): bigint => {
    const parsed =
      format && typeof value === 'string' && parseDate(format, value, timestampOf(record))
    if (format && !parsed && target !== 'string') {
      warn('format has no effect on a time that is not text in that format')
    }
    if (typeof value === 'string') {
      checkUnit()
      if (parsed && /[1-9]/.test(parsed.rest)) {
        throw new DataError(
          `the format ${JSON.stringify(pattern)} leaves digits of the text unread, such as a fraction or an offset: add them to it`,
        )
      }
      const nanos = parsed ? parsed.nanos : isoNanos(value)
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
      // A logical type has its own unit. Kafka applies `unix.precision` to Debezium's types.
      const own = unitOf(logical)
      if (own !== undefined) checkUnit(own)
      if (own !== undefined || schema.type === 'int64') return BigInt(value) * (own ?? unit)
    }
    throw new DataError('TimestampConverter takes only a time, text, or an integer of 64 bits')
  }
}

function unitOf(logical: LogicalType | undefined): bigint | undefined {
  if (logical?.kind === 'date') return 86_400_000n * MILLISECOND
  return logical && 'digits' in logical ? 10n ** BigInt(9 - logical.digits) : undefined
}

/** Parses the ISO 8601 text that an earlier TimestampConverter writes into plain JSON. */
function isoNanos(text: string): bigint | undefined {
  return instantNanos(text) ?? instantNanos(`${text}T00:00Z`) ?? instantNanos(`1970-01-01T${text}`)
}

/** A target that has seconds has a `resolution`: the nanoseconds in its last digit. */
function targetOf(
  config: Config,
  unit: bigint,
): [Schema, write: (nanos: bigint) => Value, resolution?: bigint | undefined] {
  const named = (type: 'int32' | 'int64', name: string) => ({
    type,
    isOptional: false,
    name,
    version: 1,
  })
  switch (config['target.type']) {
    case 'unix':
      return [{ type: 'int64', isOptional: false }, (nanos) => within(64, nanos / unit), unit]
    case 'Timestamp':
      return [named('int64', TIMESTAMP), (nanos) => within(64, nanos / MILLISECOND), MILLISECOND]
    case 'Date':
      return [named('int32', DATE), (nanos) => within(32, BigInt(dayAndTime(nanos, 9)[0]))]
    case 'Time':
      return [
        named('int32', TIME),
        (nanos) => Math.floor(dayAndTime(nanos, 9)[1] / 1e6),
        MILLISECOND,
      ]
    default: {
      const format = dateFormatOf(config['format'] ?? '') ?? []
      return [TEXT, (nanos) => formatDate(format, nanos), resolutionOf(format)]
    }
  }
}

function within(bits: number, integer: bigint): Value {
  if (BigInt.asIntN(bits, integer) === integer) return int64Of(integer)
  throw new DataError('the time is out of range for target.type: check unix.precision')
}
