import { ErrorCode, type OffsetFetchRequestTopics, type ResponseDrafts } from '#protocol'
import { Operation } from '../../../security/acls/acl.ts'
import type { Access } from '../../../security/acls/authorizer.ts'
import { GROUP_OPERATIONS, OPERATIONS_NOT_REQUESTED } from '../authorized-operations.ts'
import { groupErrorResponse } from '../describe-each-group.ts'
import { absent } from '../handlers/describe-groups.ts'
import { withoutGroup, withoutOffsets } from '../handlers/offset-fetch.ts'
import type { RequestContext } from '../request-context.ts'
import {
  type Authorization,
  type AuthorizationFor,
  type Authorizations,
  allowedOperations,
  allowedTopics,
  clusterRefused,
  GROUP,
  groupRefused,
  mapResponse,
  splitByAccess,
  TOPIC,
  TRANSACTIONAL_ID,
  topicRefused,
  transactionRefused,
} from './authorization.ts'

const FIRST_VERSION_WITH_TOPIC_IDS = 10
const FIRST_COMMIT_BY_ID = 10
const FIRST_FIND_OF_MANY = 4
const TRANSACTION_KEY = 1
const SHARE_KEY = 2
const FIRST_FETCH_OF_GROUPS = 8

const refused = { throttleTimeMs: 0, errorCode: groupRefused.errorCode }

type Refusal = typeof groupRefused | typeof topicRefused

const refusedHeartbeat = (refusal: Refusal) => ({
  throttleTimeMs: 0,
  memberEpoch: 0,
  heartbeatIntervalMs: 0,
  ...refusal,
})

interface DescribedGroup {
  readonly groupId: string
  readonly authorizedOperations?: number | undefined
}

type DescribeApi = 'ConsumerGroupDescribe' | 'ShareGroupDescribe' | 'StreamsGroupDescribe'

interface TopologyTopics {
  readonly sourceTopics: readonly string[]
  readonly repartitionSinkTopics: readonly string[]
  readonly repartitionSourceTopics: readonly { readonly name: string }[]
  readonly stateChangelogTopics: readonly { readonly name: string }[]
}

