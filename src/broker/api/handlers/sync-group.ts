import { ErrorCode, KafkaError, type SyncGroupResponseDraft } from '#protocol'
import type { SyncResponse } from '../../group/classic/classic-responses.ts'
import type { Handler } from '../request-context.ts'

const FIRST_VERSION_WITH_PROTOCOL = 5
const NO_BYTES = Buffer.alloc(0)

// SyncGroup v0–5
// Receives the assignment from the group leader, and returns each member's part once it is stored.
// v3: static members (KIP-345). v4: flexible (KIP-482). v5: protocol type and name, which must
// match the group's (KIP-559).
export const syncGroup: Handler<'SyncGroup'> = (context, request) => {
  const { protocolType, protocolName } = request
  if (
    context.apiVersion >= FIRST_VERSION_WITH_PROTOCOL &&
    (protocolType === null || protocolName === null)
  ) {
    return refused(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  }
  return responseTo(
    context.broker.groups.sync({
      groupId: request.groupId,
      memberId: request.memberId,
      groupInstanceId: request.groupInstanceId,
      generation: request.generationId,
      protocolType,
      protocolName,
      assignments: request.assignments,
    }),
  )
}

/** Awaits the result outside of the handler, so that the request can be freed meanwhile. */
async function responseTo(syncing: Promise<SyncResponse>): Promise<SyncGroupResponseDraft> {
  try {
    return { throttleTimeMs: 0, ...(await syncing) }
  } catch (error) {
    if (error instanceof KafkaError) return refused(error.code)
    throw error
  }
}

function refused(errorCode: ErrorCode): SyncGroupResponseDraft {
  return { throttleTimeMs: 0, errorCode, assignment: NO_BYTES }
}
