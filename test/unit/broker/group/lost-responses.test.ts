import { describe, expect, it } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import { consumerGroupHeartbeat } from '../../../../src/broker/api/handlers/consumer-group-heartbeat.ts'
import {
  type Assignment,
  countOf,
  intersection,
  isSame,
  NOTHING_ASSIGNED,
  union,
} from '../../../../src/broker/group/assignment.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { anonymousCaller } from '../api/handler-client.ts'
import { client } from './api-client.ts'
import { CONSUMER_REBALANCE_MS, ConsumerClient } from './consumer-client.ts'
import { GROUP, type GroupWorld, groupWorld } from './group-world.ts'
import { StreamsClient } from './streams-client.ts'

type Send = (
  memberEpoch: number,
  owned: Assignment | undefined,
) => Promise<{ memberEpoch: number; assignment: Assignment | undefined }>

/**
 * A member that behaves as librdkafka does. It takes up one assignment at a time, and reports it
 * afterwards. Otherwise it reports only after an error, and not after a timeout.
 */
class Member {
  readonly #send: Send
  #epoch = 0
  #received = NOTHING_ASSIGNED
  #takingUp: Assignment | undefined
  #mustAcknowledge = false
  hadError = false
  owned = NOTHING_ASSIGNED

  constructor(send: Send) {
    this.#send = send
  }

