import {
  ErrorCode,
  type FetchRequest,
  KafkaError,
  type OffsetFetchResponseGroupDraft,
} from '#protocol'
import { keepNewest } from '../../base/keep-newest.ts'
import { isKafkajs } from '../../broker/api/kafkajs/is-kafkajs.ts'
import { hasLeft, leaveOnDisconnect } from '../../broker/api/leave-on-disconnect.ts'
import type { Caller, RequestContext } from '../../broker/api/request-context.ts'
import { orKafkaError } from '../../broker/api/responses.ts'
import { UNSTABLE_OFFSET } from '../../broker/group/offsets/pending-offsets.ts'
import { clientOf, loseResponse, losesConnection } from './clients.ts'
import type { Coordinators } from './coordinators.ts'
import { type Call, type Disturber, type Outcome, run, runThen, topicNameOf } from './disturber.ts'
import { GroupState } from './group-state.ts'
import { NOTES } from './notes.ts'

/** The least time between two rebalances of a group if one takes seconds, as with a heartbeat. */
const SLOW_REBALANCES_MS = 15_000
/** The longest wait for a heartbeat. Most clients send one every three seconds. */
const STALL_MS = 3_500
/** The most groups that are remembered for one client id. */
const GROUPS_OF_CLIENT = 16

type Commit = 'OffsetCommit' | 'TxnOffsetCommit'

type Answer = Pick<OffsetFetchResponseGroupDraft, 'groupId' | 'topics'>

interface Member {
  readonly groupId: string
  readonly memberId: string
  readonly groupInstanceId: string | null
}

/**
 * Disturbs groups and their commits. A rebalance removes a member, as the end of its session would,
 * just before its commit or heartbeat. All errors that follow are the coordinator's own.
 */
export class Groups {
  readonly #disturber: Disturber
  readonly #coordinators: Coordinators
  readonly #groupOf
  readonly #clientOf
  /** The member id that kafkajs last got on each connection. */
  readonly #joined = new WeakMap<Caller, Member>()

