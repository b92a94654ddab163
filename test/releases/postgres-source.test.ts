import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import type { JsonObject } from '../../src/base/json/json.ts'
import type { HistoryEntry } from '../../src/services/connect/plugins/task.ts'
import { isFeed } from '../../src/services/connect/postgres/source/gaps/feed.ts'
import { warningsOfGaps } from '../../src/services/connect/postgres/source/gaps/warnings.ts'
import { isKnownTable } from '../../src/services/connect/postgres/source/history/known-table.ts'
import { warningsOfHistory } from '../../src/services/connect/postgres/source/history/warnings.ts'
import { storedOffsetOf } from '../../src/services/connect/postgres/source/offset.ts'
import { lastSentOf } from '../../src/services/connect/postgres/source/restores.ts'
import { settingsOf } from '../../src/services/connect/postgres/source/settings.ts'
import {
  tableNameOf,
  withoutHarm,
  withSnapshot,
} from '../../src/services/connect/postgres/source/stored-changes.ts'
import { built } from '../unit/cli/process.ts'
import { staleRowsOf } from '../unit/services/connect/postgres/stale-rows.ts'
import { extract, recorded } from './archives.ts'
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

it('format 9 opens with the history of a Postgres source', () => {
  const values = recorded<HistoryEntry[]>('format-9', 'postgres-history').map(({ value }) => value)
  const tables = values.filter(isKnownTable)
  expect(tables).toEqual(values)
  const stale = staleRowsOf(settingsOf({}))
  const notices = tables.flatMap((table) => warningsOfHistory(stale, table, Infinity))
  expect(notices.at(-1)?.kind).toBe('stale-rows')
  expect(notices.map(({ text }) => text)).toEqual([
    expect.stringContaining('masked column public.t.email is now public.t.mail'),
    expect.stringContaining('may have values in public.t.mail that'),
    expect.stringContaining('No event has had public.t.n yet'),
    expect.stringContaining('truncated'),
  ])
})

it.each([
  [10, []],
  [12, [expect.stringContaining('public.t may still have deleted rows, as only a full')]],
])('format %i opens with the gaps of a Postgres source', (format, more) => {
  const entries = recorded<HistoryEntry[]>(`format-${format}`, 'postgres-history')
  const values = entries.filter(({ id }) => 'feed' in id).map(({ value }) => value)
  const feeds = values.filter(isFeed)
  expect(feeds).toEqual(values)
  const notices = warningsOfGaps(staleRowsOf(settingsOf({})), feeds, Infinity, () => false)
  expect(notices.map(({ text }) => text)).toEqual([
    expect.stringContaining('its former name in public.steps.step'),
    ...more,
  ])
})

it('format 12 takes a snapshot of one table and an acceptance, which format 13 stores', () => {
  const entries = recorded<HistoryEntry[]>('format-12', 'postgres-history')
  const tables = entries.filter((entry) => tableNameOf(entry) === 'public.t')
  const { offset, history } = recorded<{ offset: JsonObject; history: HistoryEntry[] }>(
    'format-13',
    'postgres-source',
  )
  expect([withSnapshot({ version: 1, lsn: 7 }, tables), withoutHarm(tables)]).toEqual([
    offset,
    history,
  ])
  expect(storedOffsetOf('a', [{ partition: { server: 'a' }, offset }])).toMatchObject({
    lsn: 7,
    snapshot: { all_changes: true, only: [tables[0]?.value?.['oid']] },
  })
  const feeds = history.map(({ value }) => value).filter(isFeed)
  expect(feeds).toHaveLength(1)
  expect(warningsOfGaps(staleRowsOf(settingsOf({})), feeds, Infinity, () => true)).toEqual([])
})

it('format 14 opens with the timeline of a Postgres source', () => {
  const offset = recorded<JsonObject>('format-14', 'postgres-source')
  expect(storedOffsetOf('a', [{ partition: { server: 'a' }, offset }])).toMatchObject({
    timeline: 2,
    timeline_lsn: 50_331_744,
  })
})

it('format 15 opens with the last transaction of a Postgres source', () => {
  const offset = recorded<JsonObject>('format-15', 'postgres-source')
  const stored = storedOffsetOf('a', [{ partition: { server: 'a' }, offset }])!
  const sent = lastSentOf(stored, settingsOf({ 'publication.name': 'postgres' }))
  expect(sent?.commit).toEqual({ lsn: expect.any(Number), id: expect.stringMatching(/^\d+ \d+$/) })
})
