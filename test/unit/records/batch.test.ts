import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import * as header from '../../../src/records/batch.ts'
import { type BatchToBuild, buildBatch } from '../../../src/records/build.ts'
import { CodecError, DEFAULT_DECOMPRESSION_LIMITS } from '../../../src/records/codecs/codec.ts'
import { codecByName } from '../../../src/records/codecs/codecs.ts'
import { recompress, recordsOf } from '../../../src/records/decompress.ts'
import { clientDefectOf, damageOf, walkRecords } from '../../../src/records/validate.ts'

const limits = DEFAULT_DECOMPRESSION_LIMITS

const one: BatchToBuild = {
  records: [
    {
      key: Buffer.from('k'),
      value: Buffer.from('v'),
      headers: [{ key: 'h', value: Buffer.from('1') }],
    },
  ],
  timestampMs: 1_700_000_000_000,
}

const records = fc.array(
  fc.record({
    key: fc.option(fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes))),
    value: fc.option(fc.uint8Array({ maxLength: 5_000 }).map((bytes) => Buffer.from(bytes))),
    timestampMs: fc.integer({ min: 0, max: 2 ** 45 }),
    headers: fc.array(
      fc.record({
        key: fc.string(),
        value: fc.option(fc.uint8Array({ maxLength: 20 }).map((bytes) => Buffer.from(bytes))),
      }),
      { maxLength: 3 },
    ),
  }),
  { minLength: 1, maxLength: 20 },
)

describe('buildBatch', () => {
  it('returns exactly the bytes of MemoryRecords.withRecords in kafka-clients 4.1.0', () => {
    expect(buildBatch(one).toString('hex')).toBe(
      '00000000000000000000003effffffff02675a95fd0000000000000000018bcfe568000000018bcfe56800ffffffff' +
        'ffffffffffffffffffff0000000118000000026b02760202680231',
    )
  })

  it('writes records that can be read back', async () => {
    await fc.assert(
      fc.property(records, (list) => {
        const batch = buildBatch({ records: list, timestampMs: 5 })
        expect(damageOf(batch)).toBeUndefined()
        expect(clientDefectOf(batch)).toBeUndefined()
        const cursor = recordsOf(batch, 0, limits)
        for (const expected of list) {
          expect(cursor.next()).toBe(true)
          expect(cursor.key()).toEqual(expected.key)
          expect(cursor.value()).toEqual(expected.value)
          expect(cursor.headers()).toEqual(expected.headers)
          const timestampMs = header.baseTimestampOf(batch, 0) + cursor.timestampDelta
          expect(timestampMs).toBe(expected.timestampMs)
          expect(cursor.offsetDelta).toBe(cursor.index)
        }
        expect(cursor.next()).toBe(false)
        expect(cursor.defect).toBeUndefined()
        const timestamps = list.map(({ timestampMs }) => timestampMs)
        expect(header.maxTimestampOf(batch, 0)).toBe(Math.max(...timestamps))
      }),
    )
  })

  it('writes producer, attributes and timestamps', () => {
    const batch = buildBatch({
      ...one,
      control: true,
      transactional: true,
      producerId: 2 ** 40 + 3,
      producerEpoch: 7,
      baseSequence: 2147483647,
      baseOffset: 2 ** 35 + 1,
      leaderEpoch: 9,
    })
    expect(header.isControl(batch, 0)).toBe(true)
    expect(header.isTransactional(batch, 0)).toBe(true)
    expect(header.producerIdOf(batch, 0)).toBe(2 ** 40 + 3)
    expect(header.producerEpochOf(batch, 0)).toBe(7)
    expect(header.baseSequenceOf(batch, 0)).toBe(2147483647)
    expect(header.lastSequenceOf(batch, 0)).toBe(2147483647)
    expect(header.baseOffsetOf(batch, 0)).toBe(2 ** 35 + 1)
    expect(header.leaderEpochOf(batch, 0)).toBe(9)
  })

  it('continues sequences with 0 after 2147483647', () => {
    const batch = buildBatch({
      records: [1, 2, 3].map((byte) => ({ key: null, value: Buffer.of(byte) })),
      timestampMs: 1,
      producerId: 1,
      producerEpoch: 0,
      baseSequence: 2147483646,
    })
    expect(header.lastSequenceOf(batch, 0)).toBe(0)
  })
})

