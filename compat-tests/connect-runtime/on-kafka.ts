// Connectors in `ottla connect` for a cluster of Apache Kafka with one broker.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { Command, run } from '../runner/command.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { startPostgres } from '../servers/postgres.ts'
import { startRealKafka } from '../servers/real-kafka.ts'
import { until } from '../servers/until.ts'
import { Pipeline } from './pipeline.ts'

const folder = mkdtempSync(join(tmpdir(), 'connect-on-kafka-'))
const [kafka, postgres] = await Promise.all([
  startRealKafka({ 'offsets.topic.replication.factor': '1' }),
  startPostgres(),
])
const brokers = kafka.address
const workers: Command[] = []
const pipeline = new Pipeline(postgres, folder)
const { call, untilTask, insert, linesOf, eachRowArrivesOnce } = pipeline

async function ottla(line: string, input = ''): Promise<string> {
  const words = [ottlaMain, ...line.split(' '), '-b', brokers]
  return (await run(process.execPath, words, { input })).stdout.toString()
}

async function startWorker(): Promise<Command> {
  const worker = new Command(process.execPath, [ottlaMain, 'connect', '--port=0', '-b', brokers])
  workers.push(worker)
  pipeline.url = await until(
    'the worker names its address',
    () => /http:\/\/127\.0\.0\.1:\d+/.exec(worker.printed)?.[0],
  )
  return worker
}

print({ client: 'ottla connect on Apache Kafka', version: kafkaVersion })
try {
  const first = await startWorker()

  await check('transactions', 'a table goes through a topic into files', async () => {
    await pipeline.create()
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
    await call('PUT', 'lines/config', pipeline.sink)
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
