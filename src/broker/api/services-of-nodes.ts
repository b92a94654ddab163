import { NODE } from '../../security/principal.ts'
import type { Caller } from './request-context.ts'

/** Reports whether the caller says that it is a service of a node. This must grant no rights. */
export function claimsToBeService({ principal, claimedIncarnationId }: Caller): boolean {
  return principal.type === NODE.type || claimedIncarnationId !== undefined
}
