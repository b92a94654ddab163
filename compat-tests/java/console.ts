import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { randomBytes, randomUUID } from 'node:crypto'
import { readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import kafkajs from 'kafkajs'
import { check, print } from '../runner/check.ts'
import { Command, type CommandOptions, run } from '../runner/command.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { canBeKilled } from '../servers/server.ts'
import { startServer } from '../servers/start-server.ts'
import { until } from '../servers/until.ts'
import { javaTool, type Tool } from './java-tool.ts'
import { archiveClasses } from './kafka-java.ts'

// kafkajs is a CommonJS module, so its values are members of the default export.
const { Kafka, logLevel } = kafkajs

const server = await startServer({ 'log.cleaner.backoff.ms': '500' })
const withServer = ['--bootstrap-server', server.address]
await archiveClasses(server.address)

/** Returns the output of a tool. Throws if its exit code is not 0. */
async function bare(tool: Tool, parameters: readonly string[], options?: CommandOptions) {
  const { stdout } = await run('java', javaTool(tool, parameters), options)
  return stdout.toString()
}

/**
 * Fails if kafka-dump-log finds a wrong entry in these indexes, which it tells on standard error.
 * `batches` is its output for their segments. The tool takes a batch's time from its records, so it
 * finds none for a batch that compaction has emptied.
 */
async function expectRightIndexes(paths: readonly string[], batches: string): Promise<void> {
  const { stderr } = await run('java', javaTool('kafka-dump-log', ['--files', paths.join(',')]))
  const ofEmptyBatches = [...batches.matchAll(/ count: 0 .* CreateTime: (\d+)/g)].map(
    ([, time]) => `Index timestamp: ${time}, log timestamp: -1`,
  )
  const entries = stderr.match(/Index(ed)? (offset|timestamp): .*/g) ?? []
  const wrong = entries.filter((entry) => !ofEmptyBatches.includes(entry))
  deepEqual(wrong, [])
}

const call = (tool: Tool, parameters: readonly string[], options?: CommandOptions) =>
  bare(tool, [...withServer, ...parameters], options)

/** Returns the output of a tool that is expected to fail. */
async function refusal(tool: Tool, parameters: readonly string[]): Promise<string> {
  const command = new Command('java', javaTool(tool, [...withServer, ...parameters]))
  const { stdout, stderr } = await command.finish()
  return stdout.toString() + stderr
}

const fresh = (what: string) => `${what}-${randomUUID().slice(0, 8)}`
const lines = (text: string) => text.split('\n').filter((line) => line !== '')
const numbered = (count: number) => Array.from({ length: count }, (_, index) => `value-${index}`)

async function createTopic(partitions = 1, ...more: string[]): Promise<string> {
  const topic = fresh('console')
  const size = ['--partitions', String(partitions), '--replication-factor', '1']
  const printed = await call('kafka-topics', ['--create', '--topic', topic, ...size, ...more])
  match(printed, new RegExp(`Created topic ${topic}`))
  return topic
}

const produce = (topic: string, input: string, ...more: string[]) =>
  call('kafka-console-producer', ['--topic', topic, ...more], { input })

async function consume(topic: string, count: number, ...more: string[]): Promise<string[]> {
  const limits = ['--max-messages', String(count), '--timeout-ms', '60000']
  return lines(await call('kafka-console-consumer', ['--topic', topic, ...limits, ...more]))
}
const fromBeginning = '--from-beginning'

print({ client: 'Java console tools', version: kafkaVersion })

await check('metadata', 'kafka-broker-api-versions lists the versions of every API', async () => {
  const printed = await call('kafka-broker-api-versions', [])
  match(printed, new RegExp(`^${server.address.replaceAll('.', '\\.')} \\(id: \\d+`, 'm'))
  match(printed, /Produce\(0\): 0 to 1\d \[usable: 1\d\]/)
  match(printed, /Fetch\(1\): [04] to 1\d \[usable: 1\d\]/)
  match(printed, /Metadata\(3\): 0 to 13 \[usable: 13\]/)
  match(printed, /DescribeTopicPartitions\(75\): 0 \[usable: 0\]/)
})

await check('metadata', 'kafka-cluster prints cluster id and endpoints', async () => {
  match(await bare('kafka-cluster', ['cluster-id', ...withServer]), /Cluster ID: [A-Za-z0-9_-]{22}/)
  const port = server.address.split(':')[1]!
  match(await bare('kafka-cluster', ['list-endpoints', ...withServer]), new RegExp(`\\b${port}\\b`))
})

await check('admin', 'kafka-topics --create, --list, --describe', async () => {
  const topic = await createTopic(3, '--config', 'retention.ms=100000')
  ok(lines(await call('kafka-topics', ['--list'])).includes(topic))
  const described = await call('kafka-topics', ['--describe', '--topic', topic])
  match(described, /TopicId: [A-Za-z0-9_-]{22}\s+PartitionCount: 3\s+ReplicationFactor: 1/)
  match(described, /Configs: .*retention\.ms=100000/)
  match(described, /Partition: 2\s+Leader: \d+\s+Replicas: \d+\s+Isr: \d+/)
  const troubled = await call('kafka-topics', ['--describe', '--under-replicated-partitions'])
  equal(troubled.trim(), '')
})

await check('admin', 'kafka-topics --create of an existing topic is refused', async () => {
  const topic = await createTopic()
  match(await refusal('kafka-topics', ['--create', '--topic', topic]), /TopicExistsException/)
  await call('kafka-topics', ['--create', '--if-not-exists', '--topic', topic])
})

await check('admin', 'kafka-topics --alter adds partitions, --delete', async () => {
  const topic = await createTopic(1)
  await call('kafka-topics', ['--alter', '--topic', topic, '--partitions', '4'])
  match(await call('kafka-topics', ['--describe', '--topic', topic]), /PartitionCount: 4/)
  await call('kafka-topics', ['--delete', '--topic', topic])
  ok(!lines(await call('kafka-topics', ['--list'])).includes(topic))
})

await check('produce', 'console producer and consumer pass lines through', async () => {
  const topic = await createTopic()
  await produce(topic, `${numbered(500).join('\n')}\n`)
  deepEqual(await consume(topic, 500, fromBeginning), numbered(500))
})

await check('produce', 'keys, headers, null values, partition and offset', async () => {
  const topic = await createTopic()
  const parse = ['parse.key=true', 'key.separator=;', 'parse.headers=true', 'null.marker=NULL']
  await produce(
    topic,
    'a:1,b:two\tkey;value\na:3\tkey;NULL\n',
    ...parse.flatMap((property) => ['--reader-property', property]),
  )
  const show = ['key', 'headers', 'partition', 'offset'].map((what) => `print.${what}=true`)
  const printed = await consume(
    topic,
    2,
    fromBeginning,
    ...show.flatMap((property) => ['--formatter-property', property]),
  )
  deepEqual(printed, [
    'Partition:0\tOffset:0\ta:1,b:two\tkey\tvalue',
    'Partition:0\tOffset:1\ta:3\tkey\tnull',
  ])
})

for (const codec of ['gzip', 'snappy', 'lz4', 'zstd']) {
  await check('compression', `console producer with ${codec}`, async () => {
    const topic = await createTopic()
    await produce(topic, `${numbered(300).join('\n')}\n`, '--compression-codec', codec)
    deepEqual(await consume(topic, 300, fromBeginning), numbered(300))
  })
}

await check('produce', 'kafka-producer-perf-test and kafka-consumer-perf-test', async () => {
  const topic = await createTopic(3)
  const load = ['--num-records', '50000', '--record-size', '200', '--throughput', '-1']
  const printed = await bare('kafka-producer-perf-test', [
    ...['--topic', topic, ...load],
    ...['--command-property', `bootstrap.servers=${server.address}`, 'acks=all'],
  ])
  match(printed, /50000 records sent/)
  const consumed = await call('kafka-consumer-perf-test', [
    ...['--topic', topic, '--num-records', '50000', '--timeout', '60000'],
  ])
  const count = Number(lines(consumed).at(-1)?.split(',')[4])
  ok(count >= 50_000, `consumed ${count}`)
})

await check('idempotence', 'kafka-verifiable-producer gets all acknowledgements', async () => {
  const topic = await createTopic(2)
  const printed = await call('kafka-verifiable-producer', [
    ...['--topic', topic, '--max-messages', '2000', '--acks', '-1'],
  ])
  match(printed, /"acked":2000/)
})

await check(
  'offsets',
  'kafka-get-offsets: earliest, latest, by time, newest timestamp',
  async () => {
    const topic = await createTopic(2)
    await produce(topic, 'a\nb\nc\n')
    const total = async (time: string) =>
      lines(await call('kafka-get-offsets', ['--topic', topic, '--time', time]))
        .map((line) => Number(line.split(':')[2]))
        .reduce((sum, offset) => sum + offset, 0)
    equal(await total('latest'), 3)
    equal(await total('earliest'), 0)
    equal(await total('1'), 0)
    ok((await total('max-timestamp')) >= 0)
  },
)

await check('admin', 'kafka-delete-records moves the log start', async () => {
  const topic = await createTopic()
  await produce(topic, `${numbered(10).join('\n')}\n`)
  const request = { version: 1, partitions: [{ topic, partition: 0, offset: 4 }] }
  const file = join(process.env['TMPDIR'] ?? '/tmp', `${fresh('delete-records')}.json`)
  writeFileSync(file, JSON.stringify(request))
  const printed = await call('kafka-delete-records', ['--offset-json-file', file])
  match(printed, new RegExp(`partition: ${topic}-0\\s+low_watermark: 4`))
  deepEqual(await consume(topic, 6, fromBeginning), numbered(10).slice(4))
})

await check('admin', 'kafka-configs changes and describes a topic', async () => {
  const topic = await createTopic()
  const entity = ['--entity-type', 'topics', '--entity-name', topic]
  const describe = (...more: string[]) => call('kafka-configs', ['--describe', ...entity, ...more])
  const alter = (...change: string[]) => call('kafka-configs', ['--alter', ...entity, ...change])
  await alter('--add-config', 'retention.ms=123000,cleanup.policy=[compact,delete]')
  const changed = await describe()
  match(changed, /retention\.ms=123000 sensitive=false synonyms=\{DYNAMIC_TOPIC_CONFIG:retention/)
  match(changed, /cleanup\.policy=compact,delete/)
  await alter('--delete-config', 'retention.ms')
  ok(!/retention\.ms=123000/.test(await describe()))
  match(await describe('--all'), /segment\.bytes=1073741824/)
  match(
    await refusal('kafka-configs', ['--alter', ...entity, '--add-config', 'retention.ms=soon']),
    /InvalidConfigurationException/,
  )
})

await check('admin', 'kafka-configs changes and describes the broker', async () => {
  const everyBroker = ['--entity-type', 'brokers', '--entity-default']
  await call('kafka-configs', [
    '--alter',
    ...everyBroker,
    '--add-config',
    'log.retention.ms=99000000',
  ])
  match(await call('kafka-configs', ['--describe', ...everyBroker]), /log\.retention\.ms=99000000/)
  const topic = await createTopic()
  const ofTopic = ['--entity-type', 'topics', '--entity-name', topic, '--all']
  const described = await call('kafka-configs', ['--describe', ...ofTopic])
  match(described, /retention\.ms=99000000 .*DYNAMIC_DEFAULT_BROKER_CONFIG:log\.retention\.ms/)
  await call('kafka-configs', ['--alter', ...everyBroker, '--delete-config', 'log.retention.ms'])
})

await check('admin', 'kafka-configs sets quotas, which throttle the Java producer', async () => {
  const clientId = fresh('perf')
  const entity = ['--entity-type', 'users', '--entity-default']
  const ofClient = [...entity, '--entity-type', 'clients', '--entity-name', clientId]
  const configs = (...parameters: string[]) => call('kafka-configs', parameters)
  await configs('--alter', ...ofClient, '--add-config', 'producer_byte_rate=20000')
  match(
    await configs('--describe', ...ofClient),
    new RegExp(`default user-principal, client-id '${clientId}' are producer_byte_rate=20000`),
  )
  const address = ['--entity-type', 'ips', '--entity-name', '127.0.0.9']
  await configs('--alter', ...address, '--add-config', 'connection_creation_rate=20')
  match(await configs('--describe', ...address), /'127.0.0.9' are connection_creation_rate=20/)
  const topic = await createTopic()
  const load = ['--num-records', '30', '--record-size', '10000', '--throughput', '-1']
  const settings = [`bootstrap.servers=${server.address}`, `client.id=${clientId}`, 'acks=1']
  const printed = await bare('kafka-producer-perf-test', [
    ...['--topic', topic, ...load, '--print-metrics', '--producer-props', ...settings],
  ])
  const throttled = /produce-throttle-time-max:\{[^}]*\}\s*:\s*([\d.]+)/.exec(printed)
  ok(Number(throttled?.[1]) > 1_000, printed)
  await configs('--alter', ...ofClient, '--delete-config', 'producer_byte_rate')
  equal((await configs('--describe', ...ofClient)).trim(), '')
})

await check('admin', 'kafka-log-dirs prints the size of partitions', async () => {
  const topic = await createTopic(2)
  await produce(topic, `${numbered(100).join('\n')}\n`)
  const printed = await call('kafka-log-dirs', ['--describe', '--topic-list', topic])
  const json: {
    brokers: {
      logDirs: { error: string | null; partitions: { partition: string; size: number }[] }[]
    }[]
  } = JSON.parse(lines(printed).find((line) => line.startsWith('{')) ?? '')
  const [directory] = json.brokers[0]!.logDirs
  equal(directory?.error, null)
  deepEqual(directory?.partitions.map(({ partition }) => partition).sort(), [
    `${topic}-0`,
    `${topic}-1`,
  ])
  ok(directory!.partitions.some(({ size }) => size > 1_000))
})

await check('admin', 'kafka-reassign-partitions --list without reassignments', async () => {
  match(await call('kafka-reassign-partitions', ['--list']), /No partition reassignments found/)
})

await check('groups', 'kafka-consumer-groups --describe: members, state and lag', async () => {
  const topic = await createTopic(2)
  const group = fresh('group')
  await produce(topic, 'a\nb\nc\n')
  const consumer = new Command(
    'java',
    javaTool('kafka-console-consumer', [
      ...[...withServer, '--topic', topic, fromBeginning, '--group', group],
      ...['--command-property', 'auto.commit.interval.ms=200'],
      ...['--command-property', 'client.id=otter'],
    ]),
  )
  try {
    await until('three lines', () => lines(consumer.printed).length === 3)
    const described = await until('the commit is visible', async () => {
      const printed = await call('kafka-consumer-groups', ['--describe', '--group', group])
      return /\b([1-3])\s+\1\s+0\s+otter/.test(printed) ? printed : undefined
    })
    match(described, new RegExp(`${group}\\s+${topic}\\s+[01]`))
    const members = ['--describe', '--group', group, '--members', '--verbose']
    match(await call('kafka-consumer-groups', members), /otter.*\/127\.0\.0\.1/)
    const state = ['--describe', '--group', group, '--state']
    match(await call('kafka-consumer-groups', state), /Stable\s+1/)
    ok(lines(await call('kafka-consumer-groups', ['--list'])).includes(group))
    match(await call('kafka-groups', ['--list']), new RegExp(`${group}\\s+Classic\\s+consumer`))
  } finally {
    await consumer.end()
  }
})

await check('offsets', 'kafka-consumer-groups --reset-offsets with each option', async () => {
  const topic = await createTopic()
  const group = fresh('group')
  await produce(topic, `${numbered(10).join('\n')}\n`)
  deepEqual(await consume(topic, 10, fromBeginning, '--group', group), numbered(10))
  const reset = async (...how: string[]) => {
    const scope = ['--reset-offsets', '--group', group, '--topic', topic]
    const printed = await call('kafka-consumer-groups', [...scope, ...how, '--execute'])
    return Number(/\s(\d+)\s*$/.exec(printed)?.[1])
  }
  equal(await reset('--to-earliest'), 0)
  equal(await reset('--to-offset', '7'), 7)
  equal(await reset('--shift-by', '-2'), 5)
  equal(await reset('--to-latest'), 10)
  equal(await reset('--to-datetime', '2001-01-01T00:00:00.000'), 0)
  equal(await reset('--to-offset', '8'), 8)
  deepEqual(await consume(topic, 2, '--group', group), ['value-8', 'value-9'])
})

await check('offsets', 'kafka-consumer-groups --delete-offsets and --delete', async () => {
  const topic = await createTopic()
  const group = fresh('group')
  await produce(topic, 'a\n')
  await consume(topic, 1, fromBeginning, '--group', group)
  const ofGroup = ['--group', group]
  match(
    await call('kafka-consumer-groups', ['--delete-offsets', ...ofGroup, '--topic', topic]),
    /Successful/,
  )
  match(await call('kafka-consumer-groups', ['--delete', ...ofGroup]), /successful/)
  ok(!lines(await call('kafka-consumer-groups', ['--list'])).includes(group))
})

await check('groups', 'kafka-console-share-consumer and kafka-share-groups', async () => {
  const topic = await createTopic()
  const group = fresh('share')
  await produce(topic, 'a\nb\nc\n')
  const entity = ['--entity-type', 'groups', '--entity-name', group]
  const fromStart = ['--alter', '--add-config', 'share.auto.offset.reset=earliest']
  await call('kafka-configs', [...entity, ...fromStart])
  const limits = ['--max-messages', '3', '--timeout-ms', '60000']
  const names = ['--topic', topic, '--group', group]
  const printed = await call('kafka-console-share-consumer', [...names, ...limits])
  deepEqual(lines(printed), ['a', 'b', 'c'])
  const described = ['--describe', '--group', group]
  match(await call('kafka-share-groups', described), new RegExp(`${topic}\\s+0\\s+\\d\\s+0`))
  match(await call('kafka-share-groups', ['--list', '--state']), new RegExp(`${group}\\s+Empty`))
  const toStart = ['--reset-offsets', '--group', group, '--topic', topic, '--to-earliest']
  await call('kafka-share-groups', [...toStart, '--execute'])
  match(await call('kafka-share-groups', described), new RegExp(`${topic}\\s+0\\s+0\\s+3`))
  await call('kafka-share-groups', ['--delete', '--group', group])
  ok(!(await call('kafka-share-groups', ['--list'])).includes(group))
})

await check('groups', 'kafka-console-consumer formats __consumer_offsets', async () => {
  const topic = await createTopic()
  const group = fresh('group')
  await produce(topic, 'a\n')
  await consume(topic, 1, fromBeginning, '--group', group)
  const internal = new Command(
    'java',
    javaTool('kafka-console-consumer', [
      ...[...withServer, '--topic', '__consumer_offsets', fromBeginning],
      ...['--formatter', 'org.apache.kafka.tools.consumer.OffsetsMessageFormatter'],
    ]),
  )
  try {
    await until('the commit of the group', () =>
      lines(internal.printed).some(
        (line) => line.includes(`"${group}"`) && line.includes(`"${topic}"`),
      ),
    )
  } finally {
    await internal.end()
  }
})

/**
 * Runs three transactions: committed, aborted, committed. The last one starts when the abort is in
 * the log.
 */
async function transact(topic: string, transactionalId: string): Promise<void> {
  const kafka = new Kafka({ brokers: [server.address], logLevel: logLevel.NOTHING })
  const producer = kafka.producer({ transactionalId, idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  for (const end of ['commit', 'abort', 'commit'] as const) {
    const transaction = await producer.transaction()
    await transaction.send({ topic, messages: [{ value: end }] })
    await transaction[end]()
  }
  await producer.disconnect()
}

await check('transactions', 'kafka-transactions lists, describes, finds and aborts', async () => {
  const topic = await createTopic()
  const transactionalId = fresh('id')
  const kafka = new Kafka({ brokers: [server.address], logLevel: logLevel.NOTHING })
  const producer = kafka.producer({ transactionalId, idempotent: true, maxInFlightRequests: 1 })
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({ topic, messages: [{ value: 'open' }] })
  match(await call('kafka-transactions', ['list']), new RegExp(`${transactionalId}\\s.*Ongoing`))
  const described = await call('kafka-transactions', [
    'describe',
    '--transactional-id',
    transactionalId,
  ])
  match(described, new RegExp(`Ongoing.*${topic}-0`))
  const place = ['--topic', topic, '--partition', '0']
  match(await call('kafka-transactions', ['describe-producers', ...place]), /\b0\s*$/m)
  await call('kafka-transactions', ['abort', ...place, '--start-offset', '0'])
  const after = await call('kafka-transactions', ['describe-producers', ...place])
  match(after, /None\s*$/m)
  await producer.disconnect()
})

if (canBeKilled()) {
  await check('restart', 'kafka-dump-log reads the files of the broker', async () => {
    const topic = await createTopic(
      1,
      '--config',
      'segment.bytes=1048576',
      '--config',
      'index.interval.bytes=100',
    )
    const value = 'x'.repeat(1_000)
    await produce(topic, `${Array.from({ length: 2_500 }, (_, n) => `${n}${value}`).join('\n')}\n`)
    await produce(topic, `${numbered(100).join('\n')}\n`, '--compression-codec', 'lz4')
    await server.stop()
    const folder = join(server.dataDirectory!, `${topic}-0`)
    const files = readdirSync(folder).sort()
    const logs = files.filter((name) => name.endsWith('.log'))
    ok(logs.length >= 2, `only ${logs.length} segments`)
    const names = logs.map((name) => join(folder, name)).join(',')
    const records = await bare('kafka-dump-log', [
      '--deep-iteration',
      '--print-data-log',
      '--files',
      names,
    ])
    equal(records.match(/^\| offset: \d+/gm)?.length, 2_600)
    match(records, /compresscodec: lz4/)
    ok(!/isvalid: false/.test(records))
    // `ottla kafka-dump-log` prints the same for every file.
    const all = files.filter((name) => /^\d{20}\./.test(name)).map((name) => join(folder, name))
    const options = ['--print-data-log', '--files', all.join(',')]
    const own = await run(process.execPath, [ottlaMain, 'kafka-dump-log', ...options])
    equal(own.stdout.toString(), await bare('kafka-dump-log', options))
    for (const kind of ['.index', '.timeindex']) {
      const indexes = files.filter((name) => name.endsWith(kind)).map((name) => join(folder, name))
      await expectRightIndexes(indexes, records)
      const check = await bare('kafka-dump-log', [
        '--index-sanity-check',
        '--files',
        indexes.join(','),
      ])
      match(check, /passed sanity check/)
    }
    await server.start()
  })
  await check('restart', 'kafka-dump-log reads compacted segments', async () => {
    const topic = await createTopic(
      1,
      ...['--config', 'cleanup.policy=compact', '--config', 'segment.bytes=1048576'],
      ...['--config', 'min.cleanable.dirty.ratio=0.01', '--config', 'delete.retention.ms=0'],
      ...['--config', 'file.delete.delay.ms=0', '--config', 'index.interval.bytes=100'],
    )
    const folder = join(server.dataDirectory!, `${topic}-0`)
    const segments = () => readdirSync(folder).filter((name) => name.endsWith('.log'))
    const keyed = ['--reader-property', 'parse.key=true', '--reader-property', 'key.separator=;']
    const lastOf = new Map<string, string>()
    for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
      const written = Array.from({ length: 3_000 }, (_, n) => {
        const noise = randomBytes(250).toString('hex')
        const line: [string, string] = [`key-${(n * 7) % 100}`, `${codec}-${n}-${noise}`]
        lastOf.set(...line)
        return line.join(';')
      })
      const input = `${written.join('\n')}\n`
      await produce(topic, input, '--compression-codec', codec, ...keyed)
    }
    await produce(topic, 'key-0;NULL\n', '--reader-property', 'null.marker=NULL', ...keyed)
    // Compaction may delete a file while the sizes are added up.
    const sizeOf = (name: string) =>
      statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0
    const bytes = () => segments().reduce((sum, name) => sum + sizeOf(name), 0)
    // Compaction leaves the active segment unchanged, and a hundred records in the others.
    await until('most of it is gone', () => bytes() < 1_500_000)
    await server.stop()
    const names = segments().map((name) => join(folder, name))
    const dumped = await bare('kafka-dump-log', [
      ...['--deep-iteration', '--print-data-log', '--files', names.join(',')],
    ])
    ok(!/isvalid: false/.test(dumped))
    const records = [...dumped.matchAll(/^\| offset: (\d+) .* key: (\S+) payload: (\S+)/gm)]
    const offsets = records.map(([, offset]) => Number(offset))
    deepEqual(
      offsets,
      [...offsets].sort((a, b) => a - b),
    )
    const found = new Map(records.map(([, , key, value]) => [key!, value!]))
    lastOf.delete('key-0')
    for (const [key, value] of lastOf) equal(found.get(key), value)
    const indexes = readdirSync(folder).filter((name) => /\.(time)?index$/.test(name))
    const paths = indexes.map((name) => join(folder, name))
    await expectRightIndexes(paths, dumped)
    await server.start()
    const consumed = await consume(topic, lastOf.size, fromBeginning)
    ok(consumed.length >= lastOf.size)
  })
  await check('restart', 'kafka-dump-log decodes the transactions topic', async () => {
    const topic = await createTopic()
    const transactionalId = fresh('id')
    await transact(topic, transactionalId)
    // A stop may write no indexes for a log of up to 16 KiB.
    await produce(topic, `${'x'.repeat(20_000)}\n`)
    await server.stop()
    const partitions = readdirSync(server.dataDirectory!).filter((name) =>
      name.startsWith('__transaction_state-'),
    )
    const logs = partitions.flatMap((partition) =>
      readdirSync(join(server.dataDirectory!, partition))
        .filter((name) => name.endsWith('.log'))
        .map((name) => join(server.dataDirectory!, partition, name)),
    )
    const parameters = ['--transaction-log-decoder', '--files', logs.join(',')]
    const dumped = await bare('kafka-dump-log', parameters)
    const own = lines(dumped).filter((line) =>
      line.includes(`"transactionalId":"${transactionalId}"`),
    )
    ok(own.length >= 4, dumped)
    match(own.join('\n'), new RegExp(`"topic":"${topic}","partitionIds":\\[0\\]`))
    const folder = join(server.dataDirectory!, `${topic}-0`)
    const index = readdirSync(folder).find((name) => name.endsWith('.txnindex'))
    const aborted = await bare('kafka-dump-log', ['--files', join(folder, index!)])
    match(aborted, /firstOffset: \d+ lastOffset: \d+ lastStableOffset: \d+/)
    await server.start()
  })
  await check('restart', 'kafka-dump-log decodes the offsets topic', async () => {
    const topic = await createTopic()
    const group = fresh('group')
    await produce(topic, 'a\n')
    await consume(topic, 1, fromBeginning, '--group', group)
    await server.stop()
    const partitions = readdirSync(server.dataDirectory!).filter((name) =>
      name.startsWith('__consumer_offsets-'),
    )
    const logs = partitions.flatMap((partition) =>
      readdirSync(join(server.dataDirectory!, partition))
        .filter((name) => name.endsWith('.log'))
        .map((name) => join(server.dataDirectory!, partition, name)),
    )
    const dumped = await bare('kafka-dump-log', ['--offsets-decoder', '--files', logs.join(',')])
    match(dumped, new RegExp(`"group":"${group}","topic":"${topic}","partition":0`))
    await server.start()
  })
}

await server.dispose()
