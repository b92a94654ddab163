import { cpSync, lstatSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { until } from '../../../compat-tests/servers/until.ts'
import type { EmbeddedBroker, EmbeddedKafka } from '../../../src/embed/contract/contract.ts'
import { SERVICES, type Service } from '../../../src/launch/table.ts'
import { filesBelow } from '../../live-folder.ts'
import { kafkaOf, LOGIN } from '../../releases/content.ts'
import { libraryOf, SETTINGS } from '../../releases/deployments.ts'
import { base64, callsOf, DEVICE_KEY, mqttSession } from '../../releases/gateways.ts'
import { lake, storeIn } from '../../releases/keys-and-connectors.ts'
import { built } from '../../unit/cli/process.ts'
import { tool } from '../../unit/cli/tools/tool-run.ts'

// The files of a node that has used every feature, for the tests that damage them.

/** Three batches of one record fill a segment. */
const SMALL = { 'segment.bytes': 1024 }
const PADDING = '.'.repeat(220)

/** Each has one partition. */
export const TOPICS = {
  plain: SMALL,
  /** Its start is moved into its second segment. */
  trimmed: SMALL,
  compacted: { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 0, ...SMALL },
  transactional: SMALL,
  /** Only the bucket has its older segments. Its start is moved too. */
  tiered: { 'remote.storage.enable': true, 'local.retention.bytes': 2000, ...SMALL },
  /** The disk has all that the bucket has. */
  uploaded: { 'remote.storage.enable': true, ...SMALL },
  /** The index of a log of less than 256 KiB is not stored. */
  keyed: { 'ottla.key.index': true, 'segment.bytes': 200_000 },
} as const

export type Topic = keyof typeof TOPICS
export const TOPIC_NAMES = Object.keys(TOPICS) as Topic[]

/** Where DeleteRecords has left the start of `trimmed` and `tiered`. */
export const TRIMMED_TO = 4
export const GROUP = 'billing'
export const SHARE_GROUP = 'packers'
const RECORDS_PER_ROUND = 10

export interface Expected {
  readonly offset: number
  readonly key: string
  readonly value: string
  readonly isAborted: boolean
}

/** Each of these folders has the log directory `data`, and `bucket`. */
export interface Copies {
  /** After a clean stop. */
  readonly stopped: string
  /** As a killed process leaves them, with the write-ahead log. */
  readonly killed: string
}

export interface FullNode extends Copies {
  /** The same node when it had half of the records, and no start was moved. */
  readonly earlier: Copies
  readonly records: Readonly<Record<Topic, readonly Expected[]>>
}

/** The settings with which a node opens one of the copies. */
export function settingsFor(folder: string) {
  return {
    ...SETTINGS,
    'ottla.flush.policy': 'sync',
    'ottla.log.wal.max.bytes': String(2 << 20),
    'ottla.remote.storage.url': `file:${join(folder, 'bucket')}`,
    'ottla.remote.backup.interval.ms': '100',
    'remote.log.manager.task.interval.ms': '20',
    'log.retention.check.interval.ms': '100',
    'log.initial.task.delay.ms': '0',
    'log.segment.delete.delay.ms': '0',
    'log.index.interval.bytes': '100',
  }
}

/** Takes some seconds. Everything is created in `folder`. */
export async function makeFullNode(folder: string): Promise<FullNode> {
  const live = join(folder, 'live')
  const copy = (name: string, attempt = 1): string => {
    // Whether a kill meets the replacement of a file is chance, and the cases must not vary.
    const isPassing = (path: string) => name.endsWith('killed') && path.endsWith('.tmp')
    const filter = (path: string) => !isPassing(path) && !lstatSync(path).isSocket()
    try {
      cpSync(live, join(folder, name), { recursive: true, preserveTimestamps: true, filter })
    } catch (error) {
      // A rename or removal that another thread had begun has ended during the copy.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || attempt === 10) throw error
      rmSync(join(folder, name), { recursive: true })
      return copy(name, attempt + 1)
    }
    return join(folder, name)
  }
  const written = Object.fromEntries(TOPIC_NAMES.map((topic) => [topic, [] as Expected[]]))
  const records = written as Record<Topic, Expected[]>
  const round = async (name: string, work: (broker: EmbeddedBroker) => Promise<void>) => {
    const broker = await libraryOf(built).startBroker({
      ...Object.fromEntries(SERVICES.map(({ option }) => [option, true])),
      storage: { dir: join(live, 'data') },
      topics: Object.entries(TOPICS).map(([name, configs]) => ({ name, partitions: 1, configs })),
      properties: { ...settingsFor(live), 'log.flush.offset.checkpoint.interval.ms': 100 },
    })
    let killed: string
    try {
      await write(broker, records)
      await work(broker)
      await settle(broker, live, records)
      // The broker runs in this thread, so it does nothing meanwhile.
      killed = copy(`${name}-killed`)
    } finally {
      await broker.close()
    }
    return { killed, stopped: copy(`${name}-stopped`) }
  }
  const earlier = await round('earlier', async (broker) => {
    await ask(broker, `user create ${LOGIN.username} -p ${LOGIN.password}`)
    await ask(broker, `acl create --allow ${LOGIN.username} --operation write -t plain`)
    await ask(broker, `quota set -u ${LOGIN.username} producer_byte_rate=1048576`)
    await ask(broker, `group seek ${GROUP} -t plain --to 5`)
    const seek = `--reset-offsets --group ${SHARE_GROUP} --topic plain --to-earliest --execute`
    await ask(broker, `kafka-share-groups ${seek}`)
  })
  const latest = await round('latest', async (broker) => {
    for (const { name } of SERVICES) await USES[name](broker, folder)
    await ask(broker, `group seek ${GROUP} -t plain --to 15`)
    for (const topic of ['trimmed', 'tiered'] as const) {
      await ask(broker, `topic trim ${topic} --partition 0 --before ${TRIMMED_TO}`)
      records[topic].splice(0, TRIMMED_TO)
    }
  })
  return { earlier, records, ...latest }
}

export async function ask({ bootstrapServers }: EmbeddedKafka, line: string): Promise<string> {
  const { code, stdout, stderr } = await tool([...line.split(' '), '-b', bootstrapServers])
  if (code !== 0) throw new Error(`ottla ${line} ended with ${code}: ${stderr}`)
  return stdout
}

/** Each record is a batch. Every second transaction is aborted. */
export async function write(
  broker: EmbeddedKafka,
  records: Record<Topic, Expected[]>,
): Promise<void> {
  const createPartitioner = Partitioners.DefaultPartitioner
  const producer = kafkaOf(broker.brokers).producer({ transactionalId: 'till', createPartitioner })
  await producer.connect()
  for (const topic of TOPIC_NAMES) {
    const list = records[topic]
    for (let count = 0; count < RECORDS_PER_ROUND; count++) {
      const number = (list.at(-1)?.offset ?? -1) + 1
      // Compaction leaves gaps at the start of the log, and at the start and end of segments.
      const key = topic === 'compacted' && number % 4 !== 1 ? 'again' : `key-${number}`
      const value = `${topic} ${number} ${topic === 'keyed' ? PADDING.repeat(200) : PADDING}`
      if (topic !== 'transactional') {
        const [position] = await broker.produce(topic, [{ key, value }])
        list.push({ offset: position!.offset, key, value, isAborted: false })
        continue
      }
      const transaction = await producer.transaction()
      const [sent] = await transaction.send({ topic, messages: [{ key, value }] })
      const isAborted = count % 2 === 0
      await (isAborted ? transaction.abort() : transaction.commit())
      list.push({ offset: Number(sent!.baseOffset), key, value, isAborted })
    }
  }
  await producer.disconnect()
}

/** Waits until compaction, uploads and the backup have nothing left to do. */
async function settle(broker: EmbeddedBroker, live: string, records: Record<Topic, Expected[]>) {
  const bases = (topic: Topic) =>
    readdirSync(join(live, 'data', `${topic}-0`))
      .filter((name) => name.endsWith('.log'))
      .map((name) => Number.parseInt(name, 10))
  const activeFrom = (topic: Topic) => Math.max(...bases(topic))
  const repeated = records.compacted.filter(({ key }) => key === 'again')
  const outdated = repeated.filter(({ offset }) => offset < activeFrom('compacted')).slice(0, -1)
  records.compacted = records.compacted.filter((record) => !outdated.includes(record))
  const count = async (topic: Topic) =>
    (await broker.records(topic, { isolationLevel: 'read_committed' })).length
  for (const topic of ['compacted', 'transactional'] as const) {
    const wanted = records[topic].filter(({ isAborted }) => !isAborted).length
    await until(`the last change to ${topic}`, async () => (await count(topic)) === wanted)
  }
  for (const topic of ['tiered', 'uploaded'] as const) {
    const last = () => ask(broker, `kafka-get-offsets --topic ${topic} --time latest-tiered`)
    const isUploaded = async () => Number((await last()).split(':')[2]) >= activeFrom(topic) - 1
    await until(`the uploads of ${topic}`, isUploaded)
  }
  await until('the deletion of local copies', async () => bases('tiered').length <= 3)
  const inBucket = () => filesBelow(join(live, 'bucket')).join(' ')
  // Only `uploaded` still has its first segment there.
  const firstCount = () => inBucket().match(/0{20}\S*\.log/g)?.length
  await until('the deletion', async () => records.tiered[0]?.offset === 0 || firstCount() === 1)
  await until('the backup', async () => /backup.\d+.logs.[\w-]+.0/.test(inBucket()))
}

async function call(method: string, url: string, json?: object): Promise<void> {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(url, { method, headers, body: json ? JSON.stringify(json) : null })
  const text = await response.text()
  if (!response.ok) throw new Error(`${method} ${url}: ${text}`)
}

/** Lets each service store what it can. The type check fails for one that is not listed. */
const USES: Record<Service['name'], (broker: EmbeddedBroker, folder: string) => Promise<unknown>> =
  {
    registry: ({ schemaRegistryUrl }) =>
      call('POST', `${schemaRegistryUrl}/subjects/numbers-value/versions`, { schema: '"int"' }),
    console: ({ consoleUrl }) => call('GET', `${consoleUrl}/api/session`),
    async http(broker) {
      // Nothing is ever sent: the topic stays empty.
      await broker.createTopics(['hooks'])
      await broker.subscriptions.create({ name: 'hook', topic: 'hooks', url: `${broker.httpUrl}/` })
      await broker.subscriptions.pause('hook')
    },
    async sql(broker) {
      await broker.createTopics(['numbers', 'copies'])
      const sql = 'CREATE TABLE numbers (n INT); INSERT INTO copies SELECT n FROM numbers;'
      await call('PUT', `${broker.sqlUrl}/queries/copy`, { sql })
      await call('POST', `${broker.sqlUrl}/queries/copy/stop`)
    },
    async connect(broker, folder) {
      await lake(broker, 'PUT', 'config', {
        'connector.class': 'S3SinkConnector',
        topics: 'plain',
        'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
        'flush.size': RECORDS_PER_ROUND,
        'key.converter': 'StringConverter',
        'value.converter': 'StringConverter',
        ...storeIn(join(folder, 'lake')),
      })
      await lake(broker, 'PUT', 'stop')
    },
    async kinesis(broker) {
      const { kinesis } = callsOf(broker)
      await kinesis('CreateStream', { StreamName: 'clicks', ShardCount: 1 })
      await kinesis('PutRecord', { StreamName: 'clicks', PartitionKey: 'a', Data: base64('click') })
    },
    async pubsub(broker) {
      const { pubsub } = callsOf(broker)
      const topic = 'projects/default/topics/news'
      await pubsub('PUT', topic, {})
      await pubsub('PUT', 'projects/default/subscriptions/readers', { topic })
      await pubsub('POST', `${topic}:publish`, { messages: [{ data: base64('news') }] })
    },
    async mqtt(broker) {
      const { client } = await mqttSession(broker, 'door')
      await client.subscribeAsync('bells/#', { qos: 1 })
      await client.publishAsync('doors/1', 'open', { qos: 1, retain: true })
      await client.endAsync()
      const authentication = { symmetricKey: { primaryKey: DEVICE_KEY, secondaryKey: DEVICE_KEY } }
      await callsOf(broker).hub('PUT', 'devices/pump', { deviceId: 'pump', authentication })
    },
    async eventhubs(broker) {
      await broker.createTopics(['hub'])
      const sasl = { username: '$ConnectionString', password: broker.eventHubsConnectionString! }
      const producer = new Kafka({
        brokers: [broker.eventHubsBootstrapServers!],
        sasl: { mechanism: 'plain', ...sasl },
        logLevel: logLevel.NOTHING,
      }).producer({ createPartitioner: Partitioners.DefaultPartitioner })
      await producer.connect()
      await producer.send({ topic: 'hub', messages: [{ value: 'event' }] })
      await producer.disconnect()
    },
  }
