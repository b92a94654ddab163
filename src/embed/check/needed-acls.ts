import type { ApiName, Requests } from '#protocol'
import { type Authorization, accessOf } from '../../broker/api/authorization/authorization.ts'
import { authorizations } from '../../broker/api/authorization/table.ts'
import {
  type BrokerContext,
  CLOSE_CONNECTION,
  type HandlerResult,
  type RequestContext,
} from '../../broker/api/request-context.ts'
import { isListedAsInternal } from '../../config/internal-topics.ts'
import {
  type Acl,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  speaksOf,
  WILDCARD,
} from '../../security/acls/acl.ts'
import { AclIndex } from '../../security/acls/acl-index.ts'
import { Access, Authorizer, type Requester } from '../../security/acls/authorizer.ts'
import { mayManageTopic } from '../../security/acls/topic-rights.ts'
import { printPrincipal } from '../../security/principal.ts'
import type { NeededAcl } from '../contract/findings.ts'
import { beforeRandomPart } from './names.ts'
import { LimitedMap, type OnResponse, type RuleHost } from './rule.ts'

const { TOPIC, CLUSTER } = ResourceType
const RULES = { superUsers: '', allowWithoutAcls: false }
const [NO_ACLS, NO_INDEX] = [new Map<string, Acl>(), new AclIndex([])]
/** The APIs whose responses list all that the caller may describe. */
const LISTINGS: ReadonlySet<ApiName> = new Set(['Metadata', 'ListGroups', 'ListTransactions'])

type Decide = (operation: Operation, type: ResourceType, name: string) => boolean

/** Permissions that a function decides, which thereby learns what the broker asks for. */
class AskedAccess extends Access {
  override readonly may: Decide

  constructor(requester: Requester, decide: Decide) {
    super(requester, NO_ACLS, NO_INDEX, false, RULES)
    this.may = decide
  }
}

class AskedAuthorizer extends Authorizer {
  override readonly accessOf: Authorizer['accessOf']

  constructor(accessOf: Authorizer['accessOf']) {
    super(RULES)
    this.accessOf = accessOf
  }
}

/** Learns which ACLs the clients need, by noting what the broker's own authorization asks for. */
export class NeededAcls {
  readonly #host: RuleHost
  readonly #asked: LimitedMap<Acl & { isOnlyListed: boolean }>
  readonly #brokers = new WeakMap<BrokerContext, BrokerContext>()

  constructor(host: RuleHost) {
    this.#host = host
    this.#asked = new LimitedMap(host, 'ACLs')
  }

  /** Runs the authorization of a request once more, on the side, with the response that it got. */
  watch<Name extends ApiName>(
    api: Name,
    context: RequestContext,
    request: Requests[Name],
    onResponse: OnResponse<Name>,
  ): void {
    const authorization: Authorization<Name> | string = authorizations[api]
    if (typeof authorization === 'string') return
    const [real, { caller }] = [accessOf(context), context]
    const isAll =
      api === 'DescribeTopicPartitions' && 'topics' in request && !request.topics?.length
    let isAnswered = false
    const access = new AskedAccess(caller, (operation, type, name) => {
      // In a response, all else only fills in the operations that the caller could perform.
      if (isAnswered && (operation !== Operation.DESCRIBE || type === CLUSTER)) return true
      // A refusal of these makes the authorization ask for the narrower alternative.
      const isWide = operation === Operation.CLUSTER_ACTION || api === 'ListGroups'
      if (type === CLUSTER && isWide) return false
      const isIdempotence = operation === Operation.IDEMPOTENT_WRITE
      if (!isAnswered && !isIdempotence && !allows(real, operation, type, name)) return false
      this.#note(caller, operation, type, name, isAll || (isAnswered && LISTINGS.has(api)))
      return true
    })
    const { promise: answered, resolve: answer } = Promise.withResolvers<HandlerResult<Name>>()
    const result = authorization(access, context, request, () => answered)
    if (result === answered || !(result instanceof Promise)) return
    onResponse((response) => {
      isAnswered = true
      answer(response ?? CLOSE_CONNECTION)
      this.#host.inBackground(result)
    })
  }

  /** Reports whether the handler of the API asks for permissions itself. */
  static asksItself(api: ApiName): boolean {
    return authorizations[api] === 'inside' || api === 'StreamsGroupHeartbeat'
  }

