// Records as the admin port takes, shows and compares them. Numbers keep their digits.
import { isUtf8 } from 'node:buffer'
import {
  type ExactJson,
  type ExactObject,
  exactText,
  isExactObject,
  isList,
  JsonNumber,
  member,
  parseExactJson,
} from '../../base/json/exact-json.ts'
import { isJson } from '../../base/json/is-json.ts'
import { isObject } from '../../base/json/json.ts'
import { readBase64 } from '../../gateways/pubsub/rest/json-forms.ts'
import type { NewRecord, StoredRecord } from '../contract/contract.ts'
import type { Part } from '../contract/decoded-part.ts'
import {
  ANYTHING,
  COUNT,
  checkValue,
  type Kind,
  listOf,
  OBJECT,
  objectOf,
  required,
  TEXT,
} from '../options/checked-options.ts'
import { JSON_TEXT } from '../records/json-text.ts'
import { requireHeapFor } from '../records/new-records.ts'
import { DecodedRecord } from '../records/stored-record.ts'
import { HEAP_BYTES, requireHeapToSend } from '../view/heap-room.ts'

const PARTS = ['key', 'value'] as const
const HEADER_LIST = listOf(
  '{ key, value }',
  objectOf({ key: required(TEXT), value: ANYTHING, valueBase64: ANYTHING }),
)

export const WHERE: Kind = objectOf({
  key: ANYTHING,
  keyBase64: TEXT,
  value: ANYTHING,
  valueBase64: TEXT,
  valueContaining: ANYTHING,
  headers: { ...OBJECT, is: 'an object, such as {"source": "shop"}' },
  partition: COUNT,
})

/** Returns the records of a request for `produce`, which checks them. `body` is its exact form. */
export function recordsIn(records: readonly unknown[], body: ExactObject): NewRecord[] {
  requireHeapFor(records, HEAP_BYTES.send)
  return records.map((given, index) => {
    const exact: ExactObject = Object(body['records'])[index]
    // The cast is safe, since `produce` refuses what is no record.
    if (!isObject(given)) return given as NewRecord
    const name = `records[${index}]`
    // Many languages write null for a field that is not set.
    const others = Object.entries(given).filter(
      ([field, value]) => value !== null && !/^(key|value)(Base64)?$|^headers$/.test(field),
    )
    const [key, value] = PARTS.map((part) => dataIn(name, exact, part))
    const headers = headersIn(`${name}.headers`, exact['headers'] ?? {})
    return { key, value, headers, ...Object.fromEntries(others) }
  })
}

function dataIn(name: string, fields: ExactObject, part: Part) {
  const [json = null, bytes] = [fields[part], bytesIn(name, fields, part)]
  if (bytes === undefined) return dataOf(json)
  // A record that the port has shown has both.
  if (json === null || json === bytes.toString()) return bytes
  throw new TypeError(`${name} has both ${part} and ${part}Base64, which differ`)
}

function dataOf(json: ExactJson) {
  return json === null || typeof json === 'string' ? json : { [JSON_TEXT]: exactText(json) }
}

function bytesIn(name: string, fields: ExactObject, part: Part): Buffer | undefined {
  const text = fields[`${part}Base64`] ?? undefined
  const bytes = typeof text === 'string' ? readBase64(text) : undefined
  if (text === undefined || bytes !== undefined) return bytes
  throw new TypeError(`${name}.${part}Base64 must be a string in Base64`)
}

function headersIn(name: string, headers: ExactJson) {
  const byKey = Object.create(null)
  if (isExactObject(headers)) {
    for (const [key, values] of Object.entries(headers)) {
      byKey[key] = (isList(values) ? values : [values]).map(dataOf)
    }
    return byKey
  }
  if (!isList(headers)) throw new TypeError(`${name} must be an object, or ${HEADER_LIST.is}`)
  checkValue(name, headers, HEADER_LIST)
  for (const [index, header] of headers.filter(isExactObject).entries()) {
    const key = String(header['key'])
    byKey[key] ??= []
    byKey[key].push(dataIn(`${name}[${index}]`, header, 'value'))
  }
  return byKey
}

/** Returns records as JSON. `keyJson` and `valueJson` need data with a schema. */
export function shown(records: readonly StoredRecord[]): { [JSON_TEXT]: string } {
  requireHeapToSend(records)
  return { [JSON_TEXT]: `[${records.map(recordText).join()}]` }
}

