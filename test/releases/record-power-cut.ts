// npm run build && node test/releases/record-power-cut.ts FOLDER
//
// Records one node of this build as a power cut may leave it, in a new folder here.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { loseLoggedBatches } from '../disk/power-cut.ts'
import { archive, fileOf } from './archives.ts'
import { fillTransactions, linesOf, told } from './content.ts'
import { nodes } from './deployments.ts'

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

await loseLoggedBatches(join(folder, 'node-0'))
archive(name, 'power-cut', folder)
rmSync(folder, { recursive: true })
