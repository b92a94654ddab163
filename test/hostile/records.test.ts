import { gzipSync } from 'node:zlib'
import { beforeAll, describe, expect, test } from 'vitest'
import { ErrorCode } from '#protocol'
import {
  type BatchFields,
  batchOf,
  oneRecord,
  type RecordFields,
  recordOf,
  zigzag,
} from './batches.ts'
import { compressedCases } from './compressed-batches.ts'
import { hostileSuite } from './hostile-suite.ts'

const suite = hostileSuite()
const HOUR_MS = 3_600_000

beforeAll(async () => {
  await suite.topic('plain')
  await suite.topic('compacted', { 'cleanup.policy': 'compact' })
  await suite.topic('recent', { 'message.timestamp.after.max.ms': `${HOUR_MS}` })
})

/** Expects one of these errors, and no new records in the log. */
async function refused(topic: string, records: Buffer, ...codes: number[]): Promise<void> {
  const before = await suite.endOffset(topic)
  expect(codes).toContain(await suite.produceError(topic, records))
  expect(await suite.endOffset(topic)).toBe(before)
}

function fetchOf(
  offset: number,
  limits: { maxWaitMs: number; minBytes: number; maxBytes: number },
) {
  const { maxBytes } = limits
  const partition = { partition: 0, fetchOffset: offset, partitionMaxBytes: maxBytes }
  return { ...limits, topics: [{ topic: 'plain', partitions: [partition] }] }
}

