import type { Deadline } from '../../coordinator/deadlines.ts'
import type { PartitionCommit } from '../consumer/consumer-group.ts'
import type { ConsumerGroupState } from '../consumer/consumer-requests.ts'
import { NEW_MEMBER } from '../consumer/reconciliation.ts'
import { EpochGroup, EpochMember } from '../epoch-group.ts'
import type { GroupCount } from '../group-count.ts'
import type { GroupRecord } from '../group-records.ts'
import { OwnedPartitions } from '../owned-partitions.ts'
import { NO_TOPICS, type TopicSet } from '../subscribed-topics.ts'
import type {
  StreamsCurrent,
  StreamsEpoch,
  StreamsMemberFacts,
  StreamsRecord,
  Subtopology,
  Topology,
} from './streams-records.ts'
import { roleOf, subtopologyOf, taskKey, taskName } from './streams-tasks.ts'
import { sourcesOf } from './streams-topics.ts'
import { TaskOffsets } from './task-offsets.ts'

export type StreamsGroupState = ConsumerGroupState | 'NotReady'

export const NEW_STREAMS_MEMBER: StreamsCurrent = { ...NEW_MEMBER, since: new Map() }

/** The epoch record that a group is taken to have before its first record. */
const NO_BASIS: StreamsEpoch = {
  epoch: 0,
  metadataHash: 0,
  validatedTopologyEpoch: -1,
  standbyReplicas: -1,
}

export class StreamsMember extends EpochMember<StreamsMemberFacts, StreamsCurrent> {
  current = NEW_STREAMS_MEMBER
  readonly owned = new OwnedPartitions()

  /** Reports whether the member runs the task, or has yet to release it. */
  holds(key: string, partition: number): boolean {
    const { assigned, pendingRevocation } = this.current
    return (
      (assigned.get(key)?.includes(partition) ?? false) ||
      (pendingRevocation.get(key)?.includes(partition) ?? false)
    )
  }
}

/**
 * The state of a streams group (KIP-1071), built from its records. `streams-protocol.ts` implements
 * the rules. Three fields are not stored: `shutdownBy`, `offsets`, and `endpointEpoch`, which tells
 * members whether they have the latest endpoints.
 */
export class StreamsGroup extends EpochGroup<StreamsMemberFacts, StreamsCurrent, StreamsMember> {
  readonly type = 'streams'
  readonly protocolType = 'streams'
  readonly usesConsumerProtocol = true
  /** The end of the wait for more members, which begins when an empty group gets its first one. */
  readonly initialDelay: Deadline<GroupRecord>
  readonly offsets: TaskOffsets
  topology: Topology | undefined
  /** Everything that the targets of the latest epoch depend on. */
  basis: StreamsEpoch = NO_BASIS
  /** The member that requested a shutdown of the whole application. */
  shutdownBy: string | undefined
  endpointEpoch: number
  /** Subtopologies by the topics that they read. */
  #subtopologies: ReadonlyMap<string, Subtopology> = new Map()

  /** `endpointEpoch` must be a value that no former coordinator of the group has used. */
  constructor(
    groupId: string,
    initialDelay: Deadline<GroupRecord>,
    endpointEpoch: number,
    count: GroupCount,
  ) {
    super(groupId, NEW_STREAMS_MEMBER, count)
    this.initialDelay = initialDelay
    this.offsets = new TaskOffsets(count, this.kept)
    this.endpointEpoch = endpointEpoch
  }

  get state(): StreamsGroupState {
    if (this.members.size === 0) return 'Empty'
    if (this.topology?.epoch !== this.basis.validatedTopologyEpoch) return 'NotReady'
    if (this.epoch > this.assignmentEpoch) return 'Assigning'
    for (const { current } of this.members.values()) {
      if (current.state !== 'stable' || current.memberEpoch !== this.assignmentEpoch) {
        return 'Reconciling'
      }
    }
    return 'Stable'
  }

  staticMember(instanceId: string): StreamsMember | undefined {
    for (const member of this.members.values()) {
      if (member.facts.instanceId === instanceId) return member
    }
    return undefined
  }

  /**
   * Reports whether the member had all tasks of these offsets in that epoch, and still has them.
   * It learns of the new epoch with its next heartbeat; until then, such commits are valid.
   */
  hadTasksIn({ memberId, generation: memberEpoch, offsets }: PartitionCommit): boolean {
    const member = this.members.get(memberId)
    if (member === undefined || memberEpoch > member.current.memberEpoch) return false
    return offsets.every(({ topic, partition }) => {
      const { subtopologyId = '' } = this.#subtopologies.get(topic) ?? {}
      const since = member.current.since.get(taskName(subtopologyId, partition))
      return since !== undefined && since <= memberEpoch
    })
  }

  get topicsRead(): TopicSet {
    return this.members.size > 0 ? this.#subtopologies : NO_TOPICS
  }

  /**
   * Reports whether the member can take a task. A task has only one active member, and a process
   * has it in only one role.
   */
  isFree(memberId: string, processId: string, key: string, partition: number): boolean {
    const subtopologyId = subtopologyOf(key)
    const active = taskKey('active', subtopologyId)
    const standby = taskKey('standby', subtopologyId)
    for (const other of this.members.values()) {
      if (other.memberId === memberId) continue
      const isSameProcess = other.facts.processId === processId
      if (isSameProcess && other.holds(standby, partition)) return false
      if ((isSameProcess || roleOf(key) === 'active') && other.holds(active, partition)) {
        return false
      }
    }
    return true
  }

  /** Applies a record. `newMember` creates a member that the record introduces. */
  replay(
    record: StreamsRecord,
    newMember: (memberId: string, facts: StreamsMemberFacts) => StreamsMember,
  ): void {
    switch (record.type) {
      case 'streams epoch':
        this.basis = record.value ?? NO_BASIS
        this.epoch = this.basis.epoch
        break
      case 'streams member':
        this.setFacts(record.memberId, record.value, newMember)
        if (record.value === null) this.offsets.delete(record.memberId)
        if (this.members.size === 0) this.shutdownBy = undefined
        break
      case 'streams target epoch':
        this.assignmentEpoch = record.value?.assignmentEpoch ?? 0
        break
      case 'streams target':
        this.setTarget(record.memberId, record.value)
        break
      case 'streams current':
        if (this.members.get(record.memberId)?.facts.userEndpoint) this.endpointEpoch++
        this.setCurrent(record.memberId, record.value)
        break
      case 'streams topology':
        this.#setTopology(record.value ?? undefined)
        break
    }
  }

  #setTopology(topology: Topology | undefined): void {
    this.topology = topology
    this.#subtopologies = new Map(
      topology?.subtopologies.flatMap((subtopology) =>
        sourcesOf(subtopology).map((topic) => [topic, subtopology] as const),
      ),
    )
  }
}
