import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { TransactionalProducer } from '../../../../../src/client/transactional-producer.ts'
import { Fetcher } from '../../../../../src/services/sql/continuous/input/fetcher.ts'
import { checkScript } from '../../../../../src/services/sql/continuous/runtime/check.ts'
import { BOUNDED, clusterWith, printed, recordOf, rowsIn, send, started } from './with-query.ts'

const COPY = `CREATE TABLE events (n INT) ${BOUNDED}; INSERT INTO out SELECT n FROM events`

it.each(['before', 'after'])(
  'a run that ends just %s a commit writes each row once',
  async (when) => {
    const client = await clusterWith({ events: 1 })
    await send(client, 'events', [{ n: 1 }])
    const { commit } = TransactionalProducer.prototype
    const commits = vi.spyOn(TransactionalProducer.prototype, 'commit')
    onTestFinished(() => commits.mockRestore())
    // The first commit has only the starting positions, and the second has the row.
    commits.mockImplementationOnce(commit).mockImplementationOnce(async function (this: unknown) {
      if (when === 'after') await commit.call(this)
      commits.mockRejectedValue(new Error('killed'))
      throw new Error('killed')
    })
    await expect(printed(client, COPY)).rejects.toThrow('killed')
    commits.mockRestore()
    await printed(client, COPY)
    expect(await rowsIn(client, 'out')).toEqual([{ n: 1 }])
  },
)

it('leaves out aborted records, and a bounded input ends before an open transaction', async () => {
  const client = await clusterWith({ events: 1 })
  const options = { transactionalId: 'p', transactionTimeoutMs: 600_000 }
  const producer = new TransactionalProducer(client, options)
  await producer.init()
  for (const [n, end] of (['abort', 'commit', undefined] as const).entries()) {
    await producer.begin()
    await (await producer.send(recordOf('events', { n }))).delivery
    if (end !== undefined) await producer[end]()
  }
  expect((await printed(client, COPY.replace('INSERT INTO out', ''))).rows).toEqual([{ n: 1 }])
})

it('a record is joined with what was written to the table before it', async () => {
  const client = await clusterWith({ events: 1, names: 1 })
  const run = started(
    client,
    `CREATE TABLE events (n INT); CREATE TABLE names (n INT PRIMARY KEY NOT ENFORCED);
    SELECT n FROM events JOIN names USING (n)`,
  )
  await run.until(() => true)
  await send(client, 'names', [{ n: 1 }])
  await send(client, 'events', [{ n: 1 }])
  expect(await run.until(({ read }) => read === 1)).toMatchObject({ written: 1 })
})

it('a join with a table keeps the order of the stream', async () => {
  const client = await clusterWith({ events: 1 })
  const events = [2, 1, 3, 1, 2].map((n) => ({ n }))
  await send(client, 'events', events)
  const { rows } = await printed(
    client,
    `CREATE TABLE events (n INT) ${BOUNDED}; SELECT n FROM events LEFT JOIN (VALUES (1)) AS v(m) ON n = m`,
  )
  expect(rows).toEqual(events)
})

it('a query closes its fetcher when it ends', async () => {
  const closes = vi.spyOn(Fetcher.prototype, 'close')
  const adds = vi.spyOn(Fetcher.prototype, 'add')
  onTestFinished(() => void vi.restoreAllMocks())
  await printed(await clusterWith({ events: 1 }), COPY)
  expect(new Set(closes.mock.contexts)).toEqual(new Set(adds.mock.contexts))
})

it('a step that takes longer than its limit fails the query', async () => {
  const client = await clusterWith({})
  const endless = 'SELECT sum(hash(range)) FROM range(1000000000000)'
  await expect(printed(client, endless, { limits: { statementMs: 100 } })).rejects.toThrow(
    'one step of the query took longer than 100 ms',
  )
})

it('a script can open no file', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-script-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'own.csv'), 'a\n1\n')
  await expect(checkScript(`SELECT * FROM '${join(folder, 'own.csv')}'`)).rejects.toThrow(
    'disabled by configuration',
  )
})
