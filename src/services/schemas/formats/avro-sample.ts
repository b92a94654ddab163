import { type ExactJson, exactText, JsonNumber } from '../../../base/json/exact-json.ts'
import { fitsScalar } from './avro-encoding.ts'
import { decimalTypeOf, logicalTypeOf, timeTypeOf } from './avro-logical-types.ts'
import type { AvroRecord, AvroType } from './avro-types.ts'
import {
  type Attempt,
  MAX_SAMPLE_DEPTH,
  requireSampleLength,
  SAMPLES,
  sampleWithinLimits,
} from './sample.ts'

/** The samples of logical types that are neither times nor decimals with a fixed scale. */
const OF_LOGICAL_TYPES: ReadonlyMap<string | undefined, string> = new Map([
  ['uuid', SAMPLES.uuid],
  // One day, as three little-endian numbers: months, days and milliseconds.
  ['duration', '\0\0\0\0\x01\0\0\0\0\0\0\0'],
  // The number 1.5, as the bytes of 15 and the scale 1, both in Avro's encoding.
  ['big-decimal', '\x02\x0f\x02'],
])

/** Returns a value of the type, as the JSON that `jsonToAvro` reads. Throws `NoSample`. */
export function avroSample(type: AvroType): string {
  return sampleWithinLimits((attempt) => sampleOf(attempt, type, []))
}

/**
 * Returns undefined if the type has no value here. `outer` has the types around the value. A record
 * is never put inside itself, which ends recursion at the nearest union, array or map.
 */
function sampleOf(
  attempt: Attempt,
  type: AvroType,
  outer: readonly AvroType[],
  defaultValue?: ExactJson,
): ExactJson | undefined {
  attempt.steps.take(1)
  const isFull = outer.length < attempt.fullDepth
  const isTooDeep = outer.length >= MAX_SAMPLE_DEPTH
  switch (type.kind) {
    case 'record':
      return isTooDeep || outer.includes(type) ? undefined : recordOf(attempt, type, outer)
    case 'array':
    case 'map': {
      if (isTooDeep) return undefined
      const inner = type.kind === 'array' ? type.items : type.values
      const item = isFull ? sampleOf(attempt, inner, [...outer, type]) : undefined
      if (type.kind === 'array') return item === undefined ? [] : [item]
      return item === undefined ? {} : { [SAMPLES.key]: item }
    }
    case 'union': {
      attempt.steps.take(type.branches.length)
      const isNullable = type.branches.some(({ kind }) => kind === 'null')
      if (isNullable && !isFull) return null
      for (const branch of type.branches.filter(({ kind }) => kind !== 'null')) {
        const value = sampleOf(attempt, branch, outer, defaultValue)
        if (value !== undefined) return value
      }
      return isNullable ? null : undefined
    }
    default: {
      const value = scalarOf(type, defaultValue)
      attempt.steps.take(exactText(value ?? null).length)
      return value
    }
  }
}

function recordOf(attempt: Attempt, type: AvroRecord, outer: readonly AvroType[]) {
  const path = [...outer, type]
  const entries: [string, ExactJson][] = []
  for (const field of type.fields) {
    attempt.steps.take(field.name.length)
    const value = sampleOf(attempt, field.type, path, field.defaultValue)
    if (value === undefined) return undefined
    entries.push([field.name, value])
  }
  return Object.fromEntries(entries)
}

/** Prefers the default of the field, except for a logical type, whose default has another form. */
function scalarOf(type: AvroType, defaultValue: ExactJson | undefined): ExactJson | undefined {
  const isPlain = defaultValue !== undefined && logicalTypeOf(type) === undefined
  if (isPlain && fitsScalar(type, defaultValue, 'standard')) {
    return defaultValue
  }
  return candidatesOf(type).find((each) => fitsScalar(type, each, 'converting'))
}

function candidatesOf(type: AvroType): readonly ExactJson[] {
  if (decimalTypeOf(type)) return [SAMPLES.fraction, SAMPLES.integer, new JsonNumber('0')]
  const logical = OF_LOGICAL_TYPES.get(logicalTypeOf(type))
  switch (type.kind) {
    case 'boolean':
      return [true]
    case 'int':
    case 'long':
      return [timeTypeOf(type)?.example ?? SAMPLES.integer]
    case 'float':
    case 'double':
      return [SAMPLES.fraction]
    case 'string':
    case 'bytes':
      return [logical ?? type.kind]
    case 'fixed':
      requireSampleLength(type.sizeBytes)
      return [logical ?? null, 'x'.repeat(type.sizeBytes)]
    case 'enum':
      return type.symbols.slice(0, 1)
    default:
      return [null]
  }
}
