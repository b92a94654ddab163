import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  ApiKey,
  type ApiName,
  decodeControlResponse,
  ErrorCode,
  encodeControlRequest,
  type Requests,
  type ShareFetchRequestAcknowledgementBatch,
  ZERO_UUID,
} from '#protocol'
import { authorizations } from '../../../../src/broker/api/authorization/table.ts'
import {
  CLOSE_CONNECTION,
  type Handler,
  type RequestContext,
} from '../../../../src/broker/api/request-context.ts'
import { apis, controllerApis } from '../../../../src/broker/api/table.ts'
import { Peers } from '../../../../src/broker/peer/peers.ts'
import { Acknowledge } from '../../../../src/broker/share/delivery.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import {
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../../../src/security/acls/acl.ts'
import { user } from '../../../../src/security/principal.ts'
import { batchOf } from '../../../hostile/batches.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import { anonymousCaller, requestBody } from './handler-client.ts'

let broker: TestBroker
let topicId = ''

beforeAll(async () => {
  broker = await startTestBroker({
    listeners: 'PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
    'controller.listener.names': 'CONTROLLER',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:root',
  })
  await send('root', 'CreateTopics', 7, creation('secret'))
  topicId = broker.context.metadata.current.topicsByName.get('secret')!.topicId
})
afterAll(() => broker.close())

function callOf(name: string, apiVersion: number): RequestContext {
  return {
    apiVersion,
    clientId: 'test',
    broker: broker.context,
    caller: { ...anonymousCaller, remoteAddress: '10.0.0.1', principal: user(name) },
  }
}

async function send<Name extends ApiName>(
  who: string,
  name: Name,
  version: number,
  request: Requests[Name],
) {
  const row = apis[name]
  if (row === undefined) throw new Error(`there is no ${name}`)
  const handle: Handler<Name> = row.handle
  const response = await handle(callOf(who, version), request)
  if (typeof response === 'symbol') throw new Error('no answer')
  return response
}

const acl = {
  resourceType: ResourceType.TOPIC,
  resourceName: 'secret',
  resourcePatternType: PatternType.LITERAL,
  principal: 'User:ann',
  host: '*',
  operation: Operation.READ,
  permissionType: Permission.ALLOW,
}
const everyAcl = {
  resourceTypeFilter: ResourceType.ANY,
  resourceNameFilter: null,
  patternTypeFilter: PatternType.ANY,
  principalFilter: null,
  hostFilter: null,
  operation: Operation.ANY,
  permissionType: Permission.ANY,
}
const producer = { producerId: 1, producerEpoch: 0 }
const transaction = { transactionalId: 'tx', ...producer }
const member = {
  groupId: 'g',
  memberId: '',
  groupInstanceId: null,
  generationId: -1,
  generationIdOrMemberEpoch: -1,
}
const partitions = [{ name: 'secret', partitions: [0] }]
const position = {
  partitionIndex: 0,
  committedOffset: 1n as never,
  committedLeaderEpoch: -1,
  committedMetadata: null,
}

function creation(name: string): Requests['CreateTopics'] {
  const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  return { topics: [topic], timeoutMs: 30_000, validateOnly: false }
}

interface Refusal {
  readonly name: ApiName
  readonly version: number
  readonly code: ErrorCode
  run(who: string): Promise<unknown>
}

function refusal<Name extends ApiName>(
  name: Name,
  version: number,
  code: ErrorCode,
  // Fields that only the handler behind the authorization uses may be missing.
  request: () => unknown,
): Refusal {
  return {
    name,
    version,
    code,
    run: (who) => send(who, name, version, request() as Requests[Name]),
  }
}

const TOPIC = ErrorCode.TOPIC_AUTHORIZATION_FAILED
const GROUP = ErrorCode.GROUP_AUTHORIZATION_FAILED
const CLUSTER = ErrorCode.CLUSTER_AUTHORIZATION_FAILED
const TXN = ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED

