import { ErrorCode } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { pushAll } from '../../../base/push-all.ts'
import type { AbortedTransaction } from '../../log/log.ts'
import { hasRecords } from '../../log/reading/log-reader.ts'
import { isRemote } from '../../tiered/reading/whole-log.ts'
import { inOrderOnce } from '../../tiered/reading/whole-slice.ts'
import type { Partition } from '../partition.ts'
import { type FetchResponseBuilder, TURN_BYTES } from './fetch-response-builder.ts'
import type { PartitionFetch } from './partition-fetch.ts'

/**
 * Adds the records below the local log start that are in memory, up to `limit`. It never waits for
 * the bucket. Resolves to false if nothing was added and the partition has to be read again.
 */
export async function readRemote(
  fetch: FetchResponseBuilder,
  target: PartitionFetch,
  partition: Partition,
  limit: number,
): Promise<boolean> {
  const chunks: Buffer[] = []
  const aborted: AbortedTransaction[] = []
  const upperOffset = target.readUpTo
  let sizeBytes = 0
  let offset = target.fetchOffset
  while (isRemote(partition.log, offset)) {
    const left = limit - sizeBytes
    const maxBytes = Math.min(left, TURN_BYTES)
    const maxFirstBytes = fetch.bytes + sizeBytes === 0 ? Infinity : left
    const slice = partition.remoteLog?.reader.take({ offset, upperOffset, maxBytes, maxFirstBytes })
    if (slice === undefined) {
      if (sizeBytes > 0) break
      target.fetchOffset = offset
      awaitBucket(fetch, target, partition, offset)
      return true
    }
    if (slice.nextOffset === offset) break
    offset = slice.nextOffset
    fetch.countRead(slice.sizeBytes)
    if (sizeBytes === 0 && offset < upperOffset && !hasRecords(slice)) {
      // kafkajs (2.2) would take these empty batches for the end of the log, and skip the rest.
      bigBuffers.releaseAll(slice.chunks)
    } else {
      pushAll(chunks, slice.chunks)
      pushAll(aborted, slice.aborted)
      sizeBytes += slice.sizeBytes
    }
    if (sizeBytes > 0 && (limit <= TURN_BYTES || fetch.mustGiveWay())) break
    if (fetch.turnBytes >= TURN_BYTES) await fetch.yieldTurn()
  }
  if (sizeBytes === 0 && offset > target.fetchOffset) {
    // Compaction has removed these records.
    target.fetchOffset = offset
    return false
  }
  const slice = { chunks, sizeBytes, nextOffset: offset }
  await fetch.addRecords(target, partition, slice, inOrderOnce(aborted))
  return true
}

/** Adds a partition whose next records, at `offset`, are not in memory. */
export function awaitBucket(
  fetch: FetchResponseBuilder,
  target: PartitionFetch,
  partition: Partition,
  offset: number,
): void {
  const reader = partition.remoteLog?.reader
  const errorCode =
    reader === undefined
      ? ErrorCode.KAFKA_STORAGE_ERROR
      : (reader.failureAt(offset)?.code ?? ErrorCode.NONE)
  if (errorCode === ErrorCode.CORRUPT_MESSAGE) fetch.addError(target, errorCode)
  else {
    target.bucketChangeCount = reader?.changeCount ?? 0
    fetch.addAwaited(target, partition, errorCode, reader?.maxWaitMs ?? 0)
  }
}

/** Reports whether a partition that waits for the bucket should be read again. */
export function hasBucketNews(target: PartitionFetch, { log, remoteLog }: Partition): boolean {
  const changeCount = remoteLog?.reader.changeCount ?? 0
  return changeCount !== target.bucketChangeCount || !isRemote(log, target.fetchOffset)
}
