import {
  type ControlPeer,
  type ControlRequest,
  type ControlResponseBody,
  ErrorCode,
  KafkaError,
  requireAccepted,
} from '#protocol'
import { Backoff } from '../../base/backoff.ts'
import { SHARE_STATE_TOPIC } from '../../config/internal-topics.ts'
import type { LimitUse } from '../../config/limit-use.ts'
import { NetworkError } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import { type CoordinatorOptions, CoordinatorTopic } from '../coordinator/coordinator-topic.ts'
import {
  keyText,
  MAX_STATES,
  ShareCoordinatorShard,
  type StateAction,
} from './share-coordinator-shard.ts'
import { requestFromWire, requestToWire, stateFromWire, stateToWire } from './state-messages.ts'
import {
  type ShareKey,
  type ShareState,
  type ShareStateRecord,
  shareStateCodec,
} from './state-records.ts'

export interface ShareCoordinatorOptions extends CoordinatorOptions {
  readonly persister: (brokerId: number) => ControlPeer
}

/**
 * Maximum time for retries while the state's partition has no leader, or has moved to another
 * broker.
 */
const RETRY_FOR_MS = 10_000
const REQUEST_TIMEOUT_MS = 5_000

/**
 * Stores the states of share groups on the leaders of their partitions of
 * `__share_group_state`, which may be this broker. All actions can be repeated safely.
 *
 * Must be created after `replica` has subscribed to the metadata.
 */
export class ShareCoordinator {
  readonly limit: () => LimitUse
  readonly #options: ShareCoordinatorOptions
  readonly #topic: CoordinatorTopic<ShareCoordinatorShard, ShareStateRecord>
  #stopped = false

  constructor(options: ShareCoordinatorOptions) {
    this.#options = options
    const { clock, metadata } = options
    const states = { count: 0 }
    options.config.memory.account.meter('share group states', () => states.count)
    this.limit = () => ({ key: 'share group states', used: states.count, max: MAX_STATES })
    this.#topic = new CoordinatorTopic(
      SHARE_STATE_TOPIC,
      options,
      shareStateCodec,
      (host) =>
        new ShareCoordinatorShard({
          memory: options.config.memory.account,
          host,
          clock,
          metadata,
          states,
        }),
    )
  }

  stop(): void {
    this.#stopped = true
    this.#topic.runtime.stop()
  }

  /** See `CoordinatorTopic`. `key` has the format of `keyText`. */
  coordinatorOf(key: string, waits = true): Promise<number> {
    return this.#topic.coordinatorOf(key, waits)
  }

  /** Sets the start offset, and resets the state if `stateEpoch` is higher than before. */
  async initialize(key: ShareKey, stateEpoch: number, startOffset: number): Promise<void> {
    await this.#carryOut(key, { do: 'initialize', stateEpoch, startOffset })
  }

  /**
   * Reads the state for the partition leader with this epoch, which then is the only one that can
   * write it. -1 only reads.
   */
  read(key: ShareKey, leaderEpoch: number): Promise<ShareState> {
    return this.#carryOut(key, { do: 'read', leaderEpoch })
  }

  async write(key: ShareKey, state: ShareState): Promise<void> {
    await this.#carryOut(key, { do: 'write', state })
  }

  async delete(key: ShareKey): Promise<void> {
    await this.#carryOut(key, { do: 'delete' })
  }

  /** Handles requests of other brokers. Returns undefined if the message is for another module. */
  receive(request: ControlRequest): Promise<ControlResponseBody> | undefined {
    return request.request === 'shareState' ? this.#respond(request.shareState) : undefined
  }

  async #respond(request: Parameters<typeof requestFromWire>[0]): Promise<ControlResponseBody> {
    const [key, action] = requestFromWire(request)
    return { shareState: stateToWire(await this.#carryOutHere(key, action)) }
  }

  async #carryOut(key: ShareKey, action: StateAction): Promise<ShareState> {
    const clock = this.#options.retryClock ?? this.#options.clock
    const giveUpMs = clock.monotonicMs() + RETRY_FOR_MS
    const backoff = new Backoff({ firstMs: 10, longestMs: 500 })
    for (;;) {
      try {
        return await this.#carryOutOnce(key, action)
      } catch (error) {
        const isOver = this.#stopped || clock.monotonicMs() >= giveUpMs
        if (error instanceof NetworkError && isOver) {
          throw new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, error.message)
        }
        if (isOver || !isTemporary(error)) throw error
      }
      await pause(clock, backoff.next())
    }
  }

  async #carryOutOnce(key: ShareKey, action: StateAction): Promise<ShareState> {
    const leaderId = await this.coordinatorOf(keyText(key))
    if (leaderId === this.#options.brokerId) return this.#carryOutHere(key, action)
    if (leaderId === -1) throw new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    const response = await this.#options
      .persister(leaderId)
      .control({ shareState: requestToWire(key, action) }, REQUEST_TIMEOUT_MS)
    requireAccepted(response)
    const { shareState } = response
    if (!shareState) throw new NetworkError('EPROTO', 'unexpected response from the broker')
    return stateFromWire(shareState)
  }

  async #carryOutHere(key: ShareKey, action: StateAction): Promise<ShareState> {
    return this.#topic.run(keyText(key), (shard) => ({
      ...shard.carryOut(key, action),
      canBeRefused: true,
    }))
  }
}

/** Reports whether a retry may succeed, because a new leader is found or has finished loading. */
function isTemporary(error: unknown): boolean {
  if (error instanceof NetworkError) return true
  return (
    error instanceof KafkaError &&
    (error.code === ErrorCode.NOT_COORDINATOR ||
      error.code === ErrorCode.COORDINATOR_NOT_AVAILABLE ||
      error.code === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
  )
}
