import { localRetentionOf, segmentsToDelete } from '../log/deletion/retention.ts'
import type { ManifestEntry } from './manifest.ts'
import { UnreadableObject } from './owner.ts'
import { withSecondTry } from './reading/blocks.ts'
import type { RemoteLog } from './remote-log.ts'

/** The longest time for one check, during which uploads wait. The next round checks the rest. */
const MS_PER_CHECK = 10_000

/**
 * Reads the manifest, and checks the objects of the segments that exceed local retention or go with
 * a damaged one. Returns the offset below which the disk can do without its copies. Rejects with
 * `ObjectStoreError` or `UnreadableObject`.
 */
export async function checkedEndOf(remote: RemoteLog): Promise<number> {
  const { place, partition, bucket } = remote
  const untilMs = bucket.clock.monotonicMs() + MS_PER_CHECK
  let offset = partition.log.localLogStartOffset
  try {
    await remote.refresh()
    return await withSecondTry(remote, async () => {
      const endOffset = Math.max(
        surplusEndOf(remote),
        partition.log.tiering.endOfDamageBelow(remote.endOffset ?? 0),
      )
      const entries = remote.stored?.manifest.entries ?? []
      const isDue = (entry: ManifestEntry) =>
        entry.endOffset > offset && entry.baseOffset < endOffset
      for await (const segment of bucket.pages.segments(place, entries, isDue)) {
        await remote.checkWhole(segment)
        offset = segment.endOffset
        if (bucket.clock.monotonicMs() >= untilMs) break
      }
      return Math.min(offset, endOffset)
    })
  } catch (error) {
    if (error instanceof UnreadableObject) remote.suspectOffset = offset
    throw error
  }
}

/**
 * Returns the time by which local copies expire: the leader's. While that is unknown or wrong, it is
 * the majority's, so that the disk does not fill up with records that the bucket has.
 */
export function localExpiryTimeOf({ partition: { log }, bucket }: RemoteLog): number {
  const { leaderTimeMs = bucket.clock.now(), majorityTimeMs = 0 } = log.owner.deletions ?? {}
  return Number.isFinite(leaderTimeMs) ? leaderTimeMs : majorityTimeMs
}

/** Returns the end of the segments that local retention deletes, by the loaded manifest. */
function surplusEndOf(remote: RemoteLog): number {
  const {
    partition: { log },
    endOffset = 0,
  } = remote
  const { localLogStartOffset: logStartOffset, logEndOffset } = log
  const segments = log.tiering.segmentsFrom(logStartOffset)
  const config = localRetentionOf(log.config)
  const bounds = { logStartOffset, upperOffset: endOffset, logEndOffset }
  const count = segmentsToDelete({ segments, config, nowMs: localExpiryTimeOf(remote), ...bounds })
  return segments[count]?.baseOffset ?? logEndOffset
}
