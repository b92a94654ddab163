import { ErrorCode } from '#protocol'
import type { Caller, RequestContext } from '../../broker/api/request-context.ts'
import { readSubscribedTopics } from '../../broker/group/consumer/embedded-protocol.ts'
import type { ClusterImage } from '../../broker/metadata/image.ts'
import { MixedAssignments } from './assignments.ts'
import { type Library, libraryOf } from './remedies.ts'
import {
  LimitedMap,
  type Observation,
  type OnResponse,
  type Rule,
  type RuleHost,
  shown,
  type Watches,
} from './rule.ts'

/** Part of the reason with which Java's consumer leaves after `max.poll.interval.ms`. */
const POLL_TIMEOUT = 'poll timeout has expired'
/** The libraries that leave their group if the application does not poll in time. */
const LEAVE_WITHOUT_POLL = new Set<Library | undefined>([
  'java',
  'librdkafka',
  'kafka-python',
  'aiokafka',
])
/** The most members of a group that are compared with each other. */
const MAX_COMPARED = 200
/** A response that comes this long after the wait that a fetch allows was held back. */
const HELD_MS = 500

interface Subscription {
  /** The sorted topics, and the regular expression if there is one. */
  readonly names: readonly string[]
  /** The topics that existed when it was made. */
  readonly existing: ClusterImage['topicsByName']
  readonly atMs: number
  /** The member had it at least between these two values of the rule's counter. */
  readonly from: number
  to: number
}

interface Member {
  readonly group: string
  readonly clientId: string | null
  readonly sessionMs: number
  readonly joinedMs: number
  /** The rebalance timeout, for which most clients send their `max.poll.interval.ms`. */
  readonly pollMs: number
  subscription?: Subscription
  topics?: readonly string[]
  regex?: string
  /** The last sign of life. Undefined after an error, which may be why the member is silent. */
  heard?: { readonly atMs: number; readonly connectionId: number } | undefined
}

/**
 * Finds members that time out, and members of one group with different subscriptions. A member has
 * timed out only if it speaks again after its silence: a process may well end without leaving.
 */
export class MemberRule implements Rule {
  readonly #host: RuleHost
  readonly #members: LimitedMap<Member>
  /** The member that has left over each connection without a reason, after a poll interval. */
  readonly #leftLate = new WeakMap<Caller, Member>()
  /** When each client id last got a response that was held back. kafkajs is silent until then. */
  readonly #heldUntilMs: LimitedMap<number>
  readonly #assignments: MixedAssignments
  #counter = 0

  constructor(host: RuleHost) {
    this.#host = host
    this.#members = new LimitedMap(host, 'members of groups')
    this.#heldUntilMs = new LimitedMap(host, 'client ids')
    this.#assignments = new MixedAssignments(host)
  }

