import { ErrorCode, FILE_PART_BYTES } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { pushAll } from '../../../base/push-all.ts'
import { sizeOf } from '../../../records/batch.ts'
import type { LogSlice } from '../../log/log.ts'
import { isRemote } from '../../tiered/reading/whole-log.ts'
import type { FollowerState } from '../leader/follower-state.ts'
import type { Partition } from '../partition.ts'
import { answersOtherLog, reportOutOfRange } from './compare-logs.ts'
import { readMessages } from './down-conversion.ts'
import { type FetchKind, SMALL_BYTES } from './fetch-memory.ts'
import type { FetchOptions, PartitionDirectory } from './fetch-options.ts'
import {
  BYTES_PER_READ,
  type FetchResponseBuilder,
  readFailure,
  TURN_BYTES,
} from './fetch-response-builder.ts'
import type { PartitionFetch } from './partition-fetch.ts'
import { readRemote } from './read-remote.ts'
import { HERE } from './read-replica.ts'

/**
 * Once a fetch holds this many bytes, it sends even small slices from files, so that a client that
 * does not read the response costs little memory.
 */
const MUCH_BYTES = 1024 * 1024

/** Limit for one fetch while all of them together hold too much memory. */
const MAX_BYTES_WHEN_MEMORY_FULL = 64 * 1024

/**
 * Reads one partition of a fetch, and adds its records, or the reason why there are none, to the
 * response. Returns a promise only if it has to wait for the disk, the lease or a later turn.
 */
export function readPartition(
  fetch: FetchResponseBuilder,
  target: PartitionFetch,
): Promise<void> | undefined {
  target.quietAtCount = -1
  const partition = lookUp(fetch.directory, target)
  if (partition === undefined) {
    fetch.addError(target, fetch.directory.absence(target.topic, target.byId, target.index))
    return undefined
  }
  const refusal = refusalOfFetch(fetch.options, target, partition)
  if (refusal !== ErrorCode.NONE) {
    const isOfClient = fetch.options.follower === undefined
    const sure = isOfClient
      ? (fetch.directory.handovers.whenTakenOver(partition) ?? partition.leaderState.whenSure())
      : undefined
    if (sure !== undefined) return sure.then(() => readPartition(fetch, target))
    fetch.addError(target, refusal)
    return undefined
  }
  const { fetchOffset } = target
  const { follower, rackId } = fetch.options
  if (follower !== undefined && partition.leaderState.holdsBack(follower, target)) {
    fetch.addError(target, ErrorCode.NOT_LEADER_OR_FOLLOWER)
    return undefined
  }
  if (answersOtherLog(fetch, target, partition)) return undefined
  const { log } = partition
  // The fetch is recorded before the range check, since an in-sync replica that asks for too low an
  // offset has lost records, and must leave the ISR.
  if (follower !== undefined && fetch.isFirstRound && fetchOffset <= log.logEndOffset) {
    partition.leaderState.cleanedBy(follower, target.cleanedOffset)
    partition.fetchedBy(follower, target)
    target.isVerified = true
  }
  if (fetchOffset < log.logStartOffset || fetchOffset > log.logEndOffset) {
    reportOutOfRange(fetch, target, partition)
    return undefined
  }
  if (follower !== undefined && fetchOffset < log.localLogStartOffset && !heals(fetch, target)) {
    // The follower restarts its log where this broker's local log starts (KIP-405).
    const logStartOffset = log.localLogStartOffset
    fetch.addError(target, ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE, { logStartOffset })
    return undefined
  }
  const elsewhere =
    rackId === '' ? HERE : fetch.directory.readReplicaFor(partition, fetchOffset, rackId)
  if (elsewhere !== HERE) {
    fetch.addReadReplica(target, partition, elsewhere)
    return undefined
  }
  return readRecords(fetch, target, partition)
}

/** Reports whether a follower asks for batches to replace damaged ones; see `FollowerHealing`. */
function heals({ options }: FetchResponseBuilder, target: PartitionFetch): boolean {
  return options.follower !== undefined && target.logStartOffset === -1
}

