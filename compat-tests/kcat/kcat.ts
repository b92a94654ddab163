import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import { check, print } from '../runner/check.ts'
import { Command, type CommandOptions, run } from '../runner/command.ts'
import { kcat, requireProgram } from '../runner/toolchains.ts'
import { accessProfile } from '../servers/nodes.ts'
import { canBeKilled } from '../servers/server.ts'
import { startServer } from '../servers/start-server.ts'
import { until } from '../servers/until.ts'

/** kcat with the librdkafka of the distribution. */
const program = kcat()
const server = await startServer()
const admin = new Kafka({
  brokers: [server.address],
  logLevel: logLevel.NOTHING,
  retry: { initialRetryTime: 100, maxRetryTime: 1_000, retries: 100 },
  ...accessProfile()?.kafkajs,
}).admin()
await admin.connect()

/** -m: seconds that kcat waits for metadata and offsets; its default is 5. */
const broker = ['-b', server.address, '-m', '60']
const cat = (parameters: readonly string[], options?: CommandOptions) =>
  run(program, [...broker, ...parameters], options)
const fresh = (what: string) => `${what}-${randomUUID().slice(0, 8)}`
const lines = (text: Buffer | string) => text.toString().split('\n').slice(0, -1)

async function createTopic(partitions = 1): Promise<string> {
  const topic = fresh('kcat')
  // Retention would delete records with old timestamps 30 seconds after a broker's start.
  const configEntries = [{ name: 'retention.ms', value: '-1' }]
  await admin.createTopics({
    topics: [{ topic, numPartitions: partitions, configEntries }],
    waitForLeaders: true,
    timeout: 60_000,
  })
  return topic
}

const produce = (topic: string, input: string, ...more: string[]) =>
  cat(['-P', '-t', topic, ...more], { input })
const consume = async (topic: string, ...more: string[]) =>
  lines((await cat(['-C', '-t', topic, '-e', '-q', '-o', 'beginning', ...more])).stdout)

/** Real input: the package listing, without empty lines, which kcat drops. */
const listing = Buffer.from(
  execFileSync(requireProgram('apt-cache'), ['dumpavail'], {
    encoding: 'utf8',
    maxBuffer: 1e9,
  }).replaceAll(/\n\n+/g, '\n'),
)
/**
 * -E: continue while the broker is down. A short queue distributes the input over many batches, so
 * that a kill hits some of them.
 */
const goOn = [
  '-E',
  '-X',
  'queue.buffering.max.messages=20000',
  '-X',
  'reconnect.backoff.max.ms=500',
]
const lineCount = 600_000

/** Pipes input to kcat as fast as it reads. */
const pipe = (topic: string, input: Buffer, ...more: string[]) =>
  cat(['-P', '-t', topic, ...more], { input, deadlineMs: 300_000 })

async function comesBack(topic: string, input: Buffer): Promise<void> {
  const { stdout } = await cat(['-C', '-t', topic, '-e', '-q', '-o', 'beginning'])
  equal(stdout.length, input.length)
  ok(stdout.equals(input), 'what came back differs from what was sent')
}

async function highWatermark(topic: string): Promise<number> {
  try {
    const [offsets] = await admin.fetchTopicOffsets(topic)
    return Number(offsets?.high)
  } catch (error) {
    // A broker that has just started may not lead the partition yet.
    if (error instanceof Error && 'retriable' in error && error.retriable === true) return -1
    throw error
  }
}

/** Kills and restarts the broker after every hundred thousand records. */
async function killInTheMiddle(topic: string, times: number): Promise<void> {
  for (let kill = 1; kill <= times; kill += 1) {
    await until('a good part is written', async () => (await highWatermark(topic)) > kill * 100_000)
    await server.kill()
    await server.start()
  }
}

const version = /librdkafka (\S+)/.exec(execFileSync(program, ['-V'], { encoding: 'utf8' }))?.[1]
print({ client: 'kcat', version: `1.7.1 (librdkafka ${version?.replace(/[^\d.]/g, '')})` })

