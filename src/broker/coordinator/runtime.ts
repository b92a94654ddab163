import { ErrorCode, KafkaError } from '#protocol'
import { Backoff } from '../../base/backoff.ts'
import type { Clock, Logger, Timer } from '../../env/env.ts'
import { responseForFailedAppend } from './append-error.ts'
import { CoordinatorContext, type ShardOptions } from './coordinator-context.ts'
import type { CoordinatorShard, Decision } from './coordinator-shard.ts'
import type { MarkerToAppend, TransactionalProducer } from './partition-store.ts'
import { ReloadLog } from './reload-log.ts'

export interface RuntimeOptions<M extends CoordinatorShard<R>, R> extends ShardOptions<M, R> {
  readonly logger: Logger
  /** The clock for retries and waits, which go on while a test stops `clock` (the default). */
  readonly retryClock?: Clock | undefined
}

interface ShardState<M extends CoordinatorShard<R>, R> {
  /** Latest leader epoch seen. Events of older epochs are ignored. */
  leaderEpoch: number
  /** The loading or active shard, or undefined if this broker does not lead the partition. */
  context: CoordinatorContext<M, R> | undefined
  retry: Timer | undefined
  /** The delays before a failed load is retried. */
  readonly backoff: Backoff
  /** True if the shard replaces one that has failed in this leader epoch. */
  isReplacement: boolean
}

interface Waiter {
  readonly partition: number
  readonly timer: Timer
  readonly resolve: (loaded: boolean) => void
}

/**
 * Runs the shards of one internal topic, one for each partition that this broker leads: decide,
 * append, replay, answer.
 *
 * | event            | effect                                                           |
 * | ---------------- | ---------------------------------------------------------------- |
 * | lead(epoch)      | a new shard replays the log, then answers requests             |
 * | resign(epoch)    | the shard is dropped; waiting requests get NOT_COORDINATOR     |
 * | append fails     | the shard is dropped; a new one replays the log (same epoch)   |
 * | load fails       | retried after a delay, until the leader epoch changes            |
 */
export class CoordinatorRuntime<M extends CoordinatorShard<R>, R> {
  readonly #options: RuntimeOptions<M, R>
  readonly #shardStates = new Map<number, ShardState<M, R>>()
  readonly #waiters = new Set<Waiter>()
  readonly #reloads: ReloadLog
  #stopped = false

  constructor(options: RuntimeOptions<M, R>) {
    this.#options = options
    this.#reloads = new ReloadLog(options.clock, options.logger)
  }

  /** Called when this broker leads the partition in `leaderEpoch`. */
  lead(partition: number, leaderEpoch: number): void {
    const shardState = this.#newerEvent(partition, leaderEpoch)
    if (shardState === undefined) return
    this.#unload(shardState, ErrorCode.NOT_COORDINATOR)
    this.#start(partition, shardState)
  }

  /** Called when another broker, or none, leads the partition in `leaderEpoch`. */
  resign(partition: number, leaderEpoch: number): void {
    const shardState = this.#newerEvent(partition, leaderEpoch)
    if (shardState === undefined) return
    this.#unload(shardState, ErrorCode.NOT_COORDINATOR)
    this.#reloads.forget(partition)
  }

  /** Called when the topic is deleted. A new topic of that name starts at epoch 0 again. */
  forget(partition: number): void {
    const shardState = this.#shardStates.get(partition)
    if (shardState === undefined) return
    this.#unload(shardState, ErrorCode.NOT_COORDINATOR)
    this.#reloads.forget(partition)
    this.#shardStates.delete(partition)
  }

  /** Runs a decision on the partition's shard. Rejects with `KafkaError` if none is active. */
  async run<Response>(
    partition: number,
    decide: (shard: M) => Decision<R, Response>,
  ): Promise<Response> {
    return this.#active(partition).run(decide)
  }

  /**
   * Like `run`, but the records are one batch of a producer's transaction. Also rejects if the log
   * refuses it, in which case nothing has changed.
   */
  async runTransactional<Response>(
    partition: number,
    producer: TransactionalProducer,
    decide: (shard: M) => Decision<R, Response>,
  ): Promise<Response> {
    return this.#active(partition).runTransactional(producer, decide)
  }

  /** Ends a transaction in the partition. Resolves when its marker is committed. */
  async endTransaction(partition: number, marker: MarkerToAppend): Promise<void> {
    return this.#active(partition).endTransaction(marker)
  }

  /**
   * Like `run`, but stores nothing. While no append is pending it returns, or throws,
   * synchronously.
   */
  read<Response>(partition: number, read: (shard: M) => Response): Response | Promise<Response> {
    return this.#active(partition).read(read)
  }

  /** See `CoordinatorContext.peek`. */
  peek<Response>(partition: number, read: (shard: M) => Response): Response {
    return this.#active(partition).peek(read)
  }

  /** Calls `read` for each partition that this broker coordinates, and skips those that move. */
  async readEach<Response>(read: (shard: M) => Response): Promise<Response[]> {
    const responses: Response[] = []
    for (const partition of this.ledPartitions()) {
      try {
        responses.push(await this.read(partition, read))
      } catch (error) {
        if (!(error instanceof KafkaError) || error.code !== ErrorCode.NOT_COORDINATOR) throw error
      }
    }
    return responses
  }

