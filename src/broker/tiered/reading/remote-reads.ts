import { ErrorCode, KafkaError } from '#protocol'
import { keepNewest } from '../../../base/keep-newest.ts'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import type { Clock, Logger } from '../../../env/env.ts'
import { ObjectStoreError } from '../../../env/object-store.ts'
import { UnreadableObject } from '../owner.ts'
import { RangeCache } from './range-cache.ts'
import { ReadQuota } from './read-quota.ts'
import { bucketIsAway } from './whole-slice.ts'

export interface RemoteReadsOptions {
  readonly clock: Clock
  readonly config: BrokerConfig
  readonly logger: Logger
}

const RANGE_BYTES = 4 * 1024 * 1024
/** The most reads at a time, which leaves some connections of the store to uploads. */
const MAX_READS_AT_ONCE = 32
const MAX_WAITING_READS = 20_000
/** Calls without any success for this long count as an outage, long before they time out. */
const STALLED_MS = 10_000
const WARNING_INTERVAL_MS = 60_000
const MAX_REPORTED = 1_000

/** What the readers of all partitions share: memory, turns, the quota, and the log of failures. */
export class RemoteReads {
  readonly clock: Clock
  readonly cache: RangeCache
  readonly quota: ReadQuota
  readonly #config: BrokerConfig
  readonly #logger: Logger
  #runningCount = 0
  readonly #waiting = new Set<() => void>()
  #callCount = 0
  #progressMs = 0
  #warnedMs = Number.NEGATIVE_INFINITY
  #isFailing = false
  readonly #reported = new Set<string>()
  #isClosed = false

  constructor({ clock, config, logger }: RemoteReadsOptions) {
    this.clock = clock
    this.#config = config
    this.#logger = logger
    this.cache = new RangeCache(clock, () => this.#cacheBytes)
    this.quota = new ReadQuota(clock, () => this.#bytesPerSecond)
  }

  get #cacheBytes(): number {
    return this.#config.memory.bufferBytes('ottla.remote.fetch.cache.bytes')
  }

  get #bytesPerSecond(): number {
    return this.#config.get('remote.log.manager.fetch.max.bytes.per.second')
  }

  get waitingCount(): number {
    return this.#waiting.size
  }

  /** How long a fetch waits for the bucket, if that is longer than its own `maxWaitMs`. */
  get maxWaitMs(): number {
    return this.#config.get('remote.fetch.max.wait.ms')
  }

  /** The size of the next range. With many readers it shrinks, so that each has one in memory. */
  get rangeBytes(): number {
    const wanted = this.cache.unfinishedCount + this.#runningCount + this.#waiting.size
    const mostBytes = Math.min(RANGE_BYTES, this.#cacheBytes / (2 * wanted), this.#bytesPerSecond)
    return 2 ** Math.floor(Math.log2(mostBytes))
  }

  /** True if reading ahead delays no read that somebody waits for. */
  get hasSpareTurn(): boolean {
    return this.#runningCount < MAX_READS_AT_ONCE && !this.#isClosed
  }

  get isStalled(): boolean {
    return this.#callCount > 0 && this.clock.monotonicMs() - this.#progressMs >= STALLED_MS
  }

  /** Runs `work` when it is its turn; at once if `hasSpareTurn`. */
  async inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.#runningCount < MAX_READS_AT_ONCE) this.#runningCount++
    else if (this.#waiting.size >= MAX_WAITING_READS) {
      throw new ObjectStoreError('unavailable', `${MAX_WAITING_READS} reads wait for the bucket`)
    } else await new Promise<void>((begin) => this.#waiting.add(begin))
    try {
      return await work()
    } finally {
      const [next] = this.#waiting
      if (next === undefined) this.#runningCount--
      else {
        this.#waiting.delete(next)
        next()
      }
    }
  }

  /** Notes that a call to the bucket is in progress. */
  async watch<Result>(call: Promise<Result>): Promise<Result> {
    if (this.#callCount++ === 0) this.#progressMs = this.clock.monotonicMs()
    try {
      return await call
    } finally {
      this.#callCount--
    }
  }

  /** Called when records have arrived. */
  succeeded(): void {
    this.#progressMs = this.clock.monotonicMs()
    if (this.#isFailing) this.#logger.info({}, 'records are read from the bucket again')
    this.#isFailing = false
  }

  /**
   * Logs a failure, and returns the error for clients. Damage is logged once for each object, and
   * is no error to retry. All else is KAFKA_STORAGE_ERROR, which all clients retry.
   */
  failed(
    where: { readonly topic: string; readonly partition: number },
    error: unknown,
  ): KafkaError {
    const reason = error instanceof Error ? error.message : String(error)
    const fields = { reason, ...where }
    if (error instanceof ObjectStoreError) {
      const nowMs = this.clock.monotonicMs()
      if (nowMs - this.#warnedMs >= WARNING_INTERVAL_MS && !this.#isClosed) {
        this.#warnedMs = nowMs
        this.#isFailing = true
        const level = error.failure === 'settings' ? 'error' : 'warn'
        this.#logger[level](fields, 'records cannot be read from the bucket; clients will retry')
      }
    } else if (!this.#reported.has(reason)) {
      keepNewest(this.#reported.add(reason), MAX_REPORTED)
      const isKnown = error instanceof UnreadableObject
      this.#logger.error(
        isKnown ? fields : { err: error, ...where },
        'records in the bucket are unreadable; consumers stop before them',
      )
    }
    return error instanceof UnreadableObject && !error.isLater
      ? new KafkaError(ErrorCode.CORRUPT_MESSAGE, reason)
      : bucketIsAway()
  }

  close(): void {
    this.#isClosed = true
    this.cache.close()
  }
}
