import { KafkaError } from '#protocol'
import { SerialQueue } from '../../../base/serial-queue.ts'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import { OFFSETS_TOPIC } from '../../../config/internal-topics.ts'
import { DiskError, type StartThread, type Timer } from '../../../env/env.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import { HEADER_BYTES, maxTimestampOf } from '../../../records/batch.ts'
import { expiryTimeOf } from '../deletion/retention.ts'
import type { LogDirectory } from '../directories/log-directory.ts'
import { isRetriable } from '../disk-errors.ts'
import type { Log } from '../log.ts'
import type { LogContext } from '../log-context.ts'
import { isPlausibleHeader } from '../reading/batch-scan.ts'
import type { Segment } from '../segments/segment.ts'
import { DamagedBatch } from './batch-windows.ts'
import {
  type Cleanable,
  type CleanableInput,
  cleanableOf,
  cleanPartOf,
  hasMaxLag,
} from './cleanable.ts'
import { Cleaning } from './cleaning.ts'
import { type Cleaned, CleaningEnded } from './cleaning-job.ts'
import { EarlyRolls } from './early-rolls.ts'
import { areDue, type Expiry, type KeptTombstones, UNKNOWN_TOMBSTONES } from './kept-tombstones.ts'
import { CleanerThread, NoThread, runBesides, ThreadFailed } from './run-job.ts'

export interface LogCleanerOptions {
  readonly context: LogContext
  readonly config: BrokerConfig
  readonly directories: readonly LogDirectory[]
  /** Reports whether the log has an owner, and its topic config is therefore known. */
  readonly isOwned: (log: Log) => boolean
  /**
   * Starts the compaction thread. Undefined if there is none, and compaction runs on the event
   * loop.
   */
  readonly startThread?: StartThread | undefined
}

/** The free memory that the thread needs: one that ends and the next take 20 MiB each. */
const THREAD_BYTES = 72 * 1024 * 1024
const MIN_WINDOW_BYTES = 16 * 1024
/**
 * The time for which a log that failed comes last. It lets hundreds of other logs be tried, with a
 * pause after each failure: they may free the space that this one lacks.
 */
const POSTPONED_MS = 3_600_000

interface Choice {
  readonly log: Log
  readonly directory: LogDirectory
  readonly cleanable: Cleanable
  /** The number of truncations of the log when `cleanable` was determined. */
  readonly cutCount: number
}

/**
 * Compacts logs: the latest record of each key is kept. Handles one log at a time, starting with
 * the highest dirty ratio. The long part runs on a separate thread or, without one, on the event
 * loop in slices of a few milliseconds.
 */
export class LogCleaner {
  readonly #options: LogCleanerOptions
  /**
   * Logs whose thread has failed, or with damage below their start, and their `cutCount`. They are
   * not compacted until the next start or truncation.
   */
  readonly #uncleanable = new WeakMap<Log, number>()
  /** The time until which a log is compacted last, after it failed, as on a full disk. */
  readonly #postponedUntilMs = new WeakMap<Log, number>()
  /** What the last compaction of each log has kept, and how long the longest one took. */
  readonly #history = new WeakMap<Log, { tombstones: KeptTombstones; longestMs: number }>()
  readonly #compactions = new SerialQueue()
  readonly #earlyRolls: EarlyRolls
  #timer: Timer | undefined
  #running: Promise<void> | undefined
  #stopped = false
  readonly #thread: CleanerThread | undefined

  constructor(options: LogCleanerOptions) {
    this.#options = options
    this.#earlyRolls = new EarlyRolls(options.context.env.clock, options.config)
    const { startThread } = options
    this.#thread =
      startThread === undefined
        ? undefined
        : new CleanerThread(startThread, options.context.env.clock.scheduler)
  }

