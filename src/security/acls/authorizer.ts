import { getOrMake } from '../../base/get-or-make.ts'
import { OWN_PREFIX, ownTopic } from '../../config/own-topics.ts'
import { NODE, type Principal, printPrincipal } from '../principal.ts'
import {
  type Acl,
  ANY_USER,
  CLUSTER_NAME,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  speaksOf,
  WILDCARD,
} from './acl.ts'
import { AclIndex } from './acl-index.ts'

export interface AuthorizerRules {
  /** `super.users`, for example `User:ann;User:CN=bob,O=x`. */
  readonly superUsers: string
  /** `allow.everyone.if.no.acl.found`. */
  readonly allowWithoutAcls: boolean
}

/** The principal to authorize, and the address it connects from. */
export interface Requester {
  readonly principal: Principal
  readonly remoteAddress: string
}

function superUsersOf(text: string): ReadonlySet<string> {
  const entries = text.split(';').map((entry) => entry.trim())
  return new Set(entries.filter((entry) => entry !== ''))
}

/** Authorizes by ACLs, with the rules of Kafka's StandardAuthorizer (KIP-801). */
export class Authorizer {
  readonly #superUsers: ReadonlySet<string>
  readonly #allowWithoutAcls: boolean
  readonly #indexes = new WeakMap<object, AclIndex>()
  readonly #accesses = new WeakMap<Requester, Access>()

  constructor({ superUsers, allowWithoutAcls }: AuthorizerRules) {
    this.#superUsers = new Set([...superUsersOf(superUsers), printPrincipal(NODE)])
    this.#allowWithoutAcls = allowWithoutAcls
  }

  /**
   * Returns the permissions of the requester under these ACLs. The result is cached per requester,
   * until the principal or the map changes.
   */
  accessOf(requester: Requester, acls: ReadonlyMap<string, Acl>): Access {
    const known = this.#accesses.get(requester)
    if (known !== undefined && known.acls === acls && known.asksFor === requester.principal) {
      return known
    }
    const access = new Access(
      requester,
      acls,
      this.#indexOf(acls),
      this.#superUsers.has(printPrincipal(requester.principal)),
      this.#allowWithoutAcls,
    )
    this.#accesses.set(requester, access)
    return access
  }

  #indexOf(acls: ReadonlyMap<string, Acl>): AclIndex {
    return getOrMake(this.#indexes, acls, () => new AclIndex(acls.values()))
  }
}

/** Maximum number of cached decisions per connection. At the limit the cache is cleared. */
const MAX_CACHED_DECISIONS = 4_096
const OPERATION_CODES = 16
/** The ACLs of a subscription have its own name, so those for other groups must not reach these. */
const GUARDED_GROUP_PREFIX = 'ottla-pubsub-'

/** Returns how the name in an ACL must begin to allow this; empty if it is not guarded. */
function guardOf(operation: Operation, resourceType: ResourceType, name: string): string {
  if (resourceType === ResourceType.TOPIC) {
    return ownTopic(name)?.guarded?.some((each) => Operation[each] === operation) ? OWN_PREFIX : ''
  }
  const isChange = operation === Operation.READ || operation === Operation.DELETE
  const isOwn = resourceType === ResourceType.GROUP && name.startsWith(GUARDED_GROUP_PREFIX)
  return isChange && isOwn ? GUARDED_GROUP_PREFIX : ''
}

/** Permissions of one principal from one host, under one set of ACLs. */
export class Access {
  readonly acls: ReadonlyMap<string, Acl>
  readonly asksFor: Principal
  readonly #index: AclIndex
  readonly #isSuperUser: boolean
  readonly #allowWithoutAcls: boolean
  readonly #principal: string
  readonly #host: string
  /** Cached decisions by resource type and operation, then by name. */
  readonly #decisions = new Map<number, Map<string, boolean>>()
  #remembered = 0

