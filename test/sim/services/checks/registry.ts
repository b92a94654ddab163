import type { Check } from '../../checks/check.ts'

/** A schema is known by the name of its only field. */
export interface Registered {
  readonly subject: string
  readonly schema: string
  readonly id: number
}

export interface RegistryHistory {
  /** The acknowledged ones. */
  readonly registrations: (Registered & { readonly ackedMs: number })[]
  /** All versions of a subject, as one node has given them. */
  readonly listings: {
    readonly node: number
    readonly subject: string
    readonly askedMs: number
    readonly versions: readonly (Registered & { readonly version: number })[]
  }[]
}

export const registryChecks: readonly Check<RegistryHistory>[] = [
  {
    name: 'something-achieved',
    promise: 'schemas are registered and listed',
    find: ({ registrations, listings }) =>
      registrations.length > 0 && listings.length > 0 ? [] : ['none were'],
  },
  {
    name: 'registrations-stay',
    promise: 'every node lists each registration that was acknowledged before, with its id',
    find: ({ registrations, listings }) =>
      listings.flatMap(({ node, subject, askedMs, versions }) =>
        registrations
          .filter((each) => each.subject === subject && each.ackedMs < askedMs)
          .filter(
            (each) => !versions.some(({ id, schema }) => id === each.id && schema === each.schema),
          )
          .map(({ schema }) => `node ${node} lacks ${schema} in ${subject} at ${askedMs} ms`),
      ),
  },
  {
    name: 'one-schema-per-id',
    promise: 'an id never names two schemas',
    find: ({ registrations, listings }) => {
      const all = [...registrations, ...listings.flatMap(({ versions }) => versions)]
      return conflicts(all.map(({ id, schema }) => [`id ${id}`, schema]))
    },
  },
  {
    name: 'dense-versions',
    promise: 'the versions of a subject count from 1, each with another schema',
    find: ({ listings }) =>
      listings
        .filter(
          ({ versions }) =>
            versions.some(({ version }, index) => version !== index + 1) ||
            new Set(versions.map(({ schema }) => schema)).size < versions.length,
        )
        .map(({ node, versions }) => `node ${node} lists ${JSON.stringify(versions)}`),
  },
  {
    name: 'stable-versions',
    promise: 'a version has the same schema and id, always and on every node',
    find: ({ listings }) =>
      conflicts(
        listings
          .flatMap(({ versions }) => versions)
          .map((each) => [
            `version ${each.version} of ${each.subject}`,
            `${each.schema} (${each.id})`,
          ]),
      ),
  },
]

function conflicts(pairs: readonly (readonly [string, string])[]): string[] {
  const last = new Map(pairs)
  return pairs
    .filter(([name, value]) => last.get(name) !== value)
    .map(([name, value]) => `${name} is ${value} and ${last.get(name)}`)
}
