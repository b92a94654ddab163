import { ErrorCode, type FetchResponseDraft, inMemory } from '#protocol'
import { bigBuffers } from '../../base/big-buffers.ts'
import { countWithNoun } from '../../base/plural.ts'
import { decompressionLimits } from '../../broker/api/decompression-limits.ts'
import type { Caller, HandlerResult, RequestContext } from '../../broker/api/request-context.ts'
import type { PartitionFetched } from '../../broker/replica/fetch/fetch-response-builder.ts'
import { isListedAsInternal } from '../../config/internal-topics.ts'
import { clientOf, isCluster } from './clients.ts'
import { Delays } from './delays.ts'
import { countDelivery, FIRST_VERSION_WITH_BATCHES } from './deliveries.ts'
import { type Call, type Disturber, type Outcome, runThen, topicNameOf } from './disturber.ts'
import type { FeignedRebalances } from './feigned-rebalances.ts'
import { firstRecords } from './first-records.ts'
import type { Member } from './group-state.ts'
import type { Groups } from './groups.ts'
import type { Members } from './members.ts'
import { NOTES, UNTESTED } from './notes.ts'
import type { Reading } from './reading.ts'
import type { Redelivery } from './redelivery.ts'
import type { DeliveryRule, Rejoins, Share } from './rejoins.ts'

/** The longest wait of a fetch if its member may have to rejoin. Several clients first await it. */
const SHORT_WAIT_MS = 100
/** The most fetches of a partition that are cut on one connection. The size doubles at every third. */
const MAX_CUTS = 24
/** How long a fetch waits if all its records are held. Those of other partitions can then overtake. */
const HELD_WAIT_MS = 15
const WITHOUT_SESSION = -1

interface Parts {
  readonly members: Members
  readonly groups: Groups
  readonly rebalances: FeignedRebalances
  readonly rejoins: Rejoins
  readonly redelivery: Redelivery
}

/** Decides what a consumer gets of its records: all, a few, none for now, or a leader's error. */
export class Fetches {
  readonly #disturber: Disturber
  readonly #parts: Parts
  readonly #delays: Delays
  /** How many fetches of each partition were cut on each connection. */
  readonly #cuts = new WeakMap<Caller, Map<string, number>>()
  readonly #movesOf

  constructor(disturber: Disturber, parts: Parts) {
    this.#disturber = disturber
    this.#parts = parts
    this.#delays = new Delays(disturber)
    // A move costs sarama two seconds and kafkajs a rebalance, so consumers meet it later.
    this.#movesOf = disturber.memory('consumers', () => disturber.schedule('leader-move', 8))
  }

  fetch(call: Call<'Fetch'>): Outcome<'Fetch'> {
    const { context, request } = call
    const { members, rejoins } = this.#parts
    for (const { topic, topicId, partitions } of request.topics) {
      for (const { partition, fetchOffset } of partitions) {
        const name = `${topicNameOf(context, topic, topicId)}-${partition}`
        const position = members.readerOf(context, name, fetchOffset)?.group.at(name)
        if (position === undefined) continue
        position.start = Math.min(position.start ?? fetchOffset, fetchOffset)
        position.fetchOffset = fetchOffset
        position.fetcher = context.caller
      }
    }
    const member = members.fetchingOver(context.caller)
    const sentMs = this.#earliestSendMs(context, member)
    if (member !== undefined) rejoins.noteFetch(context, member)
    if (member?.failsNextFetch) {
      member.failsNextFetch = false
      return this.#disturber.apply({ error: 'NOT_LEADER_OR_FOLLOWER' }, call)
    }
    const isShort =
      member !== undefined && this.#mayHaveToRejoin(member) && !this.#risksSession(member, call)
    const waitMs = Math.min(request.maxWaitMs, isShort ? SHORT_WAIT_MS : Infinity)
    return this.#answer(call, member, sentMs, this.#disturber.clock.monotonicMs() + waitMs)
  }

