/**
 * node bench/postgres-source.ts   the Postgres source beside Debezium
 *   --rows N                         of the table, and of each backlog (200,000; at least 50,000)
 *   --rounds N                       (1)
 *   --schemas                        JSON with its schema in each record
 *   --alone                          without Debezium
 *   --beside CHECKOUT                another built checkout in Debezium's place
 *   --tenfold                        also ours with ten times the rows, for its memory
 * A new worker reads a table, then one large transaction, then transactions of ten rows, into
 * the same broker. The server's sender is suspended while a backlog is written. Memory is the sum of
 * the peaks of a worker's processes.
 */

import { spawn } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { connectorOf } from '../compat-tests/postgres-source/cases.ts'
import { Worker } from '../compat-tests/postgres-source/worker.ts'
import { startDebezium } from '../compat-tests/servers/debezium.ts'
import { ottlaMain, startOttla } from '../compat-tests/servers/ottla.ts'
import { startPostgres } from '../compat-tests/servers/postgres.ts'
import { until } from '../compat-tests/servers/until.ts'
import { deleteTopics } from '../src/client/topics.ts'
import { clusterClient } from '../test/cluster-client.ts'
import { descendantsOf } from '../test/process-tree.ts'
import { median, printLine, processorMs, temporaryFolder } from './measuring.ts'
import { stopped } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    rows: { type: 'string', default: '200000' },
    rounds: { type: 'string', default: '1' },
    schemas: { type: 'boolean', default: false },
    alone: { type: 'boolean', default: false },
    beside: { type: 'string' },
    tenfold: { type: 'boolean', default: false },
  },
})
// A smaller table is committed at once, so no time would pass after its first record.
if (!(Number(options.rows) >= 50_000)) throw new Error('--rows must be at least 50000')
const DEADLINE_MS = 600_000
const JSON_CONVERTER = 'org.apache.kafka.connect.json.JsonConverter'

type Config = Readonly<Record<string, string>>
type Figures = Record<string, number>
type Start = (config: Config) => Promise<{ readonly pid: number; dispose(): Promise<void> }>

const folder = temporaryFolder('postgres-source')
const [server, broker] = await Promise.all([
  startPostgres({ fsync: 'off', autovacuum: 'off', max_wal_size: '8GB' }),
  startOttla({}),
])
const topics = new Worker(broker, await clusterClient(broker.address, { timeoutMs: 60_000 }), 0)

async function startWorker(main: string, config: Config) {
  const file = join(folder, 'connector.json')
  writeFileSync(file, JSON.stringify(config))
  const parameters = [main, 'connect', file, '--port', '0', '--brokers', broker.address]
  const { NODE_EXTRA_CA_CERTS: _, ...env } = process.env
  const child = spawn(process.execPath, parameters, { stdio: ['ignore', 'ignore', 'inherit'], env })
  process.once('exit', () => child.kill())
  const dispose = async () => {
    await stopped(child)
    const internal = (await topics.topics()).filter((name) => name.includes('connect'))
    await deleteTopics(topics.client, internal)
  }
  return { pid: child.pid ?? 0, dispose }
}

const ottla: Start = (config) => startWorker(ottlaMain, config)
const rivalName = options.beside ? 'other' : 'debezium'
const rival: Start = (config) =>
  options.beside
    ? startWorker(resolve(options.beside, 'dist/main.js'), config)
    : startDebezium(broker.address, [config])

const insertOf = (from: string, to: string) => `
  insert into orders select n, n % 9973, 'customer-' || n % 9973 || '@example.com', (n % 100000) / 100.0,
    n % 3 = 0, timestamptz '2024-01-01' + n * interval '1.000001 s', 'Order ' || md5(n::text)
  from generate_series(${from}, ${to}) as n`

function peakMegabytes(pid: number): number {
  return Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024
}

