import { ErrorCode, KafkaError } from '#protocol'
import type { GroupRules } from '../../../config/like/rules/groups.ts'
import type { Decision } from '../../coordinator/coordinator-shard.ts'
import type { CountedGroups } from '../counted-groups.ts'
import type { GroupRecord } from '../group-records.ts'
import { type Group, groupOf } from '../group-types.ts'
import { missingGroup } from '../member-epoch.ts'
import type { ShareGroup } from './share-group.ts'
import { dropListedPartitions, type ShareProtocol } from './share-protocol.ts'
import type { StatefulTopic } from './share-records.ts'
import type {
  ShareGroupDescription,
  ShareHeartbeatRequest,
  ShareHeartbeatResponse,
  StartingTopic,
} from './share-requests.ts'

/** Finds or creates the share groups of one shard, and applies their protocol. */
export class ShareOperations {
  readonly #rules: GroupRules
  readonly #groups: CountedGroups<Group>
  readonly #protocol: ShareProtocol

  constructor(groups: CountedGroups<Group>, protocol: ShareProtocol, rules: GroupRules) {
    this.#rules = rules
    this.#groups = groups
    this.#protocol = protocol
  }

  /** Returns the share group, or undefined if the id is free. Throws if it has another type. */
  #find(groupId: string): ShareGroup | undefined {
    const group = this.#groups.get(groupId)
    if (group === undefined || group.type === 'share') return group
    throw new KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} is not a share group.`)
  }

  /** Returns the group, or a new one for a member that joins. */
  #groupFor(request: ShareHeartbeatRequest): ShareGroup {
    const { groupId, memberId, memberEpoch, clientHost } = request
    const existing = this.#find(groupId)
    if (existing !== undefined) return existing
    if (memberEpoch !== 0) throw missingGroup(this.#rules, groupId, memberId)
    return this.#create(groupId, clientHost)
  }

  #create(groupId: string, clientHost: string): ShareGroup {
    this.#groups.requireRoom(groupId, clientHost)
    return this.#protocol.newGroup(groupId)
  }

  /**
   * Returns partitions that the member would read and that may have no state. Throws if the member
   * would be refused.
   */
  unprepared(request: ShareHeartbeatRequest): StartingTopic[] {
    const group = this.#groupFor(request)
    const defersState = this.#rules.defersShareState && !request.isOwn
    if (defersState && !group.members.has(request.memberId)) return []
    return this.#protocol.unprepared(group, request)
  }

  /** Returns those of the partitions that no share group with this id reads. */
  unlisted(groupId: string, topics: readonly StatefulTopic[]): StatefulTopic[] {
    const stateful = this.#find(groupId)?.stateful
    return topics.map((topic) => dropListedPartitions(stateful, topic))
  }

  /** Handles a heartbeat. `prepared` has the partitions whose state has just been created. */
  heartbeat(
    request: ShareHeartbeatRequest,
    prepared: readonly StatefulTopic[],
  ): Decision<GroupRecord, ShareHeartbeatResponse> {
    const group = this.#groupFor(request)
    return request.memberEpoch < 0
      ? this.#protocol.leave(group, request)
      : this.#protocol.heartbeat(group, request, prepared)
  }

  describe(groupId: string): ShareGroupDescription | undefined {
    const group = groupOf(this.#groups, 'share', groupId)
    return group && this.#protocol.describe(group)
  }

  /** Returns the partitions for which a share group has state. Throws if there is no such group. */
  topics(groupId: string): readonly StatefulTopic[] {
    return [...this.#require(groupId).stateful.values()]
  }

  #require(groupId: string): ShareGroup {
    const group = this.#find(groupId)
    if (group !== undefined) return group
    throw new KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} not found.`)
  }

  /** Returns the same as `topics`, but also throws while the group has members. */
  idleTopics(groupId: string): readonly StatefulTopic[] {
    return [...this.#requireIdle(groupId).stateful.values()]
  }

  #requireIdle(groupId: string): ShareGroup {
    const group = this.#require(groupId)
    if (group.members.size === 0) return group
    throw new KafkaError(ErrorCode.NON_EMPTY_GROUP, `Group ${groupId} is not empty.`)
  }

  /**
   * Changes the topics that the group reads. Responds with the epoch of the change, which no
   * earlier state has. Throws while the group has members. Creates a group that does not exist if
   * `creator` is set, the host of the client.
   */
  changeTopics(
    groupId: string,
    change: (topics: readonly StatefulTopic[]) => readonly StatefulTopic[],
    creator?: string,
  ): Decision<GroupRecord, number> {
    const group =
      creator === undefined || this.#groups.has(groupId)
        ? this.#requireIdle(groupId)
        : this.#create(groupId, creator)
    return this.#protocol.changeTopics(group, change([...group.stateful.values()]))
  }
}
