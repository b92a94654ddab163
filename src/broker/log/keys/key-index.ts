import { ErrorCode, KafkaError } from '#protocol'
import { DiskError, type Timer } from '../../../env/env.ts'
import { within } from '../../../env/pause.ts'
import { baseOffsetOf, lastOffsetOf } from '../../../records/batch.ts'
import { isRetriable, RETRY_MS } from '../disk-errors.ts'
import type { LogContext } from '../log-context.ts'
import { CatchUp, OutdatedRuns } from './catch-up.ts'
import { ClientBatches, type IndexParts, NOT_READY } from './client-batches.ts'
import { IndexMaintenance } from './index-maintenance.ts'
import type { IndexedLog, KeySource } from './indexed-log.ts'
import { KeyHasher, SECRET_BYTES } from './key-hasher.ts'
import { KeyLimit } from './key-limit.ts'
import { loadRuns } from './load-runs.ts'
import type { Run } from './run.ts'
import { DamagedRun } from './run-format.ts'
import { readStoredBatch } from './stored-batch.ts'
import { Tables } from './tables.ts'

/** On close, a memtable is stored if it covers this many log bytes. Fewer are quick to reread. */
const WORTH_STORING_BYTES = 256 * 1024
const WARN_EVERY_MS = 60_000
const MISPLACED =
  'records lie in another partition than that of their key: reads and conditional appends of ' +
  "these keys are refused; copy the records to a new topic with Java's default partitioner " +
  '(librdkafka: partitioner=murmur2_random)'

/** Thrown to end the background work of an index that was discarded. */
class GivenUp extends Error {
  override readonly name = 'GivenUp'
}

/** The state of the index from one start, truncation or rebuild to the next. */
interface Generation {
  parts?: IndexParts
  catchUp?: CatchUp | undefined
}

/**
 * The key index of one log (docs/internals/key-index.md). It is derived from the log alone, and
 * answers only while it describes all of it. Whenever that is in doubt, it starts over from those
 * of its files that are still right.
 */
export class KeyIndex {
  readonly batches: ClientBatches
  readonly source: KeySource
  readonly #context: LogContext
  readonly #log: IndexedLog
  #generation: Generation | undefined
  /** The parts of the index, set while it covers the whole log. */
  #ready: IndexParts | undefined
  /** Resolves when the work of discarded states of this index touches no more files. */
  #quiet: Promise<unknown>
  /** Index files that end above this offset describe records that are gone. */
  #validTo = Number.POSITIVE_INFINITY
  /** Compaction has removed no record from this offset on since the runs were written. */
  #uncompactedFrom = Number.POSITIVE_INFINITY
  #isClosed = false
  #warnedMs = Number.NEGATIVE_INFINITY
  readonly #retries = new Map<Timer, () => void>()
  readonly #waiters = new Set<() => void>()

  /** `files` resolves when the index files may be touched; undefined if the folder has none. */
  constructor(context: LogContext, log: IndexedLog, source: KeySource, files?: Promise<unknown>) {
    this.#context = context
    this.#log = log
    this.source = source
    const ready = () => this.#ready
    const failed = (error: unknown) => this.#handle(error)
    this.batches = new ClientBatches({ context, log, source, ready, failed })
    this.#quiet = files ?? Promise.resolve()
    context.keyIndexes.indexCount++
    if (files !== undefined || !log.isOpen || log.logStartOffset < log.logEndOffset) return
    // An empty log's index is ready at once, so the first write to a topic need not be retried.
    this.#generation = {}
    this.#assemble(this.#generation, [])
    this.#becomeReady(this.#generation)
  }

  get isReady(): boolean {
    return this.#ready !== undefined
  }

  /** True if a mirror has added partitions, so that most keys belong in another one. */
  get isOutdated(): boolean {
    const flaws = this.#generation?.parts?.tables.flaws
    return flaws !== undefined && flaws.partitionCount !== this.source.partitionCount()
  }

  get conflictCount(): number {
    return this.batches.conflictCount
  }

  get sizeBytes(): number {
    const runs = this.#generation?.parts?.tables.runs ?? []
    return runs.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  }

  get memoryBytes(): number {
    return this.#generation?.parts?.tables.memoryBytes ?? 0
  }

  /** Estimates the number of keys, in some milliseconds. Undefined until the index is ready. */
  countKeys(): number | undefined {
    try {
      return this.#ready?.limit.estimate(this.#context.env.clock.monotonicMs())
    } catch (error) {
      this.#handle(error)
      return undefined
    }
  }

  // Appends.

  /** Adds a batch to the index. Must be called for every batch that the log accepts. */
  accepted(batch: Buffer, isChecked: boolean): void {
    const ready = this.#ready
    if (ready === undefined) {
      this.#generation?.catchUp?.accepted(batch)
      return
    }
    this.#add(ready, batch, 0, isChecked)
    // A follower cannot refuse batches, so its index restarts and catches up from the log later.
    if (!isChecked && ready.maintenance.backlog > 2) this.#restart(Number.POSITIVE_INFINITY)
  }

