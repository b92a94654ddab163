// The topics of the soak, and the workloads that use Ottla's own Kafka client or Platformatic's.
import { randomBytes } from 'node:crypto'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { platformaticModules } from '../../compat-tests/runner/toolchains.ts'
import { alterConfigs, ResourceType } from '../../src/client/configs.ts'
import { Consumer } from '../../src/client/consumer.ts'
import type { KafkaClient } from '../../src/client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../src/client/offsets.ts'
import { Producer } from '../../src/client/producer.ts'
import type { Position } from '../../src/client/topic-partition.ts'
import { createTopic } from '../../src/client/topics.ts'
import { TransactionalProducer } from '../../src/client/transactional-producer.ts'
import { clusterClient } from '../../test/cluster-client.ts'
import { ShareConsumer } from '../../test/share-consumer.ts'
import { TOPIC } from '../../test/slow/protocols/clients.ts'
import type { Connection, Step, Workload } from './driver.ts'
import { PRODUCER } from './verdict.ts'

const ROLLING = { 'segment.ms': '10000' }
const TOPICS: Record<string, Record<string, string>> = {
  [TOPIC]: {},
  bulk: { 'retention.ms': '45000', ...ROLLING },
  tiered: { 'remote.storage.enable': 'true', 'local.retention.ms': '10000', ...ROLLING },
  compacted: { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0', ...ROLLING },
  payments: {},
  accounts: { 'ottla.key.index': 'true' },
  typed: { 'ottla.schema.validation': 'content' },
}
const PARTITIONS = [0, 1, 2]
const OUTDATED = 'outdated'

export async function createTopics(client: KafkaClient): Promise<void> {
  // Each node leads a partition, and the first partition has a leader that gets killed.
  const replicas = PARTITIONS.map((first) => PARTITIONS.map((at) => ((first + at + 1) % 3) + 1))
  for (const [name, configs] of Object.entries(TOPICS)) {
    const assignment = name === TOPIC ? replicas.slice(0, 1) : replicas
    await createTopic(client, { name, assignment, configs: new Map(Object.entries(configs)) })
  }
  await alterConfigs(client, { type: ResourceType.group, name: 'packers' }, [
    { name: 'share.auto.offset.reset', operation: 'set', value: 'earliest' },
    { name: 'share.isolation.level', operation: 'set', value: 'read_committed' },
  ])
}

export const valueFor = (id: string) => Buffer.from(JSON.stringify({ id }))

/** Any other value than `valueFor` makes, with or without the id of a schema, is unexpected. */
export function idIn(value: unknown): string {
  return /^(?:\0.{4})?\{"id":"([^"]+)"\}$/s.exec(String(value))?.[1] ?? `the value ${value}`
}

function record(topic: string, key: string, id = key, paddingBytes = 0) {
  const headers = [{ key: 'padding', value: randomBytes(paddingBytes) }]
  return { topic, key: Buffer.from(key), value: valueFor(id), headers }
}

function ofKafka(
  workload: Omit<Workload, 'open'>,
  open: (client: KafkaClient, connection: Connection) => Step | Promise<Step>,
): Workload {
  return {
    ...workload,
    stays: true,
    async open(connection) {
      const client = await clusterClient(connection.node.bootstrapServers, { timeoutMs: 30_000 })
      connection.onClose(() => client.close())
      return open(client, connection)
    },
  }
}

const writer = (name: string, writes: string, everyMs: number, paddingBytes: number) =>
  ofKafka({ name, writes, everyMs }, (client) => {
    const producer = new Producer(client, { codec: 'lz4' })
    return async (id) => {
      const ids = writes === 'compacted' ? [OUTDATED, id] : [id]
      const records = ids.map((each) => record(writes, id, each, paddingBytes))
      await (await producer.sendAll(records)).delivery
    }
  })

/** Reads a topic from its start. Only the stock clients of `TOPIC` may store a record twice. */
export const reader = (topic: string, more: Partial<Workload> = {}) =>
  ofKafka({ name: `${topic} reader`, reads: topic, everyMs: 0, ...more }, (client, connection) => {
    const options = { topics: [topic], start: 'earliest', isolation: 'read_committed' } as const
    const consumer = new Consumer(client, options)
    connection.onClose(() => consumer.close())
    return async () => {
      for (const { value, partition, offset } of await consumer.next(1_000)) {
        const place = topic === TOPIC ? undefined : `${partition} ${offset}`
        if (idIn(value) !== OUTDATED) connection.seen(idIn(value), place)
      }
    }
  })

