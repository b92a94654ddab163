import { type ExactJson, JsonNumber } from '../../../base/json/exact-json.ts'
import { type DecimalType, decimalTypeOf, logicalTypeOf, timeTypeOf } from './avro-logical-types.ts'
import type { AvroOutput } from './avro-output.ts'
import { type AvroEnum, type AvroType, fullName } from './avro-types.ts'
import { isDecimal, magnitude, parseDecimal, parseWhole, scaleDecimal } from './decimal.ts'

/**
 * How JSON is read for an Avro type. `complete`: only as `avroToJson` writes it. `exact`: fields
 * with a default may be missing. `converting`: also from a string, and rounded to a float.
 * `default`: as in a schema, where logical types have no form of their own. `standard`: as in
 * Avro's own JSON encoding, or else `exact` and rounded to a float.
 */
export type Reading = 'complete' | 'exact' | 'converting' | 'default' | 'standard'

/** The bytes of a value, or else what the value should have been. */
type Encoded = Buffer | string

/** What a value should have been, or undefined if it fits. */
type Wanted = string | undefined

const MAX_LONG_DIGITS = 19
const MAX_SYMBOLS_SHOWN = 20
const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i
const NOT_FINITE = ['NaN', 'Infinity', '-Infinity']

/** Writes a value of a type that contains no others. Writes nothing if it does not fit. */
export function writeScalar(
  output: AvroOutput,
  type: AvroType,
  value: ExactJson,
  reading: Reading,
): Wanted {
  switch (type.kind) {
    case 'null':
      return value === null || converted(value, reading) === '' ? undefined : 'null'
    case 'boolean': {
      const word = converted(value, reading)?.toLowerCase()
      if (typeof value !== 'boolean' && word !== 'true' && word !== 'false') return 'true or false'
      output.boolean(value === true || word === 'true')
      return undefined
    }
    case 'int':
    case 'long':
      return integer(output, type, numberText(value, reading))
    case 'float':
    case 'double': {
      const isWord = typeof value === 'string' && NOT_FINITE.includes(value)
      return floating(output, type.kind, isWord ? value : numberText(value, reading), reading)
    }
    case 'string':
      if (typeof value !== 'string') return 'a string'
      if (!value.isWellFormed()) return 'valid Unicode'
      output.string(value)
      return undefined
    case 'enum':
      return symbol(output, type, value)
    default: {
      const isBytes = reading === 'default' || (reading === 'standard' && typeof value === 'string')
      const decimal = isBytes ? undefined : decimalTypeOf(type)
      const sizeBytes = type.kind === 'fixed' ? type.sizeBytes : undefined
      const bytes = decimal
        ? unscaled(decimal, numberText(value, reading), sizeBytes)
        : binary(type, value, sizeBytes)
      if (typeof bytes === 'string') return bytes
      if (type.kind !== 'fixed') output.long(bytes.length)
      output.fixed(bytes)
      return undefined
    }
  }
}

/** Returns the text of a string that may stand for a value of another type. */
function converted(value: ExactJson, reading: Reading): string | undefined {
  return reading === 'converting' && typeof value === 'string' ? value.trim() : undefined
}

function numberText(value: ExactJson, reading: Reading): string {
  return value instanceof JsonNumber ? value.text : (converted(value, reading) ?? '')
}

function integer(output: AvroOutput, type: AvroType, text: string): Wanted {
  const value = parseWhole(text, MAX_LONG_DIGITS) ?? timeTypeOf(type)?.parse(text)
  const bits = type.kind === 'int' ? 32 : 64
  const limit = bits === 32 ? 2 ** 31 : 2 ** 63
  if (value !== undefined && value >= -limit && value < limit) {
    output.long(value)
    return undefined
  }
  const time = timeTypeOf(type)
  if (time !== undefined) return `a ${time.name}, such as ${time.example}`
  return `${type.kind === 'int' ? 'an int' : 'a long'} (a whole number of ${bits} bits)`
}

function floating(
  output: AvroOutput,
  kind: 'float' | 'double',
  text: string,
  reading: Reading,
): Wanted {
  const given = Number(text)
  const value = kind === 'float' ? Math.fround(given) : given
  if (!NOT_FINITE.includes(text)) {
    if (!isDecimal(text) || !Number.isFinite(value)) return `a ${kind}`
    // Strict readings refuse a rounded number, since another branch of a union may keep all digits.
    const isStrict = reading === 'complete' || reading === 'exact'
    const isLong =
      Math.abs(value) > Number.MAX_SAFE_INTEGER && parseWhole(text, MAX_LONG_DIGITS) !== undefined
    if (isStrict && (value !== given || isLong)) return `a ${kind}`
  }
  if (kind === 'float') output.float(value)
  else output.double(value)
  return undefined
}

const symbolIndexes = new WeakMap<AvroEnum, ReadonlyMap<ExactJson, number>>()

function symbol(output: AvroOutput, type: AvroEnum, value: ExactJson): Wanted {
  const { symbols } = type
  const indexes = symbolIndexes.getOrInsertComputed(
    type,
    () => new Map(symbols.map((each, at) => [each, at])),
  )
  const index = indexes.get(value)
  if (index !== undefined) {
    output.long(index)
    return undefined
  }
  const more = symbols.length > MAX_SYMBOLS_SHOWN ? ', …' : ''
  return `a symbol of ${fullName(type)} (${symbols.slice(0, MAX_SYMBOLS_SHOWN).join(', ')}${more})`
}

function binary(type: AvroType, value: ExactJson, sizeBytes: number | undefined): Encoded {
  const isUuid = sizeBytes === 16 && logicalTypeOf(type) === 'uuid'
  if (typeof value === 'string') {
    if (isUuid && UUID.test(value)) return Buffer.from(value.replaceAll('-', ''), 'hex')
    const fits = value.length === (sizeBytes ?? value.length) && !/[\u0100-\uffff]/.test(value)
    if (fits) return Buffer.from(value, 'latin1')
  }
  if (isUuid) return 'a UUID'
  return `${sizeBytes === undefined ? '' : `${sizeBytes} `}bytes (a string with a character up to U+00FF for each)`
}

/** Limits the padding, which a schema could make huge. No decimal of a fixed size needs more. */
const MAX_PADDED_BYTES = 512

/** Encodes a decimal's unscaled value in big-endian two's complement. It never rounds. */
function unscaled(
  { precision, scale }: DecimalType,
  text: string,
  sizeBytes: number | undefined,
): Encoded {
  const wanted = `a decimal with at most ${precision - scale} digits before the point and ${scale} after it`
  const decimal = parseDecimal(text)
  if (decimal === undefined || decimal.exponent < -scale) return wanted
  if (decimal.digits !== 0n && magnitude(decimal) + scale > precision) return wanted
  const value = scaleDecimal(decimal, scale)
  const needed = ((value < 0n ? ~value : value).toString(2).length >> 3) + 1
  const length = sizeBytes ?? needed
  if (length < needed || length > MAX_PADDED_BYTES) return `a decimal of ${length} bytes`
  return Buffer.from(
    BigInt.asUintN(length * 8, value)
      .toString(16)
      .padStart(length * 2, '0'),
    'hex',
  )
}
