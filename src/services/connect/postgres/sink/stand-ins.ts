/** Recognizes Debezium's stand-ins in events that have no header to name them. */
import { isDeepStrictEqual } from 'node:util'
import { logicalTypeOf } from '../../data/logical-types.ts'
import type { Data, Schema } from '../../data/schema.ts'

const ZERO_TEXT = /^(?:1970-01-01(?:T00:00:00(?:\.0+)?)?Z|0{8}(?:-0{4}){3}-0{12})$/

/** Whether a converter may have written the value in place of null. */
export function mayBeNull({ schema, value }: Data): boolean {
  if (schema === null) return isZeroText(value)
  if (!schema.isOptional || schema.defaultValue === undefined || value === null) return false
  return isDeepStrictEqual(value, schema.defaultValue)
}

/**
 * Debezium gives a default that is a function as the zero of its type. A table seldom has 1970 or
 * the nil UUID as a constant default, but often 0, so only the first two count.
 */
export function hasInventedDefault(schema: Schema | null): boolean {
  const kind = schema && logicalTypeOf(schema)?.kind
  if (kind === 'date' || kind === 'timestamp') return Number(schema?.defaultValue) === 0
  return kind !== undefined && isZeroText(schema?.defaultValue)
}

/** Whether the value is null in an array that cannot hold the placeholder of TOAST. */
export function mayBeUnchanged({ schema, value }: Data): boolean {
  if (value !== null || schema?.type !== 'array') return false
  const { type, name } = schema.items
  return type !== 'string' && (name !== undefined || type === 'boolean')
}

function isZeroText(value: unknown): boolean {
  return typeof value === 'string' && ZERO_TEXT.test(value)
}
