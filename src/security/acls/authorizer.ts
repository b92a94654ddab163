import { OWN_PREFIX } from '../../config/own-topics.ts'
import { ANONYMOUS, NODE, type Principal, printPrincipal } from '../principal.ts'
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
import { type Confinement, principalsIn } from './confinement.ts'

export interface AuthorizerRules {
  /** `super.users`, for example `User:ann;User:CN=bob,O=x`. */
  readonly superUsers: string
  /** `allow.everyone.if.no.acl.found`. */
  readonly allowWithoutAcls: boolean
  /** Keeps MQTT devices off the Kafka topics. The MQTT port has its own check instead. */
  readonly confinement?: Confinement | undefined
  /** The topic of schemas, if subjects have ACLs. Its records would give a way around those. */
  readonly reservedTopic?: string | undefined
}

export interface Requester {
  readonly principal: Principal
  readonly remoteAddress: string
}

/** Authorizes by ACLs, with the rules of Kafka's StandardAuthorizer (KIP-801). */
export class Authorizer {
  readonly #superUsers: ReadonlySet<string>
  readonly #rules: AuthorizerRules
  readonly #indexes = new WeakMap<object, AclIndex>()
  readonly #accesses = new WeakMap<Requester, Access>()

  constructor(rules: AuthorizerRules) {
    this.#superUsers = new Set([...principalsIn(rules.superUsers), printPrincipal(NODE)])
    this.#rules = rules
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
      this.#rules,
    )
    this.#accesses.set(requester, access)
    return access
  }

  #indexOf(acls: ReadonlyMap<string, Acl>): AclIndex {
    return this.#indexes.getOrInsertComputed(acls, () => new AclIndex(acls.values()))
  }
}

/** Maximum number of cached decisions per connection. At the limit the cache is cleared. */
const MAX_CACHED_DECISIONS = 4_096
const OPERATION_CODES = 16
/**
 * The prefixes of the services' own groups, whose members and offsets decide what is delivered, and
 * by which node. The ACLs of a Pub/Sub subscription use the subscription's name instead.
 */
const OWN_GROUP_PREFIXES = ['ottla-pubsub-', 'ottla-webhook', 'ottla-queries', 'ottla-connectors']

/**
 * Returns the prefix that an ACL's name needs to allow this operation, or undefined if any ACL will
 * do. Ottla's own topics are guarded because they hold secrets, and the rights of jobs.
 */
export function guardOf(
  operation: Operation,
  type: ResourceType,
  name: string,
): string | undefined {
  if (type === ResourceType.TOPIC) return name.startsWith(OWN_PREFIX) ? OWN_PREFIX : undefined
  const isLook = operation === Operation.DESCRIBE || operation === Operation.DESCRIBE_CONFIGS
  if (type !== ResourceType.GROUP || isLook) return undefined
  return OWN_GROUP_PREFIXES.find((prefix) => name.startsWith(prefix))
}

/** Reports whether the operation lets a user act as a node, or get the login of another user. */
function givesOtherRights(operation: Operation, type: ResourceType): boolean {
  if (type === ResourceType.USER || type === ResourceType.DELEGATION_TOKEN) return true
  const { ALTER, ALTER_CONFIGS, CLUSTER_ACTION } = Operation
  const ofAdmins: readonly Operation[] = [ALTER, ALTER_CONFIGS, CLUSTER_ACTION]
  return type === ResourceType.CLUSTER && ofAdmins.includes(operation)
}

/** Permissions of one principal from one host, under one set of ACLs. */
export class Access {
  readonly acls: ReadonlyMap<string, Acl>
  readonly asksFor: Principal
  readonly #index: AclIndex
  readonly #isSuperUser: boolean
  readonly #rules: AuthorizerRules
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
    rules: AuthorizerRules,
  ) {
    this.acls = acls
    this.asksFor = principal
    this.#index = index
    this.#isSuperUser = isSuperUser
    this.#rules = rules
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
   * matches the resource, `allow.everyone.if.no.acl.found` decides. Ottla's own topics and groups
   * are only for nodes, and for ACLs whose name has the prefix that `guardOf` returns.
   */
  #decide(operation: Operation, resourceType: ResourceType, name: string): boolean {
    const { allowWithoutAcls, confinement, reservedTopic } = this.#rules
    if (resourceType === ResourceType.TOPIC && name === reservedTopic) {
      const isAdmin =
        this.mayOnCluster(Operation.ALTER) || this.mayOnCluster(Operation.CLUSTER_ACTION)
      if (!isAdmin) return false
    }
    const isBarred =
      resourceType === ResourceType.TOPIC &&
      operation !== Operation.DESCRIBE &&
      confinement?.topics.has(name) &&
      confinement.appliesTo(this.#principal)
    if (isBarred && !this.mayOnCluster(Operation.CLUSTER_ACTION)) return false
    const guard = guardOf(operation, resourceType, name)
    const isGuarded = guard !== undefined && !this.mayOnCluster(Operation.CLUSTER_ACTION)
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
    // Nodes without a login are anonymous, and a device is confined by the name of its login.
    const isDevice = this.asksFor.name !== ANONYMOUS.name && confinement?.appliesTo(this.#principal)
    const needsAcl = isGuarded || (isDevice === true && givesOtherRights(operation, resourceType))
    return allowed || (!covered && !needsAcl && allowWithoutAcls)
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
