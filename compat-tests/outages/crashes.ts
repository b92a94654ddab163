/** After a crash, the slot of a Postgres source is behind its offset, as after a restore. */
import { deepEqual, ok } from 'node:assert/strict'
import { isHarm } from '../../src/services/notices/notice.ts'
import { connectorOf } from '../postgres-source/cases.ts'
import { type Postgres, startPostgres } from '../servers/postgres.ts'
import { startStandby } from '../servers/standby.ts'
import { broker, ottla, worker } from './clients.ts'
import { type Checks, noticesOf, untilOf } from './look-alike.ts'

interface Crash {
  readonly settings?: Readonly<Record<string, string>>
  /** The size of the last transaction before the crash. */
  readonly rows?: number
  /** Sends a last row of `other`, stops the connector, and runs this statement before the crash. */
  readonly whileStopped?: string
  readonly readsStandby?: boolean
}

async function crash(server: Postgres): Promise<void> {
  await server.stop('SIGQUIT')
  await server.start()
}

function eachChangeOnce(name: string, { settings, rows = 1, whileStopped, readsStandby }: Crash) {
  return async () => {
    const primary = await startPostgres({ fsync: 'off', ...settings })
    await primary.query(`create table t (id int primary key); create table other (like t including all);
      create publication ${name} for table t, other; insert into t values (0)`)
    const server = readsStandby ? (await startStandby(primary)).server : primary
    const topic = `${name}.public.t`
    const hasSent = (count: number) =>
      untilOf(name, `${count} rows are sent`, async () => {
        // A standby needs this record to create a slot.
        if (readsStandby) await primary.query('select pg_log_standby_snapshot()')
        return (await worker.read(topic)).length >= count
      })
    await worker.create(connectorOf(server, name, { 'value.converter.schemas.enable': 'false' }))
    await hasSent(1)
    await primary.query(`insert into t select generate_series(1, ${rows})`)
    await hasSent(1 + rows)
    if (whileStopped) {
      await primary.query('insert into other values (0)')
      await untilOf(
        name,
        'that row is sent',
        async () => (await worker.read(`${name}.public.other`))[0],
      )
      await ottla(broker, `connector stop ${name}`)
      await primary.query(whileStopped)
    }
    await crash(server)
    if (whileStopped) await ottla(broker, `connector resume ${name}`)
    await primary.query('insert into t values (-1)')
    await hasSent(2 + rows)
    const ids = (await worker.read(topic)).map(({ value }) => JSON.parse(`${value}`).after.id)
    deepEqual(ids, [...Array(1 + rows).keys(), -1])
    const harms = (await noticesOf(name)).filter(isHarm)
    ok(
      harms.every(({ kind }) => kind === 'failed' || kind === 'held-up'),
      JSON.stringify(harms),
    )
    await worker.remove(name)
  }
}

export const crashChecks: Checks = {
  'a crash is no restore while the source runs': eachChangeOnce('running', {}),
  'a crash is no restore while the source is stopped': eachChangeOnce('stopped', {
    whileStopped: 'insert into other values (1)',
  }),
  'a crash is no restore after a change of the publication': eachChangeOnce('changed', {
    whileStopped: 'alter publication changed drop table other',
  }),
  'a crash is no restore after a large transaction': eachChangeOnce('large', {
    settings: { logical_decoding_work_mem: '64kB' },
    rows: 30_000,
  }),
  'a crash is no restore on a standby': eachChangeOnce('replica', { readsStandby: true }),
  'a crash is no restore on a server without a spare WAL sender': eachChangeOnce('sender', {
    settings: { max_wal_senders: '1' },
  }),
}
