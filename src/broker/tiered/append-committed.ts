import { ObjectStoreError } from '../../env/object-store.ts'
import type { BucketWriter } from './bucket-writer.ts'
import { divergenceOf } from './divergence.ts'
import { type Manifest, writeManifest } from './manifest.ts'
import { manifestKey, newObjectId } from './object-keys.ts'
import { generationOf } from './owner.ts'
import type { RemoteLog } from './remote-log.ts'
import { batchesOf, uploadSegment } from './segment-upload.ts'
import { sharedEndOf } from './shared-end.ts'
import { stableRange } from './stable-range.ts'

/**
 * Adds to the manifest the committed records that it lacks, for a replaced leader that stops. Every
 * later leader had these records when it was elected, so it accepts them. Nothing is removed, and
 * the epoch of the manifest never falls.
 */
export async function appendCommitted(writer: BucketWriter, remote: RemoteLog): Promise<void> {
  const { store, place, partition } = remote
  const { log } = partition
  await remote.refresh()
  while (partition.isLeader && (remote.endOffset ?? 0) < log.stableOffset) {
    const { stored } = remote
    const range = stored && (await stableRange(log, remote.endOffset ?? 0))
    if (!stored || !range || !(await isContinuedBy(remote, stored.manifest, range))) {
      throw new ObjectStoreError('condition', `${manifestKey(place)} needs a leader to continue it`)
    }
    const { manifest } = stored
    const leaderEpoch = Math.max(manifest.leaderEpoch, partition.leaderEpoch)
    const epochs = leaderEpoch > partition.leaderEpoch ? manifest.epochs : log.epochIds.from(0)
    const id = newObjectId(leaderEpoch, writer.random)
    const content = { batches: batchesOf(log, range), ...range }
    await writer.requireWritable()
    const segment = await uploadSegment(store, place, id, content, (bytes) => writer.pace(bytes))
    await writer.requireWritable()
    const entries = [...manifest.entries, segment]
    const next = { ...manifest, leaderEpoch, epochs, entries, endOffset: range.endOffset }
    remote.adopt(await writeManifest(store, next, stored))
  }
}

/** Reports whether the manifest has the history of this log, and ends where the range begins. */
async function isContinuedBy(
  remote: RemoteLog,
  manifest: Manifest,
  { baseOffset, endOffset }: { readonly baseOffset: number; readonly endOffset: number },
): Promise<boolean> {
  const { log, leaderEpoch } = remote.partition
  return (
    !manifest.isDeleted &&
    manifest.endOffset === baseOffset &&
    generationOf(manifest.metadataOffset) === generationOf(remote.bucket.metadata.current.offset) &&
    (manifest.leaderEpoch <= leaderEpoch || divergenceOf(manifest, log) >= endOffset) &&
    (await sharedEndOf(remote, manifest, baseOffset)) === baseOffset
  )
}
