import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { built } from '../unit/cli/process.ts'
import { extract } from './archives.ts'
import { libraryOf, SETTINGS } from './deployments.ts'

it.each(['version-1', 'version-2'])('a key index of %s tells of a misplaced key', async (name) => {
  const dir = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  extract('format-7', name, dir)
  expect(readdirSync(dir, { recursive: true }).join()).toMatch(/accounts-0.\d+-\d+\.keyindex/)
  const broker = await libraryOf(built).startBroker({ storage: { dir }, properties: SETTINGS })
  onTestFinished(() => broker.close())
  await expect(broker.get('accounts', 'a')).rejects.toThrow('has records in partition 0')
  expect(await broker.history('accounts', 'b')).toHaveLength(1)
})
