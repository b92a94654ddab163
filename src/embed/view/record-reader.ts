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
  producerIdOf,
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
  /** Whether records were left out because their transaction is aborted. */
  readonly hidesAborted: boolean
  /** Where the read has ended in each partition. */
  readonly places: Place[]
  /** True if the read went on from the given places. Otherwise it began at the start. */
  readonly isContinued: boolean
}

export interface Reading {
  readonly partition?: number | undefined
  readonly limit?: number | undefined
  /** The default reads all committed records, even those after an open transaction. */
  readonly isolationLevel?: ReadOptions['isolationLevel']
}

/** Where a read has ended in a partition. */
export interface Place {
  /** Changes when records that were read may have gone from the log. */
  readonly version: string
  readonly offset: number
  /** The transactions whose records were left out, since they were open. */
  readonly open: readonly OpenTransaction[]
}

interface OpenTransaction {
  readonly producerId: number
  readonly firstOffset: number
}

interface Found {
  readonly records: RecordFields[]
  hidesAborted: boolean
  heapBytes: number
}

/** A restore gives a partition another log, which may have other records at the same offsets. */
const logNumbers = new WeakMap<object, number>()
let lastLogNumber = 0

/** Reads directly from the logs what a consumer would get, so that fault rules do not apply. */
export class RecordReader {
  readonly #view: ClusterView

  constructor(view: ClusterView) {
    this.#view = view
  }

  /**
   * Reads a topic, or what it has gained since a read that ended at `from`. Throws `KafkaError` with
   * UNKNOWN_TOPIC_OR_PARTITION if the topic does not exist.
   */
  async read(
    name: string,
    options: Reading,
    from: readonly Place[] = [],
  ): Promise<ReadRecords<RecordFields> | NotYet> {
    const { partition, limit = Number.POSITIVE_INFINITY } = options
    const topic = this.#view.topic(name)
    const sources: Source[] = []
    const unavailable: number[] = []
    for (const index of partition === undefined ? topic.partitions.keys() : [Number(partition)]) {
      const source = this.#view.source(topic, index)
      if (source instanceof NotYet) return source
      if (source === undefined) unavailable.push(index)
      else sources.push(source)
    }
    // A limit counts from the start of the topic.
    const isContinued =
      limit === Number.POSITIVE_INFINITY &&
      from.length === sources.length &&
      sources.every((source, at) => versionOf(source) === from[at]?.version)
    const found: Found = { records: [], hidesAborted: false, heapBytes: 0 }
    const places: Place[] = []
    for (const [at, source] of sources.entries()) {
      const before = (isContinued && from[at]) || { offset: 0, open: [] }
      const place = await this.#readPartition(source, before, options, found)
      if (place === undefined) {
        return new NotYet(`${name}-${source.replica.index} has changed while it was read`)
      }
      places.push(place)
    }
    return { unavailable, places, isContinued, ...found }
  }

  /**
   * Reports whether there is a committed record at this offset or after it. Transaction markers
   * occupy offsets, but are not records.
   */
  async hasRecordFrom(source: Source, offset: number): Promise<boolean> {
    const found: Found = { records: [], hidesAborted: false, heapBytes: 0 }
    const place = await this.#readPartition(source, { offset, open: [] }, { limit: 1 }, found)
    return place === undefined || found.records.length > 0
  }

  /** Adds a partition's records to `found`. Resolves to undefined if its log was closed or trimmed. */
  async #readPartition(
    source: Source,
    before: Omit<Place, 'version'>,
    { isolationLevel, limit = Number.POSITIVE_INFINITY }: Reading,
    found: Found,
  ): Promise<Place | undefined> {
    const { replica, endOffset } = source
    const { log } = replica
    const { records } = found
    const readCommitted = isolationLevel !== 'read_uncommitted'
    const stableOffset = readCommitted ? log.lastStableOffset(endOffset) : endOffset
    const end = isolationLevel === 'read_committed' ? stableOffset : endOffset
    const open = stableOffset < end ? openTransactions(replica) : []
    const place = { version: versionOf(source), offset: Math.max(end, before.offset), open }
    // The records of the transactions that have ended since are new too.
    const ended = before.open.filter((it) => !open.some((o) => o.firstOffset === it.firstOffset))
    const startOffset = Math.min(before.offset, ...ended.map((it) => it.firstOffset))
    try {
      for (let offset = Math.max(startOffset, log.logStartOffset); offset < end;) {
        if (records.length >= limit) break
        const { bytes, aborted } = await readBatches(replica, offset, end, readCommitted)
        const skip = new AbortedRanges([...aborted, ...open])
        if (bytes.length === 0) break
        for (let at = 0; at < bytes.length && records.length < limit; at += sizeOf(bytes, at)) {
          const batchStart = offset
          offset = lastOffsetOf(bytes, at) + 1
          const holdsBatch = (it: OpenTransaction) =>
            it.producerId === producerIdOf(bytes, at) && it.firstOffset < offset
          if (skip.leavesOut(bytes, at)) {
            found.hidesAborted ||= !isControl(bytes, at) && !open.some(holdsBatch)
            continue
          }
          if (offset <= before.offset && !ended.some(holdsBatch)) continue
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
      return place
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      if (replica.closed || error.code === ErrorCode.OFFSET_OUT_OF_RANGE) return undefined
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

function versionOf({ replica: { log, leaderEpoch } }: Source): string {
  const number = logNumbers.getOrInsertComputed(log, () => ++lastLogNumber)
  return `${number} ${leaderEpoch} ${log.logStartOffset}`
}

function openTransactions(replica: Source['replica']): OpenTransaction[] {
  return replica
    .producers()
    .map(({ producerId, transactionStartOffset: firstOffset }) => ({ producerId, firstOffset }))
    .filter(({ firstOffset }) => firstOffset >= 0)
}
