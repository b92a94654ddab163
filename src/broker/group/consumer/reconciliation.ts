import {
  type Assignment,
  countOf,
  difference,
  intersection,
  isEmpty,
  isSame,
  NOTHING_ASSIGNED,
  onlyWhere,
  union,
} from '../assignment.ts'

/**
 * Progress of a member towards its target assignment.
 *
 * | state      | the member                                                                    |
 * | ---------- | ----------------------------------------------------------------------------- |
 * | stable     | has all partitions of its epoch                                               |
 * | unrevoked  | stays in the old epoch until it has revoked the partitions that it loses      |
 * | unreleased | is in the new epoch, and waits for partitions that others have yet to release |
 */
export type MemberState = 'stable' | 'unrevoked' | 'unreleased'

export interface CurrentAssignment {
  /** The member's epoch, or `STATIC_MEMBER_AWAY` (-2) for a static member that left temporarily. */
  readonly memberEpoch: number
  readonly previousMemberEpoch: number
  readonly state: MemberState
  /** Partitions that the member may consume. */
  readonly assigned: Assignment
  /**
   * The partitions that the member was asked to revoke. Until it has, no other member gets them.
   */
  readonly pendingRevocation: Assignment
}

export const NEW_MEMBER: CurrentAssignment = {
  memberEpoch: 0,
  previousMemberEpoch: 0,
  state: 'stable',
  assigned: NOTHING_ASSIGNED,
  pendingRevocation: NOTHING_ASSIGNED,
}

export interface Reconciliation {
  readonly current: CurrentAssignment
  readonly target: Assignment
  readonly targetEpoch: number
  /** Partitions that the member reports as owned; undefined if unchanged. */
  readonly owned: Assignment | undefined
  /** Reports whether no member owns the partition or has yet to revoke it. */
  readonly isFree: (topicId: string, partition: number) => boolean
}

/**
 * Computes the next step of a member towards its target (KIP-848). The member first revokes
 * partitions, then enters the new epoch with those that are free, then receives the others as they
 * are released. Returns `current` itself if nothing changes.
 */
export function reconcile(step: Reconciliation): CurrentAssignment {
  const { current, targetEpoch, owned } = step
  switch (current.state) {
    case 'stable':
      return current.memberEpoch === targetEpoch ? current : towardsTarget(step)
    case 'unrevoked':
      return stillOwns(owned, current.pendingRevocation) ? current : towardsTarget(step)
    case 'unreleased':
      return towardsTarget(step)
  }
}

function towardsTarget(step: Reconciliation): CurrentAssignment {
  const { current, target, targetEpoch, owned, isFree } = step
  const kept = intersection(current.assigned, target)
  const toRevoke = difference(current.assigned, kept)
  if (!isEmpty(toRevoke) && stillOwns(owned, toRevoke)) {
    return {
      memberEpoch: current.memberEpoch,
      previousMemberEpoch: current.memberEpoch,
      state: 'unrevoked',
      assigned: kept,
      pendingRevocation: toRevoke,
    }
  }
  const missing = difference(target, kept)
  // The partitions that the member has just revoked are free for it, in case the target contains
  // them again.
  const isMine = (topicId: string, partition: number) =>
    current.pendingRevocation.get(topicId)?.includes(partition) ?? false
  const released = onlyWhere(
    missing,
    (topicId, partition) => isFree(topicId, partition) || isMine(topicId, partition),
  )
  const next: CurrentAssignment = {
    memberEpoch: targetEpoch,
    previousMemberEpoch: current.memberEpoch,
    state: countOf(released) < countOf(missing) ? 'unreleased' : 'stable',
    assigned: union(kept, released),
    pendingRevocation: NOTHING_ASSIGNED,
  }
  return isSameStep(current, next) ? current : next
}

/**
 * Reports whether two assignments are the same, apart from the previous epoch. That epoch must be
 * kept, because the response with the current one may have been lost.
 */
function isSameStep(current: CurrentAssignment, next: CurrentAssignment): boolean {
  return (
    current.memberEpoch === next.memberEpoch &&
    current.state === next.state &&
    isSame(current.assigned, next.assigned) &&
    isSame(current.pendingRevocation, next.pendingRevocation)
  )
}

function stillOwns(owned: Assignment | undefined, partitions: Assignment): boolean {
  return owned === undefined || !isEmpty(intersection(owned, partitions))
}
