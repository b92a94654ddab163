import { departs } from '../../config/like/departures.ts'
import { configOf, type ProtocolOptions } from './protocol-options.ts'

interface AssignedGroup {
  readonly type: 'consumer' | 'share' | 'streams'
  readonly groupId: string
  readonly members: { readonly size: number }
}

/** When the targets of each group were last computed. Noted only under `ottla.like`. */
const assignedMs = new WeakMap<AssignedGroup, number>()

/**
 * Reports whether a group may get new targets now, and if so notes the time. Kafka computes them at
 * most once per assignment interval (KIP-1263), and at once for the first member.
 */
export function beginsAssignment(options: ProtocolOptions, group: AssignedGroup): boolean {
  if (departs(options.config, 'no assignment interval')) return true
  const nowMs = options.clock.monotonicMs()
  const lastMs = group.members.size === 0 ? undefined : assignedMs.get(group)
  const intervalMs = configOf(options, group)[`${group.type}.assignment.interval.ms`]
  if (lastMs !== undefined && nowMs < lastMs + intervalMs) return false
  assignedMs.set(group, nowMs)
  return true
}
