import {
  type ApiName,
  decodeControlResponse,
  ErrorCode,
  encodeControlRequest,
  type RequestDrafts,
  ZERO_UUID,
} from '#protocol'
import { apis } from '../../../src/broker/api/table.ts'
import { createToken } from '../../../src/client/delegation-tokens.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { Operation, PatternType, Permission, ResourceType } from '../../../src/security/acls/acl.ts'
import { authenticate, type SaslCredentials } from '../../../src/security/sasl/sasl-client.ts'
import { BrokerClient } from '../../broker-client.ts'
import { batchOf } from '../../hostile/batches.ts'
import { type Needs, passwordOf } from '../callers.ts'
import type { Answer, Door, Row, Visit } from '../door.ts'

type Draft<Name extends ApiName> = (visit: Visit) => RequestDrafts[Name]

interface KafkaRow {
  readonly operation: string
  readonly needs: Needs
  readonly name: ApiName
  readonly draft: Draft<ApiName>
  /** Default: all. */
  readonly versions: readonly [first: number, last: number] | undefined
}

/** A draft has the fields of all versions. */
function api<Name extends ApiName>(
  operation: Name | `${Name} (${string})`,
  needs: Needs,
  draft: NoInfer<Draft<Name>>,
  versions?: KafkaRow['versions'],
): KafkaRow {
  return { operation, needs, name: operation.split(' ')[0] as Name, draft, versions }
}

const EMPTY = Buffer.alloc(0)
const WAIT = { timeoutMs: 10_000 }
const PRODUCER = { producerId: 1, producerEpoch: 0 }
const VOTER = { clusterId: null, voterId: 7, voterDirectoryId: ZERO_UUID }
const ACL = {
  resourceType: ResourceType.GROUP,
  resourceName: 'none',
  resourcePatternType: PatternType.LITERAL,
  principal: 'User:none',
  host: '*',
  operation: Operation.READ,
  permissionType: Permission.ALLOW,
}
const FILTER = {
  resourceTypeFilter: ResourceType.GROUP,
  resourceNameFilter: 'none',
  patternTypeFilter: PatternType.LITERAL,
  principalFilter: null,
  hostFilter: null,
  operation: Operation.ANY,
  permissionType: Permission.ANY,
}
const POSITION = { partitionIndex: 0, committedOffset: 0, committedMetadata: null }

/** The topic by its id, and by each name that a request has for its name. */
const about = <More>({ topic, topicId }: Visit, more: More) => [
  { name: topic, topic, topicName: topic, topicId, ...more },
]
const member = ({ id }: Visit) => ({ groupId: id, memberId: 'm', generationId: 1 })
const transaction = ({ id }: Visit) => ({ transactionalId: id, ...PRODUCER })
const fetching = (visit: Visit) => ({
  maxWaitMs: 0,
  minBytes: 0,
  topics: about(visit, {
    partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }],
  }),
})
const sharing = (visit: Visit) => ({
  groupId: `${visit.id}-share`,
  memberId: 'm',
  topics: about(visit, { partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }),
})
const joining = ({ id, topic }: Visit, kind: string) => ({
  groupId: `${id}-${kind}`,
  memberId: 'm',
  memberEpoch: 0,
  rebalanceTimeoutMs: 1_000,
  subscribedTopicNames: [topic],
})
const idleShareGroup = (visit: Visit) => ({
  groupId: `${visit.id}-idle`,
  topics: about(visit, { partitions: [{ partitionIndex: 0, startOffset: 0 }] }),
})
const hmacOf = ({ values }: Visit) => Buffer.from(values['hmac'] ?? '', 'base64')

/** The three APIs of configs, for one type of resource. */
function configs(
  kind: string,
  needs: Needs,
  resourceType: number,
  nameOf: (visit: Visit) => string,
) {
  const draft = (visit: Visit) => ({
    resources: [
      { resourceType, resourceName: nameOf(visit), configurationKeys: null, configs: [] },
    ],
    validateOnly: true,
  })
  return (['DescribeConfigs', 'AlterConfigs', 'IncrementalAlterConfigs'] as const).map((name) =>
    api(`${name} (${kind})`, needs, draft),
  )
}

