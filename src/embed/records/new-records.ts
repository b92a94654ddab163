import { errorText } from '../../base/error-text.ts'
import { didYouMean } from '../../base/nearest.ts'
import type { RecordToBuild } from '../../records/build.ts'
import { expectedOffsetHeader } from '../../records/expected-offset.ts'
import type { NewRecord, ProduceOptions, RecordSchema } from '../contract/contract.ts'
import {
  ANYTHING,
  COUNT,
  checkOptions,
  classOf,
  OBJECT,
  type OptionKinds,
} from '../options/checked-options.ts'
import { HEAP_BYTES, requireHeap } from '../view/heap-room.ts'
import { jsonTextIn } from './json-text.ts'

export type Encode = (data: unknown) => Buffer

export interface EncodedRecord extends RecordToBuild {
  readonly partition: number | undefined
}

const FIELDS: OptionKinds<NewRecord> = {
  key: ANYTHING,
  value: ANYTHING,
  headers: { ...OBJECT, is: 'an object, such as { source: "shop" }' },
  partition: COUNT,
  timestamp: {
    is: 'milliseconds since 1970',
    accepts: (value) => COUNT.accepts(value) && Number.isSafeInteger(value),
  },
  expectedOffset: {
    is: 'an offset, or -1 for none',
    accepts: (value) => value === -1 || COUNT.accepts(value),
  },
}

/** Returns the schemas of key and value. Throws `TypeError`. */
export function schemasIn(options: ProduceOptions, call = 'produce'): (RecordSchema | undefined)[] {
  return (['keySchema', 'valueSchema'] as const).map((name) => {
    const given = options[name]
    if (typeof given === 'string') return { subject: given }
    if (given === undefined) return undefined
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
  requireHeapFor(records, HEAP_BYTES.produce)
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

/** Returns the records with bytes for all that needs no schema. Throws as `encodedRecords` does. */
export function withPlainDataEncoded(
  records: readonly (NewRecord | string | Uint8Array)[],
  options: ProduceOptions,
): NewRecord[] {
  requireHeapFor(records, HEAP_BYTES.send)
  const [skipKey, skipValue] = schemasIn(options).map((schema) => schema && (() => Buffer.alloc(0)))
  return encodedRecords(records, skipKey, skipValue).map((encoded, index) => {
    const record = checkedRecord(records[index]!, 'produce')
    const { partition, timestamp, expectedOffset } = record
    const headers = Object.entries(record.headers ?? {}).map(([name, values]) => [
      name,
      [values].flat().map((each) => (each === undefined || each === null ? null : bytesOf(each))),
    ])
    return {
      key: (skipKey ? record : encoded).key,
      value: (skipValue ? record : encoded).value,
      headers: Object.fromEntries(headers),
      ...(partition !== undefined && { partition }),
      ...(timestamp !== undefined && { timestamp }),
      ...(expectedOffset !== undefined && { expectedOffset }),
    }
  })
}

export function requireHeapFor(records: readonly unknown[], bytesOfEach: number): void {
  let count = records.length
  for (const record of records) count += Object.keys(Object(record).headers ?? {}).length / 2
  requireHeap(count * bytesOfEach, `produce: ${records.length} records`, 'make several calls')
}

function checkedRecord(given: NewRecord | string | Uint8Array, name: string): NewRecord {
  if (typeof given === 'string' || ArrayBuffer.isView(given)) return { value: given }
  const form = `a record is { ${Object.keys(FIELDS).join(', ')} }, with its data in value`
  if (!OBJECT.accepts(given)) throw new TypeError(`${name}: ${form}`)
  const other = Object.keys(given).find((field) => !Object.hasOwn(FIELDS, field))
  if (other !== undefined) {
    const hint = didYouMean(other.slice(0, 60), Object.keys(FIELDS))
    throw new TypeError(`${name} has the field ${other}; ${form}${hint}`)
  }
  checkOptions(name, given, FIELDS)
  return given
}

export function bytesOf(data: unknown): Buffer {
  if (typeof data === 'string') return Buffer.from(data)
  if (ArrayBuffer.isView(data)) return Buffer.from(data.buffer, data.byteOffset, data.byteLength)
  if (classOf(data) === 'ArrayBuffer') return Buffer.from(data as ArrayBuffer)
  const json: string | undefined = jsonTextIn(data) ?? JSON.stringify(data, refusingLosses)
  if (json === undefined) throw new TypeError(`a ${typeof data} cannot be written as JSON`)
  return Buffer.from(json)
}

/** A JSON replacer that refuses Map, Set and Promise, which JSON would write as `{}`. */
function refusingLosses(_name: string, data: unknown): unknown {
  const kind = typeof data === 'object' ? classOf(data) : ''
  if (kind !== 'Map' && kind !== 'Set' && kind !== 'Promise') return data
  throw new TypeError(`a ${kind} cannot be written as JSON`)
}
