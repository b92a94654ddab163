import { truncateSync } from 'node:fs'
import { join } from 'node:path'
import { reportPartition } from '../../src/broker/log/inspection/partition-report.ts'
import { SegmentWalk } from '../../src/broker/log/inspection/segment-walk.ts'
import { WalReport } from '../../src/broker/log/inspection/wal-report.ts'
import { fileName } from '../../src/broker/log/segments/file-names.ts'
import { NodeDisk } from '../../src/env/node/disk/disk.ts'
import { baseOffsetOf } from '../../src/records/batch.ts'

const TORN_BYTES = 30

/**
 * Does to the log directory of a killed broker what a power cut may do: each log loses the batches
 * at its end that the write-ahead log has, but for a torn piece. Returns the number of bytes lost.
 */
export async function loseLoggedBatches(directory: string): Promise<number> {
  const disk = new NodeDisk()
  const wal = await WalReport.of(disk, directory)
  let lostBytes = 0
  for (const folder of wal.folders) {
    const { segments, logEndOffset, recoveryPoint } = await reportPartition(disk, folder, false)
    const run = wal.offsetsOf(folder).runs.at(-1)
    const segment = segments.at(-1)
    // Later batches may have been synced in the segment, and all before them too.
    if (run?.to !== logEndOffset || segment === undefined) continue
    const path = join(folder, fileName(segment.baseOffset, '.log'))
    const file = disk.open(path, 'read')
    const walk = new SegmentWalk(file, segment.sizeBytes)
    const cutOffset = Math.max(run.from, recoveryPoint)
    while ((await walk.next()) && baseOffsetOf(walk.bytes, walk.at) < cutOffset);
    file.close()
    const keptBytes = Math.min(segment.sizeBytes, walk.position + TORN_BYTES)
    truncateSync(path, keptBytes)
    lostBytes += segment.sizeBytes - keptBytes
  }
  return lostBytes
}
