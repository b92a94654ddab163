import { createHash, createHmac } from 'node:crypto'
import { createToken } from '../../../src/client/delegation-tokens.ts'
import { OPERATIONS } from '../../../src/gateways/kinesis/operations/table.ts'
import { type Needs, passwordOf } from '../callers.ts'
import { type Answer, type Door, filled, served, type Visit } from '../door.ts'
import { HttpDoor, type Options, portOf } from '../http.ts'

const StreamName = '$topic'
const StreamARN = 'arn:aws:kinesis:us-east-1:000000000000:stream/$topic'
const STREAM = { StreamName }
const SHARD = { StreamName, ShardId: 'shardId-000000000000' }
const CONSUMER = { StreamARN, ConsumerName: '$user' }
const RECORD = { PartitionKey: 'k', Data: 'YQ==' }
const METRICS = { StreamName, ShardLevelMetrics: ['ALL'] }

/** They are refused to every user alike. */
const UNSERVED = `AcknowledgeDeadLetterQueueRecords AcknowledgeQueueRecords CreateQueue DeleteQueue
  DescribeQueue ListQueues ReceiveDeadLetterQueueRecords ReceiveQueueRecords
  RestoreDeadLetterQueueRecords UpdateDeadLetterQueueRecordsVisibility UpdateQueue
  UpdateQueueRecordsVisibility CreateChannel DeleteChannel DescribeChannel ListChannels
  UpdateChannel DeleteResourcePolicy GetResourcePolicy PutResourcePolicy StartStreamEncryption
  StopStreamEncryption UpdateAccountSettings UpdateStreamWarmThroughput`.split(/\s+/)

const ROWS: (readonly [action: string, needs: Needs, input: object])[] = [
  ['ListStreams', 'list', {}],
  ['DescribeLimits', 'login', {}],
  ['DescribeAccountSettings', 'login', {}],
  ...UNSERVED.map((action) => [action, 'login', {}] as const),
  ['DescribeStream', 'describe', STREAM],
  ['DescribeStreamSummary', 'describe', STREAM],
  ['ListShards', 'describe', STREAM],
  ['ListTagsForStream', 'describe', STREAM],
  ['ListTagsForResource', 'describe', { ResourceARN: StreamARN }],
  ['ListStreamConsumers', 'describe', { StreamARN }],
  ['DescribeStreamConsumer', 'describe', { ConsumerARN: '$consumer' }],
  ['GetShardIterator', 'read', { ShardIteratorType: 'LATEST', ...SHARD }],
  ['GetRecords', 'read', { ShardIterator: '$iterator' }],
  ['GetRecords (dry run)', 'read', { ShardIterator: '$iterator', DryRun: true }],
  [
    'SubscribeToShard',
    'read',
    {
      ConsumerARN: '$consumer',
      ShardId: SHARD.ShardId,
      StartingPosition: { Type: 'LATEST' },
      DryRun: true,
    },
  ],
  ['RegisterStreamConsumer', 'read', CONSUMER],
  ['DeregisterStreamConsumer', 'read', CONSUMER],
  ['PutRecord', 'topic', { StreamName, ...RECORD }],
  ['PutRecords', 'topic', { StreamName, Records: [RECORD] }],
  ['AddTagsToStream', 'topic', { StreamName, Tags: { a: 'b' } }],
  ['RemoveTagsFromStream', 'topic', { StreamName, TagKeys: ['a'] }],
  ['TagResource', 'topic', { ResourceARN: StreamARN, Tags: { a: 'b' } }],
  ['UntagResource', 'topic', { ResourceARN: StreamARN, TagKeys: ['a'] }],
  ['IncreaseStreamRetentionPeriod', 'topic', { StreamName, RetentionPeriodHours: 999 }],
  ['DecreaseStreamRetentionPeriod', 'topic', { StreamName, RetentionPeriodHours: 24 }],
  ['EnableEnhancedMonitoring', 'topic', METRICS],
  ['DisableEnhancedMonitoring', 'topic', METRICS],
  ['UpdateMaxRecordSize', 'topic', { StreamARN, MaxRecordSizeInKiB: 2048 }],
  ['SplitShard', 'topic', { StreamName, ShardToSplit: SHARD.ShardId, NewStartingHashKey: '9' }],
  [
    'MergeShards',
    'topic',
    {
      StreamName,
      ShardToMerge: 'shardId-000000000001',
      AdjacentShardToMerge: 'shardId-000000000002',
    },
  ],
  [
    'UpdateShardCount',
    'topic',
    { StreamName, TargetShardCount: 2, ScalingType: 'UNIFORM_SCALING' },
  ],
  ['UpdateStreamMode', 'topic', { StreamARN, StreamModeDetails: { StreamMode: 'ON_DEMAND' } }],
  [
    'UpdateStreamRecordDistributionStrategy',
    'topic',
    { StreamARN, RecordDistributionStrategy: 'AUTO' },
  ],
  ['DeleteStream', 'topic', { StreamName, EnforceConsumerDeletion: true }],
  ['CreateStream', 'topic', { StreamName, ShardCount: 1 }],
]

