import type { Assignment } from './assignment.ts'

export interface AssignorMember {
  readonly memberId: string
  readonly instanceId: string | null
  /** Ids of existing topics. Members with equal subscriptions share one object. */
  readonly topicIds: ReadonlySet<string>
  /** The previous target assignment. */
  readonly assigned: Assignment
}

/**
 * Target assignment by member id. A member whose target has not changed gets the same object as
 * before.
 */
export type Targets = Map<string, Assignment>

/** Computes the targets. `partitionCounts` holds every subscribed topic, by topic id. */
export type Assignor = (
  members: readonly AssignorMember[],
  partitionCounts: ReadonlyMap<string, number>,
) => Targets
