/** A broker that stops gives up leadership first. It still uploads what no other broker leads. */
import type { ClusterImage } from '../metadata/image.ts'
import type { TieredPartition } from './remote-segments.ts'

/** Returns the epoch in which this broker has led the partition, unless another one has since. */
export function lastLedEpoch(
  partition: TieredPartition,
  image: ClusterImage,
  brokerId: number,
): number | undefined {
  const { topicId, index, log, isLeader, leaderEpoch, closed } = partition
  if (isLeader) return leaderEpoch
  const state = image.topicsById.get(topicId)?.partitions[index]
  if (state === undefined || closed) return undefined
  const isLeaderless = state.leaderId === -1
  const lastId = isLeaderless ? state.lastKnownElr[0] : state.leaderId
  const epoch = state.leaderEpoch - (isLeaderless ? 1 : 0)
  // The log must have that epoch too, since the disk may have been replaced since.
  return lastId === brokerId && log.epochs.at(-1)?.epoch === epoch ? epoch : undefined
}

/** Returns a view of the partition that leads in `leaderEpoch`, for as long as `isLast` holds. */
export function asLeader(
  partition: TieredPartition,
  leaderEpoch: number,
  isLast: () => boolean,
): TieredPartition {
  const { topic, index, topicId, internal, log, config } = partition
  return {
    ...{ topic, index, topicId, internal, log, config, leaderEpoch },
    leaderEpochStartOffset: log.logEndOffset,
    get isLeader() {
      return isLast()
    },
    get closed() {
      return partition.closed
    },
    wakeReaders: () => undefined,
  }
}
