import { type DeleteTopicsRequest, ErrorCode, ZERO_UUID } from '#protocol'
import type { DeletedTopic, TopicToDelete } from '../../controller/delete-topics.ts'
import { chargePartitions } from '../charge-partitions.ts'
import { refusalOfTimeout } from '../departs-for.ts'
import { inChunks } from '../in-chunks.ts'
import type { Handler } from '../request-context.ts'
import { errorFields } from '../responses.ts'

const FIRST_VERSION_REFUSED_BY_QUOTA = 5

// DeleteTopics v0–6
// Deletes topics. The response is sent once the deletion is committed; the data is deleted
// afterwards.
// v3: TOPIC_DELETION_DISABLED, INVALID_REQUEST in older versions. v4: flexible. v5: error messages,
// may return THROTTLING_QUOTA_EXCEEDED. v6: by name or id.
export const deleteTopics: Handler<'DeleteTopics'> = async (context, request) => {
  const { clock, controller, metadata } = context.broker
  const { topicsById, topicsByName } = metadata.current
  const targets = requestedTopics(request, context.apiVersion).map(({ name, topicId }) => {
    const topic = name === null ? topicsById.get(topicId) : topicsByName.get(name)
    const key = topic?.topicId ?? name ?? topicId
    return { key, name, topicId, size: topic?.partitions.length ?? 0 }
  })
  const charge = chargePartitions(context, FIRST_VERSION_REFUSED_BY_QUOTA)
  const results = await inChunks(
    { clock, controller, refusal: refusalOfTimeout(context, request.timeoutMs) },
    targets,
    (chunk) => controller.topics.deleteTopics(chunk, charge),
    ({ name, topicId }, error): DeletedTopic => ({ name, topicId, error }),
  )
  return {
    responses: results.map(({ name, topicId, error }) => {
      const { errorCode, errorMessage } = errorFields(error)
      const isDisabled = errorCode === ErrorCode.TOPIC_DELETION_DISABLED
      return {
        name,
        topicId,
        errorCode: isDisabled && context.apiVersion < 3 ? ErrorCode.INVALID_REQUEST : errorCode,
        errorMessage,
      }
    }),
  }
}

function requestedTopics(
  request: DeleteTopicsRequest,
  apiVersion: number,
): readonly TopicToDelete[] {
  if (apiVersion >= 6) return request.topics
  return request.topicNames.map((name) => ({ name, topicId: ZERO_UUID }))
}
