import type {
  ControlRequest,
  ControlRequestBody,
  ControlResponse,
  ControlResponseBody,
} from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { coalescedMs } from '../../env/coalescing.ts'
import type { Clock, Logger, Timer } from '../../env/env.ts'
import { PauseAwareClock } from '../../env/pause-aware-clock.ts'

const SESSION = 'broker.session.timeout.ms'
const FETCH_TIMEOUT = 'controller.quorum.fetch.timeout.ms'
/** The defaults of Kafka, to which the timeouts can grow. */
const MAX_SESSION_MS = 9_000
const MAX_FETCH_TIMEOUT_MS = 2_000
/** A grown session timeout is halved after this long without a silence of a quarter of it. */
const CALM_MS = 60_000
const CALM_CHECK_MS = 1_000
/** The timeout for an in-process node that no test has failed. It only ends a hang. */
const LAST_RESORT_MS = 30_000

export interface AdaptiveTimeoutsOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly config: BrokerConfig
  /** Reports whether this node is the active controller, which decides for all. */
  readonly isController: () => boolean
  /** Reports whether a test has stopped or isolated a node. Only nodes in one process have it. */
  readonly mayFail?: ((nodeId: number) => boolean) | undefined
}

/**
 * How long this node waits for a silent one. As in Lifeguard (Dadgar and others, 2018), the
 * timeouts grow when nodes turn out to be slow, and time in which this node did not run is not
 * counted. Leases keep the configured length, so nodes need not agree on these timeouts.
 */
export class AdaptiveTimeouts {
  /** A clock that stands still while this process does not run. */
  readonly awakeClock: Clock
  /** Called when this process turns out to have been held up for this long. */
  onHeldUp: (ms: number) => void = () => undefined
  readonly #options: AdaptiveTimeoutsOptions
  /** The session timeout that the controller has chosen, or 0 for the configured one. */
  #grownSessionMs = 0
  #calmSinceMs = 0
  /** The longest hold-up of this process that the controller does not know of. */
  #unreportedMs = 0
  #timer: Timer | undefined

  constructor(options: AdaptiveTimeoutsOptions) {
    this.#options = options
    this.awakeClock = new PauseAwareClock(options.clock, (ms) => this.#heldUp(ms))
  }

  start(): void {
    this.#timer = this.awakeClock.after(coalescedMs(this.awakeClock, CALM_CHECK_MS), () => {
      this.start()
      this.#shrinkIfCalm()
    })
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  /** How long a broker may be silent before it is fenced. */
  sessionMsOf(nodeId: number): number {
    return this.#timeoutOf(nodeId, this.#sessionMs)
  }

  /** How long a voter may be silent before it counts as gone. */
  fetchTimeoutMsOf(nodeId: number): number {
    return this.#timeoutOf(nodeId, this.#fetchTimeoutMs)
  }

  /** Called when a node is alive after this long a silence. Only the controller acts on it. */
  wasSilent(nodeId: number, silentMs: number): void {
    const { isController, mayFail, config, logger } = this.#options
    const sessionMs = this.#sessionMs
    // A silence above the maximum is ignored, since no timeout would have been long enough.
    if (silentMs <= sessionMs / 4 || silentMs > MAX_SESSION_MS) return
    if (!isController() || mayFail !== undefined || config.isSet(SESSION)) return
    this.#calmSinceMs = this.awakeClock.monotonicMs()
    if (silentMs <= sessionMs / 2 || sessionMs >= MAX_SESSION_MS) return
    this.#grownSessionMs = Math.min(MAX_SESSION_MS, 2 * Math.ceil(Math.max(sessionMs, silentMs)))
    const fields = { nodeId, silentMs: Math.round(silentMs), ...this.#fields }
    logger.warn(fields, 'a node was slow, not dead: the timeouts grow')
  }

  // The timeouts and the pauses of nodes travel in the fetches of the quorum.

  /** Adds this node's longest unreported pause to an outgoing fetch. */
  requesting({ quorumFetch }: ControlRequestBody): void {
    if (quorumFetch) quorumFetch.heldUpMs = this.#unreportedMs
  }

  /** Adds the grown session timeout to the response to another node's fetch. */
  responding({ quorumFetch }: ControlResponseBody): void {
    if (quorumFetch) quorumFetch.grownSessionMs = this.#grownSessionMs
  }

  requested({ quorumFetch }: ControlRequest): void {
    if (quorumFetch) this.wasSilent(quorumFetch.replica?.nodeId ?? -1, quorumFetch.heldUpMs ?? 0)
  }

  responded(request: ControlRequestBody, { quorumFetch }: ControlResponse): void {
    if (!quorumFetch || quorumFetch.errorCode) return
    // The leader now knows of the pause. One during this fetch is reported with the next fetch.
    if (request.quorumFetch?.heldUpMs === this.#unreportedMs) this.#unreportedMs = 0
    this.#calmSinceMs = this.awakeClock.monotonicMs()
    const beforeMs = this.#sessionMs
    this.#grownSessionMs = Math.min(quorumFetch.grownSessionMs ?? 0, MAX_SESSION_MS)
    if (this.#sessionMs === beforeMs) return
    const how = this.#sessionMs > beforeMs ? 'grow' : 'shrink'
    this.#options.logger.info(this.#fields, `the controller lets the timeouts ${how}`)
  }

  #heldUp(ms: number): void {
    // Without a timer, the clock cannot tell a hold-up from idleness.
    if (this.#timer === undefined) return
    const { config } = this.#options
    this.onHeldUp(ms)
    this.wasSilent(config.get('node.id'), ms)
    if (ms <= MAX_SESSION_MS) this.#unreportedMs = Math.max(this.#unreportedMs, Math.floor(ms))
  }

  #shrinkIfCalm(): void {
    const { isController, config, logger } = this.#options
    const nowMs = this.awakeClock.monotonicMs()
    if (!isController() || nowMs < this.#calmSinceMs + CALM_MS) return
    this.#unreportedMs = 0
    if (this.#grownSessionMs === 0) return
    this.#calmSinceMs = nowMs
    const halfMs = Math.floor(this.#grownSessionMs / 2)
    this.#grownSessionMs = halfMs < 1.5 * config.get(SESSION) ? 0 : halfMs
    logger.info(this.#fields, 'the nodes answer in time again: the timeouts shrink')
  }

  #timeoutOf(nodeId: number, usualMs: number): number {
    const { mayFail, config } = this.#options
    if (mayFail === undefined || mayFail(nodeId) || mayFail(config.get('node.id'))) return usualMs
    return Math.max(usualMs, LAST_RESORT_MS)
  }

  get #sessionMs(): number {
    const { config } = this.#options
    return Math.max(config.get(SESSION), config.isSet(SESSION) ? 0 : this.#grownSessionMs)
  }

  get #fetchTimeoutMs(): number {
    const { config } = this.#options
    const configuredMs = config.get(FETCH_TIMEOUT)
    if (config.isSet(FETCH_TIMEOUT)) return configuredMs
    const grownMs = Math.floor((configuredMs * this.#sessionMs) / config.get(SESSION))
    return Math.min(grownMs, MAX_FETCH_TIMEOUT_MS)
  }

  get #fields() {
    return { sessionMs: this.#sessionMs, fetchTimeoutMs: this.#fetchTimeoutMs }
  }
}
