import { epochAt } from '../../broker/tiered/divergence.ts'
import type { Manifest } from '../../broker/tiered/manifest.ts'
import type { PartitionPlace } from '../../broker/tiered/object-keys.ts'
import { inOrderOnce } from '../../broker/tiered/reading/whole-slice.ts'
import {
  type FoundSegment,
  restoreAbortsIn,
  type SegmentListing,
} from '../../broker/tiered/segment-listing.ts'

/** Returns a stand-in for a missing or damaged manifest. Its topic is described by the backup. */
export function manifestFrom(place: PartitionPlace, offset: number): Manifest {
  return {
    ...{ sequence: 0, leaderEpoch: 0, metadataOffset: 0, isDeleted: false, completeMs: -1 },
    topic: { name: place.topicId, partitionCount: 0, replicationFactor: 0, configs: [] },
    ...{ logStartOffset: offset, endOffset: offset, epochs: [], aborts: [], entries: [] },
    ...place,
  }
}

/**
 * Adds the segments that continue a manifest, if their leader epoch is at least `firstEpoch`. The
 * manifest may be an older version, or its leader may have died before it listed them.
 */
export async function withUnlisted(
  manifest: Manifest,
  listing: SegmentListing,
  firstEpoch: number,
): Promise<Manifest> {
  const { endOffset: from, logStartOffset } = manifest
  const accepts = ({ leaderEpoch, lastBatch }: FoundSegment, previous?: FoundSegment) =>
    leaderEpoch >= firstEpoch &&
    (lastBatch?.epoch ?? Infinity) >= (previous?.lastBatch?.epoch ?? -1)
  const found = await listing.find({ from, to: Infinity, logStartOffset, accepts })
  const endOffset = found.at(-1)?.segment.endOffset
  if (endOffset === undefined) return manifest
  let { epochs } = manifest
  for (const { lastBatch: last } of found) {
    if (last === undefined || epochAt({ epochs }, last.offset) === last.epoch) continue
    // The epoch is taken to begin at this batch. If it began earlier, consumers see no truncation.
    const before = epochs.filter((it) => it.startOffset < last.offset && it.epoch < last.epoch)
    epochs = [...before, { epoch: last.epoch, startOffset: last.offset }]
  }
  const entries = [...manifest.entries, ...found.map(({ segment }) => segment)]
  const aborts = inOrderOnce([...manifest.aborts, ...restoreAbortsIn(found)])
  return { ...manifest, endOffset, epochs, entries, aborts }
}
