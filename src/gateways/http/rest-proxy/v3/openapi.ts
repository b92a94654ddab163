import { BASE64, BOOLEAN, INTEGER, listOf, object, orNull, ref, TEXT } from '../../openapi-parts.ts'
import type { Operation, Row } from '../openapi-rows.ts'
import { UNSERVED } from './unserved.ts'

const TOPIC = '/topics/{topic}'
const PARTITION = `${TOPIC}/partitions/{partition}`
const GROUP = '/consumer-groups/{group}'
const CONSUMER = `${GROUP}/consumers/{consumer}`

const json = (schema: object) => ({ 'application/json': schema })
const resource = json(ref('ProxyResource'))

function one(path: string, kind: string): Row {
  return ['GET', path, { id: `get${kind}`, summary: `A ${kind}`, result: resource }]
}

function all(path: string, kind: string): Row {
  const result = json(ref('ProxyResourceList'))
  return ['GET', path, { id: `list${kind}s`, summary: `A ${kind}List`, result }]
}

function collection(path: string, member: string, kind: string): Row[] {
  return [all(path, kind), one(`${path}/${member}`, kind)]
}

function configs(path: string, kind: string): Row[] {
  const change = object({ name: TEXT, value: TEXT, operation: { enum: ['SET', 'DELETE'] } }, 'name')
  const changes = json(object({ data: listOf(change), validate_only: BOOLEAN }, 'data'))
  const value = json(object({ value: TEXT }, 'value'))
  return [
    ...collection(path, '{name}', kind),
    ['PUT', `${path}/{name}`, { id: `set${kind}`, summary: 'Set a key', body: value }],
    ['DELETE', `${path}/{name}`, { id: `reset${kind}`, summary: 'Give a key its default' }],
    [
      'POST',
      `${path}:alter`,
      { id: `alter${kind}s`, summary: 'Change keys, all or none', body: changes },
    ],
  ]
}

function unserved([method, path, instead]: (typeof UNSERVED)[number], index: number): Row {
  const refusal = { status: 501, result: json(ref('Error')) }
  const operation = { id: `unserved${index + 1}`, summary: `Not served: ${instead}`, ...refusal }
  return [method, path.replace(/\/:(\w+)/g, '/{$1}'), operation]
}

const create: Operation = {
  id: 'createKafkaTopic',
  summary: 'Create a topic',
  body: json(ref('ProxyTopicToCreate')),
  status: 201,
  result: resource,
}
const grow: Operation = {
  id: 'updateKafkaTopic',
  summary: 'Add partitions',
  body: json(object({ partitions_count: INTEGER }, 'partitions_count')),
  result: resource,
}
const stream: Operation = {
  id: 'produceStream',
  summary: 'Store concatenated records, and get a report for each, in order',
  body: json(ref('ProxyStreamedRecord')),
  result: json(ref('ProxyReport')),
}
const entry = { allOf: [ref('ProxyStreamedRecord'), object({ id: TEXT }, 'id')] }
const success = object({ id: TEXT, partition_id: INTEGER, offset: INTEGER }, 'id', 'offset')
const failure = object({ id: TEXT, error_code: INTEGER, message: TEXT }, 'id', 'error_code')
const batch: Operation = {
  id: 'produceBatch',
  summary: 'Store a list of records, and get their reports by id',
  body: json(object({ entries: listOf(entry) }, 'entries')),
  status: 207,
  result: json(object({ successes: listOf(success), failures: listOf(failure) })),
}

const ofCluster: readonly Row[] = [
  one('', 'KafkaCluster'),
  ...collection('/brokers', '{broker}', 'KafkaBroker'),
  ...collection('/topics', '{topic}', 'KafkaTopic'),
  ['POST', '/topics', create],
  ['PATCH', TOPIC, grow],
  ['DELETE', TOPIC, { id: 'deleteKafkaTopic', summary: 'Delete a topic' }],
  ['POST', `${TOPIC}/records`, stream],
  ['POST', `${TOPIC}/records:batch`, batch],
  ...collection(`${TOPIC}/partitions`, '{partition}', 'KafkaPartition'),
  one(`${PARTITION}/offset`, 'KafkaPartitionWithOffsets'),
  ...collection(`${PARTITION}/replicas`, '{broker}', 'KafkaReplica'),
  ...configs(`${TOPIC}/configs`, 'KafkaTopicConfig'),
  ...configs('/brokers/{broker}/configs', 'KafkaBrokerConfig'),
  ...configs('/broker-configs', 'KafkaClusterConfig'),
  ...collection('/consumer-groups', '{group}', 'KafkaConsumerGroup'),
  ...collection(`${GROUP}/consumers`, '{consumer}', 'KafkaConsumer'),
  ...collection(
    `${CONSUMER}/assignments`,
    '{topic}/partitions/{partition}',
    'KafkaConsumerAssignment',
  ),
  ...collection(`${GROUP}/lags`, '{topic}/partitions/{partition}', 'KafkaConsumerLag'),
  one(`${GROUP}/lag-summary`, 'KafkaConsumerGroupLagSummary'),
  ...UNSERVED.map(unserved),
]

export const rows: readonly Row[] = [
  all('/v3/clusters', 'KafkaCluster'),
  ...ofCluster.map(([method, path, each]): Row => [method, `/v3/clusters/{cluster}${path}`, each]),
]

const time = { type: 'string', format: 'date-time' }
const type = { enum: ['BINARY', 'JSON', 'STRING', 'AVRO', 'JSONSCHEMA', 'PROTOBUF'] }
const schemaNames = { type, subject: TEXT, schema_id: INTEGER, schema_version: INTEGER }
const data = object({ ...schemaNames, schema: TEXT, data: {} })
const stored = object({ ...schemaNames, size: INTEGER })

export const schemas = {
  ProxyResource: {
    description: "Each kind has the further fields that Confluent's REST Proxy gives it.",
    ...object(
      { kind: TEXT, metadata: object({ self: TEXT, resource_name: TEXT }), cluster_id: TEXT },
      'kind',
    ),
  },
  ProxyResourceList: object(
    {
      kind: TEXT,
      metadata: object({ self: TEXT, next: orNull(TEXT) }),
      data: listOf(ref('ProxyResource')),
    },
    'kind',
    'data',
  ),
  ProxyTopicToCreate: object(
    {
      topic_name: TEXT,
      partitions_count: INTEGER,
      replication_factor: INTEGER,
      replicas_assignments: { type: 'object', additionalProperties: listOf(INTEGER) },
      configs: listOf(object({ name: TEXT, value: orNull(TEXT) }, 'name')),
      validate_only: BOOLEAN,
    },
    'topic_name',
  ),
  ProxyStreamedRecord: object({
    partition_id: INTEGER,
    headers: listOf(object({ name: TEXT, value: BASE64 }, 'name')),
    key: data,
    value: data,
    timestamp: time,
  }),
  ProxyReport: object(
    {
      error_code: INTEGER,
      message: TEXT,
      cluster_id: TEXT,
      topic_name: TEXT,
      partition_id: INTEGER,
      offset: INTEGER,
      timestamp: time,
      key: stored,
      value: stored,
    },
    'error_code',
  ),
}
