import { ErrorCode, KafkaError, ProtocolError } from '#protocol'
import { BrokenInvariant } from '../../base/assert.ts'
import type { Clock, Timer } from '../../env/env.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { responseForFailedAppend } from './append-error.ts'
import type { CoordinatorShard, Decision, RecordCodec, ShardHost } from './coordinator-shard.ts'
import { Deadlines } from './deadlines.ts'
import { Parked } from './parked.ts'
import type {
  MarkerToAppend,
  PartitionStore,
  StoredRecord,
  TransactionalProducer,
} from './partition-store.ts'

/** How long a deadline is postponed while the partition has too few in-sync replicas. */
const REPLICAS_RETRY_MS = 1_000
/** The size of a stored record without its key and value, rounded up. */
const RECORD_OVERHEAD_BYTES = 32
export const BATCH_OVERHEAD_BYTES = 61

/** The options that all shards of an internal topic have in common. */
export interface ShardOptions<M, R> {
  readonly store: PartitionStore
  readonly codec: RecordCodec<R>
  readonly clock: Clock
  readonly createShard: (host: ShardHost<R>) => M
  /** Returns the size of the largest batch that the internal topic accepts. */
  readonly maxBatchBytes: () => number
}

export interface CoordinatorContextOptions<M, R> extends ShardOptions<M, R> {
  readonly partition: number
  readonly leaderEpoch: number
  /**
   * Called when the shard must be dropped, because a decision could not be stored or a bug has left
   * it in an unknown state.
   */
  readonly failed: (error: unknown) => void
}

/** A batch that is being appended, and the responses to release when it is committed. */
interface PendingAppend {
  committed: boolean
  readonly responses: Reply[]
}

interface Reply {
  resolve(): void
  reject(error: KafkaError): void
}

/**
 * One shard from its load until it is dropped. It belongs to one leader epoch, and a failure starts
 * another one in the same epoch.
 *
 * | state   | meaning                                                 |
 * | ------- | ------------------------------------------------------- |
 * | loading | replays the log; requests are refused                   |
 * | active  | decides, appends, replays, answers                      |
 * | dropped | answers nothing more; waiting requests got errors       |
 */
export class CoordinatorContext<M extends CoordinatorShard<R>, R> implements ShardHost<R> {
  readonly partition: number
  readonly leaderEpoch: number
  readonly deadlines = new Deadlines<R>()
  readonly shard: M
  readonly #options: CoordinatorContextOptions<M, R>
  #state: 'loading' | 'active' | 'dropped' = 'loading'
  readonly #parked = new Set<{ reject(error: KafkaError): void }>()
  /**
   * The appends that are not committed yet, oldest first. Their records are already replayed, but
   * no response that depends on them has been sent.
   */
  readonly #appends: PendingAppend[] = []
  /** The responses of the current decision, which wait until its records are committed. */
  #responses: Reply[] = []
  #timer: Timer | undefined
  #timerMs = Number.POSITIVE_INFINITY

  constructor(options: CoordinatorContextOptions<M, R>) {
    this.#options = options
    this.partition = options.partition
    this.leaderEpoch = options.leaderEpoch
    this.shard = options.createShard(this)
  }

  get isActive(): boolean {
    return this.#state === 'active'
  }

  get isDropped(): boolean {
    return this.#state === 'dropped'
  }

  /** Replays the whole log. Returns the number of records that this version cannot read. */
  async load(): Promise<number> {
    const { store, codec, leaderEpoch } = this.#options
    let unreadable = 0
    await store.load(
      this.partition,
      leaderEpoch,
      (stored, timestampMs, producer) => {
        if (this.isDropped) return
        const record = decodeOrUndefined(codec, stored)
        if (record === undefined) unreadable++
        else this.shard.replay(record, timestampMs, producer)
      },
      (marker) => {
        if (!this.isDropped) this.shard.replayMarker?.(marker)
      },
    )
    if (this.isDropped) return unreadable
    this.shard.loaded()
    this.#state = 'active'
    this.#afterDecision()
    this.#arm()
    return unreadable
  }

