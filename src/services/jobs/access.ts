import type { EndUser } from '../../http/listener-security.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../security/acls/acl.ts'
import { printPrincipal } from '../../security/principal.ts'
import type { Job } from './job.ts'

/** A job is visible to its owner, and to users who may describe the cluster's configs. */
export function maySee(user: EndUser, job: Job): boolean {
  return isOwner(user, job) || mayOnCluster(user, Operation.DESCRIBE_CONFIGS)
}

export function mayChange(user: EndUser, job: Job): boolean {
  return isOwner(user, job) || mayChangeAll(user)
}

export function mayChangeAll(user: EndUser): boolean {
  return mayOnCluster(user, Operation.ALTER_CONFIGS)
}

export function isOwner({ principal }: EndUser, { creator }: Job): boolean {
  return creator !== null && printPrincipal(creator.principal) === printPrincipal(principal)
}

function mayOnCluster(user: EndUser, operation: Operation): boolean {
  return user.may(operation, ResourceType.CLUSTER, CLUSTER_NAME)
}
