import { encodeControlResponse } from '#protocol'
import { Operation } from '../../../security/acls/acl.ts'
import { printPrincipal } from '../../../security/principal.ts'
import type { RequestContext } from '../request-context.ts'
import { type Authorization, clusterAuthorization, clusterRefused } from './authorization.ts'

/**
 * Authorizes messages between nodes, which arrive only on listeners for nodes. Clients may share
 * these listeners, so ClusterAction is required even without authentication: a node can act on
 * behalf of any principal.
 */
export const ottlaControlAuthorization: Authorization<'OttlaControl'> = (
  access,
  context,
  request,
  handle,
) =>
  access.mayOnCluster(Operation.CLUSTER_ACTION)
    ? handle(context, request)
    : { message: encodeControlResponse({ ...clusterRefused, errorMessage: refusalOf(context) }) }

/** Returns the error message, which the refused node shows to its operator. */
function refusalOf({ caller }: RequestContext): string {
  return `super.users of the other node must name ${printPrincipal(caller.principal)}`
}

/** Authorizes DescribeCluster on controller listeners. */
export const controllerDescriptionAuthorization = clusterAuthorization<'DescribeCluster'>(
  Operation.ALTER,
  () => ({
    throttleTimeMs: 0,
    ...clusterRefused,
    clusterId: '',
    brokers: [],
  }),
)

export const durableOffsetsAuthorization = clusterAuthorization<'OttlaDurableOffsets'>(
  Operation.CLUSTER_ACTION,
  () => clusterRefused,
)
