import { readFileSync } from 'node:fs'
import { crc32, gzipSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import {
  baseTimestampOf,
  codecOf,
  maxTimestampOf,
  recordCountOf,
} from '../../../src/records/batch.ts'
import { buildBatch } from '../../../src/records/build.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../src/records/codecs/codec.ts'
import { codecById, codecByName } from '../../../src/records/codecs/codecs.ts'
import { recompress, recordsOf } from '../../../src/records/decompress.ts'
import { batchOfMessages } from '../../../src/records/message-set.ts'
import {
  type MessageSetOptions,
  MessageSetWriter,
} from '../../../src/records/message-set-writer.ts'
import { damageOf } from '../../../src/records/validate.ts'

interface Sample {
  readonly magic: 0 | 1
  readonly codec: string
  readonly set: string
}

const limits = DEFAULT_DECOMPRESSION_LIMITS
const rules = { maxBatchBytes: 1_048_588, limits, gzipLevel: -1 }

// Written by compat-tests/capture/message-sets.py, which determines the format of the file.
const samples = JSON.parse(
  readFileSync(new URL('../../golden/stored/message-sets.json', import.meta.url), 'utf8'),
) as Sample[]
const sampleOf = (magic: number, codec: string) =>
  Buffer.from(samples.find((one) => one.magic === magic && one.codec === codec)!.set, 'hex')

/** The records that the program put into each set. */
const FIRST_MS = 1_500_000_000_000
const sampled = [
  { key: 'k0', value: 'zero', timestampMs: FIRST_MS },
  { key: null, value: 'one'.repeat(40), timestampMs: FIRST_MS + 5 },
  { key: 'k2', value: null, timestampMs: FIRST_MS + 3 },
  { key: '', value: '', timestampMs: FIRST_MS + 4 },
]
const withoutTimes = sampled.map((record) => ({ ...record, timestampMs: -1 }))

function recordsIn(batch: Buffer) {
  const cursor = recordsOf(batch, 0, limits)
  const found = []
  while (cursor.next()) {
    found.push({
      key: cursor.key()?.toString() ?? null,
      value: cursor.value()?.toString() ?? null,
      timestampMs: baseTimestampOf(batch, 0) + cursor.timestampDelta,
    })
  }
  expect(cursor.defect).toBeUndefined()
  return found
}

function converted(set: Buffer): Buffer {
  const batch = batchOfMessages(set, rules)
  if ('errorCode' in batch) throw new Error(batch.message)
  return batch
}

interface Fields {
  readonly magic?: number
  readonly attributes?: number
  readonly timestampMs?: number
  readonly key?: Buffer | null
  readonly value?: Buffer | null
  readonly crc?: number
  readonly offset?: number
}

/** Builds a message from the description of the format, independently of the code under test. */
function message(fields: Fields = {}): Buffer {
  const { magic = 1, attributes = 0, timestampMs = 5, key = null, offset = 0 } = fields
  const value = fields.value === undefined ? Buffer.from('v') : fields.value
  const time = Buffer.alloc(magic === 1 ? 8 : 0)
  if (magic === 1) time.writeBigInt64BE(BigInt(timestampMs))
  const body = Buffer.concat([Buffer.from([magic, attributes]), time, sized(key), sized(value)])
  const head = Buffer.alloc(16)
  head.writeBigInt64BE(BigInt(offset))
  head.writeInt32BE(4 + body.length, 8)
  head.writeUInt32BE(fields.crc ?? crc32(body), 12)
  return Buffer.concat([head, body])
}

function sized(bytes: Buffer | null): Buffer {
  const length = Buffer.alloc(4)
  length.writeInt32BE(bytes === null ? -1 : bytes.length)
  return Buffer.concat([length, bytes ?? Buffer.alloc(0)])
}

function wrapper(inner: readonly Buffer[], fields: Fields = {}): Buffer {
  return message({ attributes: 1, value: gzipSync(Buffer.concat(inner)), ...fields })
}

function codeOf(set: Buffer, maxBatchBytes = rules.maxBatchBytes): ErrorCode | 'accepted' {
  const result = batchOfMessages(set, { ...rules, maxBatchBytes })
  return 'errorCode' in result ? result.errorCode : 'accepted'
}

describe('messages of an old producer become a batch', () => {
  it.each(samples)('magic $magic, $codec, of kafka-python', ({ magic, codec, set }) => {
    const batch = converted(Buffer.from(set, 'hex'))
    expect(damageOf(batch)).toBeUndefined()
    expect(recordCountOf(batch, 0)).toBe(4)
    expect(codecOf(batch, 0)).toBe(codecByName(codec)?.id ?? 0)
    expect(maxTimestampOf(batch, 0)).toBe(magic === 0 ? -1 : FIRST_MS + 5)
    expect(recordsIn(batch)).toEqual(magic === 0 ? withoutTimes : sampled)
  })

  it('renumbers offsets, whatever the messages contain', () => {
    const inner = [message({ offset: 7 }), message({ offset: 7 }), message({ offset: 3 })]
    expect(recordsIn(converted(Buffer.concat(inner)))).toHaveLength(3)
    expect(recordsIn(converted(wrapper(inner, { offset: 100 })))).toHaveLength(3)
  })

  it('accepts sets that mix the two formats', () => {
    const set = Buffer.concat([message({ magic: 0 }), message({ timestampMs: 9 })])
    expect(recordsIn(converted(set)).map(({ timestampMs }) => timestampMs)).toEqual([-1, 9])
  })
})

describe('hostile message sets', () => {
  const good = message()
  const bad = message({ crc: 1 })
  const altered = (bytes: Buffer, alter: (bytes: Buffer) => void) => {
    const copy = Buffer.from(bytes)
    alter(copy)
    return copy
  }
  const huge = message({ value: Buffer.alloc(20_000) })

  it.each<[string, Buffer, ErrorCode]>([
    ['nothing', Buffer.alloc(0), ErrorCode.INVALID_RECORD],
    ['a wrong checksum', bad, ErrorCode.CORRUPT_MESSAGE],
    ['a wrong checksum after a good one', Buffer.concat([good, bad]), ErrorCode.CORRUPT_MESSAGE],
    ['a wrong checksum inside', wrapper([good, bad]), ErrorCode.CORRUPT_MESSAGE],
    ['a wrapper with a wrong checksum', wrapper([good], { crc: 1 }), ErrorCode.CORRUPT_MESSAGE],
    ['an incomplete message', good.subarray(0, 20), ErrorCode.CORRUPT_MESSAGE],
    ['a few bytes', good.subarray(0, 3), ErrorCode.CORRUPT_MESSAGE],
    [
      'an incomplete message at the end',
      Buffer.concat([good, good.subarray(0, 9)]),
      ErrorCode.CORRUPT_MESSAGE,
    ],
    ['a size of -1', altered(good, (b) => b.writeInt32BE(-1, 8)), ErrorCode.CORRUPT_MESSAGE],
    [
      'the largest size',
      altered(good, (b) => b.writeInt32BE(0x7fffffff, 8)),
      ErrorCode.CORRUPT_MESSAGE,
    ],
    ['a key of length -2', altered(good, (b) => b.writeInt32BE(-2, 26)), ErrorCode.CORRUPT_MESSAGE],
    [
      'a key longer than its message',
      altered(good, (b) => b.writeInt32BE(0x7fffffff, 26)),
      ErrorCode.CORRUPT_MESSAGE,
    ],
    [
      'a value longer than its message',
      altered(good, (b) => b.writeInt32BE(99, 30)),
      ErrorCode.CORRUPT_MESSAGE,
    ],
    [
      'a value that ends before its message',
      altered(good, (b) => b.writeInt32BE(0, 30)),
      ErrorCode.CORRUPT_MESSAGE,
    ],
    ['magic 2', altered(good, (b) => b.writeInt8(2, 16)), ErrorCode.CORRUPT_MESSAGE],
    ['magic -1', altered(good, (b) => b.writeInt8(-1, 16)), ErrorCode.CORRUPT_MESSAGE],
    ['a wrapper in a wrapper', wrapper([wrapper([good])]), ErrorCode.INVALID_RECORD],
    ['two wrappers', Buffer.concat([wrapper([good]), wrapper([good])]), ErrorCode.INVALID_RECORD],
    [
      'a wrapper that follows a message',
      Buffer.concat([good, wrapper([good])]),
      ErrorCode.INVALID_RECORD,
    ],
    ['an empty wrapper', wrapper([]), ErrorCode.INVALID_RECORD],
    ['a wrapper without value', message({ attributes: 1, value: null }), ErrorCode.INVALID_RECORD],
    ['a wrapper without compression', message({ attributes: 1 }), ErrorCode.INVALID_RECORD],
    ['another magic inside', wrapper([message({ magic: 0 })]), ErrorCode.INVALID_RECORD],
    ['zstd', wrapper([good], { attributes: 4 }), ErrorCode.UNSUPPORTED_COMPRESSION_TYPE],
    ['LogAppendTime', message({ attributes: 8 }), ErrorCode.INVALID_TIMESTAMP],
    [
      'LogAppendTime in the attributes of a wrapper',
      wrapper([good], { attributes: 9 }),
      ErrorCode.INVALID_TIMESTAMP,
    ],
    [
      'a timestamp above 2^53',
      altered(message({ timestampMs: 0 }), (b) => {
        b.writeBigInt64BE(2n ** 60n, 18)
        b.writeUInt32BE(crc32(b.subarray(16)), 12)
      }),
      ErrorCode.INVALID_TIMESTAMP,
    ],
  ])('%s', (_what, set, code) => {
    expect(codeOf(set)).toBe(code)
  })

  it('a set that is too large is refused before all of it is checked', () => {
    expect(codeOf(Buffer.concat([huge, bad]), 10_000)).toBe(ErrorCode.MESSAGE_TOO_LARGE)
  })

  it('a decompression bomb is refused', () => {
    const bomb = message({ attributes: 1, value: gzipSync(Buffer.alloc(16 * 1024 * 1024)) })
    expect(codeOf(bomb, 20_000)).toBe(ErrorCode.INVALID_RECORD)
  })
})

describe('batches become messages for an old consumer', () => {
  const values = ['a', 'bb', 'ccc', 'dddd']
  const batch = buildBatch({
    baseOffset: 10,
    timestampMs: 1_000,
    records: values.map((value) => ({ key: null, value: Buffer.from(value) })),
  })

  function written(batches: readonly Buffer[], options: Partial<MessageSetOptions> = {}) {
    const all = { magic: 1, maxBytes: 1_000_000, fromOffset: 0, oversize: 'whole', limits } as const
    const set = new MessageSetWriter({ ...all, ...options })
    set.add(Buffer.concat(batches))
    const bytes = Buffer.concat(set.finish())
    expect(bytes.length).toBe(set.sizeBytes)
    return bytes
  }

  function offsetsIn(set: Buffer): number[] {
    const offsets: number[] = []
    for (let at = 0; at + 12 <= set.length; at += 12 + set.readInt32BE(at + 8)) {
      offsets.push(Number(set.readBigInt64BE(at)))
    }
    return offsets
  }

  it.each([0, 1] as const)('magic %i: the same bytes as kafka-python', (magic) => {
    const set = sampleOf(magic, 'none')
    expect(written([converted(set)], { magic })).toEqual(set)
  })

  it.each(['gzip', 'snappy', 'lz4', 'zstd'])('decompresses records of %s batches', (codec) => {
    const packed = recompress(batch, codecByName(codec)!.id, -1, limits)
    expect(codecById(codecOf(packed, 0))).toBeDefined()
    expect(written([packed])).toEqual(written([batch]))
  })

  it('keeps offsets, starts at the requested offset, and omits markers', () => {
    const marker = buildBatch({
      ...{ baseOffset: 14, control: true, timestampMs: 0, transactional: true, producerId: 1 },
      records: [{ key: Buffer.alloc(4), value: null }],
    })
    const later = buildBatch({
      ...{ baseOffset: 15, timestampMs: 0 },
      records: [{ key: null, value: null, headers: [{ key: 'h', value: null }] }],
    })
    const all = [batch, marker, later]
    expect(offsetsIn(written(all))).toEqual([10, 11, 12, 13, 15])
    expect(offsetsIn(written(all, { fromOffset: 12 }))).toEqual([12, 13, 15])
    expect(written([marker])).toHaveLength(0)
  })

  it('marks timestamps set by the broker', () => {
    const stamped = Buffer.from(batch)
    stamped.writeInt16BE(8, 21)
    stamped.writeBigInt64BE(77n, 35)
    const set = written([stamped])
    expect(set[17]).toBe(8)
    expect(set.readBigInt64BE(18)).toBe(77n)
    expect(written([stamped], { magic: 0 })[17]).toBe(0)
  })

  it('ends at the size limit', () => {
    const whole = written([batch])
    // Each message has 34 bytes plus its value, so the third one would end at 108.
    for (const maxBytes of [71, 107]) {
      expect(offsetsIn(written([batch], { maxBytes }))).toEqual([10, 11])
    }
    const small = { maxBytes: 20 }
    expect(written([batch], { ...small, oversize: 'cut' })).toEqual(whole.subarray(0, 20))
    expect(offsetsIn(written([batch], { ...small, oversize: 'whole' }))).toEqual([10])
    expect(written([batch], { ...small, oversize: 'left out' })).toHaveLength(0)
  })

  it('never splits a message between chunks', () => {
    const many = buildBatch({
      ...{ baseOffset: 0, timestampMs: 0 },
      records: Array.from({ length: 300 }, (_, index) => ({
        key: null,
        value: Buffer.alloc(index * 7),
      })),
    })
    expect(offsetsIn(written([many]))).toEqual(Array.from({ length: 300 }, (_, index) => index))
    expect(recordsIn(converted(written([many])))).toEqual(recordsIn(many))
  })

  it('data that cannot be decompressed is reported as corrupt', () => {
    const packed = recompress(batch, 1, -1, limits)
    packed[61] = packed[61]! ^ 255
    expect(() => written([packed])).toThrow(KafkaError)
  })
})
