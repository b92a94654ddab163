import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { alterReplicaLogDirs } from '../../../../src/broker/api/handlers/alter-replica-log-dirs.ts'
import { deleteRecords } from '../../../../src/broker/api/handlers/delete-records.ts'
import { describeLogDirs } from '../../../../src/broker/api/handlers/describe-log-dirs.ts'
import { describeProducers } from '../../../../src/broker/api/handlers/describe-producers.ts'
import { offsetForLeaderEpoch } from '../../../../src/broker/api/handlers/offset-for-leader-epoch.ts'
import { turns } from '../../manual-clock.ts'
import { syncingWorld } from '../replica/gated-disk.ts'
import { batchOf, World } from '../replica/world.ts'
import { client, versions } from './handler-client.ts'

describe('OffsetForLeaderEpoch', () => {
  const send = client('OffsetForLeaderEpoch', offsetForLeaderEpoch)

  async function request(
    world: World,
    leaderEpoch: number,
    { currentLeaderEpoch = -1, version = 4, partition = 0, topic = 'a' } = {},
  ) {
    const partitions = [{ partition, currentLeaderEpoch, leaderEpoch }]
    const response = await send(world.call(version), { topics: [{ topic, partitions }] })
    expect(response.topics[0]!.topic).toBe(topic)
    return response.topics[0]!.partitions[0]!
  }

  /** Epoch 2 has offsets 0 and 1, epoch 4 has offset 2. Epoch 6 is current and has no records. */
  async function history() {
    const world = await World.with({ a: 1 })
    world.reelect('a')
    await world.append('a', 0, batchOf(['x', 'y']))
    world.reelect('a')
    await world.append('a', 0, batchOf(['z']))
    world.reelect('a')
    return world
  }

  it.each(versions(2, 4))('v%i: returns the end offset of an epoch', async (version) => {
    const world = await history()
    expect(await request(world, 2, { version })).toMatchObject({
      errorCode: ErrorCode.NONE,
      partition: 0,
      leaderEpoch: 2,
      endOffset: 2,
    })
  })

  it('returns the previous epoch for an unknown one in between', async () => {
    expect(await request(await history(), 3)).toMatchObject({ leaderEpoch: 2, endOffset: 2 })
  })

  it('returns the log end offset for the latest epoch', async () => {
    const world = await history()
    expect(await request(world, 6)).toMatchObject({ leaderEpoch: 6, endOffset: 3 })
    await world.append('a', 0, batchOf(['x']))
    expect(await request(world, 6)).toMatchObject({ leaderEpoch: 6, endOffset: 4 })
    expect(await request(world, 4)).toMatchObject({ leaderEpoch: 4, endOffset: 3 })
  })

  it('returns no error and no offset for -1 or an epoch newer than all', async () => {
    const world = await history()
    const unknown = { errorCode: ErrorCode.NONE, leaderEpoch: -1, endOffset: -1 }
    expect(await request(world, 7)).toMatchObject(unknown)
    expect(await request(world, -1)).toMatchObject(unknown)
  })

  it('returns the start of the first epoch for an older one', async () => {
    const world = await history()
    await world.partition('a').leaderState.deleteRecordsBefore(2)
    expect(await request(world, 2)).toMatchObject({ leaderEpoch: 2, endOffset: 2 })
  })

  it('returns errors for a fenced or unknown leader epoch, another leader and an unknown partition', async () => {
    const world = await history()
    const codes = [
      await request(world, 0, { currentLeaderEpoch: 5 }),
      await request(world, 0, { currentLeaderEpoch: 7 }),
      await request(world, 0, { partition: 3 }),
      await request(world, 0, { topic: 'nowhere' }),
    ]
    world.moveLeader('a', 0, 2)
    codes.push(await request(world, 0))
    for (const response of codes) expect(response).toMatchObject({ leaderEpoch: -1, endOffset: -1 })
    expect(codes.map(({ errorCode }) => errorCode)).toEqual([
      ErrorCode.FENCED_LEADER_EPOCH,
      ErrorCode.UNKNOWN_LEADER_EPOCH,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ])
  })
})

