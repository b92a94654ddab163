/** Changes to the entries of a manifest, which are the roots of trees of pages. */
import type { ManifestEntry } from './manifest.ts'

/** The number of entries in a page. A manifest has at most about as many of each level. */
export const PAGE_ENTRIES = 64

export type ReadPage = (page: ManifestEntry) => Promise<readonly ManifestEntry[]>

export interface Split {
  readonly before: readonly ManifestEntry[]
  readonly after: readonly ManifestEntry[]
  /** The pages that the split has dissolved: their entries are in `before` and `after`. */
  readonly opened: readonly ManifestEntry[]
}

/** Splits the entries before the first segment that ends above `offset`. */
export async function splitAt(
  entries: readonly ManifestEntry[],
  offset: number,
  read: ReadPage,
): Promise<Split> {
  const before = entries.filter(({ endOffset }) => endOffset <= offset)
  const after = entries.slice(before.length)
  const [first, ...rest] = after
  if (first === undefined || first.level === 0 || first.baseOffset >= offset) {
    return { before, after, opened: [] }
  }
  const inner = await splitAt(await read(first), offset, read)
  if (inner.before.length === 0) return { before, after, opened: [] }
  return {
    before: [...before, ...inner.before],
    after: [...inner.after, ...rest],
    opened: [first, ...inner.opened],
  }
}

/** Replaces long runs of entries of one level with pages, which `write` stores and names. */
export async function fold(
  entries: readonly ManifestEntry[],
  write: (content: readonly ManifestEntry[], baseOffset: number) => Promise<string>,
): Promise<readonly ManifestEntry[]> {
  const folded = [...entries]
  for (let at = longRunIn(folded); at !== -1; at = longRunIn(folded)) {
    const content = folded.slice(at, at + PAGE_ENTRIES)
    const page = content.reduce(joined)
    const id = await write(content, page.baseOffset)
    folded.splice(at, PAGE_ENTRIES, { ...page, id, level: page.level + 1, indexBytes: 0 })
  }
  return folded
}

function longRunIn(entries: readonly ManifestEntry[]): number {
  let start = 0
  for (const [at, { level }] of entries.entries()) {
    if (level !== entries[start]?.level) start = at
    if (at - start === PAGE_ENTRIES) return start
  }
  return -1
}

function joined(one: ManifestEntry, next: ManifestEntry): ManifestEntry {
  return {
    ...one,
    endOffset: next.endOffset,
    sizeBytes: one.sizeBytes + next.sizeBytes,
    segmentCount: one.segmentCount + next.segmentCount,
    maxTimestampMs: Math.max(one.maxTimestampMs, next.maxTimestampMs),
    newestMs: Math.max(one.newestMs, next.newestMs),
  }
}

export interface RemoteRetention {
  /** Segments whose records are all older than this time are deleted. */
  readonly beforeMs: number
  /** The bytes above the size limit. As many of the oldest segments go as fit into them. */
  readonly surplusBytes: number
}

/** Reports whether retention deletes all of an entry that is the oldest. */
export function isExpired(
  entry: ManifestEntry,
  { beforeMs, surplusBytes }: RemoteRetention,
): boolean {
  return entry.newestMs < beforeMs || entry.sizeBytes <= surplusBytes
}

/** Returns the end of the oldest segments that retention deletes, or -1. */
export async function expiredUpTo(
  entries: readonly ManifestEntry[],
  { beforeMs, surplusBytes }: RemoteRetention,
  read: ReadPage,
): Promise<number> {
  let left = surplusBytes
  let offset = -1
  const passes = async (level: readonly ManifestEntry[]): Promise<boolean> => {
    for (const entry of level) {
      if (isExpired(entry, { beforeMs, surplusBytes: left })) {
        left -= entry.sizeBytes
        offset = entry.endOffset
      } else if (entry.level === 0 || !(await passes(await read(entry)))) return false
    }
    return true
  }
  await passes(entries)
  return offset
}
