import type { EndUser } from '../../http/listener-security.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../security/acls/acl.ts'
import { mayManageTopic } from '../../security/acls/topic-rights.ts'
import { StatusError } from './status.ts'

export type Right = keyof typeof Operation

/** For ACLs, subscriptions and snapshots are groups, with the names from `Names.inAcls`. */
type ResourceKind = 'TOPIC' | 'GROUP' | 'CLUSTER'

export function may(
  user: EndUser,
  right: Right,
  type: ResourceKind,
  name: string = CLUSTER_NAME,
): boolean {
  return user.may(Operation[right], ResourceType[type], name)
}

/** Throws PERMISSION_DENIED without the right. Call it before revealing if a resource exists. */
export function authorize(
  user: EndUser,
  right: Right,
  type: ResourceKind,
  name: string = CLUSTER_NAME,
): void {
  if (may(user, right, type, name)) return
  const resource = type === 'CLUSTER' ? 'the cluster' : `the ${type.toLowerCase()} ${name}`
  throw new StatusError(
    'PERMISSION_DENIED',
    `User not authorized to perform this action. It needs ${right} on ${resource}.`,
  )
}

/** Throws PERMISSION_DENIED unless the user may create a topic or a schema with this name. */
export function authorizeCreation(user: EndUser, name: string): void {
  if (!mayManageTopic(user, 'CREATE', name)) authorize(user, 'CREATE', 'TOPIC', name)
}
