import { ErrorCode, type FetchRequest, type FetchResponseDraft, ZERO_UUID } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { Operation, ResourceType } from '../../../security/acls/acl.ts'
import type { Access } from '../../../security/acls/authorizer.ts'
import { Fetch } from '../../replica/fetch/fetch.ts'
import type { MessageFormat } from '../../replica/fetch/fetch-options.ts'
import type { PartitionFetched } from '../../replica/fetch/fetch-response-builder.ts'
import type { FetchContext } from '../../replica/fetch/fetch-sessions.ts'
import type { PartitionFetch } from '../../replica/fetch/partition-fetch.ts'
import { lookUp } from '../../replica/fetch/read-partition.ts'
import { HERE } from '../../replica/fetch/read-replica.ts'
import type { FollowerIdentity } from '../../replica/replication.ts'
import { accessOf, splitByAccess, topicName } from '../authorization/authorization.ts'
import { decompressionLimits } from '../decompression-limits.ts'
import { departsFor } from '../departs-for.ts'
import { LeaderHints } from '../leader-hints.ts'
import { errorIfMissing } from '../missing-partitions.ts'
import { withFaults } from '../partition-faults.ts'
import { fetchRefusal } from '../release-refusals.ts'
import { knowsOfDamage, spacedIfFailing } from '../repeated-fetch-errors.ts'
import {
  CLOSE_CONNECTION,
  type Handler,
  type HandlerResult,
  type RequestContext,
} from '../request-context.ts'
import { claimsToBeService } from '../services-of-nodes.ts'

interface TopicFetched {
  readonly topic: string
  readonly topicId: string
  readonly partitions: PartitionFetched[]
}

const READ_COMMITTED = 1
/** The kernel takes a few large responses for a client that reads none. */
const FETCHES_OF_KNOWN_READER = 12
/** kafka-go stops at version 10, and takes a response without the expected records for an error. */
const FIRST_VERSION_THAT_MAY_BE_EMPTY = 11
const NONE_REFUSED: readonly PartitionFetch[] = []

/** Before this version, records are legacy messages: magic 0, or magic 1 in v2 and v3. */
const FIRST_VERSION_WITH_BATCHES = 4
const FIRST_VERSION_WITH_TIMESTAMPS = 2
const FIRST_VERSION_WITH_MAX_BYTES = 3