const OF_RECORDS = [
  api('Metadata (all)', 'list', () => ({ topics: null }), [1, 99]),
  api('Metadata', 'describe', ({ topic }) => ({ topics: [{ name: topic }] })),
  api(
    'Metadata (by id)',
    'describe',
    ({ topicId }) => ({ topics: [{ name: null, topicId }] }),
    [12, 99],
  ),
  api('DescribeTopicPartitions (all)', 'list', () => ({ topics: [] })),
  api('DescribeTopicPartitions', 'describe', (v) => ({ topics: about(v, {}) })),
  api('Produce', 'topic', (v) => ({
    transactionalId: null,
    acks: -1,
    topicData: about(v, { partitionData: [{ index: 0, records: batchOf([{}]) }] }),
    ...WAIT,
  })),
  api('Fetch', 'read', (v) => ({ replicaId: -1, ...fetching(v) })),
  api('Fetch (as a replica)', 'node', (v) => ({ replicaId: 2, ...fetching(v) }), [0, 14]),
  api(
    'Fetch (as a replica)',
    'node',
    (v) => ({ replicaState: { replicaId: 2, replicaEpoch: 1 }, ...fetching(v) }),
    [15, 99],
  ),
  api('ListOffsets', 'describe', (v) => ({
    replicaId: -1,
    topics: about(v, { partitions: [{ partitionIndex: 0, timestamp: -1 }] }),
  })),
  api('OffsetForLeaderEpoch', 'describe', (v) => ({
    topics: about(v, { partitions: [{ partition: 0, leaderEpoch: 0 }] }),
  })),
  api('DescribeProducers', 'read', (v) => ({ topics: about(v, { partitionIndexes: [0] }) })),
  api('OttlaReadKey', 'read', ({ topic }) => ({
    topic,
    key: Buffer.from('k'),
    maxRecords: 1,
    maxBytes: 1_000,
    oldestFirst: false,
  })),
  api('OttlaDescribeBacklogs', 'topic', ({ topic }) => ({ topic })),
]

const OF_GROUPS = [
  api('FindCoordinator', 'group', ({ id }) => ({ key: id }), [0, 3]),
  api('FindCoordinator', 'group', ({ id }) => ({ coordinatorKeys: [id] }), [4, 99]),
  api('ListGroups', 'list', () => ({})),
  api('DescribeGroups', 'group', ({ id }) => ({ groups: [id] })),
  api('JoinGroup', 'group', (v) => ({
    sessionTimeoutMs: 10_000,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: EMPTY }],
    ...member(v),
  })),
  api('SyncGroup', 'group', (v) => ({ assignments: [], ...member(v) })),
  api('Heartbeat', 'group', member),
  api('LeaveGroup', 'group', member, [0, 2]),
  api('LeaveGroup', 'group', ({ id }) => ({ groupId: id, members: [{ memberId: 'm' }] }), [3, 99]),
  api('OffsetCommit', 'group read', (v) => ({
    groupId: v.id,
    topics: about(v, { partitions: [POSITION] }),
  })),
  api(
    'OffsetFetch',
    'group describe',
    (v) => ({ groupId: v.id, topics: about(v, { partitionIndexes: [0] }) }),
    [0, 7],
  ),
  api(
    'OffsetFetch',
    'group describe',
    (v) => ({ groups: [{ groupId: v.id, topics: about(v, { partitionIndexes: [0] }) }] }),
    [8, 99],
  ),
  api('OffsetDelete', 'manage read', (v) => ({
    groupId: v.id,
    topics: about(v, { partitions: [{ partitionIndex: 0 }] }),
  })),
  api('ConsumerGroupHeartbeat', 'group describe', (v) => ({
    topicPartitions: [],
    ...joining(v, 'consumer'),
  })),
  api('ConsumerGroupDescribe', 'group', ({ id }) => ({ groupIds: [id] })),
  api('StreamsGroupHeartbeat', 'group', (v) => ({
    endpointInformationEpoch: -1,
    ...joining(v, 'streams'),
  })),
  api('StreamsGroupDescribe', 'group', ({ id }) => ({ groupIds: [id] })),
  api('ShareGroupHeartbeat', 'group describe', (v) => joining(v, 'share')),
  api('ShareGroupDescribe', 'group', ({ id }) => ({ groupIds: [id] })),
  api('ShareFetch', 'group read', (v) => ({
    shareSessionEpoch: 0,
    maxWaitMs: 0,
    minBytes: 0,
    maxRecords: 1,
    batchSize: 1,
    forgottenTopicsData: [],
    ...sharing(v),
  })),
  api('ShareAcknowledge', 'group read', (v) => ({ shareSessionEpoch: 1, ...sharing(v) })),
  api('DescribeShareGroupOffsets', 'group describe', (v) => ({
    groups: [{ groupId: `${v.id}-share`, topics: about(v, { partitions: [0] }) }],
  })),
  api('AlterShareGroupOffsets', 'group read', idleShareGroup),
  api('DeleteShareGroupOffsets', 'manage read', (v) => ({
    groupId: `${v.id}-idle`,
    topics: about(v, {}),
  })),
  ...configs('group', 'manage', 32, ({ id }) => id),
  api('DeleteGroups', 'manage', ({ id }) => ({ groupsNames: [`${id}-none`] })),
]

