import { type ErrorCode, KafkaError, type OffsetCommitRequest } from '#protocol'
import type { OffsetToCommit } from '../../group/offsets/offset-protocol.ts'
import { clientHostOf } from '../client-host.ts'
import { commitEach } from '../commit-each.ts'
import type { Call, Handler } from '../request-context.ts'

const FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND = 9
const FIRST_VERSION_WITH_TOPIC_IDS = 10

// OffsetCommit v0–10
// Stores committed offsets of a group, from members of the current generation, or from any client while the group has
// no members.
// v0: no generation or member id. v1: a timestamp per offset, which is ignored. v2–4: retention time. v6: leader epoch
// (KIP-320). v7: static members (KIP-345). v8: flexible (KIP-482). v9: member epochs; UNKNOWN_MEMBER_ID instead of
// ILLEGAL_GENERATION if the group does not exist. v10: topic ids instead of names.
export const offsetCommit: Handler<'OffsetCommit'> = async (call, request) => {
  const byId = call.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS
  const topics = await commitEach(call, request.topics, byId, (offsets) =>
    commit(call, request, offsets),
  )
  return { throttleTimeMs: 0, topics }
}

/** Returns one code per offset, or a single code for all of them. */
async function commit(
  call: Call,
  request: OffsetCommitRequest,
  offsets: readonly OffsetToCommit[],
): Promise<readonly ErrorCode[] | ErrorCode> {
  const toCommit = {
    groupId: request.groupId,
    memberId: request.memberId,
    groupInstanceId: request.groupInstanceId,
    clientHost: clientHostOf(call.caller),
    generation: request.generationIdOrMemberEpoch,
    knowsGroupIdNotFound: call.apiVersion >= FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND,
    retentionTimeMs: request.retentionTimeMs,
    offsets,
  }
  try {
    return await call.rooms.groups.commitOffsets(toCommit, () => {
      call.nextWaits = 'for the answer'
    })
  } catch (error) {
    if (error instanceof KafkaError) return error.code
    throw error
  }
}
