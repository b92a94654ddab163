import { ErrorCode } from '#protocol'
import { type Handler, NO_RESPONSE } from '../request-context.ts'

// OttlaDurableOffsets v0
// Raises the durable offsets of a follower's fetch session, whose Fetch may be waiting on the same
// connection. Only a refusal is answered, which ends the follower's connection and session. Offsets
// that do not fit the session are ignored, since the next Fetch tells the follower why.
export const ottlaDurableOffsets: Handler<'OttlaDurableOffsets'> = ({ broker, usage }, request) => {
  usage?.exempt()
  const follower = { brokerId: request.replicaId, brokerEpoch: request.replicaEpoch }
  const session = broker.fetchSessions.find(request.sessionId)
  if (!session?.privileged) return { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND }
  if (broker.replicas.refusalOf(follower) !== ErrorCode.NONE) return NO_RESPONSE
  for (const { topicId, partitions } of request.topics) {
    for (const { partition, durableOffset } of partitions) {
      session.find(topicId, partition)?.synced(follower, durableOffset)
    }
  }
  return NO_RESPONSE
}