/**
 * Three records key0 to key2 with the value 'value ' 15 times, 10 ms apart, compressed by
 * kafka-clients 4.1.0.
 */
const PACKED_BY_JAVA = {
  gzip: '00000000000000000000006dffffffff02ec050ead0001000000020000018bcfe568000000018bcfe56814ffffffffffffffffffffffffffff000000031f8b08000000000000ff3bc5c8c0c0c0919d5a69b085b12c31a73455811624c32946061126903586b4b6468305648d114dad0100b35b5c1335010000',
  snappy:
    '00000000000000000000007effffffff02bd8b63a90002000000020000018bcfe568000000018bcfe56814ffffffffffffffffffffffffffff0000000382534e4150505900000000010000000100000039b50244ca01000000086b657930b40176616c756520fe06004e06001400ca0100140201670031fe67007e670004280401670032fe6700726700',
  lz4: '000000000000000000000075ffffffff029523333a0003000000020000018bcfe568000000018bcfe56814ffffffffffffffffffffffffffff0000000304224d1860408235000000ff03ca01000000086b657930b40176616c7565200600416000ca0100140267001f3167004d20280467001f32670045506c7565200000000000',
  zstd: '00000000000000000000006cffffffff02a609cd2d0004000000020000018bcfe568000000018bcfe56814ffffffffffffffffffffffffffff0000000328b52ffd00587c01000402ca01000000086b657930b40176616c75652000ca01001402086b65793128043204000a4680855b0d9317994a18010000',
}

describe('recordsOf', () => {
  it.each(Object.entries(PACKED_BY_JAVA))('decompresses %s from the Java client', (_, hex) => {
    const batch = Buffer.from(hex, 'hex')
    expect(damageOf(batch)).toBeUndefined()
    const cursor = recordsOf(batch, 0, limits)
    for (let index = 0; index < 3; index++) {
      expect(cursor.next()).toBe(true)
      expect(cursor.key()?.toString()).toBe(`key${index}`)
      expect(cursor.value()?.toString()).toBe('value '.repeat(15))
      expect(cursor.timestampDelta).toBe(10 * index)
    }
    expect(cursor.next()).toBe(false)
    expect(cursor.defect).toBeUndefined()
  })
})

describe('stamps', () => {
  it('of offset and leader epoch do not need a new checksum', () => {
    const batch = buildBatch(one)
    header.stampOffset(batch, 2 ** 41 + 5, 12)
    expect(damageOf(batch)).toBeUndefined()
    expect(header.baseOffsetOf(batch, 0)).toBe(2 ** 41 + 5)
    expect(header.leaderEpochOf(batch, 0)).toBe(12)
  })

  it('of the append time need one', () => {
    const batch = buildBatch(one)
    header.stampLogAppendTime(batch, 1234)
    expect(damageOf(batch)?.errorCode).toBe(ErrorCode.CORRUPT_MESSAGE)
    header.stampCrc(batch)
    expect(damageOf(batch)).toBeUndefined()
    expect(header.isLogAppendTime(batch, 0)).toBe(true)
    expect(header.maxTimestampOf(batch, 0)).toBe(1234)
  })
})