export const groupAuthorizations = {
  JoinGroup: memberAuthorization<'JoinGroup'>(({ apiVersion }) => ({
    ...refused,
    protocolName: apiVersion < 7 ? '' : null,
    leader: '',
    memberId: '',
    members: [],
  })),

  SyncGroup: memberAuthorization<'SyncGroup'>(() => ({
    ...refused,
    assignment: Buffer.alloc(0),
  })),

  Heartbeat: memberAuthorization<'Heartbeat'>(() => refused),

  LeaveGroup: memberAuthorization<'LeaveGroup'>(() => refused),

  /** Requires Describe on the group or transactional id, or ClusterAction for share state. */
  FindCoordinator(access, context, request, handle) {
    const { isAllowed, refusal } = coordinatorRules(access, request.keyType)
    const nowhere = { nodeId: -1, host: '', port: -1, ...refusal }
    if (context.apiVersion < FIRST_FIND_OF_MANY) {
      return isAllowed(request.key) ? handle(context, request) : { throttleTimeMs: 0, ...nowhere }
    }
    const keys = splitByAccess(request.coordinatorKeys, isAllowed)
    if (keys.refused.length === 0) return handle(context, request)
    const reply = handle(context, { ...request, coordinatorKeys: keys.allowed })
    return mapResponse(reply, (response) => ({
      ...response,
      coordinators: [
        ...(response.coordinators ?? []),
        ...keys.refused.map((key) => ({ key, ...nowhere })),
      ],
    }))
  },

  DescribeGroups(access, context, request, handle) {
    const groups = splitByAccess(request.groups, (id) => access.may(Operation.DESCRIBE, GROUP, id))
    const reply = handle(context, { ...request, groups: groups.allowed })
    return mapResponse(reply, (response) => ({
      ...response,
      groups: [
        ...response.groups.map((group) => {
          const { authorizedOperations: all = OPERATIONS_NOT_REQUESTED, groupId } = group
          if (all === OPERATIONS_NOT_REQUESTED) return group
          const operations = allowedOperations(access, GROUP, groupId, GROUP_OPERATIONS)
          return { ...group, authorizedOperations: operations }
        }),
        ...groups.refused.map((groupId) => absent(groupId, '', groupRefused.errorCode, null)),
      ],
    }))
  },

  ConsumerGroupHeartbeat: subscriberAuthorization<'ConsumerGroupHeartbeat'>(refusedHeartbeat),

  ShareGroupHeartbeat: subscriberAuthorization<'ShareGroupHeartbeat'>(refusedHeartbeat),

  ConsumerGroupDescribe: describeAuthorization<'ConsumerGroupDescribe'>(({ members }) =>
    members.flatMap(({ subscribedTopicNames, assignment, targetAssignment }) => [
      ...subscribedTopicNames,
      ...[assignment, targetAssignment].flatMap(topicsIn),
    ]),
  ),

  ShareGroupDescribe: describeAuthorization<'ShareGroupDescribe'>(({ members }) =>
    members.flatMap(({ subscribedTopicNames, assignment }) => [
      ...subscribedTopicNames,
      ...topicsIn(assignment),
    ]),
  ),

  StreamsGroupDescribe: describeAuthorization<'StreamsGroupDescribe'>(({ topology }) =>
    topologyTopics(topology),
  ),

  /**
   * Requires Read on the group, and Describe on each topic of the application. The handler
   * authorizes the creation of internal topics.
   */
  StreamsGroupHeartbeat(access, context, request, handle) {
    const refused = {
      ...{ throttleTimeMs: 0, memberId: '', memberEpoch: 0, heartbeatIntervalMs: 0, status: null },
      ...{ acceptableRecoveryLag: 0, taskOffsetIntervalMs: 0, endpointInformationEpoch: 0 },
    }
    if (!access.may(Operation.READ, GROUP, request.groupId)) return { ...refused, ...groupRefused }
    const topics = topologyTopics(request.topology)
    const isAllowed = topics.every((name) => access.may(Operation.DESCRIBE, TOPIC, name))
    return isAllowed ? handle(context, request) : { ...refused, ...topicRefused }
  },

  /** Shows all groups with Describe on the cluster, else those that the caller may describe. */
  ListGroups(access, context, request, handle) {
    if (access.mayOnCluster(Operation.DESCRIBE)) return handle(context, request)
    return mapResponse(handle(context, request), (response) => ({
      ...response,
      groups: response.groups.filter(({ groupId }) =>
        access.may(Operation.DESCRIBE, GROUP, groupId),
      ),
    }))
  },

  DeleteGroups(access, context, request, handle) {
    const groups = splitByAccess([...new Set(request.groupsNames)], (id) =>
      access.may(Operation.DELETE, GROUP, id),
    )
    const reply = handle(context, { ...request, groupsNames: groups.allowed })
    return mapResponse(reply, (response) => ({
      ...response,
      results: [
        ...response.results,
        ...groups.refused.map((groupId) => ({ groupId, errorCode: groupRefused.errorCode })),
      ],
    }))
  },

  /** Requires Read on the group and on each topic. */
  OffsetCommit(access, context, request, handle) {
    const refuse = (topics: typeof request.topics, errorCode: ErrorCode) =>
      topics.map(({ name, topicId, partitions }) => ({
        name,
        topicId,
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
      }))
    if (!access.may(Operation.READ, GROUP, request.groupId)) {
      return { throttleTimeMs: 0, topics: refuse(request.topics, groupRefused.errorCode) }
    }
    const mayRead = allowedTopics(access, context, Operation.READ, FIRST_COMMIT_BY_ID)
    const topics = splitByAccess(request.topics, mayRead)
    if (topics.refused.length === 0) return handle(context, request)
    const reply = handle(context, { ...request, topics: topics.allowed })
    return mapResponse(reply, (response) => ({
      ...response,
      topics: [...response.topics, ...refuse(topics.refused, topicRefused.errorCode)],
    }))
  },

  /** Requires Delete on the group and Read on each topic. */
  OffsetDelete(access, context, request, handle) {
    if (!access.may(Operation.DELETE, GROUP, request.groupId)) {
      return { throttleTimeMs: 0, errorCode: groupRefused.errorCode, topics: [] }
    }
    const topics = splitByAccess(request.topics, ({ name }) =>
      access.may(Operation.READ, TOPIC, name),
    )
    const reply = handle(context, { ...request, topics: topics.allowed })
    return mapResponse(reply, (response) => {
      if (response.errorCode !== ErrorCode.NONE) return response
      return {
        ...response,
        topics: [
          ...response.topics,
          ...topics.refused.map(({ name, partitions }) => ({
            name,
            partitions: partitions.map(({ partitionIndex }) => ({
              partitionIndex,
              errorCode: topicRefused.errorCode,
            })),
          })),
        ],
      }
    })
  },

  /**
   * Requires Describe on each group and topic. If all topics are requested, returns those that the
   * caller may describe.
   */
  OffsetFetch(access, context, request, handle) {
    const { apiVersion } = context
    const maySeeGroup = (id: string) => access.may(Operation.DESCRIBE, GROUP, id)
    const maySee = allowedTopics(access, context, Operation.DESCRIBE, FIRST_VERSION_WITH_TOPIC_IDS)
    if (apiVersion < FIRST_FETCH_OF_GROUPS) {
      const { topics } = request
      if (!maySeeGroup(request.groupId)) {
        return withoutGroup(request, groupRefused.errorCode, apiVersion)
      }
      const named = topics === null ? undefined : splitByAccess(topics, maySee)
      const reply = handle(context, { ...request, topics: named?.allowed ?? null })
      return mapResponse(reply, (response) => ({
        ...response,
        topics: [
          ...(response.topics ?? []).filter(maySee),
          ...withoutOffsets(named?.refused ?? [], topicRefused.errorCode),
        ],
      }))
    }
    const groups = splitByAccess(request.groups, ({ groupId }) => maySeeGroup(groupId))
    const refusedTopics = new Map<string, OffsetFetchRequestTopics[]>()
    const allowed = groups.allowed.map((group) => {
      if (group.topics === null) return group
      const topics = splitByAccess(group.topics, maySee)
      refusedTopics.set(group.groupId, topics.refused)
      return { ...group, topics: topics.allowed }
    })
    const reply = handle(context, { ...request, groups: allowed })
    return mapResponse(reply, (response) => ({
      ...response,
      groups: [
        ...(response.groups ?? []).map((group) => ({
          ...group,
          topics: [
            ...(group.topics ?? []).filter(maySee),
            ...(group.errorCode === ErrorCode.NONE
              ? withoutOffsets(refusedTopics.get(group.groupId ?? '') ?? [], topicRefused.errorCode)
              : []),
          ],
        })),
        ...groups.refused.map(({ groupId }) => ({
          groupId,
          topics: [],
          errorCode: groupRefused.errorCode,
        })),
      ],
    }))
  },
} satisfies Partial<Authorizations>

