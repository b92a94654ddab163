import {
  type ConsumerGroupHeartbeatResponseDraft,
  ErrorCode,
  type JoinGroupRequest,
  type JoinGroupResponseDraft,
  type SyncGroupResponseDraft,
} from '#protocol'
import { leaveOnDisconnect } from '../../broker/api/leave-on-disconnect.ts'
import type { BrokerContext } from '../../broker/api/request-context.ts'
import { orKafkaError } from '../../broker/api/responses.ts'
import {
  readAssignment,
  readSubscribedTopics,
  readSubscription,
  withPartitions,
} from '../../broker/group/consumer/embedded-protocol.ts'
import { type Call, type Disturber, runThen, topicNameOf } from './disturber.ts'
import { type Member, type Protocol, protocolOf } from './group-state.ts'
import type { Members } from './members.ts'

type TopicPartitions = NonNullable<
  ConsumerGroupHeartbeatResponseDraft['assignment']
>['topicPartitions']

/** What the coordinator has answered when a member of a classic group last joined. */
interface Generation {
  readonly join: JoinGroupResponseDraft
  readonly protocol: Protocol
  readonly sessionMs: number
  /** The topics that the assignment depends on, with their partitions, as text. */
  readonly topics: string
  sync?: SyncGroupResponseDraft
}

interface Rebalance {
  /** The partitions that the member does not get for now. */
  taken: ReadonlySet<string>
  readonly takenForMs: number
  /** When they come back. It is known once the member has given them up. */
  returnsMs: number
  /** What is awaited from the member. After its sync, only the return of partitions is left. */
  awaits: 'join' | 'sync' | 'return'
}

/**
 * Takes one member through a rebalance without its coordinator. The generation stays, so no commit
 * or transaction fails, and no other member has to wait. Whatever the coordinator itself wants of
 * the member comes first.
 */
export class FeignedRebalances {
  readonly #disturber: Disturber
  readonly #members: Members
  readonly #generationOf
  readonly #running = new WeakMap<Member, Rebalance>()
  /** The assignment that the coordinator has last sent to each member of KIP-848. */
  readonly #assignments = new WeakMap<Member, TopicPartitions>()

  constructor(disturber: Disturber, members: Members) {
    this.#disturber = disturber
    this.#members = members
    this.#generationOf = disturber.memory('members', (): { latest?: Generation } => ({}))
  }

  /** Begins a rebalance that leaves the member without the `taken` partitions for a while. */
  begin(member: Member, taken: ReadonlySet<string>, takenForMs: number): void {
    this.#running.set(member, { taken, takenForMs, returnsMs: Infinity, awaits: 'join' })
    member.group.resume(member.protocol === 'eager' ? member.assigned : taken)
  }

  sessionMsOf({ id, groupId }: Member): number {
    return this.#generationOf(`${id} ${groupId}`).latest?.sessionMs ?? 0
  }

  isRunning(member: Member): boolean {
    return this.#running.has(member)
  }

