/** The kinds of events that `--chaos` has unless `--chaos-only` names others. */
export const USUAL_CHAOS_KINDS = [
  'rebalance',
  'lost-produce-response',
  'lost-commit-response',
  'leader-move',
  'coordinator-move',
  'small-fetch',
  'partition-lag',
  'late-topic',
] as const

/** The kinds of events, by the names that `--chaos-only` and `--chaos-without` take. */
export const CHAOS_KINDS = [...USUAL_CHAOS_KINDS, 'redelivery', 'member-join', 'backlog'] as const

export type ChaosKind = (typeof CHAOS_KINDS)[number]
