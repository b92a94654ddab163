import { basename, dirname } from 'node:path'
import type { Disk } from '../../../env/env.ts'
import { formatCheckpoint, parseCheckpoint, parseOffsets, parsePairs } from '../checkpoint-files.ts'
import { DAMAGED_OFFSETS } from '../damaged-offsets.ts'
import {
  CLEANED_SUFFIX,
  fileName,
  LEADER_EPOCH_CHECKPOINT,
  type SegmentSuffix,
} from '../file-names.ts'
import { LeaderEpochs } from '../leader-epochs.ts'
import { CLEAN_SHUTDOWN, RECOVERY_POINTS } from '../log-directory.ts'
import { OWN_CHECKPOINT } from '../own-checkpoints.ts'
import { Segment } from '../segment.ts'
import { type Finding, offsetsText, type PartitionReport } from './partition-report.ts'
import type { DamagedBytes, SegmentReport } from './segment-report.ts'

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

const COPY_BYTES = 1024 * 1024

/**
 * Rebuilds what can be derived from the batches. Valid batches are never changed. Damaged bytes are
 * removed only with `giveUpDamaged`, and saved in separate files. The log directory must be locked,
 * so that no broker has the partition open.
 */
export async function repairPartition(
  report: PartitionReport,
  options: RepairOptions,
): Promise<Repair[]> {
  return new PartitionRepair(report, options).run()
}

class PartitionRepair {
  readonly #report: PartitionReport
  readonly #options: RepairOptions
  readonly #repairs: Repair[] = []

  constructor(report: PartitionReport, options: RepairOptions) {
    this.#report = report
    this.#options = options
  }