  /**
   * Returns the earliest time at which a member may have sent a fetch. In a cluster,
   * it goes on fetching from the other nodes while it rejoins, and its SyncGroup may overtake a fetch.
   */
  #earliestSendMs(context: RequestContext, member: Member | undefined): number {
    const mayBeOvertaken = member && isCluster(context) && this.#parts.rejoins.concerns(member)
    const previousMs = mayBeOvertaken ? member.fetchedMs.get(context.caller) : undefined
    return previousMs ?? this.#disturber.clock.monotonicMs()
  }

  #mayHaveToRejoin(member: Member): boolean {
    const mayBeEvicted = member.isAimedAt && this.#disturber.isOn('rebalance')
    return this.#parts.rejoins.concerns(member) || (member.client === 'kafkajs' && mayBeEvicted)
  }

  /**
   * Reports whether the wait of a fetch may cost a member its session, which a shorter wait would
   * hide. kafkajs sends no heartbeat meanwhile, and may let two fetches pass without one.
   */
  #risksSession(member: Member, { request }: Call<'Fetch'>): boolean {
    if (member.client !== 'kafkajs') return false
    return 2 * request.maxWaitMs > this.#parts.rebalances.sessionMsOf(member)
  }

  #answer(
    call: Call<'Fetch'>,
    member: Member | undefined,
    sentMs: number,
    untilMs: number,
  ): Promise<HandlerResult<'Fetch'>> {
    const { context, request } = call
    const leftMs = () => Math.ceil(untilMs - this.#disturber.clock.monotonicMs())
    const maxWaitMs = Math.min(Math.max(leftMs(), 0), request.maxWaitMs)
    return runThen({ ...call, request: { ...request, maxWaitMs } }, async (response) => {
      const filled = partitionsOf(response).filter(hasRecords)
      // kafkajs would take the answer to a fetch from before its rejoin, and so skip records.
      const isOutdated =
        member?.client === 'kafkajs' && member.isAimedAt && member.assignedMs > sentMs
      const rules = new Map<Member, DeliveryRule>()
      for (const fetched of filled) {
        if (isOutdated) replaceRecords(fetched, [])
        else this.#disturb(context, fetched, rules)
      }
      const hasError = partitionsOf(response).some(({ errorCode }) => errorCode !== ErrorCode.NONE)
      if (hasError && member?.client === 'kafkajs') this.#noteRejoin(context, member)
      if (filled.length === 0 || filled.some(hasRecords)) return response
      const goesOn = await this.#disturber.pause(context, HELD_WAIT_MS)
      const mayRepeat = request.sessionEpoch === WITHOUT_SESSION && !hasError && !isOutdated
      const mustWait =
        goesOn && leftMs() > 0 && !context.caller.closed && !context.caller.waitingApi
      // kafka-go takes an early answer without records for a broken one.
      if (mayRepeat && mustWait) return this.#answer(call, member, sentMs, untilMs)
      if (clientOf(context) === 'kafka-go') for (const it of filled) endAtFetchOffset(it)
      // Only a throttled response may have no records at all although there are some (KIP-74).
      return { ...response, throttleTimeMs: 1 }
    })
  }

  /** Notes that kafkajs gets an error in a fetch, after which it rejoins. */
  #noteRejoin(context: RequestContext, member: Member): void {
    if (!this.#disturber.isOn('leader-move')) return
    member.group.resume()
    if (isCluster(context)) this.#disturber.log.note(NOTES.sleepingKafkajs)
  }

  #disturb(
    context: RequestContext,
    fetched: PartitionFetched,
    rules: Map<Member, DeliveryRule>,
  ): void {
    const { members, groups, rejoins, redelivery } = this.#parts
    const { aim, log } = this.#disturber
    const { topic: nameOrId, byId, index, fetchOffset } = fetched.target
    const topic = byId ? topicNameOf(context, '', nameOrId) : nameOrId
    const name = `${topic}-${index}`
    const member = members.readerOf(context, name, fetchOffset)
    if (!aim.includes(context.clientId, topic, member?.groupId)) return
    const reader = JSON.stringify([context.clientId, member?.groupId])
    const reading = { fetched, topic, index, name, member, reader }
    // A topic that has been created again begins anew.
    if (member && fetched.highWatermark < member.group.at(name).sentEnd)
      member.group.positions.delete(name)
    const share = this.#shareOf(context, reading, rules)
    const fewer =
      share === 'all but the last'
        ? this.#first(context, fetched, fetched.highWatermark - 1 - fetchOffset)
        : undefined
    const isHeld = share !== 'all' && fewer === undefined
    if (isHeld || this.#delays.lags(context, reading) || this.#movesLeader(context, reading)) {
      replaceRecords(fetched, [])
      return
    }
    if (fewer !== undefined) replaceRecords(fetched, [fewer])
    if (!this.#delays.sendsBacklog(reading)) this.#cut(context, reading)
    const partitions = context.broker.metadata.current.topicsByName.get(topic)?.partitions
    if (
      partitions?.length === 1 &&
      !isListedAsInternal(topic) &&
      this.#disturber.isOn('partition-lag')
    ) {
      log.untested.add('topic', topic, UNTESTED.onePartition)
    }
    if (member === undefined) return
    member.group.at(name).fetcher ??= context.caller
    groups.noteSent(member)
    redelivery.noteSending(member, name, fetchOffset)
    const isNew = countDelivery(log, context, member, reading)
    rejoins.noteSent(context, member, isNew, share === 'all' ? name : undefined)
  }

  #shareOf(context: RequestContext, reading: Reading, rules: Map<Member, DeliveryRule>): Share {
    const { groups, rejoins } = this.#parts
    const { member, name, fetched } = reading
    if (this.#delays.isBacklogHeld(context, reading)) return 'none'
    if (member === undefined) return 'all'
    if (groups.isStalled(member)) return 'none'
    return rules.getOrInsertComputed(member, () => rejoins.deliveryRule(member))(name, fetched)
  }

  /** Returns the first records of a partition, or undefined if it cannot be cut after them. */
  #first(context: RequestContext, { records, target }: PartitionFetched, count: number) {
    if (context.apiVersion < FIRST_VERSION_WITH_BATCHES) return undefined
    const limits = decompressionLimits(context.broker.config)
    return firstRecords(Buffer.concat(records.map(inMemory)), target.fetchOffset, count, limits)
  }

  #movesLeader(context: RequestContext, { fetched, topic, name, member }: Reading): boolean {
    const move = this.#movesOf(`${topic} ${context.clientId}`)
    // In a cluster, the leaders that producers write to really move.
    if (!move.isDue() || isCluster(context) || clientOf(context) === 'franz-go') return false
    move.hit()
    const text = `Fetch of ${name} got NOT_LEADER_OR_FOLLOWER`
    this.#disturber.log.record('leader-move', context, { group: member?.groupId, topic }, text)
    fetched.errorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER
    return true
  }

  #cut(context: RequestContext, { fetched, topic, name, member }: Reading): void {
    const { seed, log } = this.#disturber
    const counts = this.#cuts.getOrInsertComputed(context.caller, () => new Map<string, number>())
    const cuts = counts.get(name) ?? 0
    if (!this.#disturber.isOn('small-fetch') || cuts >= MAX_CUTS) return
    // A mirror of Ottla stores batches as they come, and refuses one that overlaps the last.
    if (clientOf(context) === 'Ottla') return
    // One of three consecutive seeds begins with a single record.
    const small = 1 + ((cuts === 0 ? seed + 2 : this.#disturber.draw('small-fetch', cuts)) % 3)
    const count = small << Math.floor(cuts / 3)
    const { fetchOffset } = fetched.target
    const cut = this.#first(context, fetched, count)
    if (cut === undefined) return
    counts.set(name, cuts + 1)
    const text = `Fetch of ${name} at offset ${fetchOffset} got only ${countWithNoun(count, 'record')}`
    log.record('small-fetch', context, { group: member?.groupId, topic }, text)
    log.untested.add('topic', topic, UNTESTED.fullBatches)
    replaceRecords(fetched, [cut])
  }
}

function partitionsOf({ responses = [] }: FetchResponseDraft) {
  return responses.flatMap(({ partitions }) => partitions)
}

/** Makes a partition look as if its records were not replicated yet. */
function endAtFetchOffset(fetched: PartitionFetched): void {
  const { fetchOffset } = fetched.target
  Object.assign(fetched, { highWatermark: fetchOffset, lastStableOffset: fetchOffset })
}

function replaceRecords(fetched: PartitionFetched, records: readonly Buffer[]): void {
  bigBuffers.releaseAll(fetched.records)
  fetched.records = records
}

/** Reports whether a partition of a response was read from the log, and has records. */
function hasRecords(partition: object): partition is PartitionFetched {
  return 'target' in partition && (partition as PartitionFetched).records.length > 0
}
