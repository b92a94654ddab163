import { ErrorCode } from '#protocol'
import type { BrokerConnection } from '../client/broker-connection.ts'
import { cleanedTails } from '../client/cleaned-tails.ts'
import { buildEmptyBatch } from '../records/build.ts'
import type { SessionPartition } from './fetch-session.ts'

/**
 * Yields an empty batch for each copy that lacks only offsets without a batch at the source. With
 * it the copy ends where the source does, so group offsets fit, and no consumer waits there.
 */
export async function* emptyBatchesFor(
  connection: BrokerConnection,
  all: Iterable<SessionPartition>,
): AsyncGenerator<[SessionPartition, Buffer]> {
  const stuck = [...all].flatMap((entry) => {
    const { tracked, fetchOffset: offset, needsReset } = entry
    const { topic, partition, sourceEnd: endOffset, isDropped, copy } = tracked
    const isStuck = !needsReset && !isDropped && offset === copy.fetchOffset && offset < endOffset
    return isStuck ? { topic, partition, offset, endOffset, entry } : []
  })
  for (const { entry, offset, endOffset } of await cleanedTails(connection, stuck)) {
    const leaderEpoch = await epochBefore(connection, entry, endOffset)
    if (leaderEpoch !== undefined) yield [entry, buildEmptyBatch(offset, endOffset, leaderEpoch)]
  }
}

/**
 * Returns the leader epoch of the offset before `endOffset`. With any other, the source would take
 * the copy for one that has diverged. Undefined if the leader has changed.
 */
async function epochBefore(
  connection: BrokerConnection,
  { tracked: { topic, partition }, sourceEpoch: currentLeaderEpoch }: SessionPartition,
  endOffset: number,
): Promise<number | undefined> {
  let epoch = currentLeaderEpoch
  while (epoch > 0) {
    const { topics } = await connection.request('OffsetForLeaderEpoch', {
      replicaId: -1,
      topics: [{ topic, partitions: [{ partition, currentLeaderEpoch, leaderEpoch: epoch - 1 }] }],
    })
    const earlier = topics[0]?.partitions[0]
    if (earlier?.errorCode !== ErrorCode.NONE) return undefined
    if (earlier.endOffset < endOffset) break
    epoch = Math.min(earlier.leaderEpoch, epoch - 1)
  }
  return epoch
}
