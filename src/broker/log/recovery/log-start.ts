import type { LeaderEpochs } from '../checkpoints/leader-epochs.ts'
import type { LogBounds, LogSummary } from '../checkpoints/log-summary.ts'
import { REMOTE_PART } from '../remote-part.ts'
import type { OffsetRange } from '../scrub/damaged-offsets.ts'
import { LEADER_EPOCH_CHECKPOINT, offsetOfName, START_SUFFIX } from '../segments/file-names.ts'

/** The members of `LogHints` that decide where a log starts. */
interface KnownOffsets extends LogBounds {
  readonly clean: boolean
  readonly cleanedOffset?: number | undefined
  readonly summary?: LogSummary | undefined
}

export function startMarkersIn(names: readonly string[]): number[] {
  return names.flatMap((name) => offsetOfName(name, START_SUFFIX) ?? [])
}

/**
 * Returns the local start of the log whose folder has these files. With a summary it is what was
 * recorded, whichever segments there are. Kafka and earlier releases may not have recorded it.
 * `onCopied` is told the offsets that the start skips because the files came from elsewhere.
 */
export function logStartOf(
  hints: KnownOffsets,
  names: readonly string[],
  epochs: LeaderEpochs | undefined,
  onCopied?: (skipped: OffsetRange) => void,
): number {
  const recorded = Math.max(hints.logStartOffset, ...startMarkersIn(names))
  const first = names.find((name) => offsetOfName(name, '.log') !== undefined)
  const firstOffset = Number.parseInt(first ?? '0', 10)
  // A clean stop leaves no segment beyond the recovery point, so the files were copied here.
  if (hints.clean && firstOffset > hints.recoveryPoint) {
    if (firstOffset > recorded) onCopied?.({ from: recorded, to: firstOffset })
    return Math.max(recorded, firstOffset)
  }
  if (hints.summary !== undefined) return recorded
  // A log that was never checkpointed has deleted nothing, unless a restore has left it.
  const isNew = !names.includes(LEADER_EPOCH_CHECKPOINT) && !names.includes(REMOTE_PART)
  if (hints.recoveryPoint === 0 && isNew) return recorded
  // After a clean shutdown, the leader epochs begin where the log did.
  const isShown =
    hints.clean && !names.includes(REMOTE_PART) && firstOffset > (hints.cleanedOffset ?? 0)
  const shown = (isShown ? epochs?.entries[0]?.startOffset : undefined) ?? firstOffset
  return Math.max(recorded, Math.min(shown, firstOffset))
}

/**
 * Reports whether a batch is known to end at the recovery point. One that begins there after a gap
 * is then that batch, with a damaged offset.
 */
export function endsBatch(hints: KnownOffsets, damaged: readonly OffsetRange[]): boolean {
  const { recoveryPoint, logStartOffset, summary } = hints
  if (summary === undefined || recoveryPoint <= logStartOffset) return false
  return ![...summary.gaps, ...damaged].some(({ to }) => to === recoveryPoint)
}
