import { describe, expect, it } from 'vitest'
import {
  ErrorCode,
  type FetchRequestDraft,
  type FetchRequestPartitionDraft,
  type FetchResponse,
} from '#protocol'
import { fetch } from '../../../../src/broker/api/handlers/fetch.ts'
import { CLOSE_CONNECTION } from '../../../../src/broker/api/request-context.ts'
import { awaitAppend as committed } from '../../../../src/broker/replica/produce/pending-appends.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { sizeOf } from '../../../../src/records/batch.ts'
import { turns } from '../../manual-clock.ts'
import { watch } from '../../watch.ts'
import { batchesIn } from '../log/harness.ts'
import { syncingWorld } from '../replica/gated-disk.ts'
import { batchOf, topicIdOf, World } from '../replica/world.ts'
import { advertised, client, received, versions } from './handler-client.ts'

const send = client('Fetch', fetch)

type Position = Partial<FetchRequestPartitionDraft> & { topic?: string; topicId?: string }

function request(positions: readonly Position[], fields: Partial<FetchRequestDraft> = {}) {
  return {
    maxWaitMs: 0,
    minBytes: 1,
    maxBytes: 50_000_000,
    topics: positions.map(({ topic = 'a', topicId, ...position }) => ({
      topic,
      topicId,
      partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_048_576, ...position }],
    })),
    ...fields,
  } satisfies FetchRequestDraft
}

function partitionsOf(response: FetchResponse) {
  return response.responses.flatMap(({ topic, topicId, partitions }) =>
    partitions.map((partition) => ({ topic, topicId, ...partition })),
  )
}

function offsetsIn(records: readonly Buffer[] | null): number[] {
  return batchesIn([Buffer.concat(records ?? [])]).map(({ baseOffset }) => baseOffset)
}

function bytesIn(response: FetchResponse): number[] {
  return partitionsOf(response).map(({ records }) => Buffer.concat(records ?? []).length)
}

const refused = { highWatermark: -1, lastStableOffset: -1, logStartOffset: -1 }

