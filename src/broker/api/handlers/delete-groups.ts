import type { DeleteGroupsResponseDeletableGroupResultDraft } from '#protocol'
import { eachAtOnce } from '../each-partition.ts'
import type { Handler } from '../request-context.ts'

type Deleted = DeleteGroupsResponseDeletableGroupResultDraft

// DeleteGroups v0–3
// Deletes groups without members, and their committed offsets (KIP-229). A group listed twice gets
// one result.
// v2: flexible (KIP-482). v3: error messages.
export const deleteGroups: Handler<'DeleteGroups'> = async (context, request) => ({
  throttleTimeMs: 0,
  results: await eachAtOnce(
    context,
    [...new Set(request.groupsNames)],
    async (groupId): Promise<Deleted> => ({
      groupId,
      errorCode: await context.broker.groups.delete(groupId),
    }),
    (groupId, errorCode, errorMessage): Deleted => ({ groupId, errorCode, errorMessage }),
  ),
})
