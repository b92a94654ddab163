import { ErrorCode } from '#protocol'
import type { Handler } from '../request-context.ts'

// OttlaDescribeBacklogs v0
// Measures the backlogs of `ottla.backlog.groups` in the partitions of a topic that this broker
// leads.
export const ottlaDescribeBacklogs: Handler<'OttlaDescribeBacklogs'> = async (
  { broker },
  { topic },
) => {
  const { metadata, replicas } = broker
  const image = metadata.current.topicsByName.get(topic)
  if (image === undefined) return { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, backlogs: [] }
  const hosted = image.partitions.flatMap((_, index) => replicas.find(topic, false, index) ?? [])
  const reports = (await replicas.checks?.backPressure.report(hosted)) ?? []
  const backlogs = reports.flatMap(({ partition, maxBytes, groups, heldMs = 0 }) =>
    groups.map(({ groupId, position, bytes, isHolding }) => ({
      partition: partition.index,
      groupId,
      offset: position?.offset ?? -1,
      backlogBytes: bytes ?? -1,
      maxBytes,
      heldMs: isHolding ? Math.round(heldMs) : -1,
    })),
  )
  return { errorCode: ErrorCode.NONE, backlogs }
}
