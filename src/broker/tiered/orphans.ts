import { DAY_MS } from '../../config/keys/row.ts'
import { pagesOf } from '../../env/object-store.ts'
import type { BucketWriter } from './bucket-writer.ts'
import type { Entry, Manifest } from './manifest.ts'
import {
  type ObjectName,
  objectKey,
  type PartitionPlace,
  parseObjectKey,
  partitionPrefix,
  strayManifestPrefix,
} from './object-keys.ts'

/** Deletes the objects of entries that the manifest no longer lists, page by page. */
export async function deleteEntries(
  writer: BucketWriter,
  place: PartitionPlace,
  entries: readonly Entry[],
): Promise<void> {
  const keys: string[] = []
  for (const entry of entries) {
    if (entry.level === 0) {
      keys.push(objectKey(place, entry, '.log'), objectKey(place, entry, '.index'))
      continue
    }
    await deleteEntries(writer, place, await writer.bucket.pages.entriesOf(place, entry))
    keys.push(objectKey(place, entry, '.page'))
  }
  await writer.delete(keys)
}

/**
 * Deletes the objects that `manifest` does not list and that no later one can: those of earlier
 * leaders, and the caller's own that are old. The caller has just written the manifest, so no
 * earlier write can still succeed, and uploads nothing meanwhile.
 */
export async function sweepOrphans(writer: BucketWriter, manifest: Manifest): Promise<void> {
  const { store, clock } = writer.bucket
  const keptUpToEpoch = await lastStrayEpoch(writer, manifest)
  for await (const { objects } of pagesOf(store, partitionPrefix(manifest))) {
    const orphans: string[] = []
    for (const { key, modifiedMs } of objects) {
      const name = parseObjectKey(manifest, key)
      if (name === undefined) continue
      const { leaderEpoch, baseOffset } = name
      if (leaderEpoch > manifest.leaderEpoch || leaderEpoch <= keptUpToEpoch) continue
      const isOver =
        leaderEpoch < manifest.leaderEpoch ||
        baseOffset < manifest.endOffset ||
        clock.now() - modifiedMs > DAY_MS
      if (isOver && !(await isListed(writer, manifest, name))) orphans.push(key)
    }
    await writer.delete(orphans)
  }
}

/** The objects of a manifest that was set aside stay until the operator deletes it. */
async function lastStrayEpoch({ bucket }: BucketWriter, place: PartitionPlace): Promise<number> {
  const prefix = strayManifestPrefix(place)
  let last = -1
  for await (const { objects } of pagesOf(bucket.store, prefix)) {
    for (const { key } of objects)
      last = Math.max(last, Number.parseInt(key.slice(prefix.length), 10) || 0)
  }
  return last
}

async function isListed(
  { bucket }: BucketWriter,
  manifest: Manifest,
  { baseOffset, id }: ObjectName,
): Promise<boolean> {
  for (let { entries } = manifest; ; ) {
    const entry = entries.find(({ endOffset }) => endOffset > baseOffset)
    if (entry?.id === id) return true
    if (entry === undefined || entry.level === 0) return false
    entries = await bucket.pages.entriesOf(manifest, entry)
  }
}
