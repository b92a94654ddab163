import { basename, dirname } from 'node:path'
import type { Disk } from '../../../env/env.ts'
import { formatCheckpoint } from '../checkpoints/checkpoint-files.ts'
import { Checkpoints } from '../checkpoints/checkpoints.ts'
import { LeaderEpochs } from '../checkpoints/leader-epochs.ts'
import { subtractRanges } from '../checkpoints/log-summary.ts'
import {
  formatOwnCheckpoint,
  OWN_CHECKPOINT,
  parseOwnCheckpoint,
} from '../checkpoints/own-checkpoints.ts'
import { removeRuns } from '../keys/load-runs.ts'
import { TransactionIndex } from '../producers/transaction-index.ts'
import { DAMAGED_OFFSETS } from '../scrub/damaged-offsets.ts'
import {
  CLEAN_SHUTDOWN,
  fileName,
  LEADER_EPOCH_CHECKPOINT,
  offsetOfName,
  STOPPED,
} from '../segments/file-names.ts'
import { NO_CHECKSUM } from '../segments/segment.ts'
import { WAL_FILES } from '../wal/format.ts'
import { copyParts, type FilePart } from './copy-parts.ts'
import { type Finding, offsetsText, rangesText } from './finding.ts'
import type { PartitionReport } from './partition-report.ts'
import { writePlaceholders } from './placeholders.ts'
import type { DamagedBytes, SegmentReport } from './segment-report.ts'
import { makeIndexes, rewriteSegment, type SegmentPlace, syncFile } from './segment-rewrite.ts'
import { isWalOutdated } from './wal-report.ts'

export interface RepairOptions {
  readonly disk: Disk
  /** Whether to move damaged bytes from the log into separate files, so that readers skip them. */
  readonly giveUpDamaged: boolean
  readonly indexIntervalBytes: number
}

/** What was done to a file, or why it was left as it is. */
export interface Repair {
  readonly file: string
  readonly text: string
  readonly isDone: boolean
}

/**
 * Rebuilds what can be derived from the batches. Valid batches are never changed. Damaged bytes are
 * removed only with `giveUpDamaged`, and saved in separate files. The log directory must be locked.
 * `restoreFromWal` must run first, and its result has `gapsUpTo`.
 */
export async function repairPartition(
  report: PartitionReport,
  options: RepairOptions,
  gapsUpTo = 0,
): Promise<Repair[]> {
  return new PartitionRepair(report, options).run(gapsUpTo)
}

class PartitionRepair {
  readonly #report: PartitionReport
  readonly #options: RepairOptions
  readonly #repairs: Repair[] = []

  constructor(report: PartitionReport, options: RepairOptions) {
    this.#report = report
    this.#options = options
  }

