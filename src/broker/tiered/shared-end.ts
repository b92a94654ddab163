import { ErrorCode, KafkaError } from '#protocol'
import { baseOffsetOf, crcOf, lastOffsetOf, sizeOf } from '../../records/batch.ts'
import { crc32c } from '../../records/crc32c.ts'
import { divergenceOf } from './divergence.ts'
import type { Manifest } from './manifest.ts'
import { objectKey } from './object-keys.ts'
import { UnreadableObject } from './owner.ts'
import type { RemoteLog } from './remote-log.ts'
import { readSegmentIndex } from './segment-index.ts'

/**
 * Returns `knownEnd`, or the local log start if the last batch that the log and the bucket should
 * share differs. A copy of a cluster that has run beside its original has other records at the same
 * offsets, in the same leader epoch.
 */
export async function sharedEndOf(
  { partition: { log }, bucket, store }: RemoteLog,
  manifest: Manifest,
  knownEnd: number,
): Promise<number> {
  const offset = Math.min(knownEnd, manifest.endOffset, divergenceOf(manifest, log)) - 1
  if (offset < Math.max(log.localLogStartOffset, manifest.logStartOffset)) return knownEnd
  const hasIt = ({ endOffset }: { readonly endOffset: number }) => endOffset > offset
  try {
    const segment = await bucket.pages.first(manifest, manifest.entries, hasIt)
    const block = segment && (await readSegmentIndex(store, manifest, segment)).blocks.find(hasIt)
    if (segment === undefined || block === undefined) return knownEnd
    const key = objectKey(manifest, segment, '.log')
    const theirs = await store.readRange(key, block.position, block.sizeBytes)
    if (theirs === undefined || crc32c(theirs, 0, theirs.length) !== block.checksum) return knownEnd
    let at = 0
    while (lastOffsetOf(theirs, at) < offset) at += sizeOf(theirs, at)
    // The start is checked again: a deletion begun as a follower may have ended meanwhile.
    if (offset < log.localLogStartOffset) return knownEnd
    const ours = Buffer.concat((await log.read(offset, 1, offset + 1, true)).chunks)
    if (ours.length === 0) return knownEnd
    const isSame =
      baseOffsetOf(ours, 0) === baseOffsetOf(theirs, at) && crcOf(ours, 0) === crcOf(theirs, at)
    return isSame ? knownEnd : log.localLogStartOffset
  } catch (error) {
    // A damaged batch does not show that the log and the bucket differ.
    if (error instanceof UnreadableObject || isDamage(error)) return knownEnd
    throw error
  }
}

function isDamage(error: unknown): boolean {
  return error instanceof KafkaError && error.code === ErrorCode.CORRUPT_MESSAGE
}
