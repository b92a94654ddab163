/** Standbys that are promoted, with all of the primary's log or without its end. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import {
  withoutHarm,
  withSnapshot,
} from '../../src/services/connect/postgres/source/stored-changes.ts'
import { isHarm } from '../../src/services/notices/notice.ts'
import { type Postgres, startPostgres } from '../servers/postgres.ts'
import { type Standby, startStandby } from '../servers/standby.ts'
import { until } from '../servers/until.ts'
import { type Checks, Pipeline } from './harness.ts'
import { DELETING } from './history.ts'
import { fails, warning } from './mistakes.ts'
import { refusalOf } from './refusals.ts'

export const DIVERGED = /public\.t may have changes that the database has lost/
const FAILOVER = { 'slot.failover': 'true' }
export const NOISE = `insert into noise select repeat('x', 100) from generate_series(1, 2000)`

export const harmsOf = ({ notices }: Pipeline) => notices.filter(isHarm).map(({ text }) => text)

async function isFailoverSlot(pipeline: Pipeline): Promise<unknown> {
  const slot = `select failover from pg_replication_slots where slot_name = 'postgres'`
  return (await pipeline.sql(slot))[0]?.['failover']
}

/** Gives a check a source that has sent row 1 from its own server, and a way to add standbys. */
export function onOwnServer(
  body: (pipeline: Pipeline, addStandby: () => Promise<Standby>) => Promise<void>,
  config: Record<string, string> = FAILOVER,
) {
  return async () => {
    const servers = [await startPostgres({ fsync: 'off', autovacuum: 'off' })]
    const pipeline = new Pipeline(servers[0]!, 'postgres')
    pipeline.tolerated = 'all'
    pipeline.config = { 'table.exclude.list': 'public.noise', ...config }
    const addStandby = async () => {
      const standby = await startStandby(pipeline.server)
      servers.push(standby.server)
      if (await isFailoverSlot(pipeline))
        await standby.untilItHas('postgres', () => pipeline.step())
      await standby.catchUp()
      return standby
    }
    try {
      await pipeline.sql(`create table marks (id int primary key); create table noise (text text);
        create table t (id int primary key); insert into t values (1);
        create publication postgres for table marks, t`)
      await pipeline.start()
      await pipeline.catchUp()
      await body(pipeline, addStandby)
    } finally {
      await pipeline.stop()
      await Promise.all(servers.map((server) => server.dispose()))
    }
  }
}

/** The source passes what `lost` writes. The new primary commits row 3 at an earlier position. */
async function failOverWithout(pipeline: Pipeline, standby: Standby, lost: string): Promise<void> {
  await standby.cutOff()
  await pipeline.sql(`${NOISE}; ${lost}`)
  const [end] = await pipeline.sql(`select pg_current_wal_flush_lsn() - '0/0' as lsn`)
  while (Number(pipeline.offset?.offset['lsn']) < Number(end?.['lsn'])) await pipeline.step()
  await moveTo(pipeline, standby.failOver())
}

async function moveTo(pipeline: Pipeline, promoted: Promise<Postgres>): Promise<void> {
  await pipeline.stop()
  pipeline.server = await promoted
  await pipeline.sql('insert into t values (3)')
  await pipeline.sql(`${NOISE}; ${NOISE}`)
}

export async function resume(pipeline: Pipeline, changes = {}): Promise<void> {
  await pipeline.restart(changes)
  await pipeline.catchUp()
}

export function askForSnapshot(pipeline: Pipeline): void {
  const { partition, offset } = pipeline.offset!
  pipeline.offset = { partition, offset: withSnapshot(offset, [])! }
}

/** Releases before format 14 store none of these fields. */
function asOfFormat13(pipeline: Pipeline): void {
  const { timeline, timeline_lsn, event_lsn, ...offset } = pipeline.offset!.offset
  pipeline.offset = { ...pipeline.offset!, offset }
}

