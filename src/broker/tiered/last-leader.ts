/**
 * A broker that stops gives up leadership first. It still uploads what no other broker leads, and
 * what the next leader leaves out: that one may stop before it learns that it leads, or how much is
 * committed.
 */
import type { ClusterImage } from '../metadata/image.ts'
import type { TieredPartition } from './remote-segments.ts'

const ledEpochs = new WeakMap<TieredPartition, number>()

/** Must be called before a replica may lose its leadership. */
export function noteLeadership(partition: TieredPartition): void {
  if (partition.isLeader && !partition.isComparing) ledEpochs.set(partition, partition.leaderEpoch)
}

/**
 * Returns the epoch in which this process has led the partition, unless a later leader is known to
 * have committed records of its own.
 */
export function formerEpoch(partition: TieredPartition): number | undefined {
  const { log, closed } = partition
  const epoch = ledEpochs.get(partition)
  if (epoch === undefined || closed) return undefined
  return log.epochAt(log.highWatermark - 1) > epoch ? undefined : epoch
}

/**
 * Reports whether the partition is served on, by a leader that knows of it. The controller fences a
 * broker that stops only when those in service have seen its handover. Of a leader that came after
 * that, only the manifest tells.
 */
export function hasSuccessor(
  { topicId, index, leaderEpoch }: TieredPartition,
  image: ClusterImage,
  brokerId: number,
  manifestEpoch = -1,
): boolean {
  const state = image.topicsById.get(topicId)?.partitions[index]
  const own = image.brokers.get(brokerId)
  if (state === undefined || state.leaderId === -1) return false
  const isSeen = own?.fenced === true && own.inControlledShutdown
  return isSeen && (state.leaderEpoch === leaderEpoch + 1 || manifestEpoch > leaderEpoch)
}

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

/**
 * Reports whether the partition has no leader, and ends at this replica's high watermark. Its last
 * leader may have stopped before it took over, and then tells nobody the end.
 */
export function knowsEndWithoutLeader(
  { topicId, index, log, closed }: TieredPartition,
  image: ClusterImage,
  brokerId: number,
): boolean {
  const state = image.topicsById.get(topicId)?.partitions[index]
  if (state?.leaderId !== -1 || closed) return false
  return state.elr.includes(brokerId) && log.highWatermark === log.logEndOffset
}

/** Returns a view of the partition that leads in `leaderEpoch`, for as long as `uploads` holds. */
export function asLeader(
  partition: TieredPartition,
  leaderEpoch: number,
  uploads: () => boolean,
  isReplaced: () => boolean,
): TieredPartition {
  const { topic, index, topicId, internal, log, config } = partition
  return {
    ...{ topic, index, topicId, internal, log, config, leaderEpoch },
    leaderEpochStartOffset: log.logEndOffset,
    get isLeader() {
      return uploads()
    },
    get isReplaced() {
      return isReplaced()
    },
    get closed() {
      return partition.closed
    },
    wakeReaders: () => undefined,
  }
}
