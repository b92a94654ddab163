import { describe, expect, it } from 'vitest'
import { ErrorCode, ZERO_UUID } from '#protocol'
import type { NewTopic } from '../../../../src/broker/controller/new-topic.ts'
import { codeOf } from '../../code-of.ts'
import { type Node, now, startNode, topic } from './fixtures.ts'

async function created(node: Node, ...topics: NewTopic[]) {
  const outcomes = await node.controller.topics.createTopics(topics, now)
  return topics.map(({ name }) => outcomes.get(name)?.error?.code ?? ErrorCode.NONE)
}

const config = (name: string, value: string | null) => ({ configs: [{ name, value }] })
const byHand = (...brokerIds: number[][]) => ({
  partitionCount: -1,
  replicationFactor: -1,
  assignments: brokerIds.map((ids, partitionIndex) => ({ partitionIndex, brokerIds: ids })),
})

describe('creating a topic', () => {
  it('stores its id, partitions with leaders, and configs', async () => {
    const node = await startNode()
    const outcomes = await node.controller.topics.createTopics(
      [topic('orders', { partitionCount: 3, ...config('retention.ms', '77') })],
      now,
    )
    const orders = node.store.current.topicsByName.get('orders')
    expect(outcomes.get('orders')?.value).toEqual({
      topicId: orders?.topicId,
      partitionCount: 3,
      replicationFactor: 1,
      configs: new Map([['retention.ms', '77']]),
    })
    expect(orders?.configs).toEqual(new Map([['retention.ms', '77']]))
    expect(orders?.partitions).toEqual(
      Array.from({ length: 3 }, () => ({
        leaderId: 1,
        leaderEpoch: 0,
        partitionEpoch: 0,
        replicas: [1],
        inSyncReplicas: [1],
        addingReplicas: [],
        removingReplicas: [],
        elr: [],
        lastKnownElr: [],
        uncomparedReplicas: [],
        recovering: false,
      })),
    )
  })

  it('uses the defaults of the broker for -1', async () => {
    const node = await startNode({ configs: { 'num.partitions': '4' } })
    await created(node, topic('a', { partitionCount: -1, replicationFactor: -1 }))
    expect(node.store.current.topicsByName.get('a')?.partitions).toHaveLength(4)
  })

  it('uses random ids that are neither zero nor one, and do not start with a dash', async () => {
    const node = await startNode()
    const names = Array.from({ length: 300 }, (_, index) => `t${index}`)
    await created(node, ...names.map((name) => topic(name)))
    const ids = [...node.store.current.topicsById.keys()]
    expect(new Set(ids).size).toBe(300)
    for (const id of ids) {
      expect(id).toMatch(/^[A-Za-z0-9_][A-Za-z0-9_-]{21}$/)
      expect(Buffer.from(id, 'base64url').subarray(0, 15)).not.toEqual(Buffer.alloc(15))
    }
  })

  it('refuses "." and ".." and names that do not match [a-zA-Z0-9._-]{1,249}', async () => {
    const node = await startNode()
    const names = ['', '.', '..', 'a b', 'a/b', 'ä', 'a\u0000', '../x', 'x'.repeat(250)]
    expect(await created(node, ...names.map((name) => topic(name)))).toEqual(
      names.map(() => ErrorCode.INVALID_TOPIC_EXCEPTION),
    )
    const valid = ['...', 'a', 'A.9_-', 'x'.repeat(249)]
    expect(await created(node, ...valid.map((name) => topic(name)))).toEqual(
      valid.map(() => ErrorCode.NONE),
    )
  })

  it('refuses a name that differs from another one only in "." and "_"', async () => {
    const node = await startNode()
    expect(await created(node, topic('a.b_c'), topic('plain'))).toEqual([0, 0])
    expect(await created(node, topic('a_b_c'), topic('a.b.c'), topic('a-b-c'))).toEqual([
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      ErrorCode.NONE,
    ])
    expect(await created(node, topic('x.y'), topic('x_y'))).toEqual([
      ErrorCode.NONE,
      ErrorCode.INVALID_TOPIC_EXCEPTION,
    ])
  })

  it('is refused for internal topics if a client asks for it', async () => {
    const node = await startNode()
    const names = ['__consumer_offsets', '__transaction_state', '__cluster_metadata']
    expect(await created(node, ...names.map((name) => topic(name)))).toEqual(
      names.map(() => ErrorCode.INVALID_TOPIC_EXCEPTION),
    )
  })

  it('uses the configs that the coordinator needs if clients may create its topic', async () => {
    const node = await startNode({ configs: { 'ottla.internal.topics.create.enable': 'true' } })
    const configs = [{ name: 'segment.bytes', value: '2000000' }]
    expect(
      await created(
        node,
        topic('__consumer_offsets', { partitionCount: 3, configs }),
        topic('__cluster_metadata'),
      ),
    ).toEqual([ErrorCode.NONE, ErrorCode.INVALID_TOPIC_EXCEPTION])
    expect(
      Object.fromEntries(node.store.current.topicsByName.get('__consumer_offsets')!.configs),
    ).toEqual({
      'cleanup.policy': 'compact',
      'compression.type': 'producer',
      'segment.bytes': '2000000',
    })
    expect(await node.controller.topics.ensureInternalTopic('__consumer_offsets')).toBe(3)
  })

  it("reports an existing topic in Kafka's words", async () => {
    const node = await startNode()
    await created(node, topic('a'))
    const outcomes = await node.controller.topics.createTopics([topic('a')], now)
    expect(outcomes.get('a')?.error?.message).toBe("Topic 'a' already exists.")
  })

  it('refuses an existing name with TOPIC_ALREADY_EXISTS, and a repeated one with INVALID_REQUEST', async () => {
    const node = await startNode()
    await created(node, topic('a'))
    expect(await created(node, topic('a'), topic('b'), topic('b'), topic('c'))).toEqual([
      ErrorCode.TOPIC_ALREADY_EXISTS,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.NONE,
    ])
    expect(node.store.current.topicsByName.has('b')).toBe(false)
  })

  it('refuses invalid numbers of partitions and replicas', async () => {
    const node = await startNode()
    const partitions = [0, -2, 10_001, 2 ** 31 - 1].map((partitionCount, index) =>
      topic(`p${index}`, { partitionCount }),
    )
    expect(await created(node, ...partitions)).toEqual(
      partitions.map(() => ErrorCode.INVALID_PARTITIONS),
    )
    const replicas = [0, -2, 2, 32_767].map((replicationFactor, index) =>
      topic(`r${index}`, { replicationFactor }),
    )
    expect(await created(node, ...replicas)).toEqual(
      replicas.map(() => ErrorCode.INVALID_REPLICATION_FACTOR),
    )
  })

  it('is limited to 10,000 partitions per request', async () => {
    const node = await startNode()
    expect(
      await created(node, topic('a', { partitionCount: 9_999 }), topic('b', { partitionCount: 2 })),
    ).toEqual([ErrorCode.NONE, ErrorCode.POLICY_VIOLATION])
    const many = Array.from({ length: 10_001 }, (_, index) => topic(`t${index}`))
    expect(await codeOf(created(node, ...many))).toBe(ErrorCode.POLICY_VIOLATION)
  })

  it('is limited to ottla.partitions.per.broker.max partitions per broker', async () => {
    const node = await startNode({ configs: { 'ottla.partitions.per.broker.max': '5' } })
    expect(
      await created(node, topic('a', { partitionCount: 3 }), topic('b', { partitionCount: 3 })),
    ).toEqual([ErrorCode.NONE, ErrorCode.INVALID_PARTITIONS])
    expect(await created(node, topic('c', { partitionCount: 2 }))).toEqual([ErrorCode.NONE])
    expect(await created(node, topic('d'))).toEqual([ErrorCode.INVALID_PARTITIONS])
    await node.controller.topics.deleteTopics([{ name: 'c', topicId: ZERO_UUID }])
    expect(await created(node, topic('d'))).toEqual([ErrorCode.NONE])
  })

  it('accepts manual assignments only without partition count and replication factor', async () => {
    const node = await startNode()
    expect(
      await created(
        node,
        topic('good', byHand([1], [1])),
        topic('count', { ...byHand([1]), partitionCount: 1 }),
        topic('factor', { ...byHand([1]), replicationFactor: 1 }),
      ),
    ).toEqual([ErrorCode.NONE, ErrorCode.INVALID_REQUEST, ErrorCode.INVALID_REQUEST])
    expect(node.store.current.topicsByName.get('good')?.partitions).toHaveLength(2)
  })

  it('requires manual assignments to be numbered from 0, of equal size, and without unknown or repeated brokers', async () => {
    const node = await startNode()
    const gap = [{ partitionIndex: 1, brokerIds: [1] }]
    const twice = [0, 0].map((partitionIndex) => ({ partitionIndex, brokerIds: [1] }))
    const negative = [{ partitionIndex: -1, brokerIds: [1] }]
    const bad = [
      topic('gap', { ...byHand(), assignments: gap }),
      topic('twice', { ...byHand(), assignments: twice }),
      topic('negative', { ...byHand(), assignments: negative }),
      topic('unknown', byHand([1], [2])),
      topic('repeated', byHand([1, 1])),
      topic('empty', byHand([])),
      topic('uneven', byHand([1], [])),
    ]
    expect(await created(node, ...bad)).toEqual(bad.map(() => ErrorCode.INVALID_REPLICA_ASSIGNMENT))
  })

  it('refuses unknown configs, and invalid, null or very long values: INVALID_CONFIG', async () => {
    const node = await startNode()
    const bad = [
      topic('a', config('no.such.config', '1')),
      topic('b', config('__proto__', '1')),
      topic('c', config('retention.ms', 'soon')),
      topic('d', config('retention.ms', null)),
      topic('e', config('cleanup.policy', 'shred')),
      topic('f', config('leader.replication.throttled.replicas', '*'.repeat(40_000))),
    ]
    expect(await created(node, ...bad)).toEqual(bad.map(() => ErrorCode.INVALID_CONFIG))
    expect(node.store.current.topicsByName.size).toBe(0)
  })

  it('succeeds for the other topics of a request if one is refused', async () => {
    const node = await startNode()
    expect(await created(node, topic('a b'), topic('good'))).toEqual([
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      ErrorCode.NONE,
    ])
    expect([...node.store.current.topicsByName.keys()]).toEqual(['good'])
  })

  it('creates a topic once if a request with a timeout of 0 is repeated', async () => {
    const node = await startNode()
    const create = async () =>
      (
        await node.controller.topics.createTopics([topic('a')], {
          validateOnly: false,
          timeoutMs: 0,
        })
      ).get('a')
    const created = await create()
    expect((await create())?.error?.code).toBe(ErrorCode.TOPIC_ALREADY_EXISTS)
    expect(created?.value?.topicId).toBe(node.store.current.topicsByName.get('a')!.topicId)
  })

  it('validates but creates nothing with validateOnly', async () => {
    const node = await startNode()
    const before = node.store.current
    const outcomes = await node.controller.topics.createTopics(
      [topic('a', { partitionCount: 2 }), topic('b c')],
      { validateOnly: true, timeoutMs: 0 },
    )
    expect(outcomes.get('a')?.value).toMatchObject({ topicId: ZERO_UUID, partitionCount: 2 })
    expect(outcomes.get('b c')?.error?.code).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION)
    expect(node.store.current).toBe(before)
  })

  it('is acknowledged when the partitions are open, not before', async () => {
    const node = await startNode()
    node.partitions.slow = true
    let answered = false
    const creation = node.controller.topics.createTopics([topic('a')], now).then((outcomes) => {
      answered = true
      return outcomes
    })
    await expect.poll(() => node.clock.timerCount).toBe(1)
    expect(node.store.current.topicsByName.has('a')).toBe(true)
    expect(answered).toBe(false)
    node.partitions.openAll()
    expect((await creation).get('a')?.error).toBeUndefined()
    expect(node.clock.timerCount).toBe(0)
  })

  it('returns REQUEST_TIMED_OUT for topics that are not open in time, but they exist', async () => {
    const node = await startNode()
    node.partitions.slow = true
    const topics = [topic('a'), topic('b')]
    const creation = node.controller.topics.createTopics(topics, { ...now, timeoutMs: 50 })
    await expect.poll(() => node.clock.timerCount).toBe(1)
    node.partitions.openOne()
    await new Promise((resolve) => setImmediate(resolve))
    node.clock.advance(50)
    const outcomes = await creation
    expect(outcomes.get('a')?.error).toBeUndefined()
    expect(outcomes.get('b')?.error?.code).toBe(ErrorCode.REQUEST_TIMED_OUT)
    expect(node.store.current.topicsByName.has('b')).toBe(true)
  })
})
