// Notes where each connection fetches, with or without a group, and who writes to which topic.
import { ErrorCode, type FetchRequest, type ResponseDrafts } from '#protocol'
import { partitionName } from '../../base/partition-key.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import type { TopicImage } from '../../broker/metadata/image.ts'
import { targetsOf } from '../../broker/replica/fetch/fetch-session.ts'
import { topicOf, type Watch, type Watches } from '../check/rule.ts'
import { isUserTopic } from '../view/topics.ts'
import type { FetchPosition, KnownConsumers, KnownFetcher, KnownMember } from './known-consumers.ts'
import { IDLE_GAP_MS, isOfGroup } from './verdicts.ts'

const FIRST_VERSION_WITH_IDS = 13
/** The default wait of kafkajs. A longer one does not excuse a longer silence. */
const LONGEST_FETCH_MS = 5_000

export function fetchWatches(known: KnownConsumers): Watches {
  const acknowledge: Watch<'ShareFetch' | 'ShareAcknowledge'> = ({ broker }, { topics }) => {
    for (const { topicId, partitions } of topics) {
      if (!partitions.some((it) => it.acknowledgementBatches.length > 0)) continue
      known.workedAtMs.set(topicOf(broker, undefined, topicId)?.name ?? '', known.nowMs)
    }
  }
  return {
    Fetch: (...call) => noteFetch(known, ...call),
    ShareFetch(context, request, onResponse) {
      acknowledge(context, request, () => {})
      onResponse((response) => noteAcquired(known, context, request.groupId ?? '', response))
    },
    ShareAcknowledge: acknowledge,
    Produce: ({ broker, clientId }, { topicData }) => {
      for (const { name, topicId } of topicData) {
        const topic = topicOf(broker, name, topicId)?.name
        if (topic) known.writes.set(topic, { clientId: clientId ?? '', atMs: known.nowMs })
      }
    },
  }
}

function noteFetch(
  known: KnownConsumers,
  ...[context, request, onResponse]: Parameters<Watch<'Fetch'>>
): void {
  const { broker } = context
  const { nowMs } = known
  const fetcher = known.fetcherOf(context)
  const client = known.clients.get(fetcher.clientId)
  const limitMs = Math.min(broker.config.get('ottla.fetch.max.wait.ms'), LONGEST_FETCH_MS)
  if (client) client.lastFetch = { atMs: nowMs, waitMs: Math.min(request.maxWaitMs, limitMs) }
  const positionIn = (topic: string | undefined, topicId: string | undefined, index = 0) =>
    fetcher.positions.get(partitionName(topicOf(broker, topic, topicId)?.name ?? '', index))
  const hasPaused = fetcher.mayPauseForHandler && nowMs > fetcher.answeredAtMs + IDLE_GAP_MS
  if (hasPaused) fetcher.mayPauseForHandler = false
  for (const position of fetcher.positions.values()) {
    if (hasPaused && position.hasWorked) known.workedAtMs.set(position.topic, nowMs)
    position.isAsked = false
  }
  for (const { topic: nameOrId, index, fetchOffset } of askedIn(context, request)) {
    const topic = topicOf(broker, nameOrId, nameOrId)
    if (topic === undefined || !isUserTopic(broker.config, topic.name)) continue
    const log = broker.replicas.find(topic.topicId, true, index)?.log
    const position = positionOf(known, fetcher, topic, index)
    const isInRange = log && log.logStartOffset <= fetchOffset && fetchOffset <= log.logEndOffset
    if (position.offset !== fetchOffset) position.hasGotRecords = false
    if (isInRange) position.firstOffset ??= fetchOffset
    if (isInRange) position.awaitedSinceMs = undefined
    // Unlike other errors, a lack of permission is answered only at the end of the fetch's wait.
    if (position.errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
      position.errorCode = isInRange ? ErrorCode.NONE : ErrorCode.OFFSET_OUT_OF_RANGE
    }
    Object.assign(position, { offset: fetchOffset, isAsked: true, askedAtMs: nowMs })
  }
  for (const { topic, topicId, partitions } of request.forgottenTopicsData) {
    const forgotten = partitions.flatMap((index) => positionIn(topic, topicId, index) ?? [])
    for (const position of forgotten) position.isAsked = false
  }
  fetcher.openFetches++
  onResponse((response) => {
    fetcher.openFetches--
    fetcher.answeredAtMs = known.nowMs
    for (const { topic, topicId, partitions = [] } of response?.responses ?? []) {
      for (const { partitionIndex, errorCode, records, highWatermark = 0 } of partitions) {
        const position = positionIn(topic, topicId, partitionIndex)
        if (position === undefined) continue
        position.errorCode = errorCode ?? ErrorCode.NONE
        if (!records?.length) continue
        known.unread.delete(position.topic)
        client?.fetchedTo.set(position.name, highWatermark)
        noteFetched(known, position, highWatermark)
        if (position.hasGotRecords) continue
        fetcher.mayPauseForHandler = position.hasGotRecords = position.hasWorked = true
        position.gotAtMs = known.workedAtMs.set(position.topic, fetcher.answeredAtMs)
      }
    }
  })
}

