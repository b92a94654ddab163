import { NODE } from '../../security/principal.ts'
import { isSentByNode } from '../replica/partition-leaders.ts'
import type { Caller, RequestContext } from './request-context.ts'

/** Reports whether the caller says that it is a service of a node. This must grant no rights. */
export function claimsToBeService({ principal, claimedIncarnationId }: Caller): boolean {
  return principal.type === NODE.type || claimedIncarnationId !== undefined
}

/** The client id of the library's own requests, which bypass fault rules and the recorder. */
export const OWN_CLIENT_ID = '__ottla-library'

/** Reports whether a request says that it is of a node, a service or the library. */
export function isOwnRequest({ caller, clientId }: RequestContext): boolean {
  return claimsToBeService(caller) || isSentByNode(clientId) || clientId === OWN_CLIENT_ID
}
