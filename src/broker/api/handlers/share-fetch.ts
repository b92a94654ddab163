import {
  ErrorCode,
  KafkaError,
  type ShareFetchRequest,
  type ShareFetchResponseDraft,
  type ShareFetchResponsePartitionDataDraft,
} from '#protocol'
import { Operation } from '../../../security/acls/acl.ts'
import type { AcquiredRange } from '../../share/delivery.ts'
import type { FetchResponse } from '../../share/share-partition-manager.ts'
import { accessOf, GROUP, groupRefused, TOPIC, topicName } from '../authorization/authorization.ts'
import { departsFor } from '../departs-for.ts'
import { LeaderHints, NO_HINT } from '../leader-hints.ts'
import { errorIfMissing } from '../missing-partitions.ts'
import { faultById } from '../partition-faults.ts'
import { requireShareMemberId } from '../release-refusals.ts'
import { spacedIfFailing } from '../repeated-fetch-errors.ts'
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
  const response = await respond(context, request)
  if (response === undefined) return CLOSE_CONNECTION
  return spacedIfFailing(context, request.maxWaitMs, response)
}

async function respond(
  context: RequestContext,
  request: ShareFetchRequest,
): Promise<ShareFetchResponseDraft | undefined> {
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
    requireShareMemberId(context, request.memberId)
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
        faultOf: (id) => faultById(context, id),
        errorIfMissing: ({ topicId, partition }) =>
          errorIfMissing(context, topicId, true, partition),
      },
      context.caller,
    )
    if (response === undefined) return undefined
    const chunks = response.taken.flatMap(({ records }) => records)
    context.usage?.acquired(chunks.reduce((sum, { length }) => sum + length, 0))
    const isBare = departsFor(context, 'bare share fetches')
    return {
      errorCode: ErrorCode.NONE,
      ...common,
      ...partitionResponses(
        new LeaderHints(context),
        isBare ? response : filled(response, request),
      ),
    }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    if (error.code === ErrorCode.SHARE_SESSION_LIMIT_REACHED) {
      // The error is delayed, because the client would otherwise retry at once.
      await pause(context, request.maxWaitMs)
    }
    const unset = departsFor(context, 'fields beside an error')
      ? {}
      : { acquisitionLockTimeoutMs: 0 }
    return { ...common, ...unset, ...errorFields(error), responses: [], nodeEndpoints: [] }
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

/** Returns the response in Kafka's form: with all partitions of the request, and longer ranges. */
function filled({ acknowledged, taken }: FetchResponse, request: ShareFetchRequest): FetchResponse {
  const empty = { errorCode: ErrorCode.NONE, errorMessage: null, records: [], acquired: [] }
  const plain = acknowledgementsIn(request.topics).filter(({ batches }) => batches.length === 0)
  const named = plain.map(({ topicId, partition }) => ({
    key: { groupId: request.groupId ?? '', topicId, partition },
    ...empty,
  }))
  const joined = taken.map((one) => ({ ...one, acquired: merged(one.acquired, request.batchSize) }))
  return { acknowledged, taken: [...named, ...joined] }
}

/** Joins adjacent ranges with the same delivery count until they have `batchSize` records. */
function merged(ranges: readonly AcquiredRange[], batchSize: number): AcquiredRange[] {
  const joined: AcquiredRange[] = []
  for (const range of ranges) {
    const last = joined.at(-1)
    const continues =
      last?.lastOffset === range.firstOffset - 1 &&
      last.deliveryCount === range.deliveryCount &&
      range.firstOffset - last.firstOffset < batchSize
    if (continues) joined[joined.length - 1] = { ...last, lastOffset: range.lastOffset }
    else joined.push(range)
  }
  return joined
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
    const partitions = topics.getOrInsertComputed(topicId, () => new Map())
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
