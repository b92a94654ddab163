import { describe, expect, it } from 'vitest'
import { ErrorCode, ZERO_UUID } from '#protocol'
import { groupRecordCodec } from '../../../../src/broker/group/group-records.ts'
import { codeOf } from '../../code-of.ts'
import {
  BROKER_ID,
  commitRequest,
  GROUP,
  groupWorld,
  SESSION_MS,
  subscription,
  topicIdOf,
} from './group-world.ts'

it('a commit that is refused for lack of replicas changes no offset, and keeps its sender in the group', async () => {
  const world = await groupWorld()
  const [{ memberId, generation }] = await world.stable({})
  await world.commit({ 't-0': 5 }, { memberId, generation })
  world.store.lacksReplicas = true
  for (let times = 0; times < 3; times++) {
    await world.clock.advance(SESSION_MS - 1)
    expect(await codeOf(world.commit({ 't-0': 6 }, { memberId, generation }))).toBe(
      ErrorCode.COORDINATOR_NOT_AVAILABLE,
    )
  }
  world.store.lacksReplicas = false
  expect(await world.offsets()).toEqual({ 't-0': 5 })
  expect(await world.commit({ 't-0': 6 }, { memberId, generation })).toEqual([ErrorCode.NONE])
  expect(world.store.loads).toBe(1)
})

describe('OffsetCommit is allowed for', () => {
  it('any client if the group does not exist, which creates a simple group', async () => {
    const world = await groupWorld()
    world.createTopic('t', 2)
    expect(await world.commit({ 't-0': 5, 't-1': 7 })).toEqual([ErrorCode.NONE, ErrorCode.NONE])
    expect(await world.offsets()).toEqual({ 't-0': 5, 't-1': 7 })
    expect(await world.groups.list()).toEqual([
      { groupId: GROUP, type: 'classic', state: 'Empty', protocolType: '' },
    ])
  })

  it('any client if the group is empty', async () => {
    const world = await groupWorld()
    const [a] = await world.stable({})
    await world.leave(a.memberId)
    expect(await world.commit({ 't-0': 5 })).toEqual([ErrorCode.NONE])
  })

  it('members only if the group has any: UNKNOWN_MEMBER_ID', async () => {
    const world = await groupWorld()
    await world.stable({})
    expect(await codeOf(world.commit({ 't-0': 5 }))).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    expect(await codeOf(world.commit({ 't-0': 5 }, { memberId: 'me', generation: 1 }))).toBe(
      ErrorCode.UNKNOWN_MEMBER_ID,
    )
  })

  it('members of the current generation only: ILLEGAL_GENERATION', async () => {
    const world = await groupWorld()
    const [{ memberId, generation }] = await world.stable({})
    for (const wrong of [generation - 1, generation + 1, -1]) {
      expect(await codeOf(world.commit({ 't-0': 5 }, { memberId, generation: wrong }))).toBe(
        ErrorCode.ILLEGAL_GENERATION,
      )
    }
    expect(await world.commit({ 't-0': 5 }, { memberId, generation })).toEqual([ErrorCode.NONE])
  })

  it.each([
    // Java consumers rejoin on UNKNOWN_MEMBER_ID, but terminate on GROUP_ID_NOT_FOUND.
    [true, false, ErrorCode.UNKNOWN_MEMBER_ID],
    [false, false, ErrorCode.ILLEGAL_GENERATION],
    [true, true, ErrorCode.GROUP_ID_NOT_FOUND],
    [false, true, ErrorCode.ILLEGAL_GENERATION],
  ])(
    'no member of a group that does not exist (new version: %s, in a transaction: %s): %i',
    async (knowsGroupIdNotFound, isTransactional, code) => {
      const world = await groupWorld()
      const request = { memberId: 'me', generation: 0, knowsGroupIdNotFound }
      const producer = isTransactional ? { producerId: 1, producerEpoch: 0 } : undefined
      expect(await codeOf(world.commit({ 't-0': 5 }, request, producer))).toBe(code)
    },
  )

  it('no client during CompletingRebalance: REBALANCE_IN_PROGRESS', async () => {
    const world = await groupWorld()
    const [{ memberId, generation }] = await world.joined({})
    expect(await codeOf(world.commit({ 't-0': 5 }, { memberId, generation }))).toBe(
      ErrorCode.REBALANCE_IN_PROGRESS,
    )
  })

  it('members of the last generation during PreparingRebalance', async () => {
    const world = await groupWorld()
    const [a, { memberId, generation }] = await world.stable({}, {})
    world.join({ memberId: a.memberId })
    await world.clock.settle()
    expect(await world.commit({ 't-0': 5 }, { memberId, generation })).toEqual([ErrorCode.NONE])
  })

  it('the empty group id', async () => {
    const world = await groupWorld()
    expect(await world.commit({ 't-0': 5 }, { groupId: '' })).toEqual([ErrorCode.NONE])
    expect(await world.offsets('')).toEqual({ 't-0': 5 })
  })

  it.each([1_025, 32_768])('no group id of %i characters: INVALID_GROUP_ID', async (length) => {
    const world = await groupWorld()
    const commit = world.commit({ 't-0': 5 }, { groupId: 'x'.repeat(length) })
    expect(await codeOf(commit)).toBe(ErrorCode.INVALID_GROUP_ID)
  })
})