  /**
   * Runs a decision, and appends and replays its records. The response is released when they are
   * committed.
   */
  run<Response>(decide: (shard: M) => Decision<R, Response>): Response | Promise<Response> {
    const decision = this.#guarded(() => decide(this.shard))
    const { records, mayBeSplit, response } = decision
    if (decision.canBeRefused && records.length > 0) this.#requireReplicas()
    try {
      this.#append(records, mayBeSplit ?? false)
    } catch (error) {
      this.#options.failed(error)
      throw error
    }
    if (!(response instanceof Parked || decision.isProvisional)) return this.#release(response)
    const reply = response instanceof Parked ? response.wait() : response
    this.#afterDecision()
    return reply
  }

  /**
   * Like `run`, but the records are one batch of a producer's transaction. Throws if the log
   * refuses it. Nothing may have changed then, so the decision must not change session state.
   */
  runTransactional<Response>(
    producer: TransactionalProducer,
    decide: (shard: M) => Decision<R, Response>,
  ): Response | Promise<Response> {
    const { store, codec, clock, maxBatchBytes } = this.#options
    const { records, response } = this.#guarded(() => decide(this.shard))
    if (response instanceof Parked) throw new BrokenInvariant('transactional writes do not park')
    if (records.length > 0) {
      const stored = records.map((record) => codec.encode(record))
      if (batchBytes(stored) > maxBatchBytes()) {
        throw new KafkaError(ErrorCode.INVALID_COMMIT_OFFSET_SIZE)
      }
      const { partition, leaderEpoch } = this
      this.#track(store.appendTransactional(partition, leaderEpoch, producer, stored))
      const nowMs = clock.now()
      for (const record of records) this.shard.replay(record, nowMs, producer)
    }
    return this.#release(response)
  }

  /**
   * Ends a transaction in this partition. Throws if the log refuses the marker; resolves when it is
   * committed.
   */
  async endTransaction(marker: MarkerToAppend): Promise<void> {
    this.#track(this.#options.store.appendMarker(this.partition, this.leaderEpoch, marker))
    this.#guarded(() => this.shard.replayMarker?.(marker))
    return this.#release(undefined)
  }

  /**
   * Runs `read`, which stores nothing. The response is released when everything that it may depend
   * on is committed.
   */
  read<Response>(read: (shard: M) => Response): Response | Promise<Response> {
    return this.#release(this.#guarded(() => read(this.shard)))
  }

  /** Like `read`, but answers at once. The caller must not pass on what is not committed. */
  peek<Response>(read: (shard: M) => Response): Response {
    return this.#guarded(() => read(this.shard))
  }

  drop(error: KafkaError): void {
    if (this.isDropped) return
    this.#state = 'dropped'
    this.#timer?.cancel()
    for (const append of this.#appends)
      for (const response of append.responses) response.reject(error)
    for (const response of this.#responses) response.reject(error)
    for (const parked of this.#parked) parked.reject(error)
    this.#appends.length = 0
    this.#responses = []
    this.#parked.clear()
    this.shard.dropped?.()
  }

  park<Response>(): Parked<Response> {
    const parked = new Parked<Response>((self, response) => {
      // A request of a dropped shard has been answered with an error.
      if (!this.#parked.delete(self)) return
      this.#responses.push({
        resolve: () => self.resolve(response),
        reject: (error) => self.reject(error),
      })
    })
    this.#parked.add(parked)
    return parked
  }

  whenCommitted(run: () => void): void {
    this.#responses.push({ resolve: run, reject: () => undefined })
  }

  fits(records: readonly R[]): boolean {
    const { codec, maxBatchBytes } = this.#options
    return batchBytes(records.map((record) => codec.encode(record))) <= maxBatchBytes()
  }

  /** Ends a decision. Returns the response at once, or a promise if appends are pending. */
  #release<Response>(response: Response): Response | Promise<Response> {
    const reply =
      this.#appends.length === 0
        ? response
        : new Promise<Response>((resolve, reject) => {
            this.#responses.push({ resolve: () => resolve(response), reject })
          })
    this.#afterDecision()
    return reply
  }

  get #hasEnoughReplicas(): boolean {
    return this.#options.store.hasEnoughReplicas(this.partition)
  }

  #requireReplicas(): void {
    if (this.#hasEnoughReplicas) return
    throw responseForFailedAppend(new KafkaError(ErrorCode.NOT_ENOUGH_REPLICAS))
  }