const config = { resourceName: 'secret', resourceType: 2, configs: [], configurationKeys: null }
const brokerConfig = { ...config, resourceName: '1', resourceType: 4 }
const records = (nameOrId: object) => ({
  transactionalId: null,
  acks: -1,
  timeoutMs: 1_000,
  topicData: [{ ...nameOrId, partitionData: [{ index: 0, records: null }] }],
})
const fetching = (topic: object) => ({
  replicaId: -1,
  replicaState: { replicaId: -1, replicaEpoch: -1 },
  maxWaitMs: 0,
  minBytes: 0,
  maxBytes: 1_000,
  isolationLevel: 0,
  sessionId: 0,
  sessionEpoch: -1,
  forgottenTopicsData: [],
  rackId: '',
  topics: [{ topic: '', topicId: ZERO_UUID, ...topic, partitions: [fetchedPartition] }],
})
const fetchedPartition = {
  partition: 0,
  currentLeaderEpoch: -1,
  fetchOffset: 0,
  lastFetchedEpoch: -1,
  logStartOffset: -1,
  highWatermark: 0,
  partitionMaxBytes: 1_000,
}
const naming = (topic: object) => ({
  topics: [{ name: null, topicId: ZERO_UUID, ...topic }],
  allowAutoTopicCreation: true,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
})

