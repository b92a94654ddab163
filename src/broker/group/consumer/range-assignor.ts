import type { Assignment } from '../assignment.ts'
import { isSame } from '../assignment.ts'
import type { AssignorMember, Targets } from '../assignor.ts'
import { subscribersByTopic } from '../subscribers.ts'

/**
 * Assigns ranges of consecutive partitions per topic. Topics with the same subscribers and
 * partition count are co-partitioned, which joins by key need. Static members are sorted first, so
 * that a restart moves no partitions.
 */
export function assignRanges(
  members: readonly AssignorMember[],
  partitionCounts: ReadonlyMap<string, number>,
): Targets {
  const shares = new Map(members.map(({ memberId }) => [memberId, new Map<string, number[]>()]))
  for (const [topicId, subscribers] of subscribersByTopic([...members].sort(byRank))) {
    const count = partitionCounts.get(topicId) ?? 0
    const least = Math.floor(count / subscribers.length)
    const withOneMore = count % subscribers.length
    let next = 0
    for (let index = 0; next < count; index++) {
      const length = index < withOneMore ? least + 1 : least
      const start = next
      shares.get(subscribers[index]!.memberId)?.set(
        topicId,
        Array.from({ length }, (_, offset) => start + offset),
      )
      next += length
    }
  }
  return new Map(
    members.map(({ memberId, assigned }): [string, Assignment] => {
      const share = shares.get(memberId) ?? assigned
      return [memberId, isSame(share, assigned) ? assigned : share]
    }),
  )
}

function byRank(left: AssignorMember, right: AssignorMember): number {
  if ((left.instanceId === null) !== (right.instanceId === null)) {
    return left.instanceId === null ? 1 : -1
  }
  return compare(left.instanceId ?? left.memberId, right.instanceId ?? right.memberId)
}

function compare(left: string, right: string): number {
  if (left === right) return 0
  return left < right ? -1 : 1
}
