import { type ApiName, ErrorCode, type Requests, type ResponseDrafts, ZERO_UUID } from '#protocol'
import { Operation, ResourceType } from '../../../security/acls/acl.ts'
import type { Access } from '../../../security/acls/authorizer.ts'
import { NODE } from '../../../security/principal.ts'
import { type ApiRow, type ApiTable, withRows } from '../api-row.ts'
import type { Handler, HandlerResult, RequestContext, ResponseOrNone } from '../request-context.ts'
import { onResponse } from '../responses.ts'

/**
 * Authorizes a request before its handler runs. An authorization removes items that the caller may
 * not access from the request or the response, and adds their errors, so the handler needs no
 * authorization code.
 */
export type Authorization<Name extends ApiName> = (
  access: Access,
  context: RequestContext,
  request: Requests[Name],
  handle: Handler<Name>,
) => HandlerResult<Name> | Promise<HandlerResult<Name>>

/** An authorization for all APIs whose requests and responses have the given fields. */
export type AuthorizationFor<RequestFields, ResponseFields> = <
  Request extends RequestFields,
  Response extends ResponseFields & object,
>(
  access: Access,
  context: RequestContext,
  request: Request,
  handle: (context: RequestContext, request: Request) => Answered<Response>,
) => Answered<Response>

/** The authorization of each API: `open` allows everyone, `inside` leaves it to the handler. */
export type Authorizations = { readonly [Name in ApiName]: Authorization<Name> | 'open' | 'inside' }

/** Returns the current permissions of the caller; undefined if everything is allowed. */
export function accessOf(context: Pick<RequestContext, 'broker' | 'caller'>): Access | undefined {
  const { broker, caller } = context
  return broker.authorizer?.accessOf(caller, broker.metadata.current.acls)
}

/** Reports whether a request comes from a service of this node or of another. */
export function isOfService(context: RequestContext): boolean {
  const { principal, claimedIncarnationId, mayBeNode } = context.caller
  if (principal.type === NODE.type) return true
  if (claimedIncarnationId === undefined || mayBeNode !== true) return false
  const brokers = [...context.broker.metadata.current.brokers.values()]
  return (
    brokers.some(({ incarnationId }) => incarnationId === claimedIncarnationId) &&
    accessOf(context)?.mayOnCluster(Operation.CLUSTER_ACTION) !== false
  )
}

/**
 * Returns a filter for topics that the caller may describe. It follows later ACL changes, and does
 * not keep the connection in memory.
 */
export function topicFilter({ broker, caller }: RequestContext): (topic: string) => boolean {
  const { authorizer, metadata } = broker
  if (authorizer === undefined) return () => true
  const { principal, remoteAddress } = caller
  const requester = { principal, remoteAddress }
  return (topic) =>
    authorizer.accessOf(requester, metadata.current.acls).may(Operation.DESCRIBE, TOPIC, topic)
}

/** Returns the APIs with each handler behind its authorization. */
export function authorizedApis(apis: ApiTable, authorizations: Authorizations): ApiTable {
  return withRows(apis, (name, row) => authorizedRow(row, authorizations[name]))
}

function authorizedRow<Name extends ApiName>(
  row: ApiRow<Name>,
  authorization: Authorization<Name> | 'open' | 'inside',
): ApiRow<Name> {
  if (typeof authorization === 'string') return row
  const { handle } = row
  return {
    ...row,
    handle: (context, request) => {
      const access = accessOf(context)
      return access === undefined
        ? handle(context, request)
        : authorization(access, context, request, handle)
    },
  }
}

type Answered<Response> = ResponseOrNone<Response> | Promise<ResponseOrNone<Response>>

/** Applies `change` to a response once it is there, unless the handler gives no response. */
export function mapResponse<Response extends object>(
  reply: Answered<Response>,
  change: (response: Response) => ResponseOrNone<Response>,
): Answered<Response> {
  return onResponse(reply, (given) => (typeof given === 'symbol' ? given : change(given)))
}

/** Returns an authorization that requires an operation on the cluster, or else calls `refuse`. */
export function clusterAuthorization<Name extends ApiName>(
  operation: Operation,
  refuse: (request: Requests[Name], context: RequestContext) => ResponseDrafts[Name],
): Authorization<Name> {
  return (access, context, request, handle) =>
    access.mayOnCluster(operation) ? handle(context, request) : refuse(request, context)
}

/** Divides the items of a request by what the caller may access. */
export function splitByAccess<Item>(
  items: readonly Item[],
  isAllowed: (item: Item) => boolean,
): { readonly allowed: Item[]; readonly refused: Item[] } {
  const allowed: Item[] = []
  const refused: Item[] = []
  for (const item of items) (isAllowed(item) ? allowed : refused).push(item)
  return { allowed, refused }
}

/** Returns the name of a topic, which ACLs refer to, or undefined if no topic has this id. */
export function topicName(context: RequestContext, topicId: string): string | undefined {
  return context.broker.metadata.current.topicsById.get(topicId)?.name
}

interface NamedOrId {
  readonly name?: string | undefined
  readonly topicId?: string | undefined
}

/**
 * Returns a filter for topics on which the caller has a permission. Requests contain topic ids from
 * version `firstById` on.
 */
export function allowedTopics(
  access: Access,
  context: RequestContext,
  operation: Operation,
  firstById: number,
): (topic: NamedOrId) => boolean {
  const byId = context.apiVersion >= firstById
  return ({ name = '', topicId = ZERO_UUID }) => {
    const topic = byId ? topicName(context, topicId) : name
    return topic === undefined || access.may(operation, TOPIC, topic)
  }
}

/** Returns the allowed operations among `all`, as a bit field (KIP-430). */
export function allowedOperations(
  access: Access,
  resourceType: ResourceType,
  name: string,
  all: number,
): number {
  let operations = 0
  for (let operation = 0; operation < 31; operation++) {
    const bit = 1 << operation
    // The bits of `all` are operation codes.
    if ((all & bit) !== 0 && access.may(operation as Operation, resourceType, name)) {
      operations |= bit
    }
  }
  return operations
}

export const clusterRefused = {
  errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  errorMessage: 'Cluster authorization failed.',
} as const
export const topicRefused = {
  errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  errorMessage: 'Topic authorization failed.',
} as const
export const groupRefused = {
  errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED,
  errorMessage: 'Group authorization failed.',
} as const
export const transactionRefused = {
  errorCode: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  errorMessage: 'Transactional Id authorization failed.',
} as const

export const { TOPIC, GROUP, TRANSACTIONAL_ID } = ResourceType
