import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { JoinResponse } from '../../../../src/broker/group/classic/classic-responses.ts'
import { codeOf } from '../../code-of.ts'
import { ConsumerClient } from './consumer-client.ts'
import {
  commitRequest,
  type GroupWorld,
  groupWorld,
  REBALANCE_MS,
  SESSION_MS,
} from './group-world.ts'
import { CHANGELOG, ownTopic, StreamsClient, wordCount } from './streams-client.ts'

function commit(world: GroupWorld, groupId: string): Promise<ErrorCode> {
  return codeOf(world.groups.commitOffsets({ ...commitRequest({ 'orders-0': 1 }), groupId }))
}

async function fullWorld(): Promise<GroupWorld> {
  const world = await groupWorld({ 'ottla.groups.max': '3' }, 5)
  world.createTopic('orders')
  for (const groupId of ['a', 'b', 'c']) expect(await commit(world, groupId)).toBe(ErrorCode.NONE)
  return world
}

describe('a broker with the maximum number of groups', () => {
  it('refuses new groups of every type, and logs a warning', async () => {
    const world = await fullWorld()
    const full = ErrorCode.GROUP_MAX_SIZE_REACHED
    expect(await commit(world, 'd')).toBe(full)
    const joining = world.join({ groupId: 'e' })
    await world.clock.settle()
    expect(joining.code).toBe(full)
    const consumer = new ConsumerClient(world, 'm', ['orders'], { groupId: 'f' })
    expect(await consumer.heartbeat()).toBe(full)
    const member = { memberId: 'm', memberEpoch: 0, rackId: null, clientId: '', clientHost: '' }
    const reading = { ...member, groupId: 'g', subscribedTopicNames: ['orders'] }
    expect(await codeOf(world.groups.shares.heartbeat(reading))).toBe(full)
    expect(world.shareCoordinator.states.size).toBe(0)
    expect(
      world.lines.filter(({ message }) => message.includes('groups are refused')),
    ).toHaveLength(1)
    expect(await world.groups.list()).toHaveLength(3)
  })

  it('still serves existing groups, even after a failover', async () => {
    const world = await fullWorld()
    await world.failOver()
    const joining = world.join({ groupId: 'a' })
    expect(await world.respond(joining)).toMatchObject({ errorCode: ErrorCode.NONE })
    expect(await commit(world, 'b')).toBe(ErrorCode.NONE)
    expect(await commit(world, 'd')).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED)
  })

  it('refuses the clients of one host earlier, so that others can still create groups', async () => {
    const world = await groupWorld({ 'ottla.groups.max': '20' }, 5)
    world.createTopic('orders')
    const clientHost = '/127.0.0.1'
    const member = { memberId: 'm', memberEpoch: 0, rackId: null, clientId: '', clientHost }
    const ways = [
      (groupId: string) => commit(world, groupId),
      (groupId: string) => new ConsumerClient(world, 'm', ['orders'], { groupId }).heartbeat(),
      (groupId: string) =>
        codeOf(
          world.groups.shares.heartbeat({ ...member, groupId, subscribedTopicNames: ['orders'] }),
        ),
    ]
    const codes: ErrorCode[] = []
    for (let count = 0; count < 20; count++) {
      codes.push(await ways[count % ways.length]!(`group-${count}`))
    }
    expect(codes.filter((code) => code === ErrorCode.NONE)).toHaveLength(18)
    expect(codes.at(-1)).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED)
    const other = world.join({ groupId: 'a', clientHost: '/10.0.0.2' })
    expect(await world.respond(other)).toMatchObject({ errorCode: ErrorCode.NONE })
    await world.groups.delete('group-0')
    await world.groups.delete('group-3')
    await world.groups.delete('group-6')
    expect(await commit(world, 'again')).toBe(ErrorCode.NONE)
  })

  it('accepts new groups after one is deleted or expires', async () => {
    const world = await fullWorld()
    expect(await world.groups.delete('a')).toBe(ErrorCode.NONE)
    expect(await commit(world, 'd')).toBe(ErrorCode.NONE)
    expect(await commit(world, 'e')).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED)
    await world.clock.advance(8 * 24 * 3_600_000)
    expect(await commit(world, 'e')).toBe(ErrorCode.NONE)
  })
})

