/** What goes wrong in a database or a config, and what the connector says to it. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { startPostgres } from '../servers/postgres.ts'
import { until } from '../servers/until.ts'
import { type Checks, Pipeline } from './harness.ts'

export const fails = (starting: Promise<unknown>, message: RegExp) =>
  rejects(starting, { name: 'ConnectError', message })

async function slotsOf(pipeline: Pipeline): Promise<number> {
  return (
    await pipeline.sql(`select from pg_replication_slots where database = current_database()`)
  ).length
}

async function withOneRow(pipeline: Pipeline): Promise<void> {
  await pipeline.sql('create table t (id int primary key); insert into t values (1)')
  await pipeline.start()
  await pipeline.catchUp()
  await pipeline.stop()
  const active = 'select from pg_replication_slots where active and database = current_database()'
  await until('the slot is free', async () => (await pipeline.sql(active)).length === 0)
}

export const warning = (pipeline: Pipeline, pattern: RegExp) =>
  until(`a warning like ${pattern}`, () => pipeline.progress.warnings?.some((w) => pattern.test(w)))

export const mistakeChecks: Checks = {
  async 'a wrong password, database or sslmode names its key'(pipeline) {
    await fails(pipeline.start({ 'database.password': 'wrong' }), /Correct .*database.password/)
    await fails(pipeline.start({ 'database.dbname': 'none' }), /correct database.dbname/)
    await fails(pipeline.start({ 'database.sslmode': 'require' }), /change database.sslmode/)
  },

  async 'a wrong wal_level says what to set, and still allows initial_only'() {
    const server = await startPostgres({ wal_level: 'replica', fsync: 'off' })
    const pipeline = new Pipeline(server, 'postgres')
    try {
      await pipeline.sql('create table t as select 1 as id')
      await fails(pipeline.start(), /ALTER SYSTEM SET wal_level = logical/)
      for (let start = 0; start < 2; start++) {
        await pipeline.restart({ 'snapshot.mode': 'initial_only' })
        while (await pipeline.step());
      }
      deepEqual(pipeline.summary(), ['r 1'])
    } finally {
      await pipeline.stop()
      await server.dispose()
    }
  },

  async 'each missing right is named, and leaves no slot behind'(pipeline) {
    await pipeline.sql(`create role reader login password 'p'; create table t (id int primary key, secret text);
      insert into t values (1, 's'); alter table t enable row level security`)
    pipeline.config = {
      'database.user': 'reader',
      'database.password': 'p',
      'column.exclude.list': '.*secret',
    }
    await fails(pipeline.start(), /the attribute REPLICATION/)
    await pipeline.sql('alter role reader replication')
    await fails(pipeline.start(), /cannot read all rows of public.marks, public.t\. Grant/)
    await pipeline.sql('grant select on marks to reader; grant select (id) on t to reader')
    await fails(pipeline.start(), /cannot read all rows of public.t\. .*BYPASSRLS/)
    await pipeline.sql('alter role reader bypassrls')
    await fails(pipeline.start(), /superuser run CREATE PUBLICATION "\w+" FOR ALL TABLES/)
    equal(await slotsOf(pipeline), 0)
    await pipeline.sql(`create publication ${pipeline.name} for all tables`)
    await pipeline.start()
    await pipeline.catchUp()
    deepEqual(
      pipeline.events.map(({ after }) => after),
      [{ id: 1 }],
    )
  },

  async 'a lost slot fails the task, unless a snapshot is wanted then'(pipeline) {
    await withOneRow(pipeline)
    await pipeline.sql(`select pg_drop_replication_slot('${pipeline.name}')`)
    await fails(
      pipeline.start(),
      /no longer exists\. Changes may be missing\. .* reset its offsets/,
    )
    equal(await slotsOf(pipeline), 0)
    await pipeline.start({ 'snapshot.mode': 'when_needed' })
    await pipeline.step()
    await pipeline.catchUp()
    deepEqual(pipeline.summary(), ['r 1', 'r 1'])
  },

  async 'a slot that is ahead of the offset fails the task, until the offset is reset'(pipeline) {
    await withOneRow(pipeline)
    await pipeline.sql('insert into t values (2)')
    await pipeline.sql(
      `select pg_replication_slot_advance('${pipeline.name}', pg_current_wal_lsn())`,
    )
    await fails(pipeline.start(), /ahead of the stored offset/)
    await pipeline.sql('insert into t values (3)')
    pipeline.offset = undefined
    await pipeline.start()
    await pipeline.catchUp()
    deepEqual(pipeline.summary(), ['r 1', 'c 3', 'r 1', 'r 2', 'r 3'])
  },

  async 'an offset beyond the log of the server is named, if a snapshot is wanted then'(pipeline) {
    await withOneRow(pipeline)
    const stored = pipeline.offset!
    pipeline.offset = { ...stored, offset: { ...stored.offset, lsn: 2 ** 50 } }
    await pipeline.start({ 'snapshot.mode': 'when_needed' })
    await warning(pipeline, /log ends before the stored offset .* as after a restore/)
    await pipeline.step()
    await pipeline.catchUp()
    deepEqual(pipeline.summary(), ['r 1', 'r 1'])
  },

  async 'the slot of another connector is left alone'(pipeline) {
    await pipeline.start()
    // Also during its snapshot.
    await pipeline.step()
    const other = new Pipeline(pipeline.server, 'other')
    const config = { 'slot.name': pipeline.name, 'database.dbname': pipeline.name }
    await fails(other.start(config), /is in use by process \d+ .* its own slot.name/)
    await fails(other.start({ ...config, 'database.dbname': 'postgres' }), /is one for pgoutput in/)
    await pipeline.catchUp()
  },

  async 'of two connectors that begin with one slot, one fails and says why'(pipeline) {
    const twin = new Pipeline(pipeline.server, 'twin')
    twin.config = { 'slot.name': pipeline.name, 'database.dbname': pipeline.name }
    try {
      await Promise.all([pipeline.start(), twin.start()])
      const results = await Promise.allSettled([pipeline.step(), twin.step()])
      const losers = [pipeline, twin].filter((_, at) => results[at]?.status === 'rejected')
      equal(losers.length, 1)
      for (const each of results) {
        if (each.status === 'rejected') equal(each.reason.name, 'RetriableError')
      }
      await fails(losers[0]!.restart(), /is in use by process \d+ .* its own slot.name/)
    } finally {
      await twin.stop()
    }
  },

  async 'a publication that lacks a table is refused or extended, as the mode says'(pipeline) {
    await pipeline.sql('create table t (id int primary key); create table u (id int primary key)')
    pipeline.config = { 'table.include.list': 'public.marks,public.t,orders' }
    await fails(pipeline.start({ 'publication.autocreate.mode': 'disabled' }), /Create it for/)
    await pipeline.sql(`create publication ${pipeline.name} for table marks`)
    await fails(pipeline.start(), /lacks public.t\. Add them to it/)
    await pipeline.start({ 'publication.autocreate.mode': 'filtered' })
    await pipeline.catchUp()
    await pipeline.sql('insert into t values (1); insert into u values (2)')
    await pipeline.catchUp()
    deepEqual(pipeline.summary(), ['c 1'])
    await warning(pipeline, /No table matches orders/)
    await pipeline.sql(`drop publication ${pipeline.name}`)
    await fails(
      (async () => {
        for (;;) await pipeline.step()
      })(),
      /publication \w+ does not exist/,
    )
    await fails(pipeline.restart(), /publication \w+ does not exist/)
    pipeline.offset = undefined
    await pipeline.restart()
    await pipeline.catchUp()
    await warning(pipeline, /deletes from before this snapshot may be missing/)
  },

  async 'a snapshot keeps to the rows and columns of the publication'(pipeline) {
    await pipeline.sql(`create table t (id int primary key, secret text); create table u as select 3 as id;
      insert into t values (1, 's'), (2, 's');
      create publication ${pipeline.name} for table marks, t (id) where (id > 1)`)
    await pipeline.start()
    await pipeline.catchUp()
    deepEqual(
      pipeline.events.map(({ after }) => after),
      [{ id: 2 }],
    )
    await warning(pipeline, /lacks public.u/)
  },

  async 'a table without a replica identity is not published if it gets updates'(pipeline) {
    await pipeline.sql(`create table log as select 1 as id; create table t as select 2 as id;
      update t set id = 3; select pg_stat_force_next_flush()`)
    const counted = `select from pg_stat_user_tables where n_tup_upd > 0`
    await until('the update is counted', async () => (await pipeline.sql(counted)).length === 1)
    await fails(pipeline.start(), /Rows of public.t get updated .* REPLICA IDENTITY FULL/)
    await pipeline.sql('update t set id = 4')
    await pipeline.sql('alter table t replica identity full')
    await pipeline.start()
    await pipeline.catchUp()
    await warning(pipeline, /refuses UPDATE and DELETE in public.log,/)
    await rejects(pipeline.sql('delete from log'), /replica identity/)
  },

  async 'a value that its schema cannot hold fails the task, or is null if the user asks'(
    pipeline,
  ) {
    await pipeline.sql(`create table t (id int primary key, n numeric, grid int[]);
      insert into t values (1, 'NaN', '{{1},{2}}')`)
    await pipeline.start()
    await fails(pipeline.catchUp(), /public.t.n has NaN .* decimal.handling.mode/)
    await pipeline.restart({ 'event.converting.failure.handling.mode': 'warn' })
    await pipeline.catchUp()
    deepEqual(
      pipeline.events.map(({ after }) => after),
      [{ id: 1, n: null, grid: null }],
    )
    await warning(pipeline, /public.t.grid has an array of several dimensions/)
  },

  async 'changes keep their values when the table has been altered or dropped since'(pipeline) {
    pipeline.tolerated = 'all'
    await pipeline.sql(`create type mood as enum ('ok');
      create table t (id int primary key, note text, mood mood); create table gone (id int primary key)`)
    await pipeline.start()
    await pipeline.catchUp()
    await pipeline.sql(`insert into t values (1, 'a', 'ok')`)
    await pipeline.catchUp()
    await pipeline.sql(`alter type mood add value 'glad'`)
    await pipeline.sql(`insert into t values (2, 'b', 'glad')`)
    await pipeline.catchUp()
    match(JSON.stringify(pipeline.events.at(-1)?.record.value.schema), /"allowed":"ok,glad"/)
    await pipeline.stop()
    await pipeline.sql(`insert into t values (3, null, 'ok'); delete from t where id = 3;
      alter table t alter note set not null; alter table t rename id to number;
      insert into gone values (4); drop table gone`)
    await pipeline.start()
    await pipeline.catchUp()
    deepEqual(
      pipeline.events.slice(2).map(({ key, after }) => [key, after]),
      [
        [{ id: 3 }, { id: 3, note: null, mood: 'ok' }],
        [{ id: 3 }, null],
        [{ id: 4 }, { id: 4 }],
      ],
    )
  },

  async 'no_data, heartbeats and slot.drop.on.stop'(pipeline) {
    await pipeline.sql('create table t (id int primary key); insert into t values (1)')
    const stopping = new AbortController()
    const config = {
      'snapshot.mode': 'no_data',
      'slot.drop.on.stop': 'true',
      'heartbeat.interval.ms': '50',
    }
    await pipeline.start(config, stopping.signal)
    await pipeline.catchUp()
    await pipeline.sql('insert into t values (2)')
    await pipeline.catchUp()
    const isBeat = ({ record }: Pipeline['events'][number]) =>
      record.topic === `__debezium-heartbeat.${pipeline.name}`
    while (pipeline.events.filter(isBeat).length < 3) await pipeline.step()
    deepEqual(
      pipeline.events.filter((event) => !isBeat(event)).map(({ key }) => key),
      [{ id: 2 }],
    )
    stopping.abort()
    await pipeline.stop()
    equal(await slotsOf(pipeline), 0)
  },

  // It invalidates all slots of the server, so it comes last.
  async 'a slot whose log was removed fails the task'(pipeline) {
    await withOneRow(pipeline)
    await pipeline.sql(`alter system set max_slot_wal_keep_size = '1MB'`)
    await pipeline.sql('select pg_reload_conf()')
    const lost = `select from pg_replication_slots where wal_status = 'lost' and database = current_database()`
    await until('the slot is lost', async () => {
      await pipeline.sql(
        'insert into t select max(id) + 1 from t; select pg_switch_wal(); checkpoint',
      )
      return (await pipeline.sql(lost)).length === 1
    })
    await pipeline.sql('alter system reset max_slot_wal_keep_size')
    await pipeline.sql('select pg_reload_conf()')
    await fails(pipeline.start(), /is invalid, .*max_slot_wal_keep_size/)
    pipeline.offset = undefined
    await pipeline.start()
    await pipeline.catchUp()
    ok(pipeline.summary().includes('r 2'))
  },
}
