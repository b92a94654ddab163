import type { OffsetRange } from '../scrub/damaged-offsets.ts'

/**
 * `lost`: stored records that cannot be read any more. `rebuildable`: a damaged file whose content
 * can be restored from the batches. `note`: not a problem, but unusual enough to mention.
 */
export interface Finding {
  readonly kind: 'lost' | 'rebuildable' | 'note'
  readonly file: string
  readonly text: string
}

export type { OffsetRange }

/** Describes the offsets from `from` up to, but not including, `to`. */
export function offsetsText(from: number, to: number): string {
  return to - from === 1 ? `offset ${from}` : `offsets ${from} to ${to - 1}`
}

const LISTED_RANGES = 5

export function rangesText(ranges: readonly OffsetRange[]): string {
  const [first] = ranges
  if (first !== undefined && ranges.length === 1) return offsetsText(first.from, first.to)
  const listed = ranges
    .slice(0, LISTED_RANGES)
    .map(({ from, to }) => (to - from === 1 ? `${from}` : `${from} to ${to - 1}`))
  const more =
    ranges.length > LISTED_RANGES ? ` and more up to ${(ranges.at(-1)?.to ?? 0) - 1}` : ''
  return `offsets ${listed.join(', ')}${more}`
}
