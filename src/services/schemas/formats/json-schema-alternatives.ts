import type { ExactJson } from '../../../base/json/exact-json.ts'
import { type Constraint, flattenConstraints, type Schema } from './json-schema-constraints.ts'
import type { Steps } from './json-schema-steps.ts'

/** The name of a property whose value tells alternatives apart, or null for the value itself. */
export type Discriminator = string | null

type Entry = readonly [index: number, schema: Schema]

interface Index {
  readonly discriminator: Discriminator
  /** The alternatives, by the `valueKey` of each value that they allow for the discriminator. */
  readonly byKey: ReadonlyMap<string, readonly Entry[]>
  /** The alternatives that do not list their values for the discriminator. */
  readonly others: readonly Entry[]
}

/**
 * Finds the alternatives of an `anyOf` or `oneOf` that a value can fit, so that hundreds of kinds
 * of events, or of constants with titles, are not each tried against all others.
 */
export class Alternatives {
  readonly #indexes = new Map<readonly Schema[], Index>()

  /**
   * Returns the alternatives that may fit. `keysOf` gives a discriminator's possible values, if
   * known.
   */
  candidates(
    schemas: readonly Schema[],
    keysOf: (discriminator: Discriminator) => Iterable<string> | undefined,
    steps: Steps,
  ): readonly Entry[] {
    const { discriminator, byKey, others } = this.#indexes.getOrInsertComputed(schemas, () =>
      indexOf(schemas, steps),
    )
    const keys = byKey.size === 0 ? [] : keysOf(discriminator)
    const lists = keys
      ? [...[...keys].map((key) => byKey.get(key) ?? []), others]
      : [[...schemas.entries()]]
    for (const { length } of lists) steps.take(1 + length)
    return [...new Set(lists.flat())]
  }
}

/** The values that `enum` or `const` allow, for the value itself and for its properties. */
export function listedValues(
  constraints: readonly Constraint[],
  steps: Steps,
): ReadonlyMap<Discriminator, ReadonlyMap<string, ExactJson>> {
  const listed = new Map<Discriminator, ReadonlyMap<string, ExactJson>>()
  for (const each of flattenConstraints(constraints, steps)) {
    if (each.kind === 'enum') listed.set(null, each.values)
    if (each.kind !== 'properties') continue
    steps.take(each.named.size)
    for (const [name, schema] of each.named) {
      for (const inner of flattenConstraints(schema.constraints, steps))
        if (inner.kind === 'enum') listed.set(name, inner.values)
    }
  }
  return listed
}

function indexOf(schemas: readonly Schema[], steps: Steps): Index {
  const listed = schemas.map(({ constraints }) => listedValues(constraints, steps))
  const firstKeys = new Map<Discriminator, Set<string | undefined>>()
  for (const [name, values] of listed.flatMap((each) => [...each])) {
    firstKeys.getOrInsertComputed(name, () => new Set()).add(values.keys().next().value)
  }
  const [discriminator = null] =
    [...firstKeys].sort(([, left], [, right]) => right.size - left.size)[0] ?? []
  const byKey = new Map<string, Entry[]>()
  const others: Entry[] = []
  for (const entry of schemas.entries()) {
    const values = listed[entry[0]]?.get(discriminator)
    steps.take(values?.size ?? 1)
    if (values === undefined) others.push(entry)
    else for (const key of values.keys()) byKey.getOrInsertComputed(key, () => []).push(entry)
  }
  return { discriminator, byKey, others }
}
