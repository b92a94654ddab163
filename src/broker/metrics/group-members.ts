import { readAssignment } from '../group/consumer/embedded-protocol.ts'
import type { GroupCoordinatorShard } from '../group/group-coordinator-shard.ts'
import type { GroupListing } from '../group/group-listing.ts'
import { taskKey } from '../group/streams/streams-tasks.ts'
import { sourcesOf } from '../group/streams/streams-topics.ts'
import type { MetadataView } from '../metadata/image.ts'
import { readerName } from '../replica/backlog/reader-starts.ts'

/** A member of a group of any type. */
export interface GroupMember {
  readonly clientId: string
  readonly clientHost: string
  /** Returns the partitions that the member is assigned in a topic. */
  partitionsIn(topic: string): readonly number[]
}

/** Returns the members of a group, or undefined if it is gone. */
export function membersOf(
  shard: GroupCoordinatorShard,
  metadata: MetadataView,
  { groupId, type }: GroupListing,
): readonly GroupMember[] | undefined {
  switch (type) {
    case 'classic':
      return shard.describe(groupId)?.members.map((member) => {
        let assigned: ReturnType<typeof readAssignment>
        return memberOf(member, (topic) => {
          assigned ??= readAssignment(member.assignment)
          return assigned?.assignedPartitions.find((each) => each.topic === topic)?.partitions
        })
      })
    case 'consumer':
      return shard
        .describeConsumer(groupId)
        ?.members.map((member) =>
          memberOf(member, (topic) =>
            member.assigned.get(metadata.current.topicsByName.get(topic)?.topicId ?? ''),
          ),
        )
    case 'share':
      return shard.share.describe(groupId)?.members.map((each) => memberOf(each, () => []))
    case 'streams': {
      const group = shard.streams.describe(groupId)
      return group?.members.map((member) =>
        memberOf(member, (topic) => {
          const reading = group.topology?.subtopologies.find((one) =>
            sourcesOf(one).includes(topic),
          )
          return reading && member.assigned.get(taskKey('active', reading.subtopologyId))
        }),
      )
    }
  }
}

function memberOf(
  { clientId, clientHost }: Omit<GroupMember, 'partitionsIn'>,
  assigned: (topic: string) => readonly number[] | undefined,
): GroupMember {
  return { clientId, clientHost, partitionsIn: (topic) => assigned(topic) ?? [] }
}

/** Returns the `readerName` of the member that has each partition of a topic. */
export function readersOf(members: readonly GroupMember[], topic: string): Map<number, string> {
  const readers = new Map<number, string>()
  for (const member of members) {
    const name = readerName(member)
    for (const partition of member.partitionsIn(topic)) readers.set(partition, name)
  }
  return readers
}
