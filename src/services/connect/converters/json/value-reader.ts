/** Reads JSON by a schema. It refuses a wrong type or range, where Java reads 0 or cuts. */
import { unscaledBytes, unscaledFromText } from '../../data/decimals.ts'
import { isTextOfFloat } from '../../data/java-numbers.ts'
import {
  CLOSE_LIST,
  CLOSE_OBJECT,
  COMMA,
  type JsonScanner,
  JsonSyntaxError,
  OPEN_LIST,
  OPEN_OBJECT,
  QUOTE,
} from '../../data/json-scanner.ts'
import { quoteJson } from '../../data/json-text.ts'
import { logicalTypeOf } from '../../data/logical-types.ts'
import type { MapSchema, Schema, StructSchema, Value } from '../../data/schema.ts'
import { inField, int64Of } from '../../data/values.ts'
import { DataError } from '../../errors.ts'

export type ValueReader = (json: JsonScanner) => Value

export interface ReadStyle {
  /** Whether null in an optional field becomes its default. */
  readonly replacesNull: boolean
  /** Whether an optional field that is left out gets its default, even if null does not. */
  readonly fillsMissing?: boolean
  /** Called for a number that has more digits than its floating-point type holds. */
  readonly rounded?: (() => void) | undefined
  /** Returns a custom reader for the non-null values of a schema, if there is one. */
  special?(schema: Schema): ValueReader | undefined
}

const BITS = { int8: 8, int16: 16, int32: 32, int64: 64 }
const NOT_BASE64 = /[^\w+/=\s-]/

/** Building a reader is slow, so callers should cache it for each schema. */
export function valueReader(schema: Schema, style: ReadStyle): ValueReader {
  const read = style.special?.(schema) ?? presentReader(schema, style)
  return (json) => (json.skipNull() ? absent(schema, style.replacesNull) : read(json))
}

function absent({ defaultValue = null, isOptional }: Schema, takesDefault: boolean): Value {
  if (isOptional) return takesDefault ? defaultValue : null
  if (defaultValue !== null) return defaultValue
  throw new DataError('the value is null or missing, but its schema is not optional')
}

function presentReader(schema: Schema, style: ReadStyle): ValueReader {
  switch (schema.type) {
    case 'boolean':
      return (json) => json.skipText('true') || (json.skipText('false') ? false : refuse('boolean'))
    case 'string':
      return (json) => (json.peek() === QUOTE ? json.string() : refuse('string'))
    case 'float32':
    case 'float64':
      return floatReader(schema.type === 'float32', style)
    case 'bytes': {
      const logical = logicalTypeOf(schema)
      if (logical?.kind !== 'decimal') return readBytes
      return (json) => (json.isAtNumber() ? readDecimal(json, logical.scale) : readBytes(json))
    }
    case 'array': {
      const read = valueReader(schema.items, style)
      return (json) => readAll(json, OPEN_LIST, read) ?? refuse('array')
    }
    case 'map':
      return mapReader(schema, style)
    case 'struct':
      return structReader(schema, style)
    default:
      return integerReader(BITS[schema.type])
  }
}

function refuse(type: string): never {
  throw new DataError(`the value is not of the type ${type}, which its schema has`)
}

function integerReader(bits: number): ValueReader {
  const limit = 2 ** (bits - 1)
  return (json) => {
    const short = json.shortInteger()
    if (short !== undefined) return short >= -limit && short < limit ? short : refuse(`int${bits}`)
    const text = json.isAtNumber() ? json.numberText() : ''
    const long = /^-?\d{1,19}$/.test(text) ? BigInt(text) : unscaledFromText(text, 0)
    const fits = long !== undefined && BigInt.asIntN(bits, long) === long
    return fits ? int64Of(long) : refuse(`int${bits}`)
  }
}

function floatReader(is32Bits: boolean, { rounded }: ReadStyle): ValueReader {
  const sureDigits = is32Bits ? 6 : 15
  return (json) => {
    if (!json.isAtNumber()) {
      const name = json.peek() === QUOTE ? json.string() : ''
      return /^(NaN|-?Infinity)$/.test(name) ? Number(name) : refuse('float or double')
    }
    const text = json.numberText()
    const float = is32Bits ? Math.fround(Number(text)) : Number(text)
    if (!Number.isFinite(float)) refuse(is32Bits ? 'float' : 'double')
    // A short text fits, unless its number is so close to zero that the type has fewer digits.
    if (text === '0.0' || (text.length <= sureDigits && Math.abs(float) > 1e-37)) return float
    if (!isTextOfFloat(text, float, is32Bits)) rounded?.()
    return float
  }
}

function readBytes(json: JsonScanner): Buffer {
  const text = json.peek() === QUOTE ? json.string() : undefined
  if (text === undefined || NOT_BASE64.test(text)) return refuse('bytes in base64')
  return Buffer.from(text, 'base64')
}

function readDecimal(json: JsonScanner, scale: number): Buffer {
  const unscaled = unscaledFromText(json.numberText(), scale)
  return unscaledBytes(unscaled ?? refuse(`decimal with ${scale} digits after the point`))
}

/** Reads the items of a list or object. Returns undefined if `open` does not come next. */
function readAll(json: JsonScanner, open: number, read: ValueReader): Value[] | undefined {
  if (!json.skip(open)) return undefined
  const close = open === OPEN_LIST ? CLOSE_LIST : CLOSE_OBJECT
  const items: Value[] = []
  if (json.skip(close)) return items
  do items.push(read(json))
  while (json.skip(COMMA))
  json.expect(close)
  return items
}

function mapReader(schema: MapSchema, style: ReadStyle): ValueReader {
  const readValue = valueReader(schema.values, style)
  if (schema.keys.type === 'string') {
    const readMember: ValueReader = (json) => [json.name(), readValue(json)]
    return (json) => readAll(json, OPEN_OBJECT, readMember) ?? refuse('map')
  }
  const readKey = valueReader(schema.keys, style)
  const readPair: ValueReader = (json) => {
    if (!json.skip(OPEN_LIST)) refuse('map')
    const key = readKey(json)
    json.expect(COMMA)
    const value = readValue(json)
    json.expect(CLOSE_LIST)
    return [key, value]
  }
  return (json) => readAll(json, OPEN_LIST, readPair) ?? refuse('map')
}

function structReader(schema: StructSchema, style: ReadStyle): ValueReader {
  const fields = schema.fields.map(({ name, schema }, index) => ({
    name,
    schema,
    index,
    label: `${quoteJson(name)}:`,
    read: valueReader(schema, style),
  }))
  const byName = new Map(fields.map((field) => [field.name, field]))
  return (json) => {
    if (!json.skip(OPEN_OBJECT)) refuse('struct')
    const values = new Array<Value>(fields.length)
    let field: (typeof fields)[number] | undefined
    let inOrder = 0
    try {
      if (!json.skip(CLOSE_OBJECT)) {
        do {
          field = fields[inOrder]
          if (field !== undefined && json.skipText(field.label)) inOrder++
          else field = byName.get(json.name())
          if (field === undefined) json.value()
          else values[field.index] = field.read(json)
        } while (json.skip(COMMA))
        json.expect(CLOSE_OBJECT)
      }
      for (field = fields[inOrder]; field !== undefined; field = fields[++inOrder]) {
        if (values[inOrder] !== undefined) continue
        values[inOrder] = absent(field.schema, style.fillsMissing || style.replacesNull)
      }
    } catch (error) {
      throw field === undefined || error instanceof JsonSyntaxError
        ? error
        : inField(field.name, error)
    }
    return values
  }
}
