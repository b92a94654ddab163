import { basename } from 'node:path'
import { countWithNoun } from '../../base/plural.ts'
import { sizeText } from '../../base/size-text.ts'
import { reportPartition } from '../../broker/log/inspection/partition-report.ts'
import type { SegmentReport } from '../../broker/log/inspection/segment-report.ts'
import { SegmentWalk } from '../../broker/log/inspection/segment-walk.ts'
import { fileName } from '../../broker/log/segments/file-names.ts'
import type { LoggedOffsets } from '../../broker/log/wal/logged-folders.ts'
import type { Disk } from '../../env/env.ts'
import type { Style } from '../style.ts'
import { type Detail, showBatch, timeText } from './batch-lines.ts'
import type { Output } from './output.ts'

/** Prints a partition in readable form: its segments, and optionally batches and records. */
export class PartitionPage {
  readonly #disk: Disk
  readonly #style: Style
  readonly #out: Output

  constructor({ disk, style }: { readonly disk: Disk; readonly style: Style }, out: Output) {
    this.#disk = disk
    this.#style = style
    this.#out = out
  }

  /** With `only`, the base offset of a segment, the other segments are left out. */
  async show(folder: string, logged: LoggedOffsets, detail: Detail, only?: number): Promise<void> {
    const report = await reportPartition(this.#disk, folder, false, logged)
    const { logStartOffset, logEndOffset, recoveryPoint, segments } = report
    const size = segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
    const offsets = `offsets ${logStartOffset} to ${logEndOffset} (durable up to ${report.stop?.endOffset ?? recoveryPoint})`
    const facts = `${offsets}, ${countWithNoun(segments.length, 'segment')}, ${sizeText(size)}`
    await this.#out.line(`${this.#style.bold(basename(folder))}  ${facts}`)
    for (const segment of segments) {
      if (only !== undefined && segment.baseOffset !== only) continue
      await this.#out.line(`  ${this.#style.accent(segmentText(segment))}`)
      if (detail.batches) await this.#showBatches(folder, segment, detail)
    }
    for (const { file, text } of report.findings) await this.#out.line(`  ! ${file}: ${text}`)
  }

  async #showBatches(folder: string, segment: SegmentReport, detail: Detail): Promise<void> {
    const file = this.#disk.open(`${folder}/${fileName(segment.baseOffset, '.log')}`, 'read')
    try {
      const walk = new SegmentWalk(file, segment.sizeBytes)
      while (await walk.next()) await showBatch(this.#out, this.#style, walk, detail)
    } finally {
      file.close()
    }
  }
}

function segmentText(segment: SegmentReport): string {
  const { baseOffset, endOffset, batches, records, sizeBytes } = segment
  const { minTimestampMs, maxTimestampMs } = segment
  const times = batches === 0 ? '' : `, ${timeText(minTimestampMs)} to ${timeText(maxTimestampMs)}`
  const content = `${countWithNoun(records, 'record')} in ${countWithNoun(batches, 'batch', 'batches')}`
  const offsets = endOffset === baseOffset ? 'empty' : `up to offset ${endOffset - 1}`
  const name = fileName(baseOffset, '.log')
  return `${name}  ${offsets}, ${content}, ${sizeText(sizeBytes)}${times}`
}
