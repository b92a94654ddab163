import type { ApiName, RequestDrafts } from '#protocol'

/** A request that needs permissions. Objects that it would change do not exist. */
export interface AuthorizationCase {
  readonly name: ApiName
  readonly request: RequestDrafts[ApiName]
}

const TOPIC = 't'
const GROUP = 'g'
const TRANSACTION = 'x'
const NO_ID = 'AAAAAAAAAAAAAAAAAAAAAA'

function send<Name extends ApiName>(name: Name, request: RequestDrafts[Name]): AuthorizationCase {
  return { name, request }
}

const member = { groupId: GROUP, generationId: 1, memberId: 'nobody' }
const producer = { producerId: 4_000, producerEpoch: 0 }
const config = { resourceType: 2, resourceName: TOPIC }
const broker = { resourceType: 4, resourceName: '1' }
const group = { resourceType: 32, resourceName: GROUP }
const retention = [{ name: 'retention.ms', value: '1000' }]

export const authorizationCases: readonly AuthorizationCase[] = [
  send('Produce', {
    acks: 1,
    timeoutMs: 1000,
    topicData: [{ name: TOPIC, partitionData: [{ index: 0, records: Buffer.alloc(0) }] }],
  }),
  send('Produce', {
    transactionalId: TRANSACTION,
    acks: 1,
    timeoutMs: 1000,
    topicData: [{ name: TOPIC, partitionData: [{ index: 0, records: Buffer.alloc(0) }] }],
  }),
  send('Fetch', {
    maxWaitMs: 0,
    minBytes: 0,
    topics: [
      { topic: TOPIC, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 100 }] },
    ],
  }),
  send('ListOffsets', {
    replicaId: -1,
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
  }),
  send('Metadata', { topics: [{ name: TOPIC, topicId: NO_ID }], allowAutoTopicCreation: false }),
  send('Metadata', { topics: null, allowAutoTopicCreation: false }),
  send('OffsetCommit', {
    ...{ groupId: GROUP, generationIdOrMemberEpoch: -1, memberId: '' },
    topics: [
      {
        name: TOPIC,
        partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }],
      },
    ],
  }),
  send('OffsetFetch', {
    groups: [{ groupId: GROUP, topics: [{ name: TOPIC, partitionIndexes: [0] }] }],
  }),
  send('FindCoordinator', { keyType: 0, coordinatorKeys: [GROUP] }),
  send('FindCoordinator', { keyType: 1, coordinatorKeys: [TRANSACTION] }),
  // The session timeout is too short, so that no member joins.
  send('JoinGroup', {
    ...{ groupId: GROUP, sessionTimeoutMs: 1, rebalanceTimeoutMs: 1, memberId: '' },
    ...{ protocolType: 'consumer', protocols: [{ name: 'range', metadata: Buffer.alloc(0) }] },
  }),
  send('SyncGroup', {
    ...member,
    ...{ protocolType: 'consumer', protocolName: 'range', assignments: [] },
  }),
  send('Heartbeat', member),
  send('LeaveGroup', { groupId: GROUP, members: [{ memberId: 'nobody', groupInstanceId: null }] }),
  send('DescribeGroups', { groups: [GROUP], includeAuthorizedOperations: true }),
  send('ListGroups', {}),
  send('DeleteGroups', { groupsNames: ['gone'] }),
  send('OffsetDelete', {
    groupId: GROUP,
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: 7 }] }],
  }),
  send('ConsumerGroupDescribe', { groupIds: [GROUP], includeAuthorizedOperations: true }),
  send('CreateTopics', {
    topics: [{ name: 'new', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
    timeoutMs: 1000,
    validateOnly: true,
  }),
  send('DeleteTopics', { topics: [{ name: 'gone', topicId: NO_ID }], timeoutMs: 1000 }),
  send('DeleteRecords', {
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset: 0 }] }],
    timeoutMs: 1000,
  }),
  send('CreatePartitions', {
    topics: [{ name: TOPIC, count: 2, assignments: null }],
    timeoutMs: 1000,
    validateOnly: true,
  }),
  send('InitProducerId', { transactionalId: null, transactionTimeoutMs: 1000 }),
  send('InitProducerId', { transactionalId: TRANSACTION, transactionTimeoutMs: 0 }),
  send('AddOffsetsToTxn', { transactionalId: TRANSACTION, ...producer, groupId: GROUP }),
  send('EndTxn', { transactionalId: TRANSACTION, ...producer, committed: true }),
  send('TxnOffsetCommit', {
    ...{ transactionalId: TRANSACTION, groupId: GROUP, ...producer },
    topics: [
      {
        name: TOPIC,
        partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }],
      },
    ],
  }),
  send('OffsetForLeaderEpoch', {
    topics: [{ topic: TOPIC, partitions: [{ partition: 0, leaderEpoch: 0 }] }],
  }),
  send('DescribeConfigs', {
    resources: [config, broker, group].map((each) => ({ ...each, configurationKeys: ['none'] })),
  }),
  send('AlterConfigs', {
    resources: [config, broker].map((each) => ({ ...each, configs: retention })),
    validateOnly: true,
  }),
  send('IncrementalAlterConfigs', {
    resources: [config, broker].map((each) => ({
      ...each,
      configs: retention.map((entry) => ({ ...entry, configOperation: 0 })),
    })),
    validateOnly: true,
  }),
  send('DescribeLogDirs', { topics: [] }),
  send('AlterPartitionReassignments', { timeoutMs: 1000, topics: [] }),
  send('ListPartitionReassignments', { timeoutMs: 1000, topics: [] }),
  send('ElectLeaders', { electionType: 0, topicPartitions: [], timeoutMs: 1000 }),
  send('UpdateFeatures', { timeoutMs: 1000, featureUpdates: [], validateOnly: true }),
  send('UnregisterBroker', { brokerId: 99 }),
  send('DescribeAcls', {
    ...{ resourceTypeFilter: 2, resourceNameFilter: 'none', patternTypeFilter: 3 },
    ...{ principalFilter: null, hostFilter: null, operation: 1, permissionType: 1 },
  }),
  send('CreateAcls', { creations: [] }),
  send('DeleteAcls', { filters: [] }),
  send('DescribeUserScramCredentials', { users: [] }),
  send('AlterUserScramCredentials', {
    deletions: [{ name: 'gone', mechanism: 1 }],
    upsertions: [],
  }),
  send('DescribeClientQuotas', { components: [], strict: false }),
  send('AlterClientQuotas', {
    entries: [{ entity: [{ entityType: 'user', entityName: 'gone' }], ops: [] }],
    validateOnly: true,
  }),
  send('DescribeCluster', { includeClusterAuthorizedOperations: true }),
  send('DescribeProducers', { topics: [{ name: TOPIC, partitionIndexes: [0] }] }),
  send('DescribeTransactions', { transactionalIds: [TRANSACTION] }),
  send('ListTransactions', { stateFilters: [], producerIdFilters: [] }),
  send('ListConfigResources', {}),
  send('DescribeTopicPartitions', {
    topics: [{ name: TOPIC }],
    responsePartitionLimit: 10,
    cursor: null,
  }),
  send('DescribeQuorum', {
    topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
  }),
]