  constructor(
    { principal, remoteAddress }: Requester,
    acls: ReadonlyMap<string, Acl>,
    index: AclIndex,
    isSuperUser: boolean,
    allowWithoutAcls: boolean,
  ) {
    this.acls = acls
    this.asksFor = principal
    this.#index = index
    this.#isSuperUser = isSuperUser
    this.#allowWithoutAcls = allowWithoutAcls
    this.#principal = printPrincipal(principal)
    this.#host = remoteAddress
  }

  may(operation: Operation, resourceType: ResourceType, name: string): boolean {
    if (this.#isSuperUser) return true
    const kind = resourceType * OPERATION_CODES + operation
    let byName = this.#decisions.get(kind)
    const known = byName?.get(name)
    if (known !== undefined) return known
    const decision = this.#decide(operation, resourceType, name)
    if (this.#remembered >= MAX_CACHED_DECISIONS) {
      this.#decisions.clear()
      this.#remembered = 0
      byName = undefined
    }
    if (byName === undefined) {
      byName = new Map()
      this.#decisions.set(kind, byName)
    }
    byName.set(name, decision)
    this.#remembered++
    return decision
  }

  mayOnCluster(operation: Operation): boolean {
    return this.may(operation, ResourceType.CLUSTER, CLUSTER_NAME)
  }

  /**
   * Reports whether the operation is allowed on any topic (KIP-679): there is an ALLOW whose
   * pattern is not completely covered by a DENY. Implied operations do not count.
   */
  mayOnAnyTopic(operation: Operation): boolean {
    if (this.may(operation, ResourceType.TOPIC, NO_RESOURCE)) return true
    const denied = { literal: new Set<string>(), prefixed: new Set<string>() }
    const allowed: Acl[] = []
    let allAllowed = false
    for (const acl of this.#index.ofType(ResourceType.TOPIC)) {
      if (acl.operation !== operation && acl.operation !== Operation.ALL) continue
      if (!this.#isMeant(acl)) continue
      const isLiteral = acl.patternType !== PatternType.PREFIXED
      const isAll = isLiteral && acl.resourceName === WILDCARD
      if (acl.permissionType === Permission.DENY) {
        if (isAll) return false
        ;(isLiteral ? denied.literal : denied.prefixed).add(acl.resourceName)
      } else if (isAll) allAllowed = true
      else allowed.push(acl)
    }
    if (allAllowed) return true
    return allowed.some(({ patternType, resourceName }) => {
      if (patternType !== PatternType.PREFIXED && denied.literal.has(resourceName)) return false
      for (let length = 1; length <= resourceName.length; length++) {
        if (denied.prefixed.has(resourceName.slice(0, length))) return false
      }
      return true
    })
  }

  /**
   * Decides by the ACLs that match the resource. DENY takes precedence over ALLOW. If no ACL
   * matches the resource, `allow.everyone.if.no.acl.found` decides. Guarded topics and
   * groups are only for nodes, and for those whose ACL names Ottla's own.
   */
  #decide(operation: Operation, resourceType: ResourceType, name: string): boolean {
    const guard = guardOf(operation, resourceType, name)
    const isGuarded = guard !== '' && !this.mayOnCluster(Operation.CLUSTER_ACTION)
    let covered = false
    let allowed = false
    for (const byPrincipal of this.#index.matching(resourceType, name)) {
      covered = true
      for (const principal of [this.#principal, ANY_USER]) {
        for (const acl of byPrincipal.get(principal) ?? []) {
          if (!this.#isMeant(acl) || !speaksOf(acl, operation)) continue
          if (acl.permissionType === Permission.DENY) return false
          allowed ||= !isGuarded || acl.resourceName.startsWith(guard)
        }
      }
    }
    return allowed || (!covered && !isGuarded && this.#allowWithoutAcls)
  }

  #isMeant({ principal, host }: Acl): boolean {
    return (
      (principal === this.#principal || principal === ANY_USER) &&
      (host === WILDCARD || host === this.#host)
    )
  }
}

/** Name of a resource that no ACL mentions; the same as in Kafka. */
const NO_RESOURCE = 'hardcode'
