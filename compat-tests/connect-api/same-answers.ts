// The same requests to Kafka Connect, here on Ottla, and to `ottla connect`, here on Apache Kafka.
import { deepEqual, match } from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { ottlaMain, startOttla } from '../servers/ottla.ts'
import { startRealKafka } from '../servers/real-kafka.ts'
import { converse, type Exchange } from './conversation.ts'
import { SINK_CLASS, startKafkaConnect } from './kafka-connect.ts'
import { fileSink, produceLines, startWorker } from './worker.ts'

/** Where Ottla answers with another status on purpose. */
const STATUSES: readonly (readonly [request: RegExp, theirs: number, ours: number])[] = [
  // Mistakes of the client.
  [/./, 500, 400],
  [/bad level$/, 404, 400],
  // Not supported.
  [/scope=cluster/, 204, 400],
  // The path names the class.
  [/validate empty$/, 500, 200],
]
/** Of these, only the form of an entry can be the same. */
const LISTS = /^GET \/(connector-plugins|admin\/loggers$)|validate|^PUT \/admin/
const FREE_TEXTS = /^(message|trace|worker_id|version|commit|kafka_cluster_id|level)$/

const folder = mkdtempSync(join(tmpdir(), 'ottla-connect-api-'))
process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
const sink = fileSink(folder)
const theirSink = { ...sink, 'connector.class': SINK_CLASS }
const settings = {
  'group.initial.rebalance.delay.ms': '0',
  'offsets.topic.replication.factor': '1',
  'offsets.topic.num.partitions': '1',
}

print({ client: 'Kafka Connect', version: kafkaVersion })
const ottla = await startOttla(settings)
await produceLines(ottla.address)
const kafkaConnect = await startKafkaConnect(ottla.address, folder)
const theirs = await converse(kafkaConnect.url, theirSink)
await check('admin', 'ottla connector manages a connector of Kafka Connect', checkCommands)
await kafkaConnect.stop()
await ottla.dispose()

const kafka = await startRealKafka(settings)
await produceLines(kafka.address)
const worker = await startWorker(kafka.address)
const ours = await converse(worker.url, sink).finally(worker.stop)
await kafka.dispose()

for (const [at, their] of theirs.entries()) {
  const our = ours[at] ?? their
  await check('admin', our.request, async () => {
    const isMeant = STATUSES.some(
      ([request, ...both]) =>
        request.test(our.request) && `${both}` === `${their.status},${our.status}`,
    )
    if (!isMeant) deepEqual(comparable(our), comparable(their))
  })
}

function comparable({ request, status, type, location, body }: Exchange) {
  const isList = LISTS.test(request) && status < 400
  const plain = JSON.parse(JSON.stringify(body), (key, value) => {
    if (key === 'connector.class' || key === 'task.class') return undefined
    // Kafka Connect adds the tasks a moment later, and keeps the trace of one that restarts.
    if (key === 'tasks' && status === 201) return undefined
    if (key === 'trace' && status === 202) return undefined
    return FREE_TEXTS.test(key) ? typeof value : value
  })
  return {
    status,
    location,
    // Kafka Connect has no content type for a path or a method that it lacks.
    isJson: type === 'application/json' || status >= 400,
    body: isList ? formOf(plain) : plain,
  }
}

function formOf(json: unknown, key = ''): unknown {
  if (/^(errors|recommended_values|dependents)$/.test(key)) return Array.isArray(json)
  if (Array.isArray(json)) return json.slice(0, 1).map((item) => formOf(item))
  if (typeof json !== 'object' || json === null) return key === 'error_count' ? json : 'a value'
  const [first] = Object.values(json)
  // Loggers by their names.
  if (typeof first?.level === 'string') return formOf(first)
  return Object.fromEntries(Object.entries(json).map(([name, it]) => [name, formOf(it, name)]))
}

async function checkCommands(): Promise<void> {
  const file = join(folder, 'lake.json')
  writeFileSync(file, JSON.stringify(theirSink))
  const connector = async (line: string) => {
    const words = [ottlaMain, 'connector', ...line.split(' '), '--service', kafkaConnect.url]
    const { stdout, stderr } = await new Command(process.execPath, words).finish()
    return `${stdout}${stderr}`
  }
  for (const [line, expected] of [
    ['plugins', /^sink +DiscardingSinkConnector$/m],
    [`validate ${file} tasks.max=0`, /is not valid:\n {2}Invalid value 0/],
    [`create ${file} db.password=secret`, /^created lake; it is running/],
    ['list', /^lake +sink +running +127\.0\.0\.1:\d+/m],
    ['describe lake', /db\.password +\[hidden\]/],
    ['update lake --unset db.password', /^updated lake/],
    ['stop lake', /^stopped lake/],
    ['offsets lake', /PARTITION|no offsets/],
    ['resume lake', /^resumed lake; it is running/],
    ['restart lake', /^restarted lake; it is running/],
    ['delete lake', /^deleted lake/],
  ] as const) {
    match(await connector(line), expected)
  }
}
