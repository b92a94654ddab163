import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { ADOPTED_FROM_BYTES } from '../../../../src/broker/log/log.ts'
import { makeContext } from '../../../../src/broker/log/log-context.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import {
  codecOf,
  isLogAppendTime,
  leaderEpochOf,
  maxTimestampOf,
  stampCrc,
  stampMaxTimestamp,
} from '../../../../src/records/batch.ts'
import { codecByName } from '../../../../src/records/codecs/codecs.ts'
import { recompress, recordsOf } from '../../../../src/records/decompress.ts'
import { NOW_MS } from '../../manual-clock.ts'
import { batchesIn, batchOf, memoryLog, openLog, readAll, testEnv, turn } from './harness.ts'

const limits = { maxBytes: 1 << 27, maxRatio: 1000 }
const CODEC_IDS = [1, 2, 3, 4]

const batchAt = (timestamps: number[]) =>
  batchOf([], {
    records: timestamps.map((timestampMs) => ({ key: null, value: null, timestampMs })),
  })

describe('append', () => {
  it('assigns offsets in order, writes once per turn, and notifies its owner once', async () => {
    let calls = 0
    const log = await memoryLog({ flushPolicy: () => 'os', onProgress: () => calls++ })
    expect(log.append(batchOf(['a', 'b']), 'client', 5)).toEqual({
      errorCode: ErrorCode.NONE,
      baseOffset: 0,
      lastOffset: 1,
      logAppendTimeMs: -1,
      duplicate: false,
      message: undefined,
      recordErrors: undefined,
    })
    expect(log.append(batchOf(['c']), 'client', 5)).toMatchObject({ baseOffset: 2, lastOffset: 2 })
    expect([log.logEndOffset, log.writtenOffset, log.recoveryPoint]).toEqual([3, 0, 0])
    await turn()
    expect([log.logEndOffset, log.writtenOffset, log.recoveryPoint]).toEqual([3, 3, 0])
    expect(calls).toBe(1)
    const batches = await readAll(log)
    expect(batches.map(({ baseOffset, lastOffset }) => [baseOffset, lastOffset])).toEqual([
      [0, 1],
      [2, 2],
    ])
    expect(leaderEpochOf(batches[1]!.bytes, 0)).toBe(5)
  })

  it('syncs and advances the recovery point under flush policy sync', async () => {
    const log = await memoryLog()
    log.append(batchOf(['a']), 'client', 0)
    await log.flush()
    expect(log.recoveryPoint).toBe(1)
  })

  it('syncs after flush.messages and after flush.ms under flush policy os', async () => {
    const env = testEnv(new MemoryDisk())
    const log = await openLog(env, {
      flushPolicy: () => 'os',
      overrides: { 'flush.messages': '3', 'flush.ms': '1000' },
    })
    log.append(batchOf(['a', 'b']), 'client', 0)
    await turn()
    expect(log.recoveryPoint).toBe(0)
    log.append(batchOf(['c']), 'client', 0)
    await turn()
    expect(log.recoveryPoint).toBe(3)
    log.append(batchOf(['d']), 'client', 0)
    await turn()
    expect(log.recoveryPoint).toBe(3)
    env.clock.advance(1000)
    await turn()
    expect(log.recoveryPoint).toBe(4)
  })

  it('takes megabytes of one letter in every codec', async () => {
    const log = await memoryLog()
    const batch = batchOf(['a'.repeat(16 << 20)])
    for (const codec of CODEC_IDS) {
      const { errorCode } = log.append(recompress(batch, codec, 1, limits), 'client', 0)
      expect(errorCode).toBe(ErrorCode.NONE)
    }
  })

  it('copies small batches, so that the caller can reuse their memory at once', async () => {
    const log = await memoryLog()
    const batch = batchOf(['x'.repeat(ADOPTED_FROM_BYTES - 200)])
    expect(batch.length).toBeLessThan(ADOPTED_FROM_BYTES)
    const expected = Buffer.from(batch)
    log.append(batch, 'client', 0)
    batch.fill(0)
    await log.flush()
    expected.fill(0, 0, 16)
    const [stored] = await readAll(log)
    expect(stored?.bytes.subarray(16).equals(expected.subarray(16))).toBe(true)
  })

  it.each([1, 10, 700])(
    'keeps the order of small and large batches, with %i appends per turn',
    async (count) => {
      const log = await memoryLog({ overrides: { 'max.message.bytes': '10000000' } })
      const sizes = [10, 70_000, 100, 5_000, 300_000, 64_000, 20, 65_536, 9_000]
      const expected: string[] = []
      for (let i = 0; i < 1_500; i++) {
        const value = `${i}:${'v'.repeat(i % 97 === 0 ? sizes[(i / 97) % sizes.length]! : 30)}`
        expected.push(value)
        log.append(batchOf([value]), 'client', 0)
        if (i % count === 0) await turn()
      }
      await log.flush()
      const values = (await readAll(log, 1_000_000)).map(({ bytes }) => {
        const cursor = recordsOf(bytes, 0, limits)
        cursor.next()
        return cursor.value()?.toString()
      })
      expect(values).toEqual(expected)
    },
  )
})

