import { readFileSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { startBroker } from '../../../../src/embed/index.ts'

const stored: Record<string, string> = JSON.parse(
  readFileSync(new URL('stored-jobs.json', import.meta.url), 'utf8'),
)

it('reads stored queries, and leaves alone those that it cannot read', async () => {
  const broker = await startBroker({ sql: true, console: true, topics: ['_ottla_queries'] })
  onTestFinished(() => broker.close())
  const records = Object.entries(stored).map(([key, value]) => ({ key, value }))
  await broker.produce('_ottla_queries', records)
  const call = async (path: string, options?: RequestInit) =>
    (await fetch(`${broker.sqlUrl}/queries${path}`, options)).json()
  const bursts = {
    name: 'bursts',
    state: 'stopped',
    creator: 'User:ann',
    watermark: 1_700_000_055_000,
    counts: { read: 7, written: 4, late: 2, unreadable: 1 },
    lastError: { message: "the worker's process ended with SIGKILL" },
    sql: expect.stringContaining('INSERT INTO alerts'),
  }
  expect(await call('')).toMatchObject({ queries: [bursts] })
  expect(await (await fetch(`${broker.consoleUrl}/api/queries`)).json()).toMatchObject([bursts])
  const refusal = { error_code: 409, message: expect.stringMatching(/version 2, from a later/) }
  expect(await call('/later', { method: 'PUT', body: 'SELECT 1' })).toEqual(refusal)
  expect(await call('/later', { method: 'DELETE' })).toEqual(refusal)
  expect(await call('/broken')).toMatchObject({ message: expect.stringMatching(/id is invalid/) })
  expect(await broker.records('_ottla_queries')).toHaveLength(records.length)
})