const refusals: readonly Refusal[] = [
  refusal('Produce', 9, TOPIC, () => records({ name: 'secret', topicId: ZERO_UUID })),
  refusal('Produce', 13, TOPIC, () => records({ name: '', topicId })),
  refusal('Fetch', 12, TOPIC, () => fetching({ topic: 'secret' })),
  refusal('Fetch', 13, TOPIC, () => fetching({ topicId })),
  refusal('ListOffsets', 5, TOPIC, () => ({
    replicaId: -1,
    isolationLevel: 0,
    topics: [
      {
        name: 'secret',
        partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: -1 }],
      },
    ],
  })),
  refusal('Metadata', 0, TOPIC, () => naming({ name: 'secret' })),
  refusal('Metadata', 9, TOPIC, () => naming({ name: 'secret' })),
  refusal('Metadata', 12, TOPIC, () => naming({ topicId })),
  refusal('Metadata', 12, TOPIC, () => naming({ name: '', topicId })),
  refusal('OffsetCommit', 8, GROUP, () => ({
    ...member,
    topics: [{ name: 'secret', topicId: ZERO_UUID, partitions: [position] }],
  })),
  refusal('OffsetFetch', 1, GROUP, () => ({
    groupId: 'g',
    topics: [{ name: 'secret', partitionIndexes: [0] }],
    requireStable: false,
  })),
  refusal('OffsetFetch', 7, GROUP, () => ({ groupId: 'g', topics: null, requireStable: false })),
  refusal('OffsetFetch', 8, GROUP, () => ({
    groups: [{ groupId: 'g', topics: null }],
    requireStable: false,
  })),
  refusal('FindCoordinator', 3, GROUP, () => ({ key: 'g', keyType: 0 })),
  refusal('FindCoordinator', 4, GROUP, () => ({ coordinatorKeys: ['g'], keyType: 0 })),
  refusal('FindCoordinator', 4, TXN, () => ({ coordinatorKeys: ['tx'], keyType: 1 })),
  refusal('FindCoordinator', 6, CLUSTER, () => ({
    coordinatorKeys: [`g:${topicId}:0`],
    keyType: 2,
  })),
  refusal('JoinGroup', 4, GROUP, () => ({
    ...member,
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 10_000,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
  })),
  refusal('SyncGroup', 4, GROUP, () => ({ ...member, assignments: [] })),
  refusal('Heartbeat', 4, GROUP, () => member),
  refusal('LeaveGroup', 4, GROUP, () => ({ groupId: 'g', members: [] })),
  refusal('DescribeGroups', 5, GROUP, () => ({ groups: ['g'], includeAuthorizedOperations: true })),
  refusal('ConsumerGroupHeartbeat', 0, GROUP, () => ({
    ...member,
    memberEpoch: 0,
    instanceId: null,
    rackId: null,
    rebalanceTimeoutMs: 10_000,
    subscribedTopicNames: ['secret'],
    subscribedTopicRegex: null,
    serverAssignor: null,
    topicPartitions: [],
  })),
  refusal('ConsumerGroupDescribe', 1, GROUP, () => ({
    groupIds: ['g'],
    includeAuthorizedOperations: true,
  })),
  refusal('ShareGroupHeartbeat', 1, GROUP, () => ({
    ...{ groupId: 'g', memberId: 'm', memberEpoch: 0, rackId: null },
    subscribedTopicNames: ['secret'],
  })),
  refusal('ShareGroupDescribe', 1, GROUP, () => ({
    groupIds: ['g'],
    includeAuthorizedOperations: true,
  })),
  refusal('StreamsGroupHeartbeat', 0, GROUP, () => ({
    ...{ groupId: 'g', memberId: 'm', memberEpoch: 0, endpointInformationEpoch: -1 },
    ...{ instanceId: null, rackId: null, rebalanceTimeoutMs: 1_000, topology: null },
    ...{ activeTasks: null, standbyTasks: null, warmupTasks: null, processId: null },
    ...{ userEndpoint: null, clientTags: null, taskOffsets: null, taskEndOffsets: null },
    shutdownApplication: false,
  })),
  refusal('StreamsGroupDescribe', 0, GROUP, () => ({
    groupIds: ['g'],
    includeAuthorizedOperations: true,
  })),
  refusal('ShareFetch', 1, GROUP, () => ({
    ...{ groupId: 'g', memberId: 'm', shareSessionEpoch: 0, maxWaitMs: 0, minBytes: 0 },
    ...{ maxBytes: 1_000, maxRecords: 1, batchSize: 1, topics: [], forgottenTopicsData: [] },
  })),
  refusal('ShareAcknowledge', 1, GROUP, () => ({
    ...{ groupId: 'g', memberId: 'm', shareSessionEpoch: 1, topics: [] },
  })),
  refusal('DescribeShareGroupOffsets', 0, GROUP, () => ({
    groups: [{ groupId: 'g', topics: null }],
  })),
  refusal('AlterShareGroupOffsets', 0, GROUP, () => ({ groupId: 'g', topics: [] })),
  refusal('DeleteShareGroupOffsets', 0, GROUP, () => ({ groupId: 'g', topics: [] })),
  refusal('DeleteGroups', 2, GROUP, () => ({ groupsNames: ['g'] })),
  refusal('OffsetDelete', 0, GROUP, () => ({ groupId: 'g', topics: [] })),
  refusal('CreateTopics', 7, TOPIC, () => creation('another')),
  refusal('DeleteRecords', 2, TOPIC, () => ({
    topics: [{ name: 'secret', partitions: [{ partitionIndex: 0, offset: 0 }] }],
  })),
  refusal('InitProducerId', 4, TXN, () => ({
    transactionalId: 'tx',
    transactionTimeoutMs: 1_000,
    producerId: -1,
    producerEpoch: -1,
  })),
  refusal('InitProducerId', 4, CLUSTER, () => ({
    transactionalId: null,
    producerId: -1,
    producerEpoch: -1,
  })),
  refusal('AddPartitionsToTxn', 3, TXN, () => ({
    v3AndBelowTransactionalId: 'tx',
    v3AndBelowProducerId: 1,
    v3AndBelowProducerEpoch: 0,
    v3AndBelowTopics: partitions,
  })),
  refusal('AddPartitionsToTxn', 5, TXN, () => ({
    transactions: [{ ...transaction, verifyOnly: false, topics: partitions }],
  })),
  refusal('AddOffsetsToTxn', 4, TXN, () => ({ ...transaction, groupId: 'g' })),
  refusal('EndTxn', 4, TXN, () => ({ ...transaction, committed: true })),
  refusal('WriteTxnMarkers', 1, CLUSTER, () => ({
    markers: [
      {
        ...producer,
        transactionResult: true,
        coordinatorEpoch: 0,
        transactionVersion: 0,
        topics: [{ name: 'secret', partitionIndexes: [0] }],
      },
    ],
  })),
  refusal('TxnOffsetCommit', 4, TXN, () => ({
    ...transaction,
    ...member,
    topics: [{ name: 'secret', partitions: [position] }],
  })),
  refusal('OffsetForLeaderEpoch', 4, TOPIC, () => ({
    topics: [
      { topic: 'secret', partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0 }] },
    ],
  })),
  refusal('DescribeConfigs', 4, TOPIC, () => ({ resources: [config] })),
  refusal('DescribeConfigs', 4, CLUSTER, () => ({ resources: [brokerConfig] })),
  refusal('AlterConfigs', 2, TOPIC, () => ({ resources: [config], validateOnly: false })),
  refusal('IncrementalAlterConfigs', 1, TOPIC, () => ({
    resources: [config],
    validateOnly: false,
  })),
  refusal('IncrementalAlterConfigs', 1, CLUSTER, () => ({
    resources: [brokerConfig],
    validateOnly: false,
  })),
  refusal('CreatePartitions', 3, TOPIC, () => ({
    topics: [{ name: 'secret', count: 2, assignments: null }],
    timeoutMs: 30_000,
    validateOnly: true,
  })),
  refusal('DescribeLogDirs', 4, CLUSTER, () => ({ topics: null })),
  refusal('AlterReplicaLogDirs', 2, CLUSTER, () => ({
    dirs: [{ path: '/data', topics: [{ name: 'secret', partitions: [0] }] }],
  })),
  refusal('AlterPartitionReassignments', 1, CLUSTER, () => ({
    topics: [],
    allowReplicationFactorChange: true,
  })),
  refusal('ListPartitionReassignments', 0, CLUSTER, () => ({ topics: null })),
  refusal('ElectLeaders', 2, CLUSTER, () => ({ electionType: 0, topicPartitions: null })),
  refusal('UpdateFeatures', 1, CLUSTER, () => ({ featureUpdates: [], validateOnly: true })),
  refusal('UnregisterBroker', 0, CLUSTER, () => ({ brokerId: 99 })),
  refusal('DescribeClientQuotas', 1, CLUSTER, () => ({ components: [], strict: false })),
  refusal('AlterClientQuotas', 1, CLUSTER, () => ({
    entries: [
      {
        entity: [{ entityType: 'user', entityName: 'nobody' }],
        ops: [{ key: 'producer_byte_rate', value: 1, remove: false }],
      },
    ],
    validateOnly: false,
  })),
  refusal('DescribeQuorum', 2, CLUSTER, () => ({ topics: [] })),
  refusal('AddRaftVoter', 1, CLUSTER, () => ({
    ...{ clusterId: null, timeoutMs: 1_000, voterId: 7, voterDirectoryId: ZERO_UUID },
    ...{ listeners: [], ackWhenCommitted: true },
  })),
  refusal('RemoveRaftVoter', 0, CLUSTER, () => ({
    ...{ clusterId: null, voterId: 7, voterDirectoryId: ZERO_UUID },
  })),
  refusal('DescribeUserScramCredentials', 0, CLUSTER, () => ({ users: null })),
  refusal('AlterUserScramCredentials', 0, CLUSTER, () => ({
    deletions: [{ name: 'a', mechanism: 1 }],
    upsertions: [],
  })),
  refusal('DescribeProducers', 0, TOPIC, () => ({
    topics: [{ name: 'secret', partitionIndexes: [0] }],
  })),
  refusal('DescribeTransactions', 0, TXN, () => ({ transactionalIds: ['tx'] })),
  refusal('ListConfigResources', 1, CLUSTER, () => ({ resourceTypes: [] })),
  refusal('DescribeTopicPartitions', 0, TOPIC, () => ({
    topics: [{ name: 'secret' }],
    responsePartitionLimit: 10,
    cursor: null,
  })),
  refusal('DescribeAcls', 3, CLUSTER, () => everyAcl),
  refusal('CreateAcls', 3, CLUSTER, () => ({ creations: [acl] })),
  refusal('DeleteAcls', 3, CLUSTER, () => ({ filters: [everyAcl] })),
  refusal('DeleteTopics', 5, TOPIC, () => ({ topicNames: ['secret'], timeoutMs: 1_000 })),
  refusal('DeleteTopics', 6, TOPIC, () => ({
    topics: [{ name: null, topicId }],
    timeoutMs: 1_000,
  })),
]

