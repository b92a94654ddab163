// npm run build && npx tsx test/releases/record-power-cut.ts FOLDER
//
// Records one node of this build as a power cut may leave it, in a new folder here.
import { mkdirSync, mkdtempSync, rmSync, truncateSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { fileName } from '../../src/broker/log/file-names.ts'
import { reportPartition } from '../../src/broker/log/inspection/partition-report.ts'
import { SegmentWalk } from '../../src/broker/log/inspection/segment-walk.ts'
import { WalReport } from '../../src/broker/log/inspection/wal-report.ts'
import { NodeDisk } from '../../src/env/node/disk.ts'
import { baseOffsetOf } from '../../src/records/batch.ts'
import { archive, fileOf } from './archives.ts'
import { fillTransactions, linesOf, told } from './content.ts'
import { nodes } from './deployments.ts'

const TORN_BYTES = 30

const name = process.argv[2] ?? ''
mkdirSync(fileOf(name, ''))
const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const main = fileURLToPath(new URL('../../dist/main.js', import.meta.url))
const deployment = await nodes(1, 'SIGKILL')(main, folder)
try {
  await told(deployment, 'topic create orders -p 2')
  await told(deployment, 'topic create payments deleted -p 1')
  for (const value of ['first', 'second']) await told(deployment, `produce deleted -v ${value}`)
  await told(deployment, 'topic delete deleted')
  for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
    const orders = linesOf(4, (index) => `${codec}-${index}:Bestellung ${index} für ${codec}`)
    await told(deployment, `produce orders -K : -z ${codec}`, orders)
  }
  await fillTransactions(deployment)
} finally {
  await deployment.end()
}

// Each log loses the batches at its end that the write-ahead log has, but for a torn piece.
const disk = new NodeDisk()
const wal = await WalReport.of(disk, join(folder, 'node-0'))
for (const partition of wal.folders) {
  const { segments, logEndOffset, recoveryPoint } = await reportPartition(disk, partition, false)
  const [run, segment] = [wal.offsetsOf(partition).runs.at(-1), segments.at(-1)]
  if (run?.to !== logEndOffset || segment === undefined) continue
  const path = join(partition, fileName(segment.baseOffset, '.log'))
  const file = disk.open(path, 'read')
  const walk = new SegmentWalk(file, segment.sizeBytes)
  const cutOffset = Math.max(run.from, recoveryPoint)
  while ((await walk.next()) && baseOffsetOf(walk.bytes, walk.at) < cutOffset);
  file.close()
  truncateSync(path, Math.min(segment.sizeBytes, walk.position + TORN_BYTES))
}
archive(name, 'power-cut', folder)
rmSync(folder, { recursive: true })
