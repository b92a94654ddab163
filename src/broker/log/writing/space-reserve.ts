/** The free space that a log directory keeps for the broker itself. */
export interface SpaceReserve {
  readonly bytes: number
  readonly percent: number
  /** Maximum share of the volume to keep free. */
  readonly maxShare: number
}

export function reserveBytesOf(reserve: SpaceReserve, totalBytes: number): number {
  const wantedBytes = Math.max(reserve.bytes, (totalBytes * reserve.percent) / 100)
  return Math.min(wantedBytes, totalBytes * reserve.maxShare)
}