  /** Returns a context in which the broker decides as always, and notes what it allows. */
  noting(context: RequestContext): RequestContext {
    const { broker } = context
    const accessOf: Authorizer['accessOf'] = (requester, acls) => {
      const real = broker.authorizer?.accessOf(requester, acls)
      return new AskedAccess(requester, (operation, type, name) => {
        const isAllowed = allows(real, operation, type, name)
        if (isAllowed) this.#host.guarded(() => this.#note(requester, operation, type, name, false))
        return isAllowed
      })
    }
    const make = () => ({ ...broker, authorizer: new AskedAuthorizer(accessOf) })
    return { ...context, broker: this.#brokers.getOrInsertComputed(broker, make) }
  }

  #note(who: Requester, operation: Operation, type: ResourceType, name: string, isListed: boolean) {
    if (isListed && type === TOPIC && isListedAsInternal(name)) return
    const principal = printPrincipal(who.principal)
    const key = `${operation} ${type} ${principal.length} ${principal}${name}`
    const acl = this.#asked.obtain(key, () => {
      const prefix = type === CLUSTER ? undefined : beforeRandomPart(name)
      const patternType = prefix === undefined ? PatternType.LITERAL : PatternType.PREFIXED
      const allowed = { principal, host: WILDCARD, operation, permissionType: Permission.ALLOW }
      return {
        resourceType: type,
        resourceName: prefix ?? name,
        patternType,
        isOnlyListed: true,
        ...allowed,
      }
    })
    if (acl !== undefined) acl.isOnlyListed &&= isListed
  }

  /** Returns the ACLs without those that others imply, sorted. */
  least(): NeededAcl[] {
    const least: NeededAcl[] = []
    for (const [principal, all] of Map.groupBy([...this.#asked.values()], (acl) => acl.principal)) {
      const ranked = all.toSorted((one, other) => rankOf(one) - rankOf(other))
      const writes = all.some(
        (acl) => acl.resourceType === TOPIC && acl.operation === Operation.WRITE,
      )
      const prefixed: Acl[] = []
      const literal = new Map<string, Acl[]>()
      for (const acl of ranked) {
        const { resourceType, resourceName, isOnlyListed } = acl
        const isLiteral = acl.patternType === PatternType.LITERAL
        const same = literal.getOrInsertComputed(resourceName, () => [])
        const wider = prefixed.filter((each) => resourceName.startsWith(each.resourceName))
        const implies = (each: Acl) =>
          each.resourceType === resourceType && speaksOf(each, acl.operation as Operation)
        if (wider.some(implies) || (isLiteral && same.some(implies))) continue
        // Write on any topic allows idempotence (KIP-679).
        if (acl.operation === Operation.IDEMPOTENT_WRITE && writes) continue
        ;(isLiteral ? same : prefixed).push(acl)
        least.push({
          principal,
          resourceType: nameOf(ResourceType, resourceType),
          resourceName,
          patternType: isLiteral ? 'LITERAL' : 'PREFIXED',
          operation: nameOf(Operation, acl.operation),
          isOnlyListed,
        })
      }
    }
    const textOf = (acl: NeededAcl) => Object.values(acl).join('\n')
    return least.sort((one, other) => (textOf(one) < textOf(other) ? -1 : 1))
  }
}

/** Reports whether the configured authorizer, if any, allows it. What it refuses is not needed. */
function allows(real: Access | undefined, operation: Operation, type: ResourceType, name: string) {
  if (real === undefined) return true
  if (type === TOPIC && operation === Operation.CREATE) return mayManageTopic(real, 'CREATE', name)
  if (type === TOPIC && operation === Operation.DELETE) return mayManageTopic(real, 'DELETE', name)
  return real.may(operation, type, name)
}

/** Orders ACLs so that each comes after all that may imply it. */
function rankOf({
  operation,
  patternType,
  resourceName,
  isOnlyListed,
}: Acl & { isOnlyListed: boolean }): number {
  const isImplied = operation === Operation.DESCRIBE || operation === Operation.DESCRIBE_CONFIGS
  const narrowness = patternType === PatternType.PREFIXED ? resourceName.length : 2 ** 16
  return Number(isImplied) * 2 ** 18 + narrowness * 2 + Number(isOnlyListed)
}

function nameOf(codes: Readonly<Record<string, number>>, code: number): string {
  return Object.keys(codes).find((name) => codes[name] === code) ?? 'UNKNOWN'
}
