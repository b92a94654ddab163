import {
  type AlterShareGroupOffsetsResponseDraft,
  ErrorCode,
  KafkaError,
  ZERO_UUID,
} from '#protocol'
import { keyOfPartition } from '../../../base/partition-key.ts'
import type { ShareStart } from '../../group/share/share-requests.ts'
import { clientHostOf } from '../client-host.ts'
import type { Handler } from '../request-context.ts'
import { errorFields } from '../responses.ts'

// AlterShareGroupOffsets v0
// Sets the offsets at which a share group starts reading (KIP-932). Only for groups without
// members; creates a group that does not exist.
export const alterShareGroupOffsets: Handler<'AlterShareGroupOffsets'> = async (
  context,
  { groupId, topics },
): Promise<AlterShareGroupOffsetsResponseDraft> => {
  const { groups, metadata } = context.broker
  const { topicsByName } = metadata.current
  const starts = topics.flatMap(({ topicName, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, startOffset }): ShareStart[] => {
      const topic = topicsByName.get(topicName)
      if (topic?.partitions[partition] === undefined || topic.internal) return []
      return [{ topicId: topic.topicId, topicName, partition, startOffset }]
    }),
  )
  try {
    if (groupId === '') throw new KafkaError(ErrorCode.INVALID_GROUP_ID)
    if (starts.some(({ startOffset }) => !Number.isSafeInteger(startOffset) || startOffset < 0)) {
      throw new KafkaError(ErrorCode.INVALID_REQUEST, 'An offset cannot be negative.')
    }
    const failures = await groups.shares.move(groupId, starts, clientHostOf(context.caller))
    const indexes = new Map(
      starts.map((start, index) => [keyOfPartition(start.topicName, start.partition), index]),
    )
    const failureOf = (topicName: string, partition: number) => {
      const index = indexes.get(keyOfPartition(topicName, partition))
      return index === undefined
        ? new KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'There is no such partition.')
        : failures[index]
    }
    return {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      responses: topics.map(({ topicName, partitions }) => ({
        topicName,
        topicId: topicsByName.get(topicName)?.topicId ?? ZERO_UUID,
        partitions: partitions.map(({ partitionIndex }) => ({
          partitionIndex,
          ...errorFields(failureOf(topicName, partitionIndex)),
        })),
      })),
    }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return { throttleTimeMs: 0, ...errorFields(error), responses: [] }
  }
}
