import { departs, type LikeSetting } from '../departures.ts'

/** The rules of a broker's replicas that depend on `ottla.like`. */
export interface ReplicaRules {
  /** An append that too few replicas have is left to time out, instead of failing at once. */
  readonly awaitsIsr: boolean
  /** A transaction's first batch must not have a higher sequence than one that was not verified. */
  readonly refusesBatchAheadOfUnverified: boolean
}

export function replicaRulesOf(config: LikeSetting): ReplicaRules {
  return {
    awaitsIsr: !departs(config, 'error after append'),
    refusesBatchAheadOfUnverified: !departs(config, 'first batch after an unverified one'),
  }
}