describe('damageOf', () => {
  it('finds any flipped bit after the leader epoch', async () => {
    const batch = buildBatch(one)
    await fc.assert(
      fc.property(fc.integer({ min: 8, max: batch.length - 1 }), fc.nat(7), (at, bit) => {
        fc.pre(at < 12 || at >= 16)
        const broken = Buffer.from(batch)
        broken[at] = broken[at]! ^ (1 << bit)
        expect(damageOf(broken)).toBeDefined()
      }),
    )
  })

  it.each([
    ['nothing', Buffer.alloc(0), ErrorCode.INVALID_RECORD],
    ['half a header', buildBatch(one).subarray(0, 40), ErrorCode.CORRUPT_MESSAGE],
    ['a cut batch', buildBatch(one).subarray(0, 70), ErrorCode.CORRUPT_MESSAGE],
    ['two batches', Buffer.concat([buildBatch(one), buildBatch(one)]), ErrorCode.INVALID_RECORD],
  ])('refuses %s', (_, bytes, expected) => {
    expect(damageOf(bytes)?.errorCode).toBe(expected)
  })

  it('refuses another magic', () => {
    const batch = buildBatch(one)
    batch[16] = 1
    expect(damageOf(batch)?.errorCode).toBe(ErrorCode.INVALID_RECORD)
  })
})

describe('clientDefectOf', () => {
  function changed(change: (batch: Buffer) => void): Buffer {
    const batch = buildBatch({ ...one, producerId: 5, producerEpoch: 0, baseSequence: 0 })
    change(batch)
    return batch
  }

  it.each<[string, (batch: Buffer) => void, ErrorCode]>([
    ['a base offset', (batch) => batch.writeInt32BE(1, 4), ErrorCode.INVALID_RECORD],
    ['the control bit', (batch) => batch.writeInt16BE(0x20, 21), ErrorCode.INVALID_RECORD],
    ['a delete horizon', (batch) => batch.writeInt16BE(0x40, 21), ErrorCode.INVALID_RECORD],
    ['a reserved bit', (batch) => batch.writeInt16BE(0x100, 21), ErrorCode.INVALID_RECORD],
    ['codec 5', (batch) => batch.writeInt16BE(5, 21), ErrorCode.UNSUPPORTED_COMPRESSION_TYPE],
    ['append time', (batch) => batch.writeInt16BE(8, 21), ErrorCode.INVALID_TIMESTAMP],
    ['no records', (batch) => batch.writeInt32BE(0, 57), ErrorCode.INVALID_RECORD],
    ['a negative count', (batch) => batch.writeInt32BE(-1, 57), ErrorCode.INVALID_RECORD],
    ['a wrong last offset', (batch) => batch.writeInt32BE(1, 23), ErrorCode.INVALID_RECORD],
    [
      'more records than fit',
      (batch) => {
        batch.writeInt32BE(1_000_000, 57)
        batch.writeInt32BE(999_999, 23)
      },
      ErrorCode.INVALID_RECORD,
    ],
    ['a negative sequence', (batch) => batch.writeInt32BE(-1, 53), ErrorCode.INVALID_RECORD],
    ['a negative producer epoch', (batch) => batch.writeInt16BE(-1, 51), ErrorCode.INVALID_RECORD],
    ['a negative producer id', (batch) => batch.writeInt32BE(-2, 43), ErrorCode.INVALID_RECORD],
    ['an absurd producer id', (batch) => batch.writeInt32BE(2 ** 30, 43), ErrorCode.INVALID_RECORD],
    [
      'a transaction without a producer',
      (batch) => {
        batch.fill(0xff, 43, 57)
        batch.writeInt16BE(0x10, 21)
      },
      ErrorCode.INVALID_RECORD,
    ],
  ])('refuses %s', (_, change, expected) => {
    expect(clientDefectOf(changed(change))?.errorCode).toBe(expected)
  })

  it('accepts idempotent and transactional batches', () => {
    expect(clientDefectOf(changed(() => undefined))).toBeUndefined()
    expect(clientDefectOf(changed((batch) => batch.writeInt16BE(0x10, 21)))).toBeUndefined()
  })
})

