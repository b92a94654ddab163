/** Each change exactly once, wherever a task ends. */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import {
  tableNameOf,
  withSnapshot,
} from '../../src/services/connect/postgres/source/stored-changes.ts'
import { until } from '../servers/until.ts'
import type { Checks, Event, Fields, Pipeline } from './harness.ts'

/** Enough to make a table of 10,000 rows a large one, which is read in parts. */
const PAD = `repeat('x', 450)`
const ROWS = 'generate_series(1, 10000) as n'

const LARGE_TABLES = `
  create table numbered (id int primary key, version int, pad text);
  insert into numbered select 2 * n, 0, ${PAD} from ${ROWS};
  create table named (
    name text collate "und-x-icu", day date, id int, version int, pad text, primary key (name, day));
  insert into named select (array['a', 'B', 'ä''', 'Z\\'])[n % 4 + 1] || n / 8, date '2020-01-01' + n, n, 0,
    ${PAD} from ${ROWS};
  create table keyless (id int, yes boolean, version int, pad text);
  alter table keyless replica identity full;
  insert into keyless select n / 3, n % 2 = 0 or null, 0, ${PAD} from ${ROWS};
  create table appended (id int, version int, pad text);
  insert into appended select n, 0, ${PAD} from ${ROWS};
  create table parted (id int primary key, version int, pad text) partition by hash (id);
  create table parted_0 partition of parted for values with (modulus 2, remainder 0);
  create table parted_1 partition of parted for values with (modulus 2, remainder 1);
  insert into parted select n, 0, ${PAD} from ${ROWS};
  create table small (id int primary key, version int);
  insert into small select n, 0 from generate_series(1, 3000) as n`

/** Updates, moves, deletes and inserts rows all over each table. */
const writes = (round: number) => `
  update numbered set version = version + 1 where id % 101 = ${round};
  update numbered set id = 20001 - id where id % 2 = 0 and id % 211 = ${round};
  delete from numbered where id % 307 = ${round};
  insert into numbered values (-${round}, 0, ''), (30000 + ${round}, 0, '');
  update named set version = version + 1 where id % 101 = ${round};
  update named set name = reverse(name) where id % 211 = ${round};
  delete from named where id % 307 = ${round};
  update keyless set version = version + 1 where id % 101 = ${round};
  delete from keyless where id % 307 = ${round} and yes;
  insert into keyless select n, true, 0, ${PAD} from generate_series(1, 9) as n;
  insert into appended select n * 500, ${round}, '' from generate_series(1, 9) as n;
  update parted set version = version + 1 where id % 101 = ${round};
  update small set version = version + 1 where id % 101 = ${round}`

const textOf = (row: Fields | null) => `${row?.['id']}/${row?.['version']}`

/** Applies the events of a table, and fails at one that is repeated or follows a lost one. */
function replayed(events: readonly Event[]): string[] {
  const keyed = new Map<string, Fields>()
  const counts = new Map<string, number>()
  for (const { table, op, key, before, after } of events) {
    const name = JSON.stringify(key)
    if (op === 't') keyed.clear()
    else if (key === null) {
      if (before) ok(counts.get(textOf(before)), `${table} lacks ${textOf(before)}`)
      if (before) counts.set(textOf(before), counts.get(textOf(before))! - 1)
      if (after) counts.set(textOf(after), (counts.get(textOf(after)) ?? 0) + 1)
    } else {
      equal(keyed.has(name), op === 'u' || op === 'd', `${table}: ${op} of ${name}`)
      const version = Number(keyed.get(name)?.['version'])
      if (op === 'u' && table !== 'named') equal(after?.['version'], version + 1, name)
      if (after === null) keyed.delete(name)
      else keyed.set(name, after)
    }
  }
  const keyless = [...counts].flatMap(([text, count]) => Array<string>(count).fill(text))
  return [...[...keyed.values()].map(textOf), ...keyless].sort()
}

