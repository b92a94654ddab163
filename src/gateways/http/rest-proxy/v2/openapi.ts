import { BASE64, BOOLEAN, INTEGER, listOf, object, orNull, ref, TEXT } from '../../openapi-parts.ts'
import { RESETS } from '../consuming/assignment.ts'
import { FORMATS, mediaTypeOf, V2_JSON } from '../formats.ts'
import type { Row } from '../openapi-rows.ts'

const PARTITION = '/topics/{topic}/partitions/{partition}'
const INSTANCE = '/consumers/{group}/instances/{instance}'

const v2 = (schema: object) => ({ [V2_JSON]: schema })
const embedding = (schema: object) =>
  Object.fromEntries(FORMATS.map((format) => [mediaTypeOf(format), schema]))

const place = { topic: TEXT, partition: INTEGER }
const partitions = v2(object({ partitions: listOf(object(place, 'topic', 'partition')) }))
const offsets = listOf(
  object({ ...place, offset: INTEGER, metadata: TEXT }, 'topic', 'partition', 'offset'),
)
const timestamps = listOf(object({ ...place, timestamp: { type: 'string', format: 'date-time' } }))
const produce = {
  body: embedding(ref('ProxyProduceRequest')),
  result: v2(ref('ProxyProduceResponse')),
}
const records = embedding(listOf(ref('ProxyRecord')))
const polling = {
  timeout: 'How long to wait for a record, in ms. Default: 1000.',
  max_bytes: 'The size of keys and values in all. The first record may exceed it.',
}

export const rows: readonly Row[] = [
  [
    'GET',
    '/brokers',
    {
      id: 'listBrokerIds',
      summary: 'The ids of the brokers',
      result: v2(object({ brokers: listOf(INTEGER) })),
    },
  ],
  [
    'GET',
    '/topics',
    { id: 'listTopicNames', summary: 'The names of the topics', result: v2(listOf(TEXT)) },
  ],
  ['GET', '/topics/{topic}', { id: 'getTopic', summary: 'A topic', result: v2(ref('ProxyTopic')) }],
  ['POST', '/topics/{topic}', { id: 'produceToTopic', summary: 'Store records', ...produce }],
  [
    'GET',
    '/topics/{topic}/partitions',
    {
      id: 'listPartitions',
      summary: 'The partitions of a topic',
      result: v2(listOf(ref('ProxyPartition'))),
    },
  ],
  [
    'GET',
    PARTITION,
    { id: 'getPartition', summary: 'A partition', result: v2(ref('ProxyPartition')) },
  ],
  [
    'POST',
    PARTITION,
    { id: 'produceToPartition', summary: 'Store records in a partition', ...produce },
  ],
  [
    'GET',
    `${PARTITION}/offsets`,
    {
      id: 'getPartitionOffsets',
      summary: 'Where a partition begins and ends',
      result: v2(object({ beginning_offset: INTEGER, end_offset: INTEGER })),
    },
  ],
  [
    'GET',
    `${PARTITION}/records`,
    {
      id: 'readPartition',
      summary: 'Records from an offset, without an instance',
      query: { offset: 'Of the first record. Required.', ...polling },
      result: records,
    },
  ],
  [
    'POST',
    '/consumers/{group}',
    {
      id: 'createInstance',
      summary: 'Create a consumer instance on this node',
      body: v2(ref('ProxyInstanceSettings')),
      result: v2(object({ instance_id: TEXT, base_uri: TEXT })),
    },
  ],
  ['DELETE', INSTANCE, { id: 'deleteInstance', summary: 'Delete a consumer instance' }],
  [
    'GET',
    `${INSTANCE}/records`,
    { id: 'pollInstance', summary: 'The next records', query: polling, result: records },
  ],
  [
    'POST',
    `${INSTANCE}/subscription`,
    {
      id: 'subscribeInstance',
      summary: 'Join the group, for topics or a pattern',
      body: v2(object({ topics: listOf(TEXT), topic_pattern: TEXT })),
    },
  ],
  [
    'GET',
    `${INSTANCE}/subscription`,
    {
      id: 'getInstanceTopics',
      summary: 'The subscribed topics',
      result: v2(object({ topics: listOf(TEXT) })),
    },
  ],
  ['DELETE', `${INSTANCE}/subscription`, { id: 'unsubscribeInstance', summary: 'Leave the group' }],
  [
    'POST',
    `${INSTANCE}/assignments`,
    {
      id: 'assignInstance',
      summary: 'Choose partitions, without joining the group',
      body: partitions,
    },
  ],
  [
    'GET',
    `${INSTANCE}/assignments`,
    { id: 'getInstanceAssignment', summary: 'The assigned partitions', result: partitions },
  ],
  [
    'POST',
    `${INSTANCE}/offsets`,
    {
      id: 'commitOffsets',
      summary: 'Commit these offsets plus 1, or without a body all that was returned',
      body: v2(object({ offsets })),
      result: v2(listOf({})),
    },
  ],
  [
    'GET',
    `${INSTANCE}/offsets`,
    {
      id: 'getCommittedOffsets',
      summary: 'The committed offsets of the partitions in the body, or of all',
      body: partitions,
      result: v2(object({ offsets })),
    },
  ],
  [
    'POST',
    `${INSTANCE}/positions`,
    { id: 'seek', summary: 'Go to offsets or times', body: v2(object({ offsets, timestamps })) },
  ],
  [
    'POST',
    `${INSTANCE}/positions/beginning`,
    { id: 'seekToBeginning', summary: 'Go to the beginning', body: partitions },
  ],
  [
    'POST',
    `${INSTANCE}/positions/end`,
    { id: 'seekToEnd', summary: 'Go to the end', body: partitions },
  ],
]

const embedded = { description: 'Base64 in the format binary, else JSON.' }
const content = {
  key: embedded,
  value: embedded,
  partition: INTEGER,
  headers: listOf(object({ key: TEXT, value: BASE64 }, 'key')),
}
const schemaIds = { key_schema_id: orNull(INTEGER), value_schema_id: orNull(INTEGER) }

export const schemas = {
  ProxyPartition: object({
    partition: INTEGER,
    leader: INTEGER,
    replicas: listOf(object({ broker: INTEGER, leader: BOOLEAN, in_sync: BOOLEAN })),
  }),
  ProxyTopic: object({
    name: TEXT,
    configs: { type: 'object', additionalProperties: orNull(TEXT) },
    partitions: listOf(ref('ProxyPartition')),
  }),
  ProxyProduceRequest: object(
    {
      records: listOf(object({ ...content, timestamp: INTEGER })),
      key_schema: TEXT,
      value_schema: TEXT,
      ...schemaIds,
    },
    'records',
  ),
  ProxyProduceResponse: object(
    {
      offsets: listOf(
        object({
          partition: orNull(INTEGER),
          offset: orNull(INTEGER),
          error_code: orNull(INTEGER),
          error: orNull(TEXT),
        }),
      ),
      ...schemaIds,
    },
    'offsets',
  ),
  ProxyRecord: object({ topic: TEXT, offset: INTEGER, ...content }, 'topic', 'partition', 'offset'),
  ProxyInstanceSettings: object({
    name: TEXT,
    format: { enum: FORMATS, default: 'binary' },
    'auto.offset.reset': { enum: RESETS, default: 'latest' },
    'auto.commit.enable': { enum: ['true', 'false', true, false], default: 'true' },
    'fetch.min.bytes': INTEGER,
    'consumer.request.timeout.ms': INTEGER,
  }),
}
