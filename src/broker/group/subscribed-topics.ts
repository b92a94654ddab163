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
    for (const topic of own) topics.add(topic)
  }
  return topics
}
