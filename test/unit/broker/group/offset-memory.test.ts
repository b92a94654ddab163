import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ErrorCode, ZERO_UUID } from '#protocol'
import { GroupCount } from '../../../../src/broker/group/group-count.ts'
import { GroupOffsets } from '../../../../src/broker/group/offsets/group-offsets.ts'
import type { CommitRequest } from '../../../../src/broker/group/offsets/offset-protocol.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { SettlingClock } from '../../manual-clock.ts'
import { commitRequest, GROUP, type GroupWorld, groupWorld } from './group-world.ts'

const { NONE, INVALID_COMMIT_OFFSET_SIZE: REFUSED } = ErrorCode
const ATTACKER = '/10.0.0.1'
const producer = { producerId: 7, producerEpoch: 0 }

/** Each offset counts as 400 bytes, so there is room for this many. */
const MAX_OFFSETS = 80

function smallWorld(): Promise<GroupWorld> {
  return groupWorld({ 'ottla.offsets.memory.max.bytes': String(400 * MAX_OFFSETS) }, 5)
}

function offsetsOf(count: number, offset = 1): Record<string, number> {
  return Object.fromEntries(Array.from({ length: count }, (_, index) => [`t-${index}`, offset]))
}

/** Returns how many new offsets the host can commit, ten per group. */
async function fill(
  world: GroupWorld,
  clientHost: string,
  commit = (request: CommitRequest) => world.groups.commitOffsets(request),
): Promise<number> {
  let accepted = 0
  for (let group = 0; group < MAX_OFFSETS; group++) {
    const groupId = `${clientHost}-${group}`
    const codes = await commit({ ...commitRequest(offsetsOf(10)), groupId, clientHost })
    accepted += codes.filter((code) => code === NONE).length
    if (codes.includes(REFUSED)) return accepted
  }
  throw new Error('there is no limit')
}

async function commitInTransaction(
  world: GroupWorld,
  request: CommitRequest,
): Promise<readonly ErrorCode[]> {
  const codes = await world.groups.commitTransactionalOffsets(request, producer)
  await world.groups.endTransaction(world.groups.partitionOf(request.groupId), {
    ...producer,
    committed: true,
    coordinatorEpoch: 0,
    transactionVersion: 2,
  })
  return codes
}

describe('when the memory for committed offsets is used up, the broker', () => {
  it('refuses offsets for further partitions, replaces existing ones, and logs a warning', async () => {
    const world = await smallWorld()
    await world.commit(offsetsOf(3))
    await fill(world, ATTACKER)
    await fill(world, '/127.0.0.1')
    expect(await world.commit(offsetsOf(4, 2))).toEqual([NONE, NONE, NONE, REFUSED])
    expect(await world.offsets()).toEqual(offsetsOf(3, 2))
    const request = commitRequest(offsetsOf(3, 3))
    await world.groups.commitTransactionalOffsets(request, producer)
    expect(await commitInTransaction(world, request)).toEqual([NONE, NONE, NONE])
    expect(await world.offsets()).toEqual(offsetsOf(3, 3))
    expect(world.lines.filter(({ message }) => message.includes('are refused'))).toHaveLength(1)
  })

  it('loads all offsets, even if the limit is lower than before', async () => {
    const world = await smallWorld()
    await world.commit(offsetsOf(20))
    world.config.setDynamic('cluster', new Map([['ottla.offsets.memory.max.bytes', '400']]))
    await world.restart()
    expect(await world.offsets()).toEqual(offsetsOf(20))
    expect(await world.commit(offsetsOf(20, 2))).toEqual(Array(20).fill(NONE))
    expect(await world.commit({ 'u-0': 1 })).toEqual([REFUSED])
  })

  it.each([
    ['', undefined],
    ['in transactions', commitInTransaction],
  ])('leaves some for other hosts if one commits %s', async (_, commit) => {
    const world = await smallWorld()
    const way = commit && ((request: CommitRequest) => commit(world, request))
    expect(await fill(world, ATTACKER, way)).toBe((MAX_OFFSETS * 7) / 8)
    expect(await world.commit({ 't-0': 1 })).toEqual([NONE])
    await world.failOver()
    await world.commit({ 't-0': 2 }, { groupId: `${ATTACKER}-0`, clientHost: ATTACKER })
    expect(await world.commit({ 't-1': 1 })).toEqual([NONE])
  })

  it('has room again once groups are deleted, transactions aborted, or offsets expired', async () => {
    const world = await smallWorld()
    const count = await fill(world, ATTACKER)
    for (const { groupId } of await world.groups.list()) await world.groups.delete(groupId)
    expect(await fill(world, ATTACKER)).toBe(count)
    await world.clock.advance(8 * 24 * 3_600_000)
    const request = { ...commitRequest(offsetsOf(count)), clientHost: ATTACKER }
    await world.groups.commitTransactionalOffsets(request, producer)
    expect(await world.commit({ 't-0': 1 }, { groupId: 'g', clientHost: ATTACKER })).toEqual([
      REFUSED,
    ])
    const marker = { ...producer, committed: false, coordinatorEpoch: 0, transactionVersion: 2 }
    await world.groups.endTransaction(world.groups.partitionOf(GROUP), marker)
    expect(await fill(world, ATTACKER)).toBe(count)
  })

  it('counts long metadata', async () => {
    const world = await smallWorld()
    const [offset] = commitRequest({ 't-0': 1 }).offsets
    const commit = (length: number) =>
      world.groups.commitOffsets({
        ...commitRequest({}),
        offsets: [{ ...offset!, metadata: 'x'.repeat(length) }],
      })
    await world.commit({ 't-0': 1 })
    await fill(world, '/127.0.0.1')
    expect(await commit(4_096)).toEqual([REFUSED])
    expect(await commit(50)).toEqual([NONE])
  })
})

