import type { Disk } from '../../../env/env.ts'
import { baseOffsetOf, stampOffset } from '../../../records/batch.ts'
import { buildEmptyBatch } from '../../../records/build.ts'
import { buildMarker } from '../../../records/transaction-marker.ts'
import type { LeaderEpochs } from '../checkpoints/leader-epochs.ts'
import { TransactionIndex } from '../producers/transaction-index.ts'
import { scanBatches } from '../reading/batch-scan.ts'
import { fileName, offsetOfName } from '../segments/file-names.ts'
import { MAX_OFFSETS } from '../segments/segment.ts'
import type { FilePart } from './copy-parts.ts'
import type { PartitionReport } from './partition-report.ts'
import { rewriteSegment, type SegmentPlace } from './segment-rewrite.ts'

/**
 * Writes the batches that consumers need to get past offsets that are given up. Without the marker
 * of an aborted transaction they would skip the producer's later records too, and without a batch
 * at the last offset they would never reach the end. The segments must have no damage left.
 */
export async function writePlaceholders(
  { path, lost, recoveryPoint, segments }: PartitionReport,
  epochs: LeaderEpochs,
  options: Omit<SegmentPlace, 'directory' | 'baseOffset'>,
): Promise<void> {
  const { disk } = options
  const isLost = (offset: number) => lost.some(({ from, to }) => from <= offset && offset < to)
  const indexed = disk.list(path).flatMap(({ name }) => offsetOfName(name, '.txnindex') ?? [])
  const batches = new Map<number, Buffer>()
  const last = recoveryPoint - 1
  const isEndLost =
    isLost(last) && segments.every(({ baseOffset, batches }) => baseOffset <= last || batches === 0)
  if (isEndLost) batches.set(last, buildEmptyBatch(last, recoveryPoint))
  for (const baseOffset of indexed) {
    const content = disk.readWhole(`${path}/${fileName(baseOffset, '.txnindex')}`)
    const aborted = TransactionIndex.load(content, baseOffset)?.entries() ?? []
    for (const { producerId, lastOffset } of aborted) {
      const marker = { producerId, producerEpoch: 0, coordinatorEpoch: 0, committed: false }
      if (isLost(lastOffset)) batches.set(lastOffset, buildMarker(marker, -1))
    }
  }
  const bases = [...indexed, ...segments.map(({ baseOffset }) => baseOffset)].sort((a, b) => a - b)
  const baseOf = (offset: number) =>
    bases.findLast((base) => base <= offset && offset - base < MAX_OFFSETS) ?? offset
  for (const [offset, batch] of batches) stampOffset(batch, offset, epochs.epochAt(offset))
  const inOrder = [...batches].sort(([a], [b]) => a - b)
  for (const [baseOffset, own] of Map.groupBy(inOrder, ([offset]) => baseOf(offset))) {
    const parts = await partsWith(disk, `${path}/${fileName(baseOffset, '.log')}`, own)
    await rewriteSegment({ ...options, directory: path, baseOffset }, parts)
  }
}

async function partsWith(disk: Disk, path: string, batches: readonly [number, Buffer][]) {
  const parts: (FilePart | Buffer)[] = []
  const file = disk.open(path, 'create')
  try {
    const end = file.sizeBytes()
    let position = 0
    for (const [offset, batch] of batches) {
      const isBefore = (bytes: Buffer, at: number) => baseOffsetOf(bytes, at) < offset
      const next = await scanBatches(file, position, end, false, isBefore)
      parts.push({ path, position, sizeBytes: next - position }, batch)
      position = next
    }
    return [...parts, { path, position, sizeBytes: end - position }]
  } finally {
    file.close()
  }
}
