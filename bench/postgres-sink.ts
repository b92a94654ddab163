/**
 * node bench/postgres-sink.ts      the Postgres sink beside COPY of the same rows
 *   --records N                       orders in each topic (300,000)
 *   --rounds N                        (3)
 *   --loads A,B                       of insert, upsert and envelope (all)
 *   --checkouts A,B                   built checkouts whose sinks take turns (this one)
 * insert and upsert read flat JSON, envelope reads Debezium's snapshot in JSON without schemas. Each
 * fills an empty table with a primary key. The sink's time runs from its first commit to its last,
 * and includes fetching and parsing. COPY gets text that is ready in memory. Beside each rate is the
 * processor time of the connector's process and of its session in the server, which work at once.
 */
import { resolve } from 'node:path'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { parseArgs } from 'node:util'
import { from as copyFrom } from 'pg-copy-streams'
import { sinkTo, Worker } from '../compat-tests/postgres-sink/worker.ts'
import { startPostgres } from '../compat-tests/servers/postgres.ts'
import { freePort } from '../compat-tests/servers/readiness.ts'
import { until } from '../compat-tests/servers/until.ts'
import { inChunks } from '../src/base/in-chunks.ts'
import { Producer } from '../src/client/producer.ts'
import { createTopic } from '../src/client/topics.ts'
import { clusterClient } from '../test/cluster-client.ts'
import { median, printLine, processorMs, residentMegabytes } from './measuring.ts'
import { startOttla } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    records: { type: 'string', default: '300000' },
    rounds: { type: 'string', default: '3' },
    loads: { type: 'string', default: 'insert,upsert,envelope' },
    checkouts: { type: 'string', default: '.' },
  },
})
const count = Number(options.records)
const loads = options.loads.split(',')
const DEADLINE_MS = 600_000
const TABLE = `drop table if exists orders; create table orders (id bigint primary key,
  customer text, item text, quantity integer, price numeric(10, 2), placed timestamptz)`
const SOURCE = { connector: 'postgresql', name: 'shop', ts_ms: 1, db: 'shop', table: 'orders' }

const orders = Array.from({ length: count }, (_, id) => ({
  id,
  customer: `customer-${(id * 7_919) % 100_000}`,
  item: `an item with the number ${id % 1_000}`,
  quantity: id % 10,
  price: ((id % 10_000) / 100).toFixed(2),
  placed: new Date(1_700_000_000_000 + id * 37).toISOString(),
}))
const lines = inChunks(orders, 1_000).map((part) =>
  Buffer.from(part.map((order) => `${Object.values(order).join('\t')}\n`).join('')),
)

const postgres = await startPostgres({ max_wal_size: '4GB' })
const database = await postgres.connect()

/** Each checkout has a broker of its own, or the workers would share their connectors. */
async function contenderOf(checkout: string) {
  const broker = await startOttla()
  const address = `${broker.host}:${broker.port}`
  const worker = new Worker(address, await freePort(), resolve(checkout, 'dist/main.js'))
  return { checkout, broker, address, worker }
}

const contenders = await Promise.all(options.checkouts.split(',').map(contenderOf))
const turns = loads.flatMap((load) =>
  contenders.map((contender) => ({ ...contender, load, ratios: [] as number[] })),
)
type Turn = (typeof turns)[number]

async function fill({ address, load: topic }: Turn): Promise<void> {
  const client = await clusterClient(address, { timeoutMs: 60_000 })
  await createTopic(client, { name: topic, partitionCount: 1 })
  const producer = new Producer(client, {})
  for (const part of inChunks(orders, 5_000)) {
    const records = part.map((after) => {
      const event = { before: null, after, source: SOURCE, op: 'r', ts_ms: 1 }
      const value = Buffer.from(JSON.stringify(topic === 'envelope' ? event : after))
      return { topic, key: Buffer.from(`{"id":${after.id}}`), value, timestampMs: Date.now() }
    })
    await (await producer.sendAll(records)).delivery
  }
  client.close()
}

async function sessionWhere(condition: string): Promise<number> {
  return (await database.query(`select pid from pg_stat_activity where ${condition}`)).rows[0].pid
}

const usSince = (pid: number, beforeMs: number) => (processorMs(pid) - beforeMs) * 1_000

async function copy(round: number): Promise<number> {
  const session = await sessionWhere('pid = pg_backend_pid()')
  const [startMs, usedBeforeMs] = [performance.now(), processorMs(session)]
  await pipeline(Readable.from(lines), database.query(copyFrom('copy orders from stdin')))
  const rate = (count / (performance.now() - startMs)) * 1_000
  printLine({ load: 'copy', round, serverUsPerRecord: usSince(session, usedBeforeMs) / count })
  return rate
}

async function sink({ checkout, worker, load }: Turn, round: number): Promise<number> {
  const name = `${load}-${round}`
  const keyed = { 'insert.mode': 'upsert', 'primary.key.mode': 'record_key' }
  await worker.call('PUT', `/connectors/${name}/config`, {
    ...sinkTo(postgres, 'postgres'),
    ...(load === 'insert' ? {} : keyed),
    topics: load,
    'collection.name.format': 'orders',
    'key.converter.schemas.enable': 'false',
    'value.converter.schemas.enable': 'false',
  })
  const stored = async () => {
    const { rows } = await database.query('select max(id) + 1 as count from orders')
    return Number(rows[0].count)
  }
  await until('the first rows', async () => (await stored()) || undefined)
  const [pid = 0] = worker.children()
  const session = await sessionWhere(`application_name = 'ottla ${name}'`)
  const first = await stored()
  const [startMs, ownMs, serverMs] = [performance.now(), processorMs(pid), processorMs(session)]
  let megabytes = 0
  const isDone = async () => {
    megabytes = Math.max(megabytes, residentMegabytes(pid))
    return (await stored()) === count
  }
  await until('the last rows', isDone, DEADLINE_MS)
  const rate = ((count - first) / (performance.now() - startMs)) * 1_000
  const cpuUsPerRecord = usSince(pid, ownMs) / (count - first)
  const serverUsPerRecord = usSince(session, serverMs) / (count - first)
  printLine({ load, checkout, round, cpuUsPerRecord, serverUsPerRecord, megabytes })
  await worker.call('DELETE', `/connectors/${name}`)
  await until('the connector has ended', () => !worker.children().includes(pid))
  return rate
}

try {
  for (const { worker } of contenders) await worker.start()
  for (const turn of turns) await fill(turn)
  for (let round = 1; round <= Number(options.rounds); round++) {
    const rates = new Map<Turn | 'copy', number>()
    const all = ['copy' as const, ...turns]
    for (const turn of round % 2 === 0 ? all : all.toReversed()) {
      await database.query(`${TABLE}; checkpoint`)
      rates.set(turn, turn === 'copy' ? await copy(round) : await sink(turn, round))
      const load = turn === 'copy' ? turn : turn.load
      printLine({ load, round, rowsPerSecond: Math.round(rates.get(turn)!) })
    }
    for (const turn of turns) turn.ratios.push(rates.get(turn)! / rates.get('copy')!)
  }
  for (const { load, checkout, ratios } of turns) {
    printLine({ load, checkout, sinkToCopy: median(ratios), aim: 0.4 })
  }
} finally {
  await Promise.all(contenders.map(({ worker }) => worker.dispose()))
  await Promise.all([postgres.dispose(), ...contenders.map(({ broker }) => broker.stop())])
}
process.exit()
