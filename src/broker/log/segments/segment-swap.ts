import type { DirectoryEntry, Disk } from '../../../env/env.ts'
import { lastOffsetOf } from '../../../records/batch.ts'
import { isLogFile } from '../directories/own-files.ts'
import { scanBatches } from '../reading/batch-scan.ts'
import type { OffsetRange } from '../scrub/damaged-offsets.ts'
import {
  CLEANED_SUFFIX,
  fileName,
  offsetOfName,
  SEGMENT_SUFFIXES,
  SWAP_SUFFIX,
} from './file-names.ts'
import type { LogFiles } from './log-files.ts'
import type { Segment } from './segment.ts'
import type { SegmentList } from './segment-list.ts'

export interface Swap {
  readonly disk: Disk
  readonly directory: string
  readonly segments: SegmentList
  readonly files: LogFiles
  readonly deleteDelayMs: number
  /**
   * Runs work that can be repeated, and retries it for as long as space or descriptors are lacking.
   */
  readonly insist: (work: () => Promise<void>) => Promise<void>
}

/**
 * Replaces old segments with a cleaned one, whose files are durable. Steps and file names are
 * Kafka's; each step is durable before the next one starts:
 *
 *     .cleaned -> .swap      from here on, a restart completes the swap
 *     old -> .deleted
 *     .swap -> no suffix
 *
 * The cleaned segment ends with the last batch of the old ones, or at least its header, so that
 * recovery knows which segments it replaces.
 */
export async function swapSegments(
  swap: Swap,
  old: readonly Segment[],
  cleaned: Segment,
): Promise<void> {
  const { disk, directory, segments, files, deleteDelayMs, insist } = swap
  const { stage } = cleaned
  await insist(async () => {
    // The .log file is renamed last: recovery ignores the others without it.
    for (const suffix of [...SEGMENT_SUFFIXES].reverse()) {
      if (suffix !== '.snapshot') files.renameStage(cleaned.baseOffset, suffix, stage, SWAP_SUFFIX)
    }
    cleaned.stage = SWAP_SUFFIX
    await disk.syncDirectory(directory)
  })
  segments.replace(old, cleaned)
  await insist(() => files.retire(old, deleteDelayMs, cleaned.baseOffset))
  await insist(() => disk.syncDirectory(directory))
  await insist(async () => {
    for (const suffix of SEGMENT_SUFFIXES) {
      if (suffix !== '.snapshot') files.renameStage(cleaned.baseOffset, suffix, SWAP_SUFFIX, '')
    }
    cleaned.stage = ''
    await disk.syncDirectory(directory)
  })
}

/**
 * Completes swaps that a crash interrupted, and removes other leftovers of the cleaner. Returns the
 * content of the directory, which is usually listed only once, since a broker may have ten thousand
 * of them.
 */
export async function finishSwaps(
  disk: Disk,
  directory: string,
): Promise<readonly DirectoryEntry[]> {
  const entries = disk.list(directory)
  if (!entries.some(isOfSwap)) return entries
  for (const swap of await swapsIn(disk, directory, entries))
    await finishSwap(disk, directory, swap)
  const leftOvers = disk.list(directory).filter(isOfSwap)
  for (const { name } of leftOvers) await disk.remove(`${directory}/${name}`)
  return disk.list(directory)
}

function isOfSwap(entry: DirectoryEntry): boolean {
  const { name } = entry
  return (name.endsWith(CLEANED_SUFFIX) || name.endsWith(SWAP_SUFFIX)) && isLogFile(entry)
}

/** Returns the offsets of the cleaned segments that are about to replace others. */
export async function swapsIn(disk: Disk, directory: string, entries: readonly DirectoryEntry[]) {
  const swaps: OffsetRange[] = []
  for (const { name } of entries) {
    if (!name.endsWith(`.log${SWAP_SUFFIX}`)) continue
    const from = offsetOfName(name.slice(0, -SWAP_SUFFIX.length), '.log')
    if (from === undefined) continue
    const file = disk.open(`${directory}/${name}`, 'read')
    let to = from
    try {
      await scanBatches(file, 0, file.sizeBytes(), false, (bytes, at) => {
        to = lastOffsetOf(bytes, at) + 1
        return true
      })
    } finally {
      file.close()
    }
    swaps.push({ from, to })
  }
  return swaps
}

async function finishSwap(disk: Disk, directory: string, swap: OffsetRange): Promise<void> {
  const { from: baseOffset, to: endOffset } = swap
  const path = (suffix: (typeof SEGMENT_SUFFIXES)[number], offset = baseOffset) =>
    `${directory}/${fileName(offset, suffix)}`
  const names = new Set(disk.list(directory).map(({ name }) => name))
  for (const name of names) {
    const offset = offsetOfName(name, '.log')
    if (offset === undefined || offset < baseOffset || offset >= endOffset) continue
    for (const suffix of SEGMENT_SUFFIXES) {
      if (suffix !== '.snapshot') await disk.remove(path(suffix, offset))
    }
  }
  await disk.syncDirectory(directory)
  for (const suffix of SEGMENT_SUFFIXES) {
    const isThere = names.has(fileName(baseOffset, suffix) + SWAP_SUFFIX)
    if (isThere) disk.rename(path(suffix) + SWAP_SUFFIX, path(suffix))
  }
  await disk.syncDirectory(directory)
}
