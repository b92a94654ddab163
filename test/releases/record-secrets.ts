// npm run build && node test/releases/record-secrets.ts FOLDER
//
// Records one node of this build with encrypted secrets, and its bucket, in a new folder here.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { encryptProperties } from '../../src/mirror/credentials.ts'
import { must, storeSecrets, urlOf } from '../secrets.ts'
import { built } from '../unit/cli/process.ts'
import { archive, fileOf } from './archives.ts'
import { EDITOR, MIRROR, OWNER, startOn } from './secrets.ts'
import { RECORDED_MS } from './webhooks.ts'

/** Nothing is ever sent there. */
const NOWHERE = 'http://127.0.0.1:2'

const name = process.argv[2] ?? ''
mkdirSync(fileOf(name, ''))
const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const broker = await startOn(built, folder, 'data')
try {
  await broker.clock.advance(RECORDED_MS - broker.clock.now())
  await storeSecrets(broker, `${NOWHERE}/first`, OWNER)
  await must('PATCH', urlOf(broker, 'webhook'), { url: `${NOWHERE}/edited` }, EDITOR)
  // Whoever opens it must name a receiver first.
  await must('POST', `${urlOf(broker, 'webhook')}/pause`, undefined, OWNER)
} finally {
  await broker.close()
}

archive(name, 'secrets', folder)
const mirror = encryptProperties(MIRROR.cluster, MIRROR.name, MIRROR.properties)
writeFileSync(fileOf(name, 'mirror.json'), JSON.stringify(mirror))
rmSync(folder, { recursive: true })