await check('metadata', '-L lists broker, controller, topic and partitions', async () => {
  const topic = await createTopic(3)
  const { stdout } = await cat(['-L'])
  const listing = stdout.toString()
  match(listing, new RegExp(`broker \\d+ at ${server.address.replaceAll('.', '\\.')}`))
  match(listing, /broker \d+ at \S+ \(controller\)/)
  match(listing, new RegExp(`topic "${topic}" with 3 partitions`))
  match(listing, /partition 2, leader \d+, replicas: \d+, isrs: \d+/)
})

await check('metadata', '-L -J -t shows one topic as JSON', async () => {
  const topic = await createTopic(2)
  const { stdout } = await cat(['-L', '-J', '-t', topic])
  const metadata: unknown = JSON.parse(stdout.toString())
  ok(typeof metadata === 'object' && metadata !== null && 'topics' in metadata)
  const expected = { topic, partitions: 2 }
  ok(Array.isArray(metadata.topics))
  const found = metadata.topics.map((entry: { topic: string; partitions: unknown[] }) => ({
    topic: entry.topic,
    partitions: entry.partitions.length,
  }))
  deepEqual(found, [expected])
})

await check('produce', 'lines from standard input become records in order', async () => {
  const topic = await createTopic()
  await produce(topic, 'one\ntwo\nthree\n')
  deepEqual(await consume(topic), ['one', 'two', 'three'])
})

await check('produce', 'an unknown topic is created by producing to it', async () => {
  const topic = fresh('automatic')
  await produce(topic, 'first\n')
  deepEqual(await consume(topic), ['first'])
})

await check('produce', 'keys, headers and null values', async () => {
  const topic = await createTopic()
  await produce(topic, 'k1:v1\nk2:\n', '-K:', '-Z', '-H', 'a=1', '-H', 'b=two')
  const format = ['-f', '%k|%s|%S|%h\n']
  deepEqual(await consume(topic, ...format), ['k1|v1|2|a=1,b=two', 'k2||-1|a=1,b=two'])
})

await check('produce', 'a chosen partition', async () => {
  const topic = await createTopic(3)
  await produce(topic, 'here\n', '-p', '2')
  deepEqual(await consume(topic, '-f', '%p %o %s\n'), ['2 0 here'])
})

for (const acks of ['0', '1', 'all']) {
  await check('produce', `acks=${acks}`, async () => {
    const topic = await createTopic()
    await produce(topic, 'a\nb\nc\n', '-X', `acks=${acks}`)
    await until('three records', async () => {
      const [offsets] = await admin.fetchTopicOffsets(topic)
      return offsets?.high === '3'
    })
    deepEqual(await consume(topic), ['a', 'b', 'c'])
  })
}

await check('produce', 'a file as one message of nearly a megabyte', async () => {
  const topic = await createTopic()
  const folder = mkdtempSync(join(tmpdir(), 'kcat-'))
  const file = join(folder, 'message')
  const content = 'x'.repeat(990_000)
  writeFileSync(file, content)
  try {
    await cat(['-P', '-t', topic, file])
  } finally {
    rmSync(folder, { recursive: true })
  }
  const { stdout } = await cat(['-C', '-t', topic, '-e', '-q', '-f', '%s'])
  equal(stdout.toString(), content)
})

for (const codec of ['gzip', 'snappy', 'lz4', 'zstd']) {
  await check('compression', codec, async () => {
    const topic = await createTopic()
    const sent = Array.from({ length: 5_000 }, (_, index) => `${index} the otter swims`)
    const { stderr } = await produce(topic, `${sent.join('\n')}\n`, '-z', codec)
    // If the advertised versions lack the codec, librdkafka prints this and sends uncompressed.
    ok(!/not supported by broker/i.test(stderr), stderr)
    deepEqual(await consume(topic), sent)
  })
}

