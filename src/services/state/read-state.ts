/** Reads a partition of a state topic, usually its only one, up to a known offset. */
import { ErrorCode } from '#protocol'
import { BrokerError, errorOfLeader } from '../../client/broker-error.ts'
import { fetchedBatches, hasGap } from '../../client/fetched-batches.ts'
import { type FetchedPartition, Fetcher } from '../../client/fetcher.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../client/offsets.ts'
import { Reader, type ReaderOptions } from '../../client/reader.ts'
import { type ReceivedRecord, recordsFrom } from '../../client/received-records.ts'
import type { TopicPartition } from '../../client/topic-partition.ts'
import { pause } from '../../env/pause.ts'
import { isControl, isTransactional, lastOffsetOf, producerIdOf } from '../../records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../records/codecs/codec.ts'
import { recordsOf } from '../../records/decompress.ts'
import { findTopic } from './topics.ts'

/** From `start` up to, but without, `end`. */
export interface OffsetRange {
  readonly start: number
  readonly end: number
}

/** The records of one response are applied in one turn of the event loop. */
const MAX_BYTES = 256 * 1024
const WAIT_MS = 100
/** Type of a control record that commits a transaction (KIP-98). */
const COMMIT = 1

/**
 * Resolves to the log start and the high watermark. Compaction does not move the start, so one
 * above 0 means that records were deleted, and with them perhaps state.
 */
export async function partitionRange(
  client: KafkaClient,
  place: TopicPartition,
): Promise<OffsetRange> {
  const start = await offsetAt(client, place, OffsetTime.earliest)
  return { start, end: await offsetAt(client, place, OffsetTime.latest) }
}

/**
 * Resolves to the range of partition 0, for a service that reads no other. Rejects if another
 * partition has records, as after a copy that has spread them by their keys.
 */
export async function rangeOf(client: KafkaClient, topic: string): Promise<OffsetRange> {
  const range = await partitionRange(client, { topic, partition: 0 })
  const found = await client.withRetries(() => findTopic(client, topic))
  for (let partition = 1; partition < (found?.leaders.length ?? 1); partition++) {
    const { start, end } = await partitionRange(client, { topic, partition })
    if (start === end) continue
    const reason = `${topic} has records in partition ${partition}, but all its state must be in partition 0. Copy the topic again, into one partition`
    throw new BrokerError(ErrorCode.INVALID_PARTITIONS, reason)
  }
  return range
}

/**
 * Yields the committed records of a range, in order, and waits for open transactions in it. Rejects
 * with OFFSET_OUT_OF_RANGE if the log lacks a part of it.
 */
export async function* readState(
  client: KafkaClient,
  topic: string,
  { start, end, partition = 0 }: OffsetRange & { readonly partition?: number },
  options: Pick<ReaderOptions, 'partitionMaxBytes' | 'onGap'> = {},
): AsyncGenerator<readonly ReceivedRecord[]> {
  if (start === end) return
  const { clock } = client.world
  let lost: BrokerError | undefined
  const reader = new Reader(client, {
    isolation: 'read_committed',
    reset: 'earliest',
    maxWaitMs: 0,
    partitionMaxBytes: MAX_BYTES,
    onReset: ({ offset }) => {
      lost = lostOffset(topic, offset)
    },
    ...options,
  })
  reader.assign([{ topic, partition, offset: start, endOffset: end }])
  try {
    for (let [reached, movedMs] = [start, clock.monotonicMs()]; !reader.isAtEnd;) {
      const records = await reader.next(WAIT_MS)
      if (lost !== undefined) throw lost
      if (records.length > 0) yield records
      const offset = reader.undelivered[0]?.offset ?? end
      if (records.length > 0 || offset !== reached) {
        ;[reached, movedMs] = [offset, clock.monotonicMs()]
      } else if (clock.monotonicMs() - movedMs > client.settings.timeoutMs) {
        throw new BrokerError(ErrorCode.REQUEST_TIMED_OUT, `cannot read ${topic} to its end`)
      } else await pause(clock, WAIT_MS)
    }
    if (lost !== undefined) throw lost
  } finally {
    reader.close()
  }
}

/**
 * Like `readState`, for a topic in which each writer has keys of its own. It leaves open
 * transactions out, since that of one writer that has died would hold up all others. For that it
 * follows the markers, which a `Reader` does not show. After a gap it reads on to the new end,
 * since a record beyond the range may have replaced the one that is missing.
 */
export async function* readOwnKeys(
  client: KafkaClient,
  topic: string,
  range: OffsetRange,
  prefix: Buffer,
): AsyncGenerator<readonly ReceivedRecord[]> {
  const fetcher = new Fetcher(client, [topic], 'read_uncommitted', MAX_BYTES)
  const isOwn = ({ key }: ReceivedRecord) => key?.subarray(0, prefix.length).equals(prefix)
  /** The records of open transactions, by producer id. */
  const open = new Map<number, ReceivedRecord[][]>()
  const committed: ReceivedRecord[][] = []
  let { start: offset, end } = range
  let hadGap = false
  const take = (fetched: FetchedPartition) => {
    hadGap ||= hasGap(fetched, offset)
    for (const part of fetchedBatches(fetched)) {
      const [batch] = part.records ?? []
      if (batch === undefined) continue
      const producer = producerIdOf(batch, 0)
      const records = recordsFrom(topic, part, offset).records.filter(isOwn)
      offset = lastOffsetOf(batch, 0) + 1
      if (isControl(batch, 0)) {
        if (isCommit(batch)) committed.push(open.get(producer)?.flat() ?? [])
        open.delete(producer)
      } else if (!isTransactional(batch, 0)) committed.push(records)
      else if (records.length > 0) open.getOrInsertComputed(producer, () => []).push(records)
    }
    return offset
  }
  while (offset < end) {
    const [moved] = await fetcher.next([{ topic, partition: 0, offset }], take)
    if (moved !== undefined && moved.offset !== offset) throw lostOffset(topic, offset)
    yield committed.splice(0).flat()
    if (offset < end || !hadGap) continue
    hadGap = false
    end = await offsetAt(client, { topic, partition: 0 }, OffsetTime.latest)
  }
}

async function offsetAt(client: KafkaClient, place: TopicPartition, time: number): Promise<number> {
  const [found] = await listOffsets(client, [{ time, ...place }])
  if (found !== undefined && found.offset >= 0) return found.offset
  throw errorOfLeader(ErrorCode.OFFSET_NOT_AVAILABLE)
}

function lostOffset(topic: string, offset: number): BrokerError {
  const reason = `offset ${offset} of ${topic} was deleted while the topic was read`
  return new BrokerError(ErrorCode.OFFSET_OUT_OF_RANGE, reason)
}

function isCommit(marker: Buffer): boolean {
  const cursor = recordsOf(marker, 0, DEFAULT_DECOMPRESSION_LIMITS)
  return cursor.next() && cursor.key()?.readInt16BE(2) === COMMIT
}
