import type { AssignorMember } from './assignor.ts'

/**
 * Returns the subscribers of each topic, in member order. When all members share one subscription,
 * it is read only once.
 */
export function subscribersByTopic<M extends Pick<AssignorMember, 'topicIds'>>(
  members: readonly M[],
): Map<string, M[]> {
  const kinds = new Set(members.map(({ topicIds }) => topicIds))
  const [only] = kinds
  if (kinds.size === 1 && only !== undefined) {
    const all = [...members]
    return new Map([...only].map((topicId) => [topicId, all]))
  }
  const subscribers = new Map<string, M[]>()
  for (const member of members) {
    for (const topicId of member.topicIds) {
      subscribers.getOrInsertComputed(topicId, () => []).push(member)
    }
  }
  return subscribers
}