/** Kafka dropped these protocol versions in 4.0. At that time, SASL meant Kerberos only. */
if (server.kind === 'ottla' && accessProfile()?.protocol !== 'SASL_SSL') {
  for (const release of ['0.8.2', '0.9.0.1']) {
    const old = ['-X', 'api.version.request=false', '-X', `broker.version.fallback=${release}`]
    for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
      await check(
        'compression',
        `${codec}: to and from a client for Kafka ${release}`,
        async () => {
          const sent = Array.from({ length: 5_000 }, (_, index) => `${index} the otter swims`)
          const input = `${sent.join('\n')}\n`
          const [ofNew, ofOld] = [await createTopic(), await createTopic()]
          await produce(ofNew, input, '-z', codec)
          deepEqual(await consume(ofNew, ...old), sent)
          // Clients of that time do not support zstd.
          await produce(ofOld, input, '-z', codec === 'zstd' ? 'gzip' : codec, ...old)
          deepEqual(await consume(ofOld, ...old), sent)
          deepEqual(await consume(ofOld), sent)
        },
      )
    }
  }
}

await check('idempotence', 'an idempotent producer starts and writes in order', async () => {
  const topic = await createTopic()
  const sent = Array.from({ length: 20_000 }, (_, index) => String(index))
  await produce(topic, `${sent.join('\n')}\n`, '-X', 'enable.idempotence=true')
  deepEqual(await consume(topic), sent)
})

await check('consume', 'from an offset, from the tail, and a count', async () => {
  const topic = await createTopic()
  await produce(topic, '0\n1\n2\n3\n4\n5\n')
  const from = async (...options: string[]) =>
    lines((await cat(['-C', '-t', topic, '-p', '0', '-e', '-q', ...options])).stdout)
  deepEqual(await from('-o', '4'), ['4', '5'])
  deepEqual(await from('-o', '-2'), ['4', '5'])
  deepEqual(await from('-o', 'beginning', '-c', '2'), ['0', '1'])
  deepEqual(await from('-o', 'end'), [])
})

await check('consume', 'topic, partition, offset, key and timestamp in a format', async () => {
  const topic = await createTopic()
  const before = Date.now()
  await produce(topic, 'key:value\n', '-K:')
  const [line] = await consume(topic, '-f', '%t %p %o %k %s %T\n')
  const [, timestamp] = /^(?:\S+ ){5}(\d+)$/.exec(line ?? '') ?? []
  equal(line, `${topic} 0 0 key value ${timestamp}`)
  ok(Number(timestamp) >= before && Number(timestamp) <= Date.now())
})

await check('consume', 'from a time to a time', async () => {
  const topic = await createTopic()
  const producer = new Kafka({
    brokers: [server.address],
    logLevel: logLevel.NOTHING,
    ...accessProfile()?.kafkajs,
  }).producer()
  await producer.connect()
  const messages = [0, 1, 2, 3, 4].map((n) => ({
    value: String(n),
    timestamp: String(1_700_000_000_000 + n),
  }))
  await producer.send({ topic, messages })
  await producer.disconnect()
  const { stdout } = await cat([
    ...['-C', '-t', topic, '-p', '0', '-e', '-q'],
    ...['-o', 's@1700000000001', '-o', 'e@1700000000003'],
  ])
  deepEqual(lines(stdout), ['1', '2'])
})

await check('consume', 'check.crcs finds valid checksums', async () => {
  const topic = await createTopic()
  await produce(topic, 'a\nb\n', '-z', 'lz4')
  deepEqual(await consume(topic, '-X', 'check.crcs=true'), ['a', 'b'])
})

await check('consume', 'a waiting consumer gets a record as soon as it is written', async () => {
  const topic = await createTopic()
  const waiting = new Command(program, [
    ...broker,
    '-C',
    '-t',
    topic,
    '-u',
    '-c',
    '1',
    '-o',
    'beginning',
  ])
  await produce(topic, 'now\n')
  const { stdout } = await waiting.finish()
  equal(stdout.toString(), 'now\n')
})

await check('offsets', '-Q finds offsets by time, beginning and end', async () => {
  const topic = await createTopic()
  await produce(topic, 'a\nb\nc\n')
  const query = async (time: string) =>
    (await cat(['-Q', '-t', `${topic}:0:${time}`])).stdout.toString().trim()
  equal(await query('-2'), `${topic} [0] offset 0`)
  equal(await query('-1'), `${topic} [0] offset 3`)
  equal(await query('1'), `${topic} [0] offset 0`)
})