describe('OffsetCommit', () => {
  const offset = {
    topic: 't',
    topicId: ZERO_UUID,
    partition: 0,
    offset: 5,
    leaderEpoch: 3,
    metadata: 'note' as string | null,
  }

  it('stores offset, leader epoch and metadata, and null metadata as ""', async () => {
    const world = await groupWorld()
    await world.commit({}, { offsets: [offset, { ...offset, partition: 1, metadata: null }] })
    const wanted = [0, 1, 2].map((partition) => ({ topic: 't', partition, topicId: ZERO_UUID }))
    const [first, second, third] = await world.groups.committedOffsets(GROUP, wanted)
    expect(first).toMatchObject({ offset: 5, leaderEpoch: 3, metadata: 'note' })
    expect(second).toMatchObject({ metadata: '' })
    expect(third).toBeUndefined()
  })

  it('limits metadata to offset.metadata.max.bytes: OFFSET_METADATA_TOO_LARGE for the partition', async () => {
    const world = await groupWorld({ 'offset.metadata.max.bytes': '8' })
    const offsets = [
      { ...offset, metadata: '12345678' },
      { ...offset, partition: 1, metadata: '123456789' },
    ]
    expect(await world.commit({}, { offsets })).toEqual([
      ErrorCode.NONE,
      ErrorCode.OFFSET_METADATA_TOO_LARGE,
    ])
    expect(await world.offsets()).toEqual({ 't-0': 5 })
  })

  it('limits metadata to what can be stored, even if the configured limit is higher', async () => {
    const world = await groupWorld({ 'offset.metadata.max.bytes': '1000000' })
    const offsets = [{ ...offset, metadata: 'é'.repeat(16_384) }]
    expect(await world.commit({}, { offsets })).toEqual([ErrorCode.OFFSET_METADATA_TOO_LARGE])
  })

  it.each([-3, -4_000_000, 2 ** 53])(
    'refuses offset %d with INVALID_REQUEST for the partition',
    async (wrong) => {
      const world = await groupWorld()
      const offsets = [
        { ...offset, offset: wrong },
        { ...offset, partition: 1 },
      ]
      expect(await world.commit({}, { offsets })).toEqual([
        ErrorCode.INVALID_REQUEST,
        ErrorCode.NONE,
      ])
    },
  )

  it.each([-1, -2])('stores offset %d, which kafkajs commits in resetOffsets', async (special) => {
    const world = await groupWorld()
    expect(await world.commit({ 't-0': special })).toEqual([ErrorCode.NONE])
    expect(await world.offsets()).toEqual({ 't-0': special })
  })

  it('stores the topic id, so that a new topic of the same name has no offset (KIP-516)', async () => {
    const world = await groupWorld()
    const [idA, idB] = [topicIdOf(0xa), topicIdOf(0xb)]
    await world.commit({}, { offsets: [{ ...offset, topicId: idA }] })
    const wanted = [idA, idB, ZERO_UUID].map((topicId) => ({ ...offset, topicId }))
    const stored = await world.groups.committedOffsets(GROUP, wanted)
    expect(stored.map((each) => each?.offset)).toEqual([5, undefined, 5])
  })

  it('is answered, and its offsets are visible, when they are committed to the log', async () => {
    const world = await groupWorld()
    await world.commit({ 't-0': 1 })
    world.store.holding = true
    const commit = world.watch(world.commit({ 't-0': 2 }))
    const fetch = world.watch(world.offsets())
    await world.clock.settle()
    expect([commit.settled, fetch.settled]).toEqual([false, false])
    world.store.commit()
    await world.clock.settle()
    expect(commit.value).toEqual([ErrorCode.NONE])
    expect(fetch.value).toEqual({ 't-0': 2 })
  })

  it('does not change the response of an OffsetFetch that is already waiting', async () => {
    const world = await groupWorld()
    world.store.holding = true
    world.commit({ 't-0': 1 })
    const fetch = world.watch(world.offsets())
    await world.clock.settle()
    world.commit({ 't-0': 2 })
    await world.clock.settle()
    world.store.commit(1)
    await world.clock.settle()
    expect(fetch.value).toEqual({ 't-0': 1 })
  })

  it('has no effect if the offsets could not be stored', async () => {
    const world = await groupWorld()
    await world.commit({ 't-0': 1 })
    world.store.failures.push(ErrorCode.KAFKA_STORAGE_ERROR)
    expect(await codeOf(world.commit({ 't-0': 2 }))).toBe(ErrorCode.NOT_COORDINATOR)
    await world.clock.settle()
    expect(await world.offsets()).toEqual({ 't-0': 1 })
  })

  it('splits offsets that do not fit into one batch', async () => {
    const world = await groupWorld()
    const offsets = Array.from({ length: 500 }, (_, partition) => ({
      ...offset,
      partition,
      metadata: 'x'.repeat(4_096),
    }))
    const committing = world.commit({}, { offsets })
    await world.clock.settle()
    expect(new Set(await committing)).toEqual(new Set([ErrorCode.NONE]))
    expect(world.store.batches.length).toBeGreaterThan(1)
    expect(Object.keys(await world.offsets())).toHaveLength(500)
  })

  it('serves others between the batches of a long commit', { tags: 'system' }, async () => {
    const world = await groupWorld()
    const offsets = Array.from({ length: 20_000 }, (_, partition) => ({ ...offset, partition }))
    const committing = world.commit({}, { offsets })
    const other = world.commit({ 't-0': 1 }, { groupId: 'other' })
    await world.clock.settle()
    expect(new Set(await committing)).toEqual(new Set([ErrorCode.NONE]))
    expect(await other).toEqual([ErrorCode.NONE])
    const sizes = world.store.batches.map(({ records }) => records.length)
    expect(sizes).toEqual([expect.any(Number), 1, expect.any(Number)])
    expect(sizes[0]! + sizes[2]!).toBe(20_000)
  })

  it('appends all batches of a long commit before a later one, even if they are committed late', async () => {
    const world = await groupWorld()
    world.store.holding = true
    const offsets = Array.from({ length: 20_000 }, (_, partition) => ({ ...offset, partition }))
    const slow = world.commit({}, { offsets })
    await world.clock.settle()
    const later = world.commit({ 't-19999': 77 })
    world.store.holding = false
    world.store.commit()
    await world.clock.settle()
    expect(new Set(await slow)).toEqual(new Set([ErrorCode.NONE]))
    expect(await later).toEqual([ErrorCode.NONE])
    expect(await world.offsets()).toMatchObject({ 't-19999': 77 })
  })

  it('answers a long commit only when all of it has been tried, so that the next one is not overwritten', async () => {
    const world = await groupWorld()
    world.store.lacksReplicas = true
    const offsets = Array.from({ length: 20_000 }, (_, partition) => ({ ...offset, partition }))
    const next = world.commit({}, { offsets }).catch(() => world.commit({ 't-19999': 77 }))
    world.store.lacksReplicas = false
    await world.clock.settle()
    expect(await next).toEqual([ErrorCode.NONE])
    expect(await world.offsets()).toMatchObject({ 't-19999': 77 })
  })

  it('accepts at most 100,000 offsets at once: INVALID_REQUEST', async () => {
    const world = await groupWorld()
    const offsets = Array.from({ length: 100_001 }, () => offset)
    expect(await codeOf(world.commit({}, { offsets }))).toBe(ErrorCode.INVALID_REQUEST)
  })
})

