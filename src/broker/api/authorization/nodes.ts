import { encodeControlResponse } from '#protocol'
import { Operation } from '../../../security/acls/acl.ts'
import { printPrincipal } from '../../../security/principal.ts'
import type { Call } from '../request-context.ts'
import { clusterGate, clusterRefused, type Gate } from './authorization.ts'

/**
 * Authorizes messages between nodes, which arrive only on listeners for nodes. Clients may share these listeners, so
 * ClusterAction is required even without authentication: a node can act on behalf of any principal.
 */
export const ottlaControlGate: Gate<'OttlaControl'> = (access, call, request, handle) =>
  access.mayOnCluster(Operation.CLUSTER_ACTION)
    ? handle(call, request)
    : { message: encodeControlResponse({ ...clusterRefused, errorMessage: refusalOf(call) }) }

/** Returns the error message, which the refused node shows to its operator. */
function refusalOf({ caller }: Call): string {
  return `super.users of the other node must name ${printPrincipal(caller.principal)}`
}

/** Authorizes DescribeCluster on controller listeners. */
export const controllerDescriptionGate = clusterGate<'DescribeCluster'>(Operation.ALTER, () => ({
  throttleTimeMs: 0,
  ...clusterRefused,
  clusterId: '',
  brokers: [],
}))