  /** Returns the partitions that this broker coordinates, including those still loading. */
  ledPartitions(): number[] {
    return [...this.#shardStates]
      .filter(([, shardState]) => shardState.context !== undefined)
      .map(([partition]) => partition)
      .sort((a, b) => a - b)
  }

  /** Returns the shards that can store records now. Their state may not be committed yet. */
  writableShards(): { readonly partition: number; readonly shard: M }[] {
    const { store } = this.#options
    return [...this.#shardStates.values()]
      .flatMap(({ context }) => (context?.isActive ? [context] : []))
      .filter(({ partition, leaderEpoch }) => store.leads(partition, leaderEpoch))
      .filter(({ partition }) => store.hasEnoughReplicas(partition))
  }

  isLoading(partition: number): boolean {
    return this.#shardStates.get(partition)?.context?.isActive === false
  }

  /** Waits at most `timeoutMs` for the partition to be loaded. Resolves to true if it is. */
  async whenActive(partition: number, timeoutMs: number): Promise<boolean> {
    if (this.#shardStates.get(partition)?.context?.isActive) return true
    if (this.#stopped) return false
    return new Promise((resolve) => {
      const waiter: Waiter = {
        partition,
        resolve,
        timer: this.#retryClock.after(timeoutMs, () => this.#wake(waiter, false)),
      }
      this.#waiters.add(waiter)
    })
  }

  /**
   * Drops all shards. Waiting requests get COORDINATOR_NOT_AVAILABLE, so that their clients look
   * for another coordinator.
   */
  stop(): void {
    this.#stopped = true
    this.#reloads.stop()
    for (const shardState of this.#shardStates.values())
      this.#unload(shardState, ErrorCode.COORDINATOR_NOT_AVAILABLE)
    for (const waiter of this.#waiters) this.#wake(waiter, false)
  }

  get #retryClock(): Clock {
    return this.#options.retryClock ?? this.#options.clock
  }

  #newerEvent(partition: number, leaderEpoch: number): ShardState<M, R> | undefined {
    if (this.#stopped) return undefined
    let shardState = this.#shardStates.get(partition)
    if (shardState === undefined) {
      shardState = {
        leaderEpoch,
        context: undefined,
        isReplacement: false,
        retry: undefined,
        backoff: new Backoff({ firstMs: 10, longestMs: 1_000 }),
      }
      this.#shardStates.set(partition, shardState)
      return shardState
    }
    if (leaderEpoch <= shardState.leaderEpoch) return undefined
    shardState.leaderEpoch = leaderEpoch
    return shardState
  }

  #unload(shardState: ShardState<M, R>, code: ErrorCode): void {
    shardState.retry?.cancel()
    shardState.retry = undefined
    shardState.backoff.reset()
    shardState.isReplacement = false
    const { context } = shardState
    shardState.context = undefined
    context?.drop(new KafkaError(code))
  }

  #start(partition: number, shardState: ShardState<M, R>): void {
    const context = new CoordinatorContext<M, R>({
      ...this.#options,
      partition,
      leaderEpoch: shardState.leaderEpoch,
      failed: (error) => {
        this.#reloads.failed(partition, error)
        this.#replace(partition, shardState, context, error)
      },
    })
    shardState.context = context
    this.#load(partition, shardState, context)
  }

  #load(partition: number, shardState: ShardState<M, R>, context: CoordinatorContext<M, R>): void {
    const { clock, logger } = this.#options
    const { leaderEpoch } = shardState
    const startMs = clock.monotonicMs()
    context.load().then(
      (unreadable) => {
        if (context.isDropped) return
        shardState.backoff.reset()
        const tookMs = Math.round(clock.monotonicMs() - startMs)
        logger.debug({ partition, leaderEpoch, tookMs }, 'coordinator state loaded')
        this.#reloads.loaded(partition)
        if (unreadable > 0) {
          logger.warn(
            { partition, unreadable },
            'unknown records in an internal topic were skipped',
          )
        }
        for (const waiter of this.#waiters) {
          if (waiter.partition === partition) this.#wake(waiter, true)
        }
      },
      (error: unknown) => {
        if (context.isDropped) return
        const delayMs = shardState.backoff.next()
        this.#reloads.failed(partition, error)
        shardState.retry = this.#retryClock.after(delayMs, () =>
          this.#replace(partition, shardState, context, error),
        )
      },
    )
  }

  /**
   * Replaces a shard whose records could not be stored, or that could not be loaded, with a new one
   * that replays the log.
   */
  #replace(
    partition: number,
    shardState: ShardState<M, R>,
    context: CoordinatorContext<M, R>,
    error: unknown,
  ): void {
    shardState.retry = undefined
    context.drop(responseForFailedAppend(error))
    if (shardState.context !== context) return
    shardState.isReplacement = true
    this.#start(partition, shardState)
  }

  #active(partition: number): CoordinatorContext<M, R> {
    const { context, isReplacement } = this.#shardStates.get(partition) ?? {}
    if (context === undefined) {
      throw new KafkaError(
        this.#stopped ? ErrorCode.COORDINATOR_NOT_AVAILABLE : ErrorCode.NOT_COORDINATOR,
      )
    }
    // Another broker may lead without this one knowing. Then the state may be out of date, and
    // clients would wait in vain for a replacement to load.
    const wasOpen = context.isActive || isReplacement
    if (wasOpen && !this.#options.store.leads(partition, context.leaderEpoch)) {
      throw new KafkaError(ErrorCode.NOT_COORDINATOR)
    }
    if (!context.isActive) throw new KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    return context
  }

  #wake(waiter: Waiter, loaded: boolean): void {
    if (!this.#waiters.delete(waiter)) return
    waiter.timer.cancel()
    waiter.resolve(loaded)
  }
}
