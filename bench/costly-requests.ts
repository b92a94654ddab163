import { encode as cbor } from 'cborg'
import type { ApiName, RequestDrafts, Writer } from '#protocol'
import { encode as protobuf } from '../src/gateways/pubsub/messages/encode.ts'
import { requestFrame } from '../test/raw-client.ts'

// The requests of `stalls.ts`. Each is at a limit, or shows that a refusal beyond one is quick.

export const SERVICES = ['schema.registry', 'http', 'kinesis', 'pubsub'] as const
export const TOPIC = 'orders'
export const PUBSUB_TOPIC = 'projects/bench/topics/events'

export interface Costly {
  readonly name: string
  readonly body: () => Uint8Array | string
  /** Without it, the body is a frame for the Kafka port. */
  readonly post?: {
    readonly service: (typeof SERVICES)[number]
    readonly path: string
    readonly headers: Readonly<Record<string, string>>
  }
}

const list = <Item>(length: number, item: (index: number) => Item) =>
  Array.from({ length }, (_, index) => item(index))
const names = (count: number, length: number) => list(count, (at) => `${at}`.padStart(length, 'n'))
/** V8 makes a class for each new name in a small object, which is the slowest JSON to build. */
const objects = (count: number, size: number) =>
  list(count, (outer) => Object.fromEntries(list(size, (at) => [`k${outer}_${at}`, 'v'])))
const withNames = (keys: string[]) => `{${keys.map((key) => `"${key}":0`).join()}}`

function kafka<Name extends ApiName>(
  api: Name,
  version: number,
  what: string,
  request: () => RequestDrafts[Name] | ((writer: Writer) => void),
): Costly {
  return { name: `${api}, ${what}`, body: () => requestFrame(api, version, 1, request()) }
}

const metadata = (count: number, length: number) =>
  kafka('Metadata', 12, `${count} names of ${length}`, () => ({
    topics: names(count, length).map((name) => ({ name })),
    allowAutoTopicCreation: false,
  }))

const poster =
  (service: (typeof SERVICES)[number], path: string, type: string, more = {}) =>
  (name: string, body: Costly['body']): Costly => ({
    name,
    body,
    post: { service, path, headers: { 'content-type': `application/${type}`, ...more } },
  })

const target = { 'x-amz-target': 'Kinesis_20131202.ListStreams' }
const kinesisJson = poster('kinesis', '/', 'x-amz-json-1.1', target)
const kinesisCbor = poster('kinesis', '/', 'x-amz-cbor-1.1', target)
const pubsub = poster('pubsub', `/v1/${PUBSUB_TOPIC}:publish`, 'json')
const grpc = poster('pubsub', '/google.pubsub.v1.Publisher/Publish', 'grpc')
const registry = poster('schema.registry', '/subjects/s', 'json')
const records = poster('http', `/v1/topics/${TOPIC}/records`, 'json')
const proxy = poster('http', `/topics/${TOPIC}`, 'vnd.kafka.json.v2+json')

function published(attributes: Record<string, string>[]): Buffer {
  const messages = attributes.map((each) => ({ attributes: new Map(Object.entries(each)) }))
  const message = protobuf('PublishRequest', { topic: PUBSUB_TOPIC, messages })
  const prefix = Buffer.alloc(5)
  prefix.writeUInt32BE(message.length, 1)
  return Buffer.concat([prefix, message])
}

export const COSTLY: readonly Costly[] = [
  metadata(2_000, 16_400),
  metadata(8_000, 2_048),
  metadata(50_000, 20),
  metadata(50_000, 249),
  kafka('OffsetFetch', 7, 'a name of 16,400 with 49,999 partitions', () => ({
    groupId: 'g',
    topics: [{ name: 'n'.repeat(16_400), partitionIndexes: list(49_999, (at) => at) }],
  })),
  kafka('ListOffsets', 7, '49,999 partitions', () => ({
    replicaId: -1,
    topics: [
      { name: TOPIC, partitions: list(49_999, (at) => ({ partitionIndex: at, timestamp: 0 })) },
    ],
  })),
  kafka('DescribeConfigs', 4, 'one topic 50,000 times', () => ({
    resources: list(50_000, () => ({
      resourceType: 2,
      resourceName: TOPIC,
      configurationKeys: null,
    })),
  })),
  kafka('DescribeGroups', 5, '50,000 groups', () => ({ groups: names(50_000, 249) })),
  kafka('DeleteTopics', 5, '50,000 topics', () => ({
    topicNames: names(50_000, 249),
    timeoutMs: 1_000,
  })),
  kafka('AlterUserScramCredentials', 0, '50,000 users', () => ({
    deletions: names(50_000, 20).map((name) => ({ name, mechanism: 1 })),
    upsertions: [],
  })),
  kafka('ConsumerGroupHeartbeat', 1, '50,000 topics', () => ({
    groupId: 'g',
    memberId: 'm',
    memberEpoch: 0,
    rebalanceTimeoutMs: 30_000,
    subscribedTopicNames: names(50_000, 249),
    topicPartitions: [],
  })),
  kinesisJson('Kinesis, 5 million objects', () => `{"a":[${'{},'.repeat(5e6)}{}]}`),
  kinesisJson('Kinesis, 900 names of 16,400', () => withNames(names(900, 16_400))),
  kinesisJson('Kinesis, 19,000 names', () => JSON.stringify({ a: objects(190, 100) })),
  kinesisJson('Kinesis, 8 million escapes', () => JSON.stringify({ a: '"'.repeat(8e6) })),
  kinesisCbor('Kinesis, CBOR with a text of 15 MB', () => cbor({ a: 'é'.repeat(7.5e6) })),
  grpc('Pub/Sub, gRPC, 1,000 messages of 100 attributes', () => published(objects(1_000, 100))),
  grpc('Pub/Sub, gRPC, 399,000 messages', () => published(list(399_000, () => ({})))),
  pubsub('Pub/Sub, REST, 1,000 messages of 100 attributes', () =>
    JSON.stringify({ messages: objects(1_000, 100).map((attributes) => ({ attributes })) }),
  ),
  registry('Schema Registry, 70,000 names', () => JSON.stringify({ a: objects(700, 100) })),
  records('HTTP gateway, 100,000 records', () => JSON.stringify(objects(100_000, 1))),
  proxy('REST Proxy, 50,000 records', () =>
    JSON.stringify({ records: objects(50_000, 10).map((value) => ({ value })) }),
  ),
  proxy('REST Proxy, 900,000 names', () => withNames(names(900_000, 1))),
]
