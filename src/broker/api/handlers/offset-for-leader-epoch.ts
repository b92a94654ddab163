import {
  type OffsetForLeaderEpochResponseEpochEndOffsetDraft as EpochEnd,
  ErrorCode,
} from '#protocol'
import { eachPartition, whenTakenOver } from '../each-partition.ts'
import { requireNoFault } from '../partition-faults.ts'
import type { Handler } from '../request-context.ts'

// OffsetForLeaderEpoch v2–4
// Returns the end offset of a leader epoch, with which clients detect a truncated log (KIP-320). An
// epoch newer than any known returns -1, -1 and no error.
// v2: current leader epoch. v3: replica id, not used here. v4: flexible (KIP-482).
export const offsetForLeaderEpoch: Handler<'OffsetForLeaderEpoch'> = async (context, request) => {
  const wanted = request.topics.map(({ topic, partitions }) => ({ name: topic, partitions }))
  const takenOver = whenTakenOver(context, wanted, (it) => it.partition)
  if (takenOver !== undefined) await takenOver
  const topics = await eachPartition(
    context,
    wanted,
    (topic, { partition, currentLeaderEpoch, leaderEpoch }): EpochEnd => {
      requireNoFault(context, topic, partition)
      const replica = context.broker.replicas.leaderOf(topic, partition, currentLeaderEpoch)
      const end = replica.log.endOffsetForEpoch(leaderEpoch)
      return {
        errorCode: ErrorCode.NONE,
        partition,
        leaderEpoch: end.epoch,
        endOffset: end.endOffset,
      }
    },
    withoutEndOffset,
  )
  return {
    throttleTimeMs: 0,
    topics: topics.map(({ name, partitions }) => ({ topic: name, partitions })),
  }
}

export function withoutEndOffset(
  { partition }: { readonly partition: number },
  errorCode: ErrorCode,
): EpochEnd {
  return { errorCode, partition, leaderEpoch: -1, endOffset: -1 }
}
