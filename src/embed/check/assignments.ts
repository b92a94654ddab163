import type { Requests, ResponseDrafts } from '#protocol'
import type { RequestContext } from '../../broker/api/request-context.ts'
import {
  readAssignment,
  readSubscribedTopics,
} from '../../broker/group/consumer/embedded-protocol.ts'
import { LimitedMap, type Observation, type RuleHost, recordsIn, shown, topicOf } from './rule.ts'

interface MixedGroup {
  /** The topics of each member, as the leader was told. Undefined while all have the same. */
  subscriptions: ReadonlyMap<string, ReadonlySet<string>> | undefined
  /** A cooperative assignment leaves a partition with nobody while it changes hands. */
  isCooperative: boolean
  /** True once a member was given a topic that it has not subscribed to. */
  hasMisassigned: boolean
  /** Returns the harm of the latest assignment, if it left a topic with records to nobody. */
  unread?: () => Observation | undefined
}

/** Tells whether the leader of a classic group copes with members of different subscriptions. */
export class MixedAssignments {
  readonly #host: RuleHost
  readonly #groups: LimitedMap<MixedGroup>

  constructor(host: RuleHost) {
    this.#host = host
    this.#groups = new LimitedMap(host, 'groups')
  }

  /** Notes the response to a consumer's JoinGroup, which lists the members for the leader. */
  joined(groupId: string, { members = [], protocolName }: ResponseDrafts['JoinGroup']): void {
    if (members.length === 0) return
    const lists = members.map(({ metadata }) => readSubscribedTopics(metadata) ?? [])
    const isMixed = new Set(lists.map((topics) => topics.toSorted().join())).size > 1
    const make = () => ({ subscriptions: undefined, isCooperative: false, hasMisassigned: false })
    const group = isMixed ? this.#groups.obtain(groupId, make) : this.#groups.get(groupId)
    if (group === undefined) return
    group.isCooperative = protocolName?.includes('cooperative') === true
    group.subscriptions = isMixed
      ? new Map(members.map(({ memberId }, at) => [memberId, new Set(lists[at])]))
      : undefined
  }

  synced({ broker, clientId }: RequestContext, request: Requests['SyncGroup']): void {
    const group = this.#groups.get(request.groupId)
    const subscriptions = group?.subscriptions
    if (!group || !subscriptions || request.assignments.length === 0) return
    const atMs = this.#host.clock.now()
    const subject = { kind: 'mixed-subscriptions', clientId, group: request.groupId, atMs } as const
    const assigned = new Set<string>()
    for (const { memberId, assignment } of request.assignments) {
      for (const { topic, partitions } of readAssignment(assignment)?.assignedPartitions ?? []) {
        if (partitions.length === 0) continue
        assigned.add(topic)
        if (subscriptions.get(memberId)?.has(topic) !== false) continue
        group.hasMisassigned = true
        const what = `As the leader, it gave partition ${partitions[0]} of ${shown(topic)} to a member that has subscribed only to other topics.`
        this.#host.found({ what, ...subject })
        return
      }
    }
    // A topic of the leader itself is not left out because the subscriptions differ.
    const own = subscriptions.get(request.memberId)
    const left = [...subscriptions.values()]
      .flatMap((topics) => (group.isCooperative ? [] : [...topics]))
      .filter((topic) => !assigned.has(topic) && !own?.has(topic))
      .flatMap((name) => topicOf(broker, name) ?? [])
    group.unread = () => {
      const topic = left.find((each) => recordsIn(this.#host, each) > 0)?.name
      if (topic === undefined) return undefined
      const what = `As the leader, it gave the partitions of ${shown(topic)}, to which another member has subscribed, to nobody.`
      return { what, ...subject }
    }
  }

  /** Returns what to report of a group with mixed subscriptions, for which `advice` is the least. */
  verdictOn(groupId: string, advice: Observation): Observation[] {
    const group = this.#groups.get(groupId)
    return group?.hasMisassigned ? [] : [group?.unread?.() ?? advice]
  }
}
