import { ErrorCode, KafkaError } from '#protocol'
import type { GroupRules } from '../../../config/like/rules/groups.ts'
import type { Decision } from '../../coordinator/coordinator-shard.ts'
import type { OwnTopic } from '../../coordinator/internal-topics.ts'
import type { ClassicProtocol } from '../classic/classic-protocol.ts'
import type { CountedGroups } from '../counted-groups.ts'
import type { GroupRecord } from '../group-records.ts'
import { type Group, groupOf, isVacant } from '../group-types.ts'
import { missingGroup } from '../member-epoch.ts'
import type { StreamsGroup } from './streams-group.ts'
import type { StreamsProtocol } from './streams-protocol.ts'
import type {
  StreamsGroupDescription,
  StreamsHeartbeatRequest,
  StreamsHeartbeatResponse,
} from './streams-requests.ts'

/** Finds or creates the streams groups of one shard, and applies their protocol. */
export class StreamsOperations {
  readonly #rules: GroupRules
  readonly #groups: CountedGroups<Group>
  readonly #protocol: StreamsProtocol
  readonly #classic: Pick<ClassicProtocol, 'discard'>

  constructor(
    groups: CountedGroups<Group>,
    protocol: StreamsProtocol,
    classic: Pick<ClassicProtocol, 'discard'>,
    rules: GroupRules,
  ) {
    this.#rules = rules
    this.#groups = groups
    this.#protocol = protocol
    this.#classic = classic
  }

  /**
   * Returns the group, or a new one for a member that joins, which may
   * replace an empty classic group. Throws if the group has another type.
   */
  #groupFor(request: StreamsHeartbeatRequest): StreamsGroup {
    const { groupId, memberId, memberEpoch, clientHost } = request
    const existing = this.#groups.get(groupId)
    if (existing?.type === 'streams') return existing
    if (memberEpoch !== 0) throw missingGroup(this.#rules, groupId, memberId)
    if (!isVacant(existing)) {
      throw new KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} is not a streams group.`)
    }
    if (existing === undefined) this.#groups.requireRoom(groupId, clientHost)
    return this.#protocol.newGroup(groupId)
  }

  /** Returns the internal topics of the group that do not exist yet. */
  missingTopics(request: StreamsHeartbeatRequest): readonly OwnTopic[] {
    return this.#protocol.missingTopics(this.#groupFor(request), request)
  }

  heartbeat(request: StreamsHeartbeatRequest): Decision<GroupRecord, StreamsHeartbeatResponse> {
    const { groupId, memberEpoch } = request
    const group = this.#groupFor(request)
    if (memberEpoch < 0) return this.#protocol.leave(group, request)
    const decision = this.#protocol.heartbeat(group, request)
    const before = groupOf(this.#groups, 'classic', groupId)
    if (before !== undefined) this.#classic.discard(before)
    this.#groups.set(groupId, group)
    if (before?.isStored !== true) return decision
    return { ...decision, records: [{ type: 'group', groupId, group: null }, ...decision.records] }
  }

  describe(groupId: string): StreamsGroupDescription | undefined {
    const group = groupOf(this.#groups, 'streams', groupId)
    return group && this.#protocol.describe(group)
  }
}
