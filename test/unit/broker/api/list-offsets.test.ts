import { describe, expect, it } from 'vitest'
import { ErrorCode, type ListOffsetsRequestDraft } from '#protocol'
import { listOffsets } from '../../../../src/broker/api/handlers/list-offsets.ts'
import { turns } from '../../manual-clock.ts'
import { syncingWorld } from '../replica/gated-disk.ts'
import { batchOf, World } from '../replica/world.ts'
import { client, versions } from './handler-client.ts'

const send = client('ListOffsets', listOffsets)

function request(timestamp: number, fields: Partial<ListOffsetsRequestDraft> = {}) {
  return {
    replicaId: -1,
    topics: [{ name: 'a', partitions: [{ partitionIndex: 0, timestamp }] }],
    ...fields,
  } satisfies ListOffsetsRequestDraft
}

async function exchange(world: World, version: number, draft: ListOffsetsRequestDraft) {
  const { topics } = await send(world.call(version), draft)
  return topics[0]!.partitions[0]!
}

/**
 * Offsets 0 to 3 have the timestamps 100, 300, 200 and 400. The second and third are in one batch.
 * The epoch is 0, then 2.
 */
async function history() {
  const world = await World.with({ a: 1 })
  await world.append(
    'a',
    0,
    batchOf(['0'], { timestampMs: 100 }),
    batchOf([], {
      records: [
        { key: null, value: Buffer.from('1'), timestampMs: 300 },
        { key: null, value: Buffer.from('2'), timestampMs: 200 },
      ],
    }),
  )
  world.reelect('a')
  await world.append('a', 0, batchOf(['3'], { timestampMs: 400 }))
  return world
}

const nothing = { errorCode: ErrorCode.NONE, offset: -1, timestamp: -1, leaderEpoch: -1 }