/** Returns why this replica does not serve the fetch, or NONE. */
export function refusalOfFetch(
  { follower, rackId, refusal: further }: FetchOptions,
  target: PartitionFetch,
  partition: Partition,
): ErrorCode {
  const { currentLeaderEpoch } = target
  if (follower === undefined) {
    const code = partition.refusal(currentLeaderEpoch, rackId === '' ? 'client' : 'near consumer')
    return code === ErrorCode.NONE && further !== undefined ? further(partition, target) : code
  }
  const refusal = partition.refusal(currentLeaderEpoch, 'follower')
  return refusal === ErrorCode.NONE ? partition.leaderState.refusalOf(follower) : refusal
}

/** Returns the exclusive upper bound of what may be read. */
export function readableUpTo(
  { follower, readCommitted }: FetchOptions,
  partition: Partition,
): number {
  return follower === undefined
    ? partition.readableUpTo(readCommitted)
    : partition.log.writtenOffset
}

export function lookUp(
  directory: PartitionDirectory,
  target: PartitionFetch,
): Partition | undefined {
  if (target.partition === undefined || target.partition.closed) {
    target.partition = directory.find(target.topic, target.byId, target.index)
  }
  return target.partition
}

/** Reports whether the throttle withholds records from a follower (KIP-73). */
function isHeldBack(fetch: FetchResponseBuilder, partition: Partition): boolean {
  const { follower } = fetch.options
  if (follower === undefined || fetch.directory.throttle.waitMs(partition) === 0) return false
  return !partition.leaderState.remote?.waitsFor(follower.brokerId)
}

function readRecords(
  fetch: FetchResponseBuilder,
  target: PartitionFetch,
  partition: Partition,
): Promise<void> | undefined {
  const upTo = readableUpTo(fetch.options, partition)
  const hasSome = target.fetchOffset < upTo
  if (hasSome) fetch.beginPartition(target, partition)
  target.readUpTo = upTo
  target.isHeldUp = fetch.options.readCommitted && upTo < partition.highWatermark
  target.readyBytes = 0
  target.bucketChangeCount = -1
  target.countedBytes = partition.committedBytes
  const { maxBytes, messages } = fetch.options
  const allowedBytes =
    hasSome && fetch.mustGiveWay() ? Math.min(maxBytes, MAX_BYTES_WHEN_MEMORY_FULL) : maxBytes
  const isFull = fetch.isSentAway || (fetch.bytes >= allowedBytes && fetch.bytes > 0)
  if (!hasSome && target.isHeldUp && partition.log.damage.some(({ to }) => to > upTo)) {
    // The log is damaged, and may have lost the marker of the transaction that blocks this read.
    fetch.addError(target, ErrorCode.CORRUPT_MESSAGE)
    return undefined
  }
  if (!hasSome || isFull || fetch.hasEnoughBacklog || isHeldBack(fetch, partition)) {
    const hasNewBound = fetch.addWithoutRecords(target, partition)
    if (!hasSome && !hasNewBound && !target.isHeldUp) target.quietAtCount = partition.changes.count
    return undefined
  }
  const turn = fetch.turnFor(target)
  if (turn !== undefined) return turn.then(() => readPartition(fetch, target))
  fetch.turnBytes += BYTES_PER_READ
  const isLocal = target.fetchOffset >= partition.log.localLogStartOffset
  const waiting =
    messages === undefined && isLocal ? undefined : waitForMemory(fetch, target, partition)
  if (waiting !== undefined) return waiting
  if (messages !== undefined) {
    // This limit is not reduced when memory is short, because an old client that receives part of a
    // message takes the message for too large.
    const setBytes = Math.max(Math.min(target.maxBytes, maxBytes - fetch.bytes), 0)
    return readMessages(fetch, target, partition, setBytes, messages)
  }
  const limit = Math.max(Math.min(target.maxBytes, allowedBytes - fetch.bytes), 0)
  if (!isLocal) {
    return readRemote(fetch, target, partition, limit).then((isAdded) =>
      isAdded ? undefined : readPartition(fetch, target),
    )
  }
  return readLocal(fetch, target, partition, limit)
}