  start(): void {
    const { config, context } = this.#options
    if (!config.get('log.cleaner.enable') || this.#stopped) return
    const delayMs = config.get('log.cleaner.backoff.ms')
    this.#timer = context.env.clock.after(Math.max(1, delayMs), () => {
      this.#running = this.#runAndGoOn()
    })
  }

  async #runAndGoOn(): Promise<void> {
    while (!this.#stopped && (await this.cleanOne()));
    // The idle thread is ended, since its memory costs more than starting a new one.
    this.#thread?.end()
    this.#running = undefined
    this.start()
  }

  /** Interrupts the compaction in progress, and resolves when it has ended. */
  async stop(): Promise<void> {
    this.#stopped = true
    this.#timer?.cancel()
    this.#thread?.end()
    await this.#running
  }

  /** Compacts the log that needs it most. Returns false if there is none, or if it failed. */
  cleanOne(): Promise<boolean> {
    return this.#compactions.run(() => this.#cleanNext())
  }

  async #cleanNext(): Promise<boolean> {
    const choice = await this.#choose()
    if (choice === undefined) return false
    const { log, directory, cutCount } = choice
    try {
      const cleaned = await this.#clean(choice)
      log.compaction.isUncleanable = false
      // People set `max.compaction.lag.ms` to erase data, which the write-ahead log may have too.
      if (hasMaxLag(log.config)) directory.wal?.wipeWithin(log.config['file.delete.delay.ms'])
      // After a truncation, new records may have taken the place of cleaned ones.
      if (cutCount !== log.cutCount) return false
      log.compaction.bounds.cleaned(cleaned.endOffset)
      await directory.noteCleaned(log, cleaned.endOffset)
      return true
    } catch (error) {
      if (error instanceof DamagedBatch && (await this.#findsDamage(choice))) return false
      return this.#failed(choice, error)
    }
  }

  async #choose(): Promise<Choice | undefined> {
    let best: Choice | undefined
    let highest = Number.NEGATIVE_INFINITY
    const budget = new TimeBudget(this.#options.context.env.clock)
    for (const directory of this.#options.directories) {
      for (const log of [...directory.logs.values()]) {
        if (budget.isOver()) await budget.pause()
        const cleanable = await this.#cleanableOf(log, directory)
        if (cleanable === undefined) continue
        const urgency = this.#urgencyOf(log, cleanable)
        if (urgency <= highest) continue
        highest = urgency
        best = { log, directory, cleanable, cutCount: log.cutCount }
      }
    }
    return best
  }

  /**
   * Returns a log's priority. Overdue logs come first, then those with the highest dirty ratio, and
   * last those that failed, in turn.
   */
  #urgencyOf(log: Log, { dirtyRatio, isOverdue }: Cleanable): number {
    const postponedUntilMs = this.#postponedUntilMs.get(log) ?? 0
    if (this.#nowMs < postponedUntilMs) return -postponedUntilMs
    return dirtyRatio + (isOverdue ? 1 : 0)
  }

  get #nowMs(): number {
    return this.#options.context.env.clock.monotonicMs()
  }

  /** Returns the part of the log that is due for compaction, if any. */
  async #cleanableOf(log: Log, directory: LogDirectory): Promise<Cleanable | undefined> {
    const { isOwned, context } = this.#options
    if (!isOwned(log) || !log.isOpen || log.isBeingCopied) return undefined
    // A disk that hangs is skipped: one log is compacted at a time, so the others would wait too.
    if (directory.isHung) return undefined
    if (!log.config['cleanup.policy'].includes('compact')) {
      log.compaction.isUncleanable = false
      return undefined
    }
    log.compaction.noteCheckpoint(directory.cleanedOffset(log) ?? -1)
    this.#assumeDropped(log)
    if (this.#uncleanable.get(log) === log.cutCount) return undefined
    if (log.keyIndex?.isReady === false) return undefined
    try {
      await log.compaction.learnTimes()
      const nowMs = expiryTimeOf(log, context.env.clock)
      if (hasMaxLag(log.config)) {
        await context.env.disk.whenWritable?.(log.directory)
        // An old active segment is sealed here, since otherwise only an append would roll it.
        await log.compaction.sealIfOlder(
          context.env.clock.now() - log.config['max.compaction.lag.ms'],
        )
      }
      await this.#earlyRolls.rollIfDue(log)
      const cleanable = this.#duePartOf(log, {
        segments: log.compaction.segmentsToClean(),
        config: log.config,
        nowMs,
        logStartOffset: log.localLogStartOffset,
        cleanedOffset: directory.cleanedOffset(log),
        stableOffset: Math.min(log.stableOffset, this.#earlyRolls.firstRecentOffset(log)),
        firstTimestampOf: (segment) => this.#firstTimestampOf(segment),
      })
      if (cleanable === undefined) log.compaction.isUncleanable = false
      // A damaged part is not compacted, since it may have the latest record of some key.
      else if (log.compaction.hasDamageBelow(cleanable.endOffset)) {
        log.compaction.isUncleanable = true
        return undefined
      }
      return cleanable
    } catch (error) {
      this.#tolerate(log, error)
      return undefined
    }
  }

  /** If it is unknown what a log has dropped, assumes all that it was allowed to drop. */
  #assumeDropped({ compaction: { bounds }, owner }: Log): void {
    if (bounds.current.droppedOffset !== -1) return
    const cleanedByAll = owner.cleanedByAll?.() ?? Number.POSITIVE_INFINITY
    bounds.dropped(Math.min(cleanedByAll, bounds.current.cleanedOffset))
  }

  #duePartOf(log: Log, input: CleanableInput): Cleanable | undefined {
    const dirty = cleanableOf(input)
    const minRatio = input.config['min.cleanable.dirty.ratio']
    if (dirty && (dirty.isOverdue || dirty.dirtyRatio > minRatio)) return dirty
    const tombstones = this.#history.get(log)?.tombstones ?? UNKNOWN_TOMBSTONES
    // Only clean segments are compacted for their tombstones: dirty ones would bring new
    // tombstones, and so cause another compaction each time.
    return areDue(tombstones, this.#expiryOf(log), input.config) ? cleanPartOf(input) : undefined
  }

  #expiryOf(log: Log): Expiry {
    const { areAllInSync, cleanedByAll, deletions } = log.owner
    const leaderMs = expiryTimeOf(log, this.#options.context.env.clock)
    // Delete horizons are extended by the longest compaction: they count from its start, and it may
    // remove the deleted values only at its end.
    const longestMs = this.#history.get(log)?.longestMs ?? 0
    const keepsAll = areAllInSync?.() === false || log.compaction.runningLoads > 0
    return {
      cleanedByAll: keepsAll ? -1 : (cleanedByAll?.() ?? Number.POSITIVE_INFINITY),
      dropsCommits: log.topic === OFFSETS_TOPIC,
      // A horizon from a clock that is behind would have passed once that clock is set right.
      nowMs: Math.max(leaderMs, deletions?.majorityTimeMs ?? leaderMs),
      expiredUpToMs: leaderMs - longestMs,
    }
  }

  #firstTimestampOf(segment: Segment): number {
    if (segment.firstTimestampMs === undefined && segment.sizeBytes >= HEADER_BYTES) {
      const header = Buffer.alloc(HEADER_BYTES)
      this.#options.context.openFiles.use(segment).readSync(header, 0)
      segment.firstTimestampMs = isPlausibleHeader(header, 0) ? maxTimestampOf(header, 0) : -1
    }
    return segment.firstTimestampMs ?? -1
  }

  async #clean(choice: Choice): Promise<Cleaned> {
    const { log, cleanable } = choice
    const { clock, logger } = this.#options.context.env
    const startMs = clock.monotonicMs()
    const cleaned = await this.#cleaning(choice).run()
    const tookMs = Math.floor(clock.monotonicMs() - startMs)
    const longestMs = Math.max(tookMs, this.#history.get(log)?.longestMs ?? 0)
    this.#history.set(log, { tombstones: cleaned.tombstones, longestMs })
    log.keyIndex?.compacted(cleaned.endOffset)
    const fields = {
      topic: log.topic,
      partition: log.partition,
      fromOffset: cleanable.firstDirtyOffset,
      toOffset: cleaned.endOffset,
      bytesBefore: cleaned.bytesBefore,
      bytesAfter: cleaned.bytesAfter,
      tookMs,
    }
    logger.info(fields, 'log cleaned')
    const { count: unreadableBatches, first, holdsTombstones } = cleaned.unreadable
    for (const { offset, reason } of first) {
      const { topic, partition } = log
      logger.warn(
        { topic, partition, offset, reason, unreadableBatches, holdsTombstones },
        'a batch cannot be read; compaction has kept it and gone on',
      )
    }
    return cleaned
  }

  #cleaning({ log, cleanable, cutCount }: Choice): Cleaning {
    const { context, config } = this.#options
    const ioBytes = config.get('log.cleaner.io.buffer.size')
    const mayGoOn = () => !this.#stopped && log.isOpen
    const thread = config.memory.account.freeBytes < THREAD_BYTES ? undefined : this.#thread
    return new Cleaning({
      context,
      log,
      cleanable,
      cutCount,
      expiry: this.#expiryOf(log),
      resources: {
        mapBytes: config.memory.bufferBytes('log.cleaner.dedupe.buffer.size'),
        loadFactor: config.get('log.cleaner.io.buffer.load.factor'),
        windowBytes: Math.max(MIN_WINDOW_BYTES, Math.floor(ioBytes / 2)),
        bytesPerSecond: config.get('log.cleaner.io.max.bytes.per.second'),
      },
      runJob: thread?.run ?? runBesides(context.env, mayGoOn),
      isStopping: () => this.#stopped,
    })
  }

  /** Scrubs the segments, and returns true if one is damaged. Compaction then waits for it. */
  async #findsDamage({ log, cleanable }: Choice): Promise<boolean> {
    try {
      for (const segment of cleanable.segments) {
        if (await log.scrub.check(segment, async () => !this.#stopped)) return true
      }
    } catch (error) {
      this.#tolerate(log, error)
    }
    return false
  }

  /** Handles an error. Returns false, as `cleanOne` does after one. */
  #failed({ log, cutCount }: Choice, error: unknown): false {
    const isDamage = error instanceof DamagedBatch
    this.#postponedUntilMs.set(log, this.#nowMs + POSTPONED_MS)
    // Damage is ignored after a truncation, since it may only be the new end of the log.
    if (isDamage && cutCount !== log.cutCount) return false
    const fields = { err: error, topic: log.topic, partition: log.partition }
    const { logger } = this.#options.context.env
    if (error instanceof ThreadFailed) {
      this.#uncleanable.set(log, cutCount)
      log.compaction.isUncleanable = true
      logger.error(fields, 'the compaction thread failed; the log is unchanged')
    } else if (isDamage) {
      this.#uncleanable.set(log, cutCount)
      log.compaction.isUncleanable = true
      logger.error(
        fields,
        'the log cannot be compacted; the next attempt is after a restart or truncation',
      )
    } else this.#tolerate(log, error)
    return false
  }

  #tolerate(log: Log, error: unknown): void {
    if (error instanceof CleaningEnded || error instanceof KafkaError || !log.isOpen) return
    if (!(error instanceof DiskError || error instanceof NoThread || isRetriable(error)))
      throw error
    if (error instanceof DiskError && !isRetriable(error)) {
      log.fail(error)
      return
    }
    log.compaction.isUncleanable = true
    const fields = { err: error, topic: log.topic, partition: log.partition }
    this.#options.context.env.logger.warn(fields, 'the log could not be compacted; will retry')
  }
}
