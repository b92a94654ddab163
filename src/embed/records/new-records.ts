import { errorText } from '../../base/error-text.ts'
import type { RecordToBuild } from '../../records/build.ts'
import { expectedOffsetHeader } from '../../records/expected-offset.ts'
import { COUNT, checkOptions, type OptionKinds, PROPERTIES, TEXT } from '../checked-options.ts'
import type { NewRecord, ProduceOptions, RecordSchema } from '../contract.ts'

export type Encode = (data: unknown) => Buffer

export interface EncodedRecord extends RecordToBuild {
  readonly partition: number | undefined
}

const ANYTHING = { is: 'anything', accepts: () => true }
const FIELDS: OptionKinds<NewRecord> = {
  key: ANYTHING,
  value: ANYTHING,
  headers: { ...PROPERTIES, is: 'an object, such as { source: "shop" }' },
  partition: COUNT,
  timestamp: { ...COUNT, is: 'milliseconds since 1970' },
  expectedOffset: {
    is: 'an offset, or -1 for none',
    accepts: (value) => value === -1 || COUNT.accepts(value),
  },
}
export const TEXT_OR_OBJECT = {
  is: 'a string or an object',
  accepts: (value: unknown) => TEXT.accepts(value) || PROPERTIES.accepts(value),
}
const OPTIONS: OptionKinds<ProduceOptions> = {
  keySchema: TEXT_OR_OBJECT,
  valueSchema: TEXT_OR_OBJECT,
}
const SCHEMA_FIELDS: OptionKinds<RecordSchema> = {
  schema: { ...TEXT_OR_OBJECT, accepts: (value) => TEXT.accepts(value) || Object(value) === value },
  type: {
    is: "'AVRO', 'PROTOBUF' or 'JSON'; the schema itself belongs in { schema }",
    accepts: (value) => value === 'AVRO' || value === 'PROTOBUF' || value === 'JSON',
  },
  references: { is: 'a list of { name, subject, version }', accepts: Array.isArray },
  subject: TEXT,
  version: COUNT,
  messageName: TEXT,
}

/** Returns the schemas of key and value. Throws `TypeError`. */
export function schemasIn(options: ProduceOptions, call = 'produce'): (RecordSchema | undefined)[] {
  checkOptions(call, options, OPTIONS)
  return (['keySchema', 'valueSchema'] as const).map((name) => {
    const given = options[name]
    if (typeof given === 'string') return { subject: given }
    if (given === undefined) return undefined
    checkOptions(`${call}: ${name}`, given, SCHEMA_FIELDS)
    if (given.schema === undefined || given.version === undefined) return given
    throw new TypeError(`${call}: ${name} has either a schema or a version`)
  })
}

/** Throws a `TypeError` that names the first record that cannot be encoded. */
export function encodedRecords(
  records: readonly (NewRecord | string | Uint8Array)[],
  encodeKey: Encode = bytesOf,
  encodeValue: Encode = bytesOf,
): EncodedRecord[] {
  return Array.from(records, (given, index) => {
    const name = `produce: records[${index}]`
    const record = checkedRecord(given, name)
    const { key, value, headers = {}, partition, timestamp, expectedOffset } = record
    const encoded = (field: string, data: unknown, encode: Encode) => {
      try {
        return data === undefined || data === null ? null : encode(data)
      } catch (cause) {
        throw new TypeError(`${name}.${field}: ${errorText(cause)}`, { cause })
      }
    }
    const own = Object.entries(headers).flatMap(([key, values]) =>
      [values].flat().map((each) => ({ key, value: encoded(`headers.${key}`, each, bytesOf) })),
    )
    return {
      key: encoded('key', key, encodeKey),
      value: encoded('value', value, encodeValue),
      headers: expectedOffset === undefined ? own : [...own, expectedOffsetHeader(expectedOffset)],
      partition,
      ...(timestamp === undefined ? {} : { timestampMs: timestamp }),
    }
  })
}

function checkedRecord(given: NewRecord | string | Uint8Array, name: string): NewRecord {
  if (typeof given === 'string' || ArrayBuffer.isView(given)) return { value: given }
  const form = `a record is { ${Object.keys(FIELDS).join(', ')} }, with its data in value`
  if (!PROPERTIES.accepts(given)) throw new TypeError(`${name}: ${form}`)
  const other = Object.keys(given).find((field) => !Object.hasOwn(FIELDS, field))
  if (other !== undefined) throw new TypeError(`${name} has the field ${other}; ${form}`)
  checkOptions(name, given, FIELDS)
  return given
}

export function bytesOf(data: unknown): Buffer {
  if (typeof data === 'string') return Buffer.from(data)
  if (ArrayBuffer.isView(data)) return Buffer.from(data.buffer, data.byteOffset, data.byteLength)
  if (kindOf(data) === 'ArrayBuffer') return Buffer.from(data as ArrayBuffer)
  const json: string | undefined = JSON.stringify(data, refusingLosses)
  if (json === undefined) throw new TypeError(`a ${typeof data} cannot be written as JSON`)
  return Buffer.from(json)
}

/** JSON has `{}` for each of these, whatever it holds. */
function refusingLosses(_name: string, data: unknown): unknown {
  const kind = typeof data === 'object' ? kindOf(data) : ''
  if (kind !== 'Map' && kind !== 'Set' && kind !== 'Promise') return data
  throw new TypeError(`a ${kind} cannot be written as JSON`)
}

/** Not by the prototype: Jest runs tests in a realm of their own. */
function kindOf(data: unknown): string {
  return Object.prototype.toString.call(data).slice('[object '.length, -1)
}
