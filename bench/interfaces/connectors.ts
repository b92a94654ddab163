// Connectors in a node, each with its start. PostgreSQL's time counts on both sides.
import { equal } from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { createReadStream, globSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { pipeline } from 'node:stream/promises'
import { pathToFileURL } from 'node:url'
import { from as copyFrom } from 'pg-copy-streams'
import { sinkTo } from '../../compat-tests/postgres-sink/worker.ts'
import { connectorOf } from '../../compat-tests/postgres-source/cases.ts'
import { postgresProgram, startPostgres } from '../../compat-tests/servers/postgres.ts'
import { within } from '../../compat-tests/servers/until.ts'
import { jobProcessesOf } from '../../test/process-tree.ts'
import { stopped } from '../processes.ts'
import { serverMs } from './cpu.ts'
import { call, duckDbModule, duckDbMs } from './floors.ts'
import { ORDERS_TABLE } from './inputs.ts'
import { inputOf, type Row, type Turn } from './row.ts'
import { type Node, onceEach, polled, type Stage } from './stage.ts'

const SIZES = { small: inputOf(1_000), large: inputOf(60_000), startsCold: true }
const PLAIN_JSON = {
  'key.converter': 'StringConverter',
  'value.converter.schemas.enable': 'false',
}

/** Creates a connector, which ends with the result. */
async function connector(node: Node, name: string, config: object): Promise<AsyncDisposable> {
  const url = `http://${node.hostOf('connect')}/connectors/${name}`
  await call('PUT', `${url}/config`, JSON.stringify(config))
  return {
    async [Symbol.asyncDispose]() {
      await call('DELETE', url)
      await polled('the connector has ended', () => jobProcessesOf(node.pid).length === 0)
    },
  }
}

/** Resolves to the CPU time from the creation of a connector until `done` resolves. */
async function connectorMs(
  servers: readonly [Node, ...{ pid: number }[]],
  name: string,
  config: object,
  done: () => Promise<unknown>,
): Promise<number> {
  await using stack = new AsyncDisposableStack()
  return await serverMs(servers, async () => {
    stack.use(await connector(servers[0], name, config))
    await done()
  })
}

async function withPostgres(stage: Stage) {
  const postgres = await startPostgres({ fsync: 'off', autovacuum: 'off' })
  stage.defer(() => postgres.dispose())
  const session = await postgres.connect()
  stage.defer(() => session.end())
  const newTable = async () => {
    const table = stage.newName()
    await session.query(`create table ${table} ${ORDERS_TABLE}`)
    return table
  }
  const copyInto = async (table: string, count: number) => {
    const copy = session.query(copyFrom(`copy ${table} from stdin (format csv, header)`))
    await pipeline(createReadStream(stage.file(count, 'csv')), copy)
    equal(copy.rowCount, count)
    return table
  }
  const filled = onceEach(async (count) => copyInto(await newTable(), count))
  return { postgres, session, newTable, copyInto, filled, node: await stage.node(['connect']) }
}

async function openSnapshot(stage: Stage) {
  const { postgres, session, filled, node } = await withPostgres(stage)
  const own: Turn = async ({ count }) => {
    const [name, table] = [stage.newName(), await filled(count)]
    const topic = await node.newTopic(`${name}.public.${table}`)
    const config = connectorOf(postgres, name, { 'table.include.list': `public.${table}` })
    const ms = await connectorMs([node, postgres], name, config, () => node.committed(topic, count))
    await node.expectCommitted(topic, count)
    await node.admin.deleteTopics({ topics: [topic] })
    return ms
  }
  const peer: Turn = async ({ count }) => {
    const query = `copy (select row_to_json(t) from ${await filled(count)} t) to stdout`
    return serverMs([postgres], async () => equal((await session.query(query)).rowCount, count))
  }
  return { own, peer }
}

async function openChanges(stage: Stage) {
  const { postgres, session, newTable, filled, node } = await withPostgres(stage)
  /** Inserts in transactions of 100 rows, and resolves to the CPU time of that session. */
  const insertMs = async (table: string, count: number) => {
    const { rows } = await session.query('select pg_backend_pid() as pid')
    const loop = `do $$ begin for low in 0..${count - 1} by 100 loop insert into ${table}
      select * from ${await filled(count)} where id between low and low + 99; commit; end loop; end $$`
    return serverMs(rows, () => session.query(loop))
  }
  /** The time of the inserts themselves does not count. */
  const changesMs = async (
    reader: { pid: number },
    table: string,
    count: number,
    done: () => Promise<unknown>,
  ) => {
    const streaming = `select from pg_stat_replication where state = 'streaming'`
    await polled('it streams', async () => (await session.query(streaming)).rowCount === 1)
    let insertsMs = 0
    const ms = await serverMs([reader, postgres], async () => {
      insertsMs = await insertMs(table, count)
      await done()
    })
    return ms - insertsMs
  }
  const own: Turn = async ({ count }) => {
    await filled(count)
    const [name, table] = [stage.newName(), await newTable()]
    const topic = await node.newTopic(`${name}.public.${table}`)
    const config = connectorOf(postgres, name, { 'table.include.list': `public.${table}` })
    await using _ = await connector(node, name, config)
    const ms = await changesMs(node, table, count, () => node.committed(topic, count))
    await node.expectCommitted(topic, count)
    return ms
  }
  const peer: Turn = async ({ count }) => {
    await filled(count)
    const table = await newTable()
    const words = ['-d', 'postgres', '--slot', table, '--create-slot', '--start', '-f', '-', '-F0']
    const child = spawn(postgresProgram('pg_recvlogical'), words, {
      env: postgres.variables(),
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    const all = Promise.withResolvers<void>()
    let inserts = 0
    createInterface(child.stdout).on('line', (line) => {
      if (line.startsWith(`table public.${table}: INSERT`) && ++inserts === count) all.resolve()
    })
    const done = () => within('all changes arrive', all.promise)
    return changesMs({ pid: child.pid! }, table, count, done).finally(() => stopped(child))
  }
  return { own, peer }
}

async function openSink(stage: Stage) {
  const { postgres, session, newTable, copyInto, node } = await withPostgres(stage)
  const topicOf = onceEach((count) => node.topicWith(stage.file(count, 'flat.jsonl')))
  const own: Turn = async ({ count }) => {
    const table = await newTable()
    const config = {
      ...sinkTo(postgres, 'postgres'),
      ...PLAIN_JSON,
      topics: await topicOf(count),
      'collection.name.format': table,
      'insert.mode': 'upsert',
      'primary.key.mode': 'record_value',
      'primary.key.fields': 'id',
    }
    const last = `select from ${table} where id = ${count - 1}`
    const ms = await connectorMs([node, postgres], table, config, () =>
      polled('the last row arrives', async () => (await session.query(last)).rowCount === 1),
    )
    equal((await session.query(`select from ${table}`)).rowCount, count)
    return ms
  }
  const peer: Turn = async ({ count }) => {
    const table = await newTable()
    return serverMs([postgres], () => copyInto(table, count))
  }
  return { own, peer }
}

const fileSink = (format: string, extension: string) => async (stage: Stage) => {
  duckDbModule()
  const node = await stage.node(['connect'])
  const topicOf = onceEach((count) => node.topicWith(stage.file(count)))
  const own: Turn = async ({ count }) => {
    const name = stage.newName()
    const folder = join(stage.folder, name)
    mkdirSync(folder)
    const config = {
      'connector.class': 'io.confluent.connect.s3.S3SinkConnector',
      ...PLAIN_JSON,
      topics: await topicOf(count),
      'store.url': pathToFileURL(folder).href,
      'format.class': `io.confluent.connect.s3.format.${format}`,
      'json.decimal.format': 'NUMERIC',
      'flush.size': `${count}`,
    }
    const files = `${folder}/topics/**/*.${extension}`
    const ms = await connectorMs([node], name, config, () =>
      polled('the file is there', () => globSync(files).length > 0),
    )
    await duckDbMs(stage, `copy (select distinct id from '${files}') to '${folder}/ids.csv'`, count)
    return ms
  }
  const target = join(stage.folder, `copy.${extension}`)
  const peer: Turn = ({ count }) =>
    duckDbMs(stage, `copy (from '${stage.file(count)}') to '${target}'`, count)
  return { own, peer }
}

export const CONNECTOR_ROWS: readonly Row[] = [
  {
    name: 'postgres-snapshot',
    what: 'Postgres source: snapshot, a row',
    peer: 'COPY as JSON',
    aim: 10,
    ...SIZES,
    open: openSnapshot,
  },
  {
    name: 'postgres-changes',
    what: 'Postgres source: changes, a row',
    peer: 'pg_recvlogical',
    aim: 3,
    ...SIZES,
    large: inputOf(25_000),
    open: openChanges,
  },
  {
    name: 'postgres-sink',
    what: 'Postgres sink: upsert, a row',
    peer: 'COPY',
    aim: 4,
    ...SIZES,
    open: openSink,
  },
  {
    name: 'files-parquet',
    what: 'sink for files: Parquet, a record',
    peer: 'DuckDB copies a file',
    aim: 4,
    ...SIZES,
    open: fileSink('parquet.ParquetFormat', 'parquet'),
  },
  {
    name: 'files-jsonl',
    what: 'sink for files: JSON Lines, a record',
    peer: 'DuckDB copies a file',
    ...SIZES,
    open: fileSink('json.JsonFormat', 'json'),
  },
]
