import type { BrokerContext } from '../api/request-context.ts'
import { readAssignment } from '../group/consumer/embedded-protocol.ts'
import type { GroupListing } from '../group/group-listing.ts'
import { taskKey } from '../group/streams/streams-tasks.ts'
import { sourcesOf } from '../group/streams/streams-topics.ts'
import { readerName } from '../replica/backlog/reader-starts.ts'

/** A member of a group of any type. */
export interface GroupMember {
  readonly clientId: string
  readonly clientHost: string
  /** Returns the partitions that the member is assigned in a topic. */
  partitionsIn(topic: string): readonly number[]
}

/** Resolves to the members of a group, or to undefined if it is gone. */
export async function membersOf(
  { groups, metadata }: BrokerContext,
  { groupId, type }: GroupListing,
): Promise<readonly GroupMember[] | undefined> {
  switch (type) {
    case 'classic':
      return (await groups.describe(groupId))?.members.map((member) => {
        let assigned: ReturnType<typeof readAssignment>
        return memberOf(member, (topic) => {
          assigned ??= readAssignment(member.assignment)
          return assigned?.assignedPartitions.find((each) => each.topic === topic)?.partitions
        })
      })
    case 'consumer':
      return (await groups.describeConsumer(groupId))?.members.map((member) =>
        memberOf(member, (topic) =>
          member.assigned.get(metadata.current.topicsByName.get(topic)?.topicId ?? ''),
        ),
      )
    case 'share':
      return (await groups.shares.describe(groupId))?.members.map((each) =>
        memberOf(each, () => []),
      )
    case 'streams': {
      const group = await groups.streams.describe(groupId)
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
