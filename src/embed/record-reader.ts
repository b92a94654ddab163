import { ErrorCode, errorCodeOf, inMemory, KafkaError, ZERO_UUID } from '#protocol'
import { bigBuffers } from '../base/big-buffers.ts'
import { decompressionLimits } from '../broker/api/decompression-limits.ts'
import { fetch } from '../broker/api/handlers/fetch.ts'
import type { BrokerContext, RequestContext } from '../broker/api/request-context.ts'
import { AbortedRanges } from '../records/aborted-ranges.ts'
import { baseOffsetOf, lastOffsetOf, recordTimestampOf, sizeOf } from '../records/batch.ts'
import { recordsOrDefect } from '../records/decompress.ts'
import { ANONYMOUS } from '../security/principal.ts'
import type { ReadOptions, StoredRecord } from './contract.ts'

const DEFAULT_LIMIT = 10_000
const FETCH_VERSION = 12
const FETCH_BYTES = 4 * 1024 * 1024
const CONSUMER = -1
const NOT_CHECKED = -1

interface AbortedTransaction {
  readonly producerId?: number | undefined
  readonly firstOffset?: number | undefined
}

interface PartitionReadOptions {
  readonly isolationLevel?: ReadOptions['isolationLevel']
  readonly limit: number
  readonly startOffset?: number
}

/** Reads topics as a consumer does, through the Fetch handler, and decodes the records. */
export class RecordReader {
  readonly #broker: BrokerContext
  readonly #call: RequestContext

