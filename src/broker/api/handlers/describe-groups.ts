import { type DescribeGroupsResponseDescribedGroupDraft, ErrorCode } from '#protocol'
import { GROUP_OPERATIONS, OPERATIONS_NOT_REQUESTED } from '../authorized-operations.ts'
import { eachAtOnce } from '../each-partition.ts'
import type { Handler, RequestContext } from '../request-context.ts'
import { ResponseBudget } from '../response-budget.ts'

const FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND = 6

type Described = DescribeGroupsResponseDescribedGroupDraft

// DescribeGroups v0–6
// Returns state and members of classic groups; metadata and assignments only for stable ones.
// v3: authorized operations (KIP-430). v4: instance ids (KIP-345). v5: flexible (KIP-482).
// v6: GROUP_ID_NOT_FOUND (KIP-1043); in older versions a group that does not exist is "Dead".
export const describeGroups: Handler<'DescribeGroups'> = async (context, request) => {
  const operations = request.includeAuthorizedOperations
    ? GROUP_OPERATIONS
    : OPERATIONS_NOT_REQUESTED
  const knowsMessage = context.apiVersion >= FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND
  const groups = await eachAtOnce(
    context,
    [...new Set(request.groups)],
    new ResponseBudget('groups').around(async (groupId: string): Promise<Described> => {
      const described = await describe(context, groupId)
      const isFound = described.errorCode === ErrorCode.NONE
      return {
        authorizedOperations: isFound ? operations : OPERATIONS_NOT_REQUESTED,
        ...described,
      }
    }),
    (groupId, errorCode, message): Described =>
      absent(groupId, '', errorCode, knowsMessage ? message : null),
  )
  return { throttleTimeMs: 0, groups }
}

async function describe(context: RequestContext, groupId: string): Promise<Described> {
  const group = await context.broker.groups.describe(groupId)
  if (group === undefined) {
    if (context.apiVersion < FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND) {
      return absent(groupId, 'Dead', ErrorCode.NONE, null)
    }
    const isOther = await context.broker.groups.exists(groupId)
    const reason = isOther ? 'is not a classic group.' : 'not found.'
    return absent(groupId, 'Dead', ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} ${reason}`)
  }
  return {
    errorCode: ErrorCode.NONE,
    groupId,
    groupState: group.state,
    protocolType: group.protocolType,
    protocolData: group.protocolName,
    members: group.members.map(({ metadata, assignment, ...member }) => ({
      memberMetadata: metadata,
      memberAssignment: assignment,
      ...member,
    })),
  }
}

export function absent(
  groupId: string,
  groupState: string,
  errorCode: ErrorCode,
  errorMessage: string | null,
): Described {
  return {
    errorCode,
    errorMessage,
    groupId,
    groupState,
    protocolType: '',
    protocolData: '',
    members: [],
  }
}
