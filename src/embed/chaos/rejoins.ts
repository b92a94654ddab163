import { ErrorCode } from '#protocol'
import { topicIn } from '../../base/partition-key.ts'
import { countWithNoun } from '../../base/plural.ts'
import { hasLeft } from '../../broker/api/leave-on-disconnect.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import type { PartitionFetched } from '../../broker/replica/fetch/fetch-response-builder.ts'
import { isCluster } from './clients.ts'
import { type Call, type Disturber, runThen } from './disturber.ts'
import type { FeignedRebalances } from './feigned-rebalances.ts'
import { type GroupState, type Member, protocolOf } from './group-state.ts'
import type { Members } from './members.ts'
import { NOTES, SPARED } from './notes.ts'
import type { Redelivery } from './redelivery.ts'

const USUAL_INTERVAL_MS = 3_000
/** The longest wait for a heartbeat. */
export const HEARTBEAT_WAIT_MS = USUAL_INTERVAL_MS + 500
/** If a heartbeat cannot be held, records are sent this long before it is expected. */
const BEFORE_HEARTBEAT_MS = 400
/** How long the answer to a heartbeat is held. Members are patient for at least five seconds. */
const HOLD_MS = 2_900
const LOOK_MS = 10
/** A member gets this long for its latest records before it must rejoin, and this long for all. */
const HANDLING_MS = 100
const LONGEST_HANDLING_MS = 1_000
/** How long a member that has joined keeps partitions, and the least time between two in a group. */
const VISIT_MS = 500
const BETWEEN_VISITS_MS = 5_000
/** The intervals of heartbeats by KIP-848. librdkafka takes its interval for a timeout too. */
const INTERVAL_OF_JAVA_MS = 100
const INTERVAL_MS = 1_000

export type Share = 'all' | 'all but the last' | 'none'
export type DeliveryRule = (partition: string, fetched: PartitionFetched) => Share

interface Timing {
  /** When the first and the last records since the member's last rebalance were sent. */
  firstSentMs?: number | undefined
  lastSentMs: number
  /** Since when the records of each partition wait for a heartbeat. */
  readonly waitingSinceMs: Map<string, number>
  /** The partition whose records have begun to wait last. */
  latestPartition?: string
  isHeartbeatHeld: boolean
  /** When its last heartbeat came, and the time between the last two. */
  heartbeatMs: number
  intervalMs: number
  /** When a fetch last failed in order to make kafkajs rejoin. */
  failedFetchMs: number
}

/**
 * Makes members rejoin soon after they were sent records, for `redelivery` and `member-join`.
 * kafkajs rejoins after a failed fetch. Other clients learn of a rebalance only from a heartbeat,
 * which may come after their test has ended. So their records wait for a heartbeat, and its answer
 * waits until the records are handled.
 */
export class Rejoins {
  readonly #disturber: Disturber
  readonly #members: Members
  readonly #rebalances: FeignedRebalances
  readonly #redelivery: Redelivery
  readonly #timings = new WeakMap<Member, Timing>()
  /** When a member last seemed to join each group. */
  readonly #visitedMs = new WeakMap<GroupState, number>()

  constructor(
    disturber: Disturber,
    members: Members,
    rebalances: FeignedRebalances,
    redelivery: Redelivery,
  ) {
    this.#disturber = disturber
    this.#members = members
    this.#rebalances = rebalances
    this.#redelivery = redelivery
  }

