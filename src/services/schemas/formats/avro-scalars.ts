import { type ExactJson, JsonNumber } from '../../../base/json/exact-json.ts'
import { type DecimalType, decimalTypeOf, logicalTypeOf, timeTypeOf } from './avro-logical-types.ts'
import { type AvroEnum, type AvroType, fullName } from './avro-types.ts'
import { magnitude, parseDecimal, scaleDecimal, wholeOf } from './decimal.ts'

/**
 * How JSON is read for an Avro type. `complete`: only as `avroToJson` writes it. `exact`: fields
 * with a default may be missing. `converting`: also from a string, and rounded to a float.
 * `default`: as in a schema, where logical types have no form of their own. `standard`: as in
 * Avro's own JSON encoding, or else `exact` and rounded to a float.
 */
export type Reading = 'complete' | 'exact' | 'converting' | 'default' | 'standard'

/** The bytes of a value, or else what the value should have been. */
type Encoded = Buffer | string

const MAX_LONG_DIGITS = 19
const MAX_SYMBOLS_SHOWN = 20
const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i
const NOT_FINITE = ['NaN', 'Infinity', '-Infinity']
const NOTHING = Buffer.alloc(0)

/** Encodes a value of a type that contains no others. */
export function encodeScalar(type: AvroType, value: ExactJson, reading: Reading): Encoded {
  const text = reading === 'converting' && typeof value === 'string' ? value.trim() : undefined
  const number = value instanceof JsonNumber ? value.text : text
  switch (type.kind) {
    case 'null':
      return value === null || text === '' ? NOTHING : 'null'
    case 'boolean': {
      const word = typeof value === 'boolean' ? String(value) : text?.toLowerCase()
      return word === 'true' || word === 'false'
        ? Buffer.of(Number(word === 'true'))
        : 'true or false'
    }
    case 'int':
    case 'long':
      return integer(type, number)
    case 'float':
    case 'double': {
      const word = NOT_FINITE.find((each) => each === value)
      return floating(type.kind, word ?? number, reading)
    }
    case 'string':
      if (typeof value !== 'string') return 'a string'
      return /\p{Surrogate}/u.test(value) ? 'valid Unicode' : sized(Buffer.from(value))
    case 'enum':
      return symbol(type, value)
    default: {
      const isBytes = reading === 'default' || (reading === 'standard' && typeof value === 'string')
      const decimal = isBytes ? undefined : decimalTypeOf(type)
      const sizeBytes = type.kind === 'fixed' ? type.sizeBytes : undefined
      const bytes = decimal ? unscaled(decimal, number, sizeBytes) : binary(type, value, sizeBytes)
      return typeof bytes === 'string' || type.kind === 'fixed' ? bytes : sized(bytes)
    }
  }
}

/** Encodes an integer as a zigzag varint. */
export function encodeLong(value: bigint | number): Buffer {
  const bytes: number[] = []
  let bits = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n)
  for (; bits > 0x7fn; bits >>= 7n) bytes.push(Number(bits & 0x7fn) | 0x80)
  return Buffer.of(...bytes, Number(bits))
}

function sized(bytes: Buffer): Buffer {
  return Buffer.concat([encodeLong(bytes.length), bytes])
}

function integer(type: AvroType, text = ''): Encoded {
  const time = timeTypeOf(type)
  const value = wholeOf(parseDecimal(text), MAX_LONG_DIGITS) ?? time?.parse(text)
  const bits = type.kind === 'int' ? 32 : 64
  if (value !== undefined && BigInt.asIntN(bits, value) === value) return encodeLong(value)
  if (time !== undefined) return `a ${time.name}, such as ${time.example}`
  return `${type.kind === 'int' ? 'an int' : 'a long'} (a whole number of ${bits} bits)`
}

function floating(kind: 'float' | 'double', text: string | undefined, reading: Reading): Encoded {
  const value = kind === 'float' ? Math.fround(Number(text)) : Number(text)
  if (!NOT_FINITE.includes(text ?? '')) {
    const decimal = parseDecimal(text ?? '')
    if (decimal === undefined || !Number.isFinite(value)) return `a ${kind}`
    // Strict readings refuse a rounded number, since another branch of a union may keep all digits.
    const isLong = wholeOf(decimal, MAX_LONG_DIGITS) !== undefined
    const isRounded = value !== Number(text) || (isLong && !Number.isSafeInteger(value))
    if (isRounded && (reading === 'complete' || reading === 'exact')) return `a ${kind}`
  }
  const bytes = Buffer.alloc(kind === 'float' ? 4 : 8)
  if (kind === 'float') bytes.writeFloatLE(value)
  else bytes.writeDoubleLE(value)
  return bytes
}

const symbolIndexes = new WeakMap<AvroEnum, ReadonlyMap<ExactJson, number>>()

function symbol(type: AvroEnum, value: ExactJson): Encoded {
  const { symbols } = type
  const indexes = symbolIndexes.getOrInsertComputed(
    type,
    () => new Map(symbols.map((each, at) => [each, at])),
  )
  const index = indexes.get(value)
  if (index !== undefined) return encodeLong(index)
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
  text: string | undefined,
  sizeBytes: number | undefined,
): Encoded {
  const wanted = `a decimal with at most ${precision - scale} digits before the point and ${scale} after it`
  const decimal = parseDecimal(text ?? '')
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
