import type { ConsumerGroup } from './consumer-group.ts'
import type { ConsumerRecord } from './consumer-records.ts'

/** Returns tombstones for all records of a member. */
export function memberTombstones(groupId: string, memberId: string): ConsumerRecord[] {
  return [
    { type: 'current', groupId, memberId, value: null },
    { type: 'target', groupId, memberId, value: null },
    { type: 'member', groupId, memberId, value: null },
  ]
}

/** Returns tombstones for all records of a group except its offsets. */
export function groupTombstones(group: ConsumerGroup): ConsumerRecord[] {
  const { groupId, members, patterns } = group
  return [
    ...[...members.keys()].flatMap((memberId) => memberTombstones(groupId, memberId)),
    ...[...patterns.keys()].map(
      (regex): ConsumerRecord => ({ type: 'pattern', groupId, regex, value: null }),
    ),
    { type: 'target epoch', groupId, value: null },
    { type: 'group epoch', groupId, value: null },
  ]
}