  get #nowMs(): number {
    return this.#disturber.clock.monotonicMs()
  }

  #timingOf(member: Member): Timing {
    const make = () => ({
      lastSentMs: -Infinity,
      waitingSinceMs: new Map(),
      isHeartbeatHeld: false,
      heartbeatMs: -Infinity,
      intervalMs: USUAL_INTERVAL_MS,
      failedFetchMs: -Infinity,
    })
    return this.#timings.getOrInsertComputed(member, make)
  }

  /** Tells the report of a group that neither kind can be applied to. */
  spare({ clientId }: RequestContext, groupId: string, reason: string): void {
    const { aim, log, feignsRebalances } = this.#disturber
    const isAimedAt = [...this.#members.groupOf(groupId).members.values()].some(
      (it) => it.isAimedAt,
    )
    if (feignsRebalances && (isAimedAt || aim.includes(clientId, groupId)))
      log.spared.add('group', groupId, reason)
  }

  /** Reports whether a member may have to rejoin for one of the two kinds. */
  concerns({ isAimedAt, protocol, isEvicted }: Member): boolean {
    return this.#disturber.feignsRebalances && isAimedAt && protocol !== 'own' && !isEvicted
  }

  #isDue(member: Member): boolean {
    if (!this.concerns(member) || this.#rebalances.isRunning(member)) return false
    const hasHadRecords = this.#timingOf(member).firstSentMs !== undefined
    return (
      this.#redelivery.dueOf(member).length > 0 ||
      (hasHadRecords && this.#toTake(member).length > 0)
    )
  }

  /** Returns the partitions that a new member would take now. */
  #toTake(member: Member): string[] {
    const { assigned, client, group, groupId } = member
    // A transaction counts on a new generation to fail it, which a feigned rebalance does not have.
    if (!this.#disturber.isOn('member-join') || !this.#redelivery.mayPrecedeCommit(member))
      return []
    if (this.#nowMs - (this.#visitedMs.get(group) ?? -Infinity) < BETWEEN_VISITS_MS) return []
    if (assigned.size === 1 && client === 'kafkajs') {
      this.#disturber.log.spared.add('group', groupId, SPARED.onlyPartitionOfKafkajs)
      return []
    }
    const isTaken = (at: number) => assigned.size === 1 || (at + this.#disturber.seed) % 2 === 0
    return [...assigned].sort().filter((_, at) => isTaken(at))
  }

  /** Begins a rebalance if one is due and the member is ready. Reports whether it has to rejoin. */
  #begins(context: RequestContext, member: Member, isUrgent: boolean): boolean {
    if (this.#rebalances.beginReturn(member)) return true
    if (!this.#isDue(member)) return false
    const { group, groupId, assigned, protocol, client } = member
    const timing = this.#timingOf(member)
    const patienceMs = LONGEST_HANDLING_MS + (dropsUnhandled(member) ? HEARTBEAT_WAIT_MS : 0)
    const isOverdue = this.#nowMs - (timing.firstSentMs ?? -Infinity) > patienceMs
    const isLastWaiting = timing.waitingSinceMs.has(timing.latestPartition ?? '')
    if (dropsUnhandled(member) && isLastWaiting && !isOverdue) return false
    const isSettled = member.isIdle && this.#nowMs - timing.lastSentMs > HANDLING_MS
    // A cooperative member of Java goes on with its records while it rejoins, and cannot commit them.
    const isSafe = member.isIdle || protocol !== 'cooperative'
    const mayResume = isOverdue || group.canResume(assigned)
    if (!isSafe || !mayResume || !(isUrgent || isSettled || isOverdue)) return false
    const { log } = this.#disturber
    const [due, taken] = [
      this.#redelivery.dueOf(member),
      timing.firstSentMs === undefined ? [] : this.#toTake(member),
    ]
    // kafka-python keeps its position in a partition that it gets back at once.
    const handedOver =
      protocol === 'eager' && client !== 'kafka-python' ? taken : [...taken, ...due]
    this.#rebalances.begin(member, new Set(handedOver), taken.length > 0 ? VISIT_MS : 0)
    this.#redelivery.noteRebalance(member, due)
    timing.firstSentMs = undefined
    if (taken.length > 0) {
      this.#visitedMs.set(group, this.#nowMs)
      const text = `a new member took ${countWithNoun(taken.length, 'partition')} of group ${groupId} for a moment`
      log.record('member-join', context, { group: groupId }, text)
      if (client === 'kafkajs' && isCluster(context)) log.note(NOTES.sleepingKafkajs)
    }
    for (const topic of new Set(due.map(topicIn))) {
      const text = `group ${groupId} rebalanced, to get its latest records of ${topic} again`
      log.note(NOTES.lateRepeat)
      log.record('redelivery', context, { group: groupId, topic }, text)
    }
    return true
  }

  /** Notes a fetch of a member. For kafkajs, which has then handled all records, it may fail. */
  noteFetch(context: RequestContext, member: Member): void {
    member.busy.delete(context.caller)
    member.fetchedMs.set(context.caller, this.#nowMs)
    if (member.client !== 'kafkajs' || !member.isIdle || !this.#begins(context, member, true))
      return
    member.failsNextFetch = true
    this.#timingOf(member).failedFetchMs = this.#nowMs
  }

  /** Notes a JoinGroup, which shows whether the fetch that has failed was that of another member. */
  noteJoin({ context, request }: Call<'JoinGroup'>): void {
    const protocol = protocolOf(request.protocolType, request.protocols[0]?.name)
    if (!this.#disturber.hasAllNodes && isCluster(context))
      this.spare(context, request.groupId, SPARED.otherProcesses)
    if (protocol === 'own') this.spare(context, request.groupId, SPARED.ownProtocol)
    const member = this.#members.heardFrom(context, request)
    if (member?.client !== 'kafkajs' || this.#rebalances.isRunning(member)) return
    const meant = this.#members
      .namesakesOf(member)
      .find(
        (other) =>
          this.#hasJustFailed(other) && [...other.assigned].some((it) => member.assigned.has(it)),
      )
    if (meant === undefined) return
    this.#members.swapFetchers(meant, member)
    this.#rebalances.begin(member, new Set(), 0)
    meant.failsNextFetch = true
  }

  #hasJustFailed(member: Member): boolean {
    const isRecent = this.#nowMs - this.#timingOf(member).failedFetchMs < LONGEST_HANDLING_MS
    return isRecent && this.#rebalances.isRejoining(member)
  }

  /** Returns a function that tells for one response which records a member may be sent. */
  deliveryRule(member: Member): DeliveryRule {
    if (!this.concerns(member)) return () => 'all'
    if (this.#rebalances.isRejoining(member)) return () => 'none'
    const { client, protocol, group, assignedMs } = member
    const timing = this.#timingOf(member)
    const [isDue, isSoon] = [this.#isDue(member), this.#mayRejoinSoon(member)]
    if (this.#redelivery.mayUseTransactions(member)) return () => 'all'
    if (!dropsUnhandled(member) && (isDue || isSoon)) {
      // A member that gets records all the time would never be idle.
      const mustIdle =
        client === 'kafkajs' || (protocol === 'cooperative' && timing.isHeartbeatHeld)
      return () => (isDue && mustIdle ? 'none' : 'all')
    }
    const awaitsVisit = this.#toTake(member).length > 0
    return (partition, { target: { fetchOffset }, highWatermark }) => {
      const causesRebalance = awaitsVisit || this.#redelivery.appliesTo(member, partition)
      if (!causesRebalance || fetchOffset < group.at(partition).sentEnd) return 'all'
      if (!timing.waitingSinceMs.has(partition)) timing.latestPartition = partition
      const sinceMs = timing.waitingSinceMs.getOrInsertComputed(partition, () => this.#nowMs)
      const waitedMs = this.#nowMs - sinceMs
      if (waitedMs > LONGEST_HANDLING_MS) this.#disturber.log.note(NOTES.waitForHeartbeat)
      // Records wait for one heartbeat only, also if its rebalance has come before them.
      if (sinceMs < assignedMs || waitedMs > HEARTBEAT_WAIT_MS) return 'all'
      if (!dropsUnhandled(member)) return 'none'
      if (partition !== timing.latestPartition) return 'all'
      if (highWatermark - fetchOffset > 1) return 'all but the last'
      return isSoon && this.#nowMs - timing.lastSentMs > HANDLING_MS ? 'all' : 'none'
    }
  }

  /** Reports whether a member could learn of a rebalance within a moment. */
  #mayRejoinSoon(member: Member): boolean {
    const { isHeartbeatHeld, heartbeatMs, intervalMs } = this.#timingOf(member)
    if (member.client === 'kafkajs' || member.protocol === 'consumer') return true
    if (mayWaitForAnswer(member)) return isHeartbeatHeld
    return this.#nowMs > Math.max(heartbeatMs, member.assignedMs) + intervalMs - BEFORE_HEARTBEAT_MS
  }

  /** Notes records that are sent. `whole` is their partition, unless its last record still waits. */
  noteSent(
    { caller }: RequestContext,
    member: Member,
    isNew: boolean,
    whole: string | undefined,
  ): void {
    const timing = this.#timingOf(member)
    member.busy.add(caller)
    timing.lastSentMs = this.#nowMs
    if (whole !== undefined) timing.waitingSinceMs.delete(whole)
    if (isNew) timing.firstSentMs ??= timing.lastSentMs
  }

  heartbeat(call: Call<'Heartbeat'>) {
    const { context, request } = call
    const member = this.#members.heardFrom(context, request)
    return runThen(call, async (response) => {
      if (response.errorCode !== ErrorCode.NONE || !member || !this.concerns(member))
        return response
      if (this.#hasJustFailed(member)) return response
      const { changes } = member.group
      const mustRejoin = this.#rebalances.isRejoining(member) || (await this.#held(context, member))
      // The connection that kafka-go now closes must not count as its leave.
      if (mustRejoin && member.client === 'kafka-go') hasLeft(context, member.id)
      if (mustRejoin) return { ...response, errorCode: ErrorCode.REBALANCE_IN_PROGRESS }
      return member.group.changes === changes ? response : call.handle(context, request)
    })
  }

  /** Holds a heartbeat until a rebalance begins, or something else needs the answer. */
  async #held(context: RequestContext, member: Member): Promise<boolean> {
    const [{ caller }, { changes }, timing] = [context, member.group, this.#timingOf(member)]
    if (timing.heartbeatMs >= member.assignedMs)
      timing.intervalMs = this.#nowMs - timing.heartbeatMs
    timing.heartbeatMs = this.#nowMs
    // The next fetch of kafkajs shows when it is done. None comes while it has paused its partitions.
    const isHandling =
      member.client === 'kafkajs' && !member.isIdle && !this.#rebalances.isRunning(member)
    if (isHandling && this.#nowMs - timing.lastSentMs < HEARTBEAT_WAIT_MS) return false
    const holdMs = Math.min(HOLD_MS, this.#rebalances.sessionMsOf(member) / 3)
    const untilMs = this.#nowMs + (mayWaitForAnswer(member) ? holdMs : 0)
    timing.isHeartbeatHeld = true
    try {
      while (member.group.changes === changes && !caller.closed) {
        if (caller.waitingApi === 'OffsetCommit' && timing.firstSentMs !== undefined)
          member.group.commitsBy ??= 'OffsetCommit'
        const isLast = caller.waitingApi !== undefined || this.#nowMs >= untilMs
        if (this.#begins(context, member, isLast)) return true
        if (isLast || !(await this.#disturber.pause(context, LOOK_MS))) break
      }
      return false
    } finally {
      timing.isHeartbeatHeld = false
    }
  }

  consumerHeartbeat(call: Call<'ConsumerGroupHeartbeat'>) {
    return runThen(call, (response) => {
      if (response.errorCode !== ErrorCode.NONE || call.request.memberEpoch < 0) return response
      const member = this.#rebalances.noteConsumerHeartbeat(call, response)
      if (member === undefined || !this.concerns(member)) return response
      if (!this.#rebalances.isRunning(member)) this.#begins(call.context, member, false)
      const assignment = this.#rebalances.assignmentFor(member, call) ?? response.assignment
      const intervalMs = member.client === 'Java' ? INTERVAL_OF_JAVA_MS : INTERVAL_MS
      const heartbeatIntervalMs = Math.min(intervalMs, response.heartbeatIntervalMs ?? intervalMs)
      return { ...response, assignment, heartbeatIntervalMs }
    })
  }
}

/**
 * Reports whether a member goes on reading while its heartbeat waits for an answer. kafkajs and
 * sarama do not, nor does a client that has one connection for both.
 */
function mayWaitForAnswer({ client, caller, fetchers, group }: Member): boolean {
  // franz-go waits for a heartbeat before it ends a transaction.
  if (group.commitsBy === 'TxnOffsetCommit') return false
  if (client === 'kafkajs' || client === 'sarama') return false
  const connections = [...fetchers.values()]
  return !connections.includes(caller) && (connections.length > 0 || client !== 'unnamed')
}

/**
 * Reports whether a member rejoins between two records of one fetch, as librdkafka and kafka-go do.
 * The commit of its first record would force the answer to its heartbeat, and the other records
 * would come again only a heartbeat later. So only its last record waits for a heartbeat.
 */
function dropsUnhandled({ client, protocol }: Member): boolean {
  return protocol !== 'consumer' && (client === 'other' || client === 'kafka-go')
}