  constructor(disturber: Disturber, coordinators: Coordinators) {
    this.#disturber = disturber
    this.#coordinators = coordinators
    this.#groupOf = disturber.memory('groups', () => new GroupState(disturber))
    this.#clientOf = disturber.memory('members', () => ({
      groups: new Set<GroupState>(),
      /** The group from which kafkajs was removed, and that it has not joined again. */
      removedFrom: undefined as GroupState | undefined,
    }))
  }

  /** Notes where a consumer reads. Reports whether it is a kafkajs that should now rejoin. */
  noteFetch(context: RequestContext, { topics }: FetchRequest): boolean {
    const client = this.#clientOf(context.clientId)
    let mustRejoin = false
    for (const { topic, topicId, partitions } of topics) {
      for (const { partition, fetchOffset } of partitions) {
        const name = `${topicNameOf(context, topic, topicId)}-${partition}`
        for (const group of client.groups) group.noteFetch(name, fetchOffset)
        mustRejoin ||= client.removedFrom?.reads(name) === true
      }
    }
    if (!mustRejoin) return false
    client.removedFrom = undefined
    this.noteRejoin(context)
    return true
  }

  /** Notes that kafkajs has got an error in a fetch, after which it rejoins. */
  noteRejoin(context: RequestContext): void {
    for (const group of this.#clientOf(context.clientId).groups) group.resume()
    if (isCluster(context)) this.#disturber.note(NOTES.sleepingKafkajs)
  }

  /**
   * Notes that a consumer gets records of a partition, or reports that it must wait for them. With
   * one seed in three, a group gets no more after its first records until it has rebalanced. A
   * short test of a consumer that commits by a timer would otherwise end before any heartbeat.
   */
  mayDeliver(context: RequestContext, partition: string): boolean {
    const groups = [...this.#clientOf(context.clientId).groups].filter((each) =>
      each.reads(partition),
    )
    const nowMs = this.#disturber.clock.monotonicMs()
    const stalls =
      this.#disturber.isOn('rebalance') && this.#disturber.seed % 3 === 1 && !isKafkajs(context)
    const isStalled = ({ stallsUntilMs = 0, rebalancedMs }: GroupState) =>
      nowMs < stallsUntilMs && rebalancedMs === -Infinity
    if (groups.some(isStalled)) return false
    for (const group of groups) {
      group.hasNews = true
      if (stalls) group.stallsUntilMs ??= nowMs + STALL_MS
    }
    return true
  }

  #enter({ clientId }: RequestContext, groupId: string): GroupState {
    const group = this.#groupOf(groupId)
    const client = this.#clientOf(clientId)
    client.groups.delete(group)
    keepNewest(client.groups.add(group), GROUPS_OF_CLIENT)
    if (client.removedFrom === group) client.removedFrom = undefined
    return group
  }

  async join(call: Call<'JoinGroup'>) {
    const { context, request } = call
    const { groupId, memberId } = request
    const group = this.#enter(context, groupId)
    const former = this.#joined.get(context.caller)
    if (memberId === '' && former?.groupId === groupId) {
      // Two fetchers of kafkajs may each rejoin, and the group would wait for the forgotten id.
      await orKafkaError(context.broker.groups.leave(groupId, [former]))
    } else if (memberId === '' && !meetsMoveAtCommit(context) && group.moves.isDue()) {
      group.moves.hit()
      return this.#coordinators.moveOfGroup(call, groupId)
    }
    if (!isKafkajs(context)) return run(call)
    return runThen(call, (response) => {
      const member = { groupId, memberId: response.memberId, groupInstanceId: null }
      if (member.memberId !== '') this.#joined.set(context.caller, member)
      return response
    })
  }

  async heartbeat(call: Call<'Heartbeat'>) {
    await this.#beforeHeartbeat(call.context, call.request)
    return run(call)
  }

  async consumerHeartbeat(call: Call<'ConsumerGroupHeartbeat'>) {
    const { groupId, memberId, memberEpoch, instanceId: groupInstanceId } = call.request
    if (memberEpoch === 0) this.#enter(call.context, groupId)
    const member = { groupId, memberId, groupInstanceId }
    if (memberEpoch > 0) await this.#beforeHeartbeat(call.context, member)
    return run(call)
  }

  /** Consumers that commit by a timer meet a rebalance at a heartbeat after they got records. */
  async #beforeHeartbeat(context: RequestContext, member: Member): Promise<void> {
    const group = this.#groupOf(member.groupId)
    watchAgain(context, group, member)
    if (!group.hasNews || !this.#disturber.isOn('rebalance')) return
    group.hasNews = false
    const isDue = group.rebalances.isDue() || group.rebalancedMs === -Infinity
    if (isDue) await this.#remove(context, member, 'a heartbeat', true)
  }

  commit<Name extends Commit>(call: Call<Name>): Outcome<Name> {
    const { context, request } = call
    const group = this.#groupOf(request.groupId)
    watchAgain(context, group, request)
    const offsets = request.topics.flatMap(({ name, topicId, partitions }) =>
      partitions.map(({ partitionIndex, committedOffset }): [string, number] => [
        `${topicNameOf(context, name, topicId)}-${partitionIndex}`,
        committedOffset,
      ]),
    )
    const progress = offsets.find(([partition, offset]) => group.isProgress(partition, offset))
    if (progress === undefined)
      return run(`${offsets}` === group.lostCommit ? caughtUp(call, group) : call)
    const what = `its commit of ${progress[0]} at offset ${progress[1]}`
    // A later commit must not overtake one that waits here.
    context.nextWaits = 'for the response'
    const noted = (): Outcome<Name> =>
      runThen(call, (response) => {
        const isStored = response.topics.every(({ partitions }) =>
          partitions.every(({ errorCode }) => errorCode === ErrorCode.NONE),
        )
        if (isStored) for (const [partition, offset] of offsets) group.noteCommit(partition, offset)
        group.hasNews &&= !isStored
        return response
      })
    return this.#disturbCommit({ ...call, handle: noted }, group, what, `${offsets}`)
  }

  async #disturbCommit<Name extends Commit>(
    call: Call<Name>,
    group: GroupState,
    what: string,
    offsets: string,
  ) {
    const { api, context, request } = call
    const { groupId, memberId } = request
    const isOfKafkajs = isKafkajs(context)
    const isMember = request.generationIdOrMemberEpoch >= 0
    const isRebalanceDue = isMember && group.rebalances.isDue()
    // aiokafka takes a lost response for a move.
    const isLossDue = group.losses.isDue() && clientOf(context) !== 'unnamed'
    const isMoveDue = meetsMoveAtCommit(context) && group.moves.isDue()
    // A producer's failure does not reach its consumer before the next heartbeat.
    if (isRebalanceDue && (await this.#remove(context, request, what, api !== 'OffsetCommit'))) {
      this.#disturber.note(isOfKafkajs ? NOTES.failedCommitOfKafkajs : NOTES.failedCommit)
      // If the application catches the error, kafkajs would go on until its next heartbeat.
      if (isOfKafkajs && !isCluster(context)) this.#clientOf(context.clientId).removedFrom = group
      return run(call)
    }
    if (isLossDue) {
      group.losses.hit()
      group.lostCommit = offsets
      const isWatched = api === 'OffsetCommit' && isMember && request.groupInstanceId === null
      if (isWatched && losesConnection(context)) {
        hasLeft(context, memberId)
        keepNewest(group.disconnected.add(memberId), GROUPS_OF_CLIENT)
      }
      return loseResponse(this.#disturber, call, `group ${groupId} stored ${what}`)
    }
    if (!isMoveDue) return run(call)
    group.moves.hit()
    return this.#coordinators.moveOfGroup(call, groupId)
  }

  /** Removes a member from a settled group. Resolves to whether it has done so. */
  async #remove(context: RequestContext, member: Member, before: string, isSlow: boolean) {
    const { groupId, memberId, groupInstanceId } = member
    const { groups, config } = context.broker
    const group = this.#groupOf(groupId)
    const classic = await orKafkaError(groups.describe(groupId))
    if (classic instanceof KafkaError || !group.canResume) return false
    if (classic !== undefined && classic.state !== 'Stable') return false
    const isAlone = classic?.members.length === 1 && !isCluster(context)
    const isQuick = !isSlow && isAlone && config.get('group.initial.rebalance.delay.ms') === 0
    const nowMs = this.#disturber.clock.monotonicMs()
    if (!isQuick && nowMs - group.rebalancedMs < SLOW_REBALANCES_MS) return false
    const codes = await orKafkaError(groups.leave(groupId, [{ memberId, groupInstanceId }]))
    if (codes instanceof KafkaError || codes[0] !== ErrorCode.NONE) return false
    group.rebalancedMs = nowMs
    group.rebalances.hit()
    group.resume()
    const text = `a member of group ${groupId} lost its partitions before ${before}`
    this.#disturber.record('rebalance', context, text)
    if (isKafkajs(context) && isCluster(context)) this.#disturber.note(NOTES.sleepingKafkajs)
    return true
  }

  async offsetFetch(call: Call<'OffsetFetch'>) {
    const { context, request } = call
    const { groups } = this.#clientOf(context.clientId)
    if (isKafkajs(context) && this.#groupOf(request.groupId).isResuming) {
      await this.#whenStable(context, request.groupId)
    }
    return runThen(call, (response) => {
      const answers: readonly Answer[] = response.groups ?? [
        { ...response, groupId: request.groupId },
      ]
      for (const { groupId = '', topics = [] } of answers) {
        const group = this.#groupOf(groupId)
        if (!groups.has(group)) continue
        for (const topic of topics) {
          const name = topicNameOf(context, topic.name, topic.topicId)
          const known = context.broker.metadata.current.topicsByName.get(name)?.partitions
          for (const partition of topic.partitions ?? []) {
            const { partitionIndex: index = -1, committedOffset = -1, errorCode } = partition
            if (errorCode !== ErrorCode.NONE || known?.[index] === undefined) continue
            const offset = group.offsetFor(`${name}-${index}`, committedOffset)
            if (offset !== committedOffset) Object.assign(partition, { committedOffset: offset })
          }
        }
      }
      return response
    })
  }

  /** Waits briefly for the offsets of a transaction that has ended. kafkajs cannot ask for that. */
  async #whenStable(context: RequestContext, groupId: string): Promise<void> {
    for (let attempt = 0; attempt < 20; attempt++) {
      const topics = await orKafkaError(context.broker.groups.allCommittedOffsets(groupId, true))
      if (topics instanceof KafkaError) return
      const offsets = topics.flatMap(({ partitions }) => partitions)
      if (!offsets.some(({ committed }) => committed === UNSTABLE_OFFSET)) return
      await this.#disturber.pause(context, 10)
    }
  }

  /** Ends the session of a share consumer before it acknowledges, so its records come again. */
  acknowledge<Name extends 'ShareFetch' | 'ShareAcknowledge'>(call: Call<Name>): Outcome<Name> {
    const { context, request } = call
    const acknowledges = request.topics.some(({ partitions }) =>
      partitions.some(({ acknowledgementBatches }) => acknowledgementBatches.length > 0),
    )
    const { rebalances } = this.#groupOf(request.groupId)
    if (!acknowledges || !rebalances.isDue()) return run(call)
    rebalances.hit()
    const text = `a member of share group ${request.groupId} lost its records before acknowledging`
    this.#disturber.record('rebalance', context, text)
    return this.#disturber.apply({ drop: 'before' }, call)
  }
}