  /** Reports whether the member has still to rejoin. */
  isRejoining(member: Member): boolean {
    return (this.#running.get(member)?.awaits ?? 'return') !== 'return'
  }

  /** Lets the member rejoin if it is time for its partitions to come back. Reports whether it is. */
  beginReturn(member: Member): boolean {
    const rebalance = this.#running.get(member)
    if (rebalance?.awaits !== 'return' || !this.#isOver(rebalance)) return false
    rebalance.awaits = 'join'
    member.group.resume(member.protocol === 'eager' ? member.assigned : rebalance.taken)
    return true
  }

  #isOver({ returnsMs }: Rebalance): boolean {
    return this.#disturber.clock.monotonicMs() >= returnsMs
  }

  async join(call: Call<'JoinGroup'>) {
    const { context, request } = call
    const { groupId, memberId } = request
    const member = this.#members.heardFrom(context, request)
    const rebalance = member && this.#running.get(member)
    const { latest } = this.#generationOf(`${memberId} ${groupId}`)
    if (rebalance !== undefined && latest?.sync !== undefined && (await isCurrent(call, latest))) {
      if (member && hasDroppedAssignment(member, rebalance, request)) rebalance.returnsMs = Infinity
      rebalance.awaits = 'sync'
      if (request.groupInstanceId === null) leaveOnDisconnect(context, groupId, memberId)
      return { ...latest.join, skipAssignment: false }
    }
    if (member !== undefined && this.#running.delete(member)) this.#members.noteGain(member, [])
    this.#members.groupOf(groupId).changes++
    return runThen(call, (join) => {
      if (join.errorCode !== ErrorCode.NONE) return join
      const [protocol, topics] = [
        protocolOf(request.protocolType, join.protocolName),
        topicsOf(context.broker, request, join),
      ]
      this.#generationOf(`${join.memberId} ${groupId}`).latest = {
        join,
        protocol,
        topics,
        sessionMs: request.sessionTimeoutMs,
      }
      return join
    })
  }

  sync(call: Call<'SyncGroup'>) {
    const { context, request } = call
    const member = this.#members.heardFrom(context, request)
    const rebalance = member && this.#running.get(member)
    const { latest } = this.#generationOf(`${request.memberId} ${request.groupId}`)
    if (member !== undefined && rebalance?.awaits === 'sync' && latest?.sync !== undefined) {
      const taken = this.#settle(member, rebalance)
      const isKept = (topic: string, index: number) => !taken.has(`${topic}-${index}`)
      return { ...latest.sync, assignment: withPartitions(latest.sync.assignment, isKept) }
    }
    return runThen(call, (sync) => {
      if (sync.errorCode !== ErrorCode.NONE || latest === undefined) return sync
      latest.sync = sync
      const { assignedPartitions = [] } = readAssignment(sync.assignment) ?? {}
      const names = assignedPartitions.flatMap(({ topic, partitions }) =>
        partitions
          .filter((index) => exists(context.broker, topic, index))
          .map((index) => `${topic}-${index}`),
      )
      this.#members.assign(context, request, latest.protocol, new Set(names))
      return sync
    })
  }

  /** Ends a round of a rebalance, and returns the partitions that stay away. */
  #settle(member: Member, rebalance: Rebalance): ReadonlySet<string> {
    const isOver = rebalance.taken.size === 0 || this.#isOver(rebalance)
    const [taken, back] = isOver ? [new Set<string>(), rebalance.taken] : [rebalance.taken, []]
    const gained = member.protocol === 'eager' ? member.assigned : back
    this.#members.noteGain(
      member,
      [...gained].filter((partition) => !taken.has(partition)),
    )
    const nowMs = this.#disturber.clock.monotonicMs()
    rebalance.returnsMs = Math.min(rebalance.returnsMs, nowMs + rebalance.takenForMs)
    rebalance.awaits = 'return'
    if (isOver) this.#running.delete(member)
    return taken
  }

  /** Notes the coordinator's answer to a heartbeat of KIP-848, and returns the member. */
  noteConsumerHeartbeat(
    { context, request }: Call<'ConsumerGroupHeartbeat'>,
    { memberId: given, assignment }: ConsumerGroupHeartbeatResponseDraft,
  ): Member | undefined {
    const who = { groupId: request.groupId, memberId: given ?? request.memberId }
    const known = this.#members.heardFrom(context, who)
    if (!assignment) return known
    const names = assignment.topicPartitions.flatMap(({ topicId, partitions }) =>
      partitions.map((index) => `${topicNameOf(context, '', topicId)}-${index}`),
    )
    // The coordinator repeats an assignment for as long as the member reports another.
    const isSame =
      known?.assigned.size === names.length && names.every((it) => known.assigned.has(it))
    if (isSame && request.memberEpoch > 0) return known
    if (known !== undefined) this.#running.delete(known)
    if (known !== undefined && request.memberEpoch === 0) known.assigned = new Set()
    const member = this.#members.assign(context, who, 'consumer', new Set(names))
    this.#assignments.set(member, assignment.topicPartitions)
    return member
  }

  /** Returns the assignment to send to a member of KIP-848, or undefined outside a rebalance. */
  assignmentFor(member: Member, { context, request }: Call<'ConsumerGroupHeartbeat'>) {
    const [rebalance, whole] = [this.#running.get(member), this.#assignments.get(member)]
    if (rebalance === undefined || whole === undefined) return undefined
    const isTaken = (topicId: string, index: number) =>
      rebalance.taken.has(`${topicNameOf(context, '', topicId)}-${index}`)
    const hasGivenUp = request.topicPartitions?.every(({ topicId, partitions }) =>
      partitions.every((index) => !isTaken(topicId, index)),
    )
    if (rebalance.awaits === 'join') rebalance.awaits = 'sync'
    else if (hasGivenUp && rebalance.awaits === 'sync') this.#settle(member, rebalance)
    if (this.#isOver(rebalance)) {
      this.#settle(member, rebalance)
      return { topicPartitions: whole }
    }
    const topicPartitions = whole
      .map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.filter((index) => !isTaken(topicId, index)),
      }))
      .filter(({ partitions }) => partitions.length > 0)
    return { topicPartitions }
  }
}

/**
 * Reports whether a member that joins may still have the partitions that were taken. kafka-python
 * drops an assignment that comes between two polls, and joins again with its old positions.
 */
function hasDroppedAssignment(
  { client, protocol }: Member,
  { awaits, taken }: Rebalance,
  { protocols: [first] }: JoinGroupRequest,
): boolean {
  if (client !== 'kafka-python' || awaits !== 'return') return false
  if (protocol === 'eager') return true
  const { ownedPartitions = [] } = (first && readSubscription(first.metadata)) ?? {}
  return ownedPartitions.some(({ topic, partitions }) =>
    partitions.some((index) => taken.has(`${topic}-${index}`)),
  )
}

/** Reports whether the coordinator is content with the member, and its assignment would stay. */
async function isCurrent({ context, request }: Call<'JoinGroup'>, { join, topics }: Generation) {
  if (topicsOf(context.broker, request, join) !== topics) return false
  const { groupId, memberId, groupInstanceId } = request
  const beat = async () =>
    context.broker.groups.heartbeat(groupId, memberId, groupInstanceId, join.generationId ?? -1)
  return (await orKafkaError(beat())) === ErrorCode.NONE
}

/** Describes the topics of a member, and those of the others if it leads them. */
function topicsOf(
  broker: BrokerContext,
  { protocols }: JoinGroupRequest,
  join: JoinGroupResponseDraft,
) {
  const subscriptions = [...protocols.slice(0, 1), ...join.members].map(({ metadata }) =>
    (readSubscribedTopics(metadata) ?? []).toSorted().map((name) => {
      const topic = broker.metadata.current.topicsByName.get(name)
      return [name, topic?.topicId, topic?.partitions.length]
    }),
  )
  return JSON.stringify(subscriptions)
}

function exists({ metadata }: BrokerContext, topic: string, index: number): boolean {
  return metadata.current.topicsByName.get(topic)?.partitions[index] !== undefined
}
