import { decodeManifest, decodePage, type ManifestEntry } from '../../src/broker/tiered/manifest.ts'
import {
  manifestKey,
  type ObjectSuffix,
  objectKey,
  type PartitionPlace,
} from '../../src/broker/tiered/object-keys.ts'
import type { SimulatedBucket } from './object-store.ts'

export interface BucketContents {
  /** By the manifest; 0 without one. */
  readonly logStartOffset: number
  /** The offsets of the segments that are listed and whose objects exist, adjacent ones joined. */
  readonly stored: readonly { readonly baseOffset: number; readonly endOffset: number }[]
}

/** Returns what a bucket has of a partition at this moment. */
export function contentsOf(bucket: SimulatedBucket, place: PartitionPlace): BucketContents {
  const body = bucket.get(manifestKey(place))?.body
  const manifest = body && decodeManifest(place, body)
  const stored: { readonly baseOffset: number; endOffset: number }[] = []
  const bodyOf = (entry: ManifestEntry, suffix: ObjectSuffix) =>
    bucket.get(objectKey(place, entry, suffix))?.body
  const visit = (entry: ManifestEntry): void => {
    const { baseOffset, endOffset, level, sizeBytes } = entry
    if (level > 0) {
      const page = bodyOf(entry, '.page')
      if (page !== undefined) decodePage('a page', page, entry).forEach(visit)
    } else if (bodyOf(entry, '.log')?.length === sizeBytes && bodyOf(entry, '.index')) {
      const last = stored.at(-1)
      if (last?.endOffset === baseOffset) last.endOffset = endOffset
      else stored.push({ baseOffset, endOffset })
    }
  }
  manifest?.entries.forEach(visit)
  return { logStartOffset: manifest?.logStartOffset ?? 0, stored }
}