const KIB = 1024

describe('when the members of classic groups have used up the memory limit, the broker', () => {
  const long = (bytes: number) => ({
    protocols: [{ name: 'range', metadata: Buffer.alloc(bytes) }],
  })

  /**
   * Two groups with one member each, which together use what one host may have, and the responses
   * to these members.
   */
  async function fullOfMembers(): Promise<{ world: GroupWorld; members: JoinResponse[] }> {
    const world = await groupWorld({ 'ottla.group.memory.max.bytes': String(48 * KIB) }, 5)
    const members = []
    for (const [groupId, bytes] of [['a', 19 * KIB] as const, ['b', 10] as const]) {
      members.push(await world.respond(world.join({ groupId, ...long(bytes) })))
    }
    return { world, members }
  }

  it('refuses new members, while existing ones may need more memory than before', async () => {
    const { world, members } = await fullOfMembers()
    const full = { errorCode: ErrorCode.GROUP_MAX_SIZE_REACHED }
    const [a, b] = members
    expect(await world.respond(world.join({ groupId: 'c', ...long(10) }))).toMatchObject(full)
    const again = { groupId: 'a', memberId: a!.memberId, ...long(19 * KIB) }
    expect(await world.respond(world.join(again))).toMatchObject({ errorCode: ErrorCode.NONE })
    const longer = (bytes: number) =>
      world.respond(world.join({ groupId: 'b', memberId: b!.memberId, ...long(bytes) }))
    expect(await longer(25 * KIB)).toMatchObject(full)
    const joined = await longer(10 * KIB)
    expect(joined.errorCode).toBe(ErrorCode.NONE)
    const assign = (bytes: number) =>
      world.respond(world.sync(joined, { [joined.memberId]: 'x'.repeat(bytes) }, { groupId: 'b' }))
    expect(await assign(7 * KIB)).toMatchObject({ errorCode: ErrorCode.NONE })
    const other = world.join({ groupId: 'c', clientHost: '/10.0.0.2', ...long(10) })
    expect(await world.respond(other)).toMatchObject({ errorCode: ErrorCode.NONE })
    expect(await world.groups.list()).toHaveLength(3)
  })

  it('fails a generation whose assignment is too large', async () => {
    const { world, members } = await fullOfMembers()
    const [, b] = members
    const sync = world.sync(b!, { [b!.memberId]: 'x'.repeat(25 * KIB) }, { groupId: 'b' })
    const failed = { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR }
    expect(await world.respond(sync)).toMatchObject(failed)
  })

  it.each([
    [
      'long names of protocols',
      { protocols: [{ name: 'x'.repeat(20_000), metadata: Buffer.alloc(0) }] },
    ],
    [
      'many protocols',
      {
        protocols: Array.from({ length: 70 }, (_, index) => ({
          name: String(index),
          metadata: Buffer.alloc(0),
        })),
      },
    ],
    ['long client ids', { clientId: 'x'.repeat(20_000) }],
  ])('counts %s', async (_, request) => {
    const world = await groupWorld({ 'ottla.group.memory.max.bytes': String(48 * KIB) }, 5)
    const joining = world.join({ groupId: 'a', ...request })
    expect(await world.respond(joining)).toMatchObject({ errorCode: ErrorCode.NONE })
    const full = { errorCode: ErrorCode.GROUP_MAX_SIZE_REACHED }
    expect(await world.respond(world.join({ groupId: 'b', ...request }))).toMatchObject(full)
  })

  it('counts unused member ids until they are used or expire', async () => {
    const world = await groupWorld({ 'ottla.group.memory.max.bytes': String(48 * KIB) }, 5)
    const send = async (groupId: string) =>
      world.respond(world.join({ groupId, requireKnownMemberId: true }))
    const codes = new Set<ErrorCode>()
    for (let count = 0; count < 30; count++) codes.add((await send(`g${count}`)).errorCode)
    expect(codes).toContain(ErrorCode.GROUP_MAX_SIZE_REACHED)
    await world.clock.advance(SESSION_MS)
    const { memberId, errorCode } = await send('a')
    expect(errorCode).toBe(ErrorCode.MEMBER_ID_REQUIRED)
    const joining = world.join({ groupId: 'a', memberId, ...long(19 * KIB) })
    expect(await world.respond(joining)).toMatchObject({ errorCode: ErrorCode.NONE })
  })

  it.each([
    [
      'leaves',
      (world: GroupWorld, memberId: string) =>
        world.groups.leave('a', [{ memberId, groupInstanceId: null }]),
    ],
    ['is lost with its coordinator', (world: GroupWorld) => world.failOver()],
    ['goes silent', (world: GroupWorld) => world.clock.advance(SESSION_MS + REBALANCE_MS)],
  ])('has room again when a member %s', async (_, remove) => {
    const { world, members } = await fullOfMembers()
    await remove(world, members[0]!.memberId)
    const joining = world.join({ groupId: 'c', ...long(19 * KIB) })
    expect(await world.respond(joining)).toMatchObject({ errorCode: ErrorCode.NONE })
  })
})

