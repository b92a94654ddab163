import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { configOfServe } from '../unit/cli/config-of-serve.ts'
import { OttlaProcess } from '../unit/cli/process.ts'
import { extract } from './archives.ts'

function extracted(format: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  extract(format, 'joined', folder)
  return folder
}

it('format 10 opens with the settings that a node has taken over', async () => {
  const folder = extracted('format-10')
  const config = await configOfServe('--data-dir', join(folder, 'data'))
  expect([config.get('log.retention.ms'), config.get('super.users')]).toEqual([-1, 'User:Zoë'])
})

it.each([1, 3])('a joined node of format 10 asks for --join, with node.id=%i', async (id) => {
  const words = ['serve', '-p', '0', '--set', `node.id=${id}`]
  const { code, stderr } = await new OttlaProcess(words, extracted('format-10')).end()
  expect([code, stderr]).toEqual([1, expect.stringContaining('once with ottla serve --join')])
})

it('format 12 opens with the place of a node in its cluster', async () => {
  const config = await configOfServe('--data-dir', join(extracted('format-12'), 'data'))
  expect([config.get('node.id'), config.get('process.roles')]).toEqual([3, ['broker']])
  expect(config.get('controller.quorum.bootstrap.servers')).toHaveLength(3)
})
