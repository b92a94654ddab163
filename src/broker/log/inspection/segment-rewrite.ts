import type { Disk } from '../../../env/env.ts'
import { CLEANED_SUFFIX, fileName, type SegmentSuffix } from '../segments/file-names.ts'
import { Segment } from '../segments/segment.ts'
import { copyParts, type FilePart } from './copy-parts.ts'

export interface SegmentPlace {
  readonly disk: Disk
  readonly directory: string
  readonly baseOffset: number
  readonly indexIntervalBytes: number
}

/**
 * Writes a segment anew and renames it into place. The old indexes do not fit and are removed
 * first.
 */
export async function rewriteSegment(
  place: SegmentPlace,
  parts: readonly (FilePart | Buffer)[],
): Promise<void> {
  const { disk, directory, baseOffset } = place
  const path = `${directory}/${fileName(baseOffset, '.log')}`
  await copyParts(disk, parts, path + CLEANED_SUFFIX)
  for (const suffix of ['.index', '.timeindex'] satisfies SegmentSuffix[]) {
    await disk.remove(`${directory}/${fileName(baseOffset, suffix)}`)
  }
  await disk.syncDirectory(directory)
  disk.rename(path + CLEANED_SUFFIX, path)
  await disk.syncDirectory(directory)
  await makeIndexes(place)
}

export async function makeIndexes(place: SegmentPlace): Promise<void> {
  const { disk, directory, baseOffset } = place
  const file = disk.open(`${directory}/${fileName(baseOffset, '.log')}`, 'read')
  try {
    const segment = new Segment(directory, baseOffset, 0, file.sizeBytes())
    await segment.rebuildIndexes(file, place.indexIntervalBytes)
    await segment.flushIndexes(disk, true)
  } finally {
    file.close()
  }
}

export async function syncFile(disk: Disk, path: string): Promise<void> {
  const file = disk.open(path, 'existing')
  try {
    await file.sync()
  } finally {
    file.close()
  }
}
