import { type EpochIds, type IdentifiedEpoch, idsDiffer } from '../log/checkpoints/epoch-ids.ts'

interface History {
  readonly logStartOffset: number
  readonly epochs: readonly IdentifiedEpoch[]
  /** A log has the ids of its epochs here, and a manifest in `epochs`. */
  readonly epochIds?: EpochIds
}

/** Returns the leader epoch at `offset`, or -1 before the first known epoch. */
export function epochAt({ epochs }: Pick<History, 'epochs'>, offset: number): number {
  return epochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? -1
}

/**
 * Returns where two histories of a partition part, or infinity: at the end of the last leader epoch
 * that both have (KIP-279), and not before both have begun. Below it they have the same records, as
 * far as both have any.
 */
export function divergenceOf(one: History, other: History): number {
  const [first, second] = [one.epochs[0], other.epochs[0]]
  if (first === undefined || second === undefined) return Infinity
  const starts = [one.logStartOffset, other.logStartOffset, first.startOffset, second.startOffset]
  const endOf = ({ epochs }: History, at: number) => epochs[at + 1]?.startOffset ?? Infinity
  const idOf = ({ epochs, epochIds }: History, at: number) =>
    epochs[at]!.id ?? epochIds?.of(epochs[at]!.epoch)
  let [at, otherAt] = [one.epochs.length - 1, other.epochs.length - 1]
  while (at >= 0 && otherAt >= 0) {
    const distance = one.epochs[at]!.epoch - other.epochs[otherAt]!.epoch
    const isShared = distance === 0 && !idsDiffer(idOf(one, at), idOf(other, otherAt))
    if (isShared) return Math.max(Math.min(endOf(one, at), endOf(other, otherAt)), ...starts)
    if (distance > 0) at--
    else otherAt--
  }
  return Math.max(...starts)
}