describe('append refuses', () => {
  const one = () => batchOf(['a'])

  it.each<[string, Buffer, ErrorCode]>([
    ['nothing', Buffer.alloc(0), ErrorCode.INVALID_RECORD],
    ['half a batch', one().subarray(0, 65), ErrorCode.CORRUPT_MESSAGE],
    ['two batches', Buffer.concat([one(), one()]), ErrorCode.INVALID_RECORD],
    ['a control batch', batchOf(['a'], { control: true }), ErrorCode.INVALID_RECORD],
    ['a base offset', batchOf(['a'], { baseOffset: 5 }), ErrorCode.INVALID_RECORD],
    ['too large a batch', batchOf(['x'.repeat(2_000)]), ErrorCode.MESSAGE_TOO_LARGE],
  ])('%s', async (_, batch, expected) => {
    const log = await memoryLog({ overrides: { 'max.message.bytes': '1500' } })
    expect(log.append(batch, 'client', 0)).toMatchObject({ errorCode: expected, baseOffset: -1 })
    expect(log.logEndOffset).toBe(0)
  })

  it('a wrong checksum', async () => {
    const log = await memoryLog()
    const batch = one()
    batch[70] = batch[70]! ^ 1
    expect(log.append(batch, 'client', 0).errorCode).toBe(ErrorCode.CORRUPT_MESSAGE)
  })

  it('a batch larger than a segment', async () => {
    const log = await memoryLog({ overrides: { 'segment.bytes': '1000' } })
    const { errorCode } = log.append(batchOf(['x'.repeat(2_000)]), 'client', 0)
    expect(errorCode).toBe(ErrorCode.RECORD_LIST_TOO_LARGE)
  })

  it('a batch that is too large once it is stored with the compression type of the topic', async () => {
    const log = await memoryLog({
      overrides: { 'compression.type': 'uncompressed', 'max.message.bytes': '1000' },
    })
    const packed = recompress(batchOf(['x'.repeat(1_000)]), 1, -1, limits)
    expect(packed.length).toBeLessThan(1_000)
    expect(log.append(packed, 'client', 0).errorCode).toBe(ErrorCode.MESSAGE_TOO_LARGE)
    expect(log.logEndOffset).toBe(0)
  })

  it('invalid records, and names them', async () => {
    const log = await memoryLog()
    const batch = batchOf(['a', 'b', 'c'])
    // The offset delta of the second record, after length, attributes and timestamp delta.
    batch[61 + 10 + 3] = 40
    stampCrc(batch)
    const result = log.append(batch, 'client', 0)
    expect(result.errorCode).toBe(ErrorCode.INVALID_RECORD)
    expect(result.recordErrors).toEqual([{ batchIndex: 1, message: result.message }])
  })

  it('records without a key on compacted topics, compressed or not', async () => {
    const log = await memoryLog({ overrides: { 'cleanup.policy': 'compact' } })
    const batch = batchOf([], {
      records: [
        { key: Buffer.from('k'), value: null },
        { key: null, value: Buffer.from('v') },
        { key: Buffer.from('k'), value: null },
        { key: null, value: Buffer.from('w') },
      ],
    })
    const packed = recompress(Buffer.from(batch), codecByName('gzip')!.id, -1, limits)
    for (const candidate of [batch, packed]) {
      const result = log.append(candidate, 'client', 0)
      expect(result.errorCode).toBe(ErrorCode.INVALID_RECORD)
      // All of them: librdkafka reports to the senders of the other records that theirs were not at
      // fault.
      expect(result.recordErrors?.map(({ batchIndex }) => batchIndex)).toEqual([1, 3])
    }
    expect(log.append(batchOf(['fine']), 'client', 0).errorCode).toBe(ErrorCode.NONE)
  })

  it('invalid compressed data; without validation, only where the records must be read', async () => {
    const packed = recompress(batchOf(['a'.repeat(100)]), codecByName('lz4')!.id, 9, limits)
    packed[packed.length - 20] = 0
    packed[packed.length - 19] = 0
    packed[65] = 0
    stampCrc(packed)
    const codeOf = async (validatesCompressed: boolean, overrides = {}) => {
      const env = testEnv(new MemoryDisk())
      const context = makeContext(env, { validatesCompressed })
      const log = await openLog(env, { context, overrides })
      return log.append(Buffer.from(packed), 'client', 0).errorCode
    }
    expect(await codeOf(true)).toBe(ErrorCode.INVALID_RECORD)
    expect(await codeOf(false, { 'cleanup.policy': 'compact' })).toBe(ErrorCode.INVALID_RECORD)
    expect(await codeOf(false, { 'compression.type': 'gzip' })).toBe(ErrorCode.INVALID_RECORD)
    expect(await codeOf(false)).toBe(ErrorCode.NONE)
  })

  it('a batch that decompresses to more than the limit, and names its keys', async () => {
    const env = testEnv(new MemoryDisk())
    const context = makeContext(env, { decompression: { maxBytes: 5_000, maxRatio: 1_000 } })
    const log = await openLog(env, { context })
    for (const codec of CODEC_IDS) {
      const packed = recompress(batchOf(['a'.repeat(5_000)]), codec, 1, limits)
      expect(log.append(packed, 'client', 0).message).toMatch(
        /more than 5000 bytes after decompression \(ottla.decompression.max.bytes/,
      )
    }
  })

  it('a timestamp outside the limits behind a record without one, or behind a header that hides it', async () => {
    const log = await memoryLog({ overrides: { 'message.timestamp.before.max.ms': '1000' } })
    const early = log.append(batchAt([NOW_MS, -1, NOW_MS - 1_001]), 'client', 0)
    expect(early.recordErrors?.map(({ batchIndex }) => batchIndex)).toEqual([2])
    expect(log.append(batchAt([NOW_MS, -1]), 'client', 0).errorCode).toBe(ErrorCode.NONE)
    const ordinary = await memoryLog()
    for (const codec of CODEC_IDS) {
      const late = recompress(batchAt([NOW_MS, NOW_MS + 7_200_000]), codec, 1, limits)
      stampMaxTimestamp(late, NOW_MS)
      stampCrc(late)
      expect(ordinary.append(late, 'client', 0).errorCode).toBe(ErrorCode.INVALID_TIMESTAMP)
    }
  })

  it('a record that is too large after decompression', async () => {
    const log = await memoryLog({ overrides: { 'max.decompressed.message.bytes': '1000' } })
    const batch = batchOf(['small', 'a'.repeat(1_000)])
    const result = log.append(recompress(batch, 1, -1, limits), 'client', 0)
    expect(result.errorCode).toBe(ErrorCode.INVALID_RECORD)
    expect(result.recordErrors?.map(({ batchIndex }) => batchIndex)).toEqual([1])
    const several = recompress(batchOf(Array(10).fill('a'.repeat(900))), 1, -1, limits)
    expect(log.append(several, 'client', 0).errorCode).toBe(ErrorCode.NONE)
    // Uncompressed records are limited by max.message.bytes only.
    expect(log.append(batch, 'client', 0).errorCode).toBe(ErrorCode.NONE)
  })

  it('timestamps outside the limits, and names the records', async () => {
    const overrides = {
      'message.timestamp.before.max.ms': '1000',
      'message.timestamp.after.max.ms': '500',
    }
    const log = await memoryLog({ overrides })
    for (const wrong of [NOW_MS - 1_001, NOW_MS + 501]) {
      const result = log.append(batchAt([NOW_MS, NOW_MS - 10, wrong, NOW_MS, wrong]), 'client', 0)
      expect(result.errorCode).toBe(ErrorCode.INVALID_TIMESTAMP)
      expect(result.recordErrors?.map(({ batchIndex }) => batchIndex)).toEqual([2, 4])
    }
    // The first timestamp is the base of the batch. A later record that is too old is only found by
    // decompression.
    const packed = recompress(batchAt([NOW_MS, NOW_MS - 1_001, NOW_MS]), 1, -1, limits)
    const result = log.append(packed, 'client', 0)
    expect(result.errorCode).toBe(ErrorCode.INVALID_TIMESTAMP)
    expect(result.recordErrors?.[0]?.batchIndex).toBe(1)
    const fine = log.append(batchAt([NOW_MS - 1_000, NOW_MS + 500]), 'client', 0)
    expect(fine.errorCode).toBe(ErrorCode.NONE)
  })

  it('everything after it was closed', async () => {
    const log = await memoryLog()
    await log.close()
    expect(log.append(one(), 'client', 0).errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  })
})

describe('append changes', () => {
  it('timestamps with LogAppendTime, even if they are outside the limits', async () => {
    const log = await memoryLog({ overrides: { 'message.timestamp.type': 'LogAppendTime' } })
    const result = log.append(batchOf(['a'], { timestampMs: 5 }), 'client', 0)
    expect(result).toMatchObject({ errorCode: ErrorCode.NONE, logAppendTimeMs: NOW_MS })
    await log.flush()
    const [batch] = await readAll(log)
    expect(isLogAppendTime(batch!.bytes, 0)).toBe(true)
    expect(maxTimestampOf(batch!.bytes, 0)).toBe(NOW_MS)
  })

  // Sarama 1.43 sends -1.
  it.each(CODEC_IDS.flatMap((codec) => [[codec, -1] as const, [codec, 0] as const]))(
    'nothing but the header of a batch of codec %i whose maximum timestamp is %i',
    async (codec, maxTimestampMs) => {
      const log = await memoryLog()
      const packed = recompress(batchAt([NOW_MS - 5, NOW_MS, NOW_MS - 1]), codec, 1, limits)
      stampMaxTimestamp(packed, maxTimestampMs)
      stampCrc(packed)
      log.append(Buffer.from(packed), 'client', 0)
      await log.flush()
      const [stored] = await readAll(log)
      expect(maxTimestampOf(stored!.bytes, 0)).toBe(NOW_MS)
      expect(stored!.bytes.subarray(61)).toEqual(packed.subarray(61))
      expect(await log.lookups.offsetForTimestamp(NOW_MS - 1, 3)).toMatchObject({ offset: 1 })
    },
  )

  it('a wrong maximum timestamp in the header', async () => {
    const log = await memoryLog()
    const batch = batchOf(['a'], { timestampMs: NOW_MS - 10 })
    stampMaxTimestamp(batch, NOW_MS - 500)
    stampCrc(batch)
    log.append(batch, 'client', 0)
    await log.flush()
    const [stored] = await readAll(log)
    expect(maxTimestampOf(stored!.bytes, 0)).toBe(NOW_MS - 10)
    expect(await log.lookups.offsetForTimestamp(NOW_MS - 10, 1)).toMatchObject({ offset: 0 })
  })

  it.each(['gzip', 'snappy', 'lz4', 'zstd', 'uncompressed'])(
    'the codec if compression.type is %s',
    async (name) => {
      const log = await memoryLog({ overrides: { 'compression.type': name } })
      const values = Array.from({ length: 50 }, (_, i) => `value ${i}`)
      const plain = batchOf(values)
      const gzipped = recompress(batchOf(values), 1, -1, limits)
      for (const batch of [plain, gzipped]) {
        expect(log.append(batch, 'client', 0).errorCode).toBe(ErrorCode.NONE)
      }
      await log.flush()
      const stored = batchesIn((await log.read(0, 1 << 20, 100, true)).chunks)
      expect(stored).toHaveLength(2)
      for (const { bytes } of stored) {
        expect(codecOf(bytes, 0)).toBe(codecByName(name)?.id ?? 0)
        const cursor = recordsOf(bytes, 0, limits)
        for (const value of values) {
          expect(cursor.next()).toBe(true)
          expect(cursor.value()?.toString()).toBe(value)
        }
      }
    },
  )
})

describe('append of batches from this broker or a leader', () => {
  it('accepts control batches and batches of any size from coordinators', async () => {
    const log = await memoryLog({ overrides: { 'max.message.bytes': '100' } })
    const control = batchOf(['a'.repeat(500)], { control: true })
    expect(log.append(control, 'coordinator', 3).errorCode).toBe(ErrorCode.NONE)
  })

  it('keeps offsets and epochs of the leader, and requires them to be in order', async () => {
    const log = await memoryLog()
    const at = (baseOffset: number, leaderEpoch: number) =>
      batchOf(['a', 'b'], { baseOffset, leaderEpoch })
    expect(log.append(at(10, 4), 'replication', -1)).toMatchObject({
      baseOffset: 10,
      lastOffset: 11,
    })
    expect(log.append(at(12, 4), 'replication', -1).errorCode).toBe(ErrorCode.NONE)
    expect(log.append(at(13, 4), 'replication', -1).errorCode).toBe(ErrorCode.CORRUPT_MESSAGE)
    expect(log.append(at(14, 3), 'replication', -1).errorCode).toBe(ErrorCode.CORRUPT_MESSAGE)
    expect(log.append(at(14, 6), 'replication', -1).errorCode).toBe(ErrorCode.NONE)
    expect(log.logEndOffset).toBe(16)
    expect(log.endOffsetForEpoch(4)).toEqual({ epoch: 4, endOffset: 14 })
  })
})
