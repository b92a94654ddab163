import type { Assignment } from './assignment.ts'
import { assignRanges } from './consumer/range-assignor.ts'
import { assignUniformly } from './consumer/uniform-assignor.ts'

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

/** The server-side assignors of consumer groups, by Kafka's names. */
export const assignors = {
  uniform: assignUniformly,
  range: assignRanges,
} as const satisfies Record<string, Assignor>

export type AssignorName = keyof typeof assignors
