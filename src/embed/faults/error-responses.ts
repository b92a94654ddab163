import type { ApiName, ErrorCode, Requests, ResponseDrafts } from '#protocol'
import { withoutOffset } from '../../broker/api/handlers/list-offsets.ts'
import { withoutGroup } from '../../broker/api/handlers/offset-fetch.ts'

type ErrorResponses = {
  readonly [Name in ApiName]?: (
    request: Requests[Name],
    errorCode: ErrorCode,
    apiVersion: number,
  ) => ResponseDrafts[Name] | undefined
}

const NO_BYTES = Buffer.alloc(0)
const NO_SHARES = {
  throttleTimeMs: 0,
  acquisitionLockTimeoutMs: 0,
  responses: [],
  nodeEndpoints: [],
}

/** For each API, a response in which everything has failed. */
const errorResponses: ErrorResponses = {
  Produce: ({ acks, topicData }, errorCode) => {
    // With acks=0 there is no response. Kafka reports errors by closing the connection.
    if (acks === 0) return undefined
    return {
      responses: topicData.map(({ name, topicId, partitionData }) => ({
        name,
        topicId,
        partitionResponses: partitionData.map(({ index }) => ({
          index,
          errorCode,
          baseOffset: -1,
        })),
      })),
    }
  },
  Fetch: ({ topics }, errorCode, apiVersion) => ({
    errorCode: apiVersion >= 7 && topics.length === 0 ? errorCode : 0,
    responses: topics.map(({ topic, topicId, partitions }) => ({
      topic,
      topicId,
      partitions: partitions.map(({ partition }) => ({
        partitionIndex: partition,
        errorCode,
        highWatermark: -1,
        records: [],
      })),
    })),
  }),
  ListOffsets: ({ topics }, errorCode) => ({
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map((partition) => withoutOffset(partition, errorCode)),
    })),
  }),
  Metadata: ({ topics }, errorCode) => ({
    brokers: [],
    topics: (topics ?? []).map(({ name, topicId }) => ({
      errorCode,
      name,
      topicId,
      partitions: [],
    })),
  }),
  FindCoordinator: ({ key, coordinatorKeys }, errorCode, apiVersion) => {
    const nowhere = { errorCode, errorMessage: null, nodeId: -1, host: '', port: -1 }
    if (apiVersion < 4) return { ...nowhere, key }
    return { coordinators: coordinatorKeys.map((each) => ({ ...nowhere, key: each })) }
  },
  JoinGroup: ({ memberId }, errorCode) => ({
    errorCode,
    protocolName: '',
    leader: '',
    memberId,
    members: [],
  }),
  SyncGroup: (_request, errorCode) => ({ errorCode, assignment: NO_BYTES }),
  Heartbeat: (_request, errorCode) => ({ errorCode }),
  LeaveGroup: (_request, errorCode) => ({ errorCode, members: [] }),
  OffsetCommit: ({ topics }, errorCode) => ({
    topics: topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  }),
  OffsetFetch: (request, errorCode, apiVersion) =>
    apiVersion < 8
      ? withoutGroup(request, errorCode, apiVersion)
      : { groups: request.groups.map(({ groupId }) => ({ groupId, errorCode, topics: [] })) },
  InitProducerId: (_request, errorCode) => ({
    throttleTimeMs: 0,
    errorCode,
    producerId: -1,
    producerEpoch: -1,
  }),
  CreateTopics: ({ topics }, errorCode) => ({
    topics: topics.map(({ name }) => ({ name, errorCode, errorMessage: null })),
  }),
  DescribeCluster: (_request, errorCode) => ({
    throttleTimeMs: 0,
    errorCode,
    errorMessage: null,
    clusterId: '',
    brokers: [],
  }),
  ListGroups: (_request, errorCode) => ({ errorCode, groups: [] }),
  // The error is for the whole request, since an incremental request names no partitions.
  ShareFetch: (_request, errorCode) => ({ ...NO_SHARES, errorCode }),
  ShareAcknowledge: (_request, errorCode) => ({ ...NO_SHARES, errorCode }),
}

/** Returns undefined if the API is not supported or the request has no response. */
export function errorResponse<Name extends ApiName>(
  name: Name,
  request: Requests[Name],
  errorCode: ErrorCode,
  apiVersion: number,
): ResponseDrafts[Name] | undefined {
  return errorResponses[name]?.(request, errorCode, apiVersion)
}

export function canRespondWithErrors(name: ApiName): boolean {
  return name in errorResponses
}