// Fetch v0–18
// Reads whole batches below the high watermark, or the last stable offset, from partitions in
// request order. Waits up to maxWaitMs for minBytes. The first batch of a response is complete even
// if it exceeds all limits.
// v0, v1: messages of magic 0. v2: magic 1. v3: limit for the whole response, no partial messages.
// v4: batches (KIP-98). v5: log start offset. v7: sessions (KIP-227). v9: leader epoch fencing
// (KIP-320). v11: rack, and a follower in the client's rack (KIP-392). v12: flexible, diverging
// epoch. v13: topic ids (KIP-516). v15: replica state, which brokers need to fetch as followers
// (KIP-903). v16: leader hints (KIP-951). v17, v18: fields for followers only.
export const fetch: Handler<'Fetch'> = (context, request) => {
  const byId = context.apiVersion >= 13
  const follower = followerOf(request, context)
  if (follower !== undefined) {
    context.caller.followerFetchedMs = context.broker.clock.monotonicMs()
    const refusal = context.broker.replicas.refusalOf(follower)
    if (refusal !== ErrorCode.NONE) return refuseReplica(request, refusal)
  }
  const access = accessOf(context)
  if (follower !== undefined && access?.mayOnCluster(Operation.CLUSTER_ACTION) === false) {
    return refuseReplica(request, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
  }
  const isInDoubt = follower === undefined && !context.broker.replicas.isInTouch
  const fetchContext = context.broker.fetchSessions.open(request, byId, {
    follower,
    access,
    isInDoubt,
  })
  const spaced = (result: HandlerResult<'Fetch'>) =>
    follower === undefined && typeof result === 'object'
      ? spacedIfFailing(context, request.maxWaitMs, result)
      : result
  if (typeof fetchContext === 'number') {
    return spaced({ throttleTimeMs: 0, errorCode: fetchContext, sessionId: 0, responses: [] })
  }
  if (follower !== undefined) context.usage?.exempt()
  context.caller.isFollower ||= follower !== undefined
  context.caller.fetchCount = (context.caller.fetchCount ?? 0) + 1
  const maxBytes = Math.min(
    Math.max(request.maxBytes, 0),
    context.broker.config.get('fetch.max.bytes'),
    context.usage?.maxFetchedBytes ?? Infinity,
  )
  const isClient = access !== undefined && follower === undefined
  const { allowed, refused } = isClient
    ? splitByAccess(fetchContext.targets, (target) => mayRead(context, access, target))
    : { allowed: fetchContext.targets, refused: NONE_REFUSED }
  if (context.broker.topicClients?.isWatching && follower === undefined) {
    const idle = fetchContext.session?.targets.filter(({ idleIn }) => idleIn !== undefined) ?? []
    const topics = [...allowed, ...idle].map(({ topic }) => topic)
    context.broker.topicClients.note(context, topics, byId)
  }
  const refusals = refused.map((target) => refusal(target, ErrorCode.TOPIC_AUTHORIZATION_FAILED))
  const targets = follower === undefined ? withoutMissing(context, allowed, refusals) : allowed
  const isService = claimsToBeService(context.caller)
  const reading = new Fetch(context.broker.replicas, context.broker.clock, targets, {
    maxWaitMs: follower === undefined ? waitMsOf(context, request.maxWaitMs) : request.maxWaitMs,
    minBytes: Math.min(request.minBytes, maxBytes),
    maxBytes,
    readCommitted: request.isolationLevel === READ_COMMITTED,
    follower,
    rackId: follower === undefined ? request.rackId : '',
    onlyNews: fetchContext.session !== undefined,
    // A fetch that may read none of its partitions is answered at once.
    session: refusals.length === fetchContext.session?.size ? undefined : fetchContext.session,
    isKnownReader: context.caller.fetchCount > FETCHES_OF_KNOWN_READER,
    isFirstFetch: context.caller.fetchCount === 1 && !isService,
    mayBeEmpty: context.apiVersion >= FIRST_VERSION_THAT_MAY_BE_EMPTY && !isService,
    knowsOfDamage: knowsOfDamage(context),
    sendsFiles: context.caller.sendsFiles,
    cutsLastBatch: follower === undefined && !departsFor(context, 'whole batches'),
    messages: context.apiVersion < FIRST_VERSION_WITH_BATCHES ? messagesFor(context) : undefined,
    refusal: withFaults(context, fetchRefusal(context, request)),
  })
  const fetched = reading.run(context.caller)
  const send = (read: PartitionFetched[] | undefined) =>
    spaced(respond(context, fetchContext, withRefusals(read, refusals)))
  return fetched instanceof Promise ? fetched.then(send) : send(fetched)
}

/** Our services wait as long as they ask, so that idle ones cost no processor time. */
function waitMsOf({ broker, caller }: RequestContext, askedMs: number): number {
  if (claimsToBeService(caller)) return askedMs
  return Math.min(askedMs, broker.config.get('ottla.fetch.max.wait.ms'))
}

/**
 * Reports whether the caller may read a partition. All partitions of a session are checked again
 * once ACLs have changed, or another principal uses it.
 */
function mayRead(
  context: RequestContext,
  access: Access,
  { byId, topic }: PartitionFetch,
): boolean {
  const name = byId ? topicName(context, topic) : topic
  return name === undefined || access.may(Operation.READ, ResourceType.TOPIC, name)
}

/** Returns the partitions that exist, and adds the others to `refusals`. */
function withoutMissing(
  context: RequestContext,
  targets: readonly PartitionFetch[],
  refusals: PartitionFetched[],
): PartitionFetch[] {
  return targets.filter((target) => {
    if (lookUp(context.broker.replicas, target) !== undefined) return true
    const errorCode = errorIfMissing(context, target.topic, target.byId, target.index)
    if (errorCode !== ErrorCode.NONE) refusals.push(refusal(target, errorCode))
    return errorCode === ErrorCode.NONE
  })
}

function refusal(target: PartitionFetch, errorCode: ErrorCode): PartitionFetched {
  return {
    target,
    partitionIndex: target.index,
    errorCode,
    highWatermark: -1,
    lastStableOffset: -1,
    logStartOffset: -1,
    cleanedOffset: -1,
    divergingEpoch: undefined,
    epochIds: undefined,
    currentLeader: undefined,
    preferredReadReplica: HERE,
    abortedTransactions: null,
    records: [],
  }
}

function withRefusals(
  fetched: PartitionFetched[] | undefined,
  refusals: readonly PartitionFetched[],
): PartitionFetched[] | undefined {
  return fetched === undefined || refusals.length === 0 ? fetched : [...refusals, ...fetched]
}

function respond(
  context: RequestContext,
  fetchContext: FetchContext,
  fetched: PartitionFetched[] | undefined,
): HandlerResult<'Fetch'> {
  if (fetched === undefined) return CLOSE_CONNECTION
  if (context.usage?.fetched(sizeOf(fetched)) === false) {
    // Records beyond the quota are not sent; the client fetches them again after the throttle time
    // (KIP-219).
    for (const { records } of fetched) bigBuffers.releaseAll(records)
    const { postponed: sessionId } = fetchContext
    return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, sessionId, responses: [] }
  }
  const sessionId = fetchContext.responded(fetched)
  const response: FetchResponseDraft = {
    throttleTimeMs: 0,
    errorCode: ErrorCode.NONE,
    sessionId,
    responses: groupedByTopic(fetched),
    takesDurableOffsets: context.broker.fetchSessions.find(sessionId)?.privileged === true,
  }
  if (context.apiVersion >= 16) return withLeaderHints(context, response, fetched)
  // Clients before v6 do not know KAFKA_STORAGE_ERROR.
  if (context.apiVersion < 6) {
    for (const partition of fetched) {
      if (partition.errorCode === ErrorCode.KAFKA_STORAGE_ERROR) {
        partition.errorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER
      }
    }
  }
  return response
}

