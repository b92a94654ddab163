import type { Clock, Logger, Timer } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import type { MetadataView } from '../metadata/image.ts'
import type { BrokerHeartbeatReply } from './heartbeat.ts'

/**
 * Fraction of the session timeout for which this broker considers itself a leader after a
 * heartbeat. The rest allows for clock drift, and for a controller that answers shortly after it
 * has been replaced.
 */
const SURE_SHARE = 0.8
/** Fraction of the session timeout by which the wall clock must jump to count as a sleep. */
const SLEEP_SHARE = 0.1
/** Interval at which waiting requests check the lease. */
const WAIT_CHECK_MS = 20
/** Without a lease, the interval of the check that logs a lost or regained contact. */
const REPORT_CHECK_MS = 250

interface Renewal {
  /** The metadata offset that this broker must have applied before the renewal takes effect. */
  readonly offset: number
  readonly untilMs: number
  /** The start of the session, measured with `awakeClock`. */
  readonly awakeMs: number
}

export interface BrokerLeaseOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly metadata: MetadataView
  /** True if this machine may sleep while the other nodes run. */
  readonly maySleepAlone?: boolean
  /** A clock that stands still while this process is suspended. The default is `clock`. */
  readonly awakeClock?: Clock | undefined
  /** How long the controller probably waits for this broker, if that is more than its session. */
  readonly grownSessionMs?: () => number
}

/**
 * The time for which this broker can be sure that no other one leads its partitions. Answered
 * heartbeats renew it. When it has run out, requests wait for the renewal, until this broker has
 * run for a whole session without one. It then takes itself for cut off.
 */
export class BrokerLease {
  /** The session timeout of the controller; infinite until it has answered. */
  sessionMs = Number.POSITIVE_INFINITY
  /** When this broker last noticed that its machine had slept. Older heartbeats renew nothing. */
  wokeAtMs = Number.NEGATIVE_INFINITY
  readonly #options: BrokerLeaseOptions
  readonly #awakeClock: Clock
  readonly #woke: () => void
  #sureUntilMs = Number.NEGATIVE_INFINITY
  /** Answered heartbeats that have not taken effect yet, oldest first. */
  #renewals: Renewal[] = []
  /** When the session of the last effective renewal began, measured with `awakeClock`. */
  #renewedAtMs: number | undefined
  /** The wall clock minus the monotonic clock, at the last check. */
  #clockOffsetMs = Number.POSITIVE_INFINITY
  #hasYielded = false
  #isReportedCutOff = false
  #isStopped = false
  #reportTimer: Timer | undefined
  #wait: Promise<void> | undefined

  /** `woke` is called when a sleep of the machine has ended the lease. */
  constructor(options: BrokerLeaseOptions, woke: () => void) {
    this.#options = options
    this.#awakeClock = options.awakeClock ?? options.clock
    this.#woke = woke
  }

  /** True while the lease holds. It ends some time before the controller fences this broker. */
  get isValid(): boolean {
    const { clock, metadata } = this.#options
    const nowMs = clock.monotonicMs()
    this.noticeSleep(nowMs)
    for (let [next] = this.#renewals; next !== undefined; [next] = this.#renewals) {
      if (metadata.current.offset < next.offset) break
      this.#sureUntilMs = next.untilMs
      this.#renewedAtMs = next.awakeMs
      this.#hasYielded = false
      this.#renewals.shift()
    }
    return nowMs < this.#sureUntilMs
  }

  /** True if this broker has asked to hand over its leaderships, and has no result yet. */
  get hasYielded(): boolean {
    return !this.isValid && this.#hasYielded
  }

  /**
   * While the lease has run out and may soon be renewed, returns a promise after which to ask
   * again. All callers share it. With `leastMs`, a caller waits at least that long for a heartbeat.
   */
  whenRenewed(leastMs = 0): Promise<void> | undefined {
    if (this.isValid || this.#hasYielded || this.#isStopped) return undefined
    if (this.#isOverdue(leastMs)) return undefined
    this.#wait ??= pause(this.#options.clock, WAIT_CHECK_MS).then(() => {
      this.#wait = undefined
    })
    return this.#wait
  }

  #isOverdue(leastMs = 0): boolean {
    if (this.#renewedAtMs === undefined) return true
    const limitMs = Math.max(leastMs, this.sessionMs, this.#options.grownSessionMs?.() ?? 0)
    return this.#awakeClock.monotonicMs() >= this.#renewedAtMs + limitMs
  }

  /** Records a heartbeat's answer. The controller counts the session from `fromMs` or later. */
  renew(reply: BrokerHeartbeatReply, fromMs: number, sentMs: number): void {
    const { metadataOffset: offset, sessionMs } = reply
    this.sessionMs = sessionMs
    this.#renewals = this.#renewals.filter(({ untilMs }) => untilMs > sentMs)
    if (fromMs >= this.wokeAtMs) {
      const awakeMs = this.#awakeClock.monotonicMs() - (sentMs - fromMs)
      this.#renewals.push({ offset, untilMs: fromMs + SURE_SHARE * sessionMs, awakeMs })
    }
    this.#report()
  }

  /** Ends the lease if the machine has slept, which advances only the wall clock. */
  noticeSleep(nowMs: number): void {
    if (!this.#options.maySleepAlone) return
    const beforeMs = this.#clockOffsetMs
    this.#clockOffsetMs = this.#options.clock.now() - nowMs
    if (this.#clockOffsetMs - beforeMs <= SLEEP_SHARE * this.sessionMs) return
    this.wokeAtMs = nowMs
    this.#end()
    this.#woke()
  }

  /**
   * Gives up all leaderships until the next heartbeat is answered and the metadata up to that point
   * have been applied.
   */
  yield(): void {
    this.#hasYielded = true
    this.#end()
  }

  stop(): void {
    this.#isStopped = true
    this.#reportTimer?.cancel()
  }

  #end(): void {
    this.#renewals = []
    this.#sureUntilMs = Number.NEGATIVE_INFINITY
  }

  #report(): void {
    const { clock, logger } = this.#options
    this.#reportTimer?.cancel()
    if (this.#isStopped) return
    const { isValid } = this
    const delayMs = Math.max(REPORT_CHECK_MS, this.#sureUntilMs - clock.monotonicMs())
    this.#reportTimer = clock.after(delayMs, () => this.#report())
    if (isValid) {
      if (this.#isReportedCutOff) logger.info({}, 'this broker reaches the controller again')
      this.#isReportedCutOff = false
    } else if (this.#renewedAtMs !== undefined && this.#isOverdue() && !this.#isReportedCutOff) {
      this.#isReportedCutOff = true
      logger.warn(
        { silentMs: Math.round(this.#awakeClock.monotonicMs() - this.#renewedAtMs) },
        'this broker takes itself for cut off: no controller answers, so it refuses the partitions that others may lead by now',
      )
    }
  }
}
