import { ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../base/big-buffers.ts'
import type { Clock, Timer } from '../../env/env.ts'
import { endOfTurn } from '../../env/pause.ts'
import { CHUNK_SIZE } from '../../env/time-budget.ts'
import type { Acquisition } from './acquisition.ts'
import type { AcquiredRange } from './delivery.ts'
import type { Holder } from './runs.ts'
import type { SharePartition } from './share-partition.ts'
import type { ShareKey } from './state-records.ts'

/** Counts the bytes that fetches of all clients have read and not sent yet. */
export interface ResponseMemory {
  readonly isFull: boolean
  take(bytes: number): void
  release(bytes: number): void
}

export interface ShareFetchOptions {
  readonly memory: ResponseMemory
  readonly memberId: Holder
  /** Returns the time at which the locks of records acquired now expire. */
  readonly lockedUntilMs: () => number
  readonly maxWaitMs: number
  readonly maxBytes: number
  readonly maxRecords: number
  /**
   * KIP-1206: if true, `maxRecords` is a strict limit; otherwise the last batch is acquired
   * completely.
   */
  readonly isStrict: boolean
  readonly minDeliveryCount?: number | undefined
}

/** The records of one partition for the member, or an error. */
export interface PartitionTaken {
  readonly key: ShareKey
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
  readonly records: readonly Buffer[]
  readonly acquired: readonly AcquiredRange[]
}

/** The connection of the request. */
export interface ShareFetchCaller {
  readonly closed: boolean
  /** Calls `run` when the connection closes. Returns a function that cancels this. */
  onClose(run: () => void): () => void
}

/**
 * One ShareFetch request. It visits its partitions repeatedly, until one
 * of them has records or an error, or until `maxWaitMs` have passed.
 */
export class ShareFetch {
  readonly #clock: Clock
  readonly #open: (key: ShareKey) => SharePartition
  readonly #options: ShareFetchOptions
  #acquisition: Acquisition | undefined
  #isOver = false
  #isInterrupted = false
  /** Number of partitions that the request has opened so far, in the order of its keys. */
  #openedCount = 0
  #heldBytes = 0
  #wake: (() => void) | undefined

  constructor(clock: Clock, open: (key: ShareKey) => SharePartition, options: ShareFetchOptions) {
    this.#clock = clock
    this.#open = open
    this.#options = options
  }

  /** Resolves to undefined if the connection has closed. */
  async run(
    keys: readonly ShareKey[],
    caller: ShareFetchCaller,
  ): Promise<readonly PartitionTaken[] | undefined> {
    const forgetCaller = caller.onClose(() => this.expire())
    const { maxWaitMs } = this.#options
    const timer: Timer | undefined =
      maxWaitMs > 0 ? this.#clock.after(maxWaitMs, () => this.expire()) : undefined
    if (timer === undefined) this.#isOver = true
    try {
      for (;;) {
        const taken = await this.#round(keys)
        if (caller.closed) {
          for (const { records } of taken) bigBuffers.releaseAll(records)
          return undefined
        }
        if (taken.length > 0) return taken
        if (this.#isOver) return this.#outages(keys.slice(0, this.#openedCount))
        await this.#more(keys)
        if (this.#isInterrupted) return caller.closed ? undefined : []
      }
    } finally {
      timer?.cancel()
      forgetCaller()
      this.#options.memory.release(this.#heldBytes)
      // If this request was woken but did not visit all its partitions, other requests have to be
      // woken in its place.
      this.#each(keys.slice(0, this.#openedCount), (partition) => partition.wakeNext())
    }
  }

  /** Returns tiered storage errors. They are sent after the wait, since clients retry at once. */
  #outages(keys: readonly ShareKey[]): PartitionTaken[] {
    const failed: PartitionTaken[] = []
    this.#each(keys, ({ key, outage }) => {
      if (outage === undefined) return
      const { code: errorCode, message: errorMessage } = outage
      failed.push({ key, errorCode, errorMessage, records: [], acquired: [] })
    })
    return failed
  }

  /**
   * Calls `run` for each partition. Partitions that this broker does not lead are skipped here, and
   * reported by `#round`.
   */
  #each(keys: readonly ShareKey[], run: (partition: SharePartition) => void): void {
    for (const key of keys) {
      try {
        run(this.#open(key))
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error
      }
    }
  }

  /**
   * Ends the request with what it has. It acquires nothing more, since the connection may be
   * closed.
   */
  expire(): void {
    this.#isOver = true
    if (this.#acquisition !== undefined) this.#acquisition.isOver = true
    this.#wake?.()
  }

  /** Like `expire`, but a request that waits does not look at its partitions again. */
  interrupt(): void {
    this.#isInterrupted = true
    this.expire()
  }

  async #round(keys: readonly ShareKey[]): Promise<PartitionTaken[]> {
    const { memory, memberId, lockedUntilMs, maxBytes, maxRecords, isStrict } = this.#options
    const { minDeliveryCount } = this.#options
    const limits = { lockedUntilMs: lockedUntilMs(), maxRecords, isStrict, minDeliveryCount }
    const acquisition: Acquisition = { memberId, ...limits, count: 0, isOver: false }
    this.#acquisition = acquisition
    const found: PartitionTaken[] = []
    let sizeBytes = 0
    for (const [index, key] of keys.entries()) {
      if (acquisition.isOver || sizeBytes >= maxBytes || (sizeBytes > 0 && memory.isFull)) break
      if (index % CHUNK_SIZE === 0) {
        if (index > 0) await endOfTurn(this.#clock)
        const chunk = keys.slice(index, index + CHUNK_SIZE)
        this.#each(chunk, (partition) => partition.prepare())
        this.#openedCount = Math.max(this.#openedCount, index + chunk.length)
      }
      try {
        const room = maxBytes - sizeBytes
        const taken = await this.#open(key).take(acquisition, room, this.#hold)
        if (taken.acquired.length === 0) continue
        const { records, acquired } = taken
        found.push({ key, errorCode: ErrorCode.NONE, errorMessage: null, records, acquired })
        sizeBytes += taken.sizeBytes
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error
        const { code: errorCode, message: errorMessage } = error
        found.push({ key, errorCode, errorMessage, records: [], acquired: [] })
      }
    }
    return found
  }

  /** Counts the bytes read. Returns whether there is memory for more. */
  readonly #hold = (bytes: number): boolean => {
    const { memory } = this.#options
    this.#heldBytes += bytes
    memory.take(bytes)
    return !memory.isFull
  }

  /** Resolves when another round may find records. */
  #more(keys: readonly ShareKey[]): Promise<void> {
    return new Promise((resolve) => {
      const forget: (() => void)[] = []
      this.#wake = () => {
        this.#wake = undefined
        for (const run of forget) run()
        resolve()
      }
      const wake = this.#wake
      this.#each(keys, (partition) => forget.push(partition.whenMore(wake)))
      // A partition that has moved since the last round has to be reported.
      if (forget.length < keys.length) this.#clock.endOfTick(wake)
    })
  }
}
