// npm run build && node test/releases/record-kept-wal.ts FOLDER
//
// Records one node of this build whose clean stop has kept the write-ahead log, in a new folder
// here. Half of its partitions have lost all their files, as they may in a power cut.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { built } from '../unit/cli/process.ts'
import { archive, fileOf } from './archives.ts'
import { fillTransactions, linesOf, told } from './content.ts'
import { nodes } from './deployments.ts'

const PARTITIONS = 12
const name = process.argv[2] ?? ''
mkdirSync(fileOf(name, ''))
const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const deployment = await nodes(1, 'SIGTERM')(built, folder)
try {
  await told(deployment, `topic create orders -p ${PARTITIONS}`)
  await told(deployment, 'topic create payments -p 1')
  await told(
    deployment,
    'produce orders -K :',
    linesOf(100, (index) => `${index}:order ${index}`),
  )
  await fillTransactions(deployment)
} finally {
  await deployment.end()
}

for (let partition = 0; partition < PARTITIONS; partition += 2) {
  const path = join(folder, 'node-0', `orders-${partition}`)
  rmSync(path, { recursive: true })
  mkdirSync(path)
}
archive(name, 'kept-wal', folder)
rmSync(folder, { recursive: true })
