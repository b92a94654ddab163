/**
 * Changes the types of values. A float is rounded or loses its fraction as in Java, with a warning.
 * Any other number keeps its value or is refused, where Java would alter it.
 */
import { JsonNumber } from '../../../base/json/exact-json.ts'
import { javaText } from '../converters/java-text.ts'
import { unscaledFromText } from '../data/decimals.ts'
import { hasSameDigits, isTextOfFloat, javaDouble } from '../data/java-numbers.ts'
import { DECIMAL, logicalTypeOf } from '../data/logical-types.ts'
import type { Data, Schema, Value } from '../data/schema.ts'
import { int64Of } from '../data/values.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { listIn } from '../plugins/values.ts'
import { changingValues } from './changing-values.ts'
import { pairIn } from './fields.ts'
import { CAST_TYPES } from './kafka-definitions.ts'
import { basicsOf, type Change, type Part, perSchema, unlessNull, type Warn } from './structs.ts'

type CastType = (typeof CAST_TYPES)[number]
/** A floating-point number, or the text of a number that must be kept exactly. */
type Numeric = number | string

const NUMBER = /^[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?$/
const INTEGER = /^[-+]?\d+$/

export function cast(config: Config, part: Part, warn: Warn): Transform {
  const changes = listIn(config['spec']).map((entry): [string, Change] => {
    const [name, given] = entry.includes(':') ? pairIn(entry) : ['', entry]
    const type = CAST_TYPES.find((each) => each === given.toLowerCase()) ?? 'string'
    const plain: Schema = { type, isOptional: true }
    const schemaOf = perSchema(
      (schema): Schema => ({
        ...(name === '' && logicalTypeOf(schema) === undefined && basicsOf(schema)),
        type,
        isOptional: schema.isOptional,
        defaultValue: castValue({ schema, value: schema.defaultValue ?? null }, type) ?? undefined,
      }),
    )
    const warning = `${type} changes digits of ${name ? JSON.stringify(name) : `the ${part}`}`
    const change: Change = (data) => {
      const schema = data.schema ? schemaOf(data.schema) : plain
      const result = { schema, value: castValue(data, type) }
      if (type !== 'string' && !keepsDigits(data, result)) warn(warning, 'wrong-values')
      return result
    }
    return [name, change]
  })
  return unlessNull(part, changingValues(config, part, new Map(changes), warn))
}

/** True if a number still shows the same digits after a cast to a number or a boolean. */
export function keepsDigits(given: Data, result: Data): boolean {
  if (typeof given.value === 'boolean' || result.value === true) return true
  const hasFloat32 = given.schema?.type === 'float32' || result.schema?.type === 'float32'
  if (given.value === result.value && !hasFloat32) return true
  const textOf = (data: Data) =>
    data.schema?.type.startsWith('int') ? String(data.value) : (javaText(data) ?? '')
  return hasSameDigits(textOf(given), textOf(result))
}

/** Converts a value to the type. The errors quote no data, since they reach logs. */
export function castValue(data: Data, type: CastType): Value {
  const { value } = data
  if (value === null) return null
  if (typeof value === 'object' && !(value instanceof JsonNumber || Buffer.isBuffer(value))) {
    throw new DataError(`a struct, an array or a map cannot become ${type}`)
  }
  if (type === 'string') {
    if (!(value instanceof JsonNumber) || INTEGER.test(value.text)) return javaText(data)
    const text = javaDouble(Number(value.text))
    return hasSameDigits(value.text, text) ? text : value.text
  }
  if (type === 'float32' || type === 'float64') return floatOf(numericOf(data), type)
  if (type !== 'boolean') {
    if (typeof value === 'string' && !INTEGER.test(value))
      throw new DataError('the text is no integer')
    const integer = integerOf(numericOf(data), type)
    if (BigInt.asIntN(Number(type.slice(3)), integer) !== integer) throw altered(type)
    return int64Of(integer)
  }
  if (typeof value !== 'string') return integerOf(numericOf(data), type) !== 0n
  if (/^(true|false)$/i.test(value)) return value.toLowerCase() === 'true'
  throw new DataError('the text is neither true nor false')
}

function numericOf(data: Data): Numeric {
  const { schema, value } = data
  if (typeof value === 'string') return numericOfText(value.trim())
  if (value instanceof JsonNumber) return numericOfText(value.text)
  if (typeof value === 'boolean' || schema?.type.startsWith('float')) return Number(value)
  if (!Buffer.isBuffer(value)) return String(value)
  if (schema?.name === DECIMAL) return javaText(data) ?? ''
  throw new DataError('bytes can only become a string')
}

/** Returns a float for text with a fraction that a double holds, and otherwise the text. */
function numericOfText(text: string): Numeric {
  if (/^[-+]?(NaN|Infinity)$/.test(text)) return Number(text)
  if (!NUMBER.test(text)) throw new DataError('the text is no number')
  return !INTEGER.test(text) && isTextOfFloat(text, Number(text)) ? Number(text) : text
}

function integerOf(numeric: Numeric, type: CastType): bigint {
  if (typeof numeric === 'number' && Number.isFinite(numeric)) return BigInt(Math.trunc(numeric))
  const integer = unscaledFromText(String(numeric), 0)
  if (integer === undefined) throw altered(type)
  return integer
}

function floatOf(numeric: Numeric, type: 'float32' | 'float64'): number {
  const float = type === 'float32' ? Math.fround(Number(numeric)) : Number(numeric)
  const isKept =
    typeof numeric === 'number'
      ? Number.isFinite(float) === Number.isFinite(numeric)
      : isTextOfFloat(numeric, float, type === 'float32')
  if (!isKept) throw altered(type)
  return float
}

function altered(type: CastType): DataError {
  return new DataError(`${type} cannot hold the number exactly: choose a wider type, or string`)
}
