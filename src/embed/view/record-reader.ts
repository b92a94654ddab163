import { ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../base/big-buffers.ts'
import { decompressionLimits } from '../../broker/api/decompression-limits.ts'
import { readWhole, type WholeLog } from '../../broker/tiered/reading/whole-log.ts'
import { NotYet } from '../../env/until.ts'
import { AbortedRanges } from '../../records/aborted-ranges.ts'
import {
  baseOffsetOf,
  isControl,
  lastOffsetOf,
  recordTimestampOf,
  sizeOf,
} from '../../records/batch.ts'
import { recordsOrDefect } from '../../records/decompress.ts'
import type { ReadOptions, StoredRecord } from '../contract/contract.ts'
import { refusal } from '../contract/refusal.ts'
import type { ClusterView, Source } from './cluster-view.ts'
import { HEAP_BYTES, requireHeap } from './heap-room.ts'

const READ_BYTES = 4 * 1024 * 1024

export type RecordFields = Omit<StoredRecord, 'text' | 'json'>

export interface ReadRecords<Record> {
  readonly records: Record[]
  /** The partitions that were left out, because their nodes are stopped. */
  readonly unavailable: readonly number[]
  /** Whether records were left out because their transaction is open or aborted. */
  readonly hidesTransactions: boolean
}

export interface Reading {
  readonly partition?: number | undefined
  readonly limit?: number | undefined
  /** 'past open transactions' reads all committed records, even those after an open transaction. */
  readonly isolationLevel?: ReadOptions['isolationLevel'] | 'past open transactions'
}

interface Found {
  readonly records: RecordFields[]
  hidesTransactions: boolean
  heapBytes: number
}

/** Reads directly from the logs what a consumer would get, so that fault rules do not apply. */
export class RecordReader {
  readonly #view: ClusterView

  constructor(view: ClusterView) {
    this.#view = view
  }

  /** Throws `KafkaError` with UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist. */
  async read(name: string, options: Reading): Promise<ReadRecords<RecordFields> | NotYet> {
    const { partition } = options
    const topic = this.#view.topic(name)
    const found: Found = { records: [], hidesTransactions: false, heapBytes: 0 }
    const unavailable: number[] = []
    for (const index of partition === undefined ? topic.partitions.keys() : [Number(partition)]) {
      const source = this.#view.source(topic, index)
      if (source instanceof NotYet) return source
      if (source === undefined) unavailable.push(index)
      else if (!(await this.#readPartition(source, 0, options, found))) {
        return new NotYet(`${name}-${index} has changed while it was read`)
      }
    }
    return { unavailable, ...found }
  }

  /**
   * Reports whether a consumer at this offset may receive a record. Transaction markers occupy
   * offsets, but are not records.
   */
  async hasRecordFrom(source: Source, startOffset: number): Promise<boolean> {
    const found: Found = { records: [], hidesTransactions: false, heapBytes: 0 }
    const options = { isolationLevel: 'read_committed', limit: 1 } as const
    const isRead = await this.#readPartition(source, startOffset, options, found)
    return !isRead || found.records.length > 0
  }

  /** Adds a partition's records to `found`. Resolves to false if its log was closed or trimmed. */
  async #readPartition(
    source: Source,
    startOffset: number,
    { isolationLevel = 'read_uncommitted', limit = Number.POSITIVE_INFINITY }: Reading,
    found: Found,
  ): Promise<boolean> {
    const { replica, endOffset } = source
    const { log } = replica
    const { records } = found
    const readCommitted = isolationLevel !== 'read_uncommitted'
    const stableOffset = readCommitted ? log.lastStableOffset(endOffset) : endOffset
    const end = isolationLevel === 'read_committed' ? stableOffset : endOffset
    const open = stableOffset < end ? openTransactions(replica) : []
    if (end < endOffset) found.hidesTransactions = true
    try {
      for (let offset = Math.max(startOffset, log.logStartOffset); offset < end;) {
        if (records.length >= limit) break
        const { bytes, aborted } = await readBatches(replica, offset, end, readCommitted)
        const skip = new AbortedRanges([...aborted, ...open])
        if (bytes.length === 0) break
        for (let at = 0; at < bytes.length && records.length < limit; at += sizeOf(bytes, at)) {
          const batchStart = offset
          offset = lastOffsetOf(bytes, at) + 1
          if (skip.leavesOut(bytes, at)) {
            found.hidesTransactions ||= !isControl(bytes, at)
            continue
          }
          for (const record of this.#recordsOf(source, bytes, at)) {
            if (record.offset < batchStart || records.length >= limit) continue
            records.push(record)
            found.heapBytes += HEAP_BYTES.read * (1 + record.headers.length / 2)
          }
          requireHeap(
            found.heapBytes,
            `the records of ${replica.topic}`,
            'give a limit or a partition',
          )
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
  return { bytes, aborted }
}

function openTransactions(replica: Source['replica']) {
  return replica
    .producers()
    .map(({ producerId, transactionStartOffset: firstOffset }) => ({ producerId, firstOffset }))
    .filter(({ firstOffset }) => firstOffset >= 0)
}