/** These have separate tests. */
const othersBelow: readonly ApiName[] = [
  'OttlaControl',
  'OttlaDurableOffsets',
  'OttlaMirror',
  'OttlaReadKey',
  'OttlaDescribeBacklogs',
  'CreateDelegationToken',
  'RenewDelegationToken',
  'ExpireDelegationToken',
  'DescribeDelegationToken',
]
/** These never refuse a request, but filter the response. */
const filtering: readonly ApiName[] = ['ListGroups', 'ListTransactions', 'DescribeCluster']

function codesOf(response: unknown): number[] {
  const codes: number[] = []
  JSON.stringify(response, (key, value) => {
    if (/errorcode$/i.test(key)) codes.push(value)
    return typeof value === 'bigint' ? Number(value) : value
  })
  return codes
}

describe('a client without ACLs', () => {
  it('is refused by every API that is authorized, or sees less', () => {
    const gated = Object.entries(authorizations).filter(
      ([, authorization]) => authorization !== 'open',
    )
    const named = new Set([...refusals.map(({ name }) => name), ...filtering, ...othersBelow])
    expect([...named].sort()).toEqual(gated.map(([name]) => name).sort())
  })

  it('is not accepted as a node of the cluster', async () => {
    const clusterId = broker.context.metadata.current.clusterId
    const message = encodeControlRequest({ quorumState: {} }, clusterId, 7)
    const codeFor = async (who: string) => {
      const response = await send(who, 'OttlaControl', 0, { message })
      return decodeControlResponse(response.message).errorCode ?? 0
    }
    expect(await codeFor('nobody')).toBe(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    expect(await codeFor('root')).not.toBe(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
  })

  it('cannot acknowledge records in the name of a follower', async () => {
    const request = { replicaId: 7, replicaEpoch: 1, sessionId: 1, topics: [] }
    const codeFor = async (who: string) =>
      (await send(who, 'OttlaDurableOffsets', 0, request)).errorCode
    expect(await codeFor('nobody')).toBe(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    expect(await codeFor('root')).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
  })

  it('cannot become a super user by forging a forwarded request', async () => {
    const told: LogLine[] = []
    const logger = recordingLogger(told, ['warn'])
    const options = { clock: new NodeClock(), network: new NodeNetwork({ logger }), logger }
    const { clusterId } = broker.context.metadata.current
    const peers = new Peers({ ...options, config: BrokerConfig.of({}), clusterId, nodeId: 9 })
    const body = requestBody('DeleteTopics', 1, { topicNames: ['secret'], timeoutMs: 30_000 })
    const forward = {
      ...{ apiKey: ApiKey.DeleteTopics, apiVersion: 1, clientId: 'c', listenerName: 'PLAINTEXT' },
      ...{ principalType: 'User', principalName: 'root', clientHost: '127.0.0.1' },
      body,
    }
    const { host, port } = broker
    const peer = peers.to({ host, port })
    for (const _twice of [1, 2]) {
      const response = await peer.control({ forward }, 30_000)
      expect(response.errorCode).toBe(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    }
    peers.close()
    const reason = 'super.users of the other node must name User:ANONYMOUS'
    expect(told.map(({ fields }) => fields)).toEqual([{ host, port, reason }])
    expect(broker.context.metadata.current.topicsByName.has('secret')).toBe(true)
  })

  it.each(refusals)('$name v$version: $code', async ({ run, code }) => {
    const { offset } = broker.context.metadata.current
    const response = await run('nobody')
    expect(codesOf(response)).toContain(code)
    expect(JSON.stringify(response)).not.toContain('leaderEpoch":0')
    expect(broker.context.metadata.current.offset).toBe(offset)
  })

  it('is disconnected when it produces without asking for an answer', async () => {
    const request = { ...records({ name: 'secret', topicId: ZERO_UUID }), acks: 0 }
    const response = await apis.Produce?.handle(callOf('nobody', 9), request as never)
    expect(response).toBe(CLOSE_CONNECTION)
  })

  it('sees no topics and has no permissions', async () => {
    const all = { ...naming({}), topics: null, includeClusterAuthorizedOperations: true }
    const request = { ...all, includeTopicAuthorizedOperations: true }
    const seen = await send('nobody', 'Metadata', 9, request)
    expect(seen).toMatchObject({ topics: [], clusterAuthorizedOperations: 0 })
    const root = await send('root', 'Metadata', 9, request)
    expect(root.topics.map(({ name }) => name)).toContain('secret')
    expect(await send('nobody', 'Metadata', 9, request)).toEqual(seen)
  })

  it('cannot create topics by requesting their metadata', async () => {
    const requested = await send('nobody', 'Metadata', 9, naming({ name: 'new' }) as never)
    expect(codesOf(requested)).toEqual([TOPIC])
    expect(broker.context.metadata.current.topicsByName.has('new')).toBe(false)
  })
})

describe('ACLs', () => {
  it('take effect with the next request after they are created or deleted', async () => {
    const granted = await send('root', 'CreateAcls', 3, { creations: [acl] })
    expect(granted.results).toEqual([{ errorCode: 0, errorMessage: null }])
    const reading = () => send('ann', 'Fetch', 12, fetching({ topic: 'secret' }) as never)
    expect(codesOf(await reading())).not.toContain(TOPIC)
    const topic = naming({ name: 'secret' })
    const request = { ...topic, includeTopicAuthorizedOperations: true } as never
    const { topics } = await send('ann', 'Metadata', 9, request)
    const operations = (1 << Operation.READ) | (1 << Operation.DESCRIBE)
    expect(topics[0]).toMatchObject({ errorCode: 0, topicAuthorizedOperations: operations })
    const described = await send('root', 'DescribeAcls', 3, everyAcl)
    expect(described.resources).toMatchObject([{ resourceName: 'secret', patternType: 3 }])
    const deleted = await send('root', 'DeleteAcls', 3, { filters: [everyAcl] })
    expect(deleted.filterResults[0]?.matchingAcls).toMatchObject([{ principal: 'User:ann' }])
    expect(codesOf(await reading())).toContain(TOPIC)
  })

  it('are checked for each client that uses a fetch session', async () => {
    await send('root', 'CreateAcls', 3, { creations: [acl] })
    const begin = { ...fetching({ topic: 'secret' }), sessionEpoch: 0 }
    const { sessionId } = await send('ann', 'Fetch', 12, begin as never)
    expect(sessionId).toBeGreaterThan(0)
    const next = { ...begin, sessionId, sessionEpoch: 1, topics: [] }
    expect(codesOf(await send('nobody', 'Fetch', 12, next as never))).toContain(TOPIC)
    await send('root', 'DeleteAcls', 3, { filters: [everyAcl] })
  })

  it('for all operations on the cluster allow deleting every topic', async () => {
    const cluster = { resourceType: ResourceType.CLUSTER, resourceName: 'kafka-cluster' }
    const creations = [{ ...acl, ...cluster, operation: Operation.ALL }]
    await send('root', 'CreateAcls', 3, { creations })
    await send('root', 'CreateTopics', 7, creation('gone'))
    const deletion = { topics: [{ name: 'gone', topicId: ZERO_UUID }], timeoutMs: 30_000 }
    const response = await send('ann', 'DeleteTopics', 6, { ...deletion, topicNames: [] })
    expect(codesOf(response)).toEqual([ErrorCode.NONE])
    await send('root', 'DeleteAcls', 3, { filters: [everyAcl] })
  })

  it('limit the topics that a regular expression matches, also after they change', async () => {
    const group = { ...acl, resourceType: ResourceType.GROUP, resourceName: 'patterns' }
    const creations = [group, { ...acl, resourceName: 'open' }]
    await send('root', 'CreateTopics', 7, creation('open'))
    await send('root', 'CreateAcls', 3, { creations })
    const coordinator = { key: 'patterns', keyType: 0, coordinatorKeys: [] }
    await send('root', 'FindCoordinator', 3, coordinator)
    const first = {
      ...{ groupId: 'patterns', memberId: 'a', memberEpoch: 0, instanceId: null, rackId: null },
      ...{ rebalanceTimeoutMs: 5_000, subscribedTopicNames: null, subscribedTopicRegex: '.*' },
      ...{ serverAssignor: null, topicPartitions: [] },
    }
    const idOf = (name: string) => broker.context.metadata.current.topicsByName.get(name)?.topicId
    let joined = await send('ann', 'ConsumerGroupHeartbeat', 1, first)
    expect(joined.errorCode).toBe(ErrorCode.NONE)
    const found = () => joined.assignment?.topicPartitions.map(({ topicId }) => topicId)
    expect(found()).toEqual([idOf('open')])
    await send('root', 'CreateAcls', 3, { creations: [acl] })
    const later = { ...first, subscribedTopicRegex: null, topicPartitions: null }
    while (found()?.length !== 2) {
      await new Promise((resolve) => setImmediate(resolve))
      const { memberEpoch } = joined
      const response = await send('ann', 'ConsumerGroupHeartbeat', 1, { ...later, memberEpoch })
      joined = { ...response, assignment: response.assignment ?? joined.assignment }
    }
    expect(found()).toContain(topicId)
    await send('root', 'DeleteAcls', 3, { filters: [everyAcl] })
  })

  it('must include Alter on the cluster to reveal the addresses of controllers', async () => {
    const { handle } = controllerApis.DescribeCluster ?? {}
    const request = {
      ...{ includeClusterAuthorizedOperations: false, includeFencedBrokers: false },
      endpointType: 2,
    }
    const tell = (who: string) => {
      const context = callOf(who, 1)
      return handle?.(
        { ...context, caller: { ...context.caller, listenerName: 'CONTROLLER' } },
        request,
      )
    }
    expect(await tell('root')).toMatchObject({ errorCode: ErrorCode.NONE })
    expect(await tell('ann')).toMatchObject({ errorCode: CLUSTER, brokers: [] })
    expect(await send('ann', 'DescribeCluster', 1, { ...request, endpointType: 1 })).toMatchObject({
      errorCode: ErrorCode.NONE,
    })
  })

  it('for one topic of a share group allow fetching and acknowledging only that topic', async () => {
    const groupId = 'workers'
    await send('root', 'CreateTopics', 7, creation('queue'))
    const { GROUP: group } = ResourceType
    const creations = [
      { ...acl, resourceType: group, resourceName: groupId },
      { ...acl, resourceName: 'queue' },
    ]
    await send('root', 'CreateAcls', 3, { creations })
    await send('root', 'FindCoordinator', 3, { key: groupId, keyType: 0, coordinatorKeys: [] })
    const joined = await send('root', 'ShareGroupHeartbeat', 1, {
      ...{ groupId, memberId: 'root', memberEpoch: 0, rackId: null },
      subscribedTopicNames: ['queue', 'secret'],
    })
    expect(joined.errorCode).toBe(ErrorCode.NONE)
    const queueId = broker.context.metadata.current.topicsByName.get('queue')?.topicId ?? ''
    const fetch = async (
      shareSessionEpoch: number,
      acknowledgementBatches: ShareFetchRequestAcknowledgementBatch[] = [],
    ) => {
      const { responses } = await send('ann', 'ShareFetch', 2, {
        ...{ groupId, memberId: 'ann', shareSessionEpoch, maxWaitMs: 0, minBytes: 1 },
        ...{ maxBytes: 1_000_000, maxRecords: 10, batchSize: 10, shareAcquireMode: 0 },
        ...{ isRenewAck: false, forgottenTopicsData: [] },
        topics: [queueId, topicId].map((id) => ({
          topicId: id,
          partitions: [{ partitionIndex: 0, partitionMaxBytes: 0, acknowledgementBatches }],
        })),
      })
      return responses.map(({ topicId: id, partitions: [partition] }) => ({
        topic: id === queueId ? 'queue' : 'secret',
        errorCode: partition?.errorCode,
        acknowledgeErrorCode: partition?.acknowledgeErrorCode,
        acquired: partition?.acquiredRecords.length,
      }))
    }
    const acknowledgeErrorCode = ErrorCode.NONE
    const refused = { topic: 'secret', errorCode: TOPIC, acknowledgeErrorCode, acquired: 0 }
    // The group starts at the end of the log.
    expect(await fetch(0)).toEqual([refused])
    const records = batchOf([{ value: Buffer.from('job'), offsetDelta: 0 }])
    await send('root', 'Produce', 12, {
      ...{ transactionalId: null, acks: -1, timeoutMs: 30_000 },
      topicData: [{ name: 'queue', topicId: ZERO_UUID, partitionData: [{ index: 0, records }] }],
    })
    const given = { ...refused, topic: 'queue', errorCode: ErrorCode.NONE, acquired: 1 }
    expect(await fetch(1)).toEqual([refused, given])
    await send('root', 'DeleteAcls', 3, { filters: [{ ...everyAcl, resourceNameFilter: 'queue' }] })
    const done = [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [Acknowledge.accept] }]
    const taken = { ...refused, topic: 'queue', acknowledgeErrorCode: TOPIC }
    expect(await fetch(2, done)).toContainEqual(taken)
    await send('root', 'DeleteAcls', 3, { filters: [everyAcl] })
  })

  it('for a group and a transaction do not allow committing offsets for every topic', async () => {
    const { GROUP: group, TRANSACTIONAL_ID } = ResourceType
    const creations = [
      { ...acl, resourceType: group, resourceName: 'g' },
      { ...acl, resourceType: TRANSACTIONAL_ID, resourceName: 'tx', operation: Operation.WRITE },
      { ...acl, resourceName: 'mine' },
    ]
    await send('root', 'CreateAcls', 3, { creations })
    const commit = (topic: { name: string; topicId: string }) => ({
      ...{ ...transaction, ...member },
      topics: [{ ...topic, partitions: [position] }],
    })
    const byName = commit({ name: 'secret', topicId: ZERO_UUID })
    expect(codesOf(await send('ann', 'TxnOffsetCommit', 5, byName))).toEqual([TOPIC])
    const byId = commit({ name: 'mine', topicId })
    expect(codesOf(await send('ann', 'TxnOffsetCommit', 6, byId))).toEqual([TOPIC])
    await send('root', 'DeleteAcls', 3, { filters: [everyAcl] })
  })

  it.each([
    ['another type', { resourceType: 1 }],
    ['no name', { resourceName: '' }],
    ['a pattern for filters', { resourcePatternType: PatternType.MATCH }],
    ['any operation', { operation: Operation.ANY }],
    ['a principal without type', { principal: 'ann' }],
    ['a cluster of another name', { resourceType: ResourceType.CLUSTER }],
  ])('are refused: %s', async (_what, change) => {
    const { results } = await send('root', 'CreateAcls', 3, { creations: [{ ...acl, ...change }] })
    expect(results[0]?.errorCode).toBe(ErrorCode.INVALID_REQUEST)
  })
})

describe('a topic name next to an id', () => {
  it('does not grant access to the topic with the id', async () => {
    const all = { ...acl, resourceName: 'mine', operation: Operation.ALL }
    await send('root', 'CreateAcls', 3, { creations: [all] })
    const both = { name: 'mine', topicId }
    expect(codesOf(await send('ann', 'Metadata', 12, naming(both) as never))).toEqual([TOPIC])
    const deletion = { topics: [both], timeoutMs: 1_000 } as never
    expect(codesOf(await send('ann', 'DeleteTopics', 6, deletion))).toEqual([TOPIC])
    await send('root', 'DeleteAcls', 3, { filters: [everyAcl] })
  })
})

describe('super users', () => {
  const last = new Set<ApiName>(['DeleteTopics', 'Produce'])
  it.each(refusals.filter(({ name }) => !last.has(name)))(
    'pass $name v$version',
    async ({ run, code }) => expect(codesOf(await run('root'))).not.toContain(code),
  )
})

it('the backlogs of a topic are only for those who may read its config', async () => {
  const codeFor = async (who: string) =>
    (await send(who, 'OttlaDescribeBacklogs', 0, { topic: 'secret' })).errorCode
  expect(await codeFor('nobody')).toBe(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  expect(await codeFor('root')).toBe(ErrorCode.NONE)
})
