import {
  ANYTHING,
  type Constraint,
  flattenConstraints,
  type Of,
  type Schema,
  schemasIn,
  TYPE,
} from './json-schema-constraints.ts'
import type { Steps } from './json-schema-steps.ts'

/** The kinds of constraints that evaluate properties or items only for some values. */
const CONDITIONAL = ['anyOf', 'oneOf', 'if', 'dependency', 'contains', 'unknown']

/** Returns the sibling constraints on whose outcome it depends which members are evaluated. */
export function conditionsOf({ owner }: Of<'unevaluated'>, steps: Steps): readonly Constraint[] {
  return flattenConstraints(owner.constraints, steps).filter(({ kind }) =>
    CONDITIONAL.includes(kind),
  )
}

/**
 * Approximates `unevaluatedProperties` as `additionalProperties`, and likewise for items.
 * `stricter` exempts only what is always evaluated, and `laxer` all that may be. Returns undefined
 * if everything is exempt.
 */
export function asAdditional(
  constraint: Of<'unevaluated'>,
  how: 'stricter' | 'laxer',
  steps: Steps,
): Of<'properties' | 'items'> | undefined {
  const { about, at, keyword, schema, owner } = constraint
  const named = new Map<string, Schema>()
  const patterns = new Map<string, Schema>()
  let length = 0
  const all = new Set(owner.constraints)
  for (const each of all) {
    if (each === constraint || !(each.about & about)) continue
    if (evaluatesAll(each, how)) return undefined
    steps.take(1 + schemasIn(each).length)
    if (each.kind === 'items') length = Math.max(length, each.first.length)
    else if (each.kind === 'properties') {
      for (const name of each.named.keys()) named.set(name, ANYTHING)
      for (const pattern of each.patterns.keys()) patterns.set(pattern, ANYTHING)
    } else if (
      each.kind === 'allOf' ||
      (how === 'laxer' && each.kind !== 'contains' && CONDITIONAL.includes(each.kind))
    ) {
      for (const inner of schemasIn(each)) for (const one of inner.constraints) all.add(one)
    }
  }
  return about === TYPE.object
    ? { kind: 'properties', named, patterns, additional: schema, about, at, keyword }
    : {
        kind: 'items',
        first: Array.from({ length }, () => ANYTHING),
        rest: schema,
        about,
        at,
        keyword,
      }
}

function evaluatesAll(constraint: Constraint, how: 'stricter' | 'laxer'): boolean {
  switch (constraint.kind) {
    case 'properties':
      return constraint.additional !== undefined
    case 'items':
      return constraint.rest !== undefined
    case 'contains':
      return how === 'laxer' && constraint.evaluates
    default:
      return constraint.kind === 'unevaluated' || (constraint.kind === 'unknown' && how === 'laxer')
  }
}
