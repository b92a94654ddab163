import { describe, expect, it } from 'vitest'
import {
  ProtocolError,
  readApiVersionsRequest,
  readCreateTopicsRequest,
  readFetchRequest,
  readHeartbeatRequest,
  readListOffsetsRequest,
  readMetadataRequest,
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
  const heartbeat = '02 67 00000001 02 6d 00'

  it.each<[string, string]>([
    ['tags out of order', '02 05 00 04 00'],
    ['one tag twice', '02 04 00 04 00'],
    ['a size behind the end', '01 04 05 00'],
    ['more tags than bytes', 'ffffffff0f 00 00'],
    ['no section at all', ''],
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
