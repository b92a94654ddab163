/**
 * Makes the text for a column of a value without a schema. In Debezium's envelope, the column's
 * type says what the value means, so it must be that of the source's column.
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
} from '../../../../registry/formats/exact-json.ts'
import { plainDecimal, unscaledOf } from '../../../data/decimals.ts'
import { schemalessText } from '../../../data/json-text.ts'
import { DataError } from '../../../errors.ts'
import type { BaseType, Column } from '../table.ts'
import { fitOf } from './fit.ts'
import { fitInteger, scaleOf } from './fit-number.ts'
import { arrayOf, bitsText, byteaOf, hstoreOf, item } from './literals.ts'
import { textOfDays, textOfDuration, textOfTime, textOfTimestamp } from './time-text.ts'

/** The value is not null. Throws `DataError`. */
export type EncodeJson = (json: ExactJson) => string

export const TIME_TYPES = new Set('date time timetz timestamp timestamptz interval'.split(' '))
const BASE64 = /^[a-z\d+/]*={0,2}$/i
const HEX = /^\\x[\da-f]*$/i

export function jsonEncoder({ type, isArray }: Column, isDebezium: boolean): EncodeJson {
  const checked = fitOf(type)
  const plain = plainWriter(type)
  const special = isDebezium ? debeziumWriter(type) : undefined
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
    return (name === 'point' && pointText(json)) || schemalessText(json)
  }
}

/** The function returns undefined for a value that means what it says. */
function debeziumWriter({ name, modifier }: BaseType) {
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
      return ofInteger((units) => textOfTime(units, digits))
    case 'timestamp':
      return ofInteger((units) => textOfTimestamp(units, digits))
    case 'interval':
      return ofInteger(textOfDuration)
    case 'numeric':
      return (json: ExactJson) => decimalText(json, modifier < 0 ? undefined : scaleOf(modifier))
    case 'money':
      return (json: ExactJson) => decimalText(json, modifier)
    case 'bit':
    case 'varbit':
      return (json: ExactJson) =>
        typeof json === 'string' ? bitsText(base64Bytes(json), modifier) : undefined
    default:
      return undefined
  }
}

/** `decimal.handling.mode` decides between base64 and digits, and the record does not say which. */
function decimalText(json: ExactJson, scale: number | undefined): string | undefined {
  if (isExactObject(json)) {
    const [ownScale, value] = [member(json, 'scale'), member(json, 'value')]
    if (!(ownScale instanceof JsonNumber) || typeof value !== 'string') return undefined
    return plainDecimal(unscaledOf(base64Bytes(value)), Number(fitInteger(ownScale.text)))
  }
  if (typeof json !== 'string') return undefined
  const isDigits = /^\d+$/.test(json) && (scale ?? 0) <= 0
  if (isDigits || json === 'Infinity' || !isBase64(json)) return undefined
  if (scale !== undefined) return plainDecimal(unscaledOf(base64Bytes(json)), scale)
  throw new DataError(
    `${excerpt(json)} is a decimal in base64, whose scale neither the record nor the column gives (send records with a schema, or with decimal.handling.mode=string)`,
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

function pointText(json: ExactJson): string | undefined {
  const [x, y] = isExactObject(json) ? [member(json, 'x'), member(json, 'y')] : []
  return x instanceof JsonNumber && y instanceof JsonNumber ? `(${x.text},${y.text})` : undefined
}

/** Debezium sends an hstore as the text of a JSON object. */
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
