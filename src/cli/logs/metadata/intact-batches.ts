import { offsetsText } from '../../../broker/log/inspection/finding.ts'
import type { PartitionReport } from '../../../broker/log/inspection/partition-report.ts'
import { fileName } from '../../../broker/log/segments/file-names.ts'
import { type MetadataBatch, metadataBatches } from '../../../broker/quorum/record-batches.ts'
import {
  type CheckedSnapshot,
  checkSnapshots,
  SLICE_RECORDS,
} from '../../../broker/quorum/snapshot-files.ts'
import type { Disk } from '../../../env/env.ts'
import { maxTimestampOf } from '../../../records/batch.ts'
import { timeText } from '../batch-lines.ts'
import { piecesOf } from './batch-correction.ts'

/** What is left of a node's metadata: the intact batches of a snapshot, and of the log after it. */
export interface IntactBatches {
  readonly batches: readonly MetadataBatch[]
  /** The batches from this index on are newer than all that is lost. */
  readonly newerFrom: number
  /** A description of each part that is lost. */
  readonly losses: readonly string[]
  /** An estimate of the number of lost records. */
  readonly lostCount: number
  readonly endOffset: number
}

/** Reads the metadata, beginning with the snapshot with which the least is lost. */
export function readIntactBatches(disk: Disk, report: PartitionReport): IntactBatches {
  const { path, segments, knownEnd, logStartOffset } = report
  const snapshots = checkSnapshots(disk, path)
  const log = segments.flatMap(({ baseOffset }) =>
    batchesIn(disk, path, fileName(baseOffset, '.log')),
  )
  const endOffset = Math.max(knownEnd, logStartOffset, snapshots[0]?.endOffset ?? 0)
  return [...snapshots, undefined]
    .map((snapshot) => {
      // The snapshot of an empty log only names the first voters, and the log does that too.
      const first = snapshot?.endOffset ? batchesIn(disk, path, snapshot.file) : []
      return joined(snapshot, first, log, endOffset)
    })
    .reduce((best, other) => (other.lostCount < best.lostCount ? other : best))
}

function batchesIn(disk: Disk, folder: string, file: string): MetadataBatch[] {
  const pieces = piecesOf(disk.readWhole(`${folder}/${file}`) ?? Buffer.alloc(0))
  return pieces.flatMap(({ bytes, isBatch }) => (isBatch ? [...metadataBatches(bytes, file)] : []))
}

function joined(
  snapshot: CheckedSnapshot | undefined,
  batches: MetadataBatch[],
  log: readonly MetadataBatch[],
  endOffset: number,
): IntactBatches {
  const losses: string[] = []
  let [offset, newerFrom, lostCount] = [snapshot?.endOffset ?? 0, 0, 0]
  const lose = (count: number, what: string) => {
    losses.push(what)
    lostCount += count
    newerFrom = batches.length
  }
  const loseUpTo = (to: number) => {
    const last = batches.at(-1)
    const when = last ? ` (written at ${timeText(maxTimestampOf(last.bytes, 0))} or later)` : ''
    if (to > offset) lose(to - offset, offsetsText(offset, to) + when)
  }
  if (snapshot?.damage !== undefined && offset > 0) {
    lose(Math.min(offset, SLICE_RECORDS), `a part of the snapshot ${snapshot.file}`)
  }
  for (const [at, batch] of log.entries()) {
    const limit = log[at + 1]?.baseOffset ?? endOffset
    // A batch after a gap has a wrong offset if it reaches into the next one, or beyond the end.
    const isMisplaced = batch.baseOffset > offset && batch.endOffset > limit
    if (batch.baseOffset < offset || isMisplaced) continue
    loseUpTo(batch.baseOffset)
    batches.push(batch)
    offset = batch.endOffset
  }
  loseUpTo(endOffset)
  return { batches, newerFrom, losses, lostCount, endOffset: Math.max(offset, endOffset) }
}
