import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { configOfServe } from '../unit/cli/config-of-serve.ts'
import { extract } from './archives.ts'

it('format 10 opens with the settings that a node has taken over', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  extract('format-10', 'joined', folder)
  const config = await configOfServe('--data-dir', join(folder, 'data'))
  expect([config.get('log.retention.ms'), config.get('super.users')]).toEqual([-1, 'User:Zoë'])
})
