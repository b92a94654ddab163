/**
 * Converts a value without a schema to the text for a column. Debezium's envelope then lacks the
 * scale of a decimal and the unit of a time. The column's type gives them if the user allows it.
 */
import {
  type ExactJson,
  type ExactObject,
  excerpt,
  isExactObject,
  isList,
  JsonNumber,
  member,
  parseExactJson,
} from '../../../../../base/json/exact-json.ts'
import { plainDecimal, unscaledOf } from '../../../data/decimals.ts'
import { schemalessText } from '../../../data/json-text.ts'
import { DataError } from '../../../errors.ts'
import { SAME_TYPES } from '../options.ts'
import type { BaseType, Column } from '../table.ts'
import { fitInteger, scaleOf } from './fit-number.ts'
import { arrayOf, bitsText, byteaOf, hstoreOf, item } from './literals.ts'
import { SHAPES } from './shapes.ts'
import { textOfDays, textOfDuration, textOfTime, textOfTimestamp } from './time-text.ts'
import { fitInZone, type TimeZone } from './time-zone.ts'

/** Converts a value that is not null to the text for its column. Throws `DataError`. */
export type EncodeJson = (json: ExactJson) => string

/** Whether the value is in Debezium's envelope, and what the source's column is known to be. */
export type Envelope = 'none' | 'of any type' | 'of its type'

export const TIME_TYPES = new Set('date time timetz timestamp timestamptz interval'.split(' '))
const BASE64 = /^[a-z\d+/]*={0,2}$/i
const DIGITS = /^(\d+|Infinity)$/
const HEX = /^\\x[\da-f]*$/i

export function jsonEncoder(
  { type, isArray }: Column,
  envelope: Envelope,
  zone?: TimeZone,
): EncodeJson {
  const checked = fitInZone(type, null, zone)
  const plain = plainWriter(type)
  const special = envelope === 'none' ? undefined : debeziumWriter(type, envelope === 'of its type')
  const encode: EncodeJson = (json) => checked(special?.(json) ?? plain(json))
  if (!isArray) return encode
  const encodeArray: EncodeJson = (json) => {
    if (!isList(json)) throw new DataError(`${excerpt(json)} is not an array`)
    const items = json.map((each) => {
      if (each === null) return 'NULL'
      return isList(each) && !type.name.startsWith('json') ? encodeArray(each) : item(encode(each))
    })
    return arrayOf(items, type.name)
  }
  return encodeArray
}

function plainWriter({ name }: BaseType): EncodeJson {
  if (name === 'json' || name === 'jsonb') return schemalessText
  if (name === 'bytea') return byteaText
  if (TIME_TYPES.has(name)) return timeText
  return (json) => {
    if (typeof json === 'string') return name === 'hstore' ? hstoreOfText(json) : json
    if (typeof json === 'boolean' && name.endsWith('bit')) return json ? '1' : '0'
    if (json instanceof JsonNumber) return json.text
    if (name === 'hstore' && isExactObject(json)) return hstoreOfObject(json)
    return SHAPES.get(name)?.({ schema: null, value: json }) ?? schemalessText(json)
  }
}

/** Returns a converter for Debezium's encoding of a type. It gives undefined for a plain value. */
function debeziumWriter({ name, modifier }: BaseType, isSourceType: boolean) {
  const digits = modifier >= 0 && modifier <= 3 ? 3 : 6
  const ofInteger = (write: (integer: bigint) => string) => (json: ExactJson) =>
    json instanceof JsonNumber ? write(BigInt(fitInteger(json.text))) : undefined
  switch (name) {
    case 'json':
    case 'jsonb':
      return (json: ExactJson) => (typeof json === 'string' ? json : undefined)
    case 'date':
      return ofInteger(textOfDays)
    case 'time':
      return ofInteger(isSourceType ? (units) => textOfTime(units, digits) : refuseUnits)
    case 'timestamp':
      return ofInteger(isSourceType ? (units) => textOfTimestamp(units, digits) : refuseUnits)
    case 'interval':
      return ofInteger(textOfDuration)
    case 'numeric':
      return decimalWriter(isSourceType && modifier >= 0 ? scaleOf(modifier) : undefined)
    case 'money':
      return decimalWriter(isSourceType ? modifier : undefined)
    case 'bit':
    case 'varbit':
      return (json: ExactJson) =>
        typeof json === 'string' ? bitsText(base64Bytes(json), modifier) : undefined
    default:
      return undefined
  }
}

function refuseUnits(units: bigint): never {
  throw lacking(`${units} has no unit`, 'time.precision.mode=isostring')
}

/**
 * Text such as `1234` is both a number and base64. With a known scale, all text counts as base64.
 * Without one, digits are a number, and other base64 is refused.
 */
function decimalWriter(scale: number | undefined) {
  return (json: ExactJson): string | undefined => {
    if (isExactObject(json)) {
      const [ownScale, value] = [member(json, 'scale'), member(json, 'value')]
      if (!(ownScale instanceof JsonNumber) || typeof value !== 'string') return undefined
      return plainDecimal(unscaledOf(base64Bytes(value)), Number(fitInteger(ownScale.text)))
    }
    if (typeof json !== 'string') return undefined
    const isEncoded = json !== '' && isBase64(json)
    if (scale === undefined) {
      if (!isEncoded || DIGITS.test(json)) return undefined
      throw lacking(
        `${excerpt(json)} is in base64, and has no scale`,
        'decimal.handling.mode=string',
      )
    }
    if (isEncoded) return plainDecimal(unscaledOf(base64Bytes(json)), scale)
    throw new DataError(
      `${excerpt(json)} is not in base64 (${SAME_TYPES}=true is for decimal.handling.mode=precise)`,
    )
  }
}

function lacking(what: string, mode: string): DataError {
  return new DataError(
    `${what} (have the source send schemas or use ${mode}; or, if each column has exactly the type of the source's, set ${SAME_TYPES}=true)`,
  )
}

function timeText(json: ExactJson): string {
  if (typeof json === 'string') return json
  throw new DataError(`${excerpt(json)} has no unit (send a time in ISO 8601, or with a schema)`)
}

function byteaText(json: ExactJson): string {
  if (typeof json !== 'string') throw new DataError(`${excerpt(json)} is not text in base64`)
  return HEX.test(json) ? json.toLowerCase() : byteaOf(base64Bytes(json))
}

function isBase64(text: string): boolean {
  return text.length % 4 === 0 && BASE64.test(text)
}

function base64Bytes(text: string): Buffer {
  if (isBase64(text)) return Buffer.from(text, 'base64')
  throw new DataError(`${excerpt(text)} is not text in base64`)
}

/** Converts the JSON object that Debezium sends for an hstore. Other text stays as it is. */
export function hstoreOfText(text: string): string {
  if (!text.startsWith('{')) return text
  try {
    const json = parseExactJson(text)
    return isExactObject(json) ? hstoreOfObject(json) : text
  } catch (error) {
    throw error instanceof SyntaxError ? new DataError(`it is ${error.message}`) : error
  }
}

function hstoreOfObject(json: ExactObject): string {
  return hstoreOf(
    Object.entries(json).map(([key, value]) => [
      key,
      value === null || typeof value === 'string' ? value : schemalessText(value),
    ]),
  )
}
