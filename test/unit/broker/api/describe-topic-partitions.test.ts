import { describe, expect, it } from 'vitest'
import { type DescribeTopicPartitionsRequestDraft, ErrorCode, ZERO_UUID } from '#protocol'
import { describeTopicPartitions } from '../../../../src/broker/api/handlers/describe-topic-partitions.ts'
import { type Node, now, startNode, topic } from '../controller/fixtures.ts'
import { client } from './admin-fixtures.ts'

const send = client('DescribeTopicPartitions', describeTopicPartitions)

async function withTopics(): Promise<Node> {
  const node = await startNode()
  const sizes = { c: 1, a: 3, b: 2 }
  await node.controller.topics.createTopics(
    Object.entries(sizes).map(([name, partitionCount]) => topic(name, { partitionCount })),
    now,
  )
  return node
}

const named = (...names: string[]) => names.map((name) => ({ name }))

async function pages(node: Node, request: DescribeTopicPartitionsRequestDraft) {
  const seen: string[] = []
  let cursor: DescribeTopicPartitionsRequestDraft['cursor'] = null
  do {
    const response = await send(node, 0, { ...request, cursor })
    const page = response.topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex }) => `${name}-${partitionIndex}`),
    )
    seen.push(page.join(' '))
    cursor = response.nextCursor
  } while (cursor !== null)
  return seen
}

describe('DescribeTopicPartitions', () => {
  it('returns all topics, sorted by name, if none are listed', async () => {
    const node = await withTopics()
    const { topics, nextCursor } = await send(node, 0, { topics: [] })
    expect(topics.map(({ name }) => name)).toEqual(['a', 'b', 'c'])
    expect(nextCursor).toBeNull()
    expect(topics[1]).toMatchObject({
      errorCode: ErrorCode.NONE,
      topicId: node.store.current.topicsByName.get('b')?.topicId,
      isInternal: false,
      topicAuthorizedOperations: 0b110111111000,
    })
    expect(topics[1]?.partitions[1]).toEqual({
      errorCode: ErrorCode.NONE,
      partitionIndex: 1,
      leaderId: 1,
      leaderEpoch: 0,
      replicaNodes: [1],
      isrNodes: [1],
      eligibleLeaderReplicas: [],
      lastKnownElr: [],
      offlineReplicas: [],
    })
  })

  it.each([
    [1, ['a-0', 'a-1', 'a-2', 'b-0', 'b-1', 'c-0']],
    [2, ['a-0 a-1', 'a-2 b-0', 'b-1 c-0']],
    [3, ['a-0 a-1 a-2', 'b-0 b-1 c-0']],
    [4, ['a-0 a-1 a-2 b-0', 'b-1 c-0']],
    [2000, ['a-0 a-1 a-2 b-0 b-1 c-0']],
  ])('returns pages of %i partitions', async (responsePartitionLimit, expected) => {
    const node = await withTopics()
    expect(await pages(node, { topics: [], responsePartitionLimit })).toEqual(expected)
    const requested = { topics: named('c', 'b', 'a'), responsePartitionLimit }
    expect(await pages(node, requested)).toEqual(expected)
  })

  it('continues after a topic that was deleted between two pages', async () => {
    const node = await withTopics()
    await node.controller.topics.deleteTopics([{ name: 'b', topicId: ZERO_UUID }])
    const cursor = { topicName: 'b', partitionIndex: 1 }
    const { topics } = await send(node, 0, { topics: [], cursor })
    expect(topics.map(({ name }) => name)).toEqual(['c'])
  })

  it('returns UNKNOWN_TOPIC_OR_PARTITION for unknown topics among known ones', async () => {
    const node = await withTopics()
    const { topics } = await send(node, 0, { topics: named('x', 'a') })
    expect(topics.map(({ name, errorCode }) => [name, errorCode])).toEqual([
      ['a', ErrorCode.NONE],
      ['x', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
    ])
  })

  it('returns INVALID_REQUEST for a cursor on a topic that is not listed', async () => {
    const node = await withTopics()
    for (const cursor of [
      { topicName: 'a', partitionIndex: -1 },
      { topicName: '0', partitionIndex: 0 },
    ]) {
      const { topics } = await send(node, 0, { topics: named('a'), cursor })
      expect(topics.map(({ errorCode }) => errorCode)).toEqual([ErrorCode.INVALID_REQUEST])
    }
  })

  it('makes progress even with a limit of zero or less', async () => {
    const node = await withTopics()
    expect(await pages(node, { topics: [], responsePartitionLimit: -5 })).toHaveLength(6)
  })
})
