import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { built, OttlaProcess } from '../unit/cli/process.ts'
import { extract } from './archives.ts'
import { beginsAt, GROUP, startOn, TOPIC, VALUES } from './tiered.ts'

function extracted(format: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  extract(format, 'tiered', folder)
  return folder
}

/** The node must have all that was recorded, and add to the manifest. */
async function expectWhole(folder: string, node: string): Promise<void> {
  const broker = await startOn(built, folder, node)
  onTestFinished(() => broker.close())
  await broker.caughtUp(GROUP.groupId, { topic: TOPIC })
  await broker.produce(TOPIC, ['new'])
  const names = () => readdirSync(join(folder, node, `${TOPIC}-0`))
  await expect.poll(() => beginsAt(names(), VALUES.length + 1)).toBe(true)
  const records = await broker.records(TOPIC)
  expect(records.map(({ offset, value }) => [offset, String(value)])).toEqual([
    ...[...VALUES, 'new'].entries(),
  ])
}

const FORMATS = ['format-4', 'format-7']

it.each(FORMATS)('%s opens with the records that only its bucket has', (format) => {
  return expectWhole(extracted(format), 'data')
})

it.each(FORMATS)('%s is restored from its bucket alone', async (format) => {
  const folder = extracted(format)
  const restore = new OttlaProcess(['restore', 'file:bucket', '--data-dir', 'restored'], folder)
  expect(await restore.end()).toMatchObject({ code: 0 })
  await expectWhole(folder, 'restored')
})
