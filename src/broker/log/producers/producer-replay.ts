import type { Disk } from '../../../env/env.ts'
import { baseOffsetOf } from '../../../records/batch.ts'
import type { LogContext } from '../log-context.ts'
import type { Segment } from '../segments/segment.ts'
import { forEachBatchOf } from '../segments/segment-batches.ts'
import { ID_STEP, seenMsOf } from './producer-ids.ts'
import { ProducerState } from './producer-state.ts'
import { TransactionIndex } from './transaction-index.ts'

/** The producer state after all batches below `offset`. */
export interface ProducersAt {
  readonly offset: number
  readonly producers: ProducerState
}

/**
 * Reports whether a replay can start at `offset`. It cannot if the transaction index of that
 * segment is damaged, since the entries below `offset` would be lost.
 */
export function canReplayFrom(segments: readonly Segment[], offset: number, disk: Disk): boolean {
  const segment = segments.findLast(({ baseOffset }) => baseOffset <= offset)
  if (segment === undefined || segment.baseOffset === offset) return true
  return segment.loadTransactionIndex(disk) !== undefined
}

/**
 * Rebuilds the transaction index of the last of these segments, in memory. The replay starts at the
 * snapshot of its base offset, or else at the first segment. Valid indexes of earlier segments are
 * kept: after a compaction, a replay gives other entries than their files have.
 */
export async function rebuildLastIndex(
  segments: readonly Segment[],
  snapshots: { upTo(offset: number): Iterable<ProducersAt> },
  context: LogContext,
): Promise<void> {
  const baseOffset = segments.at(-1)?.baseOffset ?? 0
  const [start] = snapshots.upTo(baseOffset)
  const usable = start?.offset === baseOffset ? start : undefined
  await replayProducers(segments, usable, context, baseOffset)
}

/**
 * Replays the batches of the segments from `start` on, or from the first batch. Returns the
 * producer state, and rebuilds the transaction indexes of these segments; entries below `start` are
 * kept (see `canReplayFrom`), and so are those below `keptUpTo`. `idleBelow` is what
 * `ProducerState.idleBelow` has been for these batches.
 */
export async function replayProducers(
  segments: readonly Segment[],
  start: ProducersAt | undefined,
  context: LogContext,
  keptUpTo = 0,
  idleBelow = 0,
): Promise<ProducerState> {
  const producers = start?.producers ?? new ProducerState()
  const from = start?.offset ?? 0
  const nowMs = context.env.clock.now()
  let nextLookSize = producers.size + ID_STEP
  producers.idleBelow = idleBelow
  for (const [index, segment] of segments.entries()) {
    const next = segments[index + 1]
    if (!segment.exists || (next !== undefined && next.baseOffset <= from)) continue
    // The new transaction index is built as a copy, since the old one may be in use.
    const known = segment.loadTransactionIndex(context.env.disk)
    const keptBelow = known === undefined ? from : Math.max(from, keptUpTo)
    const transactions =
      known?.copyBelow(keptBelow) ?? new TransactionIndex(segment.baseOffset, undefined, true)
    await forEachBatchOf(segment, context, from, (bytes, at) => {
      // The timestamps of batches can be arbitrary, so only the node's own times count.
      const arrivedMs = baseOffsetOf(bytes, at) < idleBelow ? 0 : segment.appendedMs
      const ended = producers.update(bytes, at, seenMsOf(bytes, at, arrivedMs, nowMs))
      if (ended?.committed === false && ended.lastOffset >= keptBelow) transactions.append(ended)
      if (producers.size < nextLookSize) return
      context.producerIds.limitReplayed(producers, nowMs)
      nextLookSize = producers.size * (9 / 8) + ID_STEP
    })
    segment.transactionIndex = transactions
    segment.isReplayed = true
  }
  return producers
}
