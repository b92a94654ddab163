import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { storedOffsetOf } from '../../src/services/connect/postgres/source/offset.ts'
import { built } from '../unit/cli/process.ts'
import { extract } from './archives.ts'
import { libraryOf, SETTINGS } from './deployments.ts'

it('format 8 opens with the offsets of a Postgres source', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  extract('format-8', 'postgres-source', dir)
  const broker = await libraryOf(built).startBroker({
    connect: true,
    storage: { dir },
    properties: SETTINGS,
  })
  onTestFinished(() => broker.close())

  const response = await fetch(`${broker.connectUrl}/connectors/shop/offsets`)
  const { offsets } = JSON.parse(await response.text())
  expect(storedOffsetOf('signalled', offsets)?.incremental?.tables).toMatchObject([
    { filter: 'id > 1', rows: 2, range: { columns: ['id'], through: ['3'], last: ['9'] } },
  ])
  expect(storedOffsetOf('reset', offsets)).toMatchObject({
    snapshot: { all_deletes: true },
    transaction: { events: { 'public.t': 1 } },
  })
})