const groupOptions = [
  ...['-X', 'auto.offset.reset=earliest', '-X', 'session.timeout.ms=20000'],
  ...['-X', 'heartbeat.interval.ms=300', '-u'],
]

await check(
  'groups',
  'a group reads all partitions and commits, and its next member continues there',
  async () => {
    const topic = await createTopic(2)
    const group = fresh('group')
    const first = Array.from({ length: 50 }, (_, index) => `first-${index}`)
    await produce(topic, `${first.join('\n')}\n`)
    const read = async (count: number) =>
      lines((await cat(['-G', group, '-c', String(count), ...groupOptions, topic])).stdout)
    deepEqual((await read(50)).sort(), [...first].sort())
    await produce(topic, 'second\n')
    deepEqual(await read(1), ['second'])
  },
)

for (const strategy of ['range', 'roundrobin', 'cooperative-sticky']) {
  await check('groups', `two members share a topic: ${strategy}`, async () => {
    const topic = await createTopic(4)
    const group = fresh('group')
    const member = () =>
      new Command(program, [
        ...[...broker, '-G', group, ...groupOptions],
        ...['-X', `partition.assignment.strategy=${strategy}`, '-f', '%p %s\n', topic],
      ])
    const members = [member(), member()]
    try {
      await until('two members are stable', async () => {
        const { groups } = await admin.describeGroups([group])
        return groups[0]?.state === 'Stable' && groups[0].members.length === 2
      })
      let round = 0
      await until('both members read', async () => {
        for (const partition of [0, 1, 2, 3]) {
          await produce(topic, `${round}\n`, '-p', String(partition))
        }
        round += 1
        return members.every(({ printed }) => printed !== '')
      })
      await until('everything is read', () => {
        const seen = new Set(members.flatMap(({ printed }) => lines(printed)))
        return seen.size === round * 4
      })
    } finally {
      for (const each of members) await each.end()
    }
  })
}

await check('groups', 'a static member', async () => {
  const topic = await createTopic(2)
  const group = fresh('group')
  await produce(topic, 'a\nb\n')
  const instance = ['-X', 'group.instance.id=otter']
  const read = await cat(['-G', group, '-c', '2', ...groupOptions, ...instance, topic])
  deepEqual(lines(read.stdout).sort(), ['a', 'b'])
  await produce(topic, 'c\n')
  const again = await cat(['-G', group, '-c', '1', ...groupOptions, ...instance, topic])
  deepEqual(lines(again.stdout), ['c'])
})

await check('consume', 'the package listing is returned unchanged', async () => {
  const topic = await createTopic()
  await pipe(topic, listing, '-X', 'acks=all')
  await comesBack(topic, listing)
})

if (canBeKilled()) {
  await check(
    'restart',
    'an idempotent producer transfers the package listing unchanged through two kill -9',
    async () => {
      const topic = await createTopic()
      const producing = pipe(topic, listing, ...goOn, '-X', 'enable.idempotence=true')
      await Promise.all([producing, killInTheMiddle(topic, 2)])
      await comesBack(topic, listing)
    },
  )

  await check('restart', 'numbered lines with acks=all survive kill -9, in order', async () => {
    const topic = await createTopic()
    const numbered = Buffer.from(
      Array.from({ length: lineCount }, (_, index) => `${index} ${'-'.repeat(40)}\n`).join(''),
    )
    const producing = pipe(topic, numbered, ...goOn, '-X', 'acks=all', '-X', 'max.in.flight=1')
    await Promise.all([producing, killInTheMiddle(topic, 1)])
    const { stdout } = await cat(['-C', '-t', topic, '-e', '-q', '-o', 'beginning'])
    let highest = -1
    for (const line of lines(stdout)) {
      const number = Number.parseInt(line, 10)
      ok(number <= highest + 1, `line ${highest + 1} is missing, ${number} comes instead`)
      highest = Math.max(highest, number)
    }
    equal(highest, lineCount - 1)
  })
}

await admin.disconnect()
await server.dispose()
