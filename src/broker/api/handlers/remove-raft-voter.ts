import type { RemoveRaftVoterRequest } from '#protocol'
import type { Handler, RequestContext } from '../request-context.ts'
import { requireCluster } from '../required-cluster.ts'
import { outcomeOf } from '../responses.ts'

// RemoveRaftVoter v0
// Removes a controller from the voters (KIP-853). It continues to follow the metadata log while it
// runs.
export const removeRaftVoter: Handler<'RemoveRaftVoter'> = async (context, request) => ({
  throttleTimeMs: 0,
  ...(await outcomeOf(remove(context, request))),
})

async function remove(
  context: RequestContext,
  { clusterId, voterId, voterDirectoryId }: RemoveRaftVoterRequest,
): Promise<void> {
  requireCluster(context, clusterId)
  const voter = { id: voterId, directoryId: voterDirectoryId }
  await context.broker.quorum.removeVoter(voter, context.broker.config.get('request.timeout.ms'))
}
