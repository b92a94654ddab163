/** Reads fields in the same way from a struct and from a JSON object without a schema. */
import { isExactObject, JsonNumber, member } from '../../../base/json/exact-json.ts'
import { logicalTypeOf } from './logical-types.ts'
import type { Data, StructSchema } from './schema.ts'
import { instantNanos } from './times.ts'
import { itemsOf } from './values.ts'

const indexes = new WeakMap<StructSchema, ReadonlyMap<string, number>>()

/** Returns a field, or undefined if there is none. A null struct has only null fields. */
export function memberOf({ schema, value }: Data, name: string): Data | undefined {
  if (schema === null) {
    const found = isExactObject(value) ? member(value, name) : undefined
    return found === undefined ? undefined : { schema, value: found }
  }
  if (schema.type !== 'struct') return undefined
  const byName = indexes.getOrInsertComputed(
    schema,
    () => new Map(schema.fields.map((f, i) => [f.name, i])),
  )
  const index = byName.get(name) ?? -1
  const field = schema.fields[index]
  return field && { schema: field.schema, value: value && (itemsOf(value)[index] ?? null) }
}

export function numberIn(data: Data | undefined): number | undefined {
  const value = data?.value
  if (value instanceof JsonNumber) return Number(value.text)
  return typeof value === 'number' || typeof value === 'bigint' ? Number(value) : undefined
}

/** Returns the epoch milliseconds of a date, timestamp, number or text with an offset. */
export function millisecondsIn(data: Data): number | undefined {
  if (typeof data.value === 'string') {
    const nanos = instantNanos(data.value)
    return nanos === undefined ? undefined : Number(nanos / 1_000_000n)
  }
  const number = numberIn(data)
  const logical = data.schema && logicalTypeOf(data.schema)
  if (number === undefined) return undefined
  if (logical?.kind === 'date') return number * 86_400_000
  if (logical?.kind !== 'timestamp') return Math.floor(number)
  const unitsOfMs = 10 ** (logical.digits - 3)
  return typeof data.value === 'bigint'
    ? Number(data.value / BigInt(unitsOfMs))
    : Math.floor(number / unitsOfMs)
}
