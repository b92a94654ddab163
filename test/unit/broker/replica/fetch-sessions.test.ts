import { describe, expect, it } from 'vitest'
import { ErrorCode, type FetchRequest, ZERO_UUID } from '#protocol'
import type { PartitionFetched } from '../../../../src/broker/replica/fetch/fetch-response-builder.ts'
import { FetchSession } from '../../../../src/broker/replica/fetch/fetch-session.ts'
import {
  type FetchContext,
  FetchSessions,
} from '../../../../src/broker/replica/fetch/fetch-sessions.ts'
import type { PartitionFetch } from '../../../../src/broker/replica/fetch/partition-fetch.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { SettlingClock } from '../../manual-clock.ts'

const topicId = Buffer.alloc(16, 7).toString('base64url')

function request(sessionId: number, sessionEpoch: number, fields: Partial<FetchRequest> = {}) {
  return {
    clusterId: null,
    replicaId: -1,
    replicaState: { replicaId: -1, replicaEpoch: -1 },
    maxWaitMs: 500,
    minBytes: 1,
    maxBytes: 1_000_000,
    isolationLevel: 0,
    sessionId,
    sessionEpoch,
    topics: [],
    forgottenTopicsData: [],
    rackId: '',
    ...fields,
  } satisfies FetchRequest
}

function topic(name: string, ...partitions: number[]) {
  return {
    topic: name,
    topicId: ZERO_UUID,
    partitions: partitions.map((partition) => ({
      partition,
      currentLeaderEpoch: -1,
      fetchOffset: 0,
      lastFetchedEpoch: -1,
      logStartOffset: -1,
      partitionMaxBytes: 1_000_000,
      replicaDirectoryId: ZERO_UUID,
      highWatermark: -1,
    })),
  }
}

function sessions(slots = 1000) {
  const clock = new SettlingClock()
  const config = BrokerConfig.of({
    'max.incremental.fetch.session.cache.slots': String(slots),
  })
  let seed = 0
  const random = { below: (limit: number) => ++seed % limit, bytes: Buffer.alloc }
  return { clock, sessions: new FetchSessions(config, clock, random) }
}

const BROKER = { follower: { brokerId: 2, brokerEpoch: 1 }, access: undefined, isInDoubt: false }

function opened(context: FetchContext | ErrorCode): FetchContext {
  if (typeof context === 'number') throw new Error(`refused with ${context}`)
  return context
}

function responseTo(
  target: PartitionFetch,
  fields: Partial<PartitionFetched> = {},
): PartitionFetched {
  return {
    target,
    partitionIndex: target.index,
    errorCode: ErrorCode.NONE,
    highWatermark: 10,
    lastStableOffset: 10,
    logStartOffset: 0,
    divergingEpoch: undefined,
    currentLeader: undefined,
    preferredReadReplica: -1,
    abortedTransactions: null,
    records: [],
    ...fields,
  }
}

function named(context: FetchContext): string[] {
  return context.targets.map(({ topic, index }) => `${topic}-${index}`)
}

/**
 * Creates a session with the given topics, and returns it as the client sees it after the first
 * response.
 */
function begin(cache: FetchSessions, ...topics: ReturnType<typeof topic>[]): number {
  const context = opened(cache.open(request(0, 0, { topics }), false))
  return context.responded(context.targets.map((target) => responseTo(target)))
}