const OF_TRANSACTIONS = [
  api(
    'FindCoordinator (of a transaction)',
    'manage',
    ({ id }) => ({ coordinatorKeys: [id], keyType: 1 }),
    [4, 99],
  ),
  api('InitProducerId', 'manage', ({ id }) => ({
    transactionalId: id,
    transactionTimeoutMs: 10_000,
  })),
  api('ListTransactions', 'list', () => ({ stateFilters: [], producerIdFilters: [] })),
  api('DescribeTransactions', 'manage', ({ id }) => ({ transactionalIds: [id] })),
  api(
    'AddPartitionsToTxn',
    'manage topic',
    (v) => ({ v3AndBelowTransactionalId: v.id, v3AndBelowTopics: about(v, { partitions: [0] }) }),
    [0, 3],
  ),
  api(
    'AddPartitionsToTxn',
    'manage topic',
    (v) => ({
      transactions: [
        { verifyOnly: false, topics: about(v, { partitions: [0] }), ...transaction(v) },
      ],
    }),
    [4, 99],
  ),
  api('AddOffsetsToTxn', 'manage group', (v) => ({ groupId: v.id, ...transaction(v) })),
  api('TxnOffsetCommit', 'manage group read', (v) => ({
    groupId: v.id,
    topics: about(v, { partitions: [POSITION] }),
    ...transaction(v),
  })),
  api('EndTxn', 'manage', (v) => ({ committed: false, ...transaction(v) })),
  api('WriteTxnMarkers', 'cluster', () => ({
    markers: [
      {
        transactionResult: false,
        coordinatorEpoch: 0,
        topics: [{ name: 'none', partitionIndexes: [0] }],
        ...PRODUCER,
      },
    ],
  })),
]

