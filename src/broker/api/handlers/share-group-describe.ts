import { SHARE_ASSIGNOR } from '../../group/share/share-assignor.ts'
import { describeEachGroup, headOf, namedPartitions } from '../describe-each-group.ts'
import type { Handler } from '../request-context.ts'

// ShareGroupDescribe v1
// Returns epochs, members and assignments of share groups (KIP-932). Groups of other kinds yield
// GROUP_ID_NOT_FOUND.
export const shareGroupDescribe: Handler<'ShareGroupDescribe'> = (context, request) =>
  describeEachGroup(context, request, 'share', async (groupId) => {
    const group = await context.broker.groups.shares.describe(groupId)
    if (group === undefined) return undefined
    return {
      assignorName: SHARE_ASSIGNOR,
      members: group.members.map(({ assigned, ...member }) => ({
        assignment: namedPartitions(context, assigned),
        ...member,
      })),
      ...headOf(group),
    }
  })
