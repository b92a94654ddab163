import type { EpochStart } from '../log/leader-epochs.ts'

interface History {
  readonly logStartOffset: number
  readonly epochs: readonly EpochStart[]
}

/** -1 before the first known epoch. */
export function epochAt({ epochs }: Pick<History, 'epochs'>, offset: number): number {
  return epochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? -1
}

/**
 * Returns the first offset that has different leader epochs in two histories of a partition, or
 * infinity. Below it they have the same records, as far as both have any (KIP-101).
 */
export function divergenceOf(one: History, other: History): number {
  const [first, second] = [one.epochs[0], other.epochs[0]]
  if (first === undefined || second === undefined) return Number.POSITIVE_INFINITY
  const starts = [one.logStartOffset, other.logStartOffset, first.startOffset, second.startOffset]
  let offset = Math.max(...starts)
  const after = ({ epochs }: History) => {
    return epochs.findLastIndex(({ startOffset }) => startOffset <= offset) + 1
  }
  let [next, otherNext] = [after(one), after(other)]
  while (one.epochs[next - 1]?.epoch === other.epochs[otherNext - 1]?.epoch) {
    const start = one.epochs[next]?.startOffset ?? Number.POSITIVE_INFINITY
    const otherStart = other.epochs[otherNext]?.startOffset ?? Number.POSITIVE_INFINITY
    offset = Math.min(start, otherStart)
    if (start !== otherStart || offset === Number.POSITIVE_INFINITY) break
    next++
    otherNext++
  }
  return offset
}