/** A probe that makes progress when the offset of each partition has risen. */
function rising(
  name: string,
  offsetOf: (client: KafkaClient, partition: number, last: number) => Promise<number>,
) {
  let last = PARTITIONS.map(() => 0)
  return ofKafka({ name, everyMs: 5_000 }, (client) => async () => {
    const offsets = await Promise.all(PARTITIONS.map((at) => offsetOf(client, at, last[at]!)))
    const haveRisen = offsets.every((offset, at) => offset > last[at]!)
    if (haveRisen) last = offsets
    return haveRisen
  })
}

const listed = (topic: string, time: number) => async (client: KafkaClient, partition: number) =>
  (await listOffsets(client, [{ topic, partition, time }]))[0]!.offset

/** Reads from an offset to the first record with this id, or with any. -1 if there is none. */
async function firstOffset(
  client: KafkaClient,
  { topic, partition, offset }: Position,
  id?: string,
) {
  const options = { topics: [topic], partitions: [partition], start: { offset } }
  const consumer = new Consumer(client, options)
  try {
    for (;;) {
      const records = await consumer.next(2_000)
      const found = records.find(({ value }) => id === undefined || idIn(value) === id)
      if (found || records.length === 0) return found?.offset ?? -1
    }
  } finally {
    await consumer.close()
  }
}

const platformatic = createRequire(import.meta.url)(
  join(platformaticModules(), '@platformatic/kafka/dist/index.js'),
)

/** A second stock client beside kafkajs, whose pauses after a kill are its own. */
const platformaticReader: Workload = {
  name: 'Platformatic reader',
  reads: TOPIC,
  stays: true,
  async open({ node, seen, failed, onClose }) {
    const bootstrapBrokers = node.bootstrapServers.split(',')
    const consumer = new platformatic.Consumer({
      clientId: 'soak',
      groupId: 'platformatic',
      bootstrapBrokers,
    })
    onClose(() => consumer.close(true))
    const stream = await consumer.consume({
      topics: [TOPIC],
      mode: 'committed',
      fallbackMode: 'earliest',
    })
    stream.on('data', ({ value }: { value: Buffer }) => seen(idIn(value))).on('error', failed)
    return undefined
  },
}

export const KAFKA_WORKLOADS: readonly Workload[] = [
  writer(PRODUCER, 'bulk', 200, 16_000),
  reader('bulk'),
  platformaticReader,
  rising('retention', listed('bulk', OffsetTime.earliest)),
  writer('tiered writer', 'tiered', 1_000, 1_000),
  rising('tiering', listed('tiered', OffsetTime.earliestLocal)),
  ofKafka({ name: 'reads from the bucket', everyMs: 5_000 }, (client) => async () => {
    const reads = PARTITIONS.map((partition) =>
      firstOffset(client, { topic: 'tiered', partition, offset: 0 }),
    )
    return (await Promise.all(reads)).every((offset) => offset === 0)
  }),
  writer('compacted writer', 'compacted', 1_000, 0),
  rising('compaction', (client, partition, offset) =>
    firstOffset(client, { topic: 'compacted', partition, offset }, OUTDATED),
  ),
  ofKafka({ name: 'transactions', writes: 'payments' }, async (client) => {
    const producer = new TransactionalProducer(client, { transactionalId: 'till' })
    await producer.init()
    return async (id) => {
      for (const each of [`aborted-${id}`, id]) {
        await producer.begin()
        await (await producer.send(record('payments', each))).delivery
        await (each === id ? producer.commit() : producer.abort())
      }
    }
  }),
  ofKafka({ name: 'share group', reads: 'payments', everyMs: 0 }, (client, { seen, onClose }) => {
    const consumer = new ShareConsumer(client, { groupId: 'packers', topics: ['payments'] })
    onClose(() => consumer.close())
    return async () => {
      const records = await consumer.next(1_000)
      for (const { value } of records) seen(idIn(value))
      await Promise.all(records.map((each) => consumer.acknowledge(each)))
    }
  }),
  ...[TOPIC, 'tiered', 'compacted', 'payments', 'typed', 'iothub-telemetry'].map((topic) =>
    reader(topic, { name: `${topic} at the end`, isFinal: true }),
  ),
]
