import {
  contains,
  covers,
  type Default,
  type Field,
  type FieldType,
  intersect,
  isEmpty,
  type Message,
  type Primitive,
  type Range,
} from './definitions.ts'

export function primitiveOf(type: FieldType): Primitive {
  if (type.kind !== 'primitive') throw new Error(`${type.kind} is no primitive`)
  return type.primitive
}

/** Returns the encoded size in bytes, or undefined if it depends on the value. */
export function fixedWidth(type: FieldType): number | undefined {
  if (type.kind !== 'primitive') return undefined
  const widths: Partial<Record<Primitive, number>> = {
    bool: 1,
    int8: 1,
    int16: 2,
    int32: 4,
    uint16: 2,
    uint32: 4,
    int64: 8,
    float64: 8,
  }
  return widths[type.primitive]
}

/**
 * Returns an expression that tests whether `version` is in `range`, given that it is in `context`.
 * Returns `true` or `false` if the result is already known.
 */
export function condition(range: Range, context: Range): string | true | false {
  const inside = intersect(range, context)
  if (isEmpty(inside)) return false
  if (covers(range, context)) return true
  const lower = inside.first > context.first
  const upper = inside.last < context.last
  if (lower && inside.first === inside.last && upper) return `version === ${inside.first}`
  if (lower && upper) return `version >= ${inside.first} && version <= ${inside.last}`
  return lower ? `version >= ${inside.first}` : `version <= ${inside.last}`
}

/** Like `condition`, for the versions in which the length of the field is an unsigned varint. */
export function hasCompactLength(
  field: Field,
  message: Message,
  context: Range,
): string | true | false {
  return field.followsFlexible && condition(message.flexibleVersions, context)
}

/**
 * Returns the versions in which the field is in the body of its struct, not in the tagged section.
 */
export function bodyVersions(field: Field): Range {
  const { versions, taggedVersions } = field
  if (isEmpty(taggedVersions)) return versions
  return intersect(versions, { first: 0, last: taggedVersions.first - 1 })
}

/**
 * Returns the consecutive fixed-width fields, starting at `from`, that are in the body under the
 * same condition. Readers check the remaining bytes once for all of them, and writers reserve space
 * once.
 */
export function fixedRun(fields: readonly Field[], from: number, context: Range): Field[] {
  const run: Field[] = []
  for (const field of fields.slice(from)) {
    const here = condition(bodyVersions(field), context)
    const same = run.length === 0 || here === condition(bodyVersions(run[0]!), context)
    if (fixedWidth(field.type) === undefined || here === false || !same) break
    run.push(field)
  }
  return run
}

export function isNullable(field: Field): boolean {
  return !isEmpty(field.nullableVersions)
}

/**
 * Returns the byte that encodes a null struct; 1 means that the struct follows. In tagged sections
 * Kafka uses 0 instead of -1.
 */
export function absence(field: Field, context: Range): -1 | 0 {
  return isEmpty(intersect(field.taggedVersions, context)) ? -1 : 0
}

/** Returns an expression for the default value of a field. */
export function defaultExpression(field: Field): string {
  const { type } = field
  if (field.default === null) return 'null'
  if (type.kind === 'array') return '[]'
  if (type.kind === 'struct') {
    const members = type.struct.fields.map(
      (member) => `${member.name}: ${defaultExpression(member)}`,
    )
    return `{ ${members.join(', ')} }`
  }
  return primitiveDefault(type.primitive, field.default)
}

function primitiveDefault(primitive: Primitive, value: Default | undefined): string {
  switch (primitive) {
    case 'bool':
      return value === true ? 'true' : 'false'
    case 'string':
      return `'${value ?? ''}'`
    case 'uuid':
      return 'ZERO_UUID'
    case 'bytes':
    case 'records':
      throw new Error(`a field of type ${primitive} needs the default null here`)
    default:
      return value === undefined ? '0' : String(Number(value))
  }
}

/** Returns the minimum encoded size of the type in any version of `context`. */
export function leastBytes(type: FieldType, context: Range, flexible: Range): number {
  if (type.kind === 'struct') {
    let least = Number.POSITIVE_INFINITY
    for (let version = context.first; version <= context.last; version++) {
      const alone = { first: version, last: version }
      let sum = contains(flexible, version) ? 1 : 0
      for (const field of type.struct.fields) {
        if (contains(bodyVersions(field), version)) sum += leastFieldBytes(field, alone, flexible)
      }
      least = Math.min(least, sum)
    }
    return least
  }
  if (type.kind === 'primitive') {
    const fixed = fixedWidth(type)
    if (fixed !== undefined) return fixed
    if (type.primitive === 'uuid') return 16
    if (contains(flexible, context.last)) return 1
    return type.primitive === 'string' ? 2 : 4
  }
  return contains(flexible, context.last) ? 1 : 4
}

function leastFieldBytes(field: Field, context: Range, flexible: Range): number {
  if (field.type.kind === 'struct' && isNullable(field)) return 1
  return leastBytes(field.type, context, field.followsFlexible ? flexible : { first: 0, last: -1 })
}