describe('DeleteRecords', () => {
  const send = client('DeleteRecords', deleteRecords)

  async function request(world: World, offset: number, { version = 2, topic = 'a' } = {}) {
    const topics = [{ name: topic, partitions: [{ partitionIndex: 0, offset }] }]
    const response = await send(world.call(version), { timeoutMs: 1000, topics })
    return response.topics[0]!.partitions[0]!
  }

  async function filled() {
    const world = await World.with({ a: 1 })
    await world.append('a', 0, batchOf(['1']), batchOf(['2', '3']))
    return world
  }

  it.each(versions(0, 2))(
    'v%i advances the log start offset, also into the middle of a batch',
    async (version) => {
      const world = await filled()
      const response = await request(world, 2, { version })
      expect(response).toEqual({ partitionIndex: 0, lowWatermark: 2, errorCode: ErrorCode.NONE })
      expect(world.partition('a').log.logStartOffset).toBe(2)
    },
  )

  it('-1 deletes up to the high watermark', async () => {
    const { disk, world } = await syncingWorld({ a: 1 })
    await world.append('a', 0, batchOf(['1']))
    await world.partition('a').log.flush()
    disk.holdSyncs = true
    await world.append('a', 0, batchOf(['2']))
    expect((await request(world, 2)).errorCode).toBe(ErrorCode.OFFSET_OUT_OF_RANGE)
    expect((await request(world, -1)).lowWatermark).toBe(1)
    disk.release()
  })

  it('returns OFFSET_OUT_OF_RANGE above the high watermark or below -1, and ignores offsets below the log start', async () => {
    const world = await filled()
    expect(await request(world, 4)).toMatchObject({
      errorCode: ErrorCode.OFFSET_OUT_OF_RANGE,
      lowWatermark: -1,
    })
    expect((await request(world, -2)).errorCode).toBe(ErrorCode.OFFSET_OUT_OF_RANGE)
    await request(world, 3)
    expect(await request(world, 1)).toMatchObject({ errorCode: ErrorCode.NONE, lowWatermark: 3 })
  })

  it('survives a restart', async () => {
    const world = await filled()
    await request(world, 3)
    const next = await world.restart()
    expect(next.partition('a').log.logStartOffset).toBe(3)
    expect(next.partition('a').highWatermark).toBe(3)
  })

  it('returns errors for compacted and internal topics and for other leaders', async () => {
    const world = await World.with({ __consumer_offsets: 1, moved: 1 })
    await world.create('compacted', 1, { 'cleanup.policy': 'compact' })
    await world.create('both', 1, { 'cleanup.policy': 'compact,delete' })
    world.moveLeader('moved', 0, 2)
    const code = async (topic: string) => (await request(world, -1, { topic })).errorCode
    expect(await code('compacted')).toBe(ErrorCode.POLICY_VIOLATION)
    expect(await code('both')).toBe(ErrorCode.NONE)
    expect(await code('__consumer_offsets')).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION)
    expect(await code('moved')).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    expect(await code('nowhere')).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  })
})

describe('DescribeProducers', () => {
  const send = client('DescribeProducers', describeProducers)

  it('returns the last activity of idempotent producers', async () => {
    const world = await World.with({ a: 2 })
    const idempotent = { producerId: 7, producerEpoch: 3, baseSequence: 0, timestampMs: 123 }
    await world.append('a', 0, batchOf(['x', 'y'], idempotent), batchOf(['plain']))
    const topics = [{ name: 'a', partitionIndexes: [0, 1, 9] }]
    const response = await send(world.call(0), { topics })
    expect(response.topics[0]!.partitions).toMatchObject([
      {
        partitionIndex: 0,
        errorCode: ErrorCode.NONE,
        errorMessage: null,
        activeProducers: [
          {
            producerId: 7,
            producerEpoch: 3,
            lastSequence: 1,
            lastTimestamp: 123,
            coordinatorEpoch: -1,
            currentTxnStartOffset: -1,
          },
        ],
      },
      { partitionIndex: 1, errorCode: ErrorCode.NONE, activeProducers: [] },
      { partitionIndex: 9, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, activeProducers: [] },
    ])
  })

  it('also answers on followers', async () => {
    const world = await World.with({ a: 1 })
    world.assignReplicas('a', 0, [1, 2])
    const idempotent = { producerId: 7, producerEpoch: 3, baseSequence: 0 }
    await world.append('a', 0, batchOf(['x'], idempotent))
    world.moveLeader('a', 0, 2)
    const response = await send(world.call(0), { topics: [{ name: 'a', partitionIndexes: [0] }] })
    expect(response.topics[0]!.partitions).toMatchObject([
      { errorCode: ErrorCode.NONE, activeProducers: [{ producerId: 7 }] },
    ])
  })
})

