import { describe, expect, it } from 'vitest'
import {
  readFetchResponse,
  readListOffsetsResponse,
  readMetadataResponse,
  Writer,
  writeDescribeConfigsResponse,
  writeFetchRequest,
  writeFetchResponse,
  writeListGroupsRequest,
  writeListOffsetsResponse,
  writeMetadataRequest,
  writeMetadataResponse,
  writeProduceResponse,
} from '#protocol'

function written(write: (writer: Writer) => void): Buffer {
  const writer = new Writer()
  write(writer)
  return Buffer.concat(writer.finish())
}

describe('a writer', () => {
  it('reserves space at the start of the first chunk', () => {
    const writer = new Writer(4)
    writer.int32(7)
    const size = writer.sizeBytes
    const [first] = writer.finish()
    first!.writeInt32BE(size - 4, 0)
    expect(first!.toString('hex')).toBe('0000000400000007')
  })

  it('writes repeated values identically', () => {
    const configs = Array.from({ length: 40 }, (_, index) => ({
      name: `key-${index}`,
      value: 'ä'.repeat(index),
      readOnly: false,
      isSensitive: false,
      documentation: 'A sentence.',
    }))
    const respond = (configsOf: (topic: number) => typeof configs) => ({
      throttleTimeMs: 0,
      results: Array.from({ length: 200 }, (_, topic) => ({
        errorCode: 0,
        errorMessage: null,
        resourceType: 2,
        resourceName: `topic-${topic}`,
        configs: configsOf(topic),
      })),
    })
    for (const version of [0, 4]) {
      const bytesOf = (configsOf: (topic: number) => typeof configs) =>
        written((writer) => writeDescribeConfigsResponse(writer, respond(configsOf), version))
      const once = bytesOf(() => configs)
      const each = bytesOf(() => configs.map((config) => ({ ...config })))
      const mostOnce = bytesOf((topic) =>
        configs.map((config, index) => (index % 7 === topic % 9 ? { ...config } : config)),
      )
      expect(once.equals(each)).toBe(true)
      expect(mostOnce.equals(each)).toBe(true)
    }
  })

  it('grows as necessary', () => {
    const writer = new Writer()
    for (let value = 0; value < 50_000; value++) writer.int32(value)
    const bytes = Buffer.concat(writer.finish())
    expect(bytes.length).toBe(200_000)
    const wrong = Array.from({ length: 50_000 }, (_, value) => bytes.readInt32BE(4 * value) - value)
    expect(wrong.filter((difference) => difference !== 0)).toEqual([])
  })

  it('returns chunks that use no more memory than they contain', () => {
    const writer = new Writer()
    // More than Node would take from its pool, which holds 64 KiB.
    for (let value = 0; value < 10_000; value++) writer.int32(value)
    const [bytes] = writer.finish()
    expect(bytes!.buffer.byteLength).toBe(40_000)
  })

  it('keeps large chunks, copies small ones, and preserves their order', () => {
    const big = Buffer.alloc(10_000, 1)
    const other = Buffer.alloc(20_000, 2)
    const small = Buffer.alloc(10, 3)
    const writer = new Writer(4)
    writer.chunk(big)
    writer.chunk(other)
    writer.int8(9)
    writer.chunk(small)
    writer.chunk(big)
    expect(writer.sizeBytes).toBe(4 + 10_000 + 20_000 + 1 + 10 + 10_000)
    const pieces = writer.finish()
    expect(pieces.map((piece) => piece.length)).toEqual([4, 10_000, 20_000, 11, 10_000])
    expect(pieces[1]).toBe(big)
    expect(pieces[2]).toBe(other)
    small.fill(0)
    expect(pieces[3]).toEqual(Buffer.concat([Buffer.from([9]), Buffer.alloc(10, 3)]))
  })

  it('is independent of others', () => {
    const [one, two] = [new Writer(), new Writer()]
    one.int32(1)
    two.int32(2)
    one.int32(3)
    const first = one.finish()
    const three = new Writer()
    three.int32(5)
    two.int32(4)
    expect(Buffer.concat(first).toString('hex')).toBe('0000000100000003')
    expect(Buffer.concat(two.finish()).toString('hex')).toBe('0000000200000004')
    expect(Buffer.concat(three.finish()).toString('hex')).toBe('00000005')
  })

  it('does no harm if it is used after its end', () => {
    const over = new Writer()
    over.int32(1)
    const pieces = over.finish()
    const next = new Writer()
    next.int32(2)
    over.int32(3)
    expect(Buffer.concat(pieces).toString('hex')).toBe('00000001')
    expect(Buffer.concat(next.finish()).toString('hex')).toBe('00000002')
  })

  it('can be abandoned', () => {
    const broken = new Writer()
    expect(() => broken.int8(1000)).toThrow(RangeError)
    expect(written((writer) => writer.int8(1)).toString('hex')).toBe('01')
  })
})

