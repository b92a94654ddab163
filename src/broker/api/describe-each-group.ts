import { ErrorCode, KafkaError } from '#protocol'
import type { Assignment } from '../group/assignment.ts'
import { GROUP_OPERATIONS, OPERATIONS_NOT_REQUESTED } from './authorized-operations.ts'
import { eachAtOnce } from './each-partition.ts'
import type { RequestContext } from './request-context.ts'
import { requireFeature } from './required-feature.ts'
import { ResponseBudget } from './response-budget.ts'

const FEATURES = {
  consumer: 'group.version',
  share: 'share.version',
  streams: 'streams.version',
} as const

/** The fields shared by the describe requests of consumer, share and streams groups. */
interface DescribeRequest {
  readonly groupIds: readonly string[]
  readonly includeAuthorizedOperations: boolean
}

/**
 * Describes each group once, however often it is named. A group that does not exist or is of
 * another kind gets GROUP_ID_NOT_FOUND.
 */
export async function describeEachGroup<Described extends object>(
  context: RequestContext,
  { groupIds, includeAuthorizedOperations }: DescribeRequest,
  kind: keyof typeof FEATURES,
  describe: (groupId: string) => Promise<Described | undefined>,
) {
  const authorizedOperations = includeAuthorizedOperations
    ? GROUP_OPERATIONS
    : OPERATIONS_NOT_REQUESTED
  const groups = await eachAtOnce<string, Described | ReturnType<typeof groupErrorResponse>>(
    context,
    [...new Set(groupIds)],
    new ResponseBudget('groups').around(async (groupId: string) => {
      requireFeature(context, FEATURES[kind])
      if (groupId === '') throw new KafkaError(ErrorCode.INVALID_GROUP_ID)
      const described = await describe(groupId)
      if (described !== undefined) return { authorizedOperations, ...described }
      const isOther = await context.broker.groups.exists(groupId)
      const reason = isOther ? `is not a ${kind} group.` : 'not found.'
      throw new KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} ${reason}`)
    }),
    groupErrorResponse,
  )
  return { throttleTimeMs: 0, groups }
}

export function groupErrorResponse(groupId: string, errorCode: ErrorCode, errorMessage: string) {
  return {
    errorCode,
    errorMessage,
    groupId,
    groupState: '',
    groupEpoch: 0,
    assignmentEpoch: 0,
    assignorName: '',
    members: [],
  }
}

/** Returns the fields common to the descriptions of all kinds of groups. */
export function headOf(group: {
  readonly groupId: string
  readonly state: string
  readonly epoch: number
  readonly assignmentEpoch: number
}) {
  const { groupId, state: groupState, epoch: groupEpoch, assignmentEpoch } = group
  return { errorCode: ErrorCode.NONE, groupId, groupState, groupEpoch, assignmentEpoch }
}

/** Returns the assignment with topic names. Deleted topics are left out. */
export function namedPartitions({ broker }: RequestContext, assignment: Assignment) {
  const { topicsById } = broker.metadata.current
  return {
    topicPartitions: [...assignment].flatMap(([topicId, partitions]) => {
      const topicName = topicsById.get(topicId)?.name
      return topicName === undefined ? [] : [{ topicId, topicName, partitions }]
    }),
  }
}