describe('OffsetFetch', () => {
  it('returns COORDINATOR_LOAD_IN_PROGRESS while loading, and NOT_COORDINATOR on another broker', async () => {
    const world = await groupWorld()
    world.store.holdingLoads = true
    await world.failOver()
    expect(await codeOf(world.offsets())).toBe(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    await world.moveGroupsTo(2)
    expect(await codeOf(world.offsets())).toBe(ErrorCode.NOT_COORDINATOR)
  })
})

describe('offsets of transactions', () => {
  const one = { producerId: 1, producerEpoch: 0 }
  const other = { producerId: 2, producerEpoch: 0 }

  it.each([
    [one, other],
    [other, one],
  ])('of which several are open: the newest counts, whichever ends first', async (...ends) => {
    const world = await groupWorld()
    for (const [producer, offset] of [
      [one, 100],
      [other, 150],
    ] as const) {
      const commit = commitRequest({ 't-0': offset })
      await world.groups.commitTransactionalOffsets(commit, producer)
    }
    for (const producer of ends) {
      const marker = { ...producer, committed: true, coordinatorEpoch: 0, transactionVersion: 1 }
      await world.groups.endTransaction(0, marker)
    }
    expect(await world.offsets()).toEqual({ 't-0': 150 })
    await world.restart()
    expect(await world.offsets()).toEqual({ 't-0': 150 })
  })
})

describe('OffsetDelete', () => {
  const at = (partition: number) => ({ topic: 't', partition })

  it('refuses an unknown group (GROUP_ID_NOT_FOUND) and an empty id (INVALID_GROUP_ID)', async () => {
    const world = await groupWorld()
    expect(await codeOf(world.groups.deleteOffsets(GROUP, [at(0)]))).toBe(
      ErrorCode.GROUP_ID_NOT_FOUND,
    )
    expect(await codeOf(world.groups.deleteOffsets('', [at(0)]))).toBe(ErrorCode.INVALID_GROUP_ID)
  })

  it('removes the given offsets, and returns NONE for those that do not exist', async () => {
    const world = await groupWorld()
    await world.commit({ 't-0': 1, 't-1': 2 })
    expect(await world.groups.deleteOffsets(GROUP, [at(0), at(7)])).toEqual([
      ErrorCode.NONE,
      ErrorCode.NONE,
    ])
    expect(await world.offsets()).toEqual({ 't-1': 2 })
    await world.restart()
    expect(await world.offsets()).toEqual({ 't-1': 2 })
  })

  it('leaves nothing of a simple group in the log when its last offset is deleted', async () => {
    const world = await groupWorld()
    await world.commit({ 't-0': 1 })
    await world.groups.deleteOffsets(GROUP, [at(0)])
    await world.restart()
    expect(await world.groups.list()).toEqual([])
  })

  it('refuses a group with members of another protocol type: NON_EMPTY_GROUP', async () => {
    const world = await groupWorld()
    await world.commit({ 't-0': 1 })
    await world.stable({ protocolType: 'connect' })
    expect(await codeOf(world.groups.deleteOffsets(GROUP, [at(0)]))).toBe(ErrorCode.NON_EMPTY_GROUP)
  })

  it('refuses topics that a consumer subscribes to: GROUP_SUBSCRIBED_TO_TOPIC', async () => {
    const world = await groupWorld()
    await world.commit({ 't-0': 1, 'other-0': 2 })
    await world.stable({ protocols: subscription('t') }, { protocols: subscription('u') })
    const codes = await world.groups.deleteOffsets(GROUP, [
      at(0),
      { topic: 'other', partition: 0 },
      { topic: 'u', partition: 0 },
    ])
    expect(codes).toEqual([
      ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC,
      ErrorCode.NONE,
      ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC,
    ])
    expect(await world.offsets()).toEqual({ 't-0': 1 })
  })

  it.each([1, 3, 9])(
    'finds the topics of a subscription v%i with the fields of v0',
    async (version) => {
      const world = await groupWorld()
      await world.commit({ 't-0': 1, 'other-0': 2 })
      const protocols = subscription('t')
      protocols[0]!.metadata.writeInt16BE(version)
      await world.stable({ protocols })
      const codes = await world.groups.deleteOffsets(GROUP, [
        at(0),
        { topic: 'other', partition: 0 },
      ])
      expect(codes).toEqual([ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC, ErrorCode.NONE])
    },
  )

  it('treats all topics as subscribed if the subscription of a consumer cannot be parsed', async () => {
    const world = await groupWorld()
    await world.commit({ 't-0': 1 })
    await world.stable({ protocols: [{ name: 'range', metadata: Buffer.from([0, 0, 9]) }] })
    expect(await world.groups.deleteOffsets(GROUP, [at(0)])).toEqual([
      ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC,
    ])
  })
})

describe('retention (KIP-211)', () => {
  const MINUTE_MS = 60_000
  const keys = {
    'offsets.retention.minutes': '10',
    'offsets.retention.check.interval.ms': String(MINUTE_MS),
  }

  async function worldWith(...topics: readonly string[]) {
    const world = await groupWorld(keys)
    for (const topic of topics) world.createTopic(topic)
    return world
  }

  it('of simple groups starts with the commit of each offset; the group expires with its last one', async () => {
    const world = await worldWith('t')
    await world.commit({ 't-0': 1, 't-1': 2 })
    await world.clock.advance(5 * MINUTE_MS)
    await world.commit({ 't-1': 3 })
    await world.clock.advance(5 * MINUTE_MS)
    expect(await world.offsets()).toEqual({ 't-1': 3 })
    await world.clock.advance(5 * MINUTE_MS)
    expect(await world.offsets()).toEqual({})
    expect(await world.state()).toBe('Dead')
  })

  it('waits while the partition lacks replicas, without loading its groups again', async () => {
    const world = await worldWith('t')
    await world.commit({ 't-0': 1 })
    world.store.lacksReplicas = true
    const { loads } = world.store
    await world.clock.advance(20 * MINUTE_MS)
    expect(world.store.loads).toBe(loads)
    world.store.lacksReplicas = false
    await world.clock.advance(MINUTE_MS)
    expect(await world.offsets()).toEqual({})
  })

  it('of simple groups starts with the commit even if Kafka has stored a record of the group', async () => {
    const world = await worldWith('t')
    const stateTimestampMs = world.clock.now()
    const group = {
      protocolType: '',
      generation: 0,
      protocolName: null,
      leaderId: null,
      stateTimestampMs,
      members: [],
    }
    await world.commit({ 't-0': 1 })
    world.store.put(0, groupRecordCodec.encode({ type: 'group', groupId: GROUP, group }))
    await world.restart()
    await world.clock.advance(9 * MINUTE_MS)
    await world.commit({ 't-0': 1 })
    await world.clock.advance(9 * MINUTE_MS)
    expect(await world.offsets()).toEqual({ 't-0': 1 })
  })

  it('of groups with members starts when they become empty, for all offsets at once', async () => {
    const world = await worldWith('t')
    const [{ memberId, generation }] = await world.stable({})
    await world.commit({ 't-0': 1 }, { memberId, generation })
    await world.clock.advance(SESSION_MS)
    expect(await world.state()).toBe('Empty')
    await world.commit({ 't-1': 2 })
    await world.clock.advance(10 * MINUTE_MS - SESSION_MS)
    expect(await world.offsets()).toEqual({ 't-0': 1, 't-1': 2 })
    await world.clock.advance(MINUTE_MS)
    expect(await world.offsets()).toEqual({})
    expect(await world.state()).toBe('Dead')
  })

  it('of empty groups starts again with each later commit', async () => {
    const world = await worldWith('t')
    const [{ memberId, generation }] = await world.stable({})
    await world.commit({ 't-0': 1 }, { memberId, generation })
    await world.leave(memberId)
    await world.clock.advance(9 * MINUTE_MS)
    await world.commit({ 't-0': 2 })
    await world.clock.advance(9 * MINUTE_MS)
    expect(await world.offsets()).toEqual({ 't-0': 2 })
    await world.clock.advance(2 * MINUTE_MS)
    expect(await world.state()).toBe('Dead')
  })

  it('starts when the last member is removed, not when its heartbeats stop', async () => {
    const world = await worldWith('t')
    const [a, b] = await world.stable({}, {})
    await world.leave(a.memberId)
    await world.passWithHeartbeats(MINUTE_MS - 1, b)
    expect(await world.state()).toBe('PreparingRebalance')
    await world.clock.advance(1)
    await world.commit({ 't-0': 1 })
    await world.clock.advance(10 * MINUTE_MS - 1)
    expect(await world.offsets()).toEqual({ 't-0': 1 })
    await world.clock.advance(MINUTE_MS)
    expect(await world.state()).toBe('Dead')
  })

  it('starts when the group becomes empty, even if the broker restarts meanwhile', async () => {
    const world = await worldWith('t')
    const [a] = await world.stable({})
    await world.leave(a.memberId)
    await world.commit({ 't-0': 1 })
    await world.clock.advance(9 * MINUTE_MS)
    await world.restart()
    await world.clock.advance(MINUTE_MS)
    expect(await world.state()).toBe('Dead')
  })

  it('of active consumer groups never ends for subscribed topics; for others it starts with the last commit', async () => {
    const world = await worldWith('t', 'old')
    const [{ memberId, generation }] = await world.stable({
      protocols: subscription('t'),
      sessionTimeoutMs: 1_800_000,
    })
    await world.commit({ 't-0': 1, 'old-0': 2 }, { memberId, generation })
    await world.clock.advance(11 * MINUTE_MS)
    expect(await world.offsets()).toEqual({ 't-0': 1 })
    expect(await world.state()).toBe('Stable')
  })

  it('does not parse all subscriptions again for each topic, which would take minutes here', {
    tags: 'system',
  }, async () => {
    const topics = Array.from({ length: 1_000 }, (_, index) => `topic-of-many-${index}`)
    const world = await worldWith(...topics)
    const consumer = { protocols: subscription(...topics), sessionTimeoutMs: 1_800_000 }
    const [a] = await world.stable(...Array.from({ length: 25 }, () => consumer))
    const { memberId, generation } = a!
    const offsets = Object.fromEntries(topics.map((topic) => [`${topic}-0`, 1]))
    await world.commit(offsets, { memberId, generation })
    await world.clock.advance(20 * MINUTE_MS)
    expect(await world.offsets()).toEqual(offsets)
  })

  it('of active groups with other protocol types never ends', async () => {
    const world = await worldWith('t')
    const [{ memberId, generation }] = await world.stable({
      protocolType: 'connect',
      sessionTimeoutMs: 1_800_000,
    })
    await world.commit({ 't-0': 1 }, { memberId, generation })
    await world.clock.advance(20 * MINUTE_MS)
    expect(await world.offsets()).toEqual({ 't-0': 1 })
  })

  it('can be set by the client, which takes precedence', async () => {
    const world = await worldWith('t')
    await world.commit({ 't-0': 1 }, { retentionTimeMs: MINUTE_MS })
    await world.commit({ 't-1': 1 })
    await world.clock.advance(2 * MINUTE_MS)
    expect(await world.offsets()).toEqual({ 't-1': 1 })
  })

  it('does not remove a group that has just issued member ids', async () => {
    const world = await worldWith('t')
    await world.commit({ 't-0': 1 }, { retentionTimeMs: 30_000 })
    await world.clock.advance(MINUTE_MS - 1_000)
    const pending = await world.respond(world.join({ requireKnownMemberId: true }))
    await world.clock.advance(2_000)
    expect(await world.offsets()).toEqual({})
    const joined = await world.respond(world.join({ memberId: pending.memberId }))
    expect(joined.errorCode).toBe(ErrorCode.NONE)
  })

  it('leaves nothing behind after compaction and a restart', async () => {
    const world = await worldWith('t')
    const [a] = await world.stable({})
    await world.leave(a.memberId)
    await world.commit({ 't-0': 1 })
    await world.clock.advance(12 * MINUTE_MS)
    world.store.compact(0)
    expect(world.store.records(0).map(({ value }) => value)).toEqual([null, null])
    await world.restart()
    expect(await world.groups.list()).toEqual([])
  })

  it('does not remove an offset that an open transaction is about to replace', async () => {
    const world = await worldWith('t')
    await world.commit({ 't-0': 1 })
    await world.clock.advance(10 * MINUTE_MS - 1)
    const producer = { producerId: 1, producerEpoch: 0 }
    const commit = commitRequest({ 't-0': 2 })
    await world.groups.commitTransactionalOffsets(commit, producer)
    await world.clock.advance(1)
    const marker = { ...producer, committed: true, coordinatorEpoch: 0, transactionVersion: 1 }
    await world.groups.endTransaction(0, marker)
    expect(await world.offsets()).toEqual({ 't-0': 2 })
  })

  it('is checked in slices if there are thousands of groups', { tags: 'system' }, async () => {
    const world = await worldWith('t')
    for (let index = 0; index < 3_000; index++) {
      await world.commit({ 't-0': index }, { groupId: `group-${index}` })
    }
    expect(await world.groups.list()).toHaveLength(3_000)
    world.store.batches.length = 0
    await world.clock.advance(10 * MINUTE_MS)
    expect(await world.groups.list()).toEqual([])
    expect(world.store.batches.length).toBeGreaterThanOrEqual(6)
  })
})

describe('a deleted topic', () => {
  it('loses its offsets, and no other topic does', async () => {
    const world = await groupWorld({}, 4)
    world.createTopic('t', 2)
    for (const groupId of ['a', 'b', 'c', 'd', 'e']) {
      await world.commit({ 't-0': 1, 't-1': 1, 'tt-0': 1 }, { groupId })
    }
    world.deleteTopic('t')
    await world.clock.settle()
    for (const groupId of ['a', 'b', 'c', 'd', 'e']) {
      expect(await world.offsets(groupId)).toEqual({ 'tt-0': 1 })
    }
    await world.restart()
    expect(await world.offsets('a')).toEqual({ 'tt-0': 1 })
  })

  it('shares the removal of its offsets with all topics that are deleted at the same time', async () => {
    const world = await groupWorld()
    const topics = Array.from({ length: 100 }, (_, index) => `t${index}`)
    for (const topic of topics) {
      world.createTopic(topic)
      await world.commit({ [`${topic}-0`]: 1 })
    }
    world.store.batches.length = 0
    world.deleteTopic(...topics)
    await world.clock.settle()
    expect(world.store.batches.map(({ records }) => records.length)).toEqual([100])
  })

  it('also loses offsets that an open transaction is about to commit', async () => {
    const world = await groupWorld()
    world.createTopic('t')
    const producer = { producerId: 1, producerEpoch: 0 }
    const commit = commitRequest({ 't-0': 5, 'u-0': 6 })
    await world.groups.commitTransactionalOffsets(commit, producer)
    world.deleteTopic('t')
    await world.clock.settle()
    const marker = { ...producer, committed: true, coordinatorEpoch: 0, transactionVersion: 1 }
    await world.groups.endTransaction(0, marker)
    expect(await world.offsets()).toEqual({ 'u-0': 6 })
    await world.restart()
    expect(await world.offsets()).toEqual({ 'u-0': 6 })
  })

  it('loses its offsets in thousands of groups, in several batches', async () => {
    const world = await groupWorld()
    world.createTopic('t')
    for (let index = 0; index < 2_500; index++) {
      await world.commit({ 't-0': 1 }, { groupId: `group-${index}` })
    }
    world.store.batches.length = 0
    world.deleteTopic('t')
    await world.clock.settle()
    expect(world.store.batches.map(({ records }) => records.length)).toEqual([1_000, 1_000, 500])
  })

  it('does not affect offsets committed for a new topic of the same name', async () => {
    const world = await groupWorld()
    world.createTopic('t')
    for (let index = 0; index < 1_500; index++) {
      await world.commit({ 't-0': 1 }, { groupId: `group-${index}` })
    }
    world.store.holding = true
    world.deleteTopic('t')
    await world.clock.advance(1)
    world.createTopic('t')
    const commit = world.watch(world.commit({ 't-0': 7 }, { groupId: 'group-1499' }))
    await world.clock.settle()
    world.store.holding = false
    world.store.commit()
    await world.clock.settle()
    expect(commit.value).toEqual([ErrorCode.NONE])
    expect(await world.offsets('group-1498')).toEqual({})
    expect(await world.offsets('group-1499')).toEqual({ 't-0': 7 })
  })

  it.each(['connect', 'consumer'])(
    'loses its offsets even if the coordinator fails before removing them, in groups with %s members',
    async (protocolType) => {
      const world = await groupWorld()
      world.createTopic('t')
      world.createTopic('u')
      const member = { protocolType, protocols: subscription('t'), sessionTimeoutMs: 1_800_000 }
      const [{ memberId, generation }] = await world.stable(member)
      await world.commit({ 't-0': 1, 'u-0': 2 }, { memberId, generation })
      await world.moveGroupsTo(2)
      world.deleteTopic('t')
      await world.moveGroupsTo(BROKER_ID)
      await world.clock.advance(world.config.get('offsets.retention.check.interval.ms'))
      expect(await world.offsets()).toEqual({ 'u-0': 2 })
    },
  )

  it('causes no warning when the coordinator changes, and one when offsets cannot be removed', async () => {
    const world = await groupWorld()
    const topics = ['t', 'u', 'v']
    for (const topic of topics) world.createTopic(topic)
    await world.commit({ 't-0': 1, 'u-0': 1, 'v-0': 1 })
    world.store.holdingLoads = true
    await world.failOver()
    world.deleteTopic(...topics)
    await world.moveGroupsTo(2)
    await world.clock.advance(60_000)
    expect(world.lines.filter(({ level }) => level === 'warn')).toEqual([])
    await world.moveGroupsTo(BROKER_ID)
    for (const topic of topics) world.createTopic(topic)
    world.deleteTopic(...topics)
    await world.clock.advance(60_000)
    const warnings = world.lines.filter(({ level }) => level === 'warn')
    expect(warnings).toMatchObject([{ fields: { partition: 0, topics: 3 } }])
  })

  it('that is deleted while the partition is loading loses its offsets after the load', async () => {
    const world = await groupWorld()
    world.createTopic('t')
    await world.commit({ 't-0': 1 })
    world.store.holdingLoads = true
    await world.failOver()
    world.deleteTopic('t')
    await world.clock.settle()
    world.store.releaseLoads()
    await world.clock.settle()
    expect(await world.offsets()).toEqual({})
  })
})
