/** The kinds of events of `--chaos`, by the names that `--chaos-without` takes. */
export const CHAOS_KINDS = [
  'rebalance',
  'lost-produce-response',
  'lost-commit-response',
  'leader-move',
  'coordinator-move',
  'small-fetch',
  'partition-lag',
  'late-topic',
] as const

export type ChaosKind = (typeof CHAOS_KINDS)[number]