/** Requires Read on the group. */
function memberAuthorization<Name extends 'JoinGroup' | 'SyncGroup' | 'Heartbeat' | 'LeaveGroup'>(
  refusal: (context: RequestContext) => ResponseDrafts[Name],
): Authorization<Name> {
  return (access, context, request, handle) =>
    access.may(Operation.READ, GROUP, request.groupId) ? handle(context, request) : refusal(context)
}

function coordinatorRules(access: Access, keyType: number) {
  switch (keyType) {
    case TRANSACTION_KEY:
      return {
        isAllowed: (key: string) => access.may(Operation.DESCRIBE, TRANSACTIONAL_ID, key),
        refusal: transactionRefused,
      }
    case SHARE_KEY:
      return {
        isAllowed: () => access.mayOnCluster(Operation.CLUSTER_ACTION),
        refusal: clusterRefused,
      }
    default:
      return {
        isAllowed: (key: string) => access.may(Operation.DESCRIBE, GROUP, key),
        refusal: groupRefused,
      }
  }
}

/**
 * Requires Read on the group, and Describe on each topic subscribed by name. A regular expression
 * matches only topics that the caller may describe.
 */
function subscriberAuthorization<Name extends 'ConsumerGroupHeartbeat' | 'ShareGroupHeartbeat'>(
  refused: (refusal: Refusal) => ResponseDrafts[Name],
): Authorization<Name> {
  return (access, context, request, handle) => {
    if (!access.may(Operation.READ, GROUP, request.groupId)) return refused(groupRefused)
    const mayDescribe = (name: string) => access.may(Operation.DESCRIBE, TOPIC, name)
    const isAllowed = request.subscribedTopicNames?.every(mayDescribe) ?? true
    return isAllowed ? handle(context, request) : refused(topicRefused)
  }
}

/** Hides a group unless the caller has Describe on it and on each topic from `topicsOf`. */
function describeAuthorization<
  Name extends DescribeApi,
  Group extends DescribedGroup = ResponseDrafts[Name]['groups'][number],
>(
  topicsOf: (group: Group) => readonly string[],
): AuthorizationFor<
  { readonly groupIds: readonly string[] },
  { readonly groups: readonly Group[] }
> {
  return (access, context, request, handle) => {
    const ids = splitByAccess(request.groupIds, (id) => access.may(Operation.DESCRIBE, GROUP, id))
    return mapResponse(handle(context, { ...request, groupIds: ids.allowed }), (response) => ({
      ...response,
      groups: [
        ...response.groups.map((group) => shown(access, group, topicsOf(group))),
        ...ids.refused.map((groupId) => unseen(groupId, groupRefused)),
      ],
    }))
  }
}

/** Returns the group as the caller may see it. */
function shown(access: Access, group: DescribedGroup, topics: readonly string[]) {
  const { groupId, authorizedOperations: all = OPERATIONS_NOT_REQUESTED } = group
  const isShown = topics.every((name) => access.may(Operation.DESCRIBE, TOPIC, name))
  if (!isShown) return unseen(groupId, topicRefused)
  if (all === OPERATIONS_NOT_REQUESTED) return group
  const operations = allowedOperations(access, GROUP, groupId, GROUP_OPERATIONS)
  return { ...group, authorizedOperations: operations }
}

function unseen(groupId: string, { errorCode, errorMessage }: Refusal) {
  return groupErrorResponse(groupId, errorCode, errorMessage)
}

function topicsIn(assignment: {
  readonly topicPartitions: readonly { readonly topicName: string }[]
}): string[] {
  return assignment.topicPartitions.map(({ topicName: name }) => name)
}

function topologyTopics(
  topology:
    | { readonly subtopologies?: readonly TopologyTopics[] | null | undefined }
    | null
    | undefined,
): string[] {
  return (topology?.subtopologies ?? []).flatMap((subtopology) => [
    ...subtopology.sourceTopics,
    ...subtopology.repartitionSinkTopics,
    ...subtopology.repartitionSourceTopics.map(({ name }) => name),
    ...subtopology.stateChangelogTopics.map(({ name }) => name),
  ])
}
