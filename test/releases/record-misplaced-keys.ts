// node test/releases/record-misplaced-keys.ts FOLDER NAME MAIN
//
// Records one node with a key in the wrong partition. MAIN is the dist/main.js of a build.
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { archive, fileOf } from './archives.ts'
import { libraryOf, SETTINGS } from './deployments.ts'

const [format = '', name = '', main = ''] = process.argv.slice(2)
mkdirSync(fileOf(format, ''), { recursive: true })
const dir = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const broker = await libraryOf(resolve(main)).startBroker({
  storage: { dir },
  topics: [{ name: 'accounts', partitions: 3 }],
  properties: SETTINGS,
})
try {
  // The key `a` belongs in partition 1. The index of a log of less than 256 KiB is not stored.
  await broker.produce('accounts', [{ key: 'a', value: '.'.repeat(300_000), partition: 0 }])
  const set = ['config', 'set', '-t', 'accounts', 'ottla.key.index=true']
  await promisify(execFile)(process.execPath, [main, ...set, '-b', broker.bootstrapServers])
  await broker.produce('accounts', [{ key: 'b', value: 'opened', expectedOffset: -1 }])
} finally {
  await broker.close()
}

archive(format, name, dir)
rmSync(dir, { recursive: true })
