import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { startBroker } from '../../../../src/embed/index.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'

it('a moved clock starts uploads, and does not make them look late', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-bucket-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const log: LogLine[] = []
  const broker = await startBroker({
    logger: recordingLogger(log, ['warn', 'error']),
    topics: [{ name: 't', configs: { 'remote.storage.enable': true, 'local.retention.ms': 1 } }],
    properties: { 'ottla.remote.storage.url': `file:${folder}` },
  })
  onTestFinished(() => broker.close())
  await broker.produce('t', ['a'])
  await broker.clock.advance('1d')
  const objects = () => readdirSync(folder, { recursive: true }).join()
  await expect.poll(objects).toContain('.index')
  expect(await broker.records('t')).toMatchObject([{ offset: 0 }])
  expect(JSON.stringify(log)).not.toContain('uploads are behind')
})
