import { describe, expect, it } from 'vitest'
import {
  ProtocolError,
  readApiVersionsRequest,
  readConsumerProtocolSubscription,
  readCreateTopicsRequest,
  readFetchRequest,
  readHeartbeatRequest,
  readListOffsetsRequest,
  readMetadataRequest,
  readOffsetFetchRequest,
  Writer,
  writeCreateTopicsRequest,
  writeOffsetFetchRequest,
} from '#protocol'

// Named after the rows of hostile inputs that the decoder answers: every one of them closes the
// connection.

type Read = (bytes: Buffer, start: number, end: number, version: number) => unknown

function reading(read: Read, text: string, version: number): () => unknown {
  const bytes = Buffer.from(text.replaceAll(' ', ''), 'hex')
  return () => read(bytes, 0, bytes.length, version)
}

describe('array counts', () => {
  it.each<[string, Read, string, number]>([
    ['too big for the bytes that follow', readMetadataRequest, '7fffffff 0001 61', 0],
    ['one more than there are elements', readMetadataRequest, '00000002 0001 61', 0],
    ['below -1', readMetadataRequest, 'fffffffe', 1],
    ['-2147483648', readMetadataRequest, '80000000', 1],
    ['of a compact array too big', readMetadataRequest, 'ffffffff0f 00 00 00 00', 9],
  ])('%s', (_, read, text, version) => {
    expect(reading(read, text, version)).toThrow(ProtocolError)
  })

  it('a count that fits into the bytes, but exceeds the elements that a request may have', () => {
    const count = 50_001
    const bytes = Buffer.alloc(4 + 2 * count)
    bytes.writeInt32BE(count, 0)
    expect(() => readMetadataRequest(bytes, 0, bytes.length, 0)).toThrow(/more elements/)
    bytes.writeInt32BE(50_000, 0)
    expect(readMetadataRequest(bytes, 0, bytes.length, 0).topics).toHaveLength(50_000)
  })

  it('too many elements spread over nested arrays', () => {
    // ListOffsets v1: replica id, then topics of two partitions each.
    const topics = 40_000
    const bytes = Buffer.alloc(4 + 4 + topics * (2 + 4 + 2 * 12))
    bytes.writeInt32BE(topics, 4)
    for (let topic = 0; topic < topics; topic++) bytes.writeInt32BE(2, 8 + topic * 30 + 2)
    expect(() => readListOffsetsRequest(bytes, 0, bytes.length, 1)).toThrow(/more elements/)
  })
})

describe('strings', () => {
  /** A list of names, and a null. */
  const withNames = (read: Read, count: number, length: number) => {
    const bytes = Buffer.alloc(4 + count * (2 + length) + 4, 0xff).fill(
      'x',
      0,
      4 + count * (2 + length),
    )
    bytes.writeInt32BE(count)
    for (let at = 0; at < count; at++) bytes.writeInt16BE(length, 4 + at * (2 + length))
    return () => read(bytes, 0, bytes.length, 0)
  }

  it.each<Read>([readMetadataRequest, readConsumerProtocolSubscription])(
    'too many and too long: %o',
    (read) => {
      expect(withNames(read, 50_000, 249)).not.toThrow()
      expect(withNames(read, 16, 32_767)).not.toThrow()
      expect(withNames(read, 17, 2_049)).toThrow('more than 16 names of over 2048 bytes')
      expect(withNames(read, 8_192, 2_048)).not.toThrow()
      expect(withNames(read, 8_193, 2_048)).toThrow('more than 16777216 bytes together')
    },
  )

  it('a name counts for each item below it', () => {
    const withPartitions = (groupId: string, name: string, count: number) => {
      const topics = [{ name, partitionIndexes: Array(count).fill(0) }]
      const writer = new Writer()
      writeOffsetFetchRequest(writer, { groups: [{ groupId, topics }] }, 8)
      const bytes = Buffer.concat(writer.finish())
      return () => readOffsetFetchRequest(bytes, 0, bytes.length, 8)
    }
    const long = 'x'.repeat(16_400)
    expect(withPartitions('g'.repeat(80), 't'.repeat(249), 49_998)).not.toThrow()
    expect(withPartitions('g', long, 15)).not.toThrow()
    expect(withPartitions('g', long, 16)).toThrow('more than 16 names')
    expect(withPartitions(long, 't', 16)).toThrow('more than 16 names')
    expect(withPartitions('g', 't'.repeat(2_000), 10_000)).toThrow('bytes together')
  })

  it('the values of configs are not names', () => {
    const configs = Array(200).fill({ name: 'n', value: 'x'.repeat(32_767) })
    const topics = [{ name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs }]
    const writer = new Writer()
    writeCreateTopicsRequest(writer, { topics, timeoutMs: 0 }, 0)
    const bytes = Buffer.concat(writer.finish())
    expect(readCreateTopicsRequest(bytes, 0, bytes.length, 0).topics).toEqual(topics)
  })
})

