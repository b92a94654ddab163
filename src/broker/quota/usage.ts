import { ErrorCode, KafkaError } from '#protocol'
import type { Clock } from '../../env/env.ts'
import type { SampledRate, Sampling } from './sampled-rate.ts'
import type { TokenBucket } from './token-bucket.ts'

/** A limit per second, and the counter of the clients that share it. */
interface Allowance<Counter> {
  readonly limit: number
  readonly counter: Counter
}

/** The limits of one user with one client id; undefined means unlimited. */
export interface ClientLimits {
  readonly produce: Allowance<SampledRate> | undefined
  readonly fetch: Allowance<SampledRate> | undefined
  /** The limit on request time, in percent of the broker's single thread. */
  readonly request: Allowance<SampledRate> | undefined
  readonly mutation: Allowance<TokenBucket> | undefined
  readonly charged: (kind: 'produce' | 'fetch' | 'mutation', amount: number) => void
}

/**
 * Charges one request to the quotas of its client, and computes how long that client must pause
 * (KIP-219).
 */
export class Usage {
  readonly #limits: ClientLimits
  readonly #sampling: Sampling
  readonly #clock: Clock
  #throttleMs = 0
  #isExempt = false

  constructor(limits: ClientLimits, sampling: Sampling, clock: Clock) {
    this.#limits = limits
    this.#sampling = sampling
    this.#clock = clock
  }

  /** How long the client must pause. The response says so, and the connection then waits. */
  get throttleMs(): number {
    return this.#throttleMs
  }

  /** Maximum size of a Fetch answer; a larger one would never fit into the quota. */
  get maxFetchedBytes(): number {
    if (this.#isExempt) return Infinity
    const { count, windowMs } = this.#sampling
    const limit = this.#limits.fetch?.limit ?? Infinity
    return Math.max(1, Math.floor((limit * (count - 1) * windowMs) / 1000))
  }

  /** Excludes the request from quotas, for traffic between nodes. */
  exempt(): void {
    this.#isExempt = true
  }

  produced(bytes: number): void {
    this.#charge('produce', bytes)
  }

  /** Counts records that a member of a share group has acquired, and so gets in any case. */
  acquired(bytes: number): void {
    this.#charge('fetch', bytes)
  }

  #charge(kind: 'produce' | 'fetch', bytes: number): void {
    const limit = this.#limits[kind]
    if (limit === undefined || this.#isExempt) return
    this.#record(limit, bytes)
    this.#limits.charged(kind, bytes)
  }

  /**
   * Returns false if the response exceeds the quota: it must not be sent now, and is not counted. A
   * response larger than the whole window, such as a single large batch, passes if nothing else was
   * sent; in Kafka its consumer waits forever.
   */
  fetched(bytes: number): boolean {
    const { fetch } = this.#limits
    if (fetch === undefined || this.#isExempt) return true
    const isFirst = fetch.counter.isIdle(this.#clock.monotonicMs())
    const passes = this.#record(fetch, bytes) === 0 || isFirst
    if (passes) this.#limits.charged('fetch', bytes)
    else fetch.counter.record(-bytes, this.#clock.monotonicMs())
    return passes
  }

  /**
   * Charges the time that the request took on the event loop. The resulting pause is at most one
   * window, as in Kafka.
   */
  worked(ms: number): void {
    const { request } = this.#limits
    if (request === undefined || this.#isExempt) return
    this.#record(request, ms / 10, this.#sampling.windowMs)
  }

  /**
   * Charges partitions that were created or deleted. With `strict`, throws
   * THROTTLING_QUOTA_EXCEEDED while there is a debt. Without it, for clients that do not know that
   * error, only the pause gets longer.
   */
  changed(partitions: number, strict: boolean): void {
    const { mutation } = this.#limits
    if (mutation === undefined) return
    const { limit, counter } = mutation
    const nowMs = this.#clock.monotonicMs()
    const debtMs = strict ? counter.debtMs(limit, nowMs) : 0
    if (debtMs === 0) this.#take(mutation, partitions, nowMs)
    this.#pause(strict ? debtMs : counter.debtMs(limit, nowMs))
    if (debtMs === 0) return
    const reason = 'too many partitions were created or deleted: the quota is used up for now'
    throw new KafkaError(ErrorCode.THROTTLING_QUOTA_EXCEEDED, reason)
  }

  /**
   * Charges partitions that a request creates implicitly; returns false while there is a debt. The
   * connection does not pause for them, since it may also carry records and heartbeats.
   */
  mayCreate(partitions: number): boolean {
    const { mutation } = this.#limits
    if (mutation === undefined) return true
    const { limit, counter } = mutation
    const nowMs = this.#clock.monotonicMs()
    if (counter.debtMs(limit, nowMs) > 0) return false
    this.#take(mutation, partitions, nowMs)
    return true
  }

  #take({ limit, counter }: Allowance<TokenBucket>, partitions: number, nowMs: number): void {
    counter.take(partitions, limit, nowMs)
    this.#limits.charged('mutation', partitions)
  }

  #record({ limit, counter }: Allowance<SampledRate>, value: number, maxMs = Infinity): number {
    const nowMs = this.#clock.monotonicMs()
    counter.record(value, nowMs)
    const excessMs = Math.min(counter.excessMs(limit, nowMs), maxMs)
    this.#pause(excessMs)
    return excessMs
  }

  #pause(ms: number): void {
    this.#throttleMs = Math.max(this.#throttleMs, Math.min(ms, MAX_PAUSE_MS))
  }
}

/** The longest pause, which is the maximum of the int32 field in the response. */
const MAX_PAUSE_MS = 2 ** 31 - 1
