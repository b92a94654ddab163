// npm run build && node test/releases/record-tiered.ts FOLDER
//
// Records one node of this build with a tiered topic, and its bucket, in a folder here.
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { until } from '../../compat-tests/servers/until.ts'
import { archive, fileOf } from './archives.ts'
import { beginsAt, GROUP, startOn, TOPIC, VALUES } from './tiered.ts'

const name = process.argv[2] ?? ''
mkdirSync(fileOf(name, ''), { recursive: true })
const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const main = fileURLToPath(new URL('../../dist/main.js', import.meta.url))
const broker = await startOn(main, folder, 'data', [GROUP])
try {
  for (const value of VALUES) {
    await broker.produce(TOPIC, [value])
    await broker.clock.advance(2)
  }
  const names = () => readdirSync(join(folder, 'data', `${TOPIC}-0`))
  await until('the uploads', async () => beginsAt(names(), VALUES.length))
} finally {
  await broker.close()
}

archive(name, 'tiered', folder)
rmSync(folder, { recursive: true })
