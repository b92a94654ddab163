// npm run build && node test/releases/record-joined.ts FOLDER
//
// Records a node of this build that has joined a cluster, and has taken over its settings.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startCluster } from '../../src/embed/index.ts'
import { OttlaProcess } from '../unit/cli/process.ts'
import { archive } from './archives.ts'

const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const properties = { 'log.retention.hours': -1, 'super.users': 'User:Zoë' }
const cluster = await startCluster({ properties })
const args = ['serve', '--join', cluster.brokers[0], '-p', '0', '--data-dir', 'data']
const node = new OttlaProcess(args, folder)
await node.ready()
node.process.kill()
await node.end()
await cluster.close()

archive(process.argv[2] ?? '', 'joined', folder, ['data'])
rmSync(folder, { recursive: true })
