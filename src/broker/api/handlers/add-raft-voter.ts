import { type AddRaftVoterRequest, ErrorCode, KafkaError } from '#protocol'
import type { Handler, RequestContext } from '../request-context.ts'
import { requireCluster } from '../required-cluster.ts'
import { outcomeOf } from '../responses.ts'

// AddRaftVoter v0–1
// Makes a controller that already follows the metadata log a voter (KIP-853), one at a time.
// v1: lets the client skip waiting for the commit. The response waits for it anyway.
export const addRaftVoter: Handler<'AddRaftVoter'> = async (context, request) => ({
  throttleTimeMs: 0,
  ...(await outcomeOf(add(context, request))),
})

async function add(
  context: RequestContext,
  { clusterId, timeoutMs, voterId, voterDirectoryId, listeners }: AddRaftVoterRequest,
): Promise<void> {
  requireCluster(context, clusterId)
  const names = context.broker.config.get('controller.listener.names')
  const endpoint = listeners.find(({ name }) => names.includes(name)) ?? listeners[0]
  if (endpoint === undefined) {
    throw new KafkaError(ErrorCode.INVALID_REQUEST, 'a voter needs a listener')
  }
  const voter = { id: voterId, directoryId: voterDirectoryId, endpoint }
  await context.broker.quorum.addVoter(voter, timeoutMs)
}
