import type { Assignment } from './assignment.ts'

export interface AssignorMember {
  readonly memberId: string
  readonly instanceId: string | null
  /**
   * The ids of the subscribed topics that exist. Members with equal subscriptions share one set.
   */
  readonly topicIds: ReadonlySet<string>
  /** The previous target assignment. */
  readonly assigned: Assignment
}

/** The target assignment by member id. An unchanged target is the same object as before. */
export type Targets = Map<string, Assignment>

/** Computes the targets. `partitionCounts` holds every subscribed topic, by topic id. */
export type Assignor = (
  members: readonly AssignorMember[],
  partitionCounts: ReadonlyMap<string, number>,
) => Targets
