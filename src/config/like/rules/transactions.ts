import { departs, type LikeSetting } from '../departures.ts'

/** The rules of the transaction coordinator that depend on `ottla.like`. */
export interface TransactionRules {
  /**
   * A coordinator that has loaded its partition still recognises the retry of an InitProducerId.
   */
  readonly knowsInitRetryAfterLoad: boolean
  /** The InitProducerId of a fenced producer is refused before it aborts the open transaction. */
  readonly refusesInitWhenFenced: boolean
  /**
   * A producer whose transaction the coordinator has aborted gets no new epoch. Ottla's own clients
   * are exempt.
   */
  readonly keepsFencedAfterAbort: boolean
  /** After an InitProducerId, the aborted transaction before it cannot be ended again. */
  readonly forgetsAbortAtInit: boolean
  /**
   * A commit after the timeout gets INVALID_TXN_STATE, not PRODUCER_FENCED. Ottla's own clients are
   * exempt.
   */
  readonly callsLateCommitInvalid: boolean
}

export function transactionRulesOf(config: LikeSetting): TransactionRules {
  return {
    knowsInitRetryAfterLoad: departs(config, 'init retry after failover'),
    refusesInitWhenFenced: departs(config, 'fenced producer aborts nothing'),
    keepsFencedAfterAbort: !departs(config, 'new epoch after an abort'),
    forgetsAbortAtInit: !departs(config, 'abort after a new epoch'),
    callsLateCommitInvalid: !departs(config, 'late commit is fenced'),
  }
}
