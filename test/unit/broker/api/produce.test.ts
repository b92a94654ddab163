import { describe, expect, it } from 'vitest'
import { ErrorCode, type ProduceRequestDraft } from '#protocol'
import { produce } from '../../../../src/broker/api/handlers/produce.ts'
import { CLOSE_CONNECTION, NO_RESPONSE } from '../../../../src/broker/api/request-context.ts'
import { stampCrc } from '../../../../src/records/batch.ts'
import { recompress } from '../../../../src/records/decompress.ts'
import { SettlingClock, turns } from '../../manual-clock.ts'
import { watch } from '../../watch.ts'
import { GatedDisk, syncingWorld } from '../replica/gated-disk.ts'
import { batchOf, topicIdOf, World } from '../replica/world.ts'
import { advertised, client, received, versions } from './handler-client.ts'

const send = client('Produce', produce)

interface Part {
  readonly topic?: string
  readonly topicId?: string
  readonly index?: number
  readonly records?: Buffer | null
}

function request(parts: readonly Part[], fields: Partial<ProduceRequestDraft> = {}) {
  return {
    transactionalId: null,
    acks: -1,
    timeoutMs: 30_000,
    topicData: parts.map(({ topic = 'a', topicId, index = 0, records = batchOf(['x']) }) => ({
      name: topic,
      topicId,
      partitionData: [{ index, records }],
    })),
    ...fields,
  } satisfies ProduceRequestDraft
}

/** Returns the result for the only partition of a request. */
async function sendOne(
  world: World,
  part: Part = {},
  fields: Partial<ProduceRequestDraft> = {},
  version = 9,
) {
  const response = await send(world.call(version), request([part], fields))
  expect(response.responses).toHaveLength(1)
  return response.responses[0]!.partitionResponses[0]!
}

function direct(world: World, draft: ProduceRequestDraft, version = 9) {
  return produce(world.call(version), received('Produce', version, draft))
}

/** Modifies a complete batch and updates its checksum. */
function altered(batch: Buffer, alter: (batch: Buffer) => void): Buffer {
  alter(batch)
  stampCrc(batch)
  return batch
}

const failed = { baseOffset: -1, logAppendTimeMs: -1, logStartOffset: -1 }

/** A message of magic 0 or 1. `bits` are where a batch has its attributes. */
function messageOf(magic: number, codec: number, sizeBytes: number, bits: number): Buffer {
  const bytes = Buffer.alloc(sizeBytes)
  bytes.writeInt32BE(sizeBytes - 12, 8)
  bytes.set([magic, codec], 16)
  bytes.writeInt16BE(bits, 21)
  return bytes
}