  async run(gapsUpTo: number): Promise<Repair[]> {
    const { path, findings, segments, recoveryPoint } = this.#report
    const { disk, giveUpDamaged } = this.#options
    const isSound = findings.every(({ kind }) => kind === 'note') && !this.#hasDamage()
    if (isSound && gapsUpTo === 0) return []
    await this.#markUnclean()
    disk.makeDirectory(path)
    // The key index must not name records that are given up.
    if (giveUpDamaged) await removeRuns(disk, path)
    for (const segment of segments) await this.#repairBatches(segment)
    const lastChanged = segments.findLast((segment) => this.#damagedIn(segment).length > 0)
    const changedUpTo = giveUpDamaged ? Math.max(gapsUpTo, lastChanged?.endOffset ?? 0) : 0
    const raised = Math.max(changedUpTo, this.#syncedOffset)
    if (raised > recoveryPoint) await this.#completeBelow(raised)
    this.#noteMissing()
    await this.#repairEnd()
    if (giveUpDamaged) {
      const report = { ...this.#report, recoveryPoint: this.#syncedOffset }
      await writePlaceholders(report, this.#epochs(), this.#options)
    }
    // The recovery point is raised, since recovery accepts gaps only below it.
    await this.#checkpoint(raised)
    for (const finding of findings) {
      if (finding.kind === 'rebuildable') await this.#rebuild(finding)
    }
    await disk.syncDirectory(path)
    return this.#repairs
  }

  /**
   * Makes the next start check the logs, as after an unclean shutdown. That start would also replay
   * a write-ahead log which the marker shows to be outdated.
   */
  async #markUnclean(): Promise<void> {
    const { disk } = this.#options
    const directory = dirname(this.#report.path)
    if (isWalOutdated(disk, directory)) {
      const names = new Set(disk.list(directory).map(({ name }) => name))
      for (const name of WAL_FILES.filter((each) => names.has(each))) {
        let number = 1
        while (names.has(`${name}.outdated-${number}`)) number++
        const target = `${name}.outdated-${number}`
        disk.rename(`${directory}/${name}`, `${directory}/${target}`)
        await disk.syncDirectory(directory)
        this.#done(`../${name}`, `older than the last clean stop; renamed to ${target}`)
      }
    }
    for (const marker of [CLEAN_SHUTDOWN, STOPPED]) await disk.remove(`${directory}/${marker}`)
    await disk.syncDirectory(directory)
  }

  /** The recovery point, or the later offset that a clean stop has recorded in its place. */
  get #syncedOffset(): number {
    const { recoveryPoint, stop, knownEnd } = this.#report
    // What the write-ahead log has not restored by now is given up too.
    return this.#options.giveUpDamaged ? knownEnd : Math.max(recoveryPoint, stop?.syncedOffset ?? 0)
  }

  #placeOf(baseOffset: number): SegmentPlace {
    const { disk, indexIntervalBytes } = this.#options
    return { disk, directory: this.#report.path, baseOffset, indexIntervalBytes }
  }

  #epochs(): LeaderEpochs {
    const content = this.#options.disk.readWhole(this.#path(LEADER_EPOCH_CHECKPOINT))
    return LeaderEpochs.parse(content) ?? epochsOf(this.#report)
  }

  #hasDamage(): boolean {
    return this.#report.segments.some((segment) => this.#damagedIn(segment).length > 0)
  }

  #done(file: string, text: string): void {
    this.#repairs.push({ file, text, isDone: true })
  }

  #left(file: string, text: string): void {
    this.#repairs.push({ file, text, isDone: false })
  }