/**
 * Raises the offsets of a repeated commit to those that the group has by now. librdkafka repeats a
 * commit behind later ones, and the group would look as if it never caught up.
 */
function caughtUp<Name extends Commit>(call: Call<Name>, group: GroupState): Call<Name> {
  for (const { name, topicId, partitions } of call.request.topics) {
    for (const partition of partitions) {
      const committed = group.committedIn(
        `${topicNameOf(call.context, name, topicId)}-${partition.partitionIndex}`,
      )
      partition.committedOffset = Math.max(partition.committedOffset, committed)
    }
  }
  return call
}

/** Lets a member whose connection chaos has closed leave when its next connection closes. */
function watchAgain(context: RequestContext, group: GroupState, { groupId, memberId }: Member) {
  if (group.disconnected.delete(memberId)) leaveOnDisconnect(context, groupId, memberId)
}

function isCluster({ broker }: RequestContext): boolean {
  return broker.metadata.current.brokers.size > 1
}

/**
 * Reports whether a client gets over a coordinator's move at a commit. The others meet it when they
 * join: kafkajs repeats a commit at the same node, librdkafka pauses for seconds, and aiokafka never
 * closes if its last commit fails so.
 */
function meetsMoveAtCommit(context: RequestContext): boolean {
  return ['Java', 'franz-go'].includes(clientOf(context))
}
