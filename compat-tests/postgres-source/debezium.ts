// The Postgres source in a worker, beside Debezium on other slots of the same database.

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { ReceivedRecord } from '../../src/client/received-records.ts'
import { jobProcessesOf } from '../../test/process-tree.ts'
import { check, print } from '../runner/check.ts'
import { debeziumVersion, startDebezium } from '../servers/debezium.ts'
import { startPostgres } from '../servers/postgres.ts'
import { until } from '../servers/until.ts'
import { CASES, connectorOf, DEBEZIUM_DEFAULTS } from './cases.ts'
import { startWorker } from './worker.ts'

const sqlOf = (name: string) => readFileSync(new URL(name, import.meta.url), 'utf8')

/** Leaves out the prefix, the time of sending, and what tells two snapshots apart. */
function comparable({ key, value, headers }: ReceivedRecord, prefix: string) {
  const text = (bytes: Buffer | null) => bytes?.toString().replaceAll(prefix, 'PREFIX') ?? null
  let event = text(value)?.replace(/("op":"\w"),"ts_ms":\d{13},"ts_us":\d{16},"ts_ns":\d{19}/, '$1')
  if (event?.includes('"op":"r"')) {
    event = event.replace(/("source":\{"version".*)$/, (source) =>
      source.replace(/(?<=[:"])\d{3,}/g, 'N'),
    )
  }
  return {
    key: text(key),
    // Debezium has no position before its first commit.
    event: event?.replace(/"sequence":"\[[^,]*/, '"sequence":"['),
    headers: headers
      .filter((header) => !/^__(debezium\.context\.|ottla\.columns$)/.test(header.key))
      .map((header) => [header.key, text(header.value)]),
  }
}

/** Debezium also has BEGIN and END for a transaction without events. */
function withEvents(records: readonly ReceivedRecord[]): ReceivedRecord[] {
  const isEmpty = (at: number) => records[at]?.value?.includes('"event_count":0,')
  return records.filter((_, at) => !isEmpty(at) && !isEmpty(at + 1))
}

print({ client: 'Debezium for PostgreSQL', version: debeziumVersion })
// Neither the settings of the server nor the zone of the worker may matter.
process.env['TZ'] = 'Pacific/Chatham'
const [server, worker] = await Promise.all([
  startPostgres({ fsync: 'off', timezone: 'Asia/Kathmandu', datestyle: 'SQL,DMY' }),
  startWorker(),
])
await server.query(sqlOf('tables.sql'))
// Debezium does not cope with these.
await server.query(`create role ours superuser login password '${server.password}';
  alter role ours set bytea_output = escape; alter role ours set intervalstyle = sql_standard;
  alter role ours set extra_float_digits = -3`)
const connectors = (prefix: 'ours' | 'theirs') =>
  Object.entries(CASES).map(([name, config]) => {
    const user = prefix === 'ours' ? prefix : server.user
    return connectorOf(server, `${prefix}_${name}`, {
      'database.user': user,
      ...DEBEZIUM_DEFAULTS,
      ...(prefix === 'ours' && { 'value.converter.replace.null.with.default': 'true' }),
      ...config,
    })
  })
const jvm = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Duser.timezone=UTC']
const debezium = await startDebezium(worker.broker.address, connectors('theirs'), jvm)
const all = [...connectors('ours'), ...connectors('theirs')].map(({ name }) => name!)

async function untilEnd(rows: number): Promise<void> {
  for (const name of all) {
    await until(
      `${name} has ${rows} rows of the_end`,
      async () => {
        debezium.assertRunning()
        equal(await worker.failureOf(name), undefined)
        return (await worker.read(`${name}.public.the_end`)).length === rows
      },
      180_000,
    )
  }
}

try {
  for (const config of connectors('ours')) await worker.create(config)
  await untilEnd(1)
  const streaming = `select from pg_stat_replication where state = 'streaming'`
  await until('all stream', async () => (await server.query(streaming)).length === all.length)
  // Debezium's publications leave generated columns out.
  for (const { name } of connectors('ours'))
    await server.query(`alter publication ${name} set (publish_generated_columns = none)`)
  const changes = sqlOf('changes.sql').split('\n\n')
  // Debezium may otherwise read the catalog before it shows what a transaction has altered.
  process.kill(debezium.pid, 'SIGSTOP')
  for (const transaction of changes) await server.query(transaction)
  process.kill(debezium.pid, 'SIGCONT')
  await server.query(
    `insert into signals values ('1', 'execute-snapshot', '{"data-collections": ["public.numbers"]}')`,
  )
  for (const prefix of ['ours', 'theirs']) {
    await until(
      `the incremental snapshot of ${prefix}`,
      async () => {
        const records = await worker.read(`${prefix}_doubles.public.numbers`)
        return records.at(-1)?.value?.includes('"snapshot":"incremental"')
      },
      180_000,
    )
  }
  await server.query('insert into the_end values (2)')
  await untilEnd(2)

  for (const name of Object.keys(CASES)) {
    await check('produce', `the same topics, keys, values and schemas with ${name}`, async () => {
      const [ours, theirs] = [`ours_${name}`, `theirs_${name}`]
      const topics = await worker.topics()
      const tablesOf = (prefix: string) =>
        topics.filter((topic) => topic.startsWith(`${prefix}.`)).map((t) => t.slice(prefix.length))
      const read = async (prefix: string, table: string) =>
        withEvents(await worker.read(prefix + table)).map((record) => comparable(record, prefix))
      ok(tablesOf(ours).length >= 4)
      // Only Ottla creates a topic for a table without rows.
      const tables = tablesOf(ours).filter((table) => table !== '.public.empty')
      deepEqual(tables, tablesOf(theirs))
      deepEqual(await read(ours, '.public.empty'), [])
      // Debezium may still be writing its watermarks into the table of signals.
      for (const table of tables.filter((each) => each !== '.public.signals')) {
        const own = await read(ours, table)
        // Debezium's producer keeps no order between topics.
        const other = await until(`Debezium has sent ${table}`, async () => {
          const records = await read(theirs, table)
          return records.length >= own.length && records
        })
        equal(own.length, other.length, table)
        for (const [index, record] of own.entries()) {
          const wanted = other[index]!
          deepEqual([record.key, record.headers], [wanted.key, wanted.headers])
          const [event = '', otherEvent = ''] = [record.event, wanted.event]
          let same = 0
          while (same < event.length && event[same] === otherEvent[same]) same++
          const around = (text: string) => text.slice(Math.max(same - 100, 0), same + 100)
          equal(
            around(event),
            around(otherEvent),
            `${table} ${index}:\n${around(event)}\n${around(otherEvent)}`,
          )
        }
      }
    })
  }
  await debezium.dispose()
  for (const { name } of connectors('ours')) await worker.remove(name!)

  await check('restart', 'a worker that is killed in a snapshot and in a transaction', async () => {
    const [topic, half] = ['killed.public.big', 30_000]
    const insert = (from: number) =>
      server.query(
        `insert into big select n, repeat('x', 150) from generate_series(${from}, ${from + half - 1}) n`,
      )
    await server.query('create table big (id int primary key, pad text)')
    await insert(0)
    await until(
      'the other connectors have ended',
      () => jobProcessesOf(worker.broker.pid).length === 0,
    )
    const config = {
      'table.include.list': 'public.big',
      'key.converter': 'StringConverter',
      'value.converter': 'JsonConverter',
      'value.converter.schemas.enable': 'false',
    }
    await worker.create(connectorOf(server, 'killed', config))
    const killAfter = async (offset: number) => {
      await until('some rows are committed', async () => (await worker.endOf(topic)) > offset)
      for (const pid of jobProcessesOf(worker.broker.pid)) process.kill(pid, 'SIGKILL')
    }
    await killAfter(1000)
    await until('the snapshot has ended', async () => (await worker.endOf(topic)) > half)
    await insert(half)
    await killAfter(half + 1000)
    const keys: string[] = []
    let next = 0
    await until('the last row is there', async () => {
      for (const { key, offset } of await worker.read(topic, next)) {
        keys.push(`${key}`)
        next = offset + 1
      }
      return keys.at(-1) === `Struct{id=${2 * half - 1}}`
    })
    deepEqual([keys.length, new Set(keys).size], [2 * half, 2 * half])
  })

  await check('security', 'a wrong password sets the task to FAILED, with what to do', async () => {
    await worker.create(connectorOf(server, 'wrong', { 'database.password': 'not-this-one' }))
    const trace = await until('the task fails', () => worker.failureOf('wrong'))
    match(trace, /Correct database.user or database.password/)
    ok(!trace.includes('not-this-one'))
  })
} finally {
  await Promise.all([debezium.dispose(), worker.dispose(), server.dispose()])
}
process.exit()