describe('DescribeLogDirs', () => {
  const send = client('DescribeLogDirs', describeLogDirs)

  it.each(versions(0, 4))(
    'v%i: returns directories, partitions and their sizes',
    async (version) => {
      const world = await World.with({ a: 2, b: 1 })
      const batch = batchOf(['x'])
      await world.append('a', 1, batch)
      const response = await send(world.call(version), { topics: null })
      expect(response.errorCode).toBe(ErrorCode.NONE)
      expect(response.results).toHaveLength(1)
      const [directory] = response.results
      expect(directory).toMatchObject({ errorCode: ErrorCode.NONE, logDir: '/data' })
      const { totalBytes } = world.disk.space('/data')
      expect(directory!.totalBytes).toBe(version >= 4 ? totalBytes : -1)
      const idle = { partitionSize: 0, offsetLag: 0, isFutureKey: false }
      expect(directory!.topics).toEqual([
        {
          name: 'a',
          partitions: [
            { partitionIndex: 0, ...idle },
            { partitionIndex: 1, ...idle, partitionSize: batch.length },
          ],
        },
        { name: 'b', partitions: [{ partitionIndex: 0, ...idle }] },
      ])
    },
  )

  it('omits partitions that are unknown or not requested', async () => {
    const world = await World.with({ a: 3, b: 1 })
    const topics = [
      { topic: 'a', partitions: [2, 7] },
      { topic: 'nowhere', partitions: [0] },
    ]
    const { results } = await send(world.call(4), { topics })
    expect(results[0]!.topics).toMatchObject([{ name: 'a', partitions: [{ partitionIndex: 2 }] }])
    const none = await send(world.call(4), { topics: [] })
    expect(none.results).toMatchObject([{ logDir: '/data', topics: [] }])
  })

  it('returns KAFKA_STORAGE_ERROR for an offline directory', async () => {
    const { disk, world } = await syncingWorld({ a: 1 })
    disk.failSyncs = true
    await world.append('a', 0, batchOf(['x']))
    const { results } = await send(world.call(4), { topics: null })
    expect(results).toMatchObject([{ errorCode: ErrorCode.KAFKA_STORAGE_ERROR, topics: [] }])
  })
})

describe('AlterReplicaLogDirs', () => {
  const send = client('AlterReplicaLogDirs', alterReplicaLogDirs)
  const describeDirs = client('DescribeLogDirs', describeLogDirs)

  async function move(world: World, path: string, name: string, partitions = [0], version = 2) {
    const { results } = await send(world.call(version), {
      dirs: [{ path, topics: [{ name, partitions }] }],
    })
    expect(results.map(({ topicName }) => topicName)).toEqual([name])
    return results[0]!.partitions.map(({ errorCode }) => errorCode)
  }

  it.each(versions(1, 2))('v%i: moves a replica that is in use', async (version) => {
    const world = await World.with({ a: 2 }, { directories: ['/x', '/y'] })
    const batch = batchOf(['x'])
    await world.append('a', 0, batch)
    const partition = world.partition('a', 0)
    const where = async () => {
      const { results } = await describeDirs(world.call(4), { topics: null })
      return results.map(({ logDir, topics }) => ({
        logDir,
        partitions: topics.flatMap((topic) =>
          topic.partitions.map(({ partitionIndex, isFutureKey }) => [partitionIndex, isFutureKey]),
        ),
      }))
    }
    // New partitions go to the directory with the fewest.
    expect(await where()).toEqual([
      { logDir: '/x', partitions: [[0, false]] },
      { logDir: '/y', partitions: [[1, false]] },
    ])
    expect(await move(world, '/y', 'a', [0], version)).toEqual([ErrorCode.NONE])
    expect(await where()).toContainEqual({
      logDir: '/y',
      partitions: [
        [1, false],
        [0, true],
      ],
    })
    const { log } = partition
    while (partition.log === log || partition.changing !== undefined) await turns()
    expect((await where())[0]).toEqual({ logDir: '/x', partitions: [] })
    await world.append('a', 0, batchOf(['y']))
    expect(partition.highWatermark).toBe(2)
  })

  it('moves nothing to a cordoned directory, which DescribeLogDirs shows from v5', async () => {
    const config = { 'cordoned.log.dirs': '/y' }
    const world = await World.with({ a: 2 }, { directories: ['/x', '/y'], config })
    expect(await move(world, '/y', 'a')).toEqual([ErrorCode.INVALID_REPLICA_ASSIGNMENT])
    const { results } = await describeDirs(world.call(5), { topics: null })
    expect(results).toMatchObject([
      { logDir: '/x', isCordoned: false, topics: [{ partitions: [{}, {}] }] },
      { logDir: '/y', isCordoned: true, topics: [] },
    ])
  })

  it('returns errors for moves that are impossible', async () => {
    const world = await World.with({ a: 1 }, { directories: ['/x', '/y'] })
    expect(await move(world, '/z', 'a')).toEqual([ErrorCode.LOG_DIR_NOT_FOUND])
    expect(await move(world, '/y', 'missing')).toEqual([ErrorCode.UNKNOWN_TOPIC_OR_PARTITION])
    expect(await move(world, '/y', '__cluster_metadata')).toEqual([
      ErrorCode.INVALID_TOPIC_EXCEPTION,
    ])
  })
})
