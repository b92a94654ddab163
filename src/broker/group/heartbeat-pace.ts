import type { GroupRules } from '../../config/like/rules/groups.ts'
import type { Clock } from '../../env/env.ts'
import type { CurrentAssignment } from './consumer/reconciliation.ts'
import { EAGER_HEARTBEAT_MS } from './limits.ts'

interface HeartbeatingMember {
  readonly epoch: number
  readonly members: { readonly size: number }
}

/**
 * Computes heartbeat intervals. The broker cannot push assignments: members receive them with their
 * next heartbeat. Members that wait for partitions therefore get a shorter interval, and so does
 * every member while the group changes. Consumers that start together share the partitions within a
 * second.
 */
export class HeartbeatPace {
  readonly #clock: Clock
  readonly #rules: GroupRules
  readonly #changedMs = new WeakMap<HeartbeatingMember, number>()

  constructor({ clock, rules }: { readonly clock: Clock; readonly rules: GroupRules }) {
    this.#rules = rules
    this.#clock = clock
  }

  /** Records that the group epoch has changed. */
  changed(group: HeartbeatingMember): void {
    this.#changedMs.set(group, this.#clock.monotonicMs())
  }

  /** Returns the heartbeat interval in ms, given the member's state after this heartbeat. */
  of(
    group: HeartbeatingMember,
    { state, memberEpoch }: Pick<CurrentAssignment, 'state' | 'memberEpoch'>,
    usualMs: number,
  ): number {
    if (!this.#rules.shortensHeartbeatInterval) return usualMs
    const changedMs = this.#changedMs.get(group) ?? Number.NEGATIVE_INFINITY
    const isChanging = memberEpoch > group.epoch || this.#clock.monotonicMs() - changedMs < usualMs
    if (state !== 'unreleased' && !isChanging) return usualMs
    return Math.min(usualMs, Math.max(EAGER_HEARTBEAT_MS, group.members.size))
  }
}