  readonly outside: Watches = {
    JoinGroup: (context, request, onResponse) => {
      const { groupId, protocolType, protocols, sessionTimeoutMs, rebalanceTimeoutMs } = request
      // The members of Kafka Streams and Connect divide their work by rules of their own.
      const isConsumer = protocolType === 'consumer' && protocols[0]?.name !== 'stream'
      const topics =
        (isConsumer && protocols[0] && readSubscribedTopics(protocols[0].metadata)) || []
      const from = this.#counter++
      this.#speaks(context, groupId, request.memberId, onResponse)
      onResponse((response) => {
        if (response?.errorCode !== ErrorCode.NONE) return
        if (isConsumer) this.#assignments.joined(groupId, response)
        const times = { sessionMs: sessionTimeoutMs, pollMs: rebalanceTimeoutMs }
        const member = this.#joined(context, groupId, response.memberId, times)
        if (member !== undefined) this.#subscribes(context, member, topics, from)
      })
    },
    SyncGroup: (context, request, onResponse) => {
      this.#assignments.synced(context, request)
      this.#speaks(context, request.groupId, request.memberId, onResponse)
    },
    Fetch: ({ clientId }, { maxWaitMs }, onResponse) => {
      const dueMs = this.#host.clock.monotonicMs() + maxWaitMs + HELD_MS
      onResponse(() => {
        const [nowMs, key] = [this.#host.clock.monotonicMs(), clientId ?? '']
        if (nowMs <= dueMs || this.#heldUntilMs.obtain(key, () => nowMs) === undefined) return
        this.#heldUntilMs.set(key, nowMs)
      })
    },
    Heartbeat: (context, { groupId, memberId }, on) => this.#speaks(context, groupId, memberId, on),
    // A commit also restarts the session of a classic member.
    OffsetCommit: (context, { groupId, memberId }) => this.#speaks(context, groupId, memberId),
    LeaveGroup: (context, { groupId, memberId, members }) => {
      for (const each of members.length > 0 ? members : [{ memberId, reason: null }]) {
        this.#leaves(context, groupId, each.memberId, each.reason)
      }
    },
    ConsumerGroupHeartbeat: (context, request, onResponse) => {
      const { groupId, memberId, memberEpoch, rebalanceTimeoutMs: pollMs } = request
      const from = this.#counter++
      if (memberEpoch < 0) {
        this.#leaves(context, groupId, memberId, null)
        return
      }
      this.#speaks(context, groupId, memberId, onResponse)
      onResponse((response) => {
        if (response?.errorCode !== ErrorCode.NONE) return
        const sessionMs = context.broker.config.get('group.consumer.session.timeout.ms')
        const id = response.memberId ?? memberId
        const member = this.#joined(context, groupId, id, { sessionMs, pollMs })
        if (member === undefined) return
        // A heartbeat has only the parts of the subscription that have changed.
        member.topics = request.subscribedTopicNames ?? member.topics ?? []
        member.regex = request.subscribedTopicRegex ?? member.regex ?? ''
        const patterns = member.regex === '' ? [] : [`/${member.regex}/`]
        this.#subscribes(context, member, [...member.topics, ...patterns], from)
      })
    },
  }

  #joined(
    { clientId, caller }: RequestContext,
    group: string,
    memberId: string,
    times: Pick<Member, 'sessionMs' | 'pollMs'>,
  ): Member | undefined {
    const joinedMs = this.#host.clock.monotonicMs()
    const make = () => ({ group, clientId, joinedMs, ...times })
    const member = this.#members.obtain(keyOf(group, memberId), make)
    if (member !== undefined) member.heard = { atMs: joinedMs, connectionId: caller.connectionId }
    return member
  }

  #subscribes(context: RequestContext, member: Member, topics: readonly string[], from: number) {
    const names = [...new Set(topics)].sort()
    const existing = context.broker.metadata.current.topicsByName
    if (member.subscription?.names.join() !== names.join()) {
      member.subscription = { names, existing, atMs: this.#host.clock.now(), from, to: from }
    }
    member.subscription.to = this.#counter++
    // Only Java's classic consumer says why it leaves. The others show it by coming back unchanged.
    const left = this.#leftLate.get(context.caller)
    this.#leftLate.delete(context.caller)
    if (left?.group !== member.group || left.subscription?.names.join() !== names.join()) return
    const what = `It left and rejoined, as after ${left.pollMs} ms without a poll.`
    // A program that unsubscribes and subscribes again looks the same.
    this.#timedOut(left, what, { isAdvice: true })
  }

  /** Judges the silence before a request of a member. The next one begins with the response. */
  #speaks(
    { caller: { connectionId } }: RequestContext,
    group: string,
    memberId: string,
    onResponse?: OnResponse<'JoinGroup' | 'SyncGroup' | 'Heartbeat' | 'ConsumerGroupHeartbeat'>,
  ): void {
    const member = this.#members.get(keyOf(group, memberId))
    if (member === undefined) return
    const { clock } = this.#host
    const { heard } = member
    this.#judgeSilence(member, connectionId)
    member.heard = onResponse ? undefined : heard && { atMs: clock.monotonicMs(), connectionId }
    onResponse?.((response) => {
      const code = response?.errorCode
      const isAlive = code === ErrorCode.NONE || code === ErrorCode.REBALANCE_IN_PROGRESS
      member.heard = isAlive ? { atMs: clock.monotonicMs(), connectionId } : undefined
    })
  }

