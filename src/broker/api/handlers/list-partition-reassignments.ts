import { ErrorCode, KafkaError } from '#protocol'
import { ongoingReassignments } from '../../controller/reassignments.ts'
import type { Handler } from '../request-context.ts'
import { errorFields } from '../responses.ts'

// ListPartitionReassignments v0
// Lists the partitions being reassigned (KIP-455), among those requested or among all. Only the
// active controller answers, so that every committed reassignment is included.
export const listPartitionReassignments: Handler<'ListPartitionReassignments'> = (
  { broker: { controller, metadata } },
  { topics },
) => {
  if (!controller.isActive) {
    const error = new KafkaError(ErrorCode.NOT_CONTROLLER, 'the active controller is not known')
    return { throttleTimeMs: 0, ...errorFields(error), topics: [] }
  }
  return {
    throttleTimeMs: 0,
    ...errorFields(undefined),
    topics: ongoingReassignments(metadata.current, topics),
  }
}