export const failoverChecks: Checks = {
  'a failover skips nothing, and lost changes have a notice until a snapshot deletes them':
    onOwnServer(async (pipeline, addStandby) => {
      await failOverWithout(pipeline, await addStandby(), 'insert into t values (2)')
      pipeline.tolerated = undefined
      for (let start = 0; start < 2; start++) await refusalOf(resume(pipeline), DIVERGED)
      pipeline.tolerated = 'wrong-values'
      for (let start = 0; start < 2; start++) {
        await resume(pipeline)
        deepEqual(pipeline.summary(), ['r 1', 'c 2', 'c 3'])
        match(harmsOf(pipeline).join(), DIVERGED)
      }
      equal(pipeline.offset?.offset['timeline'], 2)
      askForSnapshot(pipeline)
      await resume(pipeline)
      match(harmsOf(pipeline).join(), /^After a snapshot, .* may still have deleted rows/)
      askForSnapshot(pipeline)
      await resume(pipeline, DELETING)
      deepEqual([pipeline.summary().slice(-3), harmsOf(pipeline)], [['d 2', 'r 1', 'r 3'], []])
    }),

  'two failovers that lose only changes of other tables raise no alert': onOwnServer(
    async (pipeline, addStandby) => {
      await failOverWithout(pipeline, await addStandby(), '')
      await resume(pipeline)
      await pipeline.sql('delete from t where id = 3')
      await pipeline.catchUp()
      await failOverWithout(pipeline, await addStandby(), '')
      await resume(pipeline)
      deepEqual([pipeline.summary(), harmsOf(pipeline)], [['r 1', 'c 3', 'd 3', 'c 3'], []])
      equal(pipeline.offset?.offset['timeline'], 3)
    },
  ),

  'a failover loses a transaction that is sent in part, and a user accepts that': onOwnServer(
    async (pipeline, addStandby) => {
      const standby = await addStandby()
      await standby.cutOff()
      await pipeline.restart({ 'max.batch.size': '1' })
      await pipeline.sql('insert into t values (2), (4)')
      while (pipeline.events.length < 2) await pipeline.step({ acknowledges: false })
      ok(pipeline.offset?.offset['transaction'])
      await moveTo(pipeline, standby.failOver())
      await resume(pipeline)
      deepEqual(pipeline.summary(), ['r 1', 'c 2', 'c 3'])
      match(harmsOf(pipeline).join(), DIVERGED)
      for (const entry of withoutHarm([...pipeline.history.values()]))
        pipeline.history.set(JSON.stringify(entry.id), entry)
      await resume(pipeline)
      deepEqual(harmsOf(pipeline), [])
    },
  ),

  'an offset without a timeline skips nothing in a failover, and repeats nothing after it':
    onOwnServer(async (pipeline, addStandby) => {
      await failOverWithout(pipeline, await addStandby(), 'insert into t values (2)')
      for (let start = 0; start < 2; start++) {
        asOfFormat13(pipeline)
        await resume(pipeline)
        deepEqual(pipeline.summary(), ['r 1', 'c 2', 'c 3'])
        const passed = `select from pg_replication_slots
          where confirmed_flush_lsn - '0/0' >= ${pipeline.offset?.offset['lsn']}`
        await until('the slot has the offset', async () => (await pipeline.sql(passed))[0])
      }
      match(harmsOf(pipeline).join(), DIVERGED)
    }),

  'a failover loses nothing with synchronized_standby_slots, which the status advises': onOwnServer(
    async (pipeline, addStandby) => {
      const standby = await addStandby()
      await warning(pipeline, /name the standby's physical slot in synchronized_standby_slots/)
      await standby.setAwaited(true)
      await until('the advice ends', () => pipeline.notices.length === 0)
      await standby.cutOff()
      await pipeline.sql('insert into t values (2)')
      await warning(pipeline, /holds changes back, as no standby reads standby of/)
      await pipeline.stop()
      pipeline.server = standby.server
      await rejects(pipeline.start(), { name: 'RetriableError', message: /is a standby/ })
      await moveTo(pipeline, standby.failOver())
      await pipeline.server.set('synchronized_standby_slots', '')
      await resume(pipeline)
      deepEqual([pipeline.summary(), harmsOf(pipeline)], [['r 1', 'c 3'], []])
    },
  ),

  'a failover without a copy of the slot fails the task, as the status has warned': onOwnServer(
    async (pipeline, addStandby) => {
      const standby = await addStandby()
      await warning(pipeline, /a failover would lose the slot postgres\. Set slot\.failover=true/)
      await failOverWithout(pipeline, standby, 'insert into t values (2)')
      await fails(pipeline.start(), /no longer exists, as the promoted standby had no copy/)
      askForSnapshot(pipeline)
      await resume(pipeline, DELETING)
      deepEqual([pipeline.summary().slice(2), harmsOf(pipeline)], [['d 2', 'r 1', 'r 3'], []])
    },
    {},
  ),

  'after a failover, the former primary is refused, and a list of hosts finds the new one':
    onOwnServer(async (pipeline, addStandby) => {
      const standby = await addStandby()
      const hosts = [standby.server, standby.primary].map(({ host, port }) => `${host}:${port}`)
      await resume(pipeline, { 'database.hostname': `${hosts}` })
      await standby.catchUp()
      await pipeline.stop()
      await standby.primary.stop()
      await rejects(pipeline.start({ 'database.hostname': `${hosts}` }), {
        name: 'RetriableError',
        message: /No host .* is a primary\. .* is a standby\. No connection/,
      })
      await moveTo(pipeline, standby.promote())
      await resume(pipeline, { 'database.hostname': `${hosts.toReversed()}` })
      deepEqual([pipeline.summary(), harmsOf(pipeline)], [['r 1', 'c 3'], []])
      await standby.primary.start()
      pipeline.server = standby.primary
      await pipeline.sql(`${NOISE}; ${NOISE}; ${NOISE}`)
      await fails(pipeline.restart(), /lacks timeline 2 of the stored offset.* may be missing/)
    }),

  'a source that reads from a standby goes on through its failover': onOwnServer(
    async (pipeline, addStandby) => {
      const standby = await addStandby()
      await pipeline.stop()
      pipeline.offset = undefined
      await pipeline.start({ 'database.port': `${standby.server.port}`, ...DELETING })
      // A standby creates a slot only after such a record from its primary.
      const logging = setInterval(() => pipeline.sql('select pg_log_standby_snapshot()'), 200)
      await pipeline.catchUp().finally(() => clearInterval(logging))
      pipeline.server = await standby.promote()
      await pipeline.sql('insert into t values (3)')
      await pipeline.catchUp()
      await resume(pipeline)
      deepEqual([pipeline.summary(), harmsOf(pipeline)], [['r 1', 'r 1', 'c 3'], []])
    },
    {},
  ),

  'slot.failover changes a slot that exists, and a new slot keeps the flag without the key':
    onOwnServer(async (pipeline) => {
      equal(await isFailoverSlot(pipeline), false)
      await resume(pipeline, FAILOVER)
      equal(await isFailoverSlot(pipeline), true)
      await pipeline.stop()
      const drop = `select pg_drop_replication_slot(slot_name) from pg_replication_slots where not active`
      await until('the slot is dropped', async () => (await pipeline.sql(drop))[0])
      askForSnapshot(pipeline)
      await resume(pipeline)
      equal(await isFailoverSlot(pipeline), true)
      await pipeline.stop()
      pipeline.history.clear()
      await pipeline.server.set('max_slot_wal_keep_size', '1MB')
      await until('the slot is lost', async () => {
        await pipeline.sql(`${NOISE}; select pg_switch_wal(); checkpoint`)
        return (await pipeline.sql(`select from pg_replication_slots where wal_status = 'lost'`))[0]
      })
      await pipeline.server.set('max_slot_wal_keep_size', '-1')
      askForSnapshot(pipeline)
      await resume(pipeline)
      equal(await isFailoverSlot(pipeline), true)
    }, {}),
}