const OF_CLUSTER = [
  api('ApiVersions', 'open', () => ({ clientSoftwareName: 'a', clientSoftwareVersion: '1' })),
  api('SaslHandshake', 'open', () => ({ mechanism: 'PLAIN' }), [1, 1]),
  // Without a handshake before it, it closes the connection.
  api('SaslAuthenticate', 'login', () => ({ authBytes: EMPTY }), [2, 2]),
  api('DescribeCluster', 'login', () => ({ includeClusterAuthorizedOperations: false })),
  api('GetTelemetrySubscriptions', 'login', () => ({ clientInstanceId: ZERO_UUID })),
  api('PushTelemetry', 'login', () => ({
    clientInstanceId: ZERO_UUID,
    subscriptionId: 0,
    terminating: false,
    compressionType: 0,
    metrics: EMPTY,
  })),
  api('DescribeAcls', 'cluster', () => FILTER),
  api('CreateAcls', 'cluster', () => ({ creations: [ACL] })),
  api('DeleteAcls', 'cluster', () => ({ filters: [FILTER] })),
  api('DescribeUserScramCredentials', 'cluster', () => ({ users: null })),
  api('AlterUserScramCredentials', 'cluster', () => ({
    deletions: [{ name: 'none', mechanism: 1 }],
    upsertions: [],
  })),
  api('CreateDelegationToken', 'login', () => ({ renewers: [], maxLifetimeMs: -1 })),
  api(
    'CreateDelegationToken (of another user)',
    'super',
    () => ({
      ownerPrincipalType: 'User',
      ownerPrincipalName: 'admin',
      renewers: [],
      maxLifetimeMs: -1,
    }),
    [3, 99],
  ),
  api('DescribeDelegationToken', 'list', () => ({ owners: null })),
  api('RenewDelegationToken', 'super', (v) => ({ hmac: hmacOf(v), renewPeriodMs: 600_000 })),
  api('ExpireDelegationToken', 'super', (v) => ({ hmac: hmacOf(v), expiryTimePeriodMs: 600_000 })),
  api('DescribeClientQuotas', 'cluster', () => ({ components: [], strict: false })),
  api('AlterClientQuotas', 'cluster', () => ({
    entries: [{ entity: [{ entityType: 'user', entityName: 'none' }], ops: [] }],
    validateOnly: true,
  })),
  api('ListConfigResources', 'cluster', () => ({})),
  ...configs('broker', 'cluster', 4, () => '1'),
  ...configs('loggers', 'cluster', 8, () => '1').filter(({ name }) => name !== 'AlterConfigs'),
  ...configs('client metrics', 'cluster', 16, () => 'none'),
  api('DescribeLogDirs', 'cluster', () => ({ topics: null }), [3, 99]),
  api('DescribeLogDirs (without an error code)', 'list', () => ({ topics: null }), [0, 2]),
  api('AlterReplicaLogDirs', 'cluster', (v) => ({
    dirs: [{ path: '/none', topics: about(v, { partitions: [0] }) }],
  })),
  api('ListPartitionReassignments', 'cluster', () => ({ topics: null })),
  api('AlterPartitionReassignments', 'cluster', () => ({ topics: [] })),
  api('ElectLeaders', 'cluster', (v) => ({ topicPartitions: about(v, { partitions: [0] }) })),
  api('UpdateFeatures', 'cluster', () => ({ featureUpdates: [] })),
  api('UnregisterBroker', 'cluster', () => ({ brokerId: 99 })),
  api('DescribeQuorum', 'cluster', () => ({ topics: [] })),
  api('AddRaftVoter', 'cluster', () => ({ listeners: [], ...VOTER, ...WAIT })),
  api('RemoveRaftVoter', 'cluster', () => VOTER),
  api('OttlaMirror (describe)', 'cluster', () => ({
    action: 'describe',
    name: 'none',
    details: Buffer.from('{}'),
  })),
  api('OttlaMirror (delete)', 'cluster', () => ({
    action: 'delete',
    name: 'none',
    details: Buffer.from('{}'),
  })),
  api('OttlaControl', 'super', ({ node }) => ({
    message: encodeControlRequest({ quorumState: {} }, node.clusterId, 7),
  })),
  api('OttlaDurableOffsets', 'super', () => ({
    replicaId: 7,
    replicaEpoch: 1,
    sessionId: 1,
    topics: [],
  })),
]

const OF_NODES = ['OttlaControl', 'OttlaDurableOffsets']

const OF_TOPICS = [
  ...configs('topic', 'topic', 2, ({ topic }) => topic),
  api('CreatePartitions', 'topic', (v) => ({
    topics: about(v, { count: 2, assignments: null }),
    ...WAIT,
  })),
  api('DeleteRecords', 'topic', (v) => ({
    topics: about(v, { partitions: [{ partitionIndex: 0, offset: 1 }] }),
    ...WAIT,
  })),
  api(
    'DeleteTopics',
    'topic',
    ({ topicId }) => ({ topics: [{ name: null, topicId }], ...WAIT }),
    [6, 99],
  ),
  api('DeleteTopics', 'topic', ({ topic }) => ({ topicNames: [topic], ...WAIT }), [0, 5]),
  api('CreateTopics', 'topic', (v) => ({
    topics: about(v, { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }),
    ...WAIT,
  })),
]

const ROWS = [...OF_CLUSTER, ...OF_RECORDS, ...OF_GROUPS, ...OF_TRANSACTIONS, ...OF_TOPICS]

const REFUSALS = new Set<unknown>([
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED,
  ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH,
])