describe('Fetch and ListOffsets', () => {
  test.each([
    [{ maxWaitMs: -1, minBytes: -1, maxBytes: -1 }],
    [{ maxWaitMs: -2147483648, minBytes: 2147483647, maxBytes: 2147483647 }],
    [{ maxWaitMs: 0, minBytes: 2147483647, maxBytes: 0 }],
    [{ maxWaitMs: 1, minBytes: 0, maxBytes: 2147483647 }],
  ])('fetch limits %j are clamped', async (limits) => {
    await suite.produceError('plain', batchOf(oneRecord))
    const response = await suite.send('Fetch', 11, fetchOf(0, limits))
    expect(response.errorCode).toBe(ErrorCode.NONE)
    expect(response.responses[0]!.partitions[0]!.errorCode).toBe(ErrorCode.NONE)
  })

  test.each([-1, 1_000_000, Number.MAX_SAFE_INTEGER])('fetch offset %i', async (offset) => {
    const limits = { maxWaitMs: 0, minBytes: 0, maxBytes: 1000 }
    const response = await suite.send('Fetch', 11, fetchOf(offset, limits))
    const { errorCode } = response.responses[0]!.partitions[0]!
    expect(errorCode).toBe(ErrorCode.OFFSET_OUT_OF_RANGE)
  })

  test('a fetch session that does not exist', async () => {
    const limits = { maxWaitMs: 0, minBytes: 0, maxBytes: 1000 }
    for (const sessionId of [12345, -1, 2147483647]) {
      const request = { ...fetchOf(0, limits), sessionId, sessionEpoch: 7 }
      const response = await suite.send('Fetch', 11, request)
      expect(response.errorCode).toBe(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
    }
  })

  test('more sessions than there are slots', async () => {
    const client = await suite.connect()
    const limits = { maxWaitMs: 0, minBytes: 0, maxBytes: 1 }
    for (let session = 0; session < 1500; session++) {
      const request = { ...fetchOf(0, limits), sessionId: 0, sessionEpoch: 0 }
      expect((await client.send('Fetch', 11, request)).errorCode).toBe(ErrorCode.NONE)
    }
  })

  test.each([-7, -100, -9_000_000_000])('ListOffsets for timestamp %i', async (timestamp) => {
    const response = await suite.send('ListOffsets', 6, {
      replicaId: -1,
      topics: [{ name: 'plain', partitions: [{ partitionIndex: 0, timestamp }] }],
    })
    const { errorCode, offset } = response.topics[0]!.partitions[0]!
    expect([ErrorCode.INVALID_REQUEST, ErrorCode.UNSUPPORTED_VERSION]).toContain(errorCode)
    expect(offset).toBe(-1)
  })
})

describe('Produce', () => {
  test.each([2, -2, 32767, -32768])('acks %i', async (acks) => {
    const before = await suite.endOffset('plain')
    const response = await suite.send('Produce', 9, {
      acks,
      timeoutMs: 1000,
      topicData: [{ name: 'plain', partitionData: [{ index: 0, records: batchOf(oneRecord) }] }],
    })
    const { errorCode } = response.responses[0]!.partitionResponses[0]!
    expect(errorCode).toBe(ErrorCode.INVALID_REQUIRED_ACKS)
    expect(await suite.endOffset('plain')).toBe(before)
  })

  test.each([
    ['an unknown topic', 'no-such-topic', 0],
    ['an unknown partition', 'plain', 99],
  ])('acks=0 to %s', async (_name, name, index) => {
    const client = await suite.connect()
    const records = batchOf(oneRecord)
    await client.mustClose(
      client.frame('Produce', 9, {
        acks: 0,
        timeoutMs: 1000,
        topicData: [{ name, partitionData: [{ index, records }] }],
      }),
    )
  })

  test('a wrong checksum', async () => {
    const right = batchOf(oneRecord).readUInt32BE(17)
    await refused(
      'plain',
      batchOf(oneRecord, { crc: (right ^ 1) >>> 0 }),
      ErrorCode.CORRUPT_MESSAGE,
    )
    const flipped = batchOf(oneRecord)
    flipped[flipped.length - 1]! ^= 0x80
    await refused('plain', flipped, ErrorCode.CORRUPT_MESSAGE)
  })

  const one = batchOf(oneRecord)
  const bad = [
    ErrorCode.CORRUPT_MESSAGE,
    ErrorCode.INVALID_RECORD,
    ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT,
  ]
  test.each([
    ['magic 0', batchOf(oneRecord, { magic: 0 })],
    ['magic 1', batchOf(oneRecord, { magic: 1 })],
    ['magic 3', batchOf(oneRecord, { magic: 3 })],
    ['magic -1', batchOf(oneRecord, { magic: -1 })],
    ['a length beyond the records', batchOf(oneRecord, { batchLength: 1_000_000 })],
    ['a length below the header', batchOf(oneRecord, { batchLength: 48 })],
    ['a negative length', batchOf(oneRecord, { batchLength: -1 })],
    ['length 0', batchOf(oneRecord, { batchLength: 0 })],
    ['a length one too small', batchOf(oneRecord, { batchLength: one.length - 13 })],
    ['a header that ends early', one.subarray(0, 60)],
    ['eleven bytes', one.subarray(0, 11)],
    ['two batches', Buffer.concat([one, one])],
    ['bytes behind the batch', Buffer.concat([one, Buffer.alloc(7)])],
  ])('malformed batches: %s', async (_name, records) => {
    await refused('plain', records, ...bad)
  })

  const two: RecordFields[] = [{ value: Buffer.from('1') }, { value: Buffer.from('2') }]
  const wrongCounts: [string, BatchFields][] = [
    ['count 0', { recordCount: 0 }],
    ['count -1', { recordCount: -1 }],
    ['count 2^31-1', { recordCount: 2147483647 }],
    ['one more than there are', { recordCount: 3, lastOffsetDelta: 2 }],
    ['last offset delta too big', { lastOffsetDelta: 5 }],
    ['last offset delta too small', { lastOffsetDelta: 0 }],
    ['last offset delta negative', { lastOffsetDelta: -1 }],
    ['last offset delta 2^31-1', { lastOffsetDelta: 2147483647 }],
  ]
  test.each(wrongCounts)('wrong counts: %s', async (_name, fields) => {
    await refused('compacted', batchOf(two, fields), ...bad)
    await refused('plain', batchOf(two, fields), ...bad)
  })

  test.each([
    ['the control bit', { attributes: 0x20 }],
    ['the delete horizon bit', { attributes: 0x40 }],
    ['reserved bits', { attributes: 0x80 }],
    ['all bits above', { attributes: -256 }],
  ])('header fields that producers may not set: %s', async (_name, fields) => {
    await refused('plain', batchOf(oneRecord, fields), ErrorCode.INVALID_RECORD)
  })

  test('no records, and bytes that are not records', async () => {
    await refused('plain', Buffer.alloc(0), ...bad)
    // Read as a header, these bytes also have the transactional bit set.
    const text = Buffer.from('0123456789abcdef'.repeat(20))
    await refused('plain', text, ...bad, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
  })

  const key = Buffer.from('k')
  test.each([
    ['no key in a compacted topic', batchOf([{ value: key }])],
    ['a record longer than the batch', batchOf([{ key, length: 5000 }])],
    ['a record of negative length', batchOf([{ key, length: -5 }])],
    ['a key longer than the record', batchOf(oneRecord, { payload: withKeyLength(1000) })],
    ['a key of length -2', batchOf(oneRecord, { payload: withKeyLength(-2) })],
    ['an offset delta twice', batchOf([{ key }, { key, offsetDelta: 0 }])],
    ['bytes behind the records', batchOf(oneRecord, { payload: trailing() })],
  ])('malformed records: %s', async (_name, records) => {
    await refused('compacted', records, ...bad)
  })

  test.each([
    ['in the year 2500', Date.UTC(2500, 0, 1)],
    ['two hours ahead', Date.now() + 2 * HOUR_MS],
  ])('a timestamp %s', async (_name, timestampMs) => {
    await refused('recent', batchOf(oneRecord, { timestampMs }), ErrorCode.INVALID_TIMESTAMP)
  })

  test('timestamps of 64 bits do no harm', async () => {
    const batch = batchOf(oneRecord, { timestampMs: Number.MIN_SAFE_INTEGER })
    const code = await suite.produceError('plain', batch)
    expect([ErrorCode.NONE, ErrorCode.INVALID_TIMESTAMP]).toContain(code)
  })

  describe('compressed, in a topic whose records are validated', () => {
    const packed = (codec: number, payload: Buffer, recordCount = 1) =>
      batchOf(oneRecord, {
        attributes: codec,
        payload,
        recordCount,
        lastOffsetDelta: recordCount - 1,
      })
    const bomb = gzipSync(Buffer.alloc(200 * 1024 * 1024))
    const record = recordOf({ key, value: key }, 0)

    test('a gzip bomb', async () => {
      await refused('plain', packed(1, bomb), ...bad, ErrorCode.MESSAGE_TOO_LARGE)
    })

    test.each(compressedCases())('$name takes $offsets offsets', async ({ batch, offsets }) => {
      const before = await suite.endOffset('plain')
      const expected = offsets === 0 ? ErrorCode.INVALID_RECORD : ErrorCode.NONE
      expect(await suite.produceError('plain', batch)).toBe(expected)
      expect(await suite.endOffset('plain')).toBe(before + offsets)
    })

    test.each([
      ['gzip cut short', 1, gzipSync(record).subarray(0, 15)],
      ['gzip that is none', 1, Buffer.from('no gzip at all')],
      ['gzip of nothing', 1, gzipSync(Buffer.alloc(0))],
      ['snappy of 4 GiB', 2, Buffer.from('ffffffff0f00', 'hex')],
      ['snappy that points back too far', 2, Buffer.from('0a00610dff', 'hex')],
      [
        'xerial snappy with a bad block',
        2,
        Buffer.from('82534e415050590000000001000000017fffffff00', 'hex'),
      ],
      ['lz4 that is none', 3, Buffer.from('04224d18ffffffffffff', 'hex')],
      ['lz4 block of 2 GiB', 3, Buffer.from('04224d186040820000007f00', 'hex')],
      ['zstd that is none', 4, Buffer.from('28b52ffdffffffffffffffff', 'hex')],
      ['zstd of 2^62 bytes', 4, Buffer.from('28b52ffde00000000000000040000000', 'hex')],
    ])('damaged compressed data: %s', async (_name, codec, payload) => {
      await refused('compacted', packed(codec, payload), ...bad)
    })

    test('a valid stream with a wrong number of records', async () => {
      await refused('compacted', packed(1, gzipSync(record), 1000), ...bad)
    })

    test.each([5, 6, 7])('unknown codec %i', async (codec) => {
      const codes = [ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, ErrorCode.INVALID_RECORD]
      await refused('plain', packed(codec, record), ...codes)
    })

    test('zstd before Produce 7', async () => {
      // The codec bits alone decide; the payload is not zstd.
      const code = await suite.produceError('plain', packed(4, record), 6)
      expect(code).toBe(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)
    })
  })

  describe('sequences', () => {
    async function producerId(): Promise<number> {
      const response = await suite.send('InitProducerId', 4, {
        transactionalId: null,
        transactionTimeoutMs: 60_000,
      })
      expect(response.errorCode).toBe(ErrorCode.NONE)
      return response.producerId
    }

    test('a gap, an old epoch, a duplicate', async () => {
      const producer = { producerId: await producerId(), producerEpoch: 1 }
      const send = (fields: BatchFields) =>
        suite.produceError('plain', batchOf(oneRecord, { ...producer, ...fields }))
      expect(await send({ baseSequence: 0 })).toBe(ErrorCode.NONE)
      const end = await suite.endOffset('plain')
      expect(await send({ baseSequence: 5 })).toBe(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
      expect(await send({ baseSequence: 1, producerEpoch: 0 })).toBe(
        ErrorCode.INVALID_PRODUCER_EPOCH,
      )
      expect(await send({ baseSequence: 0 })).toBe(ErrorCode.NONE)
      expect(await suite.endOffset('plain')).toBe(end)
    })

    test('impossible values', async () => {
      const id = await producerId()
      const end = await suite.endOffset('plain')
      for (const fields of [
        { producerId: id, producerEpoch: -1, baseSequence: 0 },
        { producerId: id, producerEpoch: 0, baseSequence: -1 },
        { producerId: id, producerEpoch: 0, baseSequence: -7 },
        { producerId: -7, producerEpoch: 0, baseSequence: 0 },
      ]) {
        expect(await suite.produceError('plain', batchOf(oneRecord, fields))).not.toBe(
          ErrorCode.NONE,
        )
      }
      expect(await suite.endOffset('plain')).toBe(end)
    })
  })
})

function withKeyLength(keyLength: number): Buffer {
  const body = Buffer.concat([Buffer.from([0, 0, 0]), zigzag(keyLength), Buffer.from('kvv')])
  return Buffer.concat([zigzag(body.length), body])
}

function trailing(): Buffer {
  return Buffer.concat([recordOf(oneRecord[0]!, 0), Buffer.from('more')])
}
