import { ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../base/big-buffers.ts'
import { decompressionLimits } from '../../broker/api/decompression-limits.ts'
import { readWhole, type WholeLog } from '../../broker/tiered/reading/whole-log.ts'
import { AbortedRanges } from '../../records/aborted-ranges.ts'
import { baseOffsetOf, lastOffsetOf, recordTimestampOf, sizeOf } from '../../records/batch.ts'
import { recordsOrDefect } from '../../records/decompress.ts'
import type { ClusterView, Source } from '../cluster-view.ts'
import type { ReadOptions, StoredRecord } from '../contract.ts'
import { refusal } from '../refusal.ts'
import { NotYet } from '../until.ts'

const DEFAULT_LIMIT = 10_000
const READ_BYTES = 4 * 1024 * 1024

export type RecordFields = Omit<StoredRecord, 'text' | 'json'>

export interface ReadRecords<Record> {
  readonly records: Record[]
  /** The partitions that were left out, because their nodes are stopped. */
  readonly unavailable: readonly number[]
}

interface PartitionReadOptions {
  readonly isolationLevel?: ReadOptions['isolationLevel']
  readonly limit: number
  readonly startOffset?: number
}

/** Reads from the logs what a consumer would get, without a request that a fault could hit. */
export class RecordReader {
  readonly #view: ClusterView

  constructor(view: ClusterView) {
    this.#view = view
  }

  /** Throws `KafkaError` with UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist. */
  async read(name: string, options: ReadOptions): Promise<ReadRecords<RecordFields> | NotYet> {
    const { limit = DEFAULT_LIMIT, partition } = options
    const topic = this.#view.topic(name)
    const records: RecordFields[] = []
    const unavailable: number[] = []
    for (const index of partition === undefined ? topic.partitions.keys() : [partition]) {
      const source = this.#view.source(topic, index)
      if (source instanceof NotYet) return source
      if (source === undefined) unavailable.push(index)
      else if (!(await this.#readPartition(source, { ...options, limit }, records))) {
        return new NotYet(`${name}-${index} has changed while it was read`)
      }
    }
    return { records, unavailable }
  }

  /**
   * Reports whether a consumer at this offset may receive a record. Transaction markers occupy
   * offsets, but are not records.
   */
  async hasRecordFrom(source: Source, startOffset: number): Promise<boolean> {
    const found: RecordFields[] = []
    const options = { isolationLevel: 'read_committed', limit: 1, startOffset } as const
    return !(await this.#readPartition(source, options, found)) || found.length > 0
  }

  /** Resolves to false if the replica was closed or trimmed meanwhile. */
  async #readPartition(
    source: Source,
    { isolationLevel, limit, startOffset = 0 }: PartitionReadOptions,
    records: RecordFields[],
  ): Promise<boolean> {
    const { replica, endOffset } = source
    const { log } = replica
    const readCommitted = isolationLevel === 'read_committed'
    const end = readCommitted ? log.lastStableOffset(endOffset) : endOffset
    try {
      for (let offset = Math.max(startOffset, log.logStartOffset); offset < end; ) {
        if (records.length >= limit) break
        const { bytes, skip } = await readBatches(replica, offset, end, readCommitted)
        if (bytes.length === 0) break
        for (let at = 0; at < bytes.length && records.length < limit; at += sizeOf(bytes, at)) {
          const batchStart = offset
          offset = lastOffsetOf(bytes, at) + 1
          if (skip.leavesOut(bytes, at)) continue
          for (const record of this.#recordsOf(source, bytes, at)) {
            if (record.offset >= batchStart && records.length < limit) records.push(record)
          }
        }
      }
      return true
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      if (replica.closed || error.code === ErrorCode.OFFSET_OUT_OF_RANGE) return false
      throw refusal(error.code, error.message)
    }
  }

  *#recordsOf({ replica }: Source, bytes: Buffer, at: number): Generator<RecordFields> {
    const { topic, index: partition } = replica
    const cursor = recordsOrDefect(bytes, at, decompressionLimits(this.#view.newest.config))
    const baseOffset = baseOffsetOf(bytes, at)
    while (cursor.next()) {
      yield {
        topic,
        partition,
        offset: baseOffset + cursor.offsetDelta,
        timestamp: recordTimestampOf(bytes, at, cursor.timestampDelta),
        key: cursor.key(),
        value: cursor.value(),
        headers: cursor.headers(),
      }
    }
    if (cursor.defect === undefined) return
    const batch = `the batch at offset ${baseOffset} of ${topic}-${partition}`
    throw new KafkaError(ErrorCode.INVALID_RECORD, `${batch} cannot be read (${cursor.defect})`)
  }
}

async function readBatches(replica: WholeLog, offset: number, end: number, readCommitted: boolean) {
  const wanted = { offset, maxBytes: READ_BYTES, upperOffset: end }
  const { chunks, aborted } = await readWhole(replica, wanted, readCommitted)
  const bytes = Buffer.concat(chunks)
  bigBuffers.releaseAll(chunks)
  return { bytes, skip: new AbortedRanges(aborted) }
}