describe('the memory for committed offsets', () => {
  const hosts = ['/10.0.0.1', '/10.0.0.2']
  const groupIds = ['g', 'h']
  const producers = [1, 2, 3].map((producerId) => ({ producerId, producerEpoch: 0 }))
  const place = { groupId: fc.constantFrom(...groupIds), partition: fc.nat(2) }
  const steps = fc.array(
    fc.oneof(
      fc.record({
        ...place,
        clientHost: fc.constantFrom(...hosts),
        producer: fc.constantFrom(undefined, ...producers),
        metadata: fc.constantFrom('', 'x'.repeat(60), 'x'.repeat(4_096)),
      }),
      fc.record(place),
      fc.record({ ended: fc.constantFrom(...producers), committed: fc.boolean() }),
    ),
    { maxLength: 40 },
  )

  const tombstone = (of: { groupId: string; partition: number }) =>
    ({ type: 'offset', topic: 't', committed: null, ...of }) as const

  /** Returns the offsets of a broker, and how many bytes each host may add to them. */
  function counted() {
    const count = new GroupCount(new SettlingClock(), quietLogger, new BrokerConfig([]))
    const offsets = new GroupOffsets(count)
    return { offsets, room: () => hosts.map((clientHost) => count.roomForOffsets(clientHost)) }
  }

  it.each(['deleted', 'dropped'])('is free again, to the byte, when all are %s', async (how) => {
    await fc.assert(
      fc.property(steps, (taken) => {
        const { offsets, room } = counted()
        const before = room()
        for (const step of taken) {
          if ('ended' in step) {
            offsets.replayMarker({ ...step.ended, ...step, coordinatorEpoch: 0 })
          } else if ('metadata' in step) {
            const { groupId, clientHost, partition, metadata } = step
            const hasRoom = offsets.roomFor({ groupId, clientHost }, step.producer)
            expect(commitRequest({ [`t-${partition}`]: 1 }).offsets.every(hasRoom)).toBe(true)
            const committed = {
              offset: 1,
              leaderEpoch: -1,
              metadata,
              commitTimestampMs: 0,
              expireTimestampMs: -1,
              topicId: ZERO_UUID,
            }
            const record = { type: 'offset', groupId, topic: 't', partition, committed } as const
            offsets.replay(record, step.producer)
          } else offsets.replay(tombstone(step))
        }
        if (how === 'dropped') offsets.dropped()
        else {
          for (const each of producers) {
            offsets.replayMarker({ ...each, committed: true, coordinatorEpoch: 0 })
          }
          for (const groupId of groupIds) {
            for (let partition = 0; partition < 3; partition++) {
              offsets.replay(tombstone({ groupId, partition }))
            }
          }
        }
        expect(room()).toEqual(before)
      }),
    )
  })
})
