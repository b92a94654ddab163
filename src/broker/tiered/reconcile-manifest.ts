import { pagesOf } from '../../env/object-store.ts'
import { epochBefore } from '../log/checkpoints/epoch-ids.ts'
import type { BucketWriter } from './bucket-writer.ts'
import { divergenceOf, epochAt } from './divergence.ts'
import { splitAt } from './entry-tree.ts'
import { setAside } from './foreign-objects.ts'
import {
  decodeManifest,
  encodeManifest,
  type Manifest,
  type ManifestEntry,
  remotePartOf,
} from './manifest.ts'
import { strayManifestPrefix } from './object-keys.ts'
import { UnreadableObject } from './owner.ts'
import { LackingOffsets, type RemoteLog } from './remote-log.ts'
import type { Repair } from './repair.ts'
import { prefixOf } from './segment-prefix.ts'
import type { SegmentContent } from './segment-upload.ts'

/**
 * Compares the log of a new leader with the manifest in the bucket, and returns the entries that
 * the manifest should have. Entries are dropped only after an unclean election or the loss of a
 * disk, and added if the manifest is an outdated copy. Resolves to undefined while the high
 * watermark is too low to decide. Rejects if the bucket lacks records.
 *
 * `knownEnd` is the first offset of this log that the manifest's writer cannot have seen.
 */
export async function takeOver(
  writer: BucketWriter,
  remote: RemoteLog,
  manifest: Manifest,
  knownEnd: number,
  repair: Repair,
  upload: (content: SegmentContent) => Promise<ManifestEntry>,
): Promise<readonly ManifestEntry[] | undefined> {
  const { log, topic, index: partition } = remote.partition
  const { store, pages, clock } = writer.bucket
  const divergence = divergenceOf(manifest, log)
  const isRelated = Math.min(divergence, knownEnd) > manifest.logStartOffset
  // The log start follows the manifest: the last leader may have deleted records unannounced.
  const startOffset = Math.min(
    manifest.logStartOffset,
    isRelated ? Infinity : log.localLogStartOffset,
  )
  if (startOffset > log.highWatermark) return undefined
  await log.advanceLogStart(startOffset)
  const { logStartOffset, localLogStartOffset: localStart } = log
  const sharedEnd = isRelated ? Math.min(divergence, knownEnd, manifest.endOffset) : 0
  const goodEnd = Math.max(sharedEnd, logStartOffset)
  // Records that only the bucket had count as replaced only if the manifest has a later leader's
  // there. Otherwise the bucket is outdated.
  const isReplaced =
    divergence < localStart && epochAt(manifest, divergence) > log.epochAt(divergence)
  const lacksStart = log.tiering.remotePart !== undefined && log.epochAt(logStartOffset) === -1
  if (lacksStart && (isReplaced || goodEnd >= localStart)) {
    await log.tiering.adoptRemotePart({ ...remotePartOf(manifest), startOffset: logStartOffset })
  }
  if (isRelated && goodEnd >= Math.max(manifest.endOffset, localStart)) return manifest.entries

  const isAllShared = isRelated && goodEnd >= manifest.endOffset
  const hasOtherHistory = Math.max(divergence, logStartOffset) < localStart
  const former = hasOtherHistory ? await formerManifest(remote) : undefined
  if (former !== undefined) {
    if (!isAllShared) await keepManifest(remote, repair, manifest, goodEnd)
    // Retention may have deleted pages that both manifests had.
    const entries = await repair.mend(former.entries)
    return takeOver(writer, remote, { ...former, entries }, knownEnd, repair, upload)
  }

  const read = (page: ManifestEntry) => pages.entriesOf(manifest, page)
  const { before, after } = await splitAt(isRelated ? manifest.entries : [], goodEnd, read)
  const cut = await pages.first(manifest, after, () => true)
  const baseOffset = cut?.baseOffset ?? goodEnd
  const kept = before.at(-1)?.endOffset === baseOffset ? before : []
  const unlisted =
    goodEnd < localStart
      ? await repair.unlisted(Math.max(baseOffset, logStartOffset)).catch((error: unknown) => {
          if (isReplaced && error instanceof LackingOffsets) return undefined
          throw error
        })
      : undefined
  if (!isAllShared) await keepManifest(remote, repair, manifest, goodEnd)
  if (unlisted !== undefined) return [...kept, ...unlisted]
  if (baseOffset >= localStart || logStartOffset === localStart) return kept
  if (goodEnd < localStart) {
    const lost = { topic, partition, fromOffset: goodEnd, toOffset: localStart }
    writer.logger.error(lost, 'records are lost: an unclean election has replaced their only copy')
  }
  // The start of the segment that is cut is on no disk any more, so it is read from the bucket.
  const prefix = await prefixOf(store, manifest, cut, Math.min(goodEnd, localStart))
  const producers = await log.tiering.producersAt(localStart)
  const appendedMs = cut?.newestMs ?? clock.now()
  return [
    ...kept,
    await upload({ baseOffset, endOffset: localStart, appendedMs, producers, ...prefix }),
  ]
}

/** Sets the old manifest aside: neither an election nor a lost disk decides to delete records. */
async function keepManifest(
  { store }: RemoteLog,
  repair: Repair,
  manifest: Manifest,
  offset: number,
): Promise<void> {
  if (manifest.entries.length === 0) return
  const name = `${strayManifestPrefix(manifest)}${manifest.leaderEpoch}-${manifest.sequence}`
  const key = await setAside(store, name, encodeManifest(manifest))
  repair.reportSetAside({ tieredEnd: manifest.endOffset, offset, key })
}

/**
 * Returns a manifest that was set aside, and has the records that this log keeps only in the bucket.
 * Segments name no ids of epochs, so a listing could take those of another history for them.
 */
async function formerManifest({
  store,
  place,
  partition: { log },
}: RemoteLog): Promise<Manifest | undefined> {
  const offset = log.localLogStartOffset
  const id = log.epochIds.of(log.epochAt(offset - 1))
  for await (const { objects } of pagesOf(store, strayManifestPrefix(place))) {
    for (const { key } of objects) {
      try {
        const former = decodeManifest(place, (await store.read(key))?.body ?? Buffer.alloc(0))
        const sharedEnd = Math.min(former.endOffset, divergenceOf(former, log))
        const covers = former.logStartOffset <= log.logStartOffset && sharedEnd >= offset
        if (covers && epochBefore(former.epochs, offset)?.id === id) return former
      } catch (error) {
        if (!(error instanceof UnreadableObject)) throw error
      }
    }
  }
  return undefined
}
