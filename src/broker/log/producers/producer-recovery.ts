import { storeIfRoom } from '../checkpoints/store-later.ts'
import type { LogContext } from '../log-context.ts'
import type { LogHints } from '../recovery/recovery-options.ts'
import type { DamagedOffsets } from '../scrub/damaged-offsets.ts'
import type { Segment } from '../segments/segment.ts'
import {
  canReplayFrom,
  type ProducersAt,
  rebuildLastIndex,
  replayProducers,
} from './producer-replay.ts'
import { decodeProducers } from './producer-snapshot.ts'
import type { ProducerState } from './producer-state.ts'
import type { SnapshotFiles } from './snapshot-files.ts'
import { TransactionIndex } from './transaction-index.ts'

export interface CheckedLog {
  readonly context: LogContext
  readonly hints: LogHints
  readonly segments: readonly Segment[]
  /** The oldest segment file. It is not among `segments` if it lies below the log start. */
  readonly firstSegment: Segment | undefined
  readonly snapshots: SnapshotFiles
  readonly stopSnapshot: Buffer | undefined
  readonly damaged: DamagedOffsets
  /** Base offset of the first segment that had to be checked, or infinity. */
  readonly checkedFrom: number
  readonly logEndOffset: number
  /** True if the segments are those that the checkpointed summary describes. */
  readonly isAsSummed: boolean
}

/**
 * Loads the latest valid snapshot and replays the batches after it. Segments that had to be
 * checked are replayed in full, since a crash may have come before their transaction indexes were
 * stored.
 */
export async function loadProducers(log: CheckedLog): Promise<ProducerState> {
  const idleBelow = Math.min(log.hints.summary?.idleBelow ?? 0, log.logEndOffset)
  const producers = await producersOf(log, idleBelow)
  producers.idleBelow = Math.max(producers.idleBelow, idleBelow)
  return producers
}

async function producersOf(log: CheckedLog, idleBelow: number): Promise<ProducerState> {
  const { context, hints, segments, snapshots, damaged, checkedFrom, logEndOffset } = log
  await rebuildOutdatedIndexes(log)
  const atStop = producersAtStop(log)
  if (atStop !== undefined) return atStop
  // Batches that are damaged or given up are not replayed across, or markers would be missed.
  const holes = [...damaged.ranges, ...(hints.summary?.gaps ?? [])]
  const hasHoles = holes.some(({ to }) => to >= checkedFrom)
  const replayedFrom = Math.max(checkedFrom, hasHoles ? hints.recoveryPoint : 0)
  const keptBelow = hasHoles || areAbortsAsSummed(log) ? hints.recoveryPoint : 0
  const replay = (start?: ProducersAt) =>
    replayProducers(segments, start, context, keptBelow, idleBelow)
  // A replay from a snapshot before the first segment would miss the batches in between.
  const firstOffset = log.firstSegment?.baseOffset ?? 0
  for (const offset of snapshots.offsets()) {
    if (offset < firstOffset) await snapshots.remove(offset)
  }
  let newest: ProducersAt | undefined
  for (const offset of snapshots.offsets()) {
    if (newest !== undefined && offset > replayedFrom) continue
    const start = offset > logEndOffset ? undefined : snapshots.read(offset)
    if (start === undefined) await snapshots.remove(offset)
    newest ??= start
    if (start === undefined || offset > replayedFrom) continue
    if (isComplete(start, log)) return start.producers
    if (canReplayFrom(segments, offset, context.env.disk)) return replay(start)
  }
  const producers = await replay()
  // A log that lacks its start needs the snapshot too, for producers whose batches are gone.
  const isWholeLog = segments[0]?.baseOffset === 0
  if (newest === undefined || isWholeLog) return producers
  const complete = await replay(newest)
  complete.takeEndedOf(producers)
  return complete
}

/**
 * Rebuilds the transaction indexes that a compaction may have replaced after the last checkpoint. A
 * crash leaves their checksums outdated, which is no damage, but nothing vouches for these files.
 */
async function rebuildOutdatedIndexes(log: CheckedLog): Promise<void> {
  const { context, hints, segments, snapshots, damaged, checkedFrom, isAsSummed } = log
  if (isAsSummed || hints.clean || hints.summary?.segments === undefined || !damaged.isEmpty) return
  const { env } = context
  for (const [index, segment] of segments.entries()) {
    const { baseOffset, directory } = segment
    if (baseOffset >= checkedFrom || segment.loadTransactionIndex(env.disk) !== undefined) continue
    // No compaction leaves a malformed file. That is reported when it is read.
    if (!TransactionIndex.load(env.disk.readWhole(segment.path('.txnindex')), baseOffset)) continue
    await rebuildLastIndex(segments.slice(0, index + 1), snapshots, context)
    await storeIfRoom(env, directory, () => segment.flushIndexes(env.disk, true))
    env.logger.info({ segment: segment.path('.log') }, 'an outdated transaction index was rebuilt')
  }
}

/** Returns the producers as a clean stop has left them, if the files that it did not sync are whole. */
function producersAtStop(log: CheckedLog): ProducerState | undefined {
  const { context, hints, segments, stopSnapshot, checkedFrom, logEndOffset } = log
  const active = segments.at(-1)
  if (stopSnapshot === undefined || hints.stop?.endOffset !== logEndOffset) return undefined
  if (active?.baseOffset !== checkedFrom) return undefined
  const isWhole = active.loadTransactionIndex(context.env.disk)?.checksum() === hints.stop.aborts
  return isWhole ? decodeProducers(stopSnapshot) : undefined
}

/**
 * Reports whether the transaction index of the first checked segment matches the checkpointed
 * checksum. If so, its entries below the recovery point can be kept.
 */
function areAbortsAsSummed({ context, hints, segments, checkedFrom }: CheckedLog): boolean {
  const segment = segments.find(({ baseOffset }) => baseOffset === checkedFrom)
  if (segment === undefined || hints.summary === undefined) return false
  const checksum = segment.loadTransactionIndex(context.env.disk)?.checksum(hints.recoveryPoint)
  return checksum === (new Map(hints.summary.aborts).get(segment.baseOffset) ?? 0)
}

/** Reports whether the snapshot leaves nothing to replay, as is usual after a clean shutdown. */
function isComplete({ offset }: ProducersAt, log: CheckedLog): boolean {
  const { context, segments, checkedFrom, logEndOffset } = log
  if (offset !== logEndOffset || checkedFrom < Number.POSITIVE_INFINITY) return false
  const { disk } = context.env
  return segments.at(-1)?.loadTransactionIndex(disk) !== undefined
}
