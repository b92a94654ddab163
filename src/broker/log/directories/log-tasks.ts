import { BrokenInvariant } from '../../../base/assert.ts'
import { retentionDelayMs } from '../../../config/retention-delay.ts'
import { coalescedMs } from '../../../env/coalescing.ts'
import type { Timer } from '../../../env/env.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import type { Log } from '../log.ts'
import type { LogManagerOptions } from '../log-manager-options.ts'
import type { ProducerIds } from '../producers/producer-ids.ts'
import { Scrubber } from '../scrub/scrubber.ts'
import type { LogDirectory } from './log-directory.ts'

const IDLE_IDS_MS = 30_000
const SPACE_CHECK_MS = 2_000
/** The syncs that a start has deferred wait this long, so that its first clients have the disk. */
const DEFERRED_SYNCS_MS = 5_000
const MIN_INTERVAL_MS = 100

/**
 * The periodic tasks of all logs: free space, checkpoints, retention, the expiry of producers, and
 * the scrub.
 */
export class LogTasks {
  readonly scrubbers = new Map<LogDirectory, Scrubber>()
  /** Returns the metadata log if it is open. It is scrubbed with the first directory's logs. */
  metadataLog: () => Log | undefined = () => undefined
  /** Returns the time by which producers expire, which is -Infinity while the clock is in doubt. */
  ownTimeMs = (): number => this.#options.env.clock.now()
  /** Reports whether a broker lacks disk space. It frees some only after its leaders have. */
  othersLackRoom = (): boolean => false
  readonly #options: LogManagerOptions
  readonly #directories: readonly LogDirectory[]
  readonly #applyRetention: () => Promise<unknown>
  readonly #producerIds: ProducerIds
  readonly #timers = new Set<Timer>()
  /** The run of retention that a lack of space has started. */
  #freeing: Promise<unknown> | undefined
  #retentionFromMs = 0
  #closed = false
  #unsubscribe: (() => void) | undefined

  constructor(
    options: LogManagerOptions,
    directories: readonly LogDirectory[],
    applyRetention: () => Promise<unknown>,
    producerIds: ProducerIds,
  ) {
    this.#options = options
    this.#directories = directories
    this.#applyRetention = applyRetention
    this.#producerIds = producerIds
    for (const directory of directories) {
      const logs = () => this.#logsOf(directory)
      this.scrubbers.set(directory, new Scrubber(options.env, options.config, directory.path, logs))
    }
  }

  #logsOf(directory: LogDirectory): Log[] {
    const metadataLog = directory === this.#directories[0] ? this.metadataLog() : undefined
    return [...directory.logs.values(), ...(metadataLog === undefined ? [] : [metadataLog])]
  }

  async start(): Promise<void> {
    const { config, env } = this.#options
    const delayMs = retentionDelayMs(config)
    this.#retentionFromMs = env.clock.monotonicMs() + delayMs
    await Promise.all(this.#directories.map((directory) => this.#checkSpace(directory)))
    // Each directory has its own timers, so that a disk that hangs does not keep the others
    // waiting.
    for (const directory of this.#directories) {
      const spaceMs = () => coalescedMs(env.clock, SPACE_CHECK_MS)
      this.#every(spaceMs, () => this.#checkSpace(directory))
      const checkpointMs = () => config.get('log.flush.offset.checkpoint.interval.ms')
      const soonMs = directory.hasDeferredSyncs ? DEFERRED_SYNCS_MS : Number.POSITIVE_INFINITY
      this.#every(checkpointMs, () => directory.checkpoint(), Math.min(soonMs, checkpointMs()))
      const highWatermarkMs = () => config.get('replica.high.watermark.checkpoint.interval.ms')
      this.#every(highWatermarkMs, () => directory.checkpointHighWatermarks())
    }
    const retentionMs = () => config.get('log.retention.check.interval.ms')
    const firstMs = Math.min(config.get('log.initial.task.delay.ms'), retentionMs())
    this.#every(retentionMs, () => this.#applyRetention(), Math.max(delayMs, firstMs))
    if (delayMs > retentionMs()) {
      env.logger.info({ delayMs }, 'nothing expires until log.initial.task.delay.ms has passed')
    }
    const expiryMs = () => config.get('producer.id.expiration.check.interval.ms')
    this.#every(expiryMs, () => this.#expireProducers())
    const idleMs = () => coalescedMs(env.clock, IDLE_IDS_MS)
    this.#every(idleMs, () => this.#producerIds.noteIdle(env.clock.now()))
    for (const scrubber of this.scrubbers.values()) scrubber.start()
    this.#unsubscribe = config.onChange(() => {
      for (const scrubber of this.scrubbers.values()) scrubber.schedule()
    })
  }

  #every(intervalMs: () => number, run: () => unknown, firstMs = intervalMs()): void {
    if (this.#closed) return
    const delayMs = Math.max(MIN_INTERVAL_MS, firstMs)
    const timer = this.#options.env.clock.after(delayMs, async () => {
      this.#timers.delete(timer)
      await this.#attempt(run)
      this.#every(intervalMs, run)
    })
    this.#timers.add(timer)
  }

  /** Runs a task. Only a broken invariant ends the node, since the next run may succeed. */
  async #attempt(run: () => unknown): Promise<void> {
    try {
      await run()
    } catch (error) {
      if (error instanceof BrokenInvariant) throw error
      this.#options.env.logger.error({ err: error }, 'a periodic task failed; will retry')
    }
  }

  async #checkSpace(directory: LogDirectory): Promise<void> {
    await directory.checkSpace()
    const { measured, isShort } = directory.space
    if (this.#closed || directory.offline !== undefined || measured === undefined) return
    // No other program shares a disk in memory.
    const isShared = this.#options.config.get('ottla.storage') !== 'memory'
    if (isShared) directory.ballast.refill(measured, directory.logs.size)
    if (!isShort && !this.othersLackRoom()) return
    if (this.#options.env.clock.monotonicMs() < this.#retentionFromMs) return
    // Retention runs after each check: it may have been lowered, and its next run be minutes away.
    this.#freeing ??= this.#attempt(this.#applyRetention).finally(() => {
      this.#freeing = undefined
    })
  }

  async #expireProducers(): Promise<void> {
    const { config, env } = this.#options
    const expirationMs = config.get('producer.id.expiration.ms')
    const budget = new TimeBudget(env.clock)
    for (const log of this.#directories.flatMap(({ logs }) => [...logs.values()])) {
      log.expireProducers(this.ownTimeMs(), expirationMs)
      if (budget.isOver()) await budget.pause()
    }
  }

  stop(): void {
    this.#closed = true
    for (const timer of this.#timers) timer.cancel()
    for (const scrubber of this.scrubbers.values()) scrubber.stop()
    this.#unsubscribe?.()
  }
}
