// node test/releases/record-revoked.ts FOLDER
//
// Records a log directory after a power cut, in a folder here. One of its logs was truncated, and
// only the write-ahead log has the record that followed.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { truncated } from '../unit/broker/log/timed-machine.ts'
import { archive, fileOf } from './archives.ts'

const name = process.argv[2] ?? ''
mkdirSync(fileOf(name, ''), { recursive: true })
const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const { disk } = await truncated()
disk.cutPower('lost')
for (const entry of disk.list('/data').filter(({ isDirectory }) => isDirectory)) {
  mkdirSync(join(folder, 'data', entry.name), { recursive: true })
}
for (const file of disk.files()) {
  mkdirSync(dirname(join(folder, file)), { recursive: true })
  writeFileSync(join(folder, file), disk.readWhole(file)!)
}
archive(name, 'revoked', folder)
rmSync(folder, { recursive: true })
