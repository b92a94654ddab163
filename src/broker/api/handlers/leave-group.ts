import { ErrorCode, KafkaError, type LeaveGroupResponseDraft } from '#protocol'
import { hasLeft } from '../leave-on-disconnect.ts'
import type { Handler } from '../request-context.ts'

const FIRST_VERSION_WITH_MEMBERS = 3

// LeaveGroup v0–5
// Removes members before their session times out. Admin clients remove static members by instance
// id, with an empty member id.
// v3: several members, each with an error code; in older versions the top-level code is that of the
// only member. v4: flexible (KIP-482). v5: reason.
export const leaveGroup: Handler<'LeaveGroup'> = async (
  context,
  request,
): Promise<LeaveGroupResponseDraft> => {
  const isSingle = context.apiVersion < FIRST_VERSION_WITH_MEMBERS
  const leaving = isSingle
    ? [{ memberId: request.memberId, groupInstanceId: null }]
    : request.members
  try {
    const codes = await context.broker.groups.leave(request.groupId, leaving)
    for (const { memberId } of leaving) hasLeft(context, memberId)
    if (isSingle) return { throttleTimeMs: 0, errorCode: codes[0]! }
    return {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      members: leaving.map(({ memberId, groupInstanceId }, index) => ({
        memberId,
        groupInstanceId,
        errorCode: codes[index]!,
      })),
    }
  } catch (error) {
    if (error instanceof KafkaError) return { throttleTimeMs: 0, errorCode: error.code }
    throw error
  }
}
