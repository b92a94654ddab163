import { type ApiName, type ClientCodec, clientCodecs, type RequestDrafts } from '#protocol'
import { buildBatch } from '../src/records/build.ts'
import { framedRequest } from '../src/wire/request-frame.ts'

export const correlationIdAt = 8

/** Returns a batch of equal records without keys, as a client sends it. */
export function recordBatch(recordCount: number, valueBytes: number): Buffer {
  const value = Buffer.alloc(valueBytes, 'abcdefghijklmnopqrstuvwxyz0123456789')
  const records = Array.from({ length: recordCount }, () => ({ key: null, value }))
  return buildBatch({ records, timestampMs: Date.now() })
}

/**
 * Returns a request in a version before the flexible ones: high enough for the same code paths as
 * current clients, low enough for topic names instead of ids.
 */
function frame<Name extends ApiName>(
  name: Name,
  version: number,
  request: RequestDrafts[Name],
): Buffer {
  const { apiKey, writeRequest }: ClientCodec<Name> = clientCodecs[name]
  const header = { requestApiKey: apiKey, requestApiVersion: version, correlationId: 0 }
  const chunks = framedRequest({ ...header, clientId: 'ottla-bench' }, false, (writer) =>
    writeRequest(writer, request, version),
  )
  return Buffer.concat(chunks)
}

export function produceFrame(
  topic: string,
  partition: number,
  batch: Buffer,
  acks: number,
): Buffer {
  return frame('Produce', 7, {
    transactionalId: null,
    acks,
    timeoutMs: 30_000,
    topicData: [{ name: topic, partitionData: [{ index: partition, records: batch }] }],
  })
}

export interface FetchShape {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly maxBytes: number
  readonly minBytes: number
  readonly maxWaitMs: number
}

export function fetchFrame(shape: FetchShape): Buffer {
  return frame('Fetch', 11, {
    maxWaitMs: shape.maxWaitMs,
    minBytes: shape.minBytes,
    maxBytes: Math.max(shape.maxBytes, 1),
    sessionId: 0,
    sessionEpoch: -1,
    topics: [
      {
        topic: shape.topic,
        partitions: [
          {
            partition: shape.partition,
            currentLeaderEpoch: -1,
            fetchOffset: shape.offset,
            partitionMaxBytes: shape.maxBytes,
          },
        ],
      },
    ],
  })
}

export function metadataFrame(topic: string): Buffer {
  return frame('Metadata', 8, { topics: [{ name: topic }] })
}

export function apiVersionsFrame(): Buffer {
  return frame('ApiVersions', 2, {})
}

export function createTopicFrame(topic: string, partitions: number): Buffer {
  const topics = [
    { name: topic, numPartitions: partitions, replicationFactor: 1, assignments: [], configs: [] },
  ]
  return frame('CreateTopics', 4, { topics, timeoutMs: 30_000 })
}

/**
 * Returns the size of the records in a Fetch v11 response with one partition, and the offset after
 * them, or -1 if there are none.
 */
export function fetchedRecords(
  response: Buffer,
  topicBytes: number,
): { nextOffset: number; recordBytes: number } {
  // length 4, correlation 4, throttle 4, error 2, session 4, topics 4, name 2 + n, partitions 4,
  // index 4, error 2, high watermark 8, last stable 8, log start 8, aborted 4 (null), preferred
  // replica 4, record bytes 4
  const errorAt = 4 + 4 + 4 + 2 + 4 + 4 + 2 + topicBytes + 4 + 4
  const errorCode = response.readInt16BE(errorAt)
  if (errorCode !== 0) throw new Error(`fetch answered error ${errorCode}`)
  const lengthAt = errorAt + 2 + 8 + 8 + 8 + 4 + 4
  const recordBytes = response.readInt32BE(lengthAt)
  let position = lengthAt + 4
  const end = position + Math.max(recordBytes, 0)
  let nextOffset = -1
  while (position + 61 <= end) {
    nextOffset = Number(response.readBigInt64BE(position)) + response.readInt32BE(position + 23) + 1
    position += 12 + response.readInt32BE(position + 8)
  }
  return { nextOffset, recordBytes: Math.max(recordBytes, 0) }
}

export function errorOfProduceResponse(response: Buffer, topicBytes: number): number {
  return response.readInt16BE(4 + 4 + 4 + 2 + topicBytes + 4 + 4)
}

export function baseOffsetOfProduceResponse(response: Buffer, topicBytes: number): number {
  return Number(response.readBigInt64BE(4 + 4 + 4 + 2 + topicBytes + 4 + 4 + 2))
}
