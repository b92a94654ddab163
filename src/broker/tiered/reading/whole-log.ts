/** Reads a partition across both tiers. Every broker loads this file, and few of its neighbours. */
import { bigBuffers } from '../../../base/big-buffers.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../records/codecs/codec.ts'
import type { Log, LogSlice, TimestampOffset } from '../../log/log.ts'
import type { RemoteReader } from './remote-reader.ts'
import type { Searched } from './time-lookup.ts'
import { bucketIsAway, type WholeSlice } from './whole-slice.ts'

type Starts = Pick<Log, 'logStartOffset' | 'localLogStartOffset'>

/** A replica with what it has on disk and in the bucket. */
export interface WholeLog {
  readonly log: Starts & Pick<Log, 'read' | 'abortedTransactions' | 'lookups'>
  readonly remoteLog: { readonly reader: RemoteReader } | undefined
}

/**
 * Reports whether only the bucket has this offset. That may become true while a local read waits
 * for the disk, whose result must not be used then: it may lack batches or aborted transactions.
 */
export function isRemote(log: Starts, offset: number): boolean {
  return offset < log.localLogStartOffset && offset >= log.logStartOffset
}

/**
 * Runs a local read at `offset`. Resolves to undefined if only the bucket has that offset, also if
 * its segment has left the disk during the read, whether that has failed or not.
 */
export async function readIfLocal<Slice extends LogSlice>(
  log: Starts,
  offset: number,
  read: () => Slice | Promise<Slice>,
): Promise<Slice | undefined> {
  if (isRemote(log, offset)) return undefined
  try {
    const slice = await read()
    if (!isRemote(log, offset)) return slice
    bigBuffers.releaseAll(slice.chunks)
  } catch (error) {
    if (!isRemote(log, offset)) throw error
  }
  return undefined
}

export function readerOf({ remoteLog }: WholeLog): RemoteReader {
  if (remoteLog === undefined) throw bucketIsAway()
  return remoteLog.reader
}

/**
 * Like `Log.read` with `oversizeFirst`. It may wait for the bucket. `aborted` is only complete with
 * `readCommitted`, and otherwise empty.
 */
export async function readWhole(
  source: WholeLog,
  { offset, maxBytes, upperOffset }: { offset: number; maxBytes: number; upperOffset: number },
  readCommitted: boolean,
): Promise<WholeSlice> {
  for (let from = offset; ;) {
    const { log } = source
    if (isRemote(log, from)) {
      const wanted = { offset: from, upperOffset, maxBytes, maxFirstBytes: Infinity }
      const slice = await readerOf(source).read(wanted)
      const isGap = slice.sizeBytes === 0 && slice.nextOffset > from
      if (!isGap) return readCommitted ? slice : { ...slice, aborted: [] }
      from = slice.nextOffset
    } else {
      const local = await readIfLocal(log, from, async () => {
        const slice = await log.read(from, maxBytes, upperOffset, true)
        const aborted = readCommitted ? await log.abortedTransactions(from, slice.nextOffset) : []
        return { aborted, ...slice }
      })
      if (local !== undefined) return local
    }
  }
}

/** Finds the first record below `upperOffset` with a timestamp of at least `timestampMs`. */
export function offsetForTimestamp(
  source: WholeLog,
  timestampMs: number,
  upperOffset: number,
): Promise<TimestampOffset | undefined> {
  return searchBoth(source, upperOffset, async (remote) => {
    const found = remote && (await readerOf(source).times.firstAtOrAfter(timestampMs, remote))
    return found ?? source.log.lookups.offsetForTimestamp(timestampMs, upperOffset)
  })
}

/** Finds the first record with the largest timestamp below `upperOffset` (KIP-734). */
export function offsetOfMaxTimestamp(
  source: WholeLog,
  upperOffset: number,
): Promise<TimestampOffset | undefined> {
  return searchBoth(source, upperOffset, async (remote) => {
    const local = await source.log.lookups.offsetOfMaxTimestamp(upperOffset)
    if (remote === undefined) return local
    return (await readerOf(source).times.maxTimestamp(local?.timestampMs ?? 0, remote)) ?? local
  })
}

/** Returns the remote offsets from `fromOffset` up to `upperOffset`; undefined if there are none. */
export function remotePart(
  log: Starts,
  fromOffset: number,
  upperOffset: number,
): Searched | undefined {
  const end = Math.min(upperOffset, log.localLogStartOffset)
  if (fromOffset >= end) return undefined
  return { fromOffset, upperOffset: end, limits: DEFAULT_DECOMPRESSION_LIMITS }
}

/** Repeats a search if records have moved between the tiers, or its records were deleted. */
async function searchBoth(
  source: WholeLog,
  upperOffset: number,
  search: (remote: Searched | undefined) => Promise<TimestampOffset | undefined>,
): Promise<TimestampOffset | undefined> {
  for (;;) {
    const { logStartOffset, localLogStartOffset } = source.log
    try {
      const found = await search(remotePart(source.log, logStartOffset, upperOffset))
      const { log } = source
      if (!isRemote(log, Math.max(localLogStartOffset, log.logStartOffset))) return found
    } catch (error) {
      if (source.log.logStartOffset === logStartOffset) throw error
    }
  }
}