describe('ListOffsets', () => {
  it.each(versions(1, 11))(
    'v%i: finds the latest and earliest offsets, and offsets by timestamp',
    async (version) => {
      const world = await history()
      const epoch = (leaderEpoch: number) => (version >= 4 ? leaderEpoch : -1)
      const none = { errorCode: ErrorCode.NONE }
      expect(await exchange(world, version, request(-1))).toMatchObject({
        ...none,
        offset: 4,
        timestamp: -1,
        leaderEpoch: epoch(2),
      })
      expect(await exchange(world, version, request(-2))).toMatchObject({
        ...none,
        offset: 0,
        timestamp: -1,
        leaderEpoch: epoch(0),
      })
      expect(await exchange(world, version, request(150))).toMatchObject({
        ...none,
        offset: 1,
        timestamp: 300,
        leaderEpoch: epoch(0),
      })
      expect(await exchange(world, version, request(350))).toMatchObject({
        ...none,
        offset: 3,
        timestamp: 400,
        leaderEpoch: epoch(2),
      })
      expect(await exchange(world, version, request(401))).toMatchObject(nothing)
    },
  )

  it('-3 finds the record with the largest timestamp', async () => {
    const world = await history()
    await world.append('a', 0, batchOf(['4'], { timestampMs: 50 }))
    expect(await exchange(world, 7, request(-3))).toMatchObject({ offset: 3, timestamp: 400 })
    const empty = await World.with({ a: 1 })
    expect(await exchange(empty, 7, request(-3))).toMatchObject(nothing)
  })

  it('without tiered storage, -4 is the earliest offset, and -5 and -6 find nothing', async () => {
    const world = await history()
    await world.partition('a').leaderState.deleteRecordsBefore(1)
    expect(await exchange(world, 8, request(-4))).toMatchObject({ offset: 1, timestamp: -1 })
    expect(await exchange(world, 9, request(-5))).toMatchObject(nothing)
    expect(await exchange(world, 11, request(-6))).toMatchObject(nothing)
  })

  it('special timestamps require their version, and unknown ones return UNSUPPORTED_VERSION', async () => {
    const world = await history()
    const cases = [
      [6, -3],
      [7, -4],
      [8, -5],
      [10, -6],
      [11, -7],
      [11, -9_007_199_254_740_991],
    ] as const
    for (const [version, timestamp] of cases) {
      expect(await exchange(world, version, request(timestamp))).toMatchObject({
        errorCode: ErrorCode.UNSUPPORTED_VERSION,
        offset: -1,
        timestamp: -1,
      })
    }
  })

  it('an empty log starts and ends at 0', async () => {
    const world = await World.with({ a: 1 })
    expect(await exchange(world, 7, request(-1))).toMatchObject({ offset: 0, leaderEpoch: 0 })
    expect(await exchange(world, 7, request(-2))).toMatchObject({ offset: 0 })
    expect(await exchange(world, 7, request(0))).toMatchObject(nothing)
  })

  it('consumers see offsets up to the high watermark, replicas up to the log end offset', async () => {
    const { disk, world } = await syncingWorld({ a: 1 })
    await world.append('a', 0, batchOf(['0'], { timestampMs: 100 }))
    disk.holdSyncs = true
    await world.append('a', 0, batchOf(['1'], { timestampMs: 200 }))
    for (const isolationLevel of [0, 1]) {
      const latest = await exchange(world, 2, request(-1, { isolationLevel }))
      expect(latest.offset).toBe(1)
      expect(await exchange(world, 2, request(150, { isolationLevel }))).toMatchObject(nothing)
    }
    expect((await exchange(world, 2, request(-1, { replicaId: -2 }))).offset).toBe(2)
    disk.release()
  })

  it('-3 finds nothing while the record with the largest timestamp cannot be read', async () => {
    const { disk, world } = await syncingWorld({ a: 1 })
    await world.append('a', 0, batchOf(['0'], { timestampMs: 100 }))
    disk.holdSyncs = true
    await world.append('a', 0, batchOf(['1'], { timestampMs: 200 }))
    expect(await exchange(world, 7, request(-3, { isolationLevel: 1 }))).toMatchObject(nothing)
    expect((await exchange(world, 7, request(-3, { replicaId: -2 }))).offset).toBe(1)
    world.reelect('a')
    expect((await exchange(world, 7, request(-3))).errorCode).toBe(ErrorCode.OFFSET_NOT_AVAILABLE)
    disk.release()
  })

  it('KIP-207: after an election, the latest offset is unavailable until the high watermark has caught up', async () => {
    const { disk, world } = await syncingWorld({ a: 1 })
    await world.append('a', 0, batchOf(['0'], { timestampMs: 100 }))
    disk.holdSyncs = true
    await world.append('a', 0, batchOf(['1'], { timestampMs: 200 }))
    world.reelect('a')
    expect((await exchange(world, 5, request(-1))).errorCode).toBe(ErrorCode.OFFSET_NOT_AVAILABLE)
    expect((await exchange(world, 4, request(-1))).errorCode).toBe(ErrorCode.LEADER_NOT_AVAILABLE)
    expect((await exchange(world, 5, request(150))).errorCode).toBe(ErrorCode.OFFSET_NOT_AVAILABLE)
    expect((await exchange(world, 5, request(50))).offset).toBe(0)
    expect((await exchange(world, 5, request(-2))).offset).toBe(0)
    disk.release()
    await turns()
    expect((await exchange(world, 5, request(-1))).offset).toBe(2)
  })

  it('returns an error only for partitions listed twice', async () => {
    const world = await World.with({ a: 2 })
    const response = await send(world.call(7), {
      replicaId: -1,
      topics: [
        {
          name: 'a',
          partitions: [
            { partitionIndex: 0, timestamp: -1 },
            { partitionIndex: 1, timestamp: -1 },
          ],
        },
        { name: 'a', partitions: [{ partitionIndex: 0, timestamp: -2 }] },
      ],
    })
    const codes = response.topics.map(({ partitions }) =>
      partitions.map(({ errorCode }) => errorCode),
    )
    expect(codes).toEqual([
      [ErrorCode.INVALID_REQUEST, ErrorCode.NONE],
      [ErrorCode.INVALID_REQUEST],
    ])
  })

  it('returns errors for unknown partitions, other leaders and fenced epochs', async () => {
    const world = await World.with({ a: 2 })
    world.moveLeader('a', 1, 2)
    const partitions = [
      { partitionIndex: 0, timestamp: -1, currentLeaderEpoch: 3 },
      { partitionIndex: 1, timestamp: -1, currentLeaderEpoch: 0 },
      { partitionIndex: 1, timestamp: -1 },
      { partitionIndex: 5, timestamp: -1 },
    ]
    const codes = []
    for (const partition of partitions) {
      const draft = request(0, { topics: [{ name: 'a', partitions: [partition] }] })
      const response = await exchange(world, 4, draft)
      expect(response).toMatchObject({ offset: -1, timestamp: -1, leaderEpoch: -1 })
      codes.push(response.errorCode)
    }
    expect(codes).toEqual([
      ErrorCode.UNKNOWN_LEADER_EPOCH,
      ErrorCode.FENCED_LEADER_EPOCH,
      ErrorCode.NOT_LEADER_OR_FOLLOWER,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ])
  })
})