  #path(file: string): string {
    return `${this.#report.path}/${file}`
  }

  /**
   * Returns a segment's damaged bytes. An invalid end counts if other segments follow or it was
   * below the recovery point.
   */
  #damagedIn(segment: SegmentReport): DamagedBytes[] {
    const { segments } = this.#report
    const { damaged, tailBytes, sizeBytes, endOffset } = segment
    const next = segments[segments.indexOf(segment) + 1]
    const toOffset = next?.baseOffset ?? this.#syncedOffset
    if (tailBytes === 0 || endOffset >= toOffset) return damaged
    const position = sizeBytes - tailBytes
    return [...damaged, { position, sizeBytes: tailBytes, fromOffset: endOffset, toOffset }]
  }

  async #repairBatches(segment: SegmentReport): Promise<void> {
    const damaged = this.#damagedIn(segment)
    const file = fileName(segment.baseOffset, '.log')
    if (damaged.length === 0) return
    if (!this.#options.giveUpDamaged) {
      this.#left(
        file,
        'damaged batches were not changed; --give-up-damaged moves them out of the log, and their records are lost (docs/operating/recovery.md)',
      )
      return
    }
    for (const part of damaged) await this.#setAside(file, part)
    await this.#leaveOut(segment, damaged)
  }

  /**
   * Saves damaged bytes in a file next to the log, in case something can still be recovered from
   * them.
   */
  async #setAside(file: string, { position, sizeBytes, ...offsets }: DamagedBytes): Promise<void> {
    // The name must be new: an earlier repair may have saved other bytes from this position.
    const names = new Set(this.#options.disk.list(this.#report.path).map(({ name }) => name))
    let name = `${file}.damaged-${position}`
    for (let number = 2; names.has(name); number++) name = `${file}.damaged-${position}.${number}`
    const part = { path: this.#path(file), position, sizeBytes }
    await copyParts(this.#options.disk, [part], this.#path(name))
    const { fromOffset, toOffset } = offsets
    const what = fromOffset === toOffset ? 'without records' : offsetsText(fromOffset, toOffset)
    this.#done(file, `${sizeBytes} damaged bytes moved to ${name} (${what})`)
  }

  async #leaveOut(segment: SegmentReport, damaged: readonly DamagedBytes[]): Promise<void> {
    const { baseOffset, sizeBytes } = segment
    const path = this.#path(fileName(baseOffset, '.log'))
    const intact: FilePart[] = []
    let from = 0
    for (const { position, sizeBytes: length } of damaged) {
      intact.push({ path, position: from, sizeBytes: position - from })
      from = position + length
    }
    intact.push({ path, position: from, sizeBytes: sizeBytes - from })
    await rewriteSegment(this.#placeOf(baseOffset), intact)
  }

  /**
   * Creates an empty segment at the recovery point if the log ends below it: otherwise its offsets
   * would be reused. Also clears the list of damaged offsets, so that readers continue after them.
   */
  async #repairEnd(): Promise<void> {
    const { disk, giveUpDamaged } = this.#options
    const { path, segments } = this.#report
    const recoveryPoint = this.#syncedOffset
    if (!giveUpDamaged) return
    if ((segments.at(-1)?.endOffset ?? 0) < recoveryPoint) {
      const file = fileName(recoveryPoint, '.log')
      disk.open(this.#path(file), 'create').close()
      this.#done(file, `the next record gets offset ${recoveryPoint}`)
    }
    if (disk.readWhole(this.#path(DAMAGED_OFFSETS)) === undefined) return
    await disk.replaceWhole(`${path}/${DAMAGED_OFFSETS}`, formatCheckpoint([]))
  }

  /** Reports the lost offsets that are simply missing, with no damaged bytes in their place. */
  #noteMissing(): void {
    const { path, segments, lost } = this.#report
    const damaged = segments
      .flatMap((segment) => this.#damagedIn(segment))
      .map(({ fromOffset, toOffset }) => ({ from: fromOffset, to: toOffset }))
    const missing = lost.flatMap((range) => subtractRanges(range, damaged))
    if (missing.length === 0) return
    const what = rangesText(missing)
    if (this.#options.giveUpDamaged) this.#done(basename(path), `${what} given up`)
    else
      this.#left(
        basename(path),
        `${what} missing; --give-up-damaged lets consumers go on without them, even if a replica has them (docs/operating/recovery.md)`,
      )
  }

  /** Records the recovery point, the gaps that are given up, and which indexes must be rebuilt. */
  async #checkpoint(recoveryPoint: number): Promise<void> {
    const { disk, giveUpDamaged } = this.#options
    const { path, logStartOffset, segments, lost, knownEnd } = this.#report
    const own = this.#path(OWN_CHECKPOINT)
    if (parseOwnCheckpoint(disk.readWhole(own)) !== undefined) {
      await disk.replaceWhole(own, formatOwnCheckpoint({ logStartOffset, recoveryPoint }))
      return
    }
    const checkpoints = new Checkpoints(disk, dirname(path))
    const { summaries, recoveryPoints, logStarts } = checkpoints
    const folder = basename(path)
    const before = summaries.get(folder)
    const between = segments.map(({ baseOffset }, index) => ({
      from: segments[index - 1]?.endOffset ?? logStartOffset,
      to: baseOffset,
    }))
    // Without a summary, the gaps that the report does not object to are Kafka's.
    const accepted = before?.gaps ?? between.flatMap((gap) => subtractRanges(gap, lost))
    const checksumOf = (baseOffset: number) => {
      const content = disk.readWhole(this.#path(fileName(baseOffset, '.txnindex')))
      return TransactionIndex.load(content, baseOffset)?.checksum() ?? NO_CHECKSUM
    }
    const found = segments.map(({ baseOffset }) => [baseOffset, checksumOf(baseOffset)] as const)
    const isRaised = recoveryPoint > this.#report.recoveryPoint
    const aborts = new Map(before?.aborts ?? found.filter(([, checksum]) => checksum !== 0))
    // Transaction indexes above the old recovery point are rebuilt: a crash may have cut them.
    for (const { baseOffset, endOffset } of isRaised ? segments : []) {
      if (endOffset > this.#report.recoveryPoint) aborts.set(baseOffset, NO_CHECKSUM)
    }
    summaries.set(folder, {
      topicId: before?.topicId,
      epochs: isRaised ? undefined : before?.epochs,
      aborts: [...aborts],
      gaps: giveUpDamaged ? [...accepted, ...lost] : accepted,
      knownEnd: knownEnd > recoveryPoint ? knownEnd : undefined,
    })
    recoveryPoints.set(folder, recoveryPoint)
    if (logStartOffset > 0) logStarts.set(folder, logStartOffset)
    const folders = new Set([...summaries.keys(), ...recoveryPoints.keys(), ...logStarts.keys()])
    await checkpoints.storeBounds(folders, (each) => summaries.get(each))
  }

  /**
   * Stores the batches, indexes and epochs below `offset`, the new recovery point, since a start
   * relies on them without a check.
   */
  async #completeBelow(offset: number): Promise<void> {
    const { disk } = this.#options
    const { path, recoveryPoint, segments } = this.#report
    const epochs = this.#epochs()
    epochs.truncateFromEnd(recoveryPoint)
    for (const { baseOffset, endOffset, epochs: ofSegment } of segments) {
      if (endOffset <= recoveryPoint || baseOffset >= offset) continue
      await syncFile(disk, this.#path(fileName(baseOffset, '.log')))
      await makeIndexes(this.#placeOf(baseOffset))
      for (const { epoch, startOffset } of ofSegment) {
        if (startOffset >= recoveryPoint) epochs.assign(epoch, startOffset)
      }
    }
    // Later snapshots go, so that the start rebuilds transaction indexes that a crash cut short.
    for (const { name } of disk.list(path)) {
      if ((offsetOfName(name, '.snapshot') ?? 0) > recoveryPoint)
        await disk.remove(this.#path(name))
    }
    await disk.replaceWhole(this.#path(LEADER_EPOCH_CHECKPOINT), epochs.format())
  }

  async #rebuild({ file }: Finding): Promise<void> {
    const { disk } = this.#options
    const { segments } = this.#report
    if (file === LEADER_EPOCH_CHECKPOINT) {
      await disk.replaceWhole(this.#path(file), epochsOf(this.#report).format())
      this.#done(file, 'rebuilt from the batches')
      return
    }
    if (/\.(time)?index$/.test(file)) {
      const segment = segments.find(({ baseOffset }) => Number.parseInt(file, 10) === baseOffset)
      if (segment === undefined) return
      await makeIndexes(this.#placeOf(segment.baseOffset))
      this.#done(file, 'rebuilt from the batches')
      return
    }
    await disk.remove(this.#path(file))
    this.#done(file, 'removed; the next start rebuilds it from the batches')
  }
}

function epochsOf({ segments, logStartOffset }: PartitionReport): LeaderEpochs {
  const epochs = new LeaderEpochs()
  for (const segment of segments) {
    for (const { epoch, startOffset } of segment.epochs) epochs.assign(epoch, startOffset)
  }
  epochs.truncateFromStart(logStartOffset)
  return epochs
}
