// Connectors in `ottla connect` for a cluster of Apache Kafka with one broker.
import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileSink } from '../connect-api/worker.ts'
import { check, print } from '../runner/check.ts'
import { Command, run } from '../runner/command.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { startPostgres } from '../servers/postgres.ts'
import { startRealKafka } from '../servers/real-kafka.ts'
import { until } from '../servers/until.ts'

const ROWS = 2_000
const PLAIN_JSON = {
  'key.converter.schemas.enable': 'false',
  'value.converter.schemas.enable': 'false',
}

const folder = mkdtempSync(join(tmpdir(), 'connect-on-kafka-'))
const [kafka, postgres] = await Promise.all([
  startRealKafka({ 'offsets.topic.replication.factor': '1' }),
  startPostgres(),
])
const brokers = kafka.address
const workers: Command[] = []
/** Of the worker that answers. */
let url = ''
let rows = 0

async function ottla(line: string, input = ''): Promise<string> {
  const words = [ottlaMain, ...line.split(' '), '-b', brokers]
  return (await run(process.execPath, words, { input })).stdout.toString()
}

async function startWorker(): Promise<Command> {
  const worker = new Command(process.execPath, [ottlaMain, 'connect', '--port=0', '-b', brokers])
  workers.push(worker)
  url = await until(
    'the worker names its address',
    () => /http:\/\/127\.0\.0\.1:\d+/.exec(worker.printed)?.[0],
  )
  return worker
}

async function call(method: string, path: string, body?: object) {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(`${url}/connectors/${path}`, {
    method,
    headers,
    body: JSON.stringify(body),
  })
  const text = await response.text()
  assert.ok(response.ok, text)
  return text === '' ? undefined : JSON.parse(text)
}

function untilTask(name: string, state: string): Promise<{ trace: string }> {
  return until(`${name} is ${state}`, async () => {
    const [task] = (await call('GET', `${name}/status`)).tasks
    return task?.state === state && task
  })
}

async function insert(): Promise<void> {
  await postgres.query(`insert into t select generate_series(${rows + 1}, ${rows + ROWS})`)
  rows += ROWS
}

function linesOf(topic: string): string[] {
  const root = join(folder, 'lake', 'topics', topic)
  const names = existsSync(root) ? readdirSync(root, { recursive: true, encoding: 'utf8' }) : []
  const texts = names
    .filter((name) => name.endsWith('.json'))
    .map((name) => readFileSync(join(root, name), 'utf8'))
  return texts.join('').split('\n').slice(0, -1)
}

async function eachRowArrivesOnce(): Promise<void> {
  const ids = () => linesOf('db.public.t').map((line): number => JSON.parse(line).after.id)
  await until(`the files have ${rows} rows`, () => new Set(ids()).size >= rows)
  const expected = Array.from({ length: rows }, (_, index) => index + 1)
  assert.deepEqual(
    ids().sort((one, other) => one - other),
    expected,
  )
}

print({ client: 'ottla connect on Apache Kafka', version: kafkaVersion })
try {
  const sink = {
    ...fileSink(folder),
    ...PLAIN_JSON,
    'value.converter': 'JsonConverter',
    'key.converter': 'StringConverter',
  }
  const first = await startWorker()

  await check('transactions', 'a table goes through a topic into files', async () => {
    await postgres.query('create table t (id int primary key)')
    await insert()
    await call('PUT', 'lake/config', {
      ...{ ...sink, topics: '', 'topics.regex': 'db\\..*' },
      ...{ 'flush.size': '500', 'rotate.schedule.interval.ms': '1000', timezone: 'UTC' },
    })
    await call('PUT', 'db/config', {
      ...{ 'connector.class': 'PostgresConnector', 'topic.prefix': 'db', ...PLAIN_JSON },
      ...{ 'database.hostname': postgres.host, 'database.port': `${postgres.port}` },
      ...{ 'database.user': postgres.user, 'database.password': postgres.password },
      ...{ 'database.dbname': 'postgres', 'topic.creation.default.partitions': '3' },
    })
    await eachRowArrivesOnce()
    assert.deepEqual(await call('GET', 'db/topics'), { db: { topics: ['db.public.t'] } })
  })

  await check('restart', 'another worker takes over from one that hangs', async () => {
    await startWorker()
    await insert()
    first.child.kill('SIGSTOP')
    await insert()
    await eachRowArrivesOnce()
    first.child.kill('SIGCONT')
    await insert()
    await eachRowArrivesOnce()
  })

  await check('restart', 'and from those that are killed', async () => {
    await insert()
    for (const worker of workers.splice(0)) await worker.end('SIGKILL')
    await insert()
    await startWorker()
    await eachRowArrivesOnce()
  })

  await check('offsets', 'a bad record fails a sink, until its offset is passed', async () => {
    await ottla('topic create lines -p 1')
    await ottla('produce lines', '1\n{\n3\n{\n5\n')
    await call('PUT', 'lines/config', sink)
    assert.match((await untilTask('lines', 'FAILED')).trace, /offset 1 of lines-0/)
    await call('PUT', 'lines/stop')
    await until(
      'it is stopped',
      async () => (await call('GET', 'lines/status')).connector.state === 'STOPPED',
    )
    const partition = { kafka_topic: 'lines', kafka_partition: 0 }
    await call('PATCH', 'lines/offsets', { offsets: [{ partition, offset: { kafka_offset: 2 } }] })
    await call('PUT', 'lines/resume')
    assert.match((await untilTask('lines', 'FAILED')).trace, /offset 3 of lines-0/)
  })

  await check('produce', 'or until it has dead letters', async () => {
    await call('PATCH', 'lines/config', {
      'errors.tolerance': 'all',
      'errors.deadletterqueue.topic.name': 'dead',
    })
    await until('the last line is stored', () => linesOf('lines').length === 3)
    assert.deepEqual(linesOf('lines').sort(), ['1', '3', '5'])
    assert.equal(await ottla('consume dead --from start --exit'), '{\n')
  })

  await check('offsets', 'a topic that is created again needs a reset', async () => {
    await ottla('topic delete lines')
    await ottla('topic create lines -p 1')
    assert.match((await untilTask('lines', 'FAILED')).trace, /created again/)
    await call('PUT', 'lines/stop')
    await until(
      'it is stopped',
      async () => (await call('GET', 'lines/status')).connector.state === 'STOPPED',
    )
    await call('DELETE', 'lines/offsets')
    await call('PUT', 'lines/resume')
    await untilTask('lines', 'RUNNING')
  })
} finally {
  for (const worker of workers) {
    worker.child.kill('SIGCONT')
    await worker.end()
    process.stdout.write(worker.printed + worker.complaints)
  }
  await Promise.all([kafka.dispose(), postgres.dispose()])
  rmSync(folder, { recursive: true })
}
