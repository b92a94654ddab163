/** Where a group starts to read a partition without committed offsets. */
export type OffsetReset =
  | { readonly at: 'earliest' }
  | { readonly at: 'latest' }
  /** Starts with the records of the last `durationMs`. */
  | { readonly at: 'ago'; readonly durationMs: number }

const BY_DURATION = 'by_duration:'
const DURATION = /^P(?:(\d+)D)?(?:T(?=\d)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d{1,9})?)S)?)?$/i

/** Parses `earliest`, `latest` or `by_duration:…` (KIP-1106). Returns undefined for other texts. */
export function parseOffsetReset(text: string): OffsetReset | undefined {
  const strategy = text.trim().toLowerCase()
  if (strategy === 'earliest' || strategy === 'latest') return { at: strategy }
  if (!strategy.startsWith(BY_DURATION)) return undefined
  const durationMs = parseDuration(strategy.slice(BY_DURATION.length))
  return durationMs === undefined ? undefined : { at: 'ago', durationMs }
}

/** Parses an ISO 8601 duration, PnDTnHnMn.nS, as Java's `Duration` does, but without signs. */
function parseDuration(text: string): number | undefined {
  const parts = DURATION.exec(text)
  if (parts === null || text.length < 3) return undefined
  const [days, hours, minutes, seconds] = parts.slice(1).map((part) => Number(part ?? 0))
  return Math.round((((days! * 24 + hours!) * 60 + minutes!) * 60 + seconds!) * 1_000)
}
