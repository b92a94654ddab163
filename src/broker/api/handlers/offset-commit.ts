import { type ErrorCode, KafkaError, type OffsetCommitRequest } from '#protocol'
import type { OffsetToCommit } from '../../group/offsets/offset-protocol.ts'
import { clientHostOf } from '../client-host.ts'
import { commitEach } from '../commit-each.ts'
import type { Handler, RequestContext } from '../request-context.ts'

const FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND = 9
const FIRST_VERSION_WITH_TOPIC_IDS = 10

// OffsetCommit v0–10
// Stores committed offsets of a group, from members of the current generation, or from any client
// while the group has no members.
// v0: no generation or member id. v1: a timestamp per offset, which is ignored. v2–4: retention
// time. v6: leader epoch (KIP-320). v7: static members (KIP-345). v8: flexible (KIP-482).
// v9: member epochs; UNKNOWN_MEMBER_ID instead of ILLEGAL_GENERATION if the group does not exist.
// v10: topic ids instead of names.
export const offsetCommit: Handler<'OffsetCommit'> = async (context, request) => {
  const byId = context.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS
  const topics = await commitEach(context, request.topics, byId, (offsets) =>
    commit(context, request, offsets),
  )
  return { throttleTimeMs: 0, topics }
}

/** Commits the offsets. Returns one code per offset, or a single code for all of them. */
async function commit(
  context: RequestContext,
  request: OffsetCommitRequest,
  offsets: readonly OffsetToCommit[],
): Promise<readonly ErrorCode[] | ErrorCode> {
  const toCommit = {
    groupId: request.groupId,
    memberId: request.memberId,
    groupInstanceId: request.groupInstanceId,
    clientHost: clientHostOf(context.caller),
    generation: request.generationIdOrMemberEpoch,
    knowsGroupIdNotFound: context.apiVersion >= FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND,
    retentionTimeMs: request.retentionTimeMs,
    offsets,
  }
  try {
    return await context.broker.groups.commitOffsets(toCommit, () => {
      context.nextWaits = 'for the response'
    })
  } catch (error) {
    if (error instanceof KafkaError) return error.code
    throw error
  }
}
