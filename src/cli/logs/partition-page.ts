import { basename } from 'node:path'
import { escapeControls } from '../../base/escape-controls.ts'
import { fileName } from '../../broker/log/file-names.ts'
import { reportPartition } from '../../broker/log/inspection/partition-report.ts'
import type { SegmentReport } from '../../broker/log/inspection/segment-report.ts'
import { SegmentWalk } from '../../broker/log/inspection/segment-walk.ts'
import type { Disk } from '../../env/env.ts'
import { dateAt } from '../../env/node/date-at.ts'
import {
  baseOffsetOf,
  codecOf,
  hasValidCrc,
  isControl,
  lastOffsetOf,
  leaderEpochOf,
  producerIdOf,
  recordCountOf,
  recordTimestampOf,
} from '../../records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../records/codecs/codec.ts'
import { codecById } from '../../records/codecs/codecs.ts'
import { recordsOrDefect } from '../../records/decompress.ts'
import type { RecordCursor } from '../../records/record-cursor.ts'
import { readMarker } from '../../records/transaction-marker.ts'
import type { Style } from '../style.ts'
import type { Output } from './output.ts'
import { counted, sizeText } from './words.ts'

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

  async show(
    folder: string,
    { batches, records }: { readonly batches: boolean; readonly records: boolean },
  ): Promise<void> {
    const report = await reportPartition(this.#disk, folder, false)
    const { logStartOffset, logEndOffset, recoveryPoint, segments } = report
    const size = segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
    const offsets = `offsets ${logStartOffset} to ${logEndOffset} (durable up to ${recoveryPoint})`
    const facts = `${offsets}, ${counted(segments.length, 'segment')}, ${sizeText(size)}`
    await this.#out.line(`${this.#style.bold(basename(folder))}  ${facts}`)
    for (const segment of segments) {
      await this.#out.line(`  ${this.#style.accent(segmentText(segment))}`)
      if (batches) await this.#showBatches(folder, segment, records)
    }
    for (const { file, text } of report.findings) await this.#out.line(`  ! ${file}: ${text}`)
  }

  async #showBatches(folder: string, segment: SegmentReport, records: boolean): Promise<void> {
    const file = this.#disk.open(`${folder}/${fileName(segment.baseOffset, '.log')}`, 'read')
    try {
      const walk = new SegmentWalk(file, segment.sizeBytes)
      while (await walk.next()) {
        await this.#out.line(`    ${this.#style.dim(batchText(walk))}`)
        if (records) await this.#showRecords(walk)
      }
    } finally {
      file.close()
    }
  }

  async #showRecords({ bytes, at }: SegmentWalk): Promise<void> {
    const marker = isControl(bytes, at) ? readMarker(bytes, at) : undefined
    if (marker !== undefined) {
      const what = marker.committed ? 'committed' : 'aborted'
      const producer = `producer ${producerIdOf(bytes, at)}`
      return this.#out.line(
        `      ${baseOffsetOf(bytes, at)}  the transaction of ${producer}: ${what}`,
      )
    }
    const cursor = recordsOrDefect(bytes, at, DEFAULT_DECOMPRESSION_LIMITS)
    while (cursor.next()) await this.#out.line(`      ${recordText(bytes, at, cursor)}`)
    if (cursor.defect !== undefined) await this.#out.line(`      unreadable: ${cursor.defect}`)
  }
}

function segmentText(segment: SegmentReport): string {
  const { baseOffset, endOffset, batches, records, sizeBytes } = segment
  const { minTimestampMs, maxTimestampMs } = segment
  const times = batches === 0 ? '' : `, ${timeText(minTimestampMs)} to ${timeText(maxTimestampMs)}`
  const content = `${counted(records, 'record')} in ${counted(batches, 'batch', 'batches')}`
  const offsets = endOffset === baseOffset ? 'empty' : `up to offset ${endOffset - 1}`
  const name = fileName(baseOffset, '.log')
  return `${name}  ${offsets}, ${content}, ${sizeText(sizeBytes)}${times}`
}

function timeText(timestampMs: number): string {
  return timestampMs < 0 || timestampMs > LAST_DATE_MS
    ? 'no time'
    : dateAt(timestampMs).toISOString()
}

/** Latest time that a JavaScript `Date` can represent. */
const LAST_DATE_MS = 8.64e15

/** Formats a record as `offset  time  key = value`, followed by its headers. */
function recordText(bytes: Buffer, at: number, cursor: RecordCursor): string {
  const timestampMs = recordTimestampOf(bytes, at, cursor.timestampDelta)
  const headers = cursor.headers().map(({ key, value }) => `${shown(key)}: ${shown(value)}`)
  return [
    `${baseOffsetOf(bytes, at) + cursor.offsetDelta}  ${timeText(timestampMs)}`,
    `  ${shown(cursor.key())} = ${shown(cursor.value())}`,
    ...(headers.length === 0 ? [] : [`  {${headers.join(', ')}}`]),
  ].join('')
}

/** Quotes a text, and escapes the control characters that would affect a terminal. */
function shown(bytes: Buffer | string | null): string {
  return bytes === null ? 'null' : escapeControls(JSON.stringify(bytes.toString()))
}

function batchText({ bytes, at, position, size }: SegmentWalk): string {
  const codec = codecById(codecOf(bytes, at))?.name
  const producerId = producerIdOf(bytes, at)
  return [
    `offsets ${baseOffsetOf(bytes, at)} to ${lastOffsetOf(bytes, at)}`,
    counted(recordCountOf(bytes, at), 'record'),
    `${size} bytes at ${position}`,
    `leader epoch ${leaderEpochOf(bytes, at)}`,
    ...(codec === undefined ? [] : [codec]),
    ...(producerId < 0 ? [] : [`producer ${producerId}`]),
    ...(hasValidCrc(bytes, at) ? [] : ['DAMAGED']),
  ].join(', ')
}