describe('Produce', () => {
  it.each(versions(3, 13))('v%i refuses message sets with INVALID_RECORD', async (version) => {
    const world = await World.with({ a: 1 })
    const topicId = world.idOf('a')
    const [transactional, zstd] = [0x10, 4]
    for (const records of [
      messageOf(0, 0, 26, 0),
      messageOf(0, 1, 200, 0),
      messageOf(1, 0, 34, 0),
      messageOf(1, 0, 200, transactional),
      messageOf(1, 1, 200, zstd),
      messageOf(1, 0, 2_000_000, 0),
    ]) {
      const { errorCode } = await sendOne(world, { topicId, records }, {}, version)
      expect(errorCode).toBe(ErrorCode.INVALID_RECORD)
    }
  })

  it.each(versions(3, 13))(
    'v%i appends a batch, and returns its base offset and the log start offset',
    async (version) => {
      const world = await World.with({ a: 2 })
      const topicId = world.idOf('a')
      await sendOne(world, { topicId }, {}, version)
      const response = await send(world.call(version), request([{ topicId, index: 0 }]))
      const [topic] = response.responses
      expect(version >= 13 ? topic!.topicId : topic!.name).toBe(version >= 13 ? topicId : 'a')
      expect(topic!.partitionResponses[0]).toMatchObject({
        index: 0,
        errorCode: ErrorCode.NONE,
        baseOffset: 1,
        logAppendTimeMs: -1,
        logStartOffset: version >= 5 ? 0 : -1,
      })
    },
  )

  it('returns a result for each partition', async () => {
    const world = await World.with({ a: 3 })
    const draft = request([], {
      topicData: [
        {
          name: 'a',
          partitionData: [
            { index: 0, records: batchOf(['x']) },
            { index: 7, records: batchOf(['x']) },
            { index: 1, records: Buffer.alloc(0) },
            { index: 2, records: batchOf(['x', 'y']) },
          ],
        },
        { name: 'nowhere', partitionData: [{ index: 0, records: batchOf(['x']) }] },
      ],
    })
    const response = await send(world.call(9), draft)
    expect(
      response.responses.map(({ partitionResponses }) =>
        partitionResponses.map(({ errorCode }) => errorCode),
      ),
    ).toEqual([
      [
        ErrorCode.NONE,
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.INVALID_RECORD,
        ErrorCode.NONE,
      ],
      [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
    ])
    expect(world.partition('a', 2).highWatermark).toBe(2)
  })

  it('returns an error for all partitions if acks is not -1, 0 or 1', async () => {
    const world = await World.with({ a: 2 })
    const response = await send(
      world.call(9),
      request([{ index: 0 }, { index: 1 }, { topic: 'nowhere' }], { acks: 2 }),
    )
    for (const { partitionResponses } of response.responses) {
      expect(partitionResponses[0]).toMatchObject({
        errorCode: ErrorCode.INVALID_REQUIRED_ACKS,
        ...failed,
      })
    }
    expect(world.partition('a').log.logEndOffset).toBe(0)
  })

  it('v13: returns UNKNOWN_TOPIC_ID for an unknown topic id', async () => {
    const world = await World.with({ a: 1 })
    const response = await sendOne(world, { topicId: topicIdOf(99) }, {}, 13)
    expect(response).toMatchObject({ errorCode: ErrorCode.UNKNOWN_TOPIC_ID, ...failed })
  })

  it('v10: returns the current leader', async () => {
    const world = await World.with({ a: 1 })
    world.moveLeader('a', 0, 2)
    const elsewhere = await send(world.call(10), request([{}]))
    expect(elsewhere.responses[0]!.partitionResponses[0]).toMatchObject({
      errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER,
      currentLeader: { leaderId: 2, leaderEpoch: 1 },
      ...failed,
    })
    expect(elsewhere.nodeEndpoints).toEqual([])
    const older = await sendOne(world, {}, {}, 9)
    expect(older.errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  })

  it('v10: returns this broker as leader for a partition that is still being opened', async () => {
    const world = await World.with({})
    world.commit(...world.topicRecords('late', 1))
    const response = await send(world.call(10), request([{ topic: 'late' }]))
    expect(response.responses[0]!.partitionResponses[0]).toMatchObject({
      errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER,
      currentLeader: { leaderId: 1, leaderEpoch: 0 },
    })
    expect(response.nodeEndpoints).toEqual([{ nodeId: 1, ...advertised, rack: null }])
    await world.replicas.whenReady(world.idOf('late'))
    expect((await sendOne(world, { topic: 'late' })).errorCode).toBe(ErrorCode.NONE)
  })

  describe('batches', () => {
    const cases: [string, () => Buffer | null, ErrorCode][] = [
      ['no batch at all', () => null, ErrorCode.INVALID_RECORD],
      ['no bytes', () => Buffer.alloc(0), ErrorCode.INVALID_RECORD],
      ['cut short', () => batchOf(['x']).subarray(0, 60), ErrorCode.CORRUPT_MESSAGE],
      [
        'a second batch',
        () => Buffer.concat([batchOf(['x']), batchOf(['y'])]),
        ErrorCode.INVALID_RECORD,
      ],
      [
        'magic 1',
        () => altered(batchOf(['x']), (batch) => batch.writeInt8(1, 16)),
        ErrorCode.INVALID_RECORD,
      ],
      [
        'a wrong checksum',
        () => {
          const batch = batchOf(['x'])
          batch.writeUInt32BE((batch.readUInt32BE(17) ^ 1) >>> 0, 17)
          return batch
        },
        ErrorCode.CORRUPT_MESSAGE,
      ],
      ['a control batch', () => batchOf(['x'], { control: true }), ErrorCode.INVALID_RECORD],
      [
        'a base offset that is not 0',
        () => batchOf(['x'], { baseOffset: 5 }),
        ErrorCode.INVALID_RECORD,
      ],
      [
        'no records',
        () => altered(batchOf(['x']), (batch) => batch.writeInt32BE(0, 57)),
        ErrorCode.INVALID_RECORD,
      ],
      [
        'a last offset delta that does not fit the count',
        () => altered(batchOf(['x']), (batch) => batch.writeInt32BE(4, 23)),
        ErrorCode.INVALID_RECORD,
      ],
      [
        'a producer id with a negative sequence',
        () => batchOf(['x'], { producerId: 9, producerEpoch: 0, baseSequence: -1 }),
        ErrorCode.INVALID_RECORD,
      ],
      [
        'an unknown codec',
        () => altered(batchOf(['x']), (batch) => batch.writeInt16BE(7, 21)),
        ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
      ],
      [
        'a transactional batch without a transactional id',
        () =>
          batchOf(['x'], { transactional: true, producerId: 9, producerEpoch: 0, baseSequence: 0 }),
        ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
      ],
    ]
    it.each(cases)('refuses %s', async (_name, make, errorCode) => {
      const world = await World.with({ a: 1 })
      const response = await sendOne(world, { records: make() })
      expect(response).toMatchObject({ errorCode, ...failed })
      expect(response.errorMessage === null || response.errorMessage !== '').toBe(true)
      expect(world.partition('a').log.logEndOffset).toBe(0)
    })

    it('zstd requires v7', async () => {
      const world = await World.with({ a: 1 })
      const limits = { maxBytes: 1_000_000, maxRatio: 1000 }
      const zstd = () => recompress(batchOf(['x'.repeat(500)]), 4, 3, limits)
      expect(await sendOne(world, { records: zstd() }, {}, 6)).toMatchObject({
        errorCode: ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
      })
      expect(await sendOne(world, { records: zstd() }, {}, 7)).toMatchObject({
        errorCode: ErrorCode.NONE,
      })
    })

    it('MESSAGE_TOO_LARGE compares the whole batch with max.message.bytes', async () => {
      const world = await World.with({})
      const batch = batchOf(['x'.repeat(100)])
      await world.create('a', 1, { 'max.message.bytes': String(batch.length) })
      expect((await sendOne(world, { records: batch })).errorCode).toBe(ErrorCode.NONE)
      const longer = batchOf(['x'.repeat(101)])
      expect((await sendOne(world, { records: longer })).errorCode).toBe(
        ErrorCode.MESSAGE_TOO_LARGE,
      )
      world.setConfig('a', 'max.message.bytes', '1000')
      const again = batchOf(['x'.repeat(101)])
      expect((await sendOne(world, { records: again })).errorCode).toBe(ErrorCode.NONE)
    })

    it('RECORD_LIST_TOO_LARGE for a batch larger than a segment', async () => {
      const world = await World.with({})
      await world.create('a', 1, { 'segment.bytes': '200' })
      const records = batchOf(['x'.repeat(300)])
      expect((await sendOne(world, { records })).errorCode).toBe(ErrorCode.RECORD_LIST_TOO_LARGE)
    })

    it('v8: the errors of individual records are returned', async () => {
      const world = await World.with({})
      await world.create('a', 1, { 'cleanup.policy': 'compact' })
      const keyless = () =>
        batchOf(['x'], {
          records: [
            { key: Buffer.from('k'), value: null },
            { key: null, value: Buffer.from('v') },
          ],
        })
      const response = await sendOne(world, { records: keyless() }, {}, 8)
      expect(response).toMatchObject({ errorCode: ErrorCode.INVALID_RECORD, ...failed })
      expect(response.recordErrors).toMatchObject([{ batchIndex: 1 }])
      expect(response.recordErrors[0]!.batchIndexErrorMessage).not.toBe('')
      const older = await sendOne(world, { records: keyless() }, {}, 7)
      expect(older).toMatchObject({ errorCode: ErrorCode.INVALID_RECORD, recordErrors: [] })
    })

    it('a timestamp out of bounds is INVALID_TIMESTAMP', async () => {
      const world = await World.with({})
      await world.create('a', 1, { 'message.timestamp.after.max.ms': '1000' })
      const timestampMs = world.clock.now() + 1001
      const response = await sendOne(world, { records: batchOf(['x'], { timestampMs }) })
      expect(response).toMatchObject({
        errorCode: ErrorCode.INVALID_TIMESTAMP,
        recordErrors: [{ batchIndex: 0 }],
      })
    })

    it('topics with LogAppendTime return the time of the broker', async () => {
      const world = await World.with({})
      await world.create('a', 1, { 'message.timestamp.type': 'LogAppendTime' })
      expect(await sendOne(world)).toMatchObject({ logAppendTimeMs: world.clock.now() })
    })
  })

  describe('internal topics', () => {
    it('cannot be written by normal clients', async () => {
      const world = await World.with({ __consumer_offsets: 1 })
      const response = await sendOne(world, { topic: '__consumer_offsets' })
      expect(response).toMatchObject({ errorCode: ErrorCode.INVALID_TOPIC_EXCEPTION, ...failed })
    })

    it("can be written by Kafka's admin client", async () => {
      const world = await World.with({ __consumer_offsets: 1 })
      const context = world.call(9, '__admin_client')
      const response = await send(context, request([{ topic: '__consumer_offsets' }]))
      expect(response.responses[0]!.partitionResponses[0]!.errorCode).toBe(ErrorCode.NONE)
    })
  })

  describe('idempotent appends', () => {
    const from = (baseSequence: number, values: readonly string[] = ['x'], producerEpoch = 0) =>
      batchOf(values, { producerId: 7, producerEpoch, baseSequence })

    it('a repeated batch among the last five gets its original answer', async () => {
      const world = await World.with({ a: 1 })
      for (let sequence = 0; sequence < 6; sequence++) {
        await sendOne(world, { records: from(sequence) })
      }
      for (const sequence of [5, 1]) {
        expect(await sendOne(world, { records: from(sequence) })).toMatchObject({
          errorCode: ErrorCode.NONE,
          baseOffset: sequence,
        })
      }
      expect(await sendOne(world, { records: from(0) })).toMatchObject({
        errorCode: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
        ...failed,
      })
      expect(world.partition('a').log.logEndOffset).toBe(6)
    })

    it('sequence gaps and fenced epochs fail, and a new epoch starts at 0', async () => {
      const world = await World.with({ a: 1 })
      await sendOne(world, { records: from(0, ['x', 'y']) })
      const code = async (records: Buffer) => (await sendOne(world, { records })).errorCode
      expect(await code(from(3))).toBe(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
      expect(await code(from(2))).toBe(ErrorCode.NONE)
      expect(await code(from(3, ['x'], 1))).toBe(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
      expect(await code(from(0, ['x'], 1))).toBe(ErrorCode.NONE)
      expect(await code(from(3))).toBe(ErrorCode.INVALID_PRODUCER_EPOCH)
    })

    it.each([9, 13])(
      'v%i: a batch that failed with a retriable error is not overtaken',
      async (version) => {
        const world = await World.with({})
        world.commit(...world.topicRecords('late', 1))
        const [topic, topicId] = ['late', world.idOf('late')]
        const code = async (sequence: number) => {
          const part = { topic, topicId, records: from(sequence) }
          return (await sendOne(world, part, {}, version)).errorCode
        }
        expect(await code(0)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        await world.replicas.whenReady(topicId)
        // Sent before the client received the error.
        expect(await code(1)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
        for (const sequence of [0, 1]) expect(await code(sequence)).toBe(ErrorCode.NONE)
      },
    )

    it('a broker that is not the leader says so, also after it has rejected an earlier batch', async () => {
      const world = await World.with({ a: 1 })
      world.moveLeader('a', 0, 2)
      for (const sequence of [0, 1]) {
        const { errorCode } = await sendOne(world, { records: from(sequence) })
        expect(errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      }
    })

    it('a batch that was too large and is dropped does not block later ones', async () => {
      const world = await World.with({})
      await world.create('small', 1, { 'max.message.bytes': '150' })
      const code = async (sequence: number, values: string[]) => {
        const part = { topic: 'small', records: from(sequence, values) }
        return (await sendOne(world, part)).errorCode
      }
      const long = 'x'.repeat(50)
      expect(await code(0, [long, long])).toBe(ErrorCode.MESSAGE_TOO_LARGE)
      // aiokafka continues with the next sequence number.
      expect(await code(2, [long])).toBe(ErrorCode.NONE)
    })

    it('rejected batches of a known producer block nothing after the topic is created again', async () => {
      const world = await World.with({ a: 1 })
      const code = async (sequence: number) =>
        (await sendOne(world, { records: from(sequence) })).errorCode
      expect(await code(0)).toBe(ErrorCode.NONE)
      world.moveLeader('a', 0, 2)
      // The other leader has accepted it.
      expect(await code(1)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      world.delete('a')
      await world.create('a', 1)
      expect(await code(2)).toBe(ErrorCode.NONE)
    })

    it('a batch that is never resent blocks its producer only for a short time', async () => {
      const world = await World.with({ a: 1 })
      const code = async (sequence: number) =>
        (await sendOne(world, { records: from(sequence) })).errorCode
      world.moveLeader('a', 0, 2)
      expect(await code(0)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      world.moveLeader('a', 0, 1)
      expect(await code(5)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      await world.clock.advance(10_000)
      expect(await code(5)).toBe(ErrorCode.NONE)
    })

    it('batches sent after a rejected one are rejected for the same reason, not as out of order', async () => {
      const world = await World.with({ a: 1 })
      const code = async (sequence: number) =>
        (await sendOne(world, { records: from(sequence) })).errorCode
      expect(await code(0)).toBe(ErrorCode.NONE)
      world.moveLeader('a', 0, 2)
      expect(await code(1)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      world.moveLeader('a', 0, 1)
      for (const sequence of [2, 3]) {
        expect(await code(sequence)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      }
      for (const sequence of [1, 2, 3]) expect(await code(sequence)).toBe(ErrorCode.NONE)
      await world.clock.advance(10_000)
      expect(await code(5)).toBe(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
    })

    it('they are, too, if the producer was unknown when the first one was rejected', async () => {
      const world = await World.with({ a: 1 })
      const code = async (at: World, sequence: number) =>
        (await sendOne(at, { records: from(sequence) })).errorCode
      expect(await code(world, 0)).toBe(ErrorCode.NONE)
      world.replicas.stop()
      await world.logs.close()
      const next = await World.open({ disk: world.disk, clock: world.clock })
      expect(await code(next, 1)).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      next.commit(...next.topicRecords('a', 1))
      next.metadata.announce()
      await next.replicas.caughtUp()
      expect(await code(next, 2)).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      for (const sequence of [1, 2]) expect(await code(next, sequence)).toBe(ErrorCode.NONE)
    })

    it('sequence numbers wrap from 2147483647 to 0', async () => {
      const world = await World.with({ a: 1 })
      const code = async (records: Buffer) => (await sendOne(world, { records })).errorCode
      expect(await code(from(2_147_483_646, ['x', 'y']))).toBe(ErrorCode.NONE)
      expect(await code(from(0))).toBe(ErrorCode.NONE)
      expect(await code(from(1))).toBe(ErrorCode.NONE)
    })

    it('producer state survives a restart', async () => {
      const world = await World.with({ a: 1 })
      await sendOne(world, { records: from(0) })
      await sendOne(world, { records: from(1) })
      const next = await world.restart()
      const again = await sendOne(next, { records: from(1) })
      expect(again).toMatchObject({ errorCode: ErrorCode.NONE, baseOffset: 1 })
      expect((await sendOne(next, { records: from(3) })).errorCode).toBe(
        ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
      )
      expect(next.partition('a').log.logEndOffset).toBe(2)
    })

    it('a waiting batch and its retry are both answered when it is committed', async () => {
      const world = await World.with({ a: 1 }, { config: { 'ottla.flush.policy': 'sync' } })
      const first = watch(direct(world, request([{ records: from(0) }])))
      const retry = watch(direct(world, request([{ records: from(0) }])))
      expect([first.settled, retry.settled]).toEqual([false, false])
      await turns()
      expect(first.value).toEqual(retry.value)
      expect(world.partition('a').log.logEndOffset).toBe(1)
    })
  })

  describe('acks', () => {
    it('0: appends the batch without an answer', async () => {
      const world = await World.with({ a: 1 })
      expect(direct(world, request([{}], { acks: 0 }))).toBe(NO_RESPONSE)
      expect(world.partition('a').log.logEndOffset).toBe(1)
    })

    it('0: closes the connection after an error, and keeps valid batches', async () => {
      const world = await World.with({ a: 1 })
      const draft = request([{}, { topic: 'nowhere' }], { acks: 0 })
      expect(direct(world, draft)).toBe(CLOSE_CONNECTION)
      expect(world.partition('a').log.logEndOffset).toBe(1)
    })

    it('1: answers when the leader has stored the batch according to its flush policy', async () => {
      for (const policy of ['sync', 'os'] as const) {
        const disk = new GatedDisk()
        const world = await World.with({ a: 1 }, { disk, config: { 'ottla.flush.policy': policy } })
        // The first record of a partition also waits for its topic id.
        await direct(world, request([{}]))
        disk.holdSyncs = true
        const one = watch(direct(world, request([{}], { acks: 1 })))
        expect(one.settled).toBe(false)
        await turns()
        expect(one.settled).toBe(policy === 'os')
        expect(world.partition('a').highWatermark).toBe(policy === 'os' ? 2 : 1)
        disk.release()
        await turns()
        expect(one.settled).toBe(true)
        expect(world.partition('a').highWatermark).toBe(2)
      }
    })

    it('-1: answers each batch after its own sync', async () => {
      const { disk, world } = await syncingWorld({ a: 1 })
      await direct(world, request([{}]))
      disk.holdSyncs = true
      const first = watch(direct(world, request([{}])))
      await turns()
      const second = watch(direct(world, request([{}])))
      await turns()
      disk.release()
      disk.holdSyncs = true
      await turns()
      expect([first.settled, second.settled]).toEqual([true, false])
      expect(world.partition('a').highWatermark).toBe(2)
      disk.release()
      await turns()
      expect(second.settled).toBe(true)
    })

    it('-1: answers after the write with flush policy os', async () => {
      const disk = new GatedDisk()
      const world = await World.with({ a: 1 }, { disk })
      await direct(world, request([{}]))
      disk.holdSyncs = true
      const all = watch(direct(world, request([{}])))
      await turns()
      expect(all.settled).toBe(true)
    })

    it('-1: returns REQUEST_TIMED_OUT after timeoutMs, and keeps the batch', async () => {
      const { disk, world } = await syncingWorld({ a: 2 })
      disk.holdSyncs = true
      const draft = request([{ index: 0 }, { index: 1 }], { timeoutMs: 500 })
      const response = watch(send(world.call(9), draft))
      await turns()
      await world.clock.advance(499)
      expect(response.settled).toBe(false)
      await world.clock.advance(1)
      for (const { partitionResponses } of response.value!.responses) {
        expect(partitionResponses[0]).toMatchObject({
          errorCode: ErrorCode.REQUEST_TIMED_OUT,
          ...failed,
        })
      }
      disk.release()
      await turns()
      expect(world.partition('a').highWatermark).toBe(1)
    })

    it('cancels all timers', async () => {
      const world = await World.with({ a: 1 }, { config: { 'ottla.flush.policy': 'sync' } })
      const timers = world.clock.timerCount
      for (const acks of [0, 1, -1]) await direct(world, request([{}], { acks }))
      await turns()
      expect(world.clock.timerCount).toBe(timers)
    })

    it('-1: returns NOT_ENOUGH_REPLICAS without writing if the ISR is smaller than min.insync.replicas', async () => {
      const world = await World.with({})
      await world.createShorthanded('a', { 'min.insync.replicas': '2' })
      expect(await sendOne(world)).toMatchObject({
        errorCode: ErrorCode.NOT_ENOUGH_REPLICAS,
        ...failed,
      })
      expect(world.partition('a').log.logEndOffset).toBe(0)
      expect((await sendOne(world, {}, { acks: 1 })).errorCode).toBe(ErrorCode.NONE)
      world.setConfig('a', 'min.insync.replicas', null)
      expect((await sendOne(world)).errorCode).toBe(ErrorCode.NONE)
    })

    it('min.insync.replicas is capped at the replication factor, as in Kafka 4', async () => {
      const world = await World.with({})
      await world.create('a', 1, { 'min.insync.replicas': '3' })
      expect((await sendOne(world)).errorCode).toBe(ErrorCode.NONE)
    })

    it('-1: returns NOT_ENOUGH_REPLICAS_AFTER_APPEND if the ISR is too small after the write', async () => {
      const { disk, world } = await syncingWorld({})
      await world.createShorthanded('a', { 'min.insync.replicas': '1' })
      disk.holdSyncs = true
      const response = watch(send(world.call(9), request([{}])))
      await turns()
      world.setConfig('a', 'min.insync.replicas', '2')
      disk.release()
      await turns()
      expect(response.value?.responses[0]?.partitionResponses[0]).toMatchObject({
        errorCode: ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
        ...failed,
      })
    })
  })

  describe('while appends wait', () => {
    async function waiting(acks: number) {
      const { disk, world } = await syncingWorld({ a: 1 })
      disk.holdSyncs = true
      const response = watch(send(world.call(9), request([{}], { acks })))
      await turns()
      const errorCode = () => response.value?.responses[0]?.partitionResponses[0]?.errorCode
      return { world, disk, errorCode }
    }

    it('losing leadership returns NOT_LEADER_OR_FOLLOWER', async () => {
      const { world, errorCode } = await waiting(-1)
      world.moveLeader('a', 0, 2)
      await turns()
      expect(errorCode()).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    })

    it('deleting the topic returns UNKNOWN_TOPIC_OR_PARTITION', async () => {
      const { world, errorCode } = await waiting(-1)
      world.delete('a')
      await turns()
      expect(errorCode()).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    })

    it('stopping the broker returns NOT_LEADER_OR_FOLLOWER', async () => {
      const { world, errorCode } = await waiting(-1)
      world.replicas.stop()
      await turns()
      expect(errorCode()).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    })

    it('a failing sync returns KAFKA_STORAGE_ERROR, and so do all later appends', async () => {
      const { world, disk, errorCode } = await waiting(-1)
      disk.failSyncs = true
      disk.release()
      await turns()
      expect(errorCode()).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
      expect((await sendOne(world)).errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    })
  })

  it('batches of pipelined requests keep their order', async () => {
    const world = await World.with({ a: 1 })
    const replies = ['1', '2', '3'].map((value) =>
      send(world.call(9), request([{ records: batchOf([value]) }])),
    )
    const offsets = (await Promise.all(replies)).map(
      ({ responses }) => responses[0]!.partitionResponses[0]!.baseOffset,
    )
    expect(offsets).toEqual([0, 1, 2])
  })

  it('a request with hundreds of batches takes turns with others, and keeps their order', async () => {
    const world = await World.with({})
    await world.create('a', 1)
    const context = world.call(9)
    const parts = Array.from({ length: 600 }, () => ({ records: batchOf(['x']) }))
    const response = produce(context, received('Produce', 9, request(parts)))
    expect(world.partition('a').log.logEndOffset).toBeLessThan(600)
    await context.nextWaits
    expect(world.partition('a').log.logEndOffset).toBe(600)
    expect(await response).toMatchObject({
      responses: parts.map((_, baseOffset) => ({ partitionResponses: [{ baseOffset }] })),
    })
  })

  it('a request whose batches become large when they are read takes turns with others', {
    tags: 'system',
  }, async () => {
    const world = await World.with({})
    await world.create('a', 3, { 'compression.type': 'lz4' })
    const large = batchOf(['x'.repeat(20_000_000)])
    const limits = { maxBytes: large.length, maxRatio: 10_000 }
    const context = world.call(9)
    const parts = [0, 1, 2].map((index) => ({ index, records: recompress(large, 1, 6, limits) }))
    const sent = received('Produce', 9, request(parts))
    const response = produce(context, sent)
    const ends = () => [0, 1, 2].map((index) => world.partition('a', index).log.logEndOffset)
    expect(ends()).toEqual([1, 0, 0])
    expect(context.nextWaits).toBeInstanceOf(Promise)
    // The read buffer of the connection is used again.
    for (const { partitionData } of sent.topicData) partitionData[0]!.records!.fill(0)
    expect(await response).toMatchObject({
      responses: parts.map(({ index }) => ({
        partitionResponses: [{ index, errorCode: ErrorCode.NONE, baseOffset: 0 }],
      })),
    })
    expect(ends()).toEqual([1, 1, 1])
  })

  it('the request after one with a single such batch waits until others have had a turn', async () => {
    const world = await World.with({})
    await world.create('a', 1)
    for (const [length, waits] of [
      [1_000, false],
      [20_000_000, true],
    ] as const) {
      const records = recompress(batchOf(['x'.repeat(length)]), 4, 1, {
        maxBytes: 1,
        maxRatio: 1,
      })
      const context = world.call(9)
      const response = produce(context, received('Produce', 9, request([{ index: 0, records }])))
      expect(context.nextWaits instanceof Promise).toBe(waits)
      expect(await response).toMatchObject({
        responses: [{ partitionResponses: [{ errorCode: 0 }] }],
      })
    }
  })

  it('two such requests at the same time get the results of all their partitions', {
    tags: 'system',
  }, async () => {
    const world = await World.with({}, { clock: new SharedTurns() })
    await world.create('a', 4, { 'compression.type': 'lz4' })
    const large = batchOf(['x'.repeat(20_000_000)])
    const records = recompress(large, 1, 1, { maxBytes: large.length, maxRatio: 10_000 })
    const replies = [0, 2].map((first) =>
      send(world.call(9), request([first, first + 1].map((index) => ({ index, records })))),
    )
    const indexes = (await Promise.all(replies)).map(({ responses }) =>
      responses.flatMap(({ partitionResponses }) => partitionResponses.map(({ index }) => index)),
    )
    expect(indexes).toEqual([
      [0, 1],
      [2, 3],
    ])
  })
})

/** Runs all callbacks for the end of a turn one after the other, as the real clock does. */
class SharedTurns extends SettlingClock {
  #runs: (() => void)[] = []

  override endOfTick(run: () => void): void {
    if (this.#runs.push(run) > 1) return
    super.endOfTick(() => {
      for (const each of this.#runs.splice(0)) each()
    })
  }
}