async function measure(name: string, start: Start, rows: number): Promise<Figures> {
  await server.query(`create table orders (id bigint primary key, customer int not null, email text,
    total numeric(10, 2), paid boolean, placed timestamptz, note text); ${insertOf('1', `${rows}`)}`)
  await server.query('vacuum analyze orders')
  const topic = `${name}.public.orders`
  const arrival = async (id: number) => {
    const isThere = async () => {
      const end = await topics.endOf(topic)
      if (end < id) return false
      return (await topics.read(topic, end - 3)).some(({ key }) => key?.includes(`"id":${id}}`))
    }
    await until(`${name} has row ${id}`, isThere, DEADLINE_MS)
    return performance.now()
  }
  const startMs = performance.now()
  const worker = await start(
    connectorOf(server, name, {
      'key.converter': JSON_CONVERTER,
      'value.converter': JSON_CONVERTER,
      'key.converter.schemas.enable': `${options.schemas}`,
      'value.converter.schemas.enable': `${options.schemas}`,
      'extended.headers.enabled': 'false',
    }),
  )
  const sum = (of: (pid: number) => number) =>
    [worker.pid, ...descendantsOf(worker.pid)].reduce((total, pid) => total + of(pid), 0)
  const figures: Figures = {}
  const phase = async (kind: string, lastId: number, count = rows) => {
    const [fromMs, usedMs] = [performance.now(), processorMs(worker.pid)]
    figures[`${kind}RowsPerSecond`] = (1000 * count) / ((await arrival(lastId)) - fromMs)
    figures[`${kind}ProcessorUsPerRow`] = (1000 * (processorMs(worker.pid) - usedMs)) / count
    figures[`${kind}PeakMegabytes`] = sum(peakMegabytes)
  }
  const backlog = async (statement: string) => {
    const sender = `select pid from pg_stat_replication where state = 'streaming'`
    const { pid } = await until('it streams', async () => (await server.query(sender))[0])
    process.kill(pid, 'SIGSTOP')
    await server.query(statement).finally(() => process.kill(pid, 'SIGCONT'))
  }
  try {
    await until(`${name} has a record`, async () => (await topics.endOf(topic)) > 0, DEADLINE_MS)
    figures['firstRecordMs'] = performance.now() - startMs
    await phase('snapshot', rows, rows - (await topics.endOf(topic)))
    await backlog(insertOf(`${rows + 1}`, `${2 * rows}`))
    await phase('large', 2 * rows)
    await backlog(`do $$ begin for low in ${2 * rows + 1}..${3 * rows} by 10 loop
      ${insertOf('low', `least(low + 9, ${3 * rows})`)}; commit; end loop; end $$`)
    await phase('small', 3 * rows)
  } finally {
    await worker.dispose()
  }
  const unused =
    'select pg_drop_replication_slot(slot_name) from pg_replication_slots where not active'
  await until('its slot is dropped', async () => (await server.query(unused)).length > 0)
  await server.query('drop table orders')
  await deleteTopics(topics.client, [topic])
  printLine({ name, rows, ...figures })
  return figures
}

function printRatios(name: string, pairs: readonly (readonly [Figures, Figures])[]): void {
  const ratios = Object.keys(pairs[0]?.[0] ?? {}).map((key) => [
    key,
    median(pairs.map(([one, other]) => one[key]! / other[key]!)),
  ])
  if (pairs.length > 0) printLine({ name, ...Object.fromEntries(ratios) })
}

try {
  const rows = Number(options.rows)
  const beside: [Figures, Figures][] = []
  const tenfold: [Figures, Figures][] = []
  for (let round = 0; round < Number(options.rounds); round++) {
    const theirs = async () =>
      options.alone ? undefined : measure(`${rivalName}${round}`, rival, rows)
    const before = round % 2 === 1 ? await theirs() : undefined
    const ours = await measure(`ottla${round}`, ottla, rows)
    const other = before ?? (await theirs())
    if (other) beside.push([ours, other])
    if (options.tenfold) tenfold.push([await measure(`tenfold${round}`, ottla, 10 * rows), ours])
  }
  printRatios(`Ottla / ${options.beside ?? 'Debezium'}`, beside)
  printRatios('ten times the rows / Ottla', tenfold)
} finally {
  await Promise.all([topics.dispose(), server.dispose()])
  rmSync(folder, { recursive: true })
}
process.exit()
