import type { ParsedSchema } from './formats/format.ts'

export const COMPATIBILITY_LEVELS = [
  'NONE',
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
] as const

/**
 * | level | the new schema | compared with |
 * | --- | --- | --- |
 * | BACKWARD | reads data of the old one | the latest version |
 * | FORWARD | can be read with the old one | the latest version |
 * | FULL | both | the latest version |
 * | …_TRANSITIVE | the same | all versions |
 */
export type CompatibilityLevel = (typeof COMPATIBILITY_LEVELS)[number]

/**
 * Returns the versions that a new schema is compared with at this level, the latest first.
 * `earlier` is in ascending order, and only versions that pass `counts` are considered.
 */
export function comparedAt<Version>(
  level: CompatibilityLevel,
  earlier: readonly Version[],
  counts: (version: Version) => boolean,
): readonly Version[] {
  if (level === 'NONE') return []
  if (level.endsWith('_TRANSITIVE')) return earlier.filter(counts).reverse()
  const latest = earlier.findLast(counts)
  return latest === undefined ? [] : [latest]
}

/** Returns why a schema may not follow an earlier one; empty if it may. */
export function incompatibilities(
  next: ParsedSchema,
  old: ParsedSchema,
  level: CompatibilityLevel,
): readonly string[] {
  return [
    ...(level.startsWith('FORWARD') ? [] : next.problemsReading(old)),
    ...(level.startsWith('BACKWARD') ? [] : old.problemsReading(next)),
  ]
}
