import { bytesOfBase64 } from './base64.ts'
import type { Encoding } from './encoding.ts'
import { serializationError } from './errors.ts'
import { type Bounds, Violations } from './violations.ts'

// The types and constraints of the API's model. A wrong type is a SerializationException at once.
// Constraints that are not met are collected in one ValidationException.

/** Checks and converts a request value that is not null. */
export type Shape<Value> = (value: unknown, violations: Violations, encoding: Encoding) => Value

export interface RequiredMember<Value> {
  readonly required: Shape<Value>
}

export type Members = Readonly<Record<string, Shape<unknown> | RequiredMember<unknown>>>

export type Input<Of extends Members> = {
  readonly [Name in keyof Of]: Of[Name] extends RequiredMember<infer Value>
    ? Value
    : Of[Name] extends Shape<infer Value>
      ? Value | undefined
      : never
}

const MAX_INTEGER = 2 ** 31 - 1

export function required<Value>(shape: Shape<Value>): RequiredMember<Value> {
  return { required: shape }
}

export function readInput<Value>(shape: Shape<Value>, body: unknown, encoding: Encoding): Value {
  if (!isMap(body)) throw serializationError('The body is not a structure.')
  const violations = new Violations()
  const input = shape(body, violations, encoding)
  violations.throwIfAny()
  return input
}

/** The shape of a string. Error messages show `shownPattern`, AWS's spelling of `pattern`. */
export function text(
  rules: Bounds & { readonly pattern?: RegExp; readonly shownPattern?: string } = {},
): Shape<string> {
  const { pattern, shownPattern } = rules
  return (value, violations) => {
    if (typeof value !== 'string') throw wrongType(value, 'an String')
    if (pattern?.test(value) === false) {
      violations.add(value, `Member must satisfy regular expression pattern: ${shownPattern}`)
    }
    violations.checkLength(value, value.length, rules)
    return value
  }
}

export function oneOf<const Value extends string>(...values: readonly Value[]): Shape<Value> {
  return (value, violations) => {
    if (typeof value !== 'string') throw wrongType(value, 'an String')
    if (!values.some((each) => each === value)) {
      violations.add(value, `Member must satisfy enum value set: [${values.join(', ')}]`)
    }
    // Any other value has added a violation, for which the request is refused.
    return value as Value
  }
}

export function integer({ min, max }: Bounds = {}): Shape<number> {
  return (value, violations) => {
    if (!isNumber(value)) throw wrongType(value, 'an Integer')
    const number = Math.max(-MAX_INTEGER - 1, Math.min(MAX_INTEGER, Math.trunc(Number(value))))
    if (min !== undefined && number < min) {
      violations.add(number, `Member must have value greater than or equal to ${min}`)
    }
    if (max !== undefined && number > max) {
      violations.add(number, `Member must have value less than or equal to ${max}`)
    }
    return number
  }
}

export const flag: Shape<boolean> = (value) => {
  if (typeof value !== 'boolean') throw wrongType(value, 'an Boolean')
  return value
}

/** The shape of a time, which is converted to milliseconds. */
export const timestamp: Shape<number> = (value, _violations, encoding) => {
  if (!isNumber(value)) throw wrongType(value, 'milliseconds since epoch')
  return encoding.msOf(Number(value))
}

export function blob(bounds: Bounds): Shape<Buffer> {
  return (value, violations) => {
    let bytes: Buffer
    if (typeof value === 'string') bytes = bytesOfBase64(value)
    else if (!(value instanceof Uint8Array)) throw wrongType(value, 'a Blob')
    else bytes = Buffer.from(value.buffer, value.byteOffset, value.length)
    violations.checkLength(bytes, bytes.length, bounds)
    return bytes
  }
}

export function list<Value>(member: Shape<Value>, bounds: Bounds): Shape<readonly Value[]> {
  return (value, violations, encoding) => {
    if (!Array.isArray(value)) throw wrongCollection(value, 'Expected list or null')
    violations.checkLength(value, value.length, bounds)
    const items: Value[] = []
    if (value.length > (bounds.max ?? Infinity)) return items
    for (let index = 0; index < value.length; index++) {
      const item: unknown = value[index]
      violations.path.push(index + 1)
      if (item === null || item === undefined) violations.add(null, 'Member must not be null')
      else items.push(member(item, violations, encoding))
      violations.path.pop()
    }
    return items
  }
}

const anyText = text()

/** The shape of a list of strings. Wrong lengths are reported once, for the whole list. */
export function texts(lengths: Required<Bounds>, bounds: Bounds): Shape<readonly string[]> {
  const shape = list(anyText, bounds)
  return (value, violations, encoding) => {
    const items = shape(value, violations, encoding)
    violations.checkLengths(value, 'Member', items, lengths)
    return items
  }
}

export function textMap(
  lengths: { readonly keys: Required<Bounds>; readonly values: Required<Bounds> },
  bounds: Bounds,
): Shape<ReadonlyMap<string, string>> {
  return (value, violations, encoding) => {
    if (!isMap(value)) throw wrongCollection(value, 'Expected map or null')
    const keys = Object.keys(value)
    const values = keys.map((key) => anyText(value[key] ?? '', violations, encoding))
    const map = new Map(keys.map((key, index) => [key, values[index] ?? '']))
    violations.checkLength(map, map.size, bounds)
    violations.checkLengths(map, 'Map keys', keys, lengths.keys)
    violations.checkLengths(map, 'Map value', values, lengths.values)
    return map
  }
}

/** The shape of a structure. Members of a request that are not in `members` are ignored. */
export function structure<Of extends Members>(members: Of): Shape<Input<Of>> {
  const rows = Object.entries(members).map(([name, member]) =>
    'required' in member
      ? { name, shape: member.required, isRequired: true }
      : { name, shape: member, isRequired: false },
  )
  return (value, violations, encoding) => {
    if (!isMap(value)) throw wrongCollection(value, 'Expected null')
    const input: Record<string, unknown> = {}
    for (const { name, shape, isRequired } of rows) {
      const member = value[name]
      const isAbsent = member === undefined || member === null
      if (isAbsent && !isRequired) continue
      violations.path.push(name)
      if (isAbsent) violations.add(null, 'Member must not be null')
      else input[name] = shape(member, violations, encoding)
      violations.path.pop()
    }
    // Each member has passed its shape, or the request is refused.
    return input as Input<Of>
  }
}

function isMap(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false
  return !Array.isArray(value) && !(value instanceof Uint8Array)
}

function isNumber(value: unknown): value is number | bigint {
  return typeof value === 'bigint' || (typeof value === 'number' && !Number.isNaN(value))
}

function wrongCollection(value: unknown, otherwise: string): Error {
  if (Array.isArray(value)) return serializationError('Start of list found where not expected')
  if (!isMap(value)) return serializationError(otherwise)
  return serializationError('Start of structure or map found where not expected.')
}

/** Returns the error for a wrong type. Like AWS's message, it names a Java class. */
function wrongType(value: unknown, wanted: string): Error {
  let name = 'com.amazon.coral.value.json.numbers.TruncatingBigNumber'
  if (typeof value === 'string') name = 'java.lang.String'
  else if (typeof value === 'boolean') name = 'java.lang.Boolean'
  else if (value instanceof Uint8Array) name = 'java.nio.HeapByteBuffer'
  return wrongCollection(value, `class ${name} can not be converted to ${wanted}`)
}
