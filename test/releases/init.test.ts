import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { startBroker } from '../../src/embed/index.ts'
import { extract } from './archives.ts'
import { VALUES, writeInit } from './init.ts'

it('format 9 opens with the markers of an init file, whose load goes on', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  extract('format-9', 'init', folder)
  const warnings = vi.spyOn(process, 'emitWarning')
  const storage = { dir: join(folder, 'data') }
  const broker = await startBroker({ storage, init: writeInit(folder) })
  onTestFinished(() => broker.close())
  expect((await broker.records('whole')).map((record) => record.json())).toEqual([1, 2])
  expect((await broker.records('cut')).map((record) => record.text())).toEqual(VALUES)
  expect(warnings).not.toHaveBeenCalled()
})