  #add({ tables, maintenance }: IndexParts, bytes: Buffer, at: number, isChecked: boolean): void {
    if (!isChecked) this.#readStored(tables, bytes, at)
    tables.add(bytes, at, this.#context.keyIndexes.batch)
    maintenance.added()
  }

  #readStored(tables: Tables, bytes: Buffer, at: number): void {
    const { keyIndexes, decompressionLimits: limits, env } = this.#context
    const { topic, partition } = this.#log
    const { hasher } = tables
    const { partitionCount } = tables.flaws
    const reader = { entries: keyIndexes.batch, hasher, limits, partition, partitionCount }
    const { defect, isMisplaced } = readStoredBatch(reader, bytes, at)
    const lastOffset = lastOffsetOf(bytes, at)
    if (isMisplaced) tables.flaws = { ...tables.flaws, misplacedOffset: lastOffset }
    if (defect !== undefined) tables.flaws = { ...tables.flaws, unreadableOffset: lastOffset }
    if (defect !== undefined && this.#mayWarn()) {
      const fields = { offset: baseOffsetOf(bytes, at), reason: defect, ...this.#fields }
      env.logger.warn(fields, 'a batch cannot be read; the key index lacks its records')
    }
    if (isMisplaced && keyIndexes.isFirstWarning(`misplaced ${topic}`)) {
      env.logger.warn({ offset: baseOffsetOf(bytes, at), ...this.#fields }, MISPLACED)
    }
  }

  // Reads.

  /** Resolves when the index is ready or closed, or after `limitMs`. */
  async whenReady(limitMs: number): Promise<void> {
    if (this.isReady || this.#isClosed) return
    const { promise: woken, resolve: wake } = Promise.withResolvers<void>()
    this.#waiters.add(wake)
    await within(this.#context.env.clock, limitMs, woken, wake)
    this.#waiters.delete(wake)
  }

  /** Runs a synchronous look-up. Throws a retriable `KafkaError` if the index cannot answer. */
  lookUp<Found>(find: (tables: Tables) => Found): Found {
    try {
      if (this.#ready !== undefined) return find(this.#ready.tables)
    } catch (error) {
      this.#handle(error)
    }
    throw new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, NOT_READY)
  }

  // Following the log.

  /**
   * Starts, rebuilds or maintains the index as needed. Must be called when the log has made
   * progress, has a new start, or takes appends again.
   */
  review(): void {
    const log = this.#log
    const parts = this.#generation?.parts
    if (this.#isClosed) return
    // The log start has moved down if the bucket has turned out to have more of the log.
    const hasMore = parts !== undefined && log.logStartOffset < parts.tables.from
    if (hasMore || this.isOutdated) this.#giveUp()
    if (this.#generation === undefined) {
      if (log.isOpen) void this.#start()
      return
    }
    parts?.maintenance.review()
  }

  /** Invalidates the index from `offset` on. Must be called before those records are removed. */
  cut(offset: number): void {
    const { config, highWatermark } = this.#log
    // All files are discarded if compaction may have removed records in favour of those that go
    // now.
    const mayBeCompacted = offset < highWatermark && config['cleanup.policy'].includes('compact')
    this.#validTo = Math.min(this.#validTo, mayBeCompacted ? 0 : offset)
    this.#giveUp()
  }

  /**
   * Resolves to whether compaction may remove records below `offset`: only if the runs describe
   * them, or a restart could miss a tombstone.
   */
  async mayCompact(offset: number): Promise<boolean> {
    const ready = this.#ready
    if (ready === undefined) return false
    const end = Math.min(offset, ready.tables.to)
    if (ready.tables.storedTo < end) {
      ready.maintenance.storeSoon()
      await Promise.allSettled([ready.maintenance.store()])
    }
    ready.tables.compactionCount++
    return ready === this.#ready && ready.tables.storedTo >= end
  }

  /**
   * Returns how far segments below `offset` may leave the disk for the bucket, so that the next
   * start need not read them there.
   */
  mayOffload(offset: number): number {
    const { localLogStartOffset } = this.#log
    const parts = this.#generation?.parts
    if (parts === undefined) return localLogStartOffset
    const { tables, maintenance } = parts
    if (tables.to < localLogStartOffset) return offset
    if (tables.active.from < offset) maintenance.storeSoon()
    return Math.min(offset, tables.storedTo)
  }

  /** Called when a compaction of the records below `offset` has ended. */
  compacted(offset: number): void {
    this.#generation?.parts?.maintenance.compacted(offset)
  }

  /** Stores what would slow the next start down, and stops. */
  async close(): Promise<void> {
    const parts = this.#generation?.parts
    if (parts !== undefined) {
      if (parts.tables.active.logBytes >= WORTH_STORING_BYTES) parts.tables.freeze()
      await Promise.allSettled([parts.maintenance.store()])
    }
    await this.stop()
  }

  /** Stops the index, and resolves when it touches no more files. */
  async stop(): Promise<void> {
    if (!this.#isClosed) this.#context.keyIndexes.indexCount--
    this.#isClosed = true
    this.#giveUp()
    for (const wake of this.#waiters) wake()
    await this.#quiet
  }

  #restart(validTo: number): void {
    this.cut(validTo)
    this.review()
  }

  #giveUp(): void {
    const parts = this.#generation?.parts
    this.#uncompactedFrom = this.#ready?.tables.storedTo ?? this.#uncompactedFrom
    this.#generation = undefined
    this.#ready = undefined
    parts?.tables.close()
    this.#quiet = Promise.all([this.#quiet, parts?.maintenance.stop()]).then(() => undefined)
    for (const [timer, wake] of this.#retries) {
      timer.cancel()
      wake()
    }
    this.#retries.clear()
  }

  async #start(): Promise<void> {
    const generation: Generation = {}
    this.#generation = generation
    while (generation === this.#generation && !this.isReady) {
      try {
        generation.catchUp ??= await this.#load(generation)
        await generation.catchUp.run(() => this.#becomeReady(generation))
      } catch (error) {
        await this.#failed(generation, error)
      }
    }
  }

  #placeOf(generation: Generation) {
    const throwIfStopped = () => {
      if (generation !== this.#generation) throw new GivenUp()
    }
    return { context: this.#context, log: this.#log, source: this.source, throwIfStopped }
  }

  async #load(generation: Generation): Promise<CatchUp> {
    const place = this.#placeOf(generation)
    const load = () => {
      place.throwIfStopped()
      return loadRuns(place, this.#validTo)
    }
    const loading = this.#quiet.then(() => this.#context.keyIndexes.loads.run(load))
    this.#quiet = Promise.allSettled([loading])
    const runs = await loading
    place.throwIfStopped()
    this.#validTo = Number.POSITIVE_INFINITY
    const parts = this.#assemble(generation, runs)
    return new CatchUp({
      tables: parts.tables,
      add: (bytes, at) => this.#add(parts, bytes, at, false),
      isBacklogged: () => parts.maintenance.backlog > 0.5,
      refusesGaps: runs.length > 0 && parts.tables.to < this.#uncompactedFrom,
      ...place,
    })
  }

  #assemble(generation: Generation, runs: Run[]): IndexParts {
    const { keyIndexes, env } = this.#context
    const hasher = new KeyHasher(runs[0]?.summary.secret ?? env.random.bytes(SECRET_BYTES))
    const tables = new Tables(this.#log, keyIndexes, hasher, runs, this.source.partitionCount())
    const build = { tables, ...this.#placeOf(generation) }
    const maintenance = new IndexMaintenance(build, (error, pauseMs) =>
      this.#failed(generation, error, pauseMs),
    )
    generation.parts = { tables, maintenance, limit: new KeyLimit(this.#log, tables) }
    return generation.parts
  }

  #becomeReady(generation: Generation): void {
    generation.catchUp = undefined
    const ready = generation.parts
    this.#ready = ready
    // Entries of records in the bucket are stored soon, so that the next start need not read them.
    if (ready !== undefined && ready.tables.storedTo < this.#log.localLogStartOffset) {
      ready.maintenance.storeSoon()
    }
    for (const wake of this.#waiters) wake()
    this.review()
  }

  /** Handles an error of background work, and resolves when that may be tried again. */
  async #failed(generation: Generation, error: unknown, pauseMs = 0): Promise<void> {
    if (generation === this.#generation) this.#handle(error)
    if (generation !== this.#generation) return
    await new Promise<void>((resolve) => {
      const timer = this.#context.env.clock.after(Math.max(RETRY_MS, pauseMs), () => {
        this.#retries.delete(timer)
        resolve()
      })
      this.#retries.set(timer, resolve)
    })
  }

  #handle(error: unknown): void {
    const { logger } = this.#context.env
    const isMissing = error instanceof DiskError && error.code === 'ENOENT'
    if (error instanceof DamagedRun || error instanceof OutdatedRuns || isMissing) {
      const level = error instanceof OutdatedRuns ? 'info' : 'warn'
      logger[level]({ reason: error.message, ...this.#fields }, 'the key index is built again')
      // Without its folder, the log itself is lost.
      const isLost = isMissing && this.#context.env.disk.list(this.#log.directory).length === 0
      if (isLost) this.#log.fail(error)
      this.#restart(0)
    } else if (error instanceof KafkaError || isRetriable(error)) {
      if (!this.#log.isOpen || !this.#mayWarn()) return
      logger.warn({ err: error, ...this.#fields }, 'the key index was interrupted; will retry')
    } else if (error instanceof DiskError) {
      this.#giveUp()
      this.#log.fail(error)
    } else throw error
  }

  #mayWarn(): boolean {
    const nowMs = this.#context.env.clock.monotonicMs()
    if (nowMs - this.#warnedMs < WARN_EVERY_MS) return false
    this.#warnedMs = nowMs
    return true
  }

  get #fields() {
    return { topic: this.#log.topic, partition: this.#log.partition }
  }
}