describe('fetch sessions (KIP-227)', () => {
  it('id 0 and epoch 0: a full request creates a session when it is answered', () => {
    const { sessions: cache } = sessions()
    const context = opened(cache.open(request(0, 0, { topics: [topic('a', 0, 1)] }), false))
    expect(context.session).toBeUndefined()
    expect(cache.count).toBe(0)
    expect(context.responded([])).toBeGreaterThan(0)
    expect(cache.count).toBe(1)
  })

  it('id 0 and epoch -1: a full request without a session', () => {
    const { sessions: cache } = sessions()
    const context = opened(cache.open(request(0, -1, { topics: [topic('a', 0)] }), false))
    expect(context.responded([])).toBe(0)
    expect(cache.count).toBe(0)
  })

  it('epoch n: partitions are added, changed and forgotten, and the others stay', () => {
    const { sessions: cache } = sessions()
    const id = begin(cache, topic('a', 0, 1, 2))
    const changed = topic('a', 1)
    changed.partitions[0]!.fetchOffset = 77
    const context = opened(
      cache.open(
        request(id, 1, {
          topics: [changed, topic('b', 0)],
          forgottenTopicsData: [{ topic: 'a', topicId: ZERO_UUID, partitions: [2, 9] }],
        }),
        false,
      ),
    )
    expect(context.session?.id).toBe(id)
    expect(named(context)).toEqual(['a-0', 'a-1', 'b-0'])
    expect(context.targets[1]!.fetchOffset).toBe(77)
    expect(context.responded([])).toBe(id)
  })

  it('an unknown id or a wrong epoch is refused, and a wrong epoch keeps the session', () => {
    const { sessions: cache } = sessions()
    const id = begin(cache, topic('a', 0))
    expect(cache.open(request(id + 1, 1), false)).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
    expect(cache.open(request(0, 1), false)).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
    expect(cache.open(request(id, 2), false)).toBe(ErrorCode.INVALID_FETCH_SESSION_EPOCH)
    expect(cache.open(request(id, -2), false)).toBe(ErrorCode.INVALID_FETCH_SESSION_EPOCH)
    expect(named(opened(cache.open(request(id, 1), false)))).toEqual(['a-0'])
    expect(cache.open(request(id, 1), false)).toBe(ErrorCode.INVALID_FETCH_SESSION_EPOCH)
  })

  it('a session that identifies topics by name cannot continue with ids, nor the reverse', () => {
    const { sessions: cache } = sessions()
    const byName = begin(cache, topic('a', 0))
    expect(cache.open(request(byName, 1), true)).toBe(ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR)
    const topics = [{ ...topic('', 0), topicId }]
    const context = opened(cache.open(request(0, 0, { topics }), true))
    const byId = context.responded([])
    expect(cache.open(request(byId, 1), false)).toBe(ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR)
    expect(opened(cache.open(request(byId, 1), true)).targets[0]!.topic).toBe(topicId)
  })

  it('the epoch rises with every request, and wraps around from the largest to 1', () => {
    const { sessions: cache } = sessions()
    const id = begin(cache, topic('a', 0))
    for (const epoch of [1, 2, 3]) opened(cache.open(request(id, epoch), false))
    const session = new FetchSession(1, { byId: false, privileged: false }, [], BROKER, {
      askedMs: 0,
      nowMs: 0,
    })
    session.epoch = 2_147_483_646
    session.advanceEpoch()
    expect(session.epoch).toBe(2_147_483_647)
    session.advanceEpoch()
    expect(session.epoch).toBe(1)
  })

  it('id n with epoch 0 replaces the session, and with epoch -1 closes it', () => {
    const { sessions: cache } = sessions()
    const first = begin(cache, topic('a', 0))
    const again = opened(cache.open(request(first, 0, { topics: [topic('b', 0)] }), false))
    expect(cache.count).toBe(0)
    const second = again.responded([])
    expect(second).not.toBe(first)
    const last = opened(cache.open(request(second, -1, { topics: [topic('b', 0)] }), false))
    expect(last.responded([])).toBe(0)
    expect(cache.count).toBe(0)
    expect(cache.targetCount).toBe(0)
  })

  it('a session without partitions is closed', () => {
    const { sessions: cache } = sessions()
    const id = begin(cache, topic('a', 0))
    const forgottenTopicsData = [{ topic: 'a', topicId: ZERO_UUID, partitions: [0] }]
    const context = opened(cache.open(request(id, 1, { forgottenTopicsData }), false))
    expect(context.targets).toEqual([])
    expect(context.responded([])).toBe(0)
    expect(cache.count).toBe(0)
  })

  it('a new session replaces those that nobody has used for ten minutes', async () => {
    const { sessions: cache, clock } = sessions()
    for (let index = 0; index < 5; index++) begin(cache, topic('deleted', index))
    const used = begin(cache, topic('a', 0))
    await clock.advance(600_000)
    opened(cache.open(request(used, 1), false))
    begin(cache, topic('a', 0))
    expect(cache.count).toBe(7)
    await clock.advance(1)
    begin(cache, topic('a', 0))
    expect(cache.count).toBe(3)
  })

  it('partitions that returned records are read last the next time', () => {
    const { sessions: cache } = sessions()
    const id = begin(cache, topic('a', 0, 1, 2))
    const context = opened(cache.open(request(id, 1), false))
    context.responded([
      responseTo(context.targets[0]!, { records: [Buffer.of(1)] }),
      responseTo(context.targets[2]!),
    ])
    expect(named(opened(cache.open(request(id, 2), false)))).toEqual(['a-1', 'a-2', 'a-0'])
  })

  it('a session remembers the offsets it has sent, but not after an error', () => {
    const { sessions: cache } = sessions()
    const id = begin(cache, topic('a', 0, 1))
    const context = opened(cache.open(request(id, 1), false))
    const [good, bad] = context.targets
    expect(good!.sentHighWatermark).toBe(10)
    context.responded([
      responseTo(good!, { highWatermark: 12, logStartOffset: 3 }),
      responseTo(bad!, { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, highWatermark: -1 }),
    ])
    expect(good).toMatchObject({ sentHighWatermark: 12, sentLogStartOffset: 3 })
    expect(bad!.sentHighWatermark).toBe(-1)
  })

  describe('a full cache', () => {
    it('refuses a new session rather than evict a recent one', () => {
      const { sessions: cache } = sessions(2)
      begin(cache, topic('a', 0))
      begin(cache, topic('b', 0))
      expect(begin(cache, topic('c', 0, 1, 2))).toBe(0)
      expect(cache.count).toBe(2)
    })

    it('evicts a session that has been idle for more than two minutes', async () => {
      const { sessions: cache, clock } = sessions(2)
      const idle = begin(cache, topic('a', 0))
      const busy = begin(cache, topic('b', 0))
      await clock.advance(120_000)
      opened(cache.open(request(busy, 1), false))
      expect(begin(cache, topic('c', 0))).toBe(0)
      await clock.advance(1)
      const fresh = begin(cache, topic('c', 0))
      expect(fresh).toBeGreaterThan(0)
      expect(cache.open(request(idle, 1), false)).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
      expect(named(opened(cache.open(request(busy, 2), false)))).toEqual(['b-0'])
    })

    it('evicts a smaller session that is older than two minutes', async () => {
      const { sessions: cache, clock } = sessions(2)
      const small = begin(cache, topic('a', 0))
      const large = begin(cache, topic('b', 0, 1, 2))
      await clock.advance(120_001)
      for (const id of [small, large]) opened(cache.open(request(id, 1), false))
      expect(begin(cache, topic('c', 0))).toBe(0)
      expect(begin(cache, topic('c', 0, 1))).toBeGreaterThan(0)
      expect(cache.open(request(small, 2), false)).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
      expect(named(opened(cache.open(request(large, 2), false)))).toHaveLength(3)
    })

    it('with 0 slots there are no sessions', () => {
      const { sessions: cache } = sessions(0)
      expect(begin(cache, topic('a', 0))).toBe(0)
    })
  })

  describe('the limit on partitions in all sessions together', () => {
    const many = (name: string, count = 150_000) => {
      const [position] = topic(name, 0).partitions
      const partitions = Array.from({ length: count }, (_, partition) => ({
        ...position!,
        partition,
      }))
      return { ...topic(name), partitions }
    }

    it('refuses a session that would exceed it, and closes one that grows beyond it', () => {
      const { sessions: cache } = sessions()
      const id = begin(cache, many('a'))
      expect(id).toBeGreaterThan(0)
      expect(begin(cache, many('b'))).toBe(0)
      const more = [many('c')]
      const refusal = cache.open(request(id, 1, { topics: more }), false)
      expect(refusal).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
      expect(cache.count).toBe(0)
      expect(cache.targetCount).toBe(0)
    })

    it('evicts sessions of consumers in favour of other brokers', () => {
      const { sessions: cache } = sessions()
      const small = begin(cache, topic('a', 0))
      const [first, second] = [begin(cache, many('b', 90_000)), begin(cache, many('c', 100_000))]
      const fields = { topics: [many('d', 20_000)] }
      const broker = opened(cache.open(request(0, 0, fields), false, BROKER)).responded([])
      expect(broker).toBeGreaterThan(0)
      expect(cache.open(request(second, 1), false)).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
      opened(cache.open(request(first, 1), false))
      opened(cache.open(request(broker, 1, { topics: [many('e', 100_000)] }), false, BROKER))
      expect(cache.open(request(first, 2), false)).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
      opened(cache.open(request(small, 1), false))
      expect(cache.targetCount).toBe(120_001)
    })
  })
})

it('no session keeps a name that is too long for a topic', () => {
  const { sessions: all } = sessions()
  const begin = (name: string) => {
    const context = opened(all.open(request(0, 0, { topics: [topic(name, 0)] }), false))
    return context.responded(context.targets.map((target) => responseTo(target)))
  }
  const long = 'x'.repeat(250)
  expect(begin(long)).toBe(0)
  const next = request(begin(long.slice(1)), 1, { topics: [topic(long, 0)] })
  expect(all.count).toBe(1)
  expect(all.open(next, false)).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
  expect([all.count, all.targetCount]).toEqual([0, 0])
})
