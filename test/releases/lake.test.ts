import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parquetReadObjects } from 'hyparquet'
import { expect, it, onTestFinished } from 'vitest'
import { built } from '../unit/cli/process.ts'
import { extract } from './archives.ts'
import { lake, startOn, storeIn, TOPIC } from './keys-and-connectors.ts'

it('the lake sink of format 8 writes its planned files, and keeps its columns', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  extract('format-8', 'lake', folder)
  const broker = await startOn(built, join(folder, 'data'))
  onTestFinished(() => broker.close())

  await broker.produce(TOPIC, [{ key: 'k4', value: { id: 0, ID: 4 } }])
  const removed = { 's3.bucket.name': null, 'partitioner.class': null }
  await lake(broker, 'PATCH', 'config', {
    'flush.size': 1,
    ...removed,
    ...storeIn(join(folder, 'lake')),
  })
  await lake(broker, 'PUT', 'resume')
  await expect.poll(() => lake(broker, 'GET', 'offsets')).toContain(':5}')

  const pathOf = (inner: string, ending: string) =>
    join(folder, 'lake/topics', TOPIC, inner, `${TOPIC}+0+000000000${ending}`)
  const keysIn = (inner: string, offset: number) =>
    `${readFileSync(pathOf(inner, `${offset}.keys.json`))}`
  expect(['by=a', 'by=b', 'tombstone'].map(keysIn)).toEqual(['"k0"\n"k3"\n', '"k1"\n', '"k2"\n'])
  const last = pathOf('partition=0', '4.snappy.parquet')
  const file = new Uint8Array(readFileSync(last)).buffer
  expect(await parquetReadObjects({ file })).toEqual([{ by: null, ID: '4', id_1: 0n }])
  const progress = async () =>
    (await fetch(`${broker.connectUrl}/connectors?expand=progress`)).text()
  await expect.poll(progress).toContain(`ID\\" of ${TOPIC} is text`)

  // Its files follow the umask, as any other program's.
  writeFileSync(join(folder, 'other'), '')
  expect(statSync(last).mode).toBe(statSync(join(folder, 'other')).mode)
})
