/** The kinds of events of `--chaos`, by the names that `--chaos-without` takes. */
export const CHAOS_KINDS = ['rebalance'] as const

export type ChaosKind = (typeof CHAOS_KINDS)[number]
