import { describeEachGroup, headOf, namedPartitions } from '../describe-each-group.ts'
import type { Handler } from '../request-context.ts'

/** The values of MemberType, which says which protocol a member uses. */
const CLASSIC_MEMBER = 0
const CONSUMER_MEMBER = 1

// ConsumerGroupDescribe v0–1
// Returns epochs, members and assignments of consumer groups (KIP-848). A classic group yields
// GROUP_ID_NOT_FOUND, and tools fall back to DescribeGroups.
// v1: type of each member.
export const consumerGroupDescribe: Handler<'ConsumerGroupDescribe'> = (context, request) =>
  describeEachGroup(context, request, 'consumer', async (groupId) => {
    const group = await context.broker.groups.describeConsumer(groupId)
    if (group === undefined) return undefined
    return {
      assignorName: group.assignorName,
      members: group.members.map(({ assigned, target, isClassic, ...member }) => ({
        assignment: namedPartitions(context, assigned),
        targetAssignment: namedPartitions(context, target),
        memberType: isClassic ? CLASSIC_MEMBER : CONSUMER_MEMBER,
        ...member,
      })),
      ...headOf(group),
    }
  })
