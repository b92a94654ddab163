// Requests that applications send seldom, and those of share groups. Their answers depend on the
// rest of the cluster or on timers, so only their errors are compared.
import type { ApiName, RequestDrafts } from '#protocol'
import { batchOf, partitionOf, type Step, topicOf } from './record-steps.ts'
import type { Session } from './session.ts'

function step<Name extends ApiName>(
  name: Name,
  request: (session: Session) => RequestDrafts[Name],
  from = 0,
): Step {
  return (session) =>
    session.ask(name, request(session), { version: session.version(name, from), errorsOnly: true })
}

const acl = { resourceName: 'a', principal: 'User:a', host: '*', operation: 3, permissionType: 3 }
const anyAcl = { resourceNameFilter: null, principalFilter: null, hostFilter: null }
const filter = { resourceTypeFilter: 1, ...anyAcl, operation: 1, permissionType: 1 }
const named = (session: Session) => ({ ...topicOf(session), index: partitionOf(session) })

export const RARE: Step[] = [
  step('CreateAcls', () => ({ creations: [{ resourceType: 2, ...acl }] })),
  step('DescribeAcls', () => filter),
  step('DeleteAcls', () => ({ filters: [filter] })),
  step('CreateDelegationToken', () => ({ renewers: [], maxLifetimeMs: -1 }), 1),
  step('RenewDelegationToken', () => ({ hmac: Buffer.alloc(8), renewPeriodMs: 1 }), 1),
  step('DescribeDelegationToken', () => ({ owners: null }), 1),
  step('SaslHandshake', () => ({ mechanism: 'PLAIN' })),
  step('SaslAuthenticate', () => ({ authBytes: Buffer.alloc(1) })),
  step('GetTelemetrySubscriptions', (session) => ({ clientInstanceId: session.topicId })),
  step('UnregisterBroker', () => ({ brokerId: 7 })),
  step('ApiVersions', ({ random }) => ({
    clientSoftwareName: random.pick(['a', 'a_b', '', '-a', 'a b']),
    clientSoftwareVersion: random.pick(['1', '1', '1+2', '']),
  })),
  step('DescribeCluster', (session) => ({
    includeClusterAuthorizedOperations: false,
    endpointType: session.random.below(4),
  })),
  step('DescribeQuorum', (session) => {
    const topicName = session.mostly('__cluster_metadata', 'a')
    return { topics: [{ topicName, partitions: [{ partitionIndex: session.mostly(0, 1) }] }] }
  }),
  step('ListGroups', ({ random }) => ({
    statesFilter: [random.pick(['Stable', 'stable', 'nonsense'])],
    typesFilter: [random.pick(['classic', 'nonsense'])],
  })),
  step('ListTransactions', ({ random }) => ({
    stateFilters: [random.pick(['Ongoing', 'nonsense'])],
    producerIdFilters: [],
    transactionalIdPattern: random.pick([null, 'a.*', '(']),
  })),
  step('ListConfigResources', ({ random }) => ({ resourceTypes: [random.pick([0, 2, 16, 99])] })),
  step('DescribeClientQuotas', (session) => {
    const component = () => ({
      entityType: session.random.pick(['user', 'client-id', 'ip', 'nonsense', '']),
      matchType: session.mostly(0, 1, 2, 9),
      match: session.mostly<string | null>('a', null),
    })
    return { components: Array.from({ length: session.random.below(3) }, component), strict: false }
  }),
  step('ListPartitionReassignments', (session) => {
    const { name, index } = named(session)
    return { timeoutMs: 10_000, topics: [{ name, partitionIndexes: [index] }] }
  }),
  step('DescribeLogDirs', (session) => {
    const { name, index } = named(session)
    return { topics: [{ topic: name, partitions: [index] }] }
  }),
  step(
    'AlterReplicaLogDirs',
    (session) => {
      const { name, index } = named(session)
      return { dirs: [{ path: '/nowhere', topics: [{ name, partitions: [index] }] }] }
    },
    1,
  ),
  step('Metadata', ({ name, random }) => ({
    topics: [{ name: random.pick([`${name}-${random.next()}`, 'a b', '', '__cluster_metadata']) }],
    allowAutoTopicCreation: true,
  })),
  step(
    'Produce',
    (session) => {
      const partition = { index: 0, records: batchOf({}) }
      const name = session.random.pick([session.name, '__consumer_offsets', '', 'a b'])
      const partitionData = session.random.pick([[partition], [partition, partition]])
      return {
        acks: 1,
        timeoutMs: 10_000,
        topicData: [{ ...topicOf(session), name, partitionData }],
      }
    },
    3,
  ),
  step('DeleteRecords', () => ({
    topics: [{ name: '__consumer_offsets', partitions: [{ partitionIndex: 0, offset: 0 }] }],
    timeoutMs: 10_000,
  })),
  step('CreateTopics', (session) => {
    const name = session.random.pick(['__cluster_metadata', '__consumer_offsets', session.name])
    const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
    return { topics: [topic], timeoutMs: session.mostly(10_000, 0, -1) }
  }),
]

const groupOf = (session: Session) => session.mostly(session.name, '', `${session.name}-missing`)

function shareSessionOf(session: Session) {
  const { topicId, index: partitionIndex } = named(session)
  const acknowledgeTypes = session.mostly([1], [9], [], [1, 1, 1], [4])
  const batch = { firstOffset: session.mostly(0, 5), lastOffset: 1, acknowledgeTypes }
  const acknowledgementBatches = session.random.pick([[], [], [batch], [batch, batch]])
  return {
    groupId: session.mostly<string | null>(session.name, '', null),
    memberId: session.mostly<string | null>('AAAAAAAAAAAAAAAAAAAAAg', '', null, 'a'.repeat(40)),
    shareSessionEpoch: session.random.pick([0, 0, 1, 1, 2, 3, -1]),
    topics: [{ topicId, partitions: [{ partitionIndex, acknowledgementBatches }] }],
  }
}

export const OF_SHARE_GROUPS: Step[] = [
  step('ShareGroupHeartbeat', (session) => ({
    groupId: groupOf(session),
    memberId: session.mostly('member', '', 'nobody'),
    memberEpoch: session.random.pick([0, 0, -1, -2, 99]),
    rackId: session.mostly(null, ''),
    subscribedTopicNames: session.mostly<string[] | null>([`${session.name}-missing`], null, []),
  })),
  step('ShareGroupDescribe', (session) => ({ groupIds: [groupOf(session)] })),
  step('ShareFetch', (session) => ({
    ...shareSessionOf(session),
    ...{ maxWaitMs: 0, minBytes: 0, maxRecords: 10, batchSize: 10, forgottenTopicsData: [] },
  })),
  step('ShareAcknowledge', shareSessionOf),
  step('DescribeShareGroupOffsets', (session) => {
    const { name: topicName, index } = named(session)
    // Kafka takes half a minute to give up on a partition that does not exist.
    const topics = [{ topicName, partitions: [Math.min(index, 1)] }]
    return { groups: [{ groupId: groupOf(session), topics }] }
  }),
  step('AlterShareGroupOffsets', (session) => {
    const { name: topicName, index: partitionIndex } = named(session)
    const partitions = [{ partitionIndex, startOffset: session.mostly(0, -1, -5, 99) }]
    return { groupId: groupOf(session), topics: [{ topicName, partitions }] }
  }),
  step('DeleteShareGroupOffsets', (session) => ({
    groupId: groupOf(session),
    topics: [{ topicName: topicOf(session).name }],
  })),
]
