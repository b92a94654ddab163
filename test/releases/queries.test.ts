import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { startBroker } from '../../src/embed/index.ts'
import { clientOf } from '../unit/client/with-client.ts'
import { BOUNDED, printed, recordsIn, send } from '../unit/services/sql/continuous/with-query.ts'
import { extract } from './archives.ts'
import { SETTINGS } from './deployments.ts'
import { EVENTS, QUERIES, RECORDED, scriptOf } from './queries.ts'

it('queries go on from the state of format 8, and end like new ones', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  extract('format-8', 'queries', dir)
  const client = await clientOf(await startBroker({ storage: { dir }, properties: SETTINGS }))
  await send(client, 't', EVENTS.slice(RECORDED))
  await printed(client, scriptOf('out', BOUNDED))
  await printed(client, scriptOf('fresh', BOUNDED), { name: 'fresh' })
  const textsIn = async (topic: string) =>
    (await recordsIn(client, topic)).map(({ value }) => String(value)).sort()
  for (const [index, query] of QUERIES.entries()) {
    const expected = await textsIn(`fresh${index}`)
    expect(expected, query).not.toEqual([])
    expect(await textsIn(`out${index}`), query).toEqual(expected)
  }
})