describe('fields that are not set', () => {
  it('get their defaults', () => {
    const partition = { partitionIndex: 0, errorCode: 0, highWatermark: 8, records: null }
    const bytes = written((writer) =>
      writeFetchResponse(
        writer,
        { responses: [{ topic: 't', partitions: [{ ...partition, abortedTransactions: null }] }] },
        12,
      ),
    )
    expect(readFetchResponse(bytes, 0, bytes.length, 12).responses[0]?.partitions[0]).toEqual({
      ...partition,
      epochIds: [],
      idleBelow: 0,
      deletion: { epoch: -1, id: 0, endOffset: 0 },
      lastStableOffset: -1,
      logStartOffset: -1,
      divergingEpoch: { epoch: -1, endOffset: -1 },
      currentLeader: { leaderId: -1, leaderEpoch: -1 },
      snapshotId: { endOffset: -1, epoch: -1 },
      cleanedOffset: -1,
      compaction: {
        branchId: 0,
        cleanedOffset: 0,
        droppedOffset: 0,
        requiredEpoch: -1,
        requiredEpochId: 0,
        requiredOffset: -1,
      },
      copyReason: 0,
      sharedEndOffset: -1,
      abortedTransactions: null,
      preferredReadReplica: -1,
    })
  })
})

describe('fields that a version does not have', () => {
  const request = { maxWaitMs: 0, minBytes: 0, topics: [] }

  it('are dropped if they are ignorable', () => {
    const without = written((writer) => writeFetchRequest(writer, request, 3))
    const withSession = { ...request, sessionId: 9, rackId: 'a' }
    expect(written((writer) => writeFetchRequest(writer, withSession, 3))).toEqual(without)
  })

  it('cause an error if they are not ignorable, unless they have their default', () => {
    const filtered = { statesFilter: ['Stable'] }
    expect(() => written((writer) => writeListGroupsRequest(writer, filtered, 3))).toThrow(
      'ListGroupsRequest.statesFilter cannot be expressed in version 3',
    )
    expect(() =>
      written((writer) => writeListGroupsRequest(writer, { statesFilter: [] }, 3)),
    ).not.toThrow()
  })

  it('cause an error inside arrays', () => {
    const partition = { partition: 0, fetchOffset: 0, partitionMaxBytes: 0, lastFetchedEpoch: 3 }
    const topics = [{ topic: 't', partitions: [partition] }]
    expect(() =>
      written((writer) => writeFetchRequest(writer, { ...request, topics }, 11)),
    ).toThrow('FetchRequest.lastFetchedEpoch cannot be expressed in version 11')
  })

  it('cause an error for a tagged struct', () => {
    const replicaState = { replicaId: 3 }
    expect(() =>
      written((writer) => writeFetchRequest(writer, { ...request, replicaState }, 14)),
    ).toThrow('FetchRequest.replicaState cannot be expressed in version 14')
  })

  it('cause an error for null', () => {
    expect(() => written((writer) => writeMetadataRequest(writer, { topics: null }, 0))).toThrow(
      'MetadataRequest.topics cannot be expressed in version 0',
    )
  })

  it('are omitted from a response', () => {
    const partition = { partitionIndex: 0, errorCode: 0, timestamp: 1, offset: 2, leaderEpoch: 3 }
    const response = { topics: [{ name: 't', partitions: [partition] }] }
    const bytes = written((writer) => writeListOffsetsResponse(writer, response, 2))
    const read = readListOffsetsResponse(bytes, 0, bytes.length, 2)
    expect(read.topics[0]?.partitions[0]).toMatchObject({ offset: 2, leaderEpoch: -1 })
  })

  it('cause an error for a version that does not exist', () => {
    const response = { responses: [] }
    expect(() => written((writer) => writeProduceResponse(writer, response, 14))).toThrow(
      RangeError,
    )
    expect(() => written((writer) => writeProduceResponse(writer, response, -1))).toThrow(
      RangeError,
    )
    expect(() => written((writer) => writeProduceResponse(writer, response, Number.NaN))).toThrow(
      RangeError,
    )
  })
})

describe('a large response', () => {
  it('is the same after writing and reading', () => {
    const partitions = Array.from({ length: 200 }, (_, partitionIndex) => ({
      errorCode: 0,
      partitionIndex,
      leaderId: 1,
      replicaNodes: [1, 2, 3],
      isrNodes: [1],
      offlineReplicas: [],
    }))
    const topics = Array.from({ length: 50 }, (_, index) => ({
      errorCode: 0,
      name: `a-topic-with-a-long-name-${'x'.repeat(index)}`,
      topicId: Buffer.alloc(16, index).toString('base64url'),
      partitions,
    }))
    const bytes = written((writer) =>
      writeMetadataResponse(writer, { brokers: [], clusterId: 'c', topics }, 12),
    )
    expect(bytes.length).toBeGreaterThan(200_000)
    expect(readMetadataResponse(bytes, 0, bytes.length, 12).topics).toMatchObject(topics)
  })
})
