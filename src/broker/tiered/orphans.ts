import { pagesOf } from '../../env/object-store.ts'
import type { BucketWriter } from './bucket-writer.ts'
import { ownOfPartition } from './foreign-objects.ts'
import type { Manifest, ManifestEntry } from './manifest.ts'
import {
  type ObjectName,
  objectKey,
  type PartitionPlace,
  parseObjectKey,
  partitionPrefix,
  strayEpochOf,
  strayManifestPrefix,
} from './object-keys.ts'
import { UnreadableObject } from './owner.ts'
import { checkWholeSegment, orDamage } from './segment-check.ts'
import { readWholeIndex } from './segment-index.ts'

/** Deletes the objects of entries that the manifest no longer lists, page by page. */
export async function deleteEntries(
  writer: BucketWriter,
  place: PartitionPlace,
  entries: readonly ManifestEntry[],
): Promise<void> {
  const keys: string[] = []
  for (const entry of entries) {
    if (entry.level === 0) {
      keys.push(objectKey(place, entry, '.log'), objectKey(place, entry, '.index'))
      continue
    }
    const listed = await orDamage(writer.bucket.pages.entriesOf(place, entry))
    // The segments of an unreadable page are left to the next sweep for unlisted objects.
    if (!(listed instanceof UnreadableObject)) await deleteEntries(writer, place, listed)
    keys.push(objectKey(place, entry, '.page'))
  }
  await writer.delete(keys)
}

/**
 * Deletes the objects that `manifest` does not list, if nobody can need them; all if tiering
 * `isOff`. Those of later leaders stay. The caller has just written the manifest, so no earlier
 * write can still succeed, and uploads nothing meanwhile.
 */
export async function sweepOrphans(
  writer: BucketWriter,
  manifest: Manifest,
  isOff: boolean,
): Promise<void> {
  const keptUpToEpoch = await lastStrayEpoch(writer, manifest)
  for await (const { objects } of pagesOf(writer.bucket.store, partitionPrefix(manifest))) {
    const orphans: string[] = []
    for (const { key } of objects) {
      const name = parseObjectKey(manifest, key)
      if (name === undefined) continue
      if (name.leaderEpoch > manifest.leaderEpoch || name.leaderEpoch <= keptUpToEpoch) continue
      if (await isListed(writer, manifest, name)) continue
      if (isOff || key.endsWith('.page') || (await isNeedless(writer, manifest, name))) {
        orphans.push(key)
      }
    }
    await writer.delete(await ownOfPartition(writer.bucket.store, manifest, orphans))
  }
}

/**
 * Reports whether an unlisted segment may be deleted: each of its offsets is below the log start,
 * or in a listed, intact segment. Being unlisted is not enough, as the manifest may be outdated.
 */
async function isNeedless(
  { bucket: { store, pages } }: BucketWriter,
  manifest: Manifest,
  name: ObjectName,
): Promise<boolean> {
  const read = await orDamage(readWholeIndex(store, manifest, name))
  // A segment without an index is an upload that was cut short, or is half deleted.
  const endOffset = read instanceof UnreadableObject ? name.baseOffset + 1 : read.index.endOffset
  if (endOffset <= manifest.logStartOffset) return true
  if (endOffset > manifest.endOffset) return false
  const overlaps = (entry: ManifestEntry) =>
    entry.endOffset > name.baseOffset && entry.baseOffset < endOffset
  for await (const segment of pages.segments(manifest, manifest.entries, overlaps)) {
    const checked = await orDamage(checkWholeSegment(store, manifest, segment))
    if (checked instanceof UnreadableObject) return false
  }
  return true
}

async function lastStrayEpoch({ bucket }: BucketWriter, place: PartitionPlace): Promise<number> {
  let last = -1
  for await (const { objects } of pagesOf(bucket.store, strayManifestPrefix(place))) {
    for (const { key } of objects) last = Math.max(last, strayEpochOf(place, key) ?? -1)
  }
  return last
}

async function isListed(
  { bucket }: BucketWriter,
  manifest: Manifest,
  { baseOffset, id }: ObjectName,
): Promise<boolean> {
  for (let { entries } = manifest; ;) {
    const entry = entries.find(({ endOffset }) => endOffset > baseOffset)
    if (entry?.id === id) return true
    if (entry === undefined || entry.level === 0) return false
    entries = await bucket.pages.entriesOf(manifest, entry)
  }
}