/** A fetch names no group, so its records count for each owner that has its client id. */
function noteFetched(known: KnownConsumers, position: FetchPosition, endOffset: number): void {
  const { name, topicId, offset: firstOffset } = position
  const { clientId } = position.fetcher
  const isOwner = (it: KnownMember) =>
    it.client.id === clientId && it.assigned.has(name) && known.mayRun(it)
  for (const group of known.groups.values()) {
    const owner = group.find(isOwner)
    if (owner === undefined) continue
    // Some clients look up the end of a partition, and then start before it.
    if (firstOffset < (group.startedAt.get(name) ?? 0)) group.startedAt.delete(name)
    if (!position.isOfGroup) continue
    const fetchesAfterHandler = owner.showsEndBy === 'commit and fetch'
    const records = { topicId, firstOffset, endOffset }
    group.noteDelivery(name, { position, clientId, fetchesAfterHandler, ...records })
  }
}

function noteAcquired(
  known: KnownConsumers,
  { broker, clientId }: RequestContext,
  groupId: string,
  response: ResponseDrafts['ShareFetch'] | undefined,
): void {
  for (const { topicId = '', partitions = [] } of response?.responses ?? []) {
    const topic = topicOf(broker, undefined, topicId)?.name ?? ''
    for (const { partitionIndex = 0, acquiredRecords = [] } of partitions) {
      const { firstOffset } = acquiredRecords[0] ?? {}
      if (firstOffset === undefined) continue
      known.unread.delete(topic)
      const endOffset = (acquiredRecords.at(-1)?.lastOffset ?? firstOffset) + 1
      const records = { topicId, firstOffset, endOffset }
      const delivery = { clientId: clientId ?? '', fetchesAfterHandler: false, ...records }
      known.groups.get(groupId)?.noteDelivery(partitionName(topic, partitionIndex), delivery)
    }
  }
}

function positionOf(known: KnownConsumers, fetcher: KnownFetcher, topic: TopicImage, at: number) {
  const name = partitionName(topic.name, at)
  const before = fetcher.positions.get(name)
  if (before?.topicId === topic.topicId) return before
  const { clientId, brokerId } = fetcher
  const members = known.members.filter((it) => it.client.id === clientId && known.mayRun(it))
  const others = known.positionsOfMembers(clientId, name).filter((it) => known.isReading(it))
  const namesakes = {
    memberCount: members.filter(({ topics }) => topics.includes(topic.name)).length,
    leftAtMs: known.clients.get(clientId)?.leftAtMs ?? Number.NEGATIVE_INFINITY,
    fetchedAtMs: others.flatMap((it) => (it.fetcher.brokerId === brokerId ? it.askedAtMs : [])),
  }
  return fetcher.positions.set(name, {
    fetcher,
    name,
    topic: topic.name,
    topicId: topic.topicId,
    index: at,
    isOfGroup: before?.isOfGroup ?? isOfGroup(namesakes),
    offset: -1,
    errorCode: ErrorCode.NONE,
    isAsked: false,
    askedAtMs: 0,
    hasGotRecords: false,
    hasWorked: false,
    gotAtMs: Number.NEGATIVE_INFINITY,
  })
}

/** Returns the partitions of a fetch, with those that only its session names (KIP-227). */
export function askedIn({ broker, apiVersion }: RequestContext, request: FetchRequest) {
  const session =
    request.sessionEpoch > 0 ? broker.fetchSessions.find(request.sessionId) : undefined
  const named = targetsOf(request.topics, apiVersion >= FIRST_VERSION_WITH_IDS)
  return [...(session?.targets ?? []), ...named]
}
