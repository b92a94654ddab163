import {
  ErrorCode,
  KafkaError,
  type ShareFetchResponseDraft,
  type ShareFetchResponsePartitionDataDraft,
} from '#protocol'
import { getOrMake } from '../../../base/get-or-make.ts'
import { Operation } from '../../../security/acls/acl.ts'
import type { FetchResponse } from '../../share/share-partition-manager.ts'
import { accessOf, GROUP, groupRefused, TOPIC, topicName } from '../authorization/authorization.ts'
import { LeaderHints, NO_HINT } from '../leader-hints.ts'
import { CLOSE_CONNECTION, type Handler, type RequestContext } from '../request-context.ts'
import { requireFeature } from '../required-feature.ts'
import { errorFields } from '../responses.ts'
import { acknowledgementsIn } from '../share-acknowledgements.ts'

type PartitionDraft = ShareFetchResponsePartitionDataDraft

/** The ShareAcquireMode that asks for an exact record limit, not whole batches (KIP-1206). */
const RECORD_LIMIT = 1

// ShareFetch v1–2
// Processes acknowledgements, then acquires records for a member of a share group from the
// partitions of its session (KIP-932). Waits up to maxWaitMs for the first record; a minBytes above
// 1 has no further effect. batchSize is only a hint, and not used.
// v2: exact record limit (KIP-1206), acknowledgements that renew the acquisition lock (KIP-1222).
export const shareFetch: Handler<'ShareFetch'> = async (context, request) => {
  const { sharePartitionManager } = context.broker
  const groupId = request.groupId ?? ''
  const acquisitionLockTimeoutMs =
    sharePartitionManager.configOf(groupId)['share.record.lock.duration.ms']
  const common = { throttleTimeMs: 0, acquisitionLockTimeoutMs }
  const access = accessOf(context)
  const mayRead = (topicId: string) => {
    const name = topicName(context, topicId)
    return name === undefined || access?.may(Operation.READ, TOPIC, name) !== false
  }
  if (access?.may(Operation.READ, GROUP, groupId) === false) {
    return { ...common, ...groupRefused, responses: [], nodeEndpoints: [] }
  }
  try {
    requireFeature(context, 'share.version')
    const response = await sharePartitionManager.fetch(
      {
        groupId,
        memberId: request.memberId ?? '',
        epoch: request.shareSessionEpoch,
        partitions: acknowledgementsIn(request.topics),
        forgotten: request.forgottenTopicsData.flatMap(({ topicId, partitions }) =>
          partitions.map((partition) => ({ topicId, partition })),
        ),
        maxWaitMs: request.maxWaitMs,
        maxBytes: request.maxBytes,
        maxRecords: request.isRenewAck ? 0 : request.maxRecords,
        isStrict: request.shareAcquireMode === RECORD_LIMIT,
        mayRead,
      },
      context.caller,
    )
    if (response === undefined) return CLOSE_CONNECTION
    const chunks = response.taken.flatMap(({ records }) => records)
    context.usage?.acquired(chunks.reduce((sum, { length }) => sum + length, 0))
    return {
      errorCode: ErrorCode.NONE,
      ...common,
      ...partitionResponses(new LeaderHints(context), response),
    }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    if (error.code === ErrorCode.SHARE_SESSION_LIMIT_REACHED) {
      // The error is delayed, because the client would otherwise retry at once.
      await pause(context, request.maxWaitMs)
    }
    return { ...common, ...errorFields(error), responses: [], nodeEndpoints: [] }
  }
}

/** Waits for a time set by the client, or until the connection closes. */
function pause({ caller, broker }: RequestContext, ms: number): Promise<void> {
  return new Promise((resolve) => {
    const timer = broker.clock.after(ms, () => {
      forgetCaller()
      resolve()
    })
    const forgetCaller = caller.onClose(() => {
      timer.cancel()
      resolve()
    })
  })
}

const NOTHING = {
  errorCode: ErrorCode.NONE,
  acknowledgeErrorCode: ErrorCode.NONE,
  currentLeader: NO_HINT,
  records: [],
  acquiredRecords: [],
}

function partitionResponses(
  hints: LeaderHints,
  { acknowledged, taken }: FetchResponse,
): Pick<ShareFetchResponseDraft, 'responses' | 'nodeEndpoints'> {
  const topics = new Map<string, Map<number, PartitionDraft>>()
  const put = (topicId: string, partitionIndex: number, draft: Partial<PartitionDraft>) => {
    const partitions = getOrMake(topics, topicId, () => new Map())
    const known = partitions.get(partitionIndex) ?? { ...NOTHING, partitionIndex }
    partitions.set(partitionIndex, { ...known, ...draft })
  }
  for (const { topicId, partition, errorCode, errorMessage } of acknowledged) {
    put(topicId, partition, {
      acknowledgeErrorCode: errorCode,
      acknowledgeErrorMessage: errorMessage,
      currentLeader: hints.hint(errorCode, topicId, true, partition) ?? NO_HINT,
    })
  }
  for (const { key, errorCode, errorMessage, records, acquired } of taken) {
    const { topicId, partition } = key
    const currentLeader = hints.hint(errorCode, topicId, true, partition) ?? NO_HINT
    const fetched = { errorCode, errorMessage, records, acquiredRecords: acquired, currentLeader }
    put(topicId, partition, fetched)
  }
  const responses = [...topics].map(([topicId, partitions]) => ({
    topicId,
    partitions: [...partitions.values()],
  }))
  return { responses, nodeEndpoints: hints.endpoints }
}
