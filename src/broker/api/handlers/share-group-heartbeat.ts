import { ErrorCode, KafkaError, type ShareGroupHeartbeatResponseDraft } from '#protocol'
import { topicPartitionsOf } from '../../group/assignment.ts'
import { clientHostOf } from '../client-host.ts'
import type { Handler } from '../request-context.ts'
import { requireFeature } from '../required-feature.ts'
import { errorFields } from '../responses.ts'
import { isOwnRequest } from '../services-of-nodes.ts'

// ShareGroupHeartbeat v1
// Joins or leaves a share group, keeps the member's session alive, and reports its subscription.
// The response has the member epoch and, if it has changed, the assignment (KIP-932).
export const shareGroupHeartbeat: Handler<'ShareGroupHeartbeat'> = async (
  context,
  { groupId, memberId, memberEpoch, rackId, subscribedTopicNames },
): Promise<ShareGroupHeartbeatResponseDraft> => {
  const { clientId, caller, broker } = context
  try {
    requireFeature(context, 'share.version')
    const { assignment, ...response } = await broker.groups.shares.heartbeat({
      groupId,
      memberId,
      memberEpoch,
      rackId,
      clientId: clientId ?? '',
      clientHost: clientHostOf(caller),
      subscribedTopicNames,
      isOwn: isOwnRequest(context),
    })
    return {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      ...response,
      assignment:
        assignment === undefined ? null : { topicPartitions: topicPartitionsOf(assignment) },
    }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return { throttleTimeMs: 0, ...errorFields(error), memberEpoch: 0, heartbeatIntervalMs: 0 }
  }
}