function recordText(record: StoredRecord): string {
  const { topic, partition, offset, timestamp, key, value, headers } = record
  const text = (bytes: Buffer | null) => bytes?.toString('utf8') ?? null
  const base64 = (bytes: Buffer | null) => bytes?.toString('base64') ?? null
  const plain = JSON.stringify({
    topic,
    partition,
    offset,
    timestamp,
    key: text(key),
    value: text(value),
    keyBase64: base64(key),
    valueBase64: base64(value),
    headers: headers.map(({ key, value }) => {
      const isText = value === null || isUtf8(value)
      return { key, value: text(value), valueBase64: isText ? undefined : base64(value) }
    }),
  })
  const decoded = PARTS.map((part) => {
    const json = decodedText(record, part)
    return json === undefined ? '' : `,"${part}Json":${json}`
  })
  return `${plain.slice(0, -1)}${decoded.join('')}}`
}

function decodedText(record: StoredRecord, part: Part): string | undefined {
  const decoded = record[part]?.[0] === 0 && DecodedRecord.toSent(record).decoded?.[part]
  return typeof decoded === 'string' && isJson(decoded) ? decoded : undefined
}

/** Returns the test of a checked `where`, which follows the rules of `toReceiveRecord`. */
export function matcherOf(where: ExactObject): (record: StoredRecord) => boolean {
  const { valueContaining: piece, partition, headers = {} } = where
  const bytes = PARTS.map((part) => bytesIn('where', where, part))
  const hasPart = (record: StoredRecord, part: Part, at: number) =>
    (bytes[at] === undefined || record[part]?.equals(bytes[at]) === true) &&
    (where[part] === undefined || isWhole(record[part], where[part], decodedText(record, part)))
  const hasHeader = (record: StoredRecord, [name, wanted]: [string, ExactJson]) =>
    record.headers.some(({ key, value }) => key === name && isWhole(value, wanted))
  return (record) =>
    (!(partition instanceof JsonNumber) || Number(partition.text) === record.partition) &&
    PARTS.every((part, at) => hasPart(record, part, at)) &&
    Object.entries<ExactJson>(Object(headers)).every((header) => hasHeader(record, header)) &&
    (piece === undefined || contains(record, piece))
}

function isWhole(bytes: Buffer | null, wanted: ExactJson, decoded?: string): boolean {
  if (bytes === null || wanted === null) return bytes === wanted
  if (typeof wanted === 'string' && decoded === undefined) return bytes.equals(Buffer.from(wanted))
  return fits(parsed(decoded ?? bytes.toString()), wanted, 'all fields')
}

function contains(record: StoredRecord, piece: ExactJson): boolean {
  const text = decodedText(record, 'value') ?? record.text()
  if (text === null) return false
  return typeof piece === 'string' ? text.includes(piece) : fits(parsed(text), piece, 'some fields')
}

function parsed(text: string): ExactJson | undefined {
  try {
    return parseExactJson(text)
  } catch {
    return undefined
  }
}

function fits(
  actual: ExactJson | undefined,
  wanted: ExactJson,
  how: 'all fields' | 'some fields',
): boolean {
  if (wanted instanceof JsonNumber) {
    return actual instanceof JsonNumber && normalNumber(actual) === normalNumber(wanted)
  }
  if (isList(wanted)) {
    if (!isList(actual) || actual.length !== wanted.length) return false
    return wanted.every((item, at) => fits(actual[at], item, how))
  }
  if (!isExactObject(wanted) || !isExactObject(actual)) return actual === wanted
  const fields = Object.entries(wanted)
  if (how === 'all fields' && Object.keys(actual).length !== fields.length) return false
  return fields.every(([name, field]) => fits(member(actual, name), field, how))
}

/** Returns one text for all spellings of a number, such as 10, 10.0 and 1e1. */
function normalNumber({ text }: JsonNumber): string {
  const [mantissa = '', exponent = '0'] = text.split(/e/i)
  const [whole = '', fraction = ''] = mantissa.split('.')
  const digits = String(BigInt(whole + fraction))
  const length = [...digits].findLastIndex((digit) => digit !== '0') + 1
  const power = BigInt(exponent) + BigInt(digits.length - length - fraction.length)
  return length === 0 ? '0' : `${digits.slice(0, length)}e${power}`
}
