// npm run build && node test/releases/record-damaged-wal.ts FOLDER
//
// Records one node of this build that has started with a damaged write-ahead log, and was killed.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { built } from '../unit/cli/process.ts'
import { archive, fileOf } from './archives.ts'
import { extractDamaged } from './damaged-wal.ts'
import { nodes } from './deployments.ts'

const name = process.argv[2] ?? ''
mkdirSync(fileOf(name, ''), { recursive: true })
const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
extractDamaged(folder)
await (await nodes(1, 'SIGKILL')(built, folder)).end()
archive(name, 'damaged-wal', folder)
rmSync(folder, { recursive: true })