async function assertEqualToTable(pipeline: Pipeline, table: string): Promise<void> {
  const rows = await pipeline.sql(`select id, version from ${table}`)
  deepEqual(replayed(pipeline.events.filter((e) => e.table === table)), rows.map(textOf).sort())
}

async function stepFor(pipeline: Pipeline, events: number): Promise<void> {
  const wanted = pipeline.events.length + events
  const isReading = () => pipeline.offset?.offset['snapshot'] !== undefined
  do await pipeline.step()
  while (pipeline.events.length < wanted && (isReading() || pipeline.offset === undefined))
}

export async function interruptedInNumbered(pipeline: Pipeline, config = {}): Promise<void> {
  await pipeline.sql(LARGE_TABLES.split(';').slice(0, 2).join(';'))
  pipeline.config = config
  await pipeline.start()
  await stepFor(pipeline, 3000)
  await pipeline.stop()
}

export const interruptionChecks: Checks = {
  async 'a snapshot that is interrupted while rows change has each row and change once'(pipeline) {
    await pipeline.sql(LARGE_TABLES)
    pipeline.config = {
      'table.exclude.list': 'public.parted_.',
      'publish.via.partition.root': 'true',
    }
    let [round, cutTransactions] = [0, 0]
    do {
      await pipeline.restart()
      await stepFor(pipeline, 1500)
      await pipeline.sql(writes(++round))
      // The same while the rows that are sent get their changes.
      if (round % 3 === 0 && pipeline.offset?.offset['snapshot']) {
        await pipeline.restart({ 'max.batch.size': '100' })
        await stepFor(pipeline, 10)
        if (pipeline.offset.offset['transaction']) cutTransactions++
      } else await stepFor(pipeline, 2500)
    } while (pipeline.offset?.offset['snapshot'])
    ok(round >= 8 && cutTransactions > 0, `${round} snapshots, ${cutTransactions} transactions`)
    await pipeline.catchUp()
    for (const table of ['numbered', 'named', 'keyless', 'appended', 'parted', 'small']) {
      await assertEqualToTable(pipeline, table)
    }
  },

  async 'a small table has no offset before its end, unless it is read a second time'(pipeline) {
    await pipeline.sql('create table t as select generate_series(1, 5000) as id, 0 as version')
    await pipeline.start({ 'max.batch.size': '100', 'table.include.list': 'public.t' })
    for (let step = 0; step < 5; step++) await pipeline.step()
    deepEqual(pipeline.offset?.offset['snapshot'], { rows: 0, tables: [] })
    ok(Number(pipeline.progress.snapshot?.['rows']) > 0)
    await pipeline.restart({ 'max.batch.size': '100', 'table.include.list': 'public.t' })
    await stepFor(pipeline, 1)
    ok(pipeline.events.length <= 100)
    await pipeline.restart()
    await pipeline.catchUp()
    await assertEqualToTable(pipeline, 't')
  },

  async 'a truncate between two parts of a snapshot is followed by each later row once'(pipeline) {
    await interruptedInNumbered(pipeline, { 'skipped.operations': 'none' })
    await pipeline.sql(`truncate numbered; insert into numbered values (1, 0), (19999, 0)`)
    await pipeline.start({ 'max.batch.size': '1' })
    while (pipeline.events.at(-1)?.op !== 't') await pipeline.step()
    await pipeline.restart()
    await pipeline.catchUp()
    const summary = pipeline.summary()
    deepEqual(summary.slice(summary.indexOf('t undefined') + 1), ['c 1', 'r 19999'])
    equal(summary.indexOf('r 19999'), summary.length - 1)
  },

  async 'a row that moves into the part that is sent brings its large values'(pipeline) {
    await interruptedInNumbered(pipeline)
    await pipeline.sql(`update numbered set pad = (select string_agg(md5(n::text), '') from ${ROWS})
      where id = 20000; update numbered set id = 1 where id = 20000; create table added as select 7`)
    await pipeline.start()
    await stepFor(pipeline, 1000)
    await pipeline.restart()
    await pipeline.catchUp()
    const moved = pipeline.events.filter(({ op }) => op !== 'r')
    deepEqual(
      moved.map(({ op, after }) => [op, after?.['id'], `${after?.['pad']}`.length]),
      [['c', 1, 320_000]],
    )
    equal(pipeline.events.filter(({ table }) => table === 'added').length, 1)
    await assertEqualToTable(pipeline, 'numbered')
  },

  async 'updates of message.key.columns between two parts lose and repeat no row'(pipeline) {
    pipeline.tolerated = 'all'
    await pipeline.sql(`create table t (id int primary key, version int, pad text);
      insert into t select n, n, ${PAD} from ${ROWS}`)
    pipeline.config = { 'message.key.columns': 'public.t:version' }
    await pipeline.start()
    await stepFor(pipeline, 3000)
    await pipeline.sql('update t set version = -version where id % 50 = 0')
    await pipeline.restart()
    await pipeline.catchUp()
    const read = pipeline.events.filter(({ op }) => op === 'r').map(({ after }) => after?.['id'])
    deepEqual([read.length, new Set(read).size], [10_000, 10_000])
    const last = new Map(pipeline.events.map(({ after }) => [after?.['id'], after?.['version']]))
    equal([...last.values()].filter((version) => Number(version) < 0).length, 200)
  },

  async 'a snapshot does not go on after a new collation of its key'(pipeline) {
    await pipeline.sql(`create table t (id text primary key, pad text);
      insert into t select n, ${PAD} from ${ROWS}`)
    await pipeline.start()
    await stepFor(pipeline, 1000)
    await pipeline.stop()
    await pipeline.sql('alter table t alter id type text collate "und-x-icu"')
    await pipeline.start()
    await rejects(pipeline.catchUp(), /cannot go on, as one of the columns id has changed/)
  },

  async 'snapshot.mode=always ends an interrupted snapshot, and then begins anew'(pipeline) {
    await interruptedInNumbered(pipeline, { 'snapshot.mode': 'always' })
    await pipeline.sql('delete from numbered where id = 2')
    await pipeline.restart()
    await pipeline.catchUp()
    await assertEqualToTable(pipeline, 'numbered')
    await pipeline.sql('delete from numbered where id > 8')
    await pipeline.restart()
    await pipeline.step()
    await pipeline.catchUp()
    deepEqual(pipeline.summary().slice(-3), ['r 4', 'r 6', 'r 8'])
    pipeline.events.length -= 3
    await assertEqualToTable(pipeline, 'numbered')
  },

  async 'the snapshot after a reset sends the changes of the slot, also if interrupted'(pipeline) {
    await interruptedInNumbered(pipeline)
    await pipeline.start()
    await pipeline.catchUp()
    await pipeline.stop()
    await pipeline.sql(`delete from numbered where id = 2; update numbered set id = 5 where id = 4;
      update numbered set version = 1 where id = 6; insert into numbered values (7, 0)`)
    pipeline.offset = undefined
    pipeline.events.length = 0
    await pipeline.start({ 'max.batch.size': '1' })
    await stepFor(pipeline, 1)
    await pipeline.restart()
    await stepFor(pipeline, 1000)
    await pipeline.sql(`delete from numbered where id = 20000;
      update numbered set id = 1 where id = 19998`)
    await pipeline.restart()
    await pipeline.catchUp()
    const changes = pipeline.summary().filter((event) => !event.startsWith('r'))
    deepEqual(changes, ['d 2', 'd 4', 'c 5', 'u 6', 'c 7', 'd 20000', 'd 19998', 'c 1'])
    equal(pipeline.events.length - changes.length, 9998)
  },

  async 'an interrupted first snapshot loses no event of an outbox'(pipeline) {
    await pipeline.sql('create table outbox (id int primary key)')
    await interruptedInNumbered(pipeline)
    await pipeline.sql('insert into outbox values (1); delete from outbox')
    await pipeline.start()
    await pipeline.catchUp()
    deepEqual(
      pipeline.summary().filter((event) => !event.startsWith('r')),
      ['c 1', 'd 1'],
    )
  },

  async 'an interrupted snapshot of two tables has each change, and leaves the others'(pipeline) {
    await pipeline.sql(LARGE_TABLES)
    await pipeline.start()
    await pipeline.catchUp()
    const first = pipeline.events.length
    const waiting = ['public.numbered', 'public.small']
    let round = 0
    do {
      await pipeline.stop()
      await pipeline.sql(writes(++round))
      const name = waiting.shift()
      if (name !== undefined) {
        const { partition, offset } = pipeline.offset!
        const tables = [...pipeline.history.values()].filter((one) => tableNameOf(one) === name)
        pipeline.offset = { partition, offset: withSnapshot(offset, tables)! }
      }
      await pipeline.start()
      await stepFor(pipeline, 4000)
    } while (pipeline.offset?.offset['snapshot'])
    ok(round >= 3, `${round} rounds`)
    await pipeline.catchUp()
    const later = pipeline.events.splice(first)
    const rows = later.filter(({ op }) => op === 'r')
    deepEqual(new Set(rows.map(({ table }) => table)), new Set(['numbered', 'small']))
    const copy = new Map(
      later
        .filter(({ table }) => table === 'numbered')
        .map(({ key, after }) => [key?.['id'], after]),
    )
    deepEqual(
      [...copy.values()].filter(Boolean).map(textOf).sort(),
      (await pipeline.sql('table numbered')).map(textOf).sort(),
    )
    pipeline.events.push(...later.filter(({ op }) => op !== 'r'))
    for (const table of ['numbered', 'named', 'keyless', 'appended', 'small']) {
      await assertEqualToTable(pipeline, table)
    }
  },

  async 'a snapshot goes on after a new column, but not after a new type of its key'(pipeline) {
    pipeline.tolerated = 'all'
    await interruptedInNumbered(pipeline)
    await pipeline.sql(
      'alter table numbered add more int; update numbered set version = 1 where id % 99 = 0',
    )
    await pipeline.start()
    await stepFor(pipeline, 1000)
    await pipeline.stop()
    await pipeline.sql('alter table numbered alter id type text')
    await pipeline.start()
    await rejects(pipeline.catchUp(), /cannot go on, as one of the columns id has changed/)
    await pipeline.stop()
    await pipeline.sql('alter table numbered alter id type int using id::int')
    await pipeline.start()
    await pipeline.catchUp()
    await assertEqualToTable(pipeline, 'numbered')
  },

  async 'a table that is rewritten during the snapshot is not taken for empty'(pipeline) {
    await pipeline.sql('create table t as select 1 as id, 0 as version')
    await pipeline.start()
    await pipeline.step()
    await pipeline.sql('alter table t alter version type bigint')
    await rejects(pipeline.catchUp(), { name: 'RetriableError', message: /public.t was altered/ })
    await pipeline.restart()
    await pipeline.catchUp()
    deepEqual(pipeline.summary(), ['r 1'])
  },

  async 'a transaction goes on between changes that share a position'(pipeline) {
    await pipeline.sql('create table t (id int primary key)')
    pipeline.config = { 'max.batch.size': '77' }
    await pipeline.start()
    await pipeline.catchUp()
    await pipeline.sql(`copy t from program 'seq 1 3000'`)
    const counts: number[] = []
    while (pipeline.events.length < 3000) {
      await pipeline.restart()
      for (let step = 0; step < 7 && pipeline.events.length < 3000; step++) {
        await pipeline.step({ acknowledges: step % 2 === 1 })
      }
      counts.push(Number((pipeline.offset?.offset['transaction'] as Fields)?.['changes']))
    }
    await pipeline.catchUp()
    ok(counts.some((count) => count > 1))
    deepEqual(
      pipeline.summary(),
      Array.from({ length: 3000 }, (_, index) => `c ${index + 1}`),
    )
  },

  async 'commits that follow each other directly come once, with or without acknowledgement'(
    pipeline,
  ) {
    await pipeline.sql('create table t (id int primary key)')
    pipeline.config = { 'max.batch.size': '3' }
    await pipeline.start()
    await pipeline.catchUp()
    const ids = [1, 2, 3, 4, 5, 6]
    const clients = await Promise.all(ids.map(() => pipeline.server.connect(pipeline.name)))
    for (const id of ids) await clients[id - 1]!.query(`begin; insert into t values (${id})`)
    for (const client of clients) await client.query('commit').then(() => client.end())
    for (const id of ids) {
      await pipeline.restart()
      while (pipeline.events.length < id) await pipeline.step({ acknowledges: id % 2 === 0 })
    }
    await pipeline.catchUp()
    deepEqual(
      pipeline.summary(),
      ids.map((id) => `c ${id}`),
    )
  },

  async 'changes that are taken but not committed stay in the slot, and come again'(pipeline) {
    await pipeline.sql('create table t (id int primary key)')
    await pipeline.start()
    await pipeline.catchUp()
    const committed = pipeline.offset
    for (const id of [1, 2]) await pipeline.sql(`insert into t values (${id})`)
    while (pipeline.events.length < 2) await pipeline.step({ acknowledges: false })
    const [{ now } = {}] = await pipeline.sql('select now()::text')
    const replied = `select from pg_stat_replication join pg_stat_activity using (pid)
      where datname = current_database() and reply_time > '${now}'`
    await until('the task sends its status', async () => (await pipeline.sql(replied)).length === 1)
    pipeline.offset = committed
    pipeline.events.length = 0
    await pipeline.restart()
    await pipeline.catchUp()
    deepEqual(pipeline.summary(), ['c 1', 'c 2'])
  },

  async 'a task that takes nothing keeps its connection, until another takes over'(pipeline) {
    await pipeline.sql('create table t (id int primary key, version int, pad text)')
    await pipeline.start()
    await pipeline.catchUp()
    await pipeline.sql(`insert into t select n, 0, ${PAD} from generate_series(1, 60000) as n`)
    await pipeline.step()
    const blocked = async () => {
      const [sender] = await pipeline.sql(`select reply_time::text from pg_stat_replication
        join pg_stat_activity using (pid) where datname = current_database() and wait_event = 'WalSenderWriteData'`)
      return sender?.['reply_time']
    }
    const first = await until('the server waits for the task', blocked)
    await until('it still gets answers', async () => ((await blocked()) ?? first) !== first)
    await pipeline.start()
    await pipeline.catchUp()
    await assertEqualToTable(pipeline, 't')
  },

  async 'a quiet slot advances when only another database is written'(pipeline) {
    await pipeline.start()
    await pipeline.catchUp()
    await pipeline.server.query('create table elsewhere as select generate_series(1, 50000)')
    const [{ lsn } = {}] = await pipeline.sql('select pg_current_wal_lsn()::text as lsn')
    await until('the lag is shown', () => Number(pipeline.progress.slotLagBytes) > 1e6)
    const passed = `select from pg_replication_slots
      where slot_name = '${pipeline.name}' and confirmed_flush_lsn >= '${lsn}'`
    const polling = (async () => {
      for (;;) await pipeline.step()
    })().catch((error: Error) => error)
    await until('the slot advances', async () => (await pipeline.sql(passed)).length === 1)
    await pipeline.sql(`select pg_terminate_backend(active_pid) from pg_replication_slots
      where slot_name = '${pipeline.name}'`)
    equal((await polling).name, 'RetriableError')
    deepEqual(pipeline.events, [])
  },
}