function sizeOf(fetched: readonly PartitionFetched[]): number {
  let bytes = 0
  for (const { records } of fetched) for (const chunk of records) bytes += chunk.length
  return bytes
}

function messagesFor(context: RequestContext): MessageFormat {
  const { apiVersion, broker } = context
  return {
    magic: apiVersion < FIRST_VERSION_WITH_TIMESTAMPS ? 0 : 1,
    cuts: apiVersion < FIRST_VERSION_WITH_MAX_BYTES,
    refusesZstd: !departsFor(context, 'conversion for any old client'),
    limits: decompressionLimits(broker.config),
    conversions: broker.replicas.conversions,
  }
}

/**
 * Groups consecutive partitions of the same topic. A topic may appear several times, because
 * sessions reorder partitions.
 */
function groupedByTopic(fetched: readonly PartitionFetched[]): TopicFetched[] {
  const topics: TopicFetched[] = []
  let last: TopicFetched | undefined
  let lastName: string | undefined
  for (const partition of fetched) {
    const { topic, byId } = partition.target
    if (last === undefined || topic !== lastName) {
      last = { topic: byId ? '' : topic, topicId: byId ? topic : ZERO_UUID, partitions: [] }
      lastName = topic
      topics.push(last)
    }
    last.partitions.push(partition)
  }
  return topics
}

function withLeaderHints(
  context: RequestContext,
  response: FetchResponseDraft,
  fetched: readonly PartitionFetched[],
): FetchResponseDraft {
  const hints = new LeaderHints(context)
  for (const partition of fetched) {
    const { errorCode, target } = partition
    if (errorCode === ErrorCode.NONE) continue
    partition.currentLeader = hints.hint(errorCode, target.topic, target.byId, target.index)
  }
  return hints.endpoints.length === 0 ? response : { ...response, nodeEndpoints: hints.endpoints }
}

/**
 * Returns the follower that sends the request; undefined for consumers. Requests before v15 carry
 * no broker epoch, so their followers are rejected.
 */
function followerOf(
  { replicaId, replicaState }: FetchRequest,
  { caller }: RequestContext,
): FollowerIdentity | undefined {
  const sentAfterMs = caller.followerFetchedMs
  if (replicaId >= 0) return { brokerId: replicaId, brokerEpoch: -1, sentAfterMs }
  if (replicaState.replicaId < 0) return undefined
  return { brokerId: replicaState.replicaId, brokerEpoch: replicaState.replicaEpoch, sentAfterMs }
}

function refuseReplica(request: FetchRequest, errorCode: ErrorCode): FetchResponseDraft {
  return {
    throttleTimeMs: 0,
    errorCode,
    sessionId: 0,
    responses: request.topics.map(({ topic, topicId, partitions }) => ({
      topic,
      topicId,
      partitions: partitions.map(({ partition }) => ({
        partitionIndex: partition,
        errorCode,
        highWatermark: -1,
        records: [],
      })),
    })),
  }
}