  async run(): Promise<Repair[]> {
    const { path, findings } = this.#report
    const { disk } = this.#options
    if (findings.every(({ kind }) => kind === 'note') && !this.#hasDamage()) return []
    // Makes the next start check the logs, as after an unclean shutdown.
    await disk.remove(`${dirname(path)}/${CLEAN_SHUTDOWN}`)
    await disk.syncDirectory(dirname(path))
    for (const [index, segment] of this.#report.segments.entries()) {
      const isLast = index === this.#report.segments.length - 1
      await this.#repairBatches(segment, isLast)
    }
    await this.#repairEnd()
    for (const finding of findings) {
      if (finding.kind === 'rebuildable') await this.#rebuild(finding)
    }
    await disk.syncDirectory(path)
    return this.#repairs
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
   * Includes an invalid end of the segment, if other segments follow or it was below the recovery
   * point.
   */
  #damagedIn(segment: SegmentReport): DamagedBytes[] {
    const { segments, recoveryPoint } = this.#report
    const { damaged, tailBytes, sizeBytes, endOffset } = segment
    const next = segments[segments.indexOf(segment) + 1]
    const toOffset = next?.baseOffset ?? recoveryPoint
    if (tailBytes === 0 || endOffset >= toOffset) return damaged
    const position = sizeBytes - tailBytes
    return [...damaged, { position, sizeBytes: tailBytes, fromOffset: endOffset, toOffset }]
  }

  async #repairBatches(segment: SegmentReport, isLast: boolean): Promise<void> {
    const damaged = this.#damagedIn(segment)
    const file = fileName(segment.baseOffset, '.log')
    if (damaged.length === 0) return
    if (!this.#options.giveUpDamaged) {
      this.#left(
        file,
        'damaged batches were not changed; --give-up-damaged moves them out of the log',
      )
      return
    }
    for (const part of damaged) await this.#setAside(file, part)
    await this.#leaveOut(segment, damaged)
    if (isLast) await this.#raiseRecoveryPoint(segment.endOffset)
  }

  /**
   * Saves damaged bytes in a file next to the log, in case something can still be recovered from
   * them.
   */
  async #setAside(file: string, { position, sizeBytes, ...offsets }: DamagedBytes): Promise<void> {
    const name = `${file}.damaged-${position}`
    await this.#copy(file, name, [{ position, sizeBytes }])
    const { fromOffset, toOffset } = offsets
    const what = fromOffset === toOffset ? 'without records' : offsetsText(fromOffset, toOffset)
    this.#done(file, `${sizeBytes} damaged bytes moved to ${name} (${what})`)
  }

  /**
   * Rewrites the segment without the damaged bytes and renames it into place. The old indexes do
   * not fit and are removed first.
   */
  async #leaveOut(segment: SegmentReport, damaged: readonly DamagedBytes[]): Promise<void> {
    const { disk, indexIntervalBytes } = this.#options
    const { baseOffset, sizeBytes } = segment
    const file = fileName(baseOffset, '.log')
    const intact: { position: number; sizeBytes: number }[] = []
    let from = 0
    for (const { position, sizeBytes: length } of damaged) {
      intact.push({ position: from, sizeBytes: position - from })
      from = position + length
    }
    intact.push({ position: from, sizeBytes: sizeBytes - from })
    await this.#copy(file, file + CLEANED_SUFFIX, intact)
    for (const suffix of ['.index', '.timeindex'] satisfies SegmentSuffix[]) {
      await disk.remove(this.#path(fileName(baseOffset, suffix)))
    }
    await disk.syncDirectory(this.#report.path)
    disk.rename(this.#path(file) + CLEANED_SUFFIX, this.#path(file))
    await disk.syncDirectory(this.#report.path)
    await makeIndexes(disk, this.#report.path, baseOffset, indexIntervalBytes)
  }

  async #copy(
    from: string,
    to: string,
    parts: readonly { readonly position: number; readonly sizeBytes: number }[],
  ): Promise<void> {
    const { disk } = this.#options
    const source = disk.open(this.#path(from), 'read')
    const target = disk.open(this.#path(to), 'create')
    try {
      target.truncate(0)
      let written = 0
      for (const { position, sizeBytes } of parts) {
        for (let done = 0; done < sizeBytes; ) {
          const chunk = Buffer.allocUnsafe(Math.min(COPY_BYTES, sizeBytes - done))
          await source.read(chunk, position + done)
          await target.write([chunk], written)
          done += chunk.length
          written += chunk.length
        }
      }
      await target.sync()
    } finally {
      source.close()
      target.close()
    }
  }

  /**
   * Creates an empty segment at the recovery point if the log ends below it: otherwise its offsets
   * would be reused. Also clears the list of damaged offsets, so that readers continue after them.
   */
  async #repairEnd(): Promise<void> {
    const { disk, giveUpDamaged } = this.#options
    const { path, recoveryPoint, segments } = this.#report
    if (!giveUpDamaged) return
    if ((segments.at(-1)?.endOffset ?? 0) < recoveryPoint) {
      const file = fileName(recoveryPoint, '.log')
      disk.open(this.#path(file), 'create').close()
      this.#done(file, `the next record gets offset ${recoveryPoint}`)
    }
    if (disk.readWhole(this.#path(DAMAGED_OFFSETS)) === undefined) return
    await disk.replaceWhole(`${path}/${DAMAGED_OFFSETS}`, formatCheckpoint([]))
  }

  /** Recovery accepts batches after a gap only below the recovery point. */
  async #raiseRecoveryPoint(offset: number): Promise<void> {
    const { disk } = this.#options
    const { path, recoveryPoint } = this.#report
    if (offset <= recoveryPoint) return
    const own = this.#path(OWN_CHECKPOINT)
    const pairs = parsePairs(disk.readWhole(own))
    if (pairs !== undefined) {
      const [start = 0] = pairs[0] ?? []
      await disk.replaceWhole(own, formatCheckpoint([`${start} ${offset}`]))
      return
    }
    const checkpoint = `${dirname(path)}/${RECOVERY_POINTS}`
    const folder = basename(path)
    const [, topic, partition] = /^(.*)-(\d+)$/.exec(folder) ?? []
    const others = (parseCheckpoint(disk.readWhole(checkpoint), 3) ?? [])
      .filter(([name, index]) => name !== topic || index !== partition)
      .map((entry) => entry.join(' '))
    const lines = [...others, `${topic} ${partition} ${offset}`]
    if (parseOffsets(formatCheckpoint(lines)) === undefined) return
    await disk.replaceWhole(checkpoint, formatCheckpoint(lines))
  }

  async #rebuild({ file }: Finding): Promise<void> {
    const { disk, indexIntervalBytes } = this.#options
    const { path, segments } = this.#report
    if (file === LEADER_EPOCH_CHECKPOINT) {
      await disk.replaceWhole(this.#path(file), epochsOf(this.#report).format())
      this.#done(file, 'rebuilt from the batches')
      return
    }
    if (/\.(time)?index$/.test(file)) {
      const segment = segments.find(({ baseOffset }) => Number.parseInt(file, 10) === baseOffset)
      if (segment === undefined) return
      await makeIndexes(disk, path, segment.baseOffset, indexIntervalBytes)
      this.#done(file, 'rebuilt from the batches')
      return
    }
    await disk.remove(this.#path(file))
    this.#done(file, 'removed; the next start rebuilds it from the batches')
  }
}

async function makeIndexes(
  disk: Disk,
  directory: string,
  baseOffset: number,
  indexIntervalBytes: number,
): Promise<void> {
  const file = disk.open(`${directory}/${fileName(baseOffset, '.log')}`, 'read')
  try {
    const segment = new Segment(directory, baseOffset, 0, file.sizeBytes())
    await segment.rebuildIndexes(file, indexIntervalBytes)
    await segment.flushIndexes(disk, true)
  } finally {
    file.close()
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
