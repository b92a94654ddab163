import { canonicalAddress } from '../../base/ip-address.ts'
import { type Acl, PatternType, WILDCARD } from './acl.ts'

/**
 * The ACLs with the same resource pattern, by principal: thousands of users may have one for the
 * same topics.
 */
type ByPrincipal = Map<string, Acl[]>

/** The ACLs of one resource type, by resource name. */
interface OfType {
  readonly all: Acl[]
  readonly literal: Map<string, ByPrincipal>
  readonly prefixed: Map<string, ByPrincipal>
  /** Distinct lengths of the prefixes, ascending. */
  readonly lengths: number[]
}

/** Immutable index that finds the ACLs matching a resource without scanning all of them. */
export class AclIndex {
  readonly #byType = new Map<number, OfType>()

  constructor(acls: Iterable<Acl>) {
    for (const stored of acls) {
      const acl = withPrintedHost(stored)
      const type = this.#typeOf(acl.resourceType)
      const byName = acl.patternType === PatternType.PREFIXED ? type.prefixed : type.literal
      const byPrincipal = byName.getOrInsertComputed(acl.resourceName, (): ByPrincipal => new Map())
      byPrincipal.getOrInsertComputed(acl.principal, () => []).push(acl)
      type.all.push(acl)
    }
    for (const { prefixed, lengths } of this.#byType.values()) {
      const found = new Set([...prefixed.keys()].map(({ length }) => length))
      lengths.push(...[...found].sort((left, right) => left - right))
    }
  }

  /** Returns the ACLs that match the resource: one map for each resource pattern. */
  *matching(resourceType: number, name: string): Generator<ReadonlyMap<string, readonly Acl[]>> {
    const type = this.#byType.get(resourceType)
    if (type === undefined) return
    const { literal, prefixed, lengths } = type
    const exact = literal.get(name)
    if (exact !== undefined) yield exact
    const any = name === WILDCARD ? undefined : literal.get(WILDCARD)
    if (any !== undefined) yield any
    for (const length of lengths) {
      if (length > name.length) return
      const started = prefixed.get(name.slice(0, length))
      if (started !== undefined) yield started
    }
  }

  ofType(resourceType: number): readonly Acl[] {
    return this.#byType.get(resourceType)?.all ?? []
  }

  #typeOf(resourceType: number): OfType {
    const create = () => ({ all: [], literal: new Map(), prefixed: new Map(), lengths: [] })
    return this.#byType.getOrInsertComputed(resourceType, create)
  }
}

/**
 * Normalizes the host of an ACL. Java prints IPv6 addresses in full, sockets here report the short
 * form.
 */
function withPrintedHost(acl: Acl): Acl {
  const host = acl.host.includes(':') ? canonicalAddress(acl.host) : undefined
  return host === undefined ? acl : { ...acl, host }
}