  #judgeSilence(member: Member, connectionId: number, { isLeave = false } = {}): void {
    const { heard, sessionMs, subscription } = member
    if (subscription !== undefined) subscription.to = this.#counter++
    // On another connection, the member may have been unable to reach its coordinator.
    if (heard?.connectionId !== connectionId) return
    const sinceMs = Math.max(heard.atMs, this.#heldUntilMs.get(member.clientId ?? '') ?? 0)
    const silentMs = this.#host.clock.monotonicMs() - sinceMs
    if (silentMs <= sessionMs) return
    const what = `It sent no heartbeat for ${Math.round(silentMs)} ms${isLeave ? ' before it left' : ''}, and its session lasts ${sessionMs} ms.`
    // A member that only leaves has lost no commit. Its service may be slow to shut down.
    this.#timedOut(member, what, { isAdvice: isLeave })
  }

  #leaves(context: RequestContext, group: string, memberId: string, reason: string | null): void {
    const member = this.#members.get(keyOf(group, memberId))
    if (member === undefined) return
    this.#judgeSilence(member, context.caller.connectionId, { isLeave: true })
    member.heard = undefined
    const { pollMs, joinedMs } = member
    const isLate = pollMs > 0 && this.#host.clock.monotonicMs() - joinedMs >= pollMs
    if (reason?.includes(POLL_TIMEOUT)) {
      this.#timedOut(member, `It left the group because it did not poll for ${pollMs} ms.`)
    } else if (!reason && isLate && LEAVE_WITHOUT_POLL.has(libraryOf(context))) {
      this.#leftLate.set(context.caller, member)
    }
  }

  #timedOut({ clientId, group }: Member, what: string, { isAdvice = false } = {}): void {
    this.#host.found({ kind: 'member-timeout', clientId, group, what, isAdvice })
  }

  /** Compares the last subscription of each member, since members change theirs one by one. */
  *judge(): Iterable<Observation> {
    const subscribed = [...this.#members.values()].flatMap(({ group, clientId, subscription }) =>
      subscription?.names.length ? [{ group, clientId, ...subscription }] : [],
    )
    for (const [group, members] of Map.groupBy(subscribed, (member) => member.group)) {
      if (new Set(members.map(({ names }) => names.join())).size === 1) continue
      if (members.length > MAX_COMPARED) this.#host.reachedLimit('compared members', MAX_COMPARED)
      const compared = members.slice(0, MAX_COMPARED)
      for (const one of compared) {
        const other = compared.find(
          (each) => each.from < one.to && one.from < each.to && lacks(each, one),
        )
        if (other === undefined) continue
        const what = `It subscribed to ${shown(one.names.join(', '))} while another member, ${shown(other.clientId)}, subscribed to ${shown(other.names.join(', '))}.`
        const subject = { clientId: one.clientId, group, atMs: Math.max(one.atMs, other.atMs) }
        const advice = { kind: 'mixed-subscriptions', what, isAdvice: true, ...subject } as const
        yield* this.#assignments.verdictOn(group, advice)
        break
      }
    }
  }
}

/**
 * Reports whether a subscription lacks a topic of another. A topic that was created or deleted
 * between the two does not count if they share one: a client resolves a pattern when it next asks.
 */
function lacks(one: Subscription, other: Subscription): boolean {
  const own = new Set(one.names)
  const mayBePattern = other.names.some((name) => own.has(name))
  const isLag = (name: string) =>
    mayBePattern && other.existing.has(name) && !one.existing.has(name)
  return other.names.some((name) => !own.has(name) && !isLag(name))
}

function keyOf(group: string, memberId: string): string {
  return `${group.length} ${group}${memberId}`
}
