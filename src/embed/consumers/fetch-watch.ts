import { ErrorCode, type FetchRequest, type Requests } from '#protocol'
import { keepNewest } from '../../base/keep-newest.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import { claimsToBeService } from '../../broker/api/services-of-nodes.ts'
import type { TopicImage } from '../../broker/metadata/image.ts'
import { targetsOf } from '../../broker/replica/fetch/fetch-session.ts'
import { topicOf, type Watch, type Watches } from '../check/rule.ts'
import { isUserTopic } from '../topics.ts'
import {
  type FetchPosition,
  type KnownConsumers,
  type KnownFetcher,
  MAX_KNOWN,
  MAX_PARTITIONS,
  partitionName,
} from './known-consumers.ts'
import { IDLE_GAP_MS, isOfGroup } from './verdicts.ts'

const FIRST_VERSION_WITH_IDS = 13

/** Notes where each connection fetches, with or without a group, and who writes to which topic. */
export class FetchWatch {
  readonly #known: KnownConsumers

  constructor(known: KnownConsumers) {
    this.#known = known
  }

  get watches(): Watches {
    return {
      Fetch: this.#fetch,
      ShareFetch: this.#acknowledge,
      ShareAcknowledge: this.#acknowledge,
      Produce: ({ broker, clientId }, { topicData }) => {
        for (const { name, topicId } of topicData) {
          const topic = topicOf(broker, name, topicId)
          if (topic !== undefined) this.#known.noteWrite(topic.name, clientId ?? '')
        }
      },
    }
  }

  readonly #acknowledge = (
    { broker }: RequestContext,
    { topics }: Requests['ShareFetch' | 'ShareAcknowledge'],
  ) => {
    for (const { topicId, partitions } of topics) {
      if (!partitions.some((it) => it.acknowledgementBatches.length > 0)) continue
      this.#known.noteWork(topicOf(broker, undefined, topicId)?.name ?? '')
    }
  }

  readonly #fetch: Watch<'Fetch'> = (context, request, onResponse) => {
    const { broker } = context
    const { clock } = this.#known
    const fetcher = this.#fetcherOf(context)
    const nowMs = clock.monotonicMs()
    if (fetcher.mayPauseForHandler && nowMs > fetcher.answeredAtMs + IDLE_GAP_MS) {
      for (const it of fetcher.positions.values()) if (it.hasWorked) this.#known.noteWork(it.topic)
      fetcher.mayPauseForHandler = false
    }
    const positionIn = (topic: string | undefined, topicId: string | undefined, index = 0) =>
      fetcher.positions.get(partitionName(topicOf(broker, topic, topicId)?.name ?? '', index))
    for (const position of fetcher.positions.values()) position.isAsked = false
    for (const { topic: nameOrId, index, fetchOffset } of askedIn(context, request)) {
      const topic = topicOf(broker, nameOrId, nameOrId)
      if (topic === undefined || !isUserTopic(broker.config, topic.name)) continue
      const log = broker.replicas.find(topic.topicId, true, index)?.log
      const position = this.#positionOf(fetcher, topic, index)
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
      for (const index of partitions) {
        const position = positionIn(topic, topicId, index)
        if (position !== undefined) position.isAsked = false
      }
    }
    fetcher.openFetches++
    onResponse((response) => {
      fetcher.openFetches--
      fetcher.answeredAtMs = clock.monotonicMs()
      for (const { topic, topicId, partitions = [] } of response?.responses ?? []) {
        for (const { partitionIndex, errorCode = ErrorCode.NONE, records } of partitions) {
          const position = positionIn(topic, topicId, partitionIndex)
          if (position === undefined) continue
          position.errorCode = errorCode
          if (!records?.length || position.hasGotRecords) continue
          fetcher.mayPauseForHandler = true
          position.hasGotRecords = true
          position.hasWorked = true
          position.gotAtMs = fetcher.answeredAtMs
          this.#known.noteWork(position.topic)
          this.#known.deliveredAtMs = fetcher.answeredAtMs
        }
      }
    })
  }

  #fetcherOf({ caller, clientId, broker }: RequestContext): KnownFetcher {
    const { fetchers } = this.#known
    const fetcher = fetchers.get(caller) ?? {
      caller,
      clientId: clientId ?? '',
      brokerId: broker.brokerId,
      isService: claimsToBeService(caller),
      openFetches: 0,
      answeredAtMs: Number.NEGATIVE_INFINITY,
      mayPauseForHandler: false,
      positions: new Map(),
    }
    if (!fetchers.delete(caller)) this.#known.forgetClosedFetchers()
    keepNewest(fetchers.set(caller, fetcher), MAX_KNOWN)
    return fetcher
  }

  #positionOf(fetcher: KnownFetcher, { name: topic, topicId }: TopicImage, index: number) {
    const name = partitionName(topic, index)
    const before = fetcher.positions.get(name)
    if (before?.topicId === topicId) return before
    const position: FetchPosition = {
      fetcher,
      name,
      topic,
      topicId,
      index,
      isOfGroup: before?.isOfGroup ?? this.#isOfGroup(fetcher, topic, name),
      offset: -1,
      firstOffset: undefined,
      errorCode: ErrorCode.NONE,
      isAsked: false,
      askedAtMs: 0,
      hasGotRecords: false,
      hasWorked: false,
      gotAtMs: Number.NEGATIVE_INFINITY,
      awaitedSinceMs: undefined,
    }
    keepNewest(fetcher.positions.set(name, position), MAX_PARTITIONS)
    return position
  }

  #isOfGroup({ clientId, brokerId }: KnownFetcher, topic: string, name: string): boolean {
    const known = this.#known
    const others = known.positionsOfMembers(clientId, name)
    return isOfGroup({
      memberCount: known.membersWith(clientId).filter((it) => it.topics.includes(topic)).length,
      leftAtMs: known.clients.get(clientId)?.leftAtMs ?? Number.NEGATIVE_INFINITY,
      fetchedAtMs: others.flatMap((it) =>
        it.fetcher.brokerId === brokerId && known.isReading(it) ? it.askedAtMs : [],
      ),
    })
  }
}

/** Returns the partitions of a fetch, with those that only its session names (KIP-227). */
export function askedIn({ broker, apiVersion }: RequestContext, request: FetchRequest) {
  const session =
    request.sessionEpoch > 0 ? broker.fetchSessions.find(request.sessionId) : undefined
  const named = targetsOf(request.topics, apiVersion >= FIRST_VERSION_WITH_IDS)
  return [...(session?.targets ?? []), ...named]
}