  get mayRead(): Assignment {
    return union(this.owned, this.#takingUp ?? NOTHING_ASSIGNED)
  }

  /** Rejects if the member is fenced. */
  async beat({ isLost = false } = {}): Promise<void> {
    const reports = this.#epoch === 0 || this.#mustAcknowledge || this.hadError
    try {
      const response = await this.#send(this.#epoch, reports ? this.owned : undefined)
      if (isLost) return
      this.#epoch = response.memberEpoch
      this.#received = response.assignment ?? this.#received
      this.#mustAcknowledge = false
      this.hadError = false
    } catch (error) {
      const isRetriable =
        error instanceof KafkaError && error.code === ErrorCode.COORDINATOR_NOT_AVAILABLE
      if (!isRetriable) throw error
      this.hadError ||= !isLost
    }
  }

  begin(): void {
    if (!this.#mustAcknowledge && !isSame(this.#received, this.owned)) {
      this.#takingUp ??= this.#received
    }
  }

  finish(): void {
    if (this.#takingUp === undefined) return
    this.owned = this.#takingUp
    this.#takingUp = undefined
    this.#mustAcknowledge = true
  }

  async leave(): Promise<void> {
    await this.#send(-1, undefined)
  }
}

/** Lets the members work without faults, and returns how many partitions each has then. */
async function settled(...members: readonly Member[]): Promise<number[]> {
  for (let round = 0; round < 8; round++) {
    for (const member of members) {
      await member.beat()
      member.begin()
      member.finish()
    }
  }
  return members.map(({ owned }) => countOf(owned))
}

function consumer(world: GroupWorld, memberId: string, topics = ['orders']): Member {
  const sender = new ConsumerClient(world, memberId, topics)
  return new Member((memberEpoch, owned) =>
    sender.request({
      memberEpoch,
      owned,
      ...(memberEpoch === 0 ? {} : { rebalanceTimeoutMs: -1 }),
    }),
  )
}

function streamsThread(world: GroupWorld, memberId: string): Member {
  const sender = new StreamsClient(world, memberId)
  return new Member(async (epoch, owned) => {
    sender.epoch = epoch
    const { memberEpoch, tasks } = await sender.beat({ owned })
    return { memberEpoch, assignment: tasks }
  })
}

/** Has six partitions for consumers, and six tasks for streams. */
async function worldOfSix(): Promise<GroupWorld> {
  const world = await groupWorld({ 'group.streams.initial.rebalance.delay.ms': '0' })
  world.createTopic('orders', 6)
  world.createTopic('lines', 3)
  return world
}

describe.each([
  ['consumer', consumer],
  ['streams', streamsThread],
])('a member of a %s group', (_, memberOf) => {
  async function twoMembers() {
    const world = await worldOfSix()
    return { world, a: memberOf(world, 'a'), b: memberOf(world, 'b') }
  }

  it('learns of each assignment although its response was lost', async () => {
    const { a, b } = await twoMembers()
    await a.beat({ isLost: true })
    expect(await settled(a)).toEqual([6])
    await b.beat()
    await a.beat({ isLost: true })
    expect(await settled(a)).toEqual([3])
    await b.beat({ isLost: true })
    expect(await settled(b)).toEqual([3])
  })

  it('is not fenced when it misses several epochs', async () => {
    const { world, a, b } = await twoMembers()
    const c = memberOf(world, 'c')
    await settled(a, b, c)
    for (const other of [b, c]) {
      await other.leave()
      await a.beat({ isLost: true })
    }
    expect(await settled(a)).toEqual([6])
  })

  it('keeps partitions that it is taking up, although it reports that it has none', async () => {
    const { a, b } = await twoMembers()
    await a.beat()
    a.begin()
    await b.beat()
    for (let heartbeats = 0; heartbeats < 3; heartbeats++) {
      a.hadError = true
      await a.beat()
      expect(await settled(b)).toEqual([0])
    }
    expect(await settled(a, b)).toEqual([3, 3])
  })

  it('is removed in the end if it never acknowledges partitions that others wait for', async () => {
    const { world, a, b } = await twoMembers()
    await a.beat()
    await b.beat()
    for (let passedMs = 0; passedMs < 2 * CONSUMER_REBALANCE_MS; passedMs += 20_000) {
      await a.beat()
      expect(await settled(b)).toEqual([0])
      await world.clock.advance(20_000)
    }
    expect(await settled(b)).toEqual([6])
  })

  it.each(Array.from({ length: 20 }, (_, seed) => seed))(
    'shares no partition, and leaves none unread, under SEED=%i',
    async (seed) => {
      const world = await worldOfSix()
      const random = new SeededRandom(seed)
      const members = [memberOf(world, 'first')]
      for (let step = 0; step < 300; step++) {
        const member = random.pick(members)
        if (random.oneIn(25)) members.push(memberOf(world, `member-${step}`))
        if (random.oneIn(40)) await world.failOver()
        if (random.oneIn(6)) member.hadError = true
        if (random.oneIn(3)) member.finish()
        await member.beat({ isLost: random.oneIn(3) })
        if (random.oneIn(2)) member.begin()
        const others = members.filter((other) => other !== member)
        const shared = others.map(({ mayRead }) => countOf(intersection(mayRead, member.mayRead)))
        expect(Math.max(0, ...shared)).toBe(0)
        if (others.length > 0 && random.oneIn(25)) {
          await member.leave()
          members.splice(members.indexOf(member), 1)
        }
      }
      const counts = await settled(...members)
      expect(counts.reduce((sum, count) => sum + count)).toBe(6)
      expect(Math.max(...counts) - Math.min(...counts)).toBeLessThan(2)
    },
  )
})

describe('a consumer that cannot look up the name of a topic', () => {
  it('goes on at once if the topic was deleted', async () => {
    const world = await worldOfSix()
    const a = consumer(world, 'a', ['orders', 'lines'])
    await a.beat()
    const { topicId } = world.metadata.current.topicsByName.get('orders')!
    world.commitMetadata([{ type: 'RemoveTopicRecord', topicId }])
    expect(await settled(a)).toEqual([3])
    expect((await world.groups.describeConsumer(GROUP))?.state).toBe('Stable')
  })

  it('gets its new subscription after ten seconds if it has unsubscribed from the topic', async () => {
    const world = await worldOfSix()
    const topics = ['orders']
    const a = consumer(world, 'a', topics)
    await a.beat()
    topics[0] = 'lines'
    await a.beat()
    await world.clock.advance(10_000)
    await a.beat()
    // The Java client reports after each new assignment.
    a.hadError = true
    expect(await settled(a)).toEqual([3])
  })
})

it.each([
  ['librdkafka', 5_000],
  ['confluent-kafka-python', 5_000],
  ['apache-kafka-java', 500],
])('a new member with %s gets a heartbeat interval of %i ms', async (name, intervalMs) => {
  const heartbeat = client('ConsumerGroupHeartbeat', consumerGroupHeartbeat)
  const join = { groupId: GROUP, memberId: 'a', memberEpoch: 0, rebalanceTimeoutMs: 1_000 }
  const request = { subscribedTopicNames: ['orders'], topicPartitions: [], ...join }
  const caller = { ...anonymousCaller, software: { name, version: '1' } }
  const response = await heartbeat(await worldOfSix(), 1, request, caller)
  expect(response.heartbeatIntervalMs).toBe(intervalMs)
})
