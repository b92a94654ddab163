import type { Assignment } from '../assignment.ts'
import type { AssignorMember, Targets } from '../assignor.ts'
import { assignUniformly } from '../consumer/uniform-assignor.ts'

/** Kafka's name for the only assignor of share groups. */
export const SHARE_ASSIGNOR = 'simple'

/**
 * Gives every partition at least one member, and every member at least one partition.
 * Partitions are first assigned as in consumer groups. Members that got none then join the
 * partitions with the fewest readers; they keep their previous partition if it has room.
 */
export function assignShares(
  members: readonly AssignorMember[],
  partitionCounts: ReadonlyMap<string, number>,
): Targets {
  const targets = assignUniformly(members, partitionCounts)
  const idle = members.filter(({ memberId }) => targets.get(memberId)!.size === 0)
  if (idle.length === 0) return targets
  const readers = new Readers(partitionCounts)
  // Readers per partition if members are spread evenly. Some partitions get fewer when
  // subscriptions differ.
  const total = [...partitionCounts.values()].reduce((sum, count) => sum + count, 0)
  const most = Math.ceil(members.length / Math.max(1, total))
  for (const target of targets.values()) readers.add(target)
  for (const member of idle) {
    const target = keptPlace(member, readers, most) ?? readers.emptiest(member.topicIds)
    if (target === undefined) continue
    readers.add(target)
    targets.set(member.memberId, target)
  }
  return targets
}

function keptPlace(
  { assigned, topicIds }: AssignorMember,
  readers: Readers,
  most: number,
): Assignment | undefined {
  const [topic, ...others] = assigned
  if (topic === undefined || others.length > 0 || topic[1].length !== 1) return undefined
  const [topicId, [partition = 0]] = topic
  const isPossible = topicIds.has(topicId) && readers.of(topicId, partition) < most
  return isPossible ? assigned : undefined
}

/** Counts the members that read each partition. */
class Readers {
  readonly #counts = new Map<string, number[]>()

  constructor(partitionCounts: ReadonlyMap<string, number>) {
    for (const [topicId, count] of partitionCounts) {
      this.#counts.set(topicId, new Array<number>(count).fill(0))
    }
  }

  of(topicId: string, partition: number): number {
    return this.#counts.get(topicId)?.[partition] ?? Number.POSITIVE_INFINITY
  }

  add(assignment: Assignment): void {
    for (const [topicId, partitions] of assignment) {
      const counts = this.#counts.get(topicId)!
      for (const partition of partitions) counts[partition]!++
    }
  }

  emptiest(topicIds: ReadonlySet<string>): Assignment | undefined {
    let best: { readonly topicId: string; readonly partition: number } | undefined
    let fewest = Number.POSITIVE_INFINITY
    for (const topicId of topicIds) {
      for (const [partition, count] of this.#counts.get(topicId)?.entries() ?? []) {
        if (count >= fewest) continue
        fewest = count
        best = { topicId, partition }
      }
    }
    return best === undefined ? undefined : new Map([[best.topicId, [best.partition]]])
  }
}
