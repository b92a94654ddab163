import { describe, expect, it, vi } from 'vitest'
import { ErrorCode, ZERO_UUID } from '#protocol'
import { alterConfigs } from '../../../../src/broker/api/handlers/alter-configs.ts'
import { alterPartitionReassignments } from '../../../../src/broker/api/handlers/alter-partition-reassignments.ts'
import { createAcls } from '../../../../src/broker/api/handlers/create-acls.ts'
import { createPartitions } from '../../../../src/broker/api/handlers/create-partitions.ts'
import { createTopics } from '../../../../src/broker/api/handlers/create-topics.ts'
import { deleteAcls } from '../../../../src/broker/api/handlers/delete-acls.ts'
import { deleteTopics } from '../../../../src/broker/api/handlers/delete-topics.ts'
import { describeAcls } from '../../../../src/broker/api/handlers/describe-acls.ts'
import { describeCluster } from '../../../../src/broker/api/handlers/describe-cluster.ts'
import { incrementalAlterConfigs } from '../../../../src/broker/api/handlers/incremental-alter-configs.ts'
import { listConfigResources } from '../../../../src/broker/api/handlers/list-config-resources.ts'
import { listPartitionReassignments } from '../../../../src/broker/api/handlers/list-partition-reassignments.ts'
import { updateFeatures } from '../../../../src/broker/api/handlers/update-features.ts'
import { ConfigResourceType } from '../../../../src/broker/metadata/metadata-image.ts'
import { type Node, now, setConfigs, startNode, topic } from '../controller/fixtures.ts'
import { client } from './admin-fixtures.ts'
import { advertised, versions } from './handler-client.ts'

const creating = client('CreateTopics', createTopics)
const deleting = client('DeleteTopics', deleteTopics)
const addingPartitions = client('CreatePartitions', createPartitions)
const replacingConfigs = client('AlterConfigs', alterConfigs)
const alteringConfigs = client('IncrementalAlterConfigs', incrementalAlterConfigs)
const describingCluster = client('DescribeCluster', describeCluster)
const listingResources = client('ListConfigResources', listConfigResources)
const movingPartitions = client('AlterPartitionReassignments', alterPartitionReassignments)
const listingMoves = client('ListPartitionReassignments', listPartitionReassignments)
const updatingFeatures = client('UpdateFeatures', updateFeatures)

function newTopic(name: string, numPartitions = 2) {
  return { name, numPartitions, replicationFactor: 1, assignments: [], configs: [] }
}

async function withTopics(...names: string[]): Promise<Node> {
  const node = await startNode()
  await node.controller.topics.createTopics(
    names.map((name) => topic(name)),
    now,
  )
  return node
}

const idOf = (node: Node, name: string) => node.store.current.topicsByName.get(name)!.topicId