  constructor(broker: BrokerContext, advertised: { readonly host: string; readonly port: number }) {
    this.#broker = broker
    this.#call = {
      apiVersion: FETCH_VERSION,
      clientId: 'ottla',
      caller: {
        sendsFiles: false,
        connectionId: -1,
        remoteAddress: 'in process',
        listenerName: 'PLAINTEXT',
        principal: ANONYMOUS,
        sasl: undefined,
        closeBehindResponse: () => {},
        advertised,
        closed: false,
        onClose: () => () => {},
      },
      broker,
    }
  }

  /** Throws `KafkaError` with UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist. */
  async read(topic: string, options: ReadOptions = {}): Promise<StoredRecord[]> {
    const { limit = DEFAULT_LIMIT } = options
    const image = this.#broker.metadata.current.topicsByName.get(topic)
    if (image === undefined) {
      throw refusal(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `there is no topic ${topic}`)
    }
    const wanted =
      options.partition === undefined ? [...image.partitions.keys()] : [options.partition]
    const records: StoredRecord[] = []
    for (const partition of wanted) {
      await this.#readPartition(topic, partition, { ...options, limit }, records)
    }
    return records
  }

  /**
   * Reports whether a consumer at this offset would receive a record. Transaction markers occupy
   * offsets, but are not records.
   */
  async hasRecordFrom(topic: string, partition: number, offset: number): Promise<boolean> {
    const found: StoredRecord[] = []
    const options = { isolationLevel: 'read_committed', limit: 1, startOffset: offset } as const
    await this.#readPartition(topic, partition, options, found)
    return found.length > 0
  }

  /** Returns the last stable offset of each partition. */
  endOffsets(topic: string): number[] {
    const partitions = this.#broker.metadata.current.topicsByName.get(topic)?.partitions ?? []
    return partitions.map(
      (_, index) => this.#broker.replicas.leaderOf(topic, index).lastStableOffset,
    )
  }

  async #readPartition(
    topic: string,
    index: number,
    { isolationLevel, limit, startOffset = 0 }: PartitionReadOptions,
    records: StoredRecord[],
  ): Promise<void> {
    const readCommitted = isolationLevel === 'read_committed'
    const partition = this.#broker.replicas.leaderOf(topic, index)
    const end = partition.readableUpTo(readCommitted)
    let offset = Math.max(startOffset, partition.log.logStartOffset)
    while (offset < end && records.length < limit) {
      const { chunks, aborted } = await this.#fetch(topic, index, offset, readCommitted)
      const bytes = Buffer.concat(chunks)
      bigBuffers.releaseAll(chunks)
      if (bytes.length === 0) return
      const skip = new AbortedRanges(aborted)
      for (let at = 0; at < bytes.length; at += sizeOf(bytes, at)) {
        const batchStart = offset
        offset = lastOffsetOf(bytes, at) + 1
        if (skip.leavesOut(bytes, at)) continue
        for (const record of this.#recordsOf(topic, index, bytes, at)) {
          if (record.offset >= batchStart && records.length < limit) records.push(record)
        }
      }
    }
  }

  async #fetch(
    topic: string,
    partition: number,
    fetchOffset: number,
    readCommitted: boolean,
  ): Promise<{ chunks: readonly Buffer[]; aborted: readonly AbortedTransaction[] }> {
    const response = await fetch(this.#call, {
      clusterId: null,
      replicaId: CONSUMER,
      replicaState: { replicaId: CONSUMER, replicaEpoch: NOT_CHECKED },
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: FETCH_BYTES,
      isolationLevel: readCommitted ? 1 : 0,
      sessionId: 0,
      sessionEpoch: -1,
      topics: [
        {
          topic,
          topicId: ZERO_UUID,
          partitions: [
            {
              partition,
              currentLeaderEpoch: NOT_CHECKED,
              fetchOffset,
              lastFetchedEpoch: NOT_CHECKED,
              logStartOffset: NOT_CHECKED,
              partitionMaxBytes: FETCH_BYTES,
              replicaDirectoryId: ZERO_UUID,
              highWatermark: NOT_CHECKED,
            },
          ],
        },
      ],
      forgottenTopicsData: [],
      rackId: '',
    })
    const fetched = typeof response === 'symbol' ? undefined : response.responses[0]?.partitions[0]
    if (fetched === undefined) throw refusal(ErrorCode.UNKNOWN_SERVER_ERROR)
    if (fetched.errorCode !== ErrorCode.NONE) throw refusal(errorCodeOf(fetched.errorCode))
    return {
      chunks: (fetched.records ?? []).map(inMemory),
      aborted: fetched.abortedTransactions ?? [],
    }
  }

  *#recordsOf(
    topic: string,
    partition: number,
    bytes: Buffer,
    at: number,
  ): Generator<StoredRecord> {
    const cursor = recordsOrDefect(bytes, at, decompressionLimits(this.#broker.config))
    const baseOffset = baseOffsetOf(bytes, at)
    while (cursor.next()) {
      yield new DecodedRecord({
        topic,
        partition,
        offset: baseOffset + cursor.offsetDelta,
        timestamp: recordTimestampOf(bytes, at, cursor.timestampDelta),
        key: cursor.key(),
        value: cursor.value(),
        headers: cursor.headers(),
      })
    }
    if (cursor.defect === undefined) return
    const batch = `the batch at offset ${baseOffset} of ${topic}-${partition}`
    throw refusal(ErrorCode.INVALID_RECORD, `${batch} cannot be read (${cursor.defect})`)
  }
}

type Fields = Omit<StoredRecord, 'text' | 'json'>

class DecodedRecord implements StoredRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: StoredRecord['headers']

  constructor(fields: Fields) {
    this.topic = fields.topic
    this.partition = fields.partition
    this.offset = fields.offset
    this.timestamp = fields.timestamp
    this.key = fields.key
    this.value = fields.value
    this.headers = fields.headers
  }

  text(): string | null {
    return this.value === null ? null : this.value.toString('utf8')
  }

  json(): unknown {
    return JSON.parse(this.text() ?? 'null')
  }
}

/**
 * Adds a stack trace, which `KafkaError` lacks by default, to show the line of the test that made
 * the call.
 */
function refusal(code: ErrorCode, detail?: string): KafkaError {
  const error = new KafkaError(code, detail)
  Error.captureStackTrace(error, refusal)
  return error
}