describe('walkRecords', () => {
  const three = (): Buffer =>
    buildBatch({
      records: [
        { key: Buffer.from('a'), value: Buffer.from('1'), timestampMs: 50 },
        { key: null, value: Buffer.from('2'), timestampMs: 70 },
        { key: Buffer.from('c'), value: null, timestampMs: 40 },
      ],
      timestampMs: 0,
    })

  it('returns the range of timestamps', () => {
    const walk = walkRecords(recordsOf(three(), 0, limits), false)
    expect(walk).toMatchObject({ defect: undefined, minTimestampDelta: -10, maxTimestampDelta: 20 })
  })

  it('reports records without a key', () => {
    const walk = walkRecords(recordsOf(three(), 0, limits), true)
    expect(walk.defect).toMatchObject({ errorCode: ErrorCode.INVALID_RECORD, batchIndexes: [1] })
  })

  it.each([
    ['too many', 4],
    ['too few', 2],
  ])('refuses a header with %s records', (_, count) => {
    const batch = three()
    batch.writeInt32BE(count, 57)
    const walk = walkRecords(recordsOf(batch, 0, limits), false)
    expect(walk.defect?.errorCode).toBe(ErrorCode.INVALID_RECORD)
  })

  it('refuses offsets that are not consecutive', () => {
    const batch = three()
    // The second record: length, attributes, timestamp delta, then the offset delta.
    batch[61 + 9 + 3] = 4
    const walk = walkRecords(recordsOf(batch, 0, limits), false)
    expect(walk.defect?.errorCode).toBe(ErrorCode.INVALID_RECORD)
    expect(walk.defect?.batchIndexes).toEqual([1])
  })

  it('never reads out of bounds and never throws, whatever the records contain', async () => {
    const batch = buildBatch({
      records: [{ ...one.records[0]!, value: Buffer.alloc(30, 1) }, ...one.records],
      timestampMs: 1,
    })
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.integer({ min: 61, max: batch.length - 1 }), fc.nat(255))),
        fc.nat(10_000),
        (changes, count) => {
          const broken = Buffer.from(batch)
          for (const [at, byte] of changes) broken[at] = byte
          broken.writeInt32BE(count, 57)
          const cursor = recordsOf(broken, 0, limits)
          let steps = 0
          while (cursor.next()) {
            steps++
            expect(cursor.keyEnd).toBeLessThanOrEqual(cursor.valueEnd)
            expect(cursor.valueEnd).toBeLessThanOrEqual(broken.length)
          }
          expect(steps).toBeLessThanOrEqual(count)
        },
      ),
      // Positions are meaningless after a defect. Here the last one is one after the end.
      { examples: [[[[107, 16]], 2]] },
    )
  })

  it('refuses a varint that is too long', () => {
    const batch = three()
    batch.fill(0xff, 61)
    const walk = walkRecords(recordsOf(batch, 0, limits), false)
    expect(walk.defect?.errorCode).toBe(ErrorCode.INVALID_RECORD)
  })
})

describe('repacked', () => {
  it.each(['gzip', 'snappy', 'lz4', 'zstd'])('to %s and back keeps records and header', (name) => {
    const codec = codecByName(name)!
    const batch = buildBatch({
      records: Array.from({ length: 50 }, (_, i) => ({ key: null, value: Buffer.from(`v${i}`) })),
      timestampMs: 99,
      producerId: 12,
      producerEpoch: 3,
      baseSequence: 8,
    })
    const packed = recompress(batch, codec.id, 3, limits)
    expect(damageOf(packed)).toBeUndefined()
    expect(header.codecOf(packed, 0)).toBe(codec.id)
    expect(header.producerIdOf(packed, 0)).toBe(12)
    expect(walkRecords(recordsOf(packed, 0, limits), false).defect).toBeUndefined()
    expect(recompress(packed, 0, 0, limits).equals(batch)).toBe(true)
  })

  it('refuses data that exceeds the limit after decompression', () => {
    const value = Buffer.alloc(33 << 20)
    const batch = buildBatch({ records: [{ key: null, value }], timestampMs: 1 })
    const packed = recompress(batch, 1, 9, limits)
    expect(() => recordsOf(packed, 0, { maxBytes: 1 << 20, maxRatio: 1000 })).toThrow(CodecError)
    expect(() => recordsOf(packed, 0, { maxBytes: 1 << 30, maxRatio: 2 })).toThrow(CodecError)
  })
})
