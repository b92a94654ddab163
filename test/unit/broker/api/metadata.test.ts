import { describe, expect, it, vi } from 'vitest'
import { ErrorCode, type MetadataRequestDraft, readMetadataResponse, ZERO_UUID } from '#protocol'
import { metadata } from '../../../../src/broker/api/handlers/metadata.ts'
import { type Node, now, startNode, topic } from '../controller/fixtures.ts'
import { callOn, client } from './admin-fixtures.ts'
import { advertised, answered, versions } from './handler-client.ts'

const send = client('Metadata', metadata)

const NOT_REQUESTED = -2147483648
const UNKNOWN_ID = Buffer.alloc(16, 7).toString('base64url')

async function withTopics(...names: string[]): Promise<Node> {
  const node = await startNode({ configs: { 'auto.create.topics.enable': 'false' } })
  await node.controller.topics.createTopics(
    names.map((name) => topic(name, { partitionCount: 2 })),
    now,
  )
  return node
}

const all = (version: number): MetadataRequestDraft => ({ topics: version === 0 ? [] : null })
const named = (...names: string[]) => ({ topics: names.map((name) => ({ name })) })
const idOf = (node: Node, name: string) => node.store.current.topicsByName.get(name)!.topicId

describe('Metadata', () => {
  it.each(versions(0, 13))(
    'v%i returns broker, controller, cluster id and topics',
    async (version) => {
      const node = await withTopics('a')
      const response = await send(node, version, all(version))
      expect(response.brokers).toEqual([{ nodeId: 1, ...advertised, rack: null }])
      if (version >= 1) expect(response.controllerId).toBe(1)
      if (version >= 2) expect(response.clusterId).toBe('hEJPdJv4TGKzEwfe9YnAJA')
      expect(response.topics).toHaveLength(1)
      expect(response.topics[0]).toMatchObject({
        errorCode: ErrorCode.NONE,
        name: 'a',
        topicId: version >= 10 ? idOf(node, 'a') : ZERO_UUID,
      })
      expect(response.topics[0]?.partitions).toEqual(
        [0, 1].map((partitionIndex) => ({
          errorCode: ErrorCode.NONE,
          partitionIndex,
          leaderId: 1,
          leaderEpoch: version >= 7 ? 0 : -1,
          replicaNodes: [1],
          isrNodes: [1],
          offlineReplicas: [],
        })),
      )
    },
  )

  it('an empty list means all topics in v0; from v1 on, null does', async () => {
    const node = await withTopics('a', 'b')
    expect((await send(node, 0, { topics: [] })).topics).toHaveLength(2)
    expect((await send(node, 1, { topics: [] })).topics).toHaveLength(0)
    expect((await send(node, 1, { topics: null })).topics).toHaveLength(2)
  })

  it('returns UNKNOWN_TOPIC_OR_PARTITION for an unknown topic, INVALID_TOPIC_EXCEPTION for an invalid name', async () => {
    const node = await withTopics('a')
    const { topics } = await send(node, 9, named('a', 'x', 'no good', 'a'))
    expect(topics.map(({ name, errorCode }) => [name, errorCode])).toEqual([
      ['a', ErrorCode.NONE],
      ['x', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
      ['no good', ErrorCode.INVALID_TOPIC_EXCEPTION],
    ])
  })

  it('v12 finds topics by id, and returns unknown ids without a name', async () => {
    const node = await withTopics('a')
    const request = [idOf(node, 'a'), UNKNOWN_ID].map((topicId) => ({ topicId, name: null }))
    const { topics } = await send(node, 12, { topics: request })
    expect(topics.map(({ name, topicId, errorCode }) => [name, topicId, errorCode])).toEqual([
      ['a', idOf(node, 'a'), ErrorCode.NONE],
      [null, UNKNOWN_ID, ErrorCode.UNKNOWN_TOPIC_ID],
    ])
  })

  it.each([10, 11])(
    'v%i: returns INVALID_REQUEST for all topics if one has an id or a null name',
    async (version) => {
      const node = await withTopics('a')
      for (const bad of [
        { topicId: ZERO_UUID, name: null },
        { topicId: idOf(node, 'a'), name: 'a' },
      ]) {
        const { topics } = await send(node, version, { topics: [bad, { name: 'a' }] })
        expect(topics.map(({ errorCode }) => errorCode)).toEqual([
          ErrorCode.INVALID_REQUEST,
          ErrorCode.INVALID_REQUEST,
        ])
      }
    },
  )

  it('returns authorized operations on request, in the versions that have them', async () => {
    const node = await withTopics('a')
    const everything = {
      ...named('a'),
      includeTopicAuthorizedOperations: true,
      includeClusterAuthorizedOperations: true,
    }
    const v8 = await send(node, 8, everything)
    // Bit fields of Kafka's AclOperation codes for a topic and for the cluster.
    expect(v8.topics[0]?.topicAuthorizedOperations).toBe(0b110111111000)
    expect(v8.clusterAuthorizedOperations).toBe(0b1111110100000)
    const v11 = await send(node, 11, { ...named('a'), includeTopicAuthorizedOperations: true })
    expect(v11.topics[0]?.topicAuthorizedOperations).toBe(0b110111111000)
    const without = await send(node, 8, named('a'))
    expect(without.topics[0]?.topicAuthorizedOperations).toBe(NOT_REQUESTED)
    expect(without.clusterAuthorizedOperations).toBe(NOT_REQUESTED)
  })

  it('marks internal topics', async () => {
    const node = await startNode()
    await node.controller.topics.ensureInternalTopic('__consumer_offsets')
    const { topics } = await send(node, 1, named('__consumer_offsets'))
    expect(topics[0]?.isInternal).toBe(true)
  })

  it('returns the address to which the client has connected', async () => {
    const node = await withTopics('a')
    const elsewhere = { host: '10.0.0.1', port: 1234 }
    const request = Buffer.from([0, 0, 0, 0])
    for (const address of [advertised, elsewhere, advertised]) {
      const bytes = await answered('Metadata', metadata, callOn(node, 0, address), request)
      expect(readMetadataResponse(...bytes, 0).brokers[0]).toMatchObject(address)
    }
  })

  it('returns changes of the cluster at once, despite caching', async () => {
    const node = await withTopics('a')
    expect((await send(node, 12, { topics: null })).topics).toHaveLength(1)
    await node.controller.topics.createTopics([topic('b')], now)
    expect((await send(node, 12, { topics: null })).topics).toHaveLength(2)
    await node.controller.topics.deleteTopics([{ name: 'a', topicId: ZERO_UUID }])
    expect((await send(node, 12, { topics: null })).topics.map(({ name }) => name)).toEqual(['b'])
  })

  // librdkafka issue 5049: the null array for all topics is four zero bytes instead of one.
  it.each([9, 10, 11, 12])(
    'v%i: accepts requests for all topics from librdkafka 2.1 to 2.15',
    async (version) => {
      const node = await withTopics('a')
      const flags = version <= 10 ? [1, 0, 0] : [1, 0]
      const request = Buffer.from([0, 0, 0, 0, ...flags, 0])
      const bytes = await answered('Metadata', metadata, callOn(node, version), request)
      const response = readMetadataResponse(...bytes, version)
      expect(response.topics.map(({ name }) => name)).toEqual(['a'])
    },
  )

  it('returns LEADER_NOT_AVAILABLE for a partition without a leader', async () => {
    const node = await withTopics('a')
    const change = { topicId: idOf(node, 'a'), partitionIndex: 1, leaderId: -1 }
    const { offset } = node.store.current
    node.store.committed([{ type: 'PartitionChangeRecord', ...change }], offset)
    const { topics } = await send(node, 12, named('a'))
    expect(topics[0]?.partitions[1]).toMatchObject({
      errorCode: ErrorCode.LEADER_NOT_AVAILABLE,
      leaderId: -1,
    })
  })
})

describe('Metadata of topics that do not exist yet', () => {
  it('creates the listed topics, and returns them', async () => {
    const node = await startNode({ configs: { 'num.partitions': '3' } })
    const { topics } = await send(node, 4, { ...named('a', 'b'), allowAutoTopicCreation: true })
    expect(topics.map(({ name, partitions }) => [name, partitions.length])).toEqual([
      ['a', 3],
      ['b', 3],
    ])
  })

  it("always creates them below v4; later versions need the flag, and all versions the broker's config", async () => {
    const node = await startNode()
    await send(node, 3, named('a'))
    await send(node, 9, { ...named('b'), allowAutoTopicCreation: false })
    expect([...node.store.current.topicsByName.keys()]).toEqual(['a'])
    const forbidding = await startNode({ configs: { 'auto.create.topics.enable': 'false' } })
    const { topics } = await send(forbidding, 3, named('a'))
    expect(topics[0]?.errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    expect(forbidding.store.current.topicsByName.size).toBe(0)
  })

  it('returns UNKNOWN_TOPIC_OR_PARTITION for topics that cannot be created', async () => {
    const node = await startNode()
    await node.controller.topics.createTopics([topic('a.b')], now)
    const { topics } = await send(node, 9, named('a_b'))
    expect(topics[0]?.errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  })

  it('first reports a deleted topic as unknown, then creates it again', async () => {
    const node = await startNode()
    await send(node, 4, named('a', 'b'))
    await node.controller.topics.deleteTopics([{ name: 'a', topicId: ZERO_UUID }])
    const first = await send(node, 4, named('a', 'b', 'c'))
    expect(first.topics.map(({ errorCode, partitions }) => [errorCode, partitions.length])).toEqual(
      [
        [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 0],
        [ErrorCode.NONE, 1],
        [ErrorCode.NONE, 1],
      ],
    )
    const second = await send(node, 4, { ...named('a'), allowAutoTopicCreation: false })
    expect(second.topics[0]).toMatchObject({ errorCode: ErrorCode.NONE, name: 'a' })
  })

  it('creates hundreds of topics in pieces, and none of more than ten thousand', async () => {
    const node = await startNode()
    const create = vi.spyOn(node.controller.topics, 'createTopicsOnDemand')
    const names = Array.from({ length: 10_001 }, (_, index) => `topic-${index}`)
    await send(node, 4, named(...names))
    expect(create).not.toHaveBeenCalled()
    const { topics } = await send(node, 4, named(...names.slice(0, 600)))
    expect(topics.filter(({ errorCode }) => errorCode !== ErrorCode.NONE)).toEqual([])
    expect(create.mock.calls.map(([piece]) => piece.length)).toEqual([250, 250, 100])
  })

  it('limits the wait for a slow creation', async () => {
    const node = await startNode()
    node.metadataLog.held = true
    const response = send(node, 9, named('a'))
    await expect.poll(() => node.clock.timerCount).toBe(1)
    node.clock.advance(1_000)
    expect((await response).topics[0]?.errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    node.metadataLog.commit(1)
    const later = await send(node, 9, { ...named('a'), allowAutoTopicCreation: false })
    expect(later.topics[0]?.errorCode).toBe(ErrorCode.NONE)
  })
})