describe('null in a field that is not nullable', () => {
  it.each<[string, Read, string, number]>([
    ['a string', readHeartbeatRequest, 'ffff 00000000 0000', 0],
    ['a compact string', readHeartbeatRequest, '00 00000000 01 00 00', 4],
    ['a string of length -2', readHeartbeatRequest, '0000 00000000 0000 fffe', 3],
    ['an array', readCreateTopicsRequest, 'ffffffff 00000000', 0],
    ['a compact array', readCreateTopicsRequest, '00 00000000 00 00', 5],
  ])('%s', (_, read, text, version) => {
    expect(reading(read, text, version)).toThrow(ProtocolError)
  })
})

describe('varints', () => {
  it.each<[string, string]>([
    ['six bytes', '808080808001'],
    ['over 32 bits', 'ffffffff1f'],
    ['without an end', 'ffffffff'],
    ['a length far behind the end', 'ffffff7f'],
    ['the longest length there is', 'ffffffff0f'],
  ])('%s', (_, length) => {
    expect(reading(readHeartbeatRequest, `${length} 61`, 4)).toThrow(ProtocolError)
  })

  it('more bytes than necessary are accepted, since the protocol allows them', () => {
    const read = reading(readHeartbeatRequest, '8280808000 61 00000001 01 00 00', 4)
    expect(read()).toMatchObject({ groupId: 'a', generationId: 1 })
  })
})

describe('tagged sections', () => {
  const unknownTags = Array.from({ length: 65 }, (_, tag) => `${(tag + 16).toString(16)}00`).join(
    '',
  )

  const heartbeat = '02 67 00000001 02 6d 00'

  it.each<[string, string]>([
    ['tags out of order', '02 05 00 04 00'],
    ['one tag twice', '02 04 00 04 00'],
    ['a size behind the end', '01 04 05 00'],
    ['more tags than bytes', 'ffffffff0f 00 00'],
    ['no section at all', ''],
    ['more than 64 tags', `41 ${unknownTags}`],
  ])('%s, in a message without known tags', (_, section) => {
    expect(reading(readHeartbeatRequest, heartbeat + section, 4)).toThrow(ProtocolError)
  })

  // Fetch v12 knows tag 0 of the request: the cluster id, a compact string.
  const fetch = 'ffffffff 00000000 00000000 00000000 00 00000000 ffffffff 01 01 01'

  it.each<[string, string]>([
    ['tags out of order', '02 05 00 00 02 02 63'],
    ['one tag twice', '02 00 02 02 63 00 02 02 63'],
    ['a size behind the end', '01 00 09 02 63'],
    ['a size smaller than the content', '01 00 01 02 63'],
    ['a size bigger than the content', '01 00 03 02 63 00'],
    ['content that reaches behind its size', '01 00 01 03 63 64'],
    ['more than 64 tags', `41 ${unknownTags}`],
  ])('%s, in a message with known tags', (_, section) => {
    expect(reading(readFetchRequest, `${fetch} ${section}`, 12)).toThrow(ProtocolError)
  })

  it('are accepted if they are valid', () => {
    const read = reading(readFetchRequest, `${fetch} 02 00 02 02 63 05 01 ff`, 12)
    expect(read()).toMatchObject({ clusterId: 'c' })
  })
})

describe('unknown tagged fields', () => {
  it('are ignored', () => {
    const read = reading(readApiVersionsRequest, '02 61 02 62 01 8080808001 02 0000', 3)
    expect(read()).toEqual(expect.objectContaining({ clientSoftwareName: 'a' }))
  })
})

describe('trailing bytes', () => {
  it('are ignored, since librdkafka sends some', () => {
    const read = reading(readHeartbeatRequest, '0001 67 00000001 0001 6d cafebabe', 0)
    expect(read()).toMatchObject({ groupId: 'g', memberId: 'm' })
  })
})
