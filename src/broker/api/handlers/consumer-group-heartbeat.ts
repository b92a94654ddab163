import { type ConsumerGroupHeartbeatResponseDraft, ErrorCode, KafkaError } from '#protocol'
import { assignmentOf, topicPartitionsOf } from '../../group/assignment.ts'
import { LEAVES } from '../../group/consumer/consumer-requests.ts'
import { topicFilter } from '../authorization/authorization.ts'
import { clientHostOf } from '../client-host.ts'
import { hasLeft, leaveOnDisconnect } from '../leave-on-disconnect.ts'
import { isLibrdkafka } from '../librdkafka.ts'
import type { Handler } from '../request-context.ts'
import { requireFeature } from '../required-feature.ts'
import { errorFields } from '../responses.ts'

// ConsumerGroupHeartbeat v0–1
// Joins or leaves a consumer group, keeps the member's session alive, and reports its subscription
// and the partitions it owns. The response has the member epoch and, until the member reports it,
// the assignment (KIP-848).
// v1: subscription by regular expression; the client generates the member id (KIP-1082).
export const consumerGroupHeartbeat: Handler<'ConsumerGroupHeartbeat'> = async (
  context,
  request,
): Promise<ConsumerGroupHeartbeatResponseDraft> => {
  const { apiVersion, clientId, caller, broker } = context
  const { topicPartitions } = request
  const needsId = apiVersion === 0 && request.memberEpoch === 0 && request.memberId === ''
  try {
    requireFeature(context, 'group.version')
    const response = await broker.groups.consumerHeartbeat({
      groupId: request.groupId,
      memberId: needsId ? broker.groups.newMemberId() : request.memberId,
      memberEpoch: request.memberEpoch,
      instanceId: request.instanceId,
      rackId: request.rackId,
      clientId: clientId ?? '',
      clientHost: clientHostOf(caller),
      rebalanceTimeoutMs: request.rebalanceTimeoutMs,
      subscribedTopicNames: request.subscribedTopicNames,
      subscribedTopicRegex: request.subscribedTopicRegex,
      serverAssignor: request.serverAssignor,
      owned: topicPartitions === null ? undefined : assignmentOf(topicPartitions),
      timesOutAtInterval: isLibrdkafka(caller),
      maySee: topicFilter(context),
    })
    const { memberId, memberEpoch, heartbeatIntervalMs, assignment } = response
    if (request.memberEpoch === 0 && request.instanceId === null) {
      leaveOnDisconnect(context, request.groupId, memberId)
    } else if (request.memberEpoch === LEAVES) hasLeft(context, memberId)
    return {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      memberId,
      memberEpoch,
      heartbeatIntervalMs,
      assignment:
        assignment === undefined ? null : { topicPartitions: topicPartitionsOf(assignment) },
    }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return { throttleTimeMs: 0, ...errorFields(error), memberEpoch: 0, heartbeatIntervalMs: 0 }
  }
}
