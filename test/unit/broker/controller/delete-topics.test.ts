import { describe, expect, it } from 'vitest'
import { ErrorCode, ZERO_UUID } from '#protocol'
import { type Node, now, startNode, topic } from './fixtures.ts'

const byName = (name: string) => ({ name, topicId: ZERO_UUID })
const byId = (topicId: string) => ({ name: null, topicId })
const UNKNOWN_ID = Buffer.alloc(16, 7).toString('base64url')

async function withTopics(...names: string[]): Promise<Node> {
  const node = await startNode()
  await node.controller.topics.createTopics(
    names.map((name) => topic(name)),
    now,
  )
  return node
}

const idOf = (node: Node, name: string) => node.store.current.topicsByName.get(name)!.topicId

describe('deleting topics', () => {
  it('accepts names and ids, and returns both', async () => {
    const node = await withTopics('a', 'b', 'c')
    const [a, b] = [idOf(node, 'a'), idOf(node, 'b')]
    expect(await node.controller.topics.deleteTopics([byName('a'), byId(b)])).toEqual([
      { name: 'a', topicId: a, error: undefined },
      { name: 'b', topicId: b, error: undefined },
    ])
    expect([...node.store.current.topicsByName.keys()]).toEqual(['c'])
    expect([...node.store.current.topicsById.keys()]).toEqual([idOf(node, 'c')])
  })

  it('allows the name to be used again, with a new id', async () => {
    const node = await withTopics('a')
    const before = idOf(node, 'a')
    await node.controller.topics.deleteTopics([byName('a')])
    await node.controller.topics.createTopics([topic('a')], now)
    expect(idOf(node, 'a')).not.toBe(before)
  })

  it('returns UNKNOWN_TOPIC_OR_PARTITION for unknown names, and UNKNOWN_TOPIC_ID for unknown ids', async () => {
    const node = await withTopics('a')
    const results = await node.controller.topics.deleteTopics([byName('x'), byId(UNKNOWN_ID)])
    expect(results.map(({ error }) => error?.code)).toEqual([
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      ErrorCode.UNKNOWN_TOPIC_ID,
    ])
  })

  it('refuses a topic with both name and id, with neither, or named twice: INVALID_REQUEST', async () => {
    const node = await withTopics('a', 'b')
    const results = await node.controller.topics.deleteTopics([
      { name: 'b', topicId: idOf(node, 'b') },
      { name: null, topicId: ZERO_UUID },
      byName('a'),
      byId(idOf(node, 'a')),
    ])
    expect(results.map(({ error }) => error?.code)).toEqual(
      results.map(() => ErrorCode.INVALID_REQUEST),
    )
    expect(node.store.current.topicsByName.size).toBe(2)
  })

  it('is refused if delete.topic.enable is false', async () => {
    const node = await startNode({ configs: { 'delete.topic.enable': 'false' } })
    await node.controller.topics.createTopics([topic('a')], now)
    const [result] = await node.controller.topics.deleteTopics([byName('a')])
    expect(result?.error?.code).toBe(ErrorCode.TOPIC_DELETION_DISABLED)
  })

  it('is refused for internal topics', async () => {
    const node = await startNode()
    await node.controller.topics.ensureInternalTopic('__consumer_offsets')
    const [result] = await node.controller.topics.deleteTopics([byName('__consumer_offsets')])
    expect(result?.error?.code).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION)
  })
})

describe('adding partitions', () => {
  const more = (name: string, partitionCount: number, assignments: number[][] | null = null) => ({
    name,
    partitionCount,
    assignments,
  })

  async function codes(node: Node, ...topics: ReturnType<typeof more>[]) {
    const outcomes = await node.controller.topics.createPartitions(topics, now)
    return topics.map(({ name }) => outcomes.get(name)?.error?.code ?? ErrorCode.NONE)
  }

  it('appends them to the existing ones', async () => {
    const node = await withTopics('a', 'b')
    expect(await codes(node, more('a', 3), more('b', 2, [[1]]))).toEqual([0, 0])
    expect(node.store.current.topicsByName.get('a')?.partitions).toHaveLength(3)
    expect(node.store.current.topicsByName.get('b')?.partitions[1]?.replicas).toEqual([1])
  })

  it('refuses an equal, lower or excessive number: INVALID_PARTITIONS', async () => {
    const node = await withTopics('a', 'b', 'c', 'd')
    expect(
      await codes(node, more('a', 1), more('b', 0), more('c', -5), more('d', 2 ** 31 - 1)),
    ).toEqual([37, 37, 37, 37].map(() => ErrorCode.INVALID_PARTITIONS))
  })

  it('refuses assignments with a wrong length or size, or unknown brokers: INVALID_REPLICA_ASSIGNMENT', async () => {
    const node = await withTopics('a', 'b', 'c')
    expect(
      await codes(node, more('a', 3, [[1]]), more('b', 2, [[1, 2]]), more('c', 2, [[5]])),
    ).toEqual([39, 39, 39].map(() => ErrorCode.INVALID_REPLICA_ASSIGNMENT))
    const outcomes = await node.controller.topics.createPartitions([more('a', 3, [[1], [5]])], now)
    expect(outcomes.get('a')?.error?.message).toContain('partition 2 names the unknown broker 5')
  })

  it('refuses unknown, repeated and internal topics', async () => {
    const node = await withTopics('a')
    await node.controller.topics.ensureInternalTopic('__consumer_offsets')
    expect(
      await codes(node, more('x', 3), more('a', 2), more('a', 3), more('__consumer_offsets', 99)),
    ).toEqual([
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.INVALID_TOPIC_EXCEPTION,
    ])
  })

  it('changes nothing with validateOnly', async () => {
    const node = await withTopics('a')
    const outcomes = await node.controller.topics.createPartitions([more('a', 3)], {
      validateOnly: true,
      timeoutMs: 0,
    })
    expect(outcomes.get('a')?.error).toBeUndefined()
    expect(node.store.current.topicsByName.get('a')?.partitions).toHaveLength(1)
  })
})
