import { ErrorCode, KafkaError, type ShareAcknowledgeResponseDraft } from '#protocol'
import { departsFor } from '../departs-for.ts'
import { LeaderHints, NO_HINT } from '../leader-hints.ts'
import { faultById } from '../partition-faults.ts'
import { requireShareMemberId } from '../release-refusals.ts'
import type { Handler } from '../request-context.ts'
import { requireFeature } from '../required-feature.ts'
import { errorFields } from '../responses.ts'
import { acknowledgementsIn } from '../share-acknowledgements.ts'

// ShareAcknowledge v1–2
// Acknowledges records acquired by a member of a share group (KIP-932). The response is sent once
// the acknowledgements are stored.
// v2: acknowledgements that renew the acquisition lock (KIP-1222).
export const shareAcknowledge: Handler<'ShareAcknowledge'> = async (
  context,
  request,
): Promise<ShareAcknowledgeResponseDraft> => {
  const { sharePartitionManager } = context.broker
  const groupId = request.groupId ?? ''
  const acquisitionLockTimeoutMs =
    sharePartitionManager.configOf(groupId)['share.record.lock.duration.ms']
  const common = { throttleTimeMs: 0, acquisitionLockTimeoutMs }
  try {
    requireFeature(context, 'share.version')
    requireShareMemberId(context, request.memberId)
    const acknowledged = await sharePartitionManager.acknowledge({
      groupId,
      memberId: request.memberId ?? '',
      epoch: request.shareSessionEpoch,
      partitions: acknowledgementsIn(request.topics),
      faultOf: (id) => faultById(context, id),
    })
    const hints = new LeaderHints(context)
    const byTopic = Map.groupBy(acknowledged, ({ topicId }) => topicId)
    const responses = [...byTopic].map(([topicId, partitions]) => ({
      topicId,
      partitions: partitions.map(({ partition, errorCode, errorMessage }) => {
        const currentLeader = hints.hint(errorCode, topicId, true, partition) ?? NO_HINT
        return { partitionIndex: partition, errorCode, errorMessage, currentLeader }
      }),
    }))
    return { ...common, errorCode: ErrorCode.NONE, responses, nodeEndpoints: hints.endpoints }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    const unset = departsFor(context, 'fields beside an error')
      ? {}
      : { acquisitionLockTimeoutMs: 0 }
    return { ...common, ...unset, ...errorFields(error), responses: [], nodeEndpoints: [] }
  }
}