  /**
   * Runs a decision. A `KafkaError` is an expected refusal that has changed nothing. Any other
   * error leaves the state unknown.
   */
  #guarded<T>(decide: () => T): T {
    try {
      return decide()
    } catch (error) {
      if (!(error instanceof KafkaError)) this.#options.failed(error)
      throw error
    }
  }

  /**
   * Appends and replays the records. If this throws, some may have taken effect, and the shard
   * cannot continue. A single record is stored whatever its size, so that lowering the limit cannot
   * keep a group or transaction from ending.
   */
  #append(records: readonly R[], mayBeSplit: boolean): void {
    const { codec, maxBatchBytes } = this.#options
    const roomBytes = maxBatchBytes() - BATCH_OVERHEAD_BYTES
    let batch: StoredRecord[] = []
    let bytes = 0
    let start = 0
    for (let index = 0; index < records.length; index++) {
      const stored = codec.encode(records[index]!)
      const size = storedBytes(stored)
      if (batch.length > 0 && bytes + size > roomBytes) {
        if (!mayBeSplit)
          throw new KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, 'too large for a batch')
        this.#appendBatch(batch, records.slice(start, index))
        batch = []
        bytes = 0
        start = index
      }
      batch.push(stored)
      bytes += size
    }
    if (batch.length > 0) this.#appendBatch(batch, start === 0 ? records : records.slice(start))
  }

  #appendBatch(stored: readonly StoredRecord[], records: readonly R[]): void {
    const { clock, store, leaderEpoch } = this.#options
    this.#track(store.append(this.partition, leaderEpoch, stored))
    const nowMs = clock.now()
    for (const record of records) this.shard.replay(record, nowMs)
  }

  #track(appending: Promise<void>): void {
    const append: PendingAppend = { committed: false, responses: [] }
    this.#appends.push(append)
    appending.then(
      () => this.#committed(append),
      (error: unknown) => {
        if (!this.isDropped) this.#options.failed(error)
      },
    )
  }

  #committed(append: PendingAppend): void {
    append.committed = true
    while (this.#appends[0]?.committed) {
      for (const response of this.#appends.shift()!.responses) response.resolve()
    }
  }

  #afterDecision(): void {
    if (this.#responses.length > 0) {
      const responses = this.#responses
      this.#responses = []
      const newest = this.#appends.at(-1)
      for (const response of responses) {
        if (newest === undefined) response.resolve()
        else newest.responses.push(response)
      }
    }
    if (this.deadlines.nextMs < this.#timerMs) this.#arm()
  }

  #arm(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#timerMs = this.deadlines.nextMs
    if (this.isDropped || this.#timerMs === Number.POSITIVE_INFINITY) return
    const { clock } = this.#options
    const delayMs = Math.max(0, Math.ceil(this.#timerMs - clock.monotonicMs()))
    // After a pause of the process, the heartbeats that arrived in the meantime are read before any
    // session expires.
    this.#timer = clock.after(delayMs, () => clock.endOfTick(() => this.#expire()))
  }

  /** Handles the due deadlines within a time budget: after a pause there may be thousands. */
  #expire(): void {
    if (this.isDropped) return
    const { clock } = this.#options
    const budget = new TimeBudget(clock)
    while (!budget.isOver(true)) {
      const nowMs = clock.monotonicMs()
      const due = this.deadlines.popDue(nowMs)
      if (due === undefined) break
      if (due.waitsForReplicas && !this.#hasEnoughReplicas) {
        this.deadlines.set(due, nowMs + REPLICAS_RETRY_MS)
        continue
      }
      try {
        this.#append(due.expire(), true)
      } catch (error) {
        this.#options.failed(error)
        if (error instanceof KafkaError) return
        throw error
      }
    }
    this.#afterDecision()
    this.#arm()
  }
}

function batchBytes(records: readonly StoredRecord[]): number {
  return records.reduce((bytes, record) => bytes + storedBytes(record), BATCH_OVERHEAD_BYTES)
}

function storedBytes({ key, value }: StoredRecord): number {
  return RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0)
}

/**
 * Returns undefined for a record that cannot be read. Such a record is counted and reported, but
 * does not keep the others from being served.
 */
function decodeOrUndefined<R>(codec: RecordCodec<R>, stored: StoredRecord): R | undefined {
  try {
    return codec.decode(stored)
  } catch (error) {
    if (error instanceof ProtocolError) return undefined
    throw error
  }
}
