import { configOf, type ProtocolOptions } from './protocol-options.ts'

interface AssignedGroup {
  readonly type: 'consumer' | 'share' | 'streams'
  readonly groupId: string
  readonly members: { readonly size: number }
}

/** When the targets of each group were last computed. Noted only under `ottla.like`. */
const assignedMs = new WeakMap<AssignedGroup, number>()

export function noteAssignment({ rules, clock }: ProtocolOptions, group: AssignedGroup): void {
  if (rules.waitsForAssignmentInterval) assignedMs.set(group, clock.monotonicMs())
}

/**
 * Reports whether a group may get new targets now. Kafka computes them at most once per assignment
 * interval (KIP-1263), and at once for the first member.
 */
export function mayAssign(options: ProtocolOptions, group: AssignedGroup): boolean {
  const lastMs = assignedMs.get(group)
  if (lastMs === undefined || group.members.size === 0) return true
  const intervalMs = configOf(options, group)[`${group.type}.assignment.interval.ms`]
  return options.clock.monotonicMs() >= lastMs + intervalMs
}
