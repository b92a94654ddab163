import { ErrorCode, KafkaError } from '#protocol'
import { Backoff } from '../../base/backoff.ts'
import type { Clock } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import type { Coordinators, JoinRequest } from './add-partitions.ts'
import { COMPLETION_WAIT_MS } from './limits.ts'
import type { OtherBrokers } from './other-brokers.ts'
import type { TransactionCoordinator } from './transaction-coordinator.ts'

export interface ClusterCoordinatorsOptions {
  readonly clock: Clock
  readonly brokerId: number
  readonly transactions: Pick<TransactionCoordinator, 'join' | 'leaderOf'>
  readonly others: OtherBrokers
}

/**
 * Delay before a coordinator that is still completing the previous transaction is asked again. It
 * doubles with each attempt.
 */
const FIRST_PAUSE_MS = 5

/** Asks the coordinator of a transactional id, on this broker or another. */
export class ClusterCoordinators implements Coordinators {
  readonly #options: ClusterCoordinatorsOptions

  constructor(options: ClusterCoordinatorsOptions) {
    this.#options = options
  }

  async join(request: JoinRequest): Promise<readonly ErrorCode[]> {
    const { brokerId, transactions } = this.#options
    try {
      const coordinatorId = transactions.leaderOf(request.transactionalId)
      if (coordinatorId === -1) throw new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
      return coordinatorId === brokerId
        ? await transactions.join(request, COMPLETION_WAIT_MS)
        : await this.#joinElsewhere(coordinatorId, request)
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      return request.partitions.map(() => error.code)
    }
  }

  /**
   * Sends the request to the coordinator on another broker. This broker waits for the previous
   * transaction to complete, because a wait there would delay the responses to later requests.
   */
  async #joinElsewhere(coordinatorId: number, request: JoinRequest): Promise<readonly ErrorCode[]> {
    const { clock, others } = this.#options
    const endMs = clock.monotonicMs() + COMPLETION_WAIT_MS
    const backoff = new Backoff({ firstMs: FIRST_PAUSE_MS, longestMs: Infinity })
    for (;;) {
      const pauseMs = backoff.next()
      const codes = await others.join(coordinatorId, request)
      const isBusy = !request.verifyOnly && codes.includes(ErrorCode.CONCURRENT_TRANSACTIONS)
      if (!isBusy || clock.monotonicMs() + pauseMs > endMs) return codes
      await pause(clock, pauseMs)
    }
  }
}