describe('CreateTopics', () => {
  it.each(versions(0, 7))(
    'v%i creates topics, and returns an error for invalid ones',
    async (version) => {
      const node = await withTopics('old')
      const configs = [{ name: 'retention.ms', value: '77' }]
      const response = await creating(node, version, {
        topics: [{ ...newTopic('a'), configs }, newTopic('old')],
        timeoutMs: 1000,
      })
      const [a, old] = response.topics
      expect(a).toMatchObject({ name: 'a', errorCode: ErrorCode.NONE })
      expect(old).toMatchObject({ name: 'old', errorCode: ErrorCode.TOPIC_ALREADY_EXISTS })
      if (version >= 1)
        expect([a?.errorMessage, old?.errorMessage]).toEqual([
          null,
          expect.stringMatching(/exists/),
        ])
      if (version >= 5) {
        expect(a).toMatchObject({ numPartitions: 2, replicationFactor: 1 })
        const byName = new Map(a?.configs?.map((config) => [config.name, config]))
        expect(byName.get('retention.ms')).toMatchObject({ value: '77', configSource: 1 })
        expect(byName.get('cleanup.policy')).toMatchObject({ value: 'delete', configSource: 5 })
        expect(old).toMatchObject({ numPartitions: -1, replicationFactor: -1, configs: [] })
      }
      expect(a?.topicId).toBe(version >= 7 ? idOf(node, 'a') : ZERO_UUID)
    },
  )

  it("v3: accepts -1 for the broker's defaults, which kafkajs sends", async () => {
    const node = await startNode({ configs: { 'num.partitions': '6' } })
    const { topics } = await creating(node, 3, {
      topics: [{ ...newTopic('a', -1), replicationFactor: -1 }],
      timeoutMs: 1000,
    })
    expect(topics[0]?.errorCode).toBe(ErrorCode.NONE)
    expect(node.store.current.topicsByName.get('a')?.partitions).toHaveLength(6)
  })

  it('v1: validateOnly creates nothing', async () => {
    const node = await startNode()
    await creating(node, 1, { topics: [newTopic('a')], timeoutMs: 1000, validateOnly: true })
    expect(node.store.current.topicsByName.size).toBe(0)
  })

  it('returns one result for a topic listed twice', async () => {
    const node = await startNode()
    const twice = [newTopic('a'), newTopic('a')]
    const { topics } = await creating(node, 4, { topics: twice, timeoutMs: 1000 })
    expect(topics.map(({ errorCode }) => errorCode)).toEqual([ErrorCode.INVALID_REQUEST])
  })

  it('returns KAFKA_STORAGE_ERROR for every topic after the metadata log has failed', async () => {
    const node = await startNode()
    node.metadataLog.fail()
    const { topics } = await creating(node, 4, {
      topics: [newTopic('a'), newTopic('b')],
      timeoutMs: 1000,
    })
    expect(topics.map(({ errorCode }) => errorCode)).toEqual([
      ErrorCode.KAFKA_STORAGE_ERROR,
      ErrorCode.KAFKA_STORAGE_ERROR,
    ])
  })
})

