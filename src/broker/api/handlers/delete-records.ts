import {
  type DeleteRecordsResponsePartitionResultDraft as Deleted,
  ErrorCode,
  KafkaError,
} from '#protocol'
import { refusalOfMirror } from '../../replica/produce/mirror-refusal.ts'
import { eachPartition, whenTakenOver } from '../each-partition.ts'
import { requireNoFault } from '../partition-faults.ts'
import type { Handler } from '../request-context.ts'

// DeleteRecords v0–2
// Advances the log start offset of partitions (KIP-107). Offset -1 means the high watermark; an
// offset below the log start offset changes nothing. Retention frees the space later. The response
// is sent once the in-sync replicas have advanced too, or with REQUEST_TIMED_OUT after timeoutMs.
// v2: flexible (KIP-482).
export const deleteRecords: Handler<'DeleteRecords'> = async (context, request) => {
  const { replicas, clock } = context.broker
  const untilMs = clock.monotonicMs() + request.timeoutMs
  const takenOver = whenTakenOver(context, request.topics, (it) => it.partitionIndex)
  if (takenOver !== undefined) await takenOver
  const deleted = await eachPartition(
    context,
    request.topics,
    async (topic, { partitionIndex, offset }): Promise<Deleted> => {
      requireNoFault(context, topic, partitionIndex)
      const partition = replicas.leaderOf(topic, partitionIndex)
      if (partition.internal) throw new KafkaError(ErrorCode.INVALID_TOPIC_EXCEPTION)
      const readOnly = refusalOfMirror(partition)
      if (readOnly !== undefined) throw new KafkaError(readOnly.errorCode)
      const lowWatermark = await partition.leaderState.deleteRecordsBefore(offset)
      return { partitionIndex, lowWatermark, errorCode: ErrorCode.NONE }
    },
    notDeleted,
  )
  // Waiting is a second pass, so that the followers learn of all partitions at the same time.
  const topics = await eachPartition(
    context,
    deleted,
    async (topic, result): Promise<Deleted> => {
      const { partitionIndex, lowWatermark, errorCode } = result
      if (errorCode !== ErrorCode.NONE) return result
      const leftMs = Math.max(0, untilMs - clock.monotonicMs())
      await replicas
        .leaderOf(topic, partitionIndex)
        .leaderState.whenDeletedBelow(lowWatermark, leftMs)
      return result
    },
    notDeleted,
  )
  return { throttleTimeMs: 0, topics }
}

export function notDeleted(
  { partitionIndex }: { readonly partitionIndex: number },
  errorCode: ErrorCode,
): Deleted {
  return { partitionIndex, lowWatermark: -1, errorCode }
}
