import { gatherByKey } from '../../base/gathered.ts'

/** Partitions by topic id, in ascending order. Topics without partitions are omitted. Immutable. */
export type Assignment = ReadonlyMap<string, readonly number[]>

export const NOTHING_ASSIGNED: Assignment = new Map()

/** Creates an assignment from a list in any order, with possible duplicates, as clients send it. */
export function assignmentOf(
  topics: readonly { readonly topicId: string; readonly partitions: readonly number[] }[],
): Assignment {
  const assignment = new Map<string, readonly number[]>()
  const byTopic = gatherByKey<string, number>(
    topics.map(({ topicId, partitions }) => [topicId, partitions]),
  )
  for (const [topicId, all] of byTopic)
    if (all.size > 0) assignment.set(topicId, sortPartitions(all))
  return assignment
}

export function sortPartitions(partitions: Iterable<number>): number[] {
  return [...partitions].sort((left, right) => left - right)
}

export function isEmpty(assignment: Assignment): boolean {
  return assignment.size === 0
}

export function countOf(assignment: Assignment): number {
  let count = 0
  for (const partitions of assignment.values()) count += partitions.length
  return count
}

export function isSame(left: Assignment, right: Assignment): boolean {
  if (left === right) return true
  if (left.size !== right.size) return false
  for (const [topicId, partitions] of left) {
    const others = right.get(topicId)
    if (others?.length !== partitions.length) return false
    if (partitions.some((partition, index) => partition !== others[index])) return false
  }
  return true
}

/** Returns the partitions of `left` that are in `right`, or that are not if `isIn` is false. */
function filtered(left: Assignment, right: Assignment, isIn: boolean): Assignment {
  const result = new Map<string, readonly number[]>()
  for (const [topicId, partitions] of left) {
    const others = right.get(topicId)
    if (others === undefined || others === partitions) {
      if ((others === partitions) === isIn) result.set(topicId, partitions)
      continue
    }
    const set = new Set(others)
    const kept = partitions.filter((partition) => set.has(partition) === isIn)
    if (kept.length > 0) result.set(topicId, kept)
  }
  return result
}

export function intersection(left: Assignment, right: Assignment): Assignment {
  return filtered(left, right, true)
}

export function difference(left: Assignment, right: Assignment): Assignment {
  return filtered(left, right, false)
}

export function union(left: Assignment, right: Assignment): Assignment {
  if (isEmpty(right)) return left
  if (isEmpty(left)) return right
  const result = new Map(left)
  for (const [topicId, partitions] of right) {
    const mine = left.get(topicId)
    result.set(
      topicId,
      mine === undefined ? partitions : sortPartitions(new Set([...mine, ...partitions])),
    )
  }
  return result
}

/** Returns all partitions of a member, including those that it has yet to revoke. */
export function heldBy(current: {
  readonly assigned: Assignment
  readonly pendingRevocation: Assignment
}): Assignment {
  return union(current.assigned, current.pendingRevocation)
}

export function onlyWhere(
  assignment: Assignment,
  isWanted: (topicId: string, partition: number) => boolean,
): Assignment {
  const result = new Map<string, readonly number[]>()
  for (const [topicId, partitions] of assignment) {
    const kept = partitions.filter((partition) => isWanted(topicId, partition))
    if (kept.length > 0) result.set(topicId, kept)
  }
  return result
}

/** Converts an assignment to the form used by messages and records. */
export function topicPartitionsOf(
  assignment: Assignment,
): { topicId: string; partitions: readonly number[] }[] {
  return [...assignment].map(([topicId, partitions]) => ({ topicId, partitions }))
}
