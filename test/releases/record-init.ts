// npm run build && node test/releases/record-init.ts FOLDER
//
// Records one node of this build that has loaded one topic of an init file, and a part of another.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startBroker } from '../../src/embed/index.ts'
import { readInit } from '../../src/embed/init/init-host.ts'
import { fill } from '../../src/embed/running/init-option.ts'
import { archive } from './archives.ts'
import { writeInit } from './init.ts'

const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const cutOff = new Error('cut off')
const init = await readInit(writeInit(folder), {
  warn() {},
  note() {},
  progress(step, percent) {
    if (step.startsWith('loading') && percent > 90) throw cutOff
  },
})
await init.check()
const broker = await startBroker({ storage: { dir: join(folder, 'data') } })
try {
  await fill(Reflect.get(broker, 'view'), broker.clock, init)
} catch (error) {
  if (Object(error).cause !== cutOff) throw error
} finally {
  await broker.close()
}

archive(process.argv[2] ?? '', 'init', folder, ['data'])
rmSync(folder, { recursive: true })