/** If a client has to wait for memory, returns a promise that reads the partition after that. */
function waitForMemory(
  fetch: FetchResponseBuilder,
  target: PartitionFetch,
  partition: Partition,
): Promise<void> | undefined {
  if (fetch.options.follower !== undefined) return undefined
  return fetch.directory.fetchMemory
    .reserveFor(fetch, kindOf(fetch, target, partition), fetch.options.mayBeEmpty)
    ?.then((hasRoom) => {
      if (!hasRoom) fetch.sendAway()
      return readPartition(fetch, target)
    })
}

function kindOf(
  { directory, options, heldBytes }: FetchResponseBuilder,
  { fetchOffset }: PartitionFetch,
  { log }: Partition,
): FetchKind {
  // The size is looked up only if the fetch may have to wait.
  const mayWait = heldBytes === 0 && directory.fetchMemory.isFullFor(options.isFirstFetch)
  const isSentAsStored = options.messages === undefined && fetchOffset >= log.localLogStartOffset
  if (mayWait && isSentAsStored && !log.lookups.mayHaveMoreThan(SMALL_BYTES, fetchOffset))
    return 'small'
  if (options.isFirstFetch) return 'first'
  return options.isKnownReader ? 'of a known reader' : 'of a new reader'
}

function readLocal(
  fetch: FetchResponseBuilder,
  target: PartitionFetch,
  partition: Partition,
  limit: number,
): Promise<void> | undefined {
  const { sendsFiles, cutsLastBatch } = fetch.options
  const upTo = target.readUpTo
  const turnLimit = Math.min(limit, TURN_BYTES)
  if (fetch.bytes === 0 && heals(fetch, target)) {
    const slice = partition.log.scrub.readAroundDamage(target.fetchOffset, turnLimit, upTo)
    return readOn(fetch, target, partition, turnLimit, slice)
  }
  try {
    const hasMuch = fetch.heldBytes >= MUCH_BYTES || fetch.directory.fetchMemory.isMuch
    const located =
      sendsFiles && !cutsLastBatch && !asksAgain(fetch.options, partition)
        ? partition.log.locate(target.fetchOffset, limit, upTo, hasMuch)
        : undefined
    if (located !== undefined) {
      fetch.turnBytes += located.verifiedBytes
      fetch.countRead(FILE_PART_BYTES)
      return fetch.addRecords(target, partition, located)
    }
    const waiting = waitForMemory(fetch, target, partition)
    if (waiting !== undefined) return waiting
    const slice = partition.reads.read(target.fetchOffset, turnLimit, upTo, fetch.bytes === 0)
    if (
      slice instanceof Promise ||
      isCutShort(slice, limit, upTo) ||
      (cutsLastBatch && slice.nextOffset < upTo)
    ) {
      return readOn(fetch, target, partition, limit, slice)
    }
    fetch.countRead(slice.sizeBytes)
    return fetch.addRecords(target, partition, slice)
  } catch (error) {
    fetch.addError(target, failureOf(error, target, partition))
  }
  return undefined
}

/**
 * Reports whether a follower asks for the same records again. It may have refused them for their
 * checksum, so they are read and verified even if they were written moments ago.
 */
function asksAgain({ follower }: FetchOptions, { leaderState }: Partition): boolean {
  return follower !== undefined && leaderState.remote?.find(follower.brokerId)?.isStuck === true
}

/**
 * Returns the code for a failed read. Damage that another copy may repair is reported as
 * KAFKA_STORAGE_ERROR, which clients retry, whereas they give up at CORRUPT_MESSAGE.
 */
function failureOf(error: unknown, target: PartitionFetch, partition: Partition): ErrorCode {
  const errorCode = readFailure(error)
  const isRetriable =
    errorCode === ErrorCode.CORRUPT_MESSAGE && hasOtherCopyOf(partition, target.fetchOffset)
  return isRetriable ? ErrorCode.KAFKA_STORAGE_ERROR : errorCode
}