describe('Fetch', () => {
  it.each(versions(4, 18))('v%i returns batches as they were produced', async (version) => {
    const world = await World.with({ a: 1 })
    const topicId = world.idOf('a')
    const sent = [batchOf(['x', 'y']), batchOf(['z'])]
    await world.append('a', 0, ...sent.map((batch) => Buffer.from(batch)))
    const response = await send(world.call(version), request([{ topicId }]))
    const [partition] = partitionsOf(response)
    expect(version >= 13 ? partition!.topicId : partition!.topic).toBe(
      version >= 13 ? topicId : 'a',
    )
    expect(partition).toMatchObject({
      partitionIndex: 0,
      errorCode: ErrorCode.NONE,
      highWatermark: 3,
      lastStableOffset: 3,
      logStartOffset: version >= 5 ? 0 : -1,
      abortedTransactions: null,
      preferredReadReplica: -1,
    })
    const records = Buffer.concat(partition!.records ?? [])
    expect(offsetsIn([records])).toEqual([0, 2])
    // Except for the base offset and the leader epoch, which the leader sets.
    expect(records.subarray(16, sent[0]!.length)).toEqual(sent[0]!.subarray(16))
  })

  it('returns a list of aborted transactions for read_committed, and null for read_uncommitted', async () => {
    const world = await World.with({ a: 1 })
    await world.append('a', 0, batchOf(['x']))
    const response = await send(world.call(11), request([{}], { isolationLevel: 1 }))
    expect(partitionsOf(response)[0]).toMatchObject({
      lastStableOffset: 1,
      abortedTransactions: [],
    })
  })

  it('starts with the batch that contains the offset', async () => {
    const world = await World.with({ a: 1 })
    await world.append('a', 0, batchOf(['x']), batchOf(['1', '2', '3']), batchOf(['z']))
    const response = await send(world.call(11), request([{ fetchOffset: 2 }]))
    expect(offsetsIn(partitionsOf(response)[0]!.records)).toEqual([1, 4])
  })

  describe('offsets', () => {
    it('below the log start offset or beyond the log end offset return OFFSET_OUT_OF_RANGE', async () => {
      const world = await World.with({ a: 1 })
      await world.append('a', 0, batchOf(['x']), batchOf(['y']))
      await world.partition('a').leaderState.deleteRecordsBefore(1)
      const code = async (fetchOffset: number) => {
        const [partition] = partitionsOf(await send(world.call(11), request([{ fetchOffset }])))
        return partition
      }
      expect(await code(0)).toMatchObject({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE, ...refused })
      expect(await code(3)).toMatchObject({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE, ...refused })
      expect(await code(-1)).toMatchObject({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE })
      expect(await code(2)).toMatchObject({ errorCode: ErrorCode.NONE, logStartOffset: 1 })
    })

    it('between high watermark and log end offset return no records and no error', async () => {
      const { disk, world } = await syncingWorld({ a: 1 })
      await world.append('a', 0, batchOf(['x']))
      disk.holdSyncs = true
      await world.append('a', 0, batchOf(['y']), batchOf(['z']))
      expect(world.partition('a').log.logEndOffset).toBe(3)
      for (const fetchOffset of [1, 2, 3]) {
        const response = await send(world.call(11), request([{ fetchOffset }]))
        expect(partitionsOf(response)[0]).toMatchObject({
          errorCode: ErrorCode.NONE,
          highWatermark: 1,
        })
        expect(bytesIn(response)).toEqual([0])
      }
      const response = await send(world.call(11), request([{ fetchOffset: 0 }]))
      expect(offsetsIn(partitionsOf(response)[0]!.records)).toEqual([0])
      disk.release()
    })
  })

  describe('limits', () => {
    async function filled() {
      const world = await World.with({ a: 3 })
      const batch = batchOf(['x'.repeat(900)])
      for (const index of [0, 1, 2]) {
        await world.append('a', index, ...[1, 2, 3].map(() => Buffer.from(batch)))
      }
      return { world, size: batch.length }
    }

    it('partitionMaxBytes is rounded down to whole batches', async () => {
      const { world, size } = await filled()
      const response = await send(
        world.call(11),
        request([
          { partitionMaxBytes: 3 * size - 1 },
          { partition: 1, partitionMaxBytes: 3 * size },
        ]),
      )
      expect(bytesIn(response)).toEqual([2 * size, 3 * size])
    })

    it('only the first batch of the answer may exceed the limits', async () => {
      const { world, size } = await filled()
      const response = await send(
        world.call(11),
        request(
          [
            { fetchOffset: 3, partitionMaxBytes: 10 },
            { partition: 1, partitionMaxBytes: 10 },
            { partition: 2, partitionMaxBytes: 10 },
          ],
          { maxBytes: 20 },
        ),
      )
      expect(bytesIn(response)).toEqual([0, size, 0])
    })

    it('maxBytes limits the whole answer, in the order of the requested partitions', async () => {
      const { world, size } = await filled()
      const positions = [{ partition: 2 }, { partition: 0 }, { partition: 1 }]
      const response = await send(world.call(11), request(positions, { maxBytes: 4 * size }))
      expect(partitionsOf(response).map(({ partitionIndex }) => partitionIndex)).toEqual([2, 0, 1])
      expect(bytesIn(response)).toEqual([3 * size, size, 0])
    })

    it('fetch.max.bytes limits maxBytes', async () => {
      const world = await World.with({ a: 1 }, { config: { 'fetch.max.bytes': '1024' } })
      const batch = batchOf(['x'.repeat(400)])
      await world.append('a', 0, ...[1, 2, 3].map(() => Buffer.from(batch)))
      const response = await send(world.call(11), request([{}]))
      expect(bytesIn(response)).toEqual([2 * batch.length])
    })

    it('absurd limits are clamped', async () => {
      const { world, size } = await filled()
      const silly = { maxBytes: -5, minBytes: -7, maxWaitMs: -3 }
      const response = await send(world.call(11), request([{ partitionMaxBytes: -1 }], silly))
      expect(bytesIn(response)).toEqual([size])
      const huge = { maxBytes: 2_147_483_647, minBytes: 2_147_483_647, maxWaitMs: 0 }
      expect(bytesIn(await send(world.call(11), request([{}], huge)))).toEqual([3 * size])
    })

    it('large reads are spread over several turns', async () => {
      const world = await World.with({ a: 2 })
      const batch = batchOf(['x'.repeat(300_000)])
      const many = Array.from({ length: 9 }, () => Buffer.from(batch))
      await world.append('a', 0, ...many.slice(0, 8))
      await world.append('a', 1, ...many.slice(8))
      const partitionMaxBytes = 7 * batch.length
      const response = watch(
        send(world.call(11), request([{ partitionMaxBytes }, { partition: 1 }])),
      )
      await new Promise((resolve) => process.nextTick(resolve))
      expect(response.settled).toBe(false)
      await turns()
      expect(bytesIn(response.value!)).toEqual([7 * batch.length, batch.length])
      const [partition] = partitionsOf(response.value!)
      expect(offsetsIn(partition!.records)).toEqual([0, 1, 2, 3, 4, 5, 6])
    })

    it('concurrent large fetches return less than requested', async () => {
      const MIB = 1024 * 1024
      const config = { 'ottla.fetch.memory.max.bytes': String(4 * MIB) }
      const world = await World.with({ a: 1 }, { config })
      const batch = batchOf(['x'.repeat(MIB / 2)])
      for (let count = 0; count < 20; count++) await world.append('a', 0, Buffer.from(batch))
      const exchange = () => send(world.call(11), request([{ partitionMaxBytes: 50 * MIB }]))
      const responses = await Promise.all(Array.from({ length: 10 }, exchange))
      const sizes = responses.flatMap(bytesIn)
      expect(Math.min(...sizes)).toBeGreaterThanOrEqual(batch.length)
      // Each reads for one turn before it notices that the limit is exceeded.
      expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan((4 + 10 + 1) * MIB)
      expect(world.replicas.fetchMemory.usedBytes).toBe(0)
    })

    it('fetches return less while answers that nobody reads take their memory', async () => {
      const world = await World.with({ a: 1 })
      const batch = batchOf(['x'.repeat(50_000)])
      await world.append('a', 0, ...[1, 2, 3, 4].map(() => Buffer.from(batch)))
      // The first fetch of a connection would get no records at all.
      const call = world.call(11)
      call.caller.fetchCount = 1
      const exchange = async () => bytesIn(await send(call, request([{}])))
      world.replicas.fetchMemory.unsentBytes = 256 * 1024 * 1024
      expect(await exchange()).toEqual([batch.length])
      world.replicas.fetchMemory.unsentBytes = 0
      expect(await exchange()).toEqual([4 * batch.length])
    })

    it('a minBytes above the available memory does not make a fetch wait', async () => {
      const config = { 'ottla.fetch.memory.max.bytes': '0' }
      const world = await World.with({ a: 1 }, { config })
      const batch = batchOf(['x'.repeat(50_000)])
      await world.append('a', 0, ...[1, 2, 3, 4].map(() => Buffer.from(batch)))
      const wish = { minBytes: 3 * batch.length, maxWaitMs: 60_000 }
      const response = watch(send(world.call(11), request([{}], wish)))
      await turns()
      expect(response.settled).toBe(true)
      expect(bytesIn(response.value!)).toEqual([batch.length])
    })

    it('a batch larger than the portion of one turn is returned if it fits', async () => {
      const world = await World.with({ a: 2 }, { config: { 'message.max.bytes': '9000000' } })
      const large = batchOf(['x'.repeat(3_000_000)])
      await world.append('a', 0, batchOf(['small']), Buffer.from(large), batchOf(['last']))
      const partitionMaxBytes = 8_000_000
      const response = await send(world.call(11), request([{ partitionMaxBytes }]))
      expect(offsetsIn(partitionsOf(response)[0]!.records)).toEqual([0, 1, 2])
    })
  })

  describe('errors', () => {
    it('for an unknown topic, topic id or partition', async () => {
      const world = await World.with({ a: 1 })
      const named = await send(world.call(12), request([{ topic: 'nowhere' }, { partition: 5 }]))
      expect(partitionsOf(named).map(({ errorCode }) => errorCode)).toEqual([
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      ])
      const positions: Position[] = [
        { topicId: topicIdOf(99) },
        {},
        { topicId: world.idOf('a'), partition: 5 },
      ]
      const byId = await send(world.call(13), request(positions))
      expect(partitionsOf(byId).map(({ errorCode }) => errorCode)).toEqual([
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      ])
      expect(partitionsOf(byId)[0]).toMatchObject({ ...refused, topicId: topicIdOf(99) })
    })

    it('v9: for old and unknown leader epochs (KIP-320)', async () => {
      const world = await World.with({ a: 1 })
      world.reelect('a')
      const code = async (currentLeaderEpoch: number) => {
        const response = await send(world.call(11), request([{ currentLeaderEpoch }]))
        return partitionsOf(response)[0]!.errorCode
      }
      expect(world.partition('a').leaderEpoch).toBe(2)
      expect(await code(-1)).toBe(ErrorCode.NONE)
      expect(await code(2)).toBe(ErrorCode.NONE)
      expect(await code(1)).toBe(ErrorCode.FENCED_LEADER_EPOCH)
      expect(await code(3)).toBe(ErrorCode.UNKNOWN_LEADER_EPOCH)
    })

    it('v16: include the current leader', async () => {
      const world = await World.with({ a: 1, b: 1 })
      world.moveLeader('a', 0, 2)
      world.reelect('b')
      const positions = [
        { topicId: world.idOf('a') },
        { topicId: world.idOf('b'), currentLeaderEpoch: 1 },
      ]
      const response = await send(world.call(16), request(positions))
      expect(partitionsOf(response)).toMatchObject([
        {
          errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER,
          currentLeader: { leaderId: 2, leaderEpoch: 1 },
        },
        {
          errorCode: ErrorCode.FENCED_LEADER_EPOCH,
          currentLeader: { leaderId: 1, leaderEpoch: 2 },
        },
      ])
      expect(response.nodeEndpoints).toEqual([{ nodeId: 1, ...advertised, rack: null }])
      const older = await send(world.call(15), request(positions))
      expect(partitionsOf(older)[0]!.currentLeader).toEqual({ leaderId: -1, leaderEpoch: -1 })
    })

    it('for an offline log directory: KAFKA_STORAGE_ERROR, below v6 NOT_LEADER_OR_FOLLOWER', async () => {
      const { disk, world } = await syncingWorld({ a: 1 })
      disk.failSyncs = true
      await world.append('a', 0, batchOf(['x']))
      const code = async (version: number) =>
        partitionsOf(await send(world.call(version), request([{}])))[0]!.errorCode
      expect(await code(6)).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
      expect(await code(5)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    })

    it('for the replica id of an unregistered broker', async () => {
      const world = await World.with({ a: 1 })
      await world.append('a', 0, batchOf(['x']))
      const positions = [{ topicId: world.idOf('a') }]
      const older = await send(world.call(11), request(positions, { replicaId: 2 }))
      const replicaState = { replicaId: 2, replicaEpoch: 1 }
      const newer = await send(world.call(17), request(positions, { replicaState }))
      for (const response of [older, newer]) {
        expect(response.errorCode).toBe(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
        expect(partitionsOf(response)[0]).toMatchObject({
          errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
          ...refused,
          records: [Buffer.alloc(0)],
        })
      }
    })
  })

  describe('v12: diverging epochs', () => {
    /**
     * Epoch 0 has offsets 0 and 1, epoch 2 has offsets 2 and 3. Epoch 4 is current and has no
     * records.
     */
    async function history() {
      const world = await World.with({ a: 1 })
      await world.append('a', 0, batchOf(['x']), batchOf(['y']))
      world.reelect('a')
      await world.append('a', 0, batchOf(['x']), batchOf(['y']))
      world.reelect('a')
      return world
    }

    const exchange = async (world: World, lastFetchedEpoch: number, fetchOffset: number) =>
      partitionsOf(await send(world.call(12), request([{ lastFetchedEpoch, fetchOffset }])))[0]!

    it('matching epochs return records', async () => {
      const world = await history()
      for (const [epoch, offset] of [
        [0, 1],
        [0, 2],
        [2, 2],
        [2, 4],
        [4, 4],
        [-1, 3],
      ] as const) {
        const partition = await exchange(world, epoch, offset)
        expect([partition.errorCode, partition.divergingEpoch.epoch]).toEqual([ErrorCode.NONE, -1])
      }
    })

    it('an epoch that ended before the offset diverges, and so does an unknown one', async () => {
      const world = await history()
      expect(await exchange(world, 0, 3)).toMatchObject({
        errorCode: ErrorCode.NONE,
        divergingEpoch: { epoch: 0, endOffset: 2 },
        highWatermark: 4,
        records: [Buffer.alloc(0)],
      })
      expect(await exchange(world, 1, 2)).toMatchObject({
        divergingEpoch: { epoch: 0, endOffset: 2 },
      })
      expect(await exchange(world, 3, 4)).toMatchObject({
        divergingEpoch: { epoch: 2, endOffset: 4 },
      })
      expect(await exchange(world, 4, 5)).toMatchObject({
        divergingEpoch: { epoch: 4, endOffset: 4 },
      })
    })

    it("an epoch newer than the leader's returns OFFSET_OUT_OF_RANGE", async () => {
      const world = await history()
      expect(await exchange(world, 5, 4)).toMatchObject({
        errorCode: ErrorCode.OFFSET_OUT_OF_RANGE,
      })
    })

    it('are reported without waiting', async () => {
      const world = await history()
      const draft = request([{ lastFetchedEpoch: 0, fetchOffset: 3 }], { maxWaitMs: 60_000 })
      const response = watch(send(world.call(12), draft))
      await turns()
      expect(response.settled).toBe(true)
    })
  })

  describe('waiting', () => {
    const patient = { maxWaitMs: 500 }

    it('ends with the first batch', async () => {
      const world = await World.with({ a: 2 })
      const response = watch(send(world.call(11), request([{}, { partition: 1 }], patient)))
      await turns()
      expect(response.settled).toBe(false)
      await world.append('a', 1, batchOf(['x']))
      expect(bytesIn(response.value!)).toEqual([0, batchOf(['x']).length])
      expect(world.clock.timerCount).toBe((await World.with({})).clock.timerCount)
    })

    it('ends after maxWaitMs without records', async () => {
      const world = await World.with({ a: 1 })
      const response = watch(send(world.call(11), request([{}], patient)))
      await turns()
      await world.clock.advance(499)
      expect(response.settled).toBe(false)
      await world.clock.advance(1)
      expect(partitionsOf(response.value!)[0]).toMatchObject({
        errorCode: ErrorCode.NONE,
        highWatermark: 0,
      })
    })

    it('ends with the records of all logs that were written in the same turn', async () => {
      const world = await World.with({ a: 3 })
      const positions = [0, 1, 2].map((partition) => ({ partition }))
      const response = watch(send(world.call(11), request(positions, patient)))
      await turns()
      await Promise.all([0, 1, 2].map((index) => world.append('a', index, batchOf(['x']))))
      const size = batchOf(['x']).length
      expect(bytesIn(response.value!)).toEqual([size, size, size])
    })

    it('does not happen with maxWaitMs 0, minBytes 0, no partitions, or an error', async () => {
      const world = await World.with({ a: 1 })
      const requests = [
        request([{}], { maxWaitMs: 0 }),
        request([{}], { maxWaitMs: 500, minBytes: 0 }),
        request([], patient),
        request([{ topic: 'nowhere' }], patient),
        request([{}, { fetchOffset: 7 }], patient),
      ]
      for (const draft of requests) {
        const response = fetch(world.call(11), received('Fetch', 11, draft))
        expect(response).not.toBeInstanceOf(Promise)
      }
    })

    it('counts minBytes over all partitions', async () => {
      const world = await World.with({ a: 2 })
      const size = batchOf(['x']).length
      const draft = request([{}, { partition: 1 }], { maxWaitMs: 500, minBytes: 3 * size })
      await world.append('a', 0, batchOf(['x']))
      const response = watch(send(world.call(11), draft))
      await world.append('a', 1, batchOf(['x']))
      expect(response.settled).toBe(false)
      await world.append('a', 0, batchOf(['x']))
      expect(bytesIn(response.value!)).toEqual([2 * size, size])
    })

    it('counts at most partitionMaxBytes of each partition towards minBytes', async () => {
      const world = await World.with({ a: 2 })
      const size = batchOf(['x']).length
      const fields = { maxWaitMs: 500, minBytes: 2 * size }
      const draft = request([{ partitionMaxBytes: size }, { partition: 1 }], fields)
      const response = watch(send(world.call(11), draft))
      await world.append('a', 0, ...[1, 2, 3, 4].map(() => batchOf(['x'])))
      expect(response.settled).toBe(false)
      await world.append('a', 1, batchOf(['x']))
      expect(bytesIn(response.value!)).toEqual([size, size])
    })

    it('does not happen if a partition has minBytes, but whole batches within its limit are smaller', async () => {
      const world = await World.with({ a: 1 })
      const batch = batchOf(['x'.repeat(400)])
      await world.append('a', 0, batch, Buffer.from(batch), Buffer.from(batch))
      const limit = Math.floor(2.5 * batch.length)
      const draft = request([{ partitionMaxBytes: limit }], { maxWaitMs: 500, minBytes: limit })
      const response = watch(send(world.call(11), draft))
      await turns()
      expect(bytesIn(response.value!)).toEqual([2 * batch.length])
    })

    it('caps minBytes at maxBytes', async () => {
      const world = await World.with({ a: 1 })
      const size = batchOf(['x']).length
      const draft = request([{}], { maxWaitMs: 500, minBytes: 10_000, maxBytes: 2 * size })
      const response = watch(send(world.call(11), draft))
      await world.append('a', 0, batchOf(['x']))
      expect(response.settled).toBe(false)
      await world.append('a', 0, batchOf(['x']))
      expect(response.settled).toBe(true)
    })

    it('does not end with uncommitted records', async () => {
      const { disk, world } = await syncingWorld({ a: 1 })
      const size = batchOf(['x']).length
      const draft = request([{}], { maxWaitMs: 500, minBytes: 2 * size })
      disk.holdSyncs = true
      const response = watch(send(world.call(11), draft))
      const eager = watch(send(world.call(11), request([{}], patient)))
      await world.append('a', 0, batchOf(['x']), batchOf(['y']))
      expect([response.settled, eager.settled]).toEqual([false, false])
      disk.release()
      await turns()
      expect(bytesIn(response.value!)).toEqual([2 * size])
      expect(eager.settled).toBe(true)
    })

    it('counts records towards minBytes that were being synced when it began', async () => {
      const { disk, world } = await syncingWorld({ a: 1 })
      disk.holdSyncs = true
      await world.append('a', 0, batchOf(['x']), batchOf(['y']))
      const size = batchOf(['x']).length
      const draft = request([{}], { maxWaitMs: 500, minBytes: 2 * size })
      const response = watch(send(world.call(11), draft))
      await turns()
      expect(response.settled).toBe(false)
      disk.release()
      await turns()
      expect(bytesIn(response.value!)).toEqual([2 * size])
    })

    it('counts records towards minBytes that become readable at the end of a transaction', async () => {
      const world = await World.with({ a: 1 })
      const producer = { producerId: 1000, producerEpoch: 0 }
      const partition = world.partition('a')
      const verification = partition.verifications.begin(1000, 0, false)
      verification.verified = true
      const batches = [0, 1].map((baseSequence) =>
        batchOf(['x'], { ...producer, baseSequence, transactional: true }),
      )
      const sizeBytes = batches[0]!.length + batches[1]!.length
      await world.append('a', 0, ...batches)
      const draft = request([{}], { maxWaitMs: 500, minBytes: sizeBytes, isolationLevel: 1 })
      const response = watch(send(world.call(11), draft))
      await turns()
      expect(response.settled).toBe(false)
      const marker = { ...producer, committed: true, coordinatorEpoch: 0, transactionVersion: 0 }
      await committed((pending) => partition.appendMarker(marker, 1_000_000, 0, pending))
      await turns()
      expect(bytesIn(response.value!)[0]).toBeGreaterThan(sizeBytes)
    })

    it('returns the right records to fetches that end together at different offsets', async () => {
      const world = await World.with({ a: 1 })
      const size = batchOf(['x']).length
      await world.append('a', 0, batchOf(['x']))
      const both = watch(
        send(world.call(11), request([{}], { maxWaitMs: 500, minBytes: 2 * size })),
      )
      const last = watch(send(world.call(11), request([{ fetchOffset: 1 }], patient)))
      const small = { fetchOffset: 1, partitionMaxBytes: size }
      const lastToo = watch(send(world.call(11), request([small], patient)))
      await world.append('a', 0, batchOf(['y']))
      expect([both, last, lastToo].map(({ value }) => bytesIn(value!)[0])).toEqual([
        2 * size,
        size,
        size,
      ])
    })

    it('ends when leadership is lost, the topic is deleted or the broker stops', async () => {
      const world = await World.with({ a: 1, b: 1, c: 1 })
      const wait = (topic: string) => watch(send(world.call(11), request([{ topic }], patient)))
      const [moved, deleted, stopped] = [wait('a'), wait('b'), wait('c')]
      world.moveLeader('a', 0, 2)
      world.delete('b')
      await turns()
      expect(partitionsOf(moved.value!)[0]!.errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      expect(partitionsOf(deleted.value!)[0]!.errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      expect(stopped.settled).toBe(false)
      world.replicas.stop()
      await turns()
      expect(partitionsOf(stopped.value!)[0]!.errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    })

    it('ends when a new leader epoch fences that of the request', async () => {
      const world = await World.with({ a: 1 })
      const draft = request([{ currentLeaderEpoch: 0 }], patient)
      const response = watch(send(world.call(11), draft))
      world.reelect('a')
      await turns()
      expect(partitionsOf(response.value!)[0]!.errorCode).toBe(ErrorCode.FENCED_LEADER_EPOCH)
    })

    it('ends with the connection, and cleans up', async () => {
      const world = await World.with({ a: 2 })
      const timers = world.clock.timerCount
      const caller = world.caller()
      const draft = request([{}, { partition: 1 }], patient)
      const response = watch(fetch(world.call(11, 'app', caller), received('Fetch', 11, draft)))
      expect(caller.listenerCount).toBe(1)
      expect(world.partition('a', 1).waiting.first).toBeDefined()
      caller.close()
      await turns()
      expect(response.value).toBe(CLOSE_CONNECTION)
      expect(world.partition('a', 0).waiting.first).toBeUndefined()
      expect(world.partition('a', 1).waiting.first).toBeUndefined()
      expect(world.clock.timerCount).toBe(timers)
      await world.append('a', 0, batchOf(['x']))
    })

    it('removes its close callback when it is answered', async () => {
      const world = await World.with({ a: 1 })
      const caller = world.caller()
      const response = watch(send(world.call(11, 'app', caller), request([{}], patient)))
      await world.append('a', 0, batchOf(['x']))
      expect(response.settled).toBe(true)
      expect(caller.listenerCount).toBe(0)
    })

    it('waits only once for a partition that is listed many times', async () => {
      const world = await World.with({ a: 1 })
      const positions = Array.from({ length: 10_000 }, () => ({}))
      const response = watch(send(world.call(12), request(positions, { maxWaitMs: 500 })))
      await turns()
      const { first } = world.partition('a').waiting
      expect(first).toBeDefined()
      expect(first?.next === undefined).toBe(true)
      await world.append('a', 0, batchOf(['x']))
      expect(partitionsOf(response.value!)).toHaveLength(1)
    })

    it('ends for ten thousand fetches in one turn, and cleans up', { tags: 'system' }, async () => {
      const world = await World.with({ a: 1 })
      // The first record of a partition waits for its topic id.
      await world.append('a', 0, batchOf(['w']))
      const timers = world.clock.timerCount
      let answered = 0
      const raw = received('Fetch', 11, request([{ fetchOffset: 1 }], { maxWaitMs: 60_000 }))
      const all = Array.from({ length: 10_000 }, async () => {
        await fetch(world.call(11), raw)
        answered++
      })
      await turns()
      expect(answered).toBe(0)
      void world.append('a', 0, batchOf(['x']))
      await turns(2)
      expect(answered).toBe(10_000)
      await Promise.all(all)
      expect(world.partition('a').waiting.first).toBeUndefined()
      expect(world.clock.timerCount).toBe(timers)
    })
  })

  describe('sessions', () => {
    async function session(world: World, positions: readonly Position[], version = 11) {
      const fields = { sessionId: 0, sessionEpoch: 0 }
      const response = await send(world.call(version), request(positions, fields))
      expect(response.sessionId).toBeGreaterThan(0)
      return response
    }

    const next = (
      world: World,
      sessionId: number,
      sessionEpoch: number,
      fields: Partial<FetchRequestDraft> = {},
      version = 11,
    ) => send(world.call(version), request([], { sessionId, sessionEpoch, ...fields }))

    it('the first answer contains all partitions, later ones only changes', async () => {
      const world = await World.with({ a: 3 })
      await world.append('a', 0, batchOf(['x']))
      const first = await session(world, [{ fetchOffset: 1 }, { partition: 1 }, { partition: 2 }])
      expect(partitionsOf(first)).toHaveLength(3)
      const { sessionId } = first
      const quiet = await next(world, sessionId, 1)
      expect(quiet).toMatchObject({ errorCode: ErrorCode.NONE, sessionId, responses: [] })
      await world.append('a', 1, batchOf(['x']))
      const news = await next(world, sessionId, 2)
      expect(partitionsOf(news)).toMatchObject([{ partitionIndex: 1, highWatermark: 1 }])
    })

    it('a new high watermark or log start offset is a change, even without records', async () => {
      const world = await World.with({ a: 2 })
      await world.append('a', 0, batchOf(['x']))
      const { sessionId } = await session(world, [{ fetchOffset: 1 }, { partition: 1 }])
      await world.append('a', 0, batchOf(['y']))
      const changed = request([{ fetchOffset: 2 }]).topics
      const high = await next(world, sessionId, 1, { topics: changed })
      expect(partitionsOf(high)).toMatchObject([{ partitionIndex: 0, highWatermark: 2 }])
      await world.partition('a').leaderState.deleteRecordsBefore(1)
      const low = await next(world, sessionId, 2)
      expect(partitionsOf(low)).toMatchObject([{ partitionIndex: 0, logStartOffset: 1 }])
      expect(partitionsOf(await next(world, sessionId, 3))).toEqual([])
    })

    it('errors are included every time, and so is their end', async () => {
      const world = await World.with({ a: 1 })
      const { sessionId } = await session(world, [{}])
      world.moveLeader('a', 0, 2)
      for (const epoch of [1, 2]) {
        const [partition] = partitionsOf(await next(world, sessionId, epoch))
        expect(partition!.errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      }
      world.moveLeader('a', 0, 1)
      const [partition] = partitionsOf(await next(world, sessionId, 3))
      expect(partition).toMatchObject({ errorCode: ErrorCode.NONE, highWatermark: 0 })
      expect(partitionsOf(await next(world, sessionId, 4))).toEqual([])
    })

    it('a fetch waits for all partitions of the session', async () => {
      const world = await World.with({ a: 3 })
      const positions = [0, 1, 2].map((partition) => ({ partition }))
      const { sessionId } = await session(world, positions)
      const response = watch(next(world, sessionId, 1, { maxWaitMs: 500 }))
      await turns()
      expect(response.settled).toBe(false)
      await world.append('a', 2, batchOf(['x']))
      expect(partitionsOf(response.value!)).toMatchObject([{ partitionIndex: 2 }])
    })

    it('session errors are top-level, without session id and topics', async () => {
      const world = await World.with({ a: 1 })
      const { sessionId } = await session(world, [{}])
      const empty = { sessionId: 0, responses: [] }
      expect(await next(world, sessionId + 1, 1)).toMatchObject({
        errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
        ...empty,
      })
      expect(await next(world, sessionId, 9)).toMatchObject({
        errorCode: ErrorCode.INVALID_FETCH_SESSION_EPOCH,
        ...empty,
      })
      expect(await next(world, sessionId, 1, {}, 13)).toMatchObject({
        errorCode: ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
        ...empty,
      })
    })

    it('by id: a topic that was deleted and created again is unknown', async () => {
      const world = await World.with({ a: 1 })
      const topicId = world.idOf('a')
      const { sessionId } = await session(world, [{ topicId }], 13)
      world.delete('a')
      await turns()
      await world.create('a', 1)
      const [partition] = partitionsOf(await next(world, sessionId, 1, {}, 13))
      expect(partition).toMatchObject({ topicId, errorCode: ErrorCode.UNKNOWN_TOPIC_ID })
    })

    it('by name: a topic that was deleted and created again is read from its start', async () => {
      const world = await World.with({ a: 1 })
      await world.append('a', 0, batchOf(['old']))
      const { sessionId } = await session(world, [{}])
      world.delete('a')
      await turns()
      await world.create('a', 1)
      await world.append('a', 0, batchOf(['new']))
      const [partition] = partitionsOf(await next(world, sessionId, 1))
      expect(Buffer.concat(partition!.records ?? []).includes('new')).toBe(true)
    })

    it('a new request ends the one that is waiting', async () => {
      const world = await World.with({ a: 1 })
      const { sessionId } = await session(world, [{}])
      const first = watch(next(world, sessionId, 1, { maxWaitMs: 60_000 }))
      await turns()
      const second = watch(next(world, sessionId, 2, { maxWaitMs: 60_000 }))
      await turns()
      expect([first.settled, second.settled]).toEqual([true, false])
      await world.append('a', 0, batchOf(['x']))
      expect(partitionsOf(second.value!)).toHaveLength(1)
    })

    it('a new request ends the waiting one even in the turn in which a topic is deleted', async () => {
      const world = await World.with({ a: 1, b: 1 })
      const { sessionId } = await session(world, [{ topic: 'a' }, { topic: 'b' }])
      const first = watch(next(world, sessionId, 1, { maxWaitMs: 1_000 }))
      await turns()
      expect(first.settled).toBe(false)
      world.delete('a')
      const second = await next(world, sessionId, 2)
      expect(partitionsOf(second)).toMatchObject([
        { topic: 'a', errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
      ])
      await turns()
      expect(first.settled).toBe(true)
    })

    it('partitions that filled an answer are read last in the next one', async () => {
      const world = await World.with({ a: 2 })
      const batch = batchOf(['x'.repeat(500)])
      for (const index of [0, 1]) {
        await world.append('a', index, Buffer.from(batch), Buffer.from(batch))
      }
      const maxBytes = batch.length
      const fields = { sessionId: 0, sessionEpoch: 0, maxBytes }
      const first = await send(world.call(11), request([{}, { partition: 1 }], fields))
      expect(bytesIn(first)).toEqual([batch.length, 0])
      const second = await next(world, first.sessionId, 1, { maxBytes })
      expect(partitionsOf(second)).toMatchObject([{ partitionIndex: 1 }])
      expect(bytesIn(second)).toEqual([batch.length])
    })
  })

  it('a damaged batch only affects fetches at its own offset', async () => {
    const disk = new MemoryDisk()
    const world = await World.with({ a: 1 }, { disk })
    const batch = batchOf(['x'])
    await world.append('a', 0, batchOf(['x']), batchOf(['x']), batchOf(['x']))
    world.replicas.stop()
    await world.logs.close()
    const file = disk.open('/data/a-0/00000000000000000000.log', 'existing')
    file.writeSync(Buffer.of(0xff), sizeOf(batch, 0) + 70)
    const next = await world.restart()
    const code = async (fetchOffset: number) =>
      partitionsOf(await send(next.call(11), request([{ fetchOffset }])))[0]!
    expect(offsetsIn((await code(0)).records)).toEqual([0])
    expect((await code(1)).errorCode).toBe(ErrorCode.CORRUPT_MESSAGE)
    expect(offsetsIn((await code(2)).records)).toEqual([2])
  })
})
