import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { built } from '../unit/cli/process.ts'
import { extract } from './archives.ts'
import { KEYS, lake, RECORDS, startOn, storeIn, TOPIC } from './keys-and-connectors.ts'

it('format 5 opens with its key index, and its connector goes on where it was', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  extract('format-5', 'keys-and-connectors', folder)
  const filesIn = (name: string, ending: string) =>
    readdirSync(join(folder, name), { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith(ending))
      .sort()
  expect(filesIn('data', '.keyindex')).not.toEqual([])
  const broker = await startOn(built, join(folder, 'data'))
  onTestFinished(() => broker.close())

  const history = await broker.history(TOPIC, 'account-7')
  expect(history.map(({ offset }) => offset)).toEqual([7, 107, 207])
  const append = (expectedOffset: number) =>
    broker.produce(TOPIC, [{ key: 'account-7', value: { index: RECORDS }, expectedOffset }])
  await expect(append(107)).rejects.toMatchObject({ currentOffset: 207 })
  await append(207)

  expect(filesIn('lake', '.json')).toHaveLength(RECORDS / KEYS)
  await lake(broker, 'PATCH', 'config', { 'flush.size': 1, ...storeIn(join(folder, 'lake')) })
  await lake(broker, 'PUT', 'resume')
  await expect.poll(() => lake(broker, 'GET', 'offsets')).toContain(`:${RECORDS + 1}}`)
  const lines = filesIn('lake', '.json').flatMap((path) =>
    readFileSync(join(folder, 'lake', path), 'utf8')
      .trim()
      .split('\n'),
  )
  expect(lines.map((line) => JSON.parse(line).index)).toEqual([...Array(RECORDS + 1).keys()])
  expect(filesIn('lake', '.json')).toHaveLength(RECORDS / KEYS + 1)
})
