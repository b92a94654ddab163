import { NOTHING_ASSIGNED } from '../assignment.ts'
import { EpochGroup, EpochMember } from '../epoch-group.ts'
import type { GroupCount } from '../group-count.ts'
import type { ShareCurrent, ShareMemberFacts, ShareRecord, StatefulTopic } from './share-records.ts'

const NEW_MEMBER: ShareCurrent = {
  memberEpoch: 0,
  previousMemberEpoch: 0,
  assigned: NOTHING_ASSIGNED,
}

export class ShareMember extends EpochMember<ShareMemberFacts, ShareCurrent> {
  current = NEW_MEMBER
}

/**
 * The state of a share group (KIP-932), built from its records; all of it is stored.
 * `share-protocol.ts` implements the rules. The leaders of the partitions track which records are
 * acknowledged.
 */
export class ShareGroup extends EpochGroup<ShareMemberFacts, ShareCurrent, ShareMember> {
  readonly type = 'share'
  readonly protocolType = 'share'
  /** Hash of the subscribed topics. */
  metadataHash = 0
  /** Partitions with delivery state, which members may read, by topic id. */
  stateful: ReadonlyMap<string, StatefulTopic> = new Map()

  constructor(groupId: string, count: GroupCount) {
    super(groupId, NEW_MEMBER, count)
  }

  get state(): 'Empty' | 'Stable' {
    return this.members.size === 0 ? 'Empty' : 'Stable'
  }

  /** Applies a record. `newMember` creates a member that the record introduces. */
  replay(
    record: ShareRecord,
    newMember: (memberId: string, facts: ShareMemberFacts) => ShareMember,
  ): void {
    switch (record.type) {
      case 'share epoch':
        this.epoch = record.value?.epoch ?? 0
        this.metadataHash = record.value?.metadataHash ?? 0
        break
      case 'share member':
        this.setFacts(record.memberId, record.value, newMember)
        break
      case 'share target epoch':
        this.assignmentEpoch = record.value ?? 0
        break
      case 'share target':
        this.setTarget(record.memberId, record.value)
        break
      case 'share current':
        this.setCurrent(record.memberId, record.value)
        break
      case 'share partitions':
        this.stateful = new Map(record.value?.map((topic) => [topic.topicId, topic]))
        break
    }
  }
}
