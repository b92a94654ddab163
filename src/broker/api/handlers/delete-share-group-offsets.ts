import {
  type DeleteShareGroupOffsetsResponseDraft,
  ErrorCode,
  KafkaError,
  ZERO_UUID,
} from '#protocol'
import type { Handler } from '../request-context.ts'
import { errorFields } from '../responses.ts'

// DeleteShareGroupOffsets v0
// Deletes the offsets of a share group in these topics (KIP-932). Only for groups without members.
export const deleteShareGroupOffsets: Handler<'DeleteShareGroupOffsets'> = async (
  context,
  { groupId, topics },
): Promise<DeleteShareGroupOffsetsResponseDraft> => {
  const { groups, metadata } = context.broker
  const { topicsByName } = metadata.current
  const ids = topics.flatMap(({ topicName }) => topicsByName.get(topicName)?.topicId ?? [])
  try {
    const deleted = await groups.shares.forget(groupId, new Set(ids))
    return {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      responses: topics.map(({ topicName }) => {
        const topicId = topicsByName.get(topicName)?.topicId ?? ZERO_UUID
        const failure = deleted.has(topicId)
          ? undefined
          : new KafkaError(
              ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
              'The group has no offsets in this topic.',
            )
        return { topicName, topicId, ...errorFields(failure) }
      }),
    }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return { throttleTimeMs: 0, ...errorFields(error), responses: [] }
  }
}