describe.each(['classic', 'consumer', 'share', 'streams'] as const)(
  'when the clients of one host have used up its memory limit in %s groups, the broker',
  (kind) => {
    const attacker = '/10.0.0.1'
    const member = { memberId: 'm', memberEpoch: 0, rackId: null, clientId: 'client' }
    const names = ['lines', ...Array.from({ length: 100 }, (_, index) => `not-there-${index}`)]

    function join(world: GroupWorld, groupId: string, clientHost: string): Promise<ErrorCode> {
      const request = { ...member, groupId, clientHost }
      switch (kind) {
        case 'classic': {
          const protocols = [{ name: 'range', metadata: Buffer.alloc(5 * KIB) }]
          const joining = world.join({ groupId, clientHost, protocols })
          return world.respond(joining).then(({ errorCode }) => errorCode)
        }
        case 'consumer': {
          const client = new ConsumerClient(world, 'm', names, { groupId })
          return codeOf(client.request({ clientHost }))
        }
        case 'share':
          return codeOf(world.groups.shares.heartbeat({ ...request, subscribedTopicNames: names }))
        case 'streams': {
          const topology = wordCount()
          const configs = Object.fromEntries(names.map((name) => [name, name]))
          const changelog = ownTopic(CHANGELOG, configs)
          const subtopologies = topology.subtopologies.map((one) => ({
            ...one,
            stateChangelogTopics: one.stateChangelogTopics.map(() => changelog),
          }))
          const client = new StreamsClient(world, 'm')
          return codeOf(
            client.beat({ groupId, clientHost, topology: { ...topology, subtopologies } }),
          )
        }
      }
    }

    /** Returns how many of these members can join. */
    async function fill(world: GroupWorld): Promise<number> {
      for (let count = 0; count < 100; count++) {
        const code = await join(world, `flood-${count}`, attacker)
        if (code === ErrorCode.NONE) continue
        expect(code).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED)
        return count
      }
      throw new Error('there is no limit')
    }

    async function worldWith(): Promise<GroupWorld> {
      const world = await groupWorld({ 'ottla.group.memory.max.bytes': String(400 * KIB) }, 5)
      world.createTopic('lines')
      return world
    }

    it('refuses more from them, but accepts clients of other hosts, even after a failover', async () => {
      const world = await worldWith()
      expect(await fill(world)).toBeGreaterThan(3)
      expect(await join(world, 'a', '/10.0.0.2')).toBe(ErrorCode.NONE)
      if (kind !== 'classic') await world.failOver()
      expect(await join(world, 'more', attacker)).toBe(ErrorCode.GROUP_MAX_SIZE_REACHED)
      expect(await join(world, 'b', '/10.0.0.2')).toBe(ErrorCode.NONE)
    })

    it('accepts new members once they have left', async () => {
      const world = await worldWith()
      const count = await fill(world)
      await world.clock.advance(24 * 3_600_000)
      for (const { groupId } of await world.groups.list()) await world.groups.delete(groupId)
      expect(await fill(world)).toBe(count)
    })
  },
)
