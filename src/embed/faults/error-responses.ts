import type { ApiName, ErrorCode, Requests, ResponseDrafts } from '#protocol'
import { withoutOffset } from '../../broker/api/handlers/list-offsets.ts'
import { withoutGroup } from '../../broker/api/handlers/offset-fetch.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import { refusedResponse } from './refused-responses.ts'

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

/**
 * Responses in which everything has failed, for the APIs that a rule without `api` applies to. With
 * more of them, such a rule would keep clients from connecting and logging in.
 */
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

const NO_TOKEN = { throttleTimeMs: 0, expiryTimestampMs: -1 }

/** The other APIs for which `refusedResponse` has no error. */
const unrefusedResponses: ErrorResponses = {
  ApiVersions: (_request, errorCode) => ({ errorCode, apiKeys: [] }),
  SaslHandshake: (_request, errorCode) => ({ errorCode, mechanisms: [] }),
  SaslAuthenticate: (_request, errorCode) => ({
    errorCode,
    errorMessage: null,
    authBytes: NO_BYTES,
  }),
  CreateDelegationToken: (_request, errorCode) => ({
    ...{ errorCode, principalType: '', principalName: '', tokenId: '', hmac: NO_BYTES },
    ...{ issueTimestampMs: -1, maxTimestampMs: -1, ...NO_TOKEN },
  }),
  RenewDelegationToken: (_request, errorCode) => ({ errorCode, ...NO_TOKEN }),
  ExpireDelegationToken: (_request, errorCode) => ({ errorCode, ...NO_TOKEN }),
  DescribeDelegationToken: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode, tokens: [] }),
  // Versions before 3 have errors only for single directories.
  DescribeLogDirs: (_request, errorCode, apiVersion) => ({
    throttleTimeMs: 0,
    errorCode,
    results: apiVersion < 3 ? [{ errorCode, logDir: '', topics: [] }] : [],
  }),
  ListTransactions: (_request, errorCode) => ({
    throttleTimeMs: 0,
    errorCode,
    unknownStateFilters: [],
    transactionStates: [],
  }),
  GetTelemetrySubscriptions: ({ clientInstanceId }, errorCode) => ({
    ...{ throttleTimeMs: 0, errorCode, clientInstanceId, subscriptionId: 0, pushIntervalMs: 0 },
    ...{ acceptedCompressionTypes: [], telemetryMaxBytes: 0, deltaTemporality: false },
    requestedMetrics: [],
  }),
  PushTelemetry: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode }),
}

/** Returns a response in which everything has failed, or undefined if the request gets none. */
export function errorResponse<Name extends ApiName>(
  name: Name,
  request: Requests[Name],
  errorCode: ErrorCode,
  context: RequestContext,
): ResponseDrafts[Name] | undefined {
  const respond = errorResponses[name] ?? unrefusedResponses[name]
  if (respond === undefined) return refusedResponse(name, request, errorCode, context)
  return respond(request, errorCode, context.apiVersion)
}

/** Reports whether an `error` rule that names no API applies to this one. */
export function getsErrorsUnnamed(name: ApiName): boolean {
  return name in errorResponses
}
