import type { Disk } from '../../../env/env.ts'
import type { TimeBudget } from '../../../env/time-budget.ts'
import { partitionOfFolder } from '../segments/file-names.ts'
import {
  formatChecked,
  type OffsetsByFolder,
  offsetLine,
  offsetsIn,
  parseChecked,
} from './checkpoint-files.ts'
import type { LogSummary, UnsyncedStop } from './log-summary.ts'

export const RECOVERY_POINTS = 'recovery-point-offset-checkpoint'
export const LOG_STARTS = 'log-start-offset-checkpoint'
export const HIGH_WATERMARKS = 'replication-offset-checkpoint'
export const CLEANED = 'cleaner-offset-checkpoint'
/** Kafka's files with an offset for each partition. */
export const CHECKPOINTS = [RECOVERY_POINTS, LOG_STARTS, HIGH_WATERMARKS, CLEANED] as const
/** The file with one `Row` in JSON for each partition. Kafka ignores it. */
export const SUMMARIES = 'log-summary-checkpoint'

interface Row {
  readonly folder: string
  readonly logStartOffset?: number | undefined
  readonly recoveryPoint?: number | undefined
  readonly summary?: LogSummary | undefined
}

/**
 * The checkpoints of one log directory. Log starts and recovery points decide what is deleted and
 * truncated, so they are stored twice: in Kafka's files, and with the summaries. The valid copy of
 * the later generation counts.
 */
export class Checkpoints {
  readonly recoveryPoints: OffsetsByFolder
  readonly logStarts: OffsetsByFolder
  readonly highWatermarks: OffsetsByFolder
  readonly cleaned: OffsetsByFolder
  /** The summaries that were read at the start, by folder name. */
  readonly summaries = new Map<string, LogSummary>()
  /** False if Kafka or an earlier release has used the directory last. */
  readonly hasSummaries: boolean
  /** False if the summaries are older than the recovery points, and may be of earlier topics. */
  readonly areSummariesCurrent: boolean
  /** False if Kafka's recovery point file is missing or damaged. A clean stop always leaves one. */
  readonly hasRecoveryPoints: boolean
  /** True if the last stop has left any log to the write-ahead log. */
  readonly hasUnsyncedStop: boolean
  /** Names of the files that exist and cannot be used. */
  readonly damagedFiles: string[] = []
  /** False for those of Kafka and early releases, which may exceed what was durable. */
  readonly #hasOwnHighWatermarks: boolean
  readonly #disk: Disk
  readonly #directory: string
  #generation = 0
  /** The name of one folder of each topic, by topic id. */
  #folders: ReadonlyMap<string | undefined, string> | undefined
  /** The entries of each file that are known to survive a power failure, by file name. */
  readonly #stored = new Map<string, string>()

  constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#directory = directory
    const recoveryPoints = this.#readOffsets(RECOVERY_POINTS)
    const logStarts = this.#readOffsets(LOG_STARTS)
    const highWatermarks = this.#readOffsets(HIGH_WATERMARKS)
    this.highWatermarks = highWatermarks?.offsets ?? new Map()
    this.#hasOwnHighWatermarks = Boolean(highWatermarks?.generation)
    this.cleaned = this.#readOffsets(CLEANED)?.offsets ?? new Map()
    const own = this.#read(SUMMARIES)
    // If Kafka's files lack a checksum, Kafka or an earlier release wrote them after the summaries.
    const isOutdated = [recoveryPoints, logStarts].some((file) => file && !file.generation)
    const generation = isOutdated ? 0 : (own?.generation ?? 0)
    const rows = generation === 0 ? [] : (own?.entries.map((line): Row => JSON.parse(line)) ?? [])
    const latest = (file: typeof logStarts, field: 'logStartOffset' | 'recoveryPoint') => {
      if (file !== undefined && file.generation >= generation) return file.offsets
      const offsets: OffsetsByFolder = new Map()
      for (const { folder, [field]: offset } of rows) {
        if (offset !== undefined) offsets.set(folder, offset)
      }
      return offsets
    }
    this.recoveryPoints = latest(recoveryPoints, 'recoveryPoint')
    this.logStarts = latest(logStarts, 'logStartOffset')
    this.hasSummaries = generation > 0
    this.hasRecoveryPoints = recoveryPoints !== undefined
    this.areSummariesCurrent = generation >= (recoveryPoints?.generation ?? 0)
    for (const { folder, summary } of rows) if (summary) this.summaries.set(folder, summary)
    this.hasUnsyncedStop = rows.some(({ folder }) => this.stopOf(folder) !== undefined)
  }

  #read(name: string) {
    const content = this.#disk.readWhole(`${this.#directory}/${name}`)
    const file = parseChecked(content)
    if (content === undefined && name !== RECOVERY_POINTS) this.#stored.set(name, '')
    if (content !== undefined && file === undefined) this.damagedFiles.push(name)
    if (file === undefined || file.generation === 0) return file
    this.#stored.set(name, file.entries.join('\n'))
    this.#generation = Math.max(this.#generation, file.generation)
    return file
  }

  #readOffsets(name: string) {
    const file = this.#read(name)
    const offsets = file && offsetsIn(file.entries)
    return offsets && { offsets, generation: file.generation }
  }

  /** Reports whether the folder had a log when a checkpoint was written. */
  lists(folder: string): boolean {
    const { recoveryPoints, logStarts, highWatermarks, summaries } = this
    return [recoveryPoints, logStarts, highWatermarks, summaries].some((each) => each.has(folder))
  }

  /** Returns the topic that had this id when the summaries were written. */
  topicWithId(topicId: string): string | undefined {
    this.#folders ??= new Map([...this.summaries].map(([folder, each]) => [each.topicId, folder]))
    return partitionOfFolder(this.#folders.get(topicId) ?? '')?.topic
  }

  stopOf(folder: string): UnsyncedStop | undefined {
    return this.areSummariesCurrent ? this.summaries.get(folder)?.stop : undefined
  }

  /** Returns where the records of a folder ended at least, or 0 if that is unknown. */
  knownEndOf(folder: string): number {
    if (!this.areSummariesCurrent || this.summaries.get(folder)?.topicId === undefined) return 0
    const listed = [this.recoveryPoints, this.highWatermarks].map((each) => each.get(folder) ?? 0)
    return Math.max(...listed, this.durableOffsetOf(folder, false))
  }

  /**
   * Returns an offset below which the records of a folder were durable, even above its recovery
   * point. If `wasUnsynced`, as with flush policy `os`, the high watermark does not show that.
   */
  durableOffsetOf(folder: string, wasUnsynced: boolean): number {
    const summary = this.summaries.get(folder)
    if (!this.areSummariesCurrent || summary?.topicId === undefined) return 0
    const isSound = this.#hasOwnHighWatermarks && !wasUnsynced
    const committed = isSound ? (this.highWatermarks.get(folder) ?? 0) : 0
    return Math.max(committed, summary.stop?.endOffset ?? 0, summary.knownEnd ?? 0)
  }

  /** Makes the next writes store every file. */
  distrustFiles(): void {
    this.#stored.clear()
  }

  /**
   * Stores log starts, recovery points and summaries. All three of a log are read at one moment, so
   * that a start from before `Log.restartAt` is never stored with a recovery point from after it.
   */
  async storeBounds(
    folders: Iterable<string>,
    summaryOf: (folder: string) => LogSummary | undefined,
    budget?: TimeBudget,
  ): Promise<void> {
    const rows: string[] = []
    const starts: string[] = []
    const points: string[] = []
    for (const folder of folders) {
      const logStartOffset = this.logStarts.get(folder)
      const recoveryPoint = this.recoveryPoints.get(folder)
      const row: Row = { folder, logStartOffset, recoveryPoint, summary: summaryOf(folder) }
      rows.push(JSON.stringify(row))
      if (logStartOffset !== undefined) starts.push(offsetLine(folder, logStartOffset))
      if (recoveryPoint !== undefined) points.push(offsetLine(folder, recoveryPoint))
      if (budget?.isOver()) await budget.pause()
    }
    this.#generation++
    await this.#store(SUMMARIES, rows)
    await this.#store(LOG_STARTS, starts)
    await this.#store(RECOVERY_POINTS, points)
  }

  async storeOffsets(
    name: typeof HIGH_WATERMARKS | typeof CLEANED,
    budget?: TimeBudget,
  ): Promise<void> {
    const lines: string[] = []
    for (const [folder, offset] of name === CLEANED ? this.cleaned : this.highWatermarks) {
      lines.push(offsetLine(folder, offset))
      if (budget?.isOver()) await budget.pause()
    }
    await this.#store(name, lines)
  }

  /** Writes a file unless it has these entries: most starts change none, and syncs are slow. */
  async #store(name: string, entries: readonly string[]): Promise<void> {
    const text = entries.join('\n')
    if (this.#stored.get(name) === text) return
    this.#stored.delete(name)
    const content = formatChecked(entries, Math.max(1, this.#generation))
    await this.#disk.replaceWhole(`${this.#directory}/${name}`, content)
    this.#stored.set(name, text)
  }
}
