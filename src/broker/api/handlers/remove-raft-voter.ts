import type { RemoveRaftVoterRequest } from '#protocol'
import type { Call, Handler } from '../request-context.ts'
import { outcomeOf } from '../responses.ts'
import { requireCluster } from './add-raft-voter.ts'

// RemoveRaftVoter v0
// Removes a controller from the voters (KIP-853). It continues to follow the metadata log while it runs.
export const removeRaftVoter: Handler<'RemoveRaftVoter'> = async (call, request) => ({
  throttleTimeMs: 0,
  ...(await outcomeOf(remove(call, request))),
})

async function remove(
  call: Call,
  { clusterId, voterId, voterDirectoryId }: RemoveRaftVoterRequest,
): Promise<void> {
  requireCluster(call, clusterId)
  const voter = { id: voterId, directoryId: voterDirectoryId }
  await call.rooms.quorum.removeVoter(voter, call.rooms.config.get('request.timeout.ms'))
}
