import { ErrorCode, ZERO_UUID } from '#protocol'
import { Operation } from '../../../security/acls/acl.ts'
import { NO_HINT } from '../leader-hints.ts'
import {
  type Authorizations,
  GROUP,
  groupRefused,
  mapResponse,
  splitByAccess,
  TOPIC,
  topicName,
  topicRefused,
} from './authorization.ts'

const UNKNOWN = -1

export const shareAuthorizations = {
  /** Requires Read on the group and on each topic. */
  ShareAcknowledge(access, context, request, handle) {
    if (!access.may(Operation.READ, GROUP, request.groupId ?? '')) {
      return { throttleTimeMs: 0, ...groupRefused, responses: [], nodeEndpoints: [] }
    }
    const topics = splitByAccess(request.topics, ({ topicId }) => {
      const name = topicName(context, topicId)
      return name === undefined || access.may(Operation.READ, TOPIC, name)
    })
    const reply = handle(context, { ...request, topics: topics.allowed })
    return mapResponse(reply, (response) => ({
      ...response,
      responses: [
        ...response.responses,
        ...topics.refused.map(({ topicId, partitions }) => ({
          topicId,
          partitions: partitions.map(({ partitionIndex }) => ({
            partitionIndex,
            currentLeader: NO_HINT,
            ...topicRefused,
          })),
        })),
      ],
    }))
  },

  /**
   * Requires Describe on each group and topic. If all topics are requested, returns those that the
   * caller may describe.
   */
  DescribeShareGroupOffsets(access, context, request, handle) {
    const maySee = ({ topicName: name }: { readonly topicName: string }) =>
      access.may(Operation.DESCRIBE, TOPIC, name)
    const groups = splitByAccess(request.groups, ({ groupId }) =>
      access.may(Operation.DESCRIBE, GROUP, groupId),
    )
    const hidden = new Map(
      groups.allowed.map(({ groupId, topics }) => [
        groupId,
        splitByAccess(topics ?? [], maySee).refused,
      ]),
    )
    const allowed = groups.allowed.map((group) => ({
      ...group,
      topics: group.topics?.filter(maySee) ?? null,
    }))
    const reply = handle(context, { ...request, groups: allowed })
    return mapResponse(reply, (response) => ({
      ...response,
      groups: [
        ...response.groups.map((group) => ({
          ...group,
          topics: [
            ...group.topics.filter(maySee),
            ...(hidden.get(group.groupId) ?? []).map(({ topicName: name, partitions }) => ({
              topicName: name,
              topicId: ZERO_UUID,
              partitions: partitions.map((partitionIndex) => ({
                partitionIndex,
                startOffset: UNKNOWN,
                leaderEpoch: 0,
                ...topicRefused,
              })),
            })),
          ],
        })),
        ...groups.refused.map(({ groupId }) => ({ groupId, topics: [], ...groupRefused })),
      ],
    }))
  },

  /** Requires Read on the group and on each topic. */
  AlterShareGroupOffsets(access, context, request, handle) {
    if (!access.may(Operation.READ, GROUP, request.groupId)) {
      return { throttleTimeMs: 0, ...groupRefused, responses: [] }
    }
    const topics = splitByAccess(request.topics, (topic) =>
      access.may(Operation.READ, TOPIC, topic.topicName),
    )
    const reply = handle(context, { ...request, topics: topics.allowed })
    return mapResponse(reply, (response) => ({
      ...response,
      responses: [
        ...response.responses,
        ...topics.refused.map(({ topicName: name, partitions }) => ({
          topicName: name,
          topicId: ZERO_UUID,
          partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...topicRefused })),
        })),
      ],
    }))
  },

  /** Requires Delete on the group and Read on each topic. */
  DeleteShareGroupOffsets(access, context, request, handle) {
    if (!access.may(Operation.DELETE, GROUP, request.groupId)) {
      return { throttleTimeMs: 0, ...groupRefused, responses: [] }
    }
    const topics = splitByAccess(request.topics, (topic) =>
      access.may(Operation.READ, TOPIC, topic.topicName),
    )
    const reply = handle(context, { ...request, topics: topics.allowed })
    return mapResponse(reply, (response) =>
      response.errorCode === ErrorCode.NONE
        ? {
            ...response,
            responses: [
              ...response.responses,
              ...topics.refused.map(({ topicName: name }) => ({
                topicName: name,
                topicId: ZERO_UUID,
                ...topicRefused,
              })),
            ],
          }
        : response,
    )
  },
} satisfies Partial<Authorizations>