/** Any other error than a refusal comes from behind the check of rights. */
function answerOf(response: object): Answer {
  let isRefused = false
  const text = JSON.stringify(response, function (this: Record<string, unknown>, key, value) {
    isRefused ||= /errorcode$/i.test(key) && REFUSALS.has(value)
    const bytes = this[key]
    return Buffer.isBuffer(bytes)
      ? bytes.toString('latin1')
      : typeof value === 'bigint'
        ? Number(value)
        : value
  })
  return { verdict: isRefused ? 'refused' : 'served', text }
}

/** A client whose login fails goes on without one. */
async function connect(port: number, sasl: SaslCredentials | undefined): Promise<BrokerClient> {
  const client = await BrokerClient.connect(port)
  if (sasl === undefined) return client
  const requests = {
    handshake: (mechanism: string) => client.send('SaslHandshake', 1, { mechanism }),
    authenticate: (authBytes: Buffer) => client.send('SaslAuthenticate', 2, { authBytes }),
  }
  return authenticate(sasl, requests, new NodeRandom()).then(
    () => client,
    () => {
      client.close()
      return connect(port, undefined)
    },
  )
}

/** Sends the request in each version, all of which must get the same verdict. */
function rowOf(
  { operation, needs, name, draft, versions }: KafkaRow,
  open: (visit: Visit) => Promise<BrokerClient>,
  newest = 99,
): Row {
  const send = async (visit: Visit): Promise<Answer> => {
    const [first = 0, last = 0] = apis[name]?.versions ?? []
    const from = Math.max(first, versions?.[0] ?? 0)
    const to = Math.min(last, versions?.[1] ?? last)
    const client = await open(visit)
    const answers: Answer[] = []
    try {
      for (let version = to; version >= from && version > to - newest; version--) {
        const response = await client.send(name, version, draft(visit))
        const { verdict, text } = answerOf(
          'message' in response ? decodeControlResponse(response.message) : response,
        )
        answers.push({ verdict, text: `v${version} ${text}` })
      }
    } catch (error) {
      const isClosed = answers.length === 0 && String(error).includes('connection was closed')
      return { verdict: isClosed ? 'not logged in' : 'failed', text: String(error) }
    } finally {
      client.close()
    }
    const odd = answers.find(({ verdict }) => verdict !== answers[0]?.verdict)
    if (odd !== undefined) return { verdict: 'failed', text: `${odd.verdict} in ${odd.text}` }
    return {
      verdict: answers[0]?.verdict ?? 'failed',
      text: answers.map(({ text }) => text).join(),
    }
  }
  return { operation, needs, send }
}

function asUser({ node, caller: { user } }: Visit): Promise<BrokerClient> {
  const mechanism = user === 'deleted' ? 'SCRAM-SHA-256' : 'PLAIN'
  return connect(
    node.kafkaPort,
    user === undefined ? undefined : { mechanism, username: user, password: passwordOf(user) },
  )
}

function withConnectionString({ node, caller: { user } }: Visit): Promise<BrokerClient> {
  const password = `Endpoint=sb://localhost/;SharedAccessKeyName=${user};SharedAccessKey=${passwordOf(user ?? '')}`
  return connect(
    node.eventHubsPort,
    user === undefined
      ? undefined
      : { mechanism: 'PLAIN', username: '$ConnectionString', password },
  )
}

export const kafka: Door = {
  name: 'kafka',
  namesAnyTopic: true,
  operations: () => Object.keys(apis),
  rows: ROWS.map((row) => rowOf(row, asUser)),
  prepare: async (visit) => {
    const { id, values } = visit
    const { client } = visit.node
    await client.send('AlterShareGroupOffsets', idleShareGroup(visit))
    await client.send('InitProducerId', { transactionalId: id, transactionTimeoutMs: 10_000 })
    const { hmac } = await createToken(client, [`User:${id}`], -1, undefined)
    values['hmac'] = hmac.toString('base64')
  },
}

/** It has the same handlers, so the newest versions are enough. */
export const eventHubs: Door = {
  ...kafka,
  name: 'eventhubs',
  without: ['reader', 'operator'],
  // Its listener is not for nodes.
  operations: () => Object.keys(apis).filter((name) => !OF_NODES.includes(name)),
  rows: ROWS.filter(({ name }) => !OF_NODES.includes(name)).map((row) =>
    rowOf(row, withConnectionString, 1),
  ),
}