describe('DeleteTopics', () => {
  it.each(versions(0, 5))('v%i deletes by name', async (version) => {
    const node = await withTopics('a', 'b')
    const { responses } = await deleting(node, version, { topicNames: ['a', 'x'], timeoutMs: 1 })
    expect(responses.map(({ name, errorCode }) => [name, errorCode])).toEqual([
      ['a', ErrorCode.NONE],
      ['x', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
    ])
    if (version >= 5) expect(responses[1]?.errorMessage).toMatch(/no such topic/)
    expect([...node.store.current.topicsByName.keys()]).toEqual(['b'])
  })

  it('v6 deletes by name or id, and returns both', async () => {
    const node = await withTopics('a', 'b')
    const [a, b] = [idOf(node, 'a'), idOf(node, 'b')]
    const unknown = Buffer.alloc(16, 7).toString('base64url')
    const { responses } = await deleting(node, 6, {
      topics: [{ name: 'a' }, { name: null, topicId: b }, { name: null, topicId: unknown }],
      timeoutMs: 1,
    })
    expect(responses.map(({ name, topicId, errorCode }) => [name, topicId, errorCode])).toEqual([
      ['a', a, ErrorCode.NONE],
      ['b', b, ErrorCode.NONE],
      [null, unknown, ErrorCode.UNKNOWN_TOPIC_ID],
    ])
  })

  it('if disabled, returns INVALID_REQUEST up to v2 and TOPIC_DELETION_DISABLED from v3 on', async () => {
    const node = await startNode({ configs: { 'delete.topic.enable': 'false' } })
    await node.controller.topics.createTopics([topic('a')], now)
    const code = async (version: number) =>
      (await deleting(node, version, { topicNames: ['a'], timeoutMs: 1 })).responses[0]?.errorCode
    expect(await code(2)).toBe(ErrorCode.INVALID_REQUEST)
    expect(await code(3)).toBe(ErrorCode.TOPIC_DELETION_DISABLED)
  })
})

describe('CreatePartitions', () => {
  it.each(versions(0, 3))(
    'v%i adds partitions, with and without manual assignments',
    async (version) => {
      const node = await withTopics('a', 'b')
      const { results } = await addingPartitions(node, version, {
        topics: [
          { name: 'a', count: 3, assignments: null },
          { name: 'b', count: 2, assignments: [{ brokerIds: [1] }] },
          { name: 'x', count: 2, assignments: null },
        ],
        timeoutMs: 1000,
        validateOnly: false,
      })
      expect(results.map(({ name, errorCode }) => [name, errorCode])).toEqual([
        ['a', ErrorCode.NONE],
        ['b', ErrorCode.NONE],
        ['x', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
      ])
      expect(node.store.current.topicsByName.get('a')?.partitions).toHaveLength(3)
    },
  )
})

describe('AlterConfigs and IncrementalAlterConfigs', () => {
  const resource = { resourceType: 2, resourceName: 'a' }
  const configsOf = (node: Node) =>
    Object.fromEntries(node.store.current.topicsByName.get('a')?.configs ?? [])

  it.each(versions(0, 2))('AlterConfigs v%i replaces all overrides', async (version) => {
    const node = await withTopics('a')
    await alteringConfigs(node, 0, {
      resources: [
        { ...resource, configs: [{ name: 'segment.ms', configOperation: 0, value: '9' }] },
      ],
      validateOnly: false,
    })
    const { responses } = await replacingConfigs(node, version, {
      resources: [
        { ...resource, configs: [{ name: 'retention.ms', value: '5' }] },
        { resourceType: 2, resourceName: 'x', configs: [] },
      ],
      validateOnly: false,
    })
    expect(responses).toMatchObject([
      { ...resource, errorCode: ErrorCode.NONE, errorMessage: null },
      { resourceName: 'x', errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
    ])
    expect(configsOf(node)).toEqual({ 'retention.ms': '5' })
  })

  it.each(versions(0, 1))(
    'IncrementalAlterConfigs v%i changes individual configs',
    async (version) => {
      const node = await withTopics('a')
      const alter = (name: string, configOperation: number, value: string | null) =>
        alteringConfigs(node, version, {
          resources: [{ ...resource, configs: [{ name, configOperation, value }] }],
          validateOnly: false,
        })
      await alter('retention.ms', 0, '5')
      await alter('cleanup.policy', 2, 'compact')
      expect(configsOf(node)).toEqual({ 'retention.ms': '5', 'cleanup.policy': 'delete,compact' })
      await alter('retention.ms', 1, null)
      const { responses } = await alter('retention.ms', 0, 'soon')
      expect(responses[0]).toMatchObject({ errorCode: ErrorCode.INVALID_CONFIG })
      expect(responses[0]?.errorMessage).toContain('retention.ms')
      expect(configsOf(node)).toEqual({ 'cleanup.policy': 'delete,compact' })
    },
  )
})

describe('DescribeCluster', () => {
  it.each(versions(0, 2))('v%i returns cluster id, controller and brokers', async (version) => {
    const node = await startNode()
    const response = await describingCluster(node, version, {
      includeClusterAuthorizedOperations: true,
    })
    expect(response).toMatchObject({
      errorCode: ErrorCode.NONE,
      clusterId: 'hEJPdJv4TGKzEwfe9YnAJA',
      controllerId: 1,
      brokers: [{ brokerId: 1, ...advertised, rack: null, isFenced: false }],
      clusterAuthorizedOperations: 0b1111110100000,
    })
  })

  it('supports only endpoints of type broker', async () => {
    const node = await startNode()
    const code = async (endpointType: number) => {
      const request = { includeClusterAuthorizedOperations: false, endpointType }
      return (await describingCluster(node, 1, request)).errorCode
    }
    expect(await code(2)).toBe(ErrorCode.MISMATCHED_ENDPOINT_TYPE)
    expect(await code(3)).toBe(ErrorCode.UNSUPPORTED_ENDPOINT_TYPE)
  })
})

describe('ListConfigResources', () => {
  it('v0 lists client metrics subscriptions', async () => {
    const node = await withTopics('a')
    await setConfigs(node, ConfigResourceType.CLIENT_METRICS, 'all', { metrics: '*' })
    const { configResources } = await listingResources(node, 0, {})
    expect(configResources.map(({ resourceName }) => resourceName)).toEqual(['all'])
  })

  it('v1 lists the resources of the requested types, or of all types', async () => {
    const node = await withTopics('a')
    const list = async (resourceTypes: number[]) => {
      const { configResources, errorCode } = await listingResources(node, 1, { resourceTypes })
      return [errorCode, configResources.map((resource) => Object.values(resource).join('/'))]
    }
    expect(await list([2])).toEqual([ErrorCode.NONE, ['a/2']])
    expect(await list([])).toEqual([ErrorCode.NONE, ['a/2', '1/4', '1/8']])
    expect(await list([2, 99])).toEqual([ErrorCode.UNSUPPORTED_VERSION, []])
  })
})

describe('partition reassignments', () => {
  it('of thousands of partitions are decided on in pieces', async () => {
    const node = await withTopics('a')
    const decided = vi.spyOn(node.controller, 'alterReassignments')
    const partitions = Array.from({ length: 600 }, (_, partitionIndex) => ({
      partitionIndex,
      replicas: [1],
    }))
    const { responses } = await movingPartitions(node, 1, { topics: [{ name: 'a', partitions }] })
    const [moved] = responses
    expect(moved?.partitions.map(({ errorCode }) => errorCode)).toEqual([
      ErrorCode.NONE,
      ...new Array(599).fill(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
    ])
    expect(decided.mock.calls.map(([piece]) => piece.length)).toEqual([250, 250, 100])
  })

  it('to the current replicas succeed, and to unknown brokers fail', async () => {
    const node = await withTopics('a')
    const partitions = [[1], null, [], [1, 1], [2]].map((replicas) => ({
      partitionIndex: 0,
      replicas,
    }))
    const response = await movingPartitions(node, 1, {
      topics: [
        { name: 'a', partitions },
        { name: 'a', partitions: [{ partitionIndex: 9, replicas: [1] }] },
      ],
    })
    expect(response.errorCode).toBe(ErrorCode.NONE)
    expect(
      response.responses.map((one) => one.partitions.map(({ errorCode }) => errorCode)),
    ).toEqual([
      [
        ErrorCode.NONE,
        ErrorCode.NO_REASSIGNMENT_IN_PROGRESS,
        ErrorCode.INVALID_REPLICA_ASSIGNMENT,
        ErrorCode.INVALID_REPLICA_ASSIGNMENT,
        ErrorCode.INVALID_REPLICA_ASSIGNMENT,
      ],
      [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
    ])
  })

  it('are listed as empty when none is in progress', async () => {
    const node = await withTopics('a')
    expect(await listingMoves(node, 0, { topics: null })).toMatchObject({
      errorCode: ErrorCode.NONE,
      topics: [],
    })
  })
})

describe('ACL requests without an authorizer return SECURITY_DISABLED', () => {
  const filter = {
    resourceTypeFilter: 1,
    resourceNameFilter: null,
    principalFilter: null,
    hostFilter: null,
    operation: 1,
    permissionType: 1,
  }

  it.each(versions(0, 3))('v%i', async (version) => {
    const node = await startNode()
    const described = await client('DescribeAcls', describeAcls)(node, version, filter)
    expect(described).toMatchObject({ errorCode: ErrorCode.SECURITY_DISABLED, resources: [] })
    const creation = {
      resourceType: 2,
      resourceName: 'a',
      principal: 'User:a',
      host: '*',
      operation: 3,
      permissionType: 3,
    }
    const created = await client('CreateAcls', createAcls)(node, version, {
      creations: [creation, creation],
    })
    expect(created.results.map(({ errorCode }) => errorCode)).toEqual([
      ErrorCode.SECURITY_DISABLED,
      ErrorCode.SECURITY_DISABLED,
    ])
    const deleted = await client('DeleteAcls', deleteAcls)(node, version, { filters: [filter] })
    expect(deleted.filterResults).toMatchObject([
      { errorCode: ErrorCode.SECURITY_DISABLED, matchingAcls: [] },
    ])
  })
})

describe('UpdateFeatures', () => {
  it.each(versions(0, 1))('v%i names each feature if all could be updated', async (version) => {
    const node = await startNode()
    const update = (feature: string) => ({ feature, maxVersionLevel: 1, allowDowngrade: false })
    const updating = (...features: string[]) =>
      updatingFeatures(node, version, { timeoutMs: 1000, featureUpdates: features.map(update) })
    const done = { errorCode: ErrorCode.NONE }
    const results = [{ feature: 'group.version', ...done }]
    expect(await updating('group.version')).toMatchObject({ ...done, results })
    const refused = { errorCode: ErrorCode.INVALID_UPDATE_VERSION, results: [] }
    expect(await updating('group.version', 'unknown')).toMatchObject(refused)
  })
})