/** Continues a read that waits for the disk, or is too large for one turn of the event loop. */
async function readOn(
  fetch: FetchResponseBuilder,
  target: PartitionFetch,
  partition: Partition,
  limit: number,
  first: LogSlice | Promise<LogSlice>,
): Promise<void> {
  const chunks: Buffer[] = []
  let sizeBytes = 0
  let nextOffset = target.fetchOffset
  const upTo = target.readUpTo
  try {
    let slice = await counted(fetch, first, Math.min(limit, TURN_BYTES))
    for (;;) {
      pushAll(chunks, slice.chunks)
      sizeBytes += slice.sizeBytes
      fetch.countRead(slice.sizeBytes)
      nextOffset = slice.nextOffset
      const left = limit - sizeBytes
      if (!isCutShort(slice, left + slice.sizeBytes, upTo)) break
      if (fetch.turnBytes >= TURN_BYTES) await fetch.yieldTurn()
      if (sizeBytes > 0 && fetch.mustGiveWay()) break
      // If the last slice was empty although there is room, the next batch exceeds `TURN_BYTES`.
      const nextLimit = slice.sizeBytes === 0 ? left : Math.min(left, TURN_BYTES)
      const isFirst = fetch.bytes + sizeBytes === 0
      const next = partition.reads.read(slice.nextOffset, nextLimit, upTo, isFirst)
      slice = await counted(fetch, next, nextLimit)
      if (slice.sizeBytes === 0 && nextLimit === left) break
    }
    if (fetch.options.cutsLastBatch && sizeBytes > 0 && sizeBytes < limit && nextOffset < upTo) {
      const start = startOf(
        await partition.reads.read(nextOffset, 1, upTo, true),
        limit - sizeBytes,
      )
      chunks.push(start)
      sizeBytes += start.length
      fetch.countRead(start.length)
    }
  } catch (error) {
    const errorCode = failureOf(error, target, partition)
    // What was read before the failure is good. The client gets the error when it fetches the
    // rest.
    if (sizeBytes === 0 && !isRemote(partition.log, target.fetchOffset)) {
      fetch.addError(target, errorCode)
      return
    }
  }
  if (isRemote(partition.log, target.fetchOffset)) {
    bigBuffers.releaseAll(chunks)
    return readPartition(fetch, target)
  }
  await fetch.addRecords(target, partition, { chunks, sizeBytes, nextOffset })
}

/** Counts the memory of a read while it waits for the disk, as thousands may do at once. */
function counted(
  { directory: { fetchMemory } }: FetchResponseBuilder,
  slice: LogSlice | Promise<LogSlice>,
  maxBytes: number,
): LogSlice | Promise<LogSlice> {
  if (!(slice instanceof Promise)) return slice
  fetchMemory.take(maxBytes)
  return slice.finally(() => fetchMemory.release(maxBytes))
}

/** Releases the slice, and returns the first bytes of its first batch; none if that is all of it. */
function startOf({ chunks }: LogSlice, sizeBytes: number): Buffer {
  const bytes = Buffer.concat(chunks)
  bigBuffers.releaseAll(chunks)
  return bytes.subarray(0, bytes.length > 0 && sizeOf(bytes, 0) > sizeBytes ? sizeBytes : 0)
}

/** Reports whether more records may fit into `limit`, as the slice was cut at `TURN_BYTES`. */
function isCutShort(slice: LogSlice, limit: number, upTo: number): boolean {
  return limit > TURN_BYTES && slice.sizeBytes < limit && slice.nextOffset < upTo
}

/** Reports whether another replica or the bucket may soon serve this damaged offset. */
function hasOtherCopyOf(partition: Partition, offset: number): boolean {
  if (!partition.log.damage.some(({ from, to }) => from <= offset && offset < to)) return false
  // A follower that has not fetched yet may have the offset, too.
  const mayHave = ({ durableOffset }: FollowerState) =>
    durableOffset === -1 || durableOffset > offset
  if (partition.isFollower || partition.leaderState.remote?.followers.some(mayHave)) return true
  const isTiered = partition.config['remote.storage.enable'] && partition.remoteLog !== undefined
  return isTiered && offset < (partition.remoteLog?.endOffset ?? Number.POSITIVE_INFINITY)
}