const port = new HttpDoor('the Kinesis gateway')

const BY_TYPE: readonly (readonly [RegExp, Answer['verdict']])[] = [
  [/Ottla does not serve|DryRunOperation/, 'served'],
  [/AccessDenied|ResourceNotFound/, 'refused'],
  [/UnrecognizedClient|InvalidSignature|MissingAuthenticationToken/, 'not logged in'],
]

/** Signature Version 4. */
function signed(
  host: string,
  target: string,
  body: string,
  keyId: string,
  secret: string,
): Options['headers'] {
  const hash = (text: string) => createHash('sha256').update(text).digest('hex')
  const hmac = (key: Buffer, text: string) => createHmac('sha256', key).update(text).digest()
  const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '')
  const scope = `${time.slice(0, 8)}/us-east-1/kinesis/aws4_request`
  const names = 'host;x-amz-date;x-amz-target'
  const request = `POST\n/\n\nhost:${host}\nx-amz-date:${time}\nx-amz-target:${target}\n\n${names}\n${hash(body)}`
  const parts = [...scope.split('/'), `AWS4-HMAC-SHA256\n${time}\n${scope}\n${hash(request)}`]
  const signature = parts.reduce(hmac, Buffer.from(`AWS4${secret}`)).toString('hex')
  const fields = `Credential=${keyId}/${scope}, SignedHeaders=${names}, Signature=${signature}`
  return { authorization: `AWS4-HMAC-SHA256 ${fields}`, 'x-amz-date': time }
}

async function call(visit: Visit, action: string, input: object): Promise<Answer> {
  const { node, values, caller } = visit
  const { user } = caller
  // A stored user has no password with which the broker could check a signature, only tokens.
  if (user === 'deleted' && values['token'] === undefined) {
    const { tokenId, hmac } = await createToken(node.client, [], -1, 'User:deleted')
    Object.assign(values, { token: tokenId, hmac: hmac.toString('base64') })
  }
  const [keyId, secret] =
    user === 'deleted' ? [values['token'], values['hmac']] : [user, user && passwordOf(user)]
  const body = filled(JSON.stringify(input), visit)
  const target = `Kinesis_20131202.${action}`
  const headers = {
    'content-type': 'application/x-amz-json-1.1',
    'x-amz-target': target,
    ...(keyId &&
      secret &&
      signed(new URL(portOf(node, port.api).url).host, target, body, keyId, secret)),
  }
  const { verdict, text } = await port.send(visit, 'POST /', body, { headers })
  return { verdict: BY_TYPE.find(([type]) => type.test(text))?.[1] ?? verdict, text }
}

export const kinesis: Door = {
  name: 'kinesis',
  api: port.api,
  // No topic of services is a stream.
  namesAnyTopic: false,
  operations: (node) => [
    ...portOf(node, port.api).routes.filter((route) => route !== 'POST *path'),
    ...Object.keys(OPERATIONS),
    'SubscribeToShard',
  ],
  rows: port.healthRows().concat(
    ROWS.map(([operation, needs, input]) => ({
      operation,
      needs,
      send: (visit) => call(visit, operation.replace(/ .*/, ''), input),
    })),
  ),
  prepare: async (visit) => {
    const ask = (action: string, input: object) => served(call(visit, action, input))
    const { Consumer } = await ask('RegisterStreamConsumer', { StreamARN, ConsumerName: 'one' })
    const { ShardIterator } = await ask('GetShardIterator', {
      ShardIteratorType: 'TRIM_HORIZON',
      ...SHARD,
    })
    Object.assign(visit.values, { consumer: Consumer.ConsumerARN, iterator: ShardIterator })
  },
}
