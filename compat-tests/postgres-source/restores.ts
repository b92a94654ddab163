/** Servers that go back to a snapshot of their volume, and those that only look so. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import pg from 'pg'
import { statusUpdate } from '../../src/services/connect/postgres/source/pgoutput.ts'
import { until } from '../servers/until.ts'
import { askForSnapshot, DIVERGED, harmsOf, NOISE, onOwnServer, resume } from './failover.ts'
import type { Checks, Pipeline } from './harness.ts'
import { fails } from './mistakes.ts'

const lsnOf = (pipeline: Pipeline) => Number(pipeline.offset?.offset['lsn'])

/** Runs statements, and takes batches until the offset has passed them. */
async function pass(pipeline: Pipeline, sql: string, acknowledges = true): Promise<void> {
  await pipeline.sql(sql)
  const [end] = await pipeline.sql(`select pg_current_wal_flush_lsn() - '0/0' as lsn`)
  while (lsnOf(pipeline) < Number(end?.['lsn'])) await pipeline.step({ acknowledges })
}

/** The source passes `lost`, which the restore takes back. Then `meanwhile` runs without it. */
async function restoreWithout(pipeline: Pipeline, lost: string, meanwhile: readonly string[]) {
  await pipeline.stop()
  const restore = await pipeline.server.snapshot()
  await pipeline.start()
  await pass(pipeline, lost)
  await pipeline.stop()
  await restore()
  for (const sql of meanwhile) await pipeline.sql(sql)
}

const insert = (...ids: number[]) => `insert into t values (${ids.join('), (')})`
const LONGER = [insert(3), `${NOISE}; ${NOISE}`, insert(4)]

const afterLoss = (lost: string, meanwhile: readonly string[], sent: readonly string[]) =>
  onOwnServer(async (pipeline) => {
    await restoreWithout(pipeline, lost, meanwhile)
    // A task that ends before its first commit must not move the slot.
    await pipeline.start()
    await pipeline.task!.poll()
    for (let start = 0; start < 2; start++) {
      await resume(pipeline)
      deepEqual(pipeline.summary(), ['r 1', 'c 2', ...sent])
      match(harmsOf(pipeline).join(), DIVERGED)
    }
  }, {})

export const restoreChecks: Checks = {
  'a restore skips nothing and has a lasting notice, if the log has grown past the offset':
    afterLoss(`${NOISE}; ${insert(2)}`, LONGER, ['c 3', 'c 4']),

  'a restore has that notice if the log is still shorter': afterLoss(
    `${NOISE}; ${insert(2)}`,
    [insert(3)],
    ['c 3'],
  ),

  'a restore has that notice if no transaction follows': afterLoss(
    insert(2),
    [`${NOISE}; ${NOISE}`],
    [],
  ),

  'a restore has that notice for an offset of format 14, if the log is shorter': onOwnServer(
    async (pipeline) => {
      await restoreWithout(pipeline, `${NOISE}; ${insert(2)}`, [insert(3)])
      const { last_sent, ...offset } = pipeline.offset!.offset
      pipeline.offset = { ...pipeline.offset!, offset }
      await resume(pipeline)
      deepEqual(pipeline.summary(), ['r 1', 'c 2', 'c 3'])
      match(harmsOf(pipeline).join(), DIVERGED)
    },
    {},
  ),

  'a restore that loses only changes of other tables skips nothing, and has no notice': onOwnServer(
    async (pipeline) => {
      await restoreWithout(pipeline, NOISE, LONGER)
      await resume(pipeline)
      deepEqual([pipeline.summary(), harmsOf(pipeline)], [['r 1', 'c 3', 'c 4'], []])
    },
    {},
  ),

  'a crash is no restore, also in the middle of a transaction': onOwnServer(
    async (pipeline) => {
      const crash = async () => {
        await pipeline.stop()
        await pipeline.server.stop('SIGQUIT')
        await pipeline.server.start()
        const behind = `select from pg_replication_slots where confirmed_flush_lsn - '0/0' < ${lsnOf(pipeline)}`
        ok((await pipeline.sql(behind))[0])
        await pipeline.start()
      }
      await pass(pipeline, insert(2), false)
      await pass(pipeline, NOISE, false)
      await crash()
      await pipeline.sql(insert(3, 4))
      while (pipeline.events.length < 3) await pipeline.step({ acknowledges: false })
      ok(pipeline.offset?.offset['transaction'])
      await crash()
      await pipeline.catchUp()
      deepEqual([pipeline.summary(), harmsOf(pipeline)], [['r 1', 'c 2', 'c 3', 'c 4'], []])
    },
    { 'max.batch.size': '1' },
  ),

  async 'a position that a user has changed is no restore, nor is another publication'(pipeline) {
    pipeline.tolerated = 'missing-rows'
    await pipeline.sql('create table t (id int primary key)')
    await pipeline.start()
    await pipeline.catchUp()
    await pipeline.stop()
    await pipeline.sql(insert(1))
    const [end] = await pipeline.sql(`select pg_current_wal_flush_lsn() - '0/0' as lsn`)
    const { partition, offset } = pipeline.offset!
    pipeline.offset = { partition, offset: { ...offset, lsn: Number(end?.['lsn']) } }
    await pipeline.sql('create publication fewer for table marks')
    await pipeline.start()
    await pass(pipeline, insert(2), false)
    await resume(pipeline, { 'publication.name': 'fewer' })
    deepEqual(pipeline.summary(), ['c 2'])
    equal(DIVERGED.test(harmsOf(pipeline).join()), false)
  },

  async 'a slot beyond the end of the log is replaced, and skips no change'(pipeline) {
    await pipeline.sql('create table t (id int primary key)')
    await pipeline.start()
    await pipeline.catchUp()
    await pipeline.stop()
    await moveSlot(pipeline, lsnOf(pipeline) + 2 ** 32)
    await fails(pipeline.start(), /ahead of the stored offset/)
    askForSnapshot(pipeline)
    await resume(pipeline)
    await pipeline.sql(insert(1))
    await pipeline.catchUp()
    deepEqual(pipeline.summary(), ['c 1'])
  },
}

/** PostgreSQL takes any position that a reader confirms. */
async function moveSlot({ server, name }: Pipeline, lsn: number): Promise<void> {
  const slot = (condition: string) => async () =>
    (
      await server.query(
        `select from pg_replication_slots where slot_name = '${name}' and ${condition}`,
      )
    )[0]
  await until('the slot is free', slot('not active'))
  const { host, port, user, password } = server
  const login = { host, port, user, password, database: name, replication: 'database' }
  const client = new pg.Client(login).on('error', () => undefined)
  await client.connect()
  const status = statusUpdate(lsn, Date.now(), false)
  client.connection.once('replicationStart', () =>
    client.connection.stream.write(Buffer.from([0x64, 0, 0, 0, 4 + status.length, ...status])),
  )
  const options = `proto_version '1', publication_names '${name}'`
  client.query(`START_REPLICATION SLOT ${name} LOGICAL 0/0 (${options})`).catch(() => undefined)
  await until('the slot has moved', slot(`confirmed_flush_lsn - '0/0' = ${lsn}`))
  await client.end()
}
