import { MAX_TOPIC_NAME_LENGTH } from '../metadata/topic-name.ts'
import type { Member } from './classic/classic-group-member.ts'
import { readSubscribedTopics } from './consumer/embedded-protocol.ts'

export type TopicSet = Pick<ReadonlySet<string>, 'has'>

export const NO_TOPICS: TopicSet = new Set()
export const ANY_TOPIC: TopicSet = { has: () => true }

/**
 * Returns the topics that the members of a group subscribe to, or undefined if a subscription
 * cannot be parsed.
 */
export function subscribedTopics(group: {
  readonly members: ReadonlyMap<string, Member>
  readonly protocolName: string | null
}): ReadonlySet<string> | undefined {
  const topics = new Set<string>()
  for (const member of group.members.values()) {
    const own = readSubscribedTopics(member.subscriptionFor(group.protocolName))
    if (own === undefined) return undefined
    // Overlong names are skipped: no topic has one, and many of them would make the set slow.
    for (const topic of own) if (topic.length <= MAX_TOPIC_NAME_LENGTH) topics.add(topic)
  }
  return topics
}
